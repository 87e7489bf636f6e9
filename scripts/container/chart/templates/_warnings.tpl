{{/* SPDX-License-Identifier: BSD-3-Clause */}}
{{/* Values that work, but go against the manual's advice. Each warning is one line that begins with a line break. */}}

{{- define "godwit.warnings" -}}
{{- include "godwit.itemWarnings" . }}{{ include "godwit.accessWarnings" . }}{{ include "godwit.podWarnings" . -}}
{{- end -}}

{{- define "godwit.itemWarnings" -}}
{{- $options := include "godwit.options" . | fromJson -}}
{{- if eq .Values.mode "store" }}
  {{- if eq (int .Values.copies) 1 }}
WARNING: This store loses items when a pod crashes. Set copies=2.
  {{- end }}
  {{- if not .Values.persistence.enabled }}
WARNING: This store loses items when all its pods stop at once, because persistence is off.
  {{- else if lt (int .Values.saveSeconds) 5 }}
WARNING: A pod that stops has hardly any time to save. Raise saveSeconds.
  {{- end }}
  {{- if lt (int .Values.handoverSeconds) 5 }}
WARNING: A pod that stops has hardly any time to hand its items over. Raise handoverSeconds.
  {{- end }}
  {{- range $option, $risky := dict "cluster.acknowledge" (list "local") "cluster.fencing" (list "none") "storage.eviction" (list "on" "true") }}
    {{- if has (get $options $option) $risky }}
WARNING: This store can lose acknowledged writes. Remove options.{{ $option }}.
    {{- end }}
  {{- end }}
  {{- if not .Values.disruptionBudget.enabled }}
WARNING: Evictions can stop all copies of an item at once. Set disruptionBudget.enabled=true.
  {{- end }}
{{- else if .Values.persistence.enabled }}
WARNING: This cache has snapshots, so deleted items can return after a crash. Install a cache with persistence.enabled=false.
{{- end }}
{{- if eq (int .Values.replicas) 2 }}
WARNING: One of two pods is no majority, so a crash of either stops both. Set replicas=3.
{{- end }}
{{- end -}}

{{- define "godwit.accessWarnings" -}}
{{- $options := include "godwit.options" . | fromJson -}}
{{- if .Values.users.enabled }}
  {{- if not .Values.tls.enabled }}
WARNING: Passwords cross the network in clear. Set tls.enabled=true.
  {{- end }}
  {{- if ne (get $options "data.clear") "refuse" }}
WARNING: The data port serves all keys without a login. Remove options.data.clear.
  {{- end }}
{{- else }}
  {{- if contains `/0"` (toJson .Values.service.loadBalancerSourceRanges) }}
WARNING: service.loadBalancerSourceRanges keeps nobody out. Set users.enabled=true.
  {{- end }}
  {{- if and (has (get $options "resp.scripts") (list "on" "true")) (not (include "godwit.namesItsClients" .)) }}
WARNING: Everybody who reaches a pod may run scripts in it. Set users.enabled=true, or name the clients in networkPolicy.
  {{- end }}
  {{- if and .Values.existingSecret .Values.metrics.enabled (not (include "godwit.readsCluster" .)) }}
WARNING: The nodes use the key `users` of existingSecret, which can make them demand a login. Give it the line `all write none *`.
  {{- else if include "godwit.secretDemandsLogin" . }}
WARNING: The key `users` of existingSecret demands a login, but the data port does not. Set users.enabled=true, or add the line `all write none *`.
  {{- end }}
{{- end }}
{{- if and .Values.metrics.enabled .Values.networkPolicy.enabled (not .Values.networkPolicy.monitors) }}
WARNING: The NetworkPolicy keeps Prometheus out, unless it is among the clients. Name it in networkPolicy.monitors.
{{- end }}
{{- end -}}

{{- define "godwit.podWarnings" -}}
{{- $replicas := include "godwit.replicas" . | int -}}
{{- with ((.Values.resources).limits).cpu }}
  {{- if lt (include "godwit.milliCpus" . | int) (add1 $.Values.workers | mul 1000) }}
WARNING: A throttled node can look dead to the others. Raise resources.limits.cpu to {{ add1 $.Values.workers }}.
  {{- end }}
{{- end }}
{{- if and .Values.affinity (not .Values.affinity.podAntiAffinity) (gt $replicas 1) }}
WARNING: affinity takes the place of separateHosts, so all pods may run on one host. Give it a podAntiAffinity.
{{- end }}
{{- if and (eq (toString .Values.failureDomain) "zone") (semverCompare "<1.35.0-0" .Capabilities.KubeVersion.Version) }}
WARNING: Before 1.35, Kubernetes does not by default tell a pod its zone. See that the pods have the label topology.kubernetes.io/zone, or set failureDomain=host.
{{- end }}
{{- $given := dict }}
{{- include "godwit.flatten" (list $given "" .Values.options) }}
{{- range $option, $_ := pick $given "node.name" "node.memory_max" "cluster.listen" "cluster.expect" "data.udp_port" "admin.listen" "admin.tls_listen" }}
WARNING: The chart chooses {{ $option }} to match the pods. Remove it from options, unless you have checked that yours does.
{{- end }}
{{- if and (not .Values.replicas) (ne $replicas 3) }}
WARNING: The number of pods was changed outside Helm, so a rollback would undo that or fail. Set replicas={{ $replicas }}.
{{- end }}
{{- $nextClaim := printf "data-%s-%d" (include "godwit.name" .) $replicas }}
{{- if and .Release.IsInstall .Values.persistence.enabled (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $nextClaim) }}
WARNING: The claim {{ $nextClaim }} is left from a larger release. If the pods do not get ready, set replicas to the number that it had, and accept no loss before that.
{{- end }}
{{- end -}}
