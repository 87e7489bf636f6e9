{{- /* SPDX-License-Identifier: BSD-3-Clause */ -}}
{{- if .Values.networkPolicy.enabled }}
{{- $dataPorts := dict "protocol" "UDP" "port" 7700 }}
{{- if gt (int .Values.workers) 1 }}
{{- $_ := set $dataPorts "endPort" (add 7699 .Values.workers) }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "godwit.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "godwit.selector" . | nindent 6 }}
  {{- if (.Values.networkPolicy.egress).enabled }}
  policyTypes: [Ingress, Egress]
  egress:
    - to:
        - podSelector:
            matchLabels:
              {{- include "godwit.selector" . | nindent 14 }}
    - ports:
        - {protocol: UDP, port: 53}
        - {protocol: TCP, port: 53}
    {{- range .Values.networkPolicy.egress.rules }}
    - {{ toJson . }}
    {{- end }}
  {{- else }}
  policyTypes: [Ingress]
  {{- end }}
  # A rule with an empty `from` would admit everybody, so an empty list gives no rule.
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "godwit.selector" . | nindent 14 }}
      ports:
        - {protocol: TCP, port: 7800}
        - {protocol: UDP, port: 7800}
        - {{ toJson $dataPorts }}
    {{- with .Values.networkPolicy.clients }}
    - from: {{ toJson . }}
      ports:
        - {protocol: TCP, port: 6379}
        {{- if ($.Values.clusterClients).enabled }}
        - {protocol: TCP, port: 7379}
        {{- end }}
        - {protocol: TCP, port: 11211}
        - {protocol: TCP, port: 7780}
        - {{ toJson $dataPorts }}
    {{- end }}
    {{- with .Values.networkPolicy.monitors }}
    - from: {{ toJson . }}
      ports:
        - {protocol: TCP, port: 7780}
    {{- end }}
{{- end }}
