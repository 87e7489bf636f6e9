{{- /* SPDX-License-Identifier: BSD-3-Clause */ -}}
{{- if .Values.metrics.podMonitor.enabled }}
{{- $name := include "godwit.name" . }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "godwit.metadata" (list . "" (dict "labels" .Values.metrics.podMonitor.labels)) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "godwit.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.metrics.podMonitor.interval }}
      authorization:
        credentials: {name: {{ include "godwit.secret" . | quote }}, key: prometheus.secret}
      {{- if .Values.tls.enabled }}
      scheme: https
      tlsConfig:
        serverName: {{ .Values.tls.serverName | default (printf "%s.%s.svc" $name .Release.Namespace) }}
        {{- if not .Values.tls.publicAuthority }}
        ca:
          secret: {name: {{ include "godwit.tlsSecret" . | quote }}, key: ca.crt}
        {{- end }}
      {{- end }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ include "godwit.job" . | quote }}}
{{- end }}
