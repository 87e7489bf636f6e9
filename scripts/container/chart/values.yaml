# SPDX-License-Identifier: BSD-3-Clause
# docs/containers.md says what the chart promises with these values.

image:
  # Where you have pushed the image that `make image` builds. Only the chart of a published release has a default.
  repository: ""
  # By default the chart's appVersion. A digest, such as sha256:0123..., takes the place of the tag.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# A store keeps items until they are deleted or expire, and refuses writes when it is full. A cache evicts.
mode: store
# Number of pods. Change it only here. Without one, a release begins with three, and an upgrade keeps the present number.
replicas: null
# Number of pods that keep each item: 1, 2 or 3.
copies: 2
# Request and limit of each pod, in Mi or Gi. The node keeps itself within it.
memory: 1Gi
# Request of each pod. By default there is no limit, because a throttled node looks dead to the others.
cpu: 250m
# Further requests and limits, as for a quota. Allow one CPU more than `workers`:
#   limits: {cpu: 2}
resources: {}
# Threads that serve clients.
workers: 1

# Port 7379 for Redis cluster clients, which send each command to its key's owner.
clusterClients:
  # Choose this at the installation: it decides how keys are placed, which no upgrade can change.
  enabled: false
  # Where clients reach each pod, with $(POD_NAME) or $(POD_IP) in it. By default that is the pod's
  # address, and with TLS its name $(POD_NAME).NAME-peers.NAMESPACE.svc.
  host: ""
  # A new pod that announces a name waits so long, until DNS caches have its new address.
  dnsSeconds: 35

# A volume for each pod's snapshot. Kubernetes lets no upgrade change these.
persistence:
  enabled: true
  # It needs room for two snapshots. By default it is three times `memory` at the installation.
  size: ""
  # By default the cluster's default class.
  storageClass: ""

# A pod that stops has so long to hand its items over, and then so long to save the rest.
handoverSeconds: 60
saveSeconds: 45
# A stopped pod is awaited for so long before its copies are replaced, and its partitions have one copy less meanwhile.
# auto: a cache or a store with three copies waits, for the two minutes until the pod is forgotten. A store with two
# waits only if the other pods have no room for the copies.
awaySeconds: auto

# A Secret of your own with the keys `cluster.key` and `admin.secret`; with users or metrics also `users`, and with metrics
# `prometheus.secret`. Without one, the chart generates all that and keeps it over upgrades.
# Set it if you deploy with `helm template` or Argo CD: these cannot read the old secrets, so Kubernetes refuses their later Secrets.
existingSecret: ""

users:
  # Clients have to log in. The data port then serves only clients that log in over TLS.
  enabled: false
  # The chart generates a secret NAME.secret for each. The right is read, write or admin; keys are prefixes, or "*" for all.
  #   shop: {right: write, keys: ["shop:", "cart:"]}
  accounts: {}

tls:
  # The ports for Redis clients, memcached clients and HTTP speak TLS, and nothing else.
  enabled: false
  # A Secret with `tls.crt`, `tls.key` and `ca.crt`, as cert-manager makes it. The certificate has to name serverName, and the
  # Services that clients use. Without one, the chart generates a CA and a certificate for ten years.
  existingSecret: ""
  # A name in that certificate, for godwitctl in the pods and for Prometheus. By default they expect `localhost` and the Service.
  serverName: ""
  # That Secret needs no `ca.crt`, because systems trust its CA, such as Let's Encrypt.
  publicAuthority: false
  # For the names in a generated certificate.
  clusterDomain: cluster.local

metrics:
  # Adds the user `prometheus`, who may read /metrics and no item.
  enabled: false
  # For the Prometheus operator.
  podMonitor:
    enabled: false
    interval: 30s
    labels: {}
  # The alerts of alerts.yaml, for this release. They need the PodMonitor.
  prometheusRule:
    enabled: false
    labels: {}
    # Names of alerts to leave out.
    disabled: []

service:
  type: ClusterIP
  annotations: {}
  loadBalancerSourceRanges: []

networkPolicy:
  enabled: true
  # Who may use the ports for clients, as the `from` of a NetworkPolicy. The default is all pods of the release's namespace.
  clients:
    - podSelector: {}
  # Who else may use the HTTP port, such as Prometheus:
  #   - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}
  monitors: []
  # Lets the pods reach only each other, port 53 for DNS, and what these further rules allow.
  egress:
    enabled: false
    rules: []

# Lets evictions take one pod at a time.
disruptionBudget:
  enabled: true

# Whether pods must be on different hosts (required), or are where possible (preferred). `affinity` takes the place of this.
separateHosts: preferred
# What the copies of an item do not share, where possible: host, zone or none. Kubernetes always tells a pod its host, but its zone only from 1.35 on.
failureDomain: host

# Further options of godwitd, as in docs/reference/configuration.md:
#   cluster.copies_min: 2
#   resp.several_keys: "on"
options: {}

# The data port on a second network from Multus. This is untried: tests only render it.
dataNetwork:
  # none; af_xdp, on an interface of any kind; or sriov, where DPDK drives a virtual function.
  kind: none
  # Name of the NetworkAttachmentDefinition.
  attachment: ""
  # The networks of its clients. No NetworkPolicy covers the second network.
  allow: []
  # The device plugin's resource, such as example.com/sriov_dpdk. sriov needs it.
  resource: ""
  # For sriov: each pod's address. $(POD_INDEX) stands for the pod's number, so 192.0.2.1$(POD_INDEX)/24 gives .10, .11 and so on.
  address: ""
  # For sriov: huge pages of 2 MiB for each pod. Set `options.storage.memory` to what items may take of them.
  # The pod's request and limit of memory are `memory` plus this, because some hosts count the pages there too.
  hugePages: 2Gi

# It takes the place of `godwit` in names and labels. Two subcharts of one release need different ones. Do not change it later.
nameOverride: ""
# The whole name of the objects.
fullnameOverride: ""
# For the chart's objects and its pods.
commonLabels: {}
commonAnnotations: {}
# Further objects of the release, as they are.
extraObjects: []

# These go into the pod as they are.
initContainers: []
extraContainers: []
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: []
priorityClassName: ""
serviceAccountName: ""
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
# These are merged into the chart's own, which meet the "restricted" standard. Any runAsUser works.
podSecurityContext: {}
securityContext: {}
