{{/* SPDX-License-Identifier: BSD-3-Clause */}}
{{/* What the chart reads from the cluster, and the changes of a running release that it refuses. `helm template` finds nothing there. */}}

{{/* Not empty if Helm can read the cluster. Then even a list without items has a kind. */}}
{{- define "godwit.readsCluster" -}}
{{- (lookup "v1" "Secret" .Release.Namespace "").kind | default "" -}}
{{- end -}}

{{/* Prints the running StatefulSet as JSON, or {}. */}}
{{- define "godwit.running" -}}
{{- lookup "apps/v1" "StatefulSet" .Release.Namespace (include "godwit.name" .) | toJson -}}
{{- end -}}

{{/* Not empty if the chart of 0.3.0 has installed this release. It gets none of the later defaults that let clients do more.
     The mark is on a Service, because larger volumes need a new StatefulSet. */}}
{{- define "godwit.hasFirstDefaults" -}}
{{- with lookup "v1" "Service" .Release.Namespace (printf "%s-peers" (include "godwit.name" .)) -}}
  {{- if not (dig "metadata" "annotations" "godwit/defaults" "" .) }}yes{{ end -}}
{{- end -}}
{{- end -}}

{{/* An upgrade keeps the number of pods and the size of the volumes, unless the values name them. */}}
{{- define "godwit.replicas" -}}
{{- .Values.replicas | default (include "godwit.running" . | fromJson | dig "spec" "replicas" 3) -}}
{{- end -}}

{{- define "godwit.volumeSize" -}}
{{- $size := printf "%dGi" (div (include "godwit.memoryMiB" . | mul 3 | add 1023) 1024) -}}
{{- range include "godwit.running" . | fromJson | dig "spec" "volumeClaimTemplates" list -}}
  {{- $size = .spec.resources.requests.storage -}}
{{- end -}}
{{- .Values.persistence.size | default $size -}}
{{- end -}}

{{/* Not empty if users.enabled is off, but the users of existingSecret make the nodes demand a login. */}}
{{- define "godwit.secretDemandsLogin" -}}
{{- if and .Values.existingSecret .Values.metrics.enabled (not .Values.users.enabled) -}}
  {{- with lookup "v1" "Secret" .Release.Namespace .Values.existingSecret | dig "data" "users" "" | b64dec -}}
    {{- $user := `(?m)^[ \t]*[^#\s]\S*[ \t]+(read|write)[ \t]+` -}}
    {{- $admitsAll := regexMatch (print $user `none\s`) . -}}
    {{- $hasClients := regexMatch (print $user `\S+[ \t]+[^#\s]`) . -}}
    {{- $isAuto := eq (get (include "godwit.options" $ | fromJson) "users.login") "auto" -}}
    {{- if and (not $admitsAll) (or $hasClients (not $isAuto)) }}yes{{ end -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "godwit.checkChange" -}}
{{- $name := include "godwit.name" . -}}
{{- $values := .Values -}}
{{- with include "godwit.running" . | fromJson -}}
  {{- /* Helm would point the Services away from the pods before Kubernetes refuses the StatefulSet. */ -}}
  {{- if not (deepEqual .spec.selector.matchLabels (include "godwit.selector" $ | fromYaml)) -}}
    {{- fail (printf "the StatefulSet %s has other labels, which no upgrade can change: leave nameOverride as it was, or delete that StatefulSet first" $name) -}}
  {{- end -}}

  {{- $replicas := include "godwit.replicas" $ | int -}}
  {{- /* Fewer than three replicas change the options, so Kubernetes would stop the pods that stay together with those that go. */ -}}
  {{- if lt $replicas (min 3 .spec.replicas) -}}
    {{- fail (printf "this would stop all pods at once: first run `kubectl scale statefulset %s --replicas %d`, and wait until the others have gone" $name $replicas) -}}
  {{- end -}}
  {{- $changesPods := ne (dig "metadata" "annotations" "godwit/pod" "" .) (include "godwit.podDigest" $) -}}
  {{- if and $changesPods (lt $replicas (int .spec.replicas)) -}}
    {{- fail (printf "this would restart a pod while others go, which can lose items: upgrade with replicas=%d first, and lower replicas alone when all pods are ready" (int .spec.replicas)) -}}
  {{- end -}}

  {{- $old := list -}}
  {{- range .spec.volumeClaimTemplates -}}
    {{- $old = list (include "godwit.mib" .spec.resources.requests.storage) (.spec.storageClassName | default "") -}}
  {{- end -}}
  {{- $new := list (include "godwit.mib" (include "godwit.volumeSize" $)) ($values.persistence.storageClass | default "") -}}
  {{- if ne (toJson $old) (ternary $new list $values.persistence.enabled | toJson) -}}
    {{- fail "Kubernetes lets no upgrade change persistence: follow \"More memory\" in docs/operations.md" -}}
  {{- end -}}

  {{- if and (include "godwit.secretDemandsLogin" $) (not (contains "--set=users.file=" (toJson .spec.template))) -}}
    {{- fail (printf "metrics.enabled would lock out all clients without a login: add the line `all write none *` to the key `users` of the Secret %s, or set users.enabled=true" $values.existingSecret) -}}
  {{- end -}}
{{- else -}}
  {{- if and .Release.IsUpgrade (not $values.replicas) (lookup "v1" "Service" .Release.Namespace (printf "%s-peers" $name)) -}}
    {{- fail (printf "the StatefulSet %s has been deleted, so the number of its pods is unknown: set replicas to that number" $name) -}}
  {{- end -}}
{{- end -}}
{{- end -}}
