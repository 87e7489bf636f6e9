{{- /* SPDX-License-Identifier: BSD-3-Clause */ -}}
{{- range .Values.extraObjects }}
---
{{ toYaml . }}
{{- end }}
