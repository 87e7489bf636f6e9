# Configuration of godwitd as a service. godwitd.yaml(5) explains every key; what is left out keeps its default.
# After a change: godwitd --check-config --config /etc/godwit/godwitd.yaml, then systemctl restart godwitd.
node:
  name: godwit

data:
  # UDP sockets of this host, which need no rights. For the host's network card see /usr/share/doc/godwit/operating.md.
  port:
    kind: socket
  address: 127.0.0.1/8 # of this host; with another one, all hosts of private networks can read and write all data

storage:
  memory: 1G
  mode: store # cache: a full node evicts what was not read recently
  snapshot: /var/lib/godwit/snapshot # saved every 5 minutes and at a stop, loaded at the start; none: memory only
