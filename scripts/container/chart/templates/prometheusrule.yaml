{{- /* SPDX-License-Identifier: BSD-3-Clause */ -}}
{{- $rule := .Values.metrics.prometheusRule | default dict -}}
{{- if $rule.enabled }}
{{- $job := printf "job=%q" (include "godwit.job" .) }}
{{- $disabled := $rule.disabled | default list }}
{{- $unknown := $disabled }}
{{- $rules := list }}
{{- range (first (.Files.Get "alerts.yaml" | fromYaml).groups).rules }}
  {{- $unknown = without $unknown .alert }}
  {{- if not (has .alert $disabled) }}
    {{- /* Each metric gets this release's job, so that two releases do not raise each other's alerts. */}}
    {{- $scoped := regexReplaceAll `\b(godwit_\w+|up)\b(\{([^}]*)\})?` .expr (printf "${1}{%s,${3}}" $job) | replace ",}" "}" }}
    {{- $rules = append $rules (set . "expr" $scoped) }}
  {{- end }}
{{- end }}
{{- with $unknown }}
  {{- fail (printf "metrics.prometheusRule.disabled has %s, which is no alert: the chart's alerts.yaml has their names" (first .)) }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "godwit.metadata" (list . "" (dict "labels" $rule.labels)) | nindent 2 }}
spec:
  groups:
    - name: {{ include "godwit.name" . }}
      rules:
        {{- toYaml $rules | nindent 8 }}
{{- end }}
