# This file shows godwitd's defaults; `godwitctl init` writes one for a cluster. `godwitd --check-config --config FILE` checks a file, and
# docs/reference/configuration.md explains each key. What is left out keeps its default.
node:
  name: godwit

data:
  address: 10.77.0.2/24 # of the node; this host's kernel is 10.77.0.1 on the same network
  udp_port: 7700 # worker 0; worker 1 listens on 7701, ...
  workers: 1
  idle: auto # spin: workers never sleep; adaptive: they do without requests
  port:
    kind: tap # af_packet, af_xdp, memif, pci
    device: godwit0

storage:
  memory: 1G # of items
  partitions: auto
  mode: store # a full node answers NO_SPACE; cache: it evicts
  huge_pages: auto
  snapshot: auto # a store saves to ./snapshot, or in the service's directory; or a file; none: memory only

admin:
  listen: 127.0.0.1:7780

log:
  level: info
