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
{{- end }}
{{- if eq (int .Values.replicas) 2 }}
WARNING: One of two pods is no majority, so a crash of either stops both. Set replicas=3.
{{- end }}
{{- end -}}

{{- define "godwit.accessWarnings" -}}
{{- $options := include "godwit.options" . | fromJson -}}
{{- $ownUsers := include "godwit.ownUsers" . -}}
{{- $scripts := include "godwit.scripts" . -}}
{{- if not (include "godwit.readsCluster" .) }}
  {{- if or (not .Values.existingSecret) (and .Values.tls.enabled (not .Values.tls.existingSecret)) }}
WARNING: Kubernetes will refuse the Secrets of each later rendering, so users and certificates cannot change. Set existingSecret, and with TLS also tls.existingSecret.
  {{- end }}
  {{- if not (or .Values.users.enabled (include "godwit.isGiven" (list .Values "resp.scripts"))) }}
WARNING: Clients may run no scripts, so they cannot release locks. Set options.resp.scripts to on, or to auto if they need none.
  {{- end }}
{{- end }}
{{- if .Values.users.enabled }}
  {{- if eq $ownUsers "open" }}
WARNING: Clients still need no login. Remove the line with the proof `none` from the key `users` of existingSecret.
  {{- end }}
  {{- if not .Values.tls.enabled }}
WARNING: Passwords cross the network in clear. Set tls.enabled=true.
  {{- end }}
  {{- if eq (get $options "data.clear") "allow" }}
WARNING: The data port serves all keys without a login. Remove options.data.clear.
  {{- end }}
{{- else }}
  {{- if contains `/0"` (toJson .Values.service.loadBalancerSourceRanges) }}
WARNING: service.loadBalancerSourceRanges keeps nobody out. Set users.enabled=true.
  {{- end }}
  {{- if and (eq $scripts "on") (not (include "godwit.namesItsClients" .)) }}
WARNING: Everybody who reaches a pod may run scripts in it. Set users.enabled=true, or let networkPolicy admit only their namespaces.
  {{- end }}
  {{- if eq $ownUsers "unknown" }}
WARNING: With metrics, all clients have to log in, unless the key `users` of existingSecret has the line `all write none *`.
  {{- else if eq $ownUsers "closed" }}
WARNING: The key `users` of existingSecret demands a login. Set users.enabled=true, or add the line `all write none *`.
  {{- end }}
{{- end }}
{{- if and (.Values.clusterClients).enabled (not (.Values.clusterClients).host) (ne .Values.service.type "ClusterIP") }}
WARNING: Cluster clients connect to each pod, and this Service does not lead there. Let clients outside Kubernetes use port 6379, or set clusterClients.host.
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
{{- if gt $replicas 15 }}
WARNING: More than 15 pods without snapshots create no cluster by themselves. If they all wait, run `godwitctl cluster create` in one of them.
{{- end }}
{{- $nextClaim := printf "data-%s-%d" (include "godwit.name" .) $replicas }}
{{- if and .Release.IsInstall .Values.persistence.enabled (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $nextClaim) }}
WARNING: The claim {{ $nextClaim }} is left from a larger release. If the pods do not get ready, set replicas to the number that it had, and accept no loss before that.
{{- end }}
{{- end -}}
