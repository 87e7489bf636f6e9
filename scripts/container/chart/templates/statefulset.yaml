{{- /* SPDX-License-Identifier: BSD-3-Clause */ -}}
{{- include "godwit.check" . -}}
{{- include "godwit.checkChange" . -}}
{{- /* `helm template` prints no notes, and Helm prints none of a subchart. */ -}}
{{- include "godwit.warnings" . | replace "\n" "\n# " }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "godwit.metadata" (list . "" (dict "annotations" (dict "godwit/pod" (include "godwit.podDigest" .)))) | nindent 2 }}
spec:
  serviceName: {{ include "godwit.name" . }}-peers
  replicas: {{ include "godwit.replicas" . }}
  # Nodes wait for each other, so the first one would never get ready alone. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "godwit.selector" . | nindent 6 }}
  template:
    {{- include "godwit.pod" . | nindent 4 }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    # It has no labels of the chart, because no upgrade can change it.
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ include "godwit.volumeSize" . }}
  {{- end }}
