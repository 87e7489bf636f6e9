{{/* SPDX-License-Identifier: BSD-3-Clause */}}
{{/* Refuses values that do not fit together, and says what to do. values.schema.json checks each value alone. */}}

{{- define "godwit.check" -}}
{{- $values := .Values -}}
{{- $replicas := $values.replicas | default 3 | int -}}
{{- $copies := int $values.copies -}}

{{- /* All subcharts of a release get the same map .Release, so each can see there which names the others have taken. */ -}}
{{- range list (include "godwit.name" .) (include "godwit.selector" .) -}}
  {{- $key := print "godwit takes " . -}}
  {{- with get $.Release $key -}}
    {{- if ne . $.Template.BasePath -}}
      {{- fail (printf "%s and %s would share their pods and items: give each its own nameOverride, and not the same fullnameOverride" (dir .) (dir $.Template.BasePath)) -}}
    {{- end -}}
  {{- end -}}
  {{- $_ := set $.Release $key $.Template.BasePath -}}
{{- end -}}

{{- if not $values.image.repository -}}
  {{- fail "image.repository is empty: build the image with `make image`, push it, and set image.repository to where it is" -}}
{{- end -}}
{{- if regexMatch "[:@][^/]*$" $values.image.repository -}}
  {{- fail "image.repository has a tag or a digest: move that to image.tag or image.digest" -}}
{{- end -}}
{{- if gt $copies $replicas -}}
  {{- fail (printf "copies is %d, but replicas is %d: each copy needs a pod of its own, so lower copies or raise replicas" $copies $replicas) -}}
{{- end -}}
{{- if and (eq $replicas 2) (gt $copies 1) -}}
  {{- fail "two replicas cannot fail over, because one of two is no majority: set replicas to 3 or more, or copies to 1" -}}
{{- end -}}
{{- if lt (include "godwit.memoryMiB" . | int) 384 -}}
  {{- fail "memory is too small: a member's buffers leave little room for items below 384Mi" -}}
{{- end -}}
{{- $volumeSize := include "godwit.volumeSize" . -}}
{{- if and $values.persistence.enabled (lt (include "godwit.mib" $volumeSize | int) (include "godwit.memoryMiB" . | mul 2)) -}}
  {{- $remedy := ternary "follow \"More memory\" in docs/operations.md" "raise persistence.size" (ne (include "godwit.running" .) "{}") -}}
  {{- fail (printf "volumes of %s have no room for two snapshots of %s: %s" $volumeSize $values.memory $remedy) -}}
{{- end -}}
{{- range $kind, $amounts := $values.resources -}}
  {{- if and $amounts.memory (ne (include "godwit.mib" $amounts.memory) (include "godwit.memoryMiB" $)) -}}
    {{- fail (printf "resources.%s.memory differs from memory, which is both request and limit: set the value `memory` instead" $kind) -}}
  {{- end -}}
  {{- if and $amounts.cpu (eq $values.dataNetwork.kind "sriov") -}}
    {{- fail (printf "with sriov a pod gets two CPUs more than `workers`: remove resources.%s.cpu" $kind) -}}
  {{- end -}}
{{- end -}}
{{- with (($values.resources).limits).cpu -}}
  {{- if lt (include "godwit.milliCpus" . | int) (include "godwit.milliCpus" (($values.resources.requests).cpu | default $values.cpu) | int) -}}
    {{- fail "resources.limits.cpu is below the request, so Kubernetes would create no pod: raise it, or lower cpu" -}}
  {{- end -}}
{{- end -}}

