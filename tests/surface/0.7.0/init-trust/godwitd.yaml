# This is /etc/godwit/godwitd.yaml of every node. godwitd.yaml(5) has all options.
node:
  # Each node takes its host name, so these must differ and stay the same.
  name: auto
data:
  # Each node takes its own entry of cluster.join, and announces it to clients.
  address: auto
  address_from_join: on
  # Each worker uses up to one CPU, and one UDP port from 7700 on.
  workers: 1 # overridable
  # Clients in C, Go and Python need no login, but must be in these networks.
  clear: allow
  allow: "127.0.0.0/8"
storage:
  # Each node has so much for items and replicas. The index comes on top.
  memory: 1G
  # A new cluster gets so many partitions for life, or more with many workers
  # or much memory. An existing one keeps its number.
  partitions_min: 256
  # A full node refuses new items, and evicts none.
  mode: store
  # The node saves its items here every five minutes, and when it stops.
  snapshot: /var/lib/godwit/snapshot
cluster:
  # The nodes must reach each other on TCP and UDP 7800, and on UDP 7700.
  listen: "*:7800"
  join: ["127.0.0.1:7800", "127.0.0.2:7800", "127.0.0.3:7800"]
  # The cluster is created when so many nodes are there.
  expect: 3
  # With this key the nodes know each other, and encrypt what they exchange.
  key_file: /etc/godwit/cluster.key
  # Two nodes have each item, so one can take over when the other dies.
  copies: 2
  # A stopping node has so long to hand its items over. Raise it with the memory.
  handover_ms: 60000
tls:
  # The certificate lasts a year. To renew it, run godwitctl secure init
  # with the directory that has ca.key.
  certificate_file: /etc/godwit/node.pem
  key_file: /etc/godwit/node.key
users:
  # Clients log in as these users. See godwitctl user add.
  file: /etc/godwit/users
  # Without a login, Redis and memcached clients may read and write all keys.
  guests: on
  guests_comment: ignored
tcp:
  # Only these networks may connect. Without this line, everybody could write.
  allow: "127.0.0.0/8"
admin:
  # Commands, metrics and the status page use HTTPS only.
  listen: off
  tls_listen: "*:7781"
resp:
  # Standalone Redis clients connect here, at any node.
  tls_listen: "*:6380"
  # Cluster clients connect here. A cluster cannot get this port later.
  cluster_tls_listen: "*:7380"
  # MSET and MULTI may name several keys, as the default pipelines of many
  # libraries do. They are atomic only for each key; off refuses them instead.
  several_keys: on
  # php-redis throws at a write to an unsupported type, such as a set.
  mark_missing_types: on
  # Guests, who need no login, connect here without TLS.
  listen: "*:6379"
  cluster_listen: "*:7379"
  # Lua scripts need no login, because the locks of most libraries use them.
  scripts: on
memcached:
  # memcached clients connect here, usually at "*:11212".
  tls_listen: off
