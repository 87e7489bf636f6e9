{{/* SPDX-License-Identifier: BSD-3-Clause */}}
{{/* Names, labels and sizes that several templates use.
     `helm upgrade --reuse-values` passes only the values of the old chart, so every template has to work without those that are newer than 0.3.0. */}}

{{/* A StatefulSet's name has at most 52 characters, because a label of its pods adds 11. */}}
{{- define "godwit.name" -}}
{{- $name := ternary .Release.Name (printf "%s-godwit" .Release.Name) (contains "godwit" .Release.Name) -}}
{{- with .Values.nameOverride }}{{ $name = printf "%s-%s" $.Release.Name . }}{{ end -}}
{{- $name = .Values.fullnameOverride | default $name | replace "." "-" -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" $name) -}}
  {{- fail (printf "the name %s has to begin with a letter, and to have at most 52 characters: set fullnameOverride" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/* The name that resolves to all pods. The pods' search list adds the cluster's domain. */}}
{{- define "godwit.peers" -}}
{{ include "godwit.name" . }}-peers.{{ .Release.Namespace }}.svc
{{- end -}}

{{/* No upgrade can change a selector, so it has no version, and does not follow the alias of a subchart. */}}
{{- define "godwit.selector" -}}
app.kubernetes.io/name: {{ .Values.nameOverride | default "godwit" | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "godwit.labels" -}}
{{ include "godwit.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* Takes the root, the end of the object's name, and optionally a map with further labels and annotations. */}}
{{- define "godwit.metadata" -}}
{{- $root := index . 0 -}}
{{- $more := index (append . dict) 2 -}}
name: {{ include "godwit.name" $root }}{{ index . 1 }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- merge (include "godwit.labels" $root | fromYaml) ($more.labels | default dict) ($root.Values.commonLabels | default dict) | toYaml | nindent 2 }}
{{- with merge dict ($more.annotations | default dict) ($root.Values.commonAnnotations | default dict) }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* Godwit's alerts and dashboard expect one job for each cluster, whose name begins with "godwit". */}}
{{- define "godwit.job" -}}
godwit/{{ .Release.Namespace }}/{{ include "godwit.name" . }}
{{- end -}}

{{- define "godwit.image" -}}
{{- with .Values.image -}}
{{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default $.Chart.AppVersion }}{{ end }}
{{- end -}}
{{- end -}}

{{- define "godwit.memoryMiB" -}}
{{- include "godwit.mib" .Values.memory -}}
{{- end -}}

{{/* Takes a quantity in Mi, Gi or Ti. */}}
{{- define "godwit.mib" -}}
{{- mul (regexFind "^[0-9]+" .) (get (dict "Mi" 1 "Gi" 1024 "Ti" 1048576) (regexFind "[A-Za-z]+$" .)) -}}
{{- end -}}

{{/* Takes a quantity such as 250m or 1.5. */}}
{{- define "godwit.milliCpus" -}}
{{- $text := toString . -}}
{{- mulf (trimSuffix "m" $text) (ternary 1 1000 (hasSuffix "m" $text)) | int -}}
{{- end -}}

{{/* Not empty if the Service is internal, and a NetworkPolicy admits only pods of this namespace, or of namespaces with given labels. */}}
{{- define "godwit.namesItsClients" -}}
{{- $isNamed := and .Values.networkPolicy.enabled (eq .Values.service.type "ClusterIP") -}}
{{- range .Values.networkPolicy.clients -}}
  {{- if or .ipBlock (and (hasKey . "namespaceSelector") (not (.namespaceSelector).matchLabels)) -}}
    {{- $isNamed = false -}}
  {{- end -}}
{{- end -}}
{{- if $isNamed }}yes{{ end -}}
{{- end -}}

{{/* The Secret with admin.secret and the users, and the one with the certificate. */}}
{{- define "godwit.secret" -}}
{{- .Values.existingSecret | default (include "godwit.name" .) -}}
{{- end -}}

{{- define "godwit.tlsSecret" -}}
{{- .Values.tls.existingSecret | default (printf "%s-tls" (include "godwit.name" .)) -}}
{{- end -}}

{{/* Takes the text of a users' file. Not empty if a user has the proof none, and so needs no login. */}}
{{- define "godwit.hasAnonymous" -}}
{{- if regexMatch `(?m)^[ \t]*[^#\s]\S*[ \t]+(read|write|admin)[ \t]+none\s` . }}yes{{ end -}}
{{- end -}}

{{/* Not empty if the nodes have a users.file. Prometheus is a user, also where clients need not log in. */}}
{{- define "godwit.hasUsersFile" -}}
{{- if or .Values.users.enabled .Values.metrics.enabled }}yes{{ end -}}
{{- end -}}