{{- if and $values.users.accounts (not $values.users.enabled) -}}
  {{- fail "users.accounts has no effect, and clients would need no login: set users.enabled=true" -}}
{{- end -}}
{{- range list "users.guests" "users.guests_comment" -}}
  {{- if include "godwit.isGiven" (list $values .) -}}
    {{- fail (printf "%s is no option: remove it. If clients have to log in, set users.enabled=true. If they need not, the users of an existingSecret need the line `all write none *`" .) -}}
  {{- end -}}
{{- end -}}
{{- if and $values.users.accounts $values.existingSecret -}}
  {{- fail "users.accounts has no effect with existingSecret: put these users into that Secret's key `users`" -}}
{{- end -}}
{{- range list "admin" "prometheus" -}}
  {{- if hasKey $values.users.accounts . -}}
    {{- fail (printf "users.accounts.%s: the chart makes this user itself, so choose another name" .) -}}
  {{- end -}}
{{- end -}}
{{- /* A node cannot start with a users file that has a mistake. These are the rules of that file. */ -}}
{{- range $name, $account := $values.users.accounts -}}
  {{- if ne (join " " $account.keys) "*" -}}
    {{- if eq $account.right "admin" -}}
      {{- fail (printf "users.accounts.%s: an admin has all keys, so set keys to [\"*\"]" $name) -}}
    {{- end -}}
    {{- range $account.keys -}}
      {{- if or (not (regexMatch "^([^*#,\"'%]|%[0-9A-Fa-f]{2}){1,64}$" .)) (hasPrefix "%FF" (upper .)) -}}
        {{- fail (printf "users.accounts.%s: %q is no prefix of keys: leave out *, write # , %% and quotation marks as %%XX, and use at most 64 bytes" $name .) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- if and $values.tls.existingSecret (not $values.tls.enabled) -}}
  {{- fail "tls.existingSecret has no effect, and the ports would be in clear: set tls.enabled=true" -}}
{{- end -}}
{{- if and $values.metrics.podMonitor.enabled (not $values.metrics.enabled) -}}
  {{- fail "metrics.podMonitor needs the user prometheus: set metrics.enabled=true" -}}
{{- end -}}
{{- if and ($values.metrics.prometheusRule).enabled (not $values.metrics.podMonitor.enabled) -}}
  {{- fail "metrics.prometheusRule watches the job of the PodMonitor: set metrics.podMonitor.enabled=true" -}}
{{- end -}}
{{- if and (or $values.tls.serverName $values.tls.publicAuthority) (not $values.tls.existingSecret) -}}
  {{- fail "tls.serverName and tls.publicAuthority describe a certificate of your own: set tls.existingSecret" -}}
{{- end -}}
{{- if and $values.tls.publicAuthority (not $values.tls.serverName) -}}
  {{- fail "no public CA signs the name localhost: set tls.serverName to a name in the certificate" -}}
{{- end -}}
{{- if eq (toString $values.tls.serverName) (include "godwit.peers" .) -}}
  {{- fail "tls.serverName leads each pod to itself, so it cannot be the name by which they find each other: choose another name in the certificate" -}}
{{- end -}}
{{- with $values.clusterClients -}}
  {{- if and .host (not .enabled) -}}
    {{- fail "clusterClients.host has no effect: set clusterClients.enabled=true" -}}
  {{- end -}}
  {{- if and .host (not (contains "$(" .host)) -}}
    {{- fail "clusterClients.host would be the same for all pods: put $(POD_NAME) into it" -}}
  {{- end -}}
  {{- if and .enabled $values.tls.publicAuthority (not .host) -}}
    {{- fail "no public CA signs the pods' names, to which cluster clients connect: set clusterClients.host to names in the certificate, such as $(POD_NAME).godwit.example.com" -}}
  {{- end -}}
{{- end -}}
{{- with $values.networkPolicy.egress -}}
  {{- if and (or .enabled .rules) (not (and .enabled $values.networkPolicy.enabled)) -}}
    {{- fail "networkPolicy.egress has no effect: set networkPolicy.enabled=true and networkPolicy.egress.enabled=true" -}}
  {{- end -}}
{{- end -}}
{{- $isFenced := and (eq $values.service.type "LoadBalancer") $values.service.loadBalancerSourceRanges -}}
{{- if not (or (eq $values.service.type "ClusterIP") $values.users.enabled $isFenced) -}}
  {{- fail "this service.type lets anyone outside read and write everything: set users.enabled=true, or use a LoadBalancer with service.loadBalancerSourceRanges" -}}
{{- end -}}
{{- if and (ne $values.service.type "ClusterIP") $values.networkPolicy.enabled (not (contains "ipBlock" (toJson $values.networkPolicy.clients))) -}}
  {{- fail "the NetworkPolicy would keep out the clients of this service.type: add their networks to networkPolicy.clients, as ipBlock" -}}
{{- end -}}

{{- $options := dict -}}
{{- include "godwit.flatten" (list $options "" $values.options) -}}
{{- range $option, $value := dict "storage.mode" "mode" "cluster.copies" "copies" "data.workers" "workers" "storage.snapshot" "persistence"
  "cluster.handover_ms" "handoverSeconds" "data.port.kind" "dataNetwork" -}}
  {{- if hasKey $options $option -}}
    {{- fail (printf "options has %s, which the pod has to match: set the value `%s` instead" $option $value) -}}
  {{- end -}}
{{- end -}}
{{- if gt (get $options "cluster.copies_min" | int) $copies -}}
  {{- fail "options.cluster.copies_min is above copies, so no node would start: lower it, or raise copies" -}}
{{- end -}}
{{- if hasKey $options "cluster.bootstrap" -}}
  {{- fail "options has cluster.bootstrap, with which each pod could create a cluster of its own: leave it out, the pods create one together" -}}
{{- end -}}

{{- with $values.dataNetwork -}}
  {{- $needed := get (dict "none" list "af_xdp" (list "attachment" "allow") "sriov" (list "attachment" "allow" "resource" "address")) .kind -}}
  {{- range $needed -}}
    {{- if not (get $values.dataNetwork .) -}}
      {{- fail (printf "dataNetwork.kind %s needs dataNetwork.%s: values.yaml says what it is" $values.dataNetwork.kind .) -}}
    {{- end -}}
  {{- end -}}
  {{- if and (eq .kind "sriov") (not (contains "$(POD_INDEX)" .address)) -}}
    {{- fail "dataNetwork.address would be the same for all pods: put $(POD_INDEX) into it" -}}
  {{- end -}}
{{- end -}}
{{- end -}}
