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

{{/* Not empty if Helm installs this release now, or has installed it with a chart after 0.3.0. Only then may a default let clients do more.
     The mark is on a Service, because larger volumes need a new StatefulSet. */}}
{{- define "godwit.hasLaterDefaults" -}}
{{- with lookup "v1" "Service" .Release.Namespace (printf "%s-peers" (include "godwit.name" .)) -}}
  {{- dig "metadata" "annotations" "godwit/defaults" "" . -}}
{{- else -}}
  {{- if and .Release.IsInstall (include "godwit.readsCluster" .) }}yes{{ end -}}
{{- end -}}
{{- end -}}

{{/* Not empty if the pods get the chart's storage.partitions_min. Running members and volumes keep their number of partitions in spite of it.
     Running pods that lack it do not get it, so that even a cluster without volumes has the same number after all its pods have ended. */}}
{{- define "godwit.raisesPartitions" -}}
{{- $running := include "godwit.running" . -}}
{{- $isGiven := include "godwit.isGiven" (list .Values "storage.partitions_min") -}}
{{- if and (not $isGiven) (or (eq $running "{}") (contains "GODWITD_STORAGE_PARTITIONS_MIN" $running)) }}yes{{ end -}}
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

{{/* Prints "open" if the users of existingSecret have a line for clients without a login, "closed" if not, and "unknown" if they cannot be read.
     Prints nothing if these users do not decide that. */}}
{{- define "godwit.ownUsers" -}}
{{- $hasPasswords := include "godwit.isGiven" (list .Values "tcp.password_file") -}}
{{- if and .Values.existingSecret (include "godwit.hasUsersFile" .) (not $hasPasswords) -}}
  {{- with lookup "v1" "Secret" .Release.Namespace .Values.existingSecret | dig "data" "users" "" | b64dec -}}
    {{- include "godwit.hasAnonymous" . | empty | ternary "closed" "open" -}}
  {{- else -}}
    unknown
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Not empty if metrics have brought users to a release whose clients need no login, and its generated Secret may lack the line for them.
     An immutable Secret cannot get that line later, and gets none in advance, because users.enabled could not remove it.
     Whoever sets one of the three options arranges the login without the chart. */}}
{{- define "godwit.needsGuestNetworks" -}}
{{- $values := .Values -}}
{{- $given := dict -}}
{{- include "godwit.flatten" (list $given "" $values.options) -}}
{{- $refusesClear := and (include "godwit.isGiven" (list $values "data.clear")) (ne (get $given "data.clear") "allow") -}}
{{- $hasOwnLogin := or $refusesClear (include "godwit.isGiven" (list $values "users.file")) (include "godwit.isGiven" (list $values "tcp.password_file")) -}}
{{- if and $values.metrics.enabled (not (or $values.users.enabled $values.existingSecret $hasOwnLogin)) -}}
  {{- $secret := lookup "v1" "Secret" .Release.Namespace (include "godwit.name" .) -}}
  {{- $lacksLine := not (dig "data" "users" "" $secret | b64dec | include "godwit.hasAnonymous") -}}
  {{- if or (not (include "godwit.readsCluster" .)) (and $secret.immutable $lacksLine) }}yes{{ end -}}
{{- end -}}
{{- end -}}

{{/* The first replaced pod would not start. The mark is on a Service, which outlasts a StatefulSet. */}}
{{- define "godwit.checkSlots" -}}
{{- with lookup "v1" "Service" .Release.Namespace (printf "%s-peers" (include "godwit.name" .)) -}}
  {{- $hadSlots := dig "metadata" "annotations" "godwit/slots" "" . -}}
  {{- $hasSlots := include "godwit.hasSlots" $ -}}
  {{- if and $hasSlots (not $hadSlots) -}}
    {{- fail "this cluster was created without slots, which cluster clients need: install a second release with clusterClients.enabled=true and restore a backup into it, as \"Switch to cluster clients\" in docs/operations.md shows" -}}
  {{- else if and $hadSlots (not $hasSlots) -}}
    {{- fail "this cluster places its keys by slots for life: keep clusterClients.enabled=true, or set options.storage.slots=on to close only the port" -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "godwit.checkChange" -}}
{{- include "godwit.checkSlots" . -}}
{{- $name := include "godwit.name" . -}}
{{- $values := .Values -}}
{{- range $own := list $values.existingSecret $values.tls.existingSecret -}}
  {{- if has $own (list $name (printf "%s-key" $name) (printf "%s-tls" $name)) -}}
    {{- $metadata := (lookup "v1" "Secret" $.Release.Namespace $own).metadata | default dict -}}
    {{- $isGenerated := hasPrefix (printf "%s-" $.Chart.Name) (dig "labels" "helm.sh/chart" "" $metadata) -}}
    {{- if and $.Release.IsUpgrade $isGenerated (ne (dig "annotations" "helm.sh/resource-policy" "" $metadata) "keep") -}}
      {{- fail (printf "Helm would delete the Secret %s, which the chart has generated: copy it to another name, or annotate it with helm.sh/resource-policy=keep" $own) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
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

  {{- /* Running pods may admit clients without a login although their users have no line for them: all clients, or those of the data port. */ -}}
  {{- $pod := toJson .spec.template -}}
  {{- $hadGuests := or (regexMatch `(?i)users[._](guests|guest_networks)\b` $pod) (not (contains "--set=users.file=" $pod)) -}}
  {{- $keepsGuests := include "godwit.isGiven" (list $values "users.guest_networks") -}}
  {{- if and (not (or $values.users.enabled $keepsGuests)) (eq (include "godwit.ownUsers" $) "closed") -}}
    {{- if $hadGuests -}}
      {{- fail (printf "metrics.enabled would lock out all clients without a login: if there are such clients, add the line `all write none *` to the key `users` of the Secret %s, and otherwise set users.enabled=true" $values.existingSecret) -}}
    {{- else if not (include "godwit.isGiven" (list $values "data.clear")) -}}
      {{- fail (printf "the users of the Secret %s demand a login, also at the data port: set users.enabled=true, or options.data.clear=allow if the clients of that port have none" $values.existingSecret) -}}
    {{- end -}}
  {{- end -}}
{{- else -}}
  {{- if and .Release.IsUpgrade (not $values.replicas) (lookup "v1" "Service" .Release.Namespace (printf "%s-peers" $name)) -}}
    {{- fail (printf "the StatefulSet %s has been deleted, so the number of its pods is unknown: set replicas to that number" $name) -}}
  {{- end -}}
{{- end -}}
{{- end -}}
