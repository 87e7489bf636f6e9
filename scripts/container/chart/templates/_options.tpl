{{/* SPDX-License-Identifier: BSD-3-Clause */}}
{{/* The options of godwitd, which are the same for all pods. The image's godwitd.yaml has the rest. */}}

{{/* Takes a result, a prefix and a map. Puts the map's leaves into the result under dotted keys, because --set options.a.b=1 nests them. */}}
{{- define "godwit.flatten" -}}
{{- $result := index . 0 -}}
{{- $prefix := index . 1 -}}
{{- range $key, $value := index . 2 -}}
  {{- if kindIs "map" $value -}}
    {{- include "godwit.flatten" (list $result (printf "%s%s." $prefix $key) $value) -}}
  {{- else if not (kindIs "invalid" $value) -}}
    {{- $_ := set $result (print $prefix $key) (join "," $value) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Takes the values and an option of two words. Not empty if options or extraEnv names it. */}}
{{- define "godwit.isGiven" -}}
{{- $values := index . 0 -}}
{{- $option := index . 1 -}}
{{- $words := splitList "." $option -}}
{{- $given := $values.options | default dict -}}
{{- if or (hasKey $given $option) (hasKey (get $given (first $words) | default dict) (last $words)) }}yes{{ end -}}
{{- range $values.extraEnv -}}
  {{- if eq .name (printf "GODWITD_%s" (join "_" $words | upper)) }}yes{{ end -}}
{{- end -}}
{{- end -}}

{{/* Takes the root and an option. Prints its value in the pods, or nothing if it has its default. */}}
{{- define "godwit.valueOf" -}}
{{- $root := index . 0 -}}
{{- $option := index . 1 -}}
{{- $value := "" -}}
{{- range $root.Values.extraEnv -}}
  {{- if eq .name (printf "GODWITD_%s" (replace "." "_" $option | upper)) }}{{ $value = toString .value }}{{ end -}}
{{- end -}}
{{- get (include "godwit.options" $root | fromJson) $option | default $value | lower -}}
{{- end -}}

{{/* Prints what resp.scripts is in the pods: on, off or auto. */}}
{{- define "godwit.scripts" -}}
{{- $value := include "godwit.valueOf" (list . "resp.scripts") | default "auto" -}}
{{- if has $value (list "on" "true" "yes") }}on{{ else if eq $value "auto" }}auto{{ else }}off{{ end -}}
{{- end -}}

{{/* Not empty if the pods place keys by Redis' slots. */}}
{{- define "godwit.hasSlots" -}}
{{- range list "resp.cluster_listen" "resp.cluster_tls_listen" "storage.slots" -}}
  {{- if not (has (include "godwit.valueOf" (list $ .)) (list "" "auto" "off" "false" "no")) }}yes{{ end -}}
{{- end -}}
{{- end -}}

{{/* Prints the host that each pod announces to cluster clients, or nothing without their port.
     A certificate cannot name the pods' addresses, because they change. */}}
{{- define "godwit.announcedHost" -}}
{{- if (.Values.clusterClients).enabled -}}
  {{- $name := printf "$(POD_NAME).%s" (include "godwit.peers" .) -}}
  {{- .Values.clusterClients.host | default (ternary $name "$(POD_IP)" .Values.tls.enabled) -}}
{{- end -}}
{{- end -}}

{{/* Prints the options as a JSON object. */}}
{{- define "godwit.options" -}}
{{- $values := .Values -}}
{{- $listen := ternary "tls_listen" "listen" $values.tls.enabled -}}
{{- $options := dict
  "data.address" "$(POD_IP)"
  "data.workers" $values.workers
  "storage.mode" $values.mode
  "cluster.listen" "[::]:7800"
  "cluster.key_file" "/secrets/cluster.key"
  "cluster.join" (printf "%s:7800" (include "godwit.peers" .))
  "cluster.expect" (min 3 ($values.replicas | default 3))
  "cluster.copies" $values.copies
  "cluster.forget_ms" 120000
  "cluster.handover_ms" (mul $values.handoverSeconds 1000)
-}}
{{- /* The value is missing after an upgrade with --reuse-values. A pod that is forgotten is awaited no longer. */ -}}
{{- if regexMatch "^[0-9]+$" (toString $values.awaySeconds) -}}
  {{- $_ := set $options "cluster.away_ms" (mul $values.awaySeconds 1000) -}}
  {{- $_ := set $options "cluster.forget_ms" (max (get $options "cluster.forget_ms") (mul $values.awaySeconds 1000)) -}}
{{- end -}}
{{- range $door, $port := dict "admin" 7780 "memcached" 11211 "resp" 6379 -}}
  {{- $_ := set $options (printf "%s.listen" $door) "off" -}}
  {{- $_ := set $options (printf "%s.%s" $door $listen) (printf "[::]:%d" $port) -}}
{{- end -}}
{{- with include "godwit.announcedHost" . -}}
  {{- $_ := set $options (printf "resp.cluster_%s" $listen) "[::]:7379" -}}
  {{- $_ := set $options "resp.cluster_advertise" . -}}
{{- end -}}

