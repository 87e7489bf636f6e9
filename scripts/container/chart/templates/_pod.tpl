{{/* SPDX-License-Identifier: BSD-3-Clause */}}
{{/* The template of the StatefulSet's pods. */}}

{{/* It changes when an upgrade would replace the pods. */}}
{{- define "godwit.podDigest" -}}
{{- include "godwit.pod" . | fromYaml | toJson | sha256sum | trunc 16 -}}
{{- end -}}

{{- define "godwit.pod" -}}
{{- $name := include "godwit.name" . -}}
{{- $network := .Values.dataNetwork -}}
{{- $scheme := ternary "HTTPS" "HTTP" .Values.tls.enabled -}}
{{- /* Services have this long to drop a pod before it begins to stop. */ -}}
{{- $drainSeconds := 5 -}}

{{- $podSecurity := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") "fsGroupChangePolicy" "OnRootMismatch" -}}
{{- /* OpenShift chooses user and group itself, and refuses others. */ -}}
{{- if not (.Capabilities.APIVersions.Has "security.openshift.io/v1") -}}
  {{- $_ := mergeOverwrite $podSecurity (dict "runAsUser" 10001 "runAsGroup" 10001 "fsGroup" 10001) -}}
{{- end -}}
{{- $security := dict "readOnlyRootFilesystem" true "allowPrivilegeEscalation" false "capabilities" (dict "drop" (list "ALL")) -}}
{{- $requests := merge dict ((.Values.resources).requests | default dict) (dict "cpu" .Values.cpu) -}}
{{- $limits := merge (dict "memory" .Values.memory) ((.Values.resources).limits | default dict) -}}
{{- $annotations := merge dict (.Values.podAnnotations | default dict) (.Values.commonAnnotations | default dict) -}}
{{- $hasZones := eq (toString .Values.failureDomain) "zone" -}}

{{- /* godwitctl copies a backup from a pipe to a disk, so that it can verify it first. Only a pod
       without a volume gets an emptyDir for that, because `kubectl drain` refuses such pods by default. */ -}}
{{- $needsTemporary := true -}}
{{- range .Values.extraVolumeMounts }}{{ if eq (clean .mountPath) "/var/tmp" }}{{ $needsTemporary = false }}{{ end }}{{ end -}}
{{- range .Values.extraEnv }}{{ if eq .name "TMPDIR" }}{{ $needsTemporary = false }}{{ end }}{{ end -}}
{{- $hasEmptyDir := and $needsTemporary (not .Values.persistence.enabled) -}}
{{- if $hasEmptyDir -}}
  {{- $_ := merge $annotations (dict "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes" "godwit-temporary") -}}
{{- end -}}

{{- if ne $network.kind "none" -}}
  {{- $_ := set $annotations "k8s.v1.cni.cncf.io/networks" (printf "%s@net1" $network.attachment) -}}
  {{- /* Kubernetes gives added capabilities only to root. */ -}}
  {{- $_ := mergeOverwrite $podSecurity (dict "runAsNonRoot" false "runAsUser" 0) -}}
  {{- $_ := set $security.capabilities "add" (list "IPC_LOCK" "NET_ADMIN" "NET_RAW") -}}
  {{- with $network.resource }}{{ $_ := set $limits . 1 }}{{ end -}}
{{- end -}}
{{- if eq $network.kind "af_xdp" -}}
  {{- $_ := set $security.capabilities "add" (concat $security.capabilities.add (list "BPF" "SYS_ADMIN")) -}}
  {{- /* Kubernetes refuses SYS_ADMIN without this. */ -}}
  {{- $_ := set $security "allowPrivilegeEscalation" true -}}
{{- else if eq $network.kind "sriov" -}}
  {{- /* Workers spin. The static CPU manager gives a pod CPUs of its own only if its request and its limit are the same whole number. */ -}}
  {{- $_ := set $requests "cpu" (add .Values.workers 2) -}}
  {{- $_ := mergeOverwrite $limits (dict "cpu" $requests.cpu "hugepages-2Mi" $network.hugePages) -}}
  {{- /* Some hosts count huge pages against the limit of memory too, and the chart cannot know which. */ -}}
  {{- $_ := set $limits "memory" (printf "%dMi" (add (include "godwit.mib" .Values.memory) (include "godwit.mib" $network.hugePages))) -}}
  {{- $_ := unset $requests "memory" -}}
{{- end -}}
{{- $security = mergeOverwrite $security .Values.securityContext -}}
{{- $requests = merge $requests $limits -}}

{{- /* A replaced pod has a new address. If it took partitions at once, cluster clients would be
       sent to its name while DNS caches still have the old address, or none. */ -}}
{{- $host := include "godwit.announcedHost" . -}}
{{- $initContainers := .Values.initContainers | default list -}}
{{- $dnsSeconds := dig "dnsSeconds" 35 (.Values.clusterClients | default dict) | int -}}
{{- if and $host (ne $host "$(POD_IP)") $dnsSeconds -}}
  {{- $initContainers = append $initContainers (dict "name" "await-dns" "command" (list "sleep" (toString $dnsSeconds))
    "image" (include "godwit.image" .) "imagePullPolicy" .Values.image.pullPolicy
    "securityContext" $security "resources" (dict "requests" $requests "limits" $limits)) -}}
{{- end -}}

metadata:
  labels:
    {{- merge (include "godwit.selector" . | fromYaml) (.Values.podLabels | default dict) (.Values.commonLabels | default dict) | toYaml | nindent 4 }}
  {{- with $annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  # A node needs up to 15 s beside the hand-over and the save.
  terminationGracePeriodSeconds: {{ add $drainSeconds .Values.handoverSeconds 15 .Values.saveSeconds }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    {{- mergeOverwrite $podSecurity .Values.podSecurityContext | toYaml | nindent 4 }}
  {{- range $key := list "nodeSelector" "tolerations" "affinity" "topologySpreadConstraints" "priorityClassName" "serviceAccountName" }}
  {{- with get $.Values $key }}
  {{- dict $key . | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  {{- with $initContainers }}
  {{- dict "initContainers" . | toYaml | nindent 2 }}
  {{- end }}
  {{- if not .Values.affinity }}
  {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "godwit.selector" . | fromYaml)) }}
  affinity:
    podAntiAffinity:
      {{- if eq .Values.separateHosts "required" }}
      requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $term }}]
      {{- else }}
      preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $term }}}]
      {{- end }}
  {{- end }}
  {{- if and $hasZones (not .Values.topologySpreadConstraints) }}
  topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels:
          {{- include "godwit.selector" . | nindent 10 }}
  {{- end }}
  {{- with .Values.tls.serverName }}
  # godwitctl reaches its own pod by a name that the certificate has.
  hostAliases:
    - {ip: 127.0.0.1, hostnames: [{{ quote . }}]}
  {{- end }}
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  containers:
    - name: godwit
      image: {{ include "godwit.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args:
        {{- range $key, $value := include "godwit.options" . | fromJson }}
        - {{ printf "--set=%s=%s" $key $value | quote }}
        {{- end }}
      env:
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        {{- if $host }}
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        {{- end }}
        - name: FAILURE_DOMAIN
          valueFrom: {fieldRef: {fieldPath: {{ ternary "metadata.labels['topology.kubernetes.io/zone']" "spec.nodeName" $hasZones | quote }}}}
        {{- if eq $network.kind "sriov" }}
        - {name: POD_INDEX, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
        {{- end }}
        {{- if include "godwit.raisesPartitions" . }}
        - {name: GODWITD_STORAGE_PARTITIONS_MIN, value: "256"}
        {{- end }}
        # These are for godwitctl in `kubectl exec`.
        - {name: GODWIT_TOKEN_FILE, value: /secrets/admin.secret}
        - {name: GODWIT_SERVER, value: $(POD_IP)}
        {{- if and $needsTemporary .Values.persistence.enabled }}
        - {name: TMPDIR, value: /data}
        {{- end }}
        {{- if .Values.tls.publicAuthority }}
        - {name: GODWIT_ADMIN, value: "https://{{ .Values.tls.serverName }}:7780"}
        {{- else if .Values.tls.enabled }}
        - {name: GODWIT_ADMIN, value: "{{ .Values.tls.serverName | default "localhost" }}:7780"}
        - {name: GODWIT_CA_FILE, value: /tls/ca.crt}
        {{- end }}
        {{- with .Values.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      ports:
        - {name: redis, containerPort: 6379}
        {{- if $host }}
        - {name: redis-cluster, containerPort: 7379}
        {{- end }}
        - {name: memcached, containerPort: 11211}
        - {name: http, containerPort: 7780}
      resources:
        requests:
          {{- toYaml $requests | nindent 10 }}
        limits:
          {{- toYaml $limits | nindent 10 }}
      # A node sizes its items' memory and its threads at its start.
      resizePolicy:
        - {resourceName: memory, restartPolicy: RestartContainer}
        - {resourceName: cpu, restartPolicy: RestartContainer}
      securityContext:
        {{- toYaml $security | nindent 8 }}
      # A node is live also while it loads its snapshot or waits for the others, so no probe kills it for that.
      startupProbe:
        httpGet: {path: /v1/live, port: http, scheme: {{ $scheme }}}
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: 300
      livenessProbe:
        httpGet: {path: /v1/live, port: http, scheme: {{ $scheme }}}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      # An update or an eviction goes on when the pod before has its share, and its copies are in step.
      readinessProbe:
        httpGet: {path: /v1/ready, port: http, scheme: {{ $scheme }}}
        periodSeconds: 2
        timeoutSeconds: 3
        failureThreshold: 3
      lifecycle:
        preStop:
          sleep: {seconds: {{ $drainSeconds }}}
      terminationMessagePolicy: FallbackToLogsOnError
      volumeMounts:
        - {name: secrets, mountPath: /secrets, readOnly: true}
        {{- if .Values.tls.enabled }}
        - {name: tls, mountPath: /tls, readOnly: true}
        {{- end }}
        {{- if .Values.persistence.enabled }}
        - {name: data, mountPath: /data}
        {{- end }}
        {{- if $hasEmptyDir }}
        - {name: godwit-temporary, mountPath: /var/tmp}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- with .Values.extraContainers }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  # The nodes read these files again when they change, so a changed Secret restarts no pod.
  volumes:
    - name: secrets
      projected:
        defaultMode: 288 # 0440
        sources:
          - secret:
              name: {{ .Values.existingSecret | default (printf "%s-key" $name) | quote }}
              items:
                - {key: cluster.key, path: cluster.key}
          - secret:
              name: {{ include "godwit.secret" . | quote }}
              items:
                - {key: admin.secret, path: admin.secret}
                {{- if include "godwit.hasUsersFile" . }}
                - {key: users, path: users}
                {{- end }}
    {{- if .Values.tls.enabled }}
    - name: tls
      secret:
        secretName: {{ include "godwit.tlsSecret" . | quote }}
        defaultMode: 288
    {{- end }}
    {{- if $hasEmptyDir }}
    - {name: godwit-temporary, emptyDir: {}}
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end -}}
