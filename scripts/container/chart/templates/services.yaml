{{- /* SPDX-License-Identifier: BSD-3-Clause */ -}}
# Clients of the TCP ports use this Service. Any pod answers for any key.
apiVersion: v1
kind: Service
metadata:
  {{- include "godwit.metadata" (list . "" (dict "annotations" .Values.service.annotations)) | nindent 2 }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector:
    {{- include "godwit.selector" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis, appProtocol: tcp}
    {{- if (.Values.clusterClients).enabled }}
    - {name: redis-cluster, port: 7379, targetPort: redis-cluster, appProtocol: tcp}
    {{- end }}
    - {name: memcached, port: 11211, targetPort: memcached, appProtocol: tcp}
    - {name: http, port: 7780, targetPort: http, appProtocol: {{ ternary "https" "http" .Values.tls.enabled }}}
---
# Nodes and libgodwit find the pods by this name. Pods must find each other before they can get ready.
apiVersion: v1
kind: Service
metadata:
  {{- $mark := ternary dict (dict "godwit/defaults" "2") (empty (include "godwit.hasLaterDefaults" .)) }}
  {{- if include "godwit.hasSlots" . }}{{ $_ := set $mark "godwit/slots" "on" }}{{ end }}
  {{- include "godwit.metadata" (list . "-peers" (dict "annotations" $mark)) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "godwit.selector" . | nindent 4 }}
  ports:
    {{- if (.Values.clusterClients).enabled }}
    - {name: redis-cluster, port: 7379, appProtocol: tcp}
    {{- end }}
    - {name: bus, port: 7800, appProtocol: tcp}
    - {name: data, port: 7700, protocol: UDP}