{{- /* These defaults give way to a variable in extraEnv, and to null in options. */ -}}
{{- $defaults := dict -}}
{{- if eq $values.mode "cache" -}}
  {{- $_ := set $defaults "tcp.order" "memcached_key" -}}
{{- else if not $values.persistence.enabled -}}
  {{- $_ := set $defaults "storage.snapshot" "none" -}}
{{- end -}}
{{- if ne (toString $values.failureDomain) "none" -}}
  {{- $_ := set $defaults "cluster.zone" "$(FAILURE_DOMAIN)" -}}
{{- end -}}
{{- if and (not $values.users.enabled) (include "godwit.namesItsClients" .) (include "godwit.hasLaterDefaults" .) -}}
  {{- $_ := set $defaults "resp.scripts" "on" -}}
{{- end -}}
{{- /* Pods and clients may have public addresses, as they do with IPv6. The image's list stays only if nothing else keeps strangers out. */ -}}
{{- $everybody := "0.0.0.0/0,::/0" -}}
{{- if or $values.networkPolicy.enabled $values.users.enabled (ne $values.service.type "ClusterIP") -}}
  {{- $_ := set $defaults "tcp.allow" $everybody -}}
{{- end -}}
{{- if and $values.networkPolicy.enabled (not (include "godwit.isGiven" (list $values "tcp.allow"))) -}}
  {{- $_ := set $defaults "data.allow" $everybody -}}
{{- end -}}
{{- if include "godwit.needsGuestNetworks" . -}}
  {{- $_ := set $defaults "users.guest_networks" $everybody -}}
  {{- $_ := set $defaults "data.clear" "refuse" -}}
  {{- /* Guests may use the data port, so this keeps it as closed as it is without them. */ -}}
  {{- if include "godwit.isGiven" (list $values "tls.client_ca_file") -}}
    {{- $_ := set $defaults "data.allow" "127.0.0.1" -}}
  {{- else if not (or $values.networkPolicy.enabled (include "godwit.isGiven" (list $values "tcp.allow"))) -}}
    {{- $_ := set $defaults "data.allow" "10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10,fc00::/7" -}}
  {{- end -}}
{{- end -}}
{{- range $option, $value := $defaults -}}
  {{- if not (include "godwit.isGiven" (list $values $option)) }}{{ $_ := set $options $option $value }}{{ end -}}
{{- end -}}

{{- if $values.tls.enabled -}}
  {{- /* A connection with TLS can take 64 KiB. This gives them at most an eighth of the memory. */ -}}
  {{- if not (include "godwit.isGiven" (list $values "tcp.connections")) -}}
    {{- $_ := set $options "tcp.connections" (include "godwit.memoryMiB" . | mul 2 | min 10000) -}}
  {{- end -}}
  {{- $_ := set $options "tls.certificate_file" "/tls/tls.crt" -}}
  {{- $_ := set $options "tls.key_file" "/tls/tls.key" -}}
{{- end -}}
{{- if $values.persistence.enabled -}}
  {{- $_ := set $options "storage.snapshot" "/data/snapshot" -}}
{{- end -}}
{{- if include "godwit.hasUsersFile" . -}}
  {{- $_ := set $options "users.file" "/secrets/users" -}}
{{- else -}}
  {{- $_ := set $options "admin.token_file" "/secrets/admin.secret" -}}
{{- end -}}
{{- if $values.users.enabled -}}
  {{- $_ := set $options "data.clear" "refuse" -}}
{{- end -}}

{{- with $values.dataNetwork -}}
  {{- if ne .kind "none" -}}
    {{- $_ := set $options "cluster.advertise" "$(POD_IP):7800" -}}
    {{- $_ := set $options "data.allow" (join "," .allow) -}}
  {{- end -}}
  {{- if eq .kind "af_xdp" -}}
    {{- $_ := set $options "data.port.kind" "af_xdp" -}}
    {{- $_ := set $options "data.address" "net1" -}}
  {{- else if eq .kind "sriov" -}}
    {{- /* The device plugin puts the card's PCI address into a variable that is named after the resource. */ -}}
    {{- $_ := set $options "data.port.kind" "pci" -}}
    {{- $_ := set $options "data.port.device" (printf "env:PCIDEVICE_%s" (regexReplaceAll "[./]" .resource "_" | upper)) -}}
    {{- $_ := set $options "data.address" .address -}}
    {{- $_ := set $options "storage.huge_pages" "on" -}}
  {{- end -}}
{{- end -}}

{{- include "godwit.flatten" (list $options "" $values.options) -}}
{{- if eq (get $options "tcp.order") "auto" -}}
  {{- $_ := unset $options "tcp.order" -}}
{{- end -}}
{{- range $key, $value := $options -}}
  {{- $_ := set $options $key (toString $value) -}}
{{- end -}}
{{- toJson $options -}}
{{- end -}}
