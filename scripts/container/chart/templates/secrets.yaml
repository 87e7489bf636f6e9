{{- /* SPDX-License-Identifier: BSD-3-Clause */ -}}
{{- /* Each secret is generated once. An upgrade reads it back from the cluster.
       A tool that cannot read the cluster generates others at each run. Its Secrets are immutable, so Kubernetes keeps the first ones. */ -}}
{{- $isBlind := not (include "godwit.readsCluster" .) -}}
{{- $name := include "godwit.name" . -}}
{{- if not .Values.existingSecret }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace (printf "%s-key" $name)).data | default dict }}
# A key that is replaced in one step cuts the pods off from each other.
apiVersion: v1
kind: Secret
metadata:
  {{- include "godwit.metadata" (list . "-key") | nindent 2 }}
immutable: true
data:
  cluster.key: {{ get $old "cluster.key" | default (randBytes 32 | sha256sum | b64enc) | quote }}
---
{{- $running := lookup "v1" "Secret" .Release.Namespace $name }}
{{- $old := $running.data | default dict }}
{{- $accounts := merge (dict "admin" (dict "right" "admin" "keys" (list "*"))) .Values.users.accounts }}
{{- /* An immutable Secret gets at once what metrics will need. */}}
{{- if or .Values.metrics.enabled $isBlind (and $running.immutable (hasKey $old "prometheus.secret")) }}
{{- $_ := set $accounts "prometheus" (dict "right" "read" "keys" list) }}
{{- end }}
{{- $lines := ternary (list "all write none *") list (and .Values.metrics.enabled (not .Values.users.enabled)) }}
{{- /* Kubernetes refuses any change of an immutable Secret, so that keeps its lines without a secret. */}}
{{- if $running.immutable }}
{{- $oldUsers := get $old "users" | b64dec }}
{{- if and .Values.users.enabled (include "godwit.hasAnonymous" $oldUsers) }}
{{- fail (printf "the immutable Secret %s admits clients without a login: copy it without the line `all write none *`, and set existingSecret" $name) }}
{{- end }}
{{- $lines = list }}
{{- range splitList "\n" $oldUsers | compact }}{{ if not (contains " sha256:" .) }}{{ $lines = append $lines . }}{{ end }}{{ end }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "godwit.metadata" (list . "") | nindent 2 }}
{{- if or $isBlind $running.immutable }}
immutable: true
{{- end }}
data:
  {{- range $user, $account := $accounts }}
  {{- $secret := get $old (printf "%s.secret" $user) | b64dec | default (randAlphaNum 40) }}
  {{- $lines = append $lines (printf "%s %s sha256:%s %s" $user $account.right (trim $secret | sha256sum) (join " " $account.keys)) }}
  {{ $user }}.secret: {{ b64enc $secret | quote }}
  {{- end }}
  {{- if or (include "godwit.hasUsersFile" .) (hasKey $accounts "prometheus") }}
  users: {{ printf "%s\n" (join "\n" $lines) | b64enc | quote }}
  {{- end }}
{{- end }}
{{- if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
{{- $running := lookup "v1" "Secret" .Release.Namespace (include "godwit.tlsSecret" .) }}
{{- $data := $running.data }}
{{- if not $data }}
{{- $hosts := list "localhost" }}
{{- range $service := list $name (printf "%s-peers" $name) (printf "*.%s-peers" $name) }}
{{- $long := printf "%s.%s" $service $.Release.Namespace }}
{{- $hosts = concat $hosts (list $service $long (printf "%s.svc" $long) (printf "%s.svc.%s" $long $.Values.tls.clusterDomain)) }}
{{- end }}
{{- $authority := genCA (printf "%s authority" $name) 3650 }}
{{- $certificate := genSignedCert $name (list "127.0.0.1") $hosts 3650 $authority }}
{{- $data = dict "ca.crt" (b64enc $authority.Cert) "tls.crt" (b64enc $certificate.Cert) "tls.key" (b64enc $certificate.Key) }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "godwit.metadata" (list . "-tls") | nindent 2 }}
type: kubernetes.io/tls
{{- if or $isBlind $running.immutable }}
immutable: true
{{- end }}
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
