# SPDX-License-Identifier: BSD-3-Clause
# A store of three nodes with two copies and snapshots. Only this host, and containers on the project's network, reach it:
#
#	docker compose --file scripts/container/compose.yaml up --detach
#
# The status page is at http://127.0.0.1:7780/, and this prints its token:
#
#	docker compose --file scripts/container/compose.yaml exec a cat /secrets/admin.secret
#
# GODWIT_IMAGE names another image than the one that `make image` builds.
name: godwit

x-container: &container
  image: ${GODWIT_IMAGE:-localhost/godwit}
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

x-node: &node
  <<: *container
  depends_on:
    key: {condition: service_completed_successfully}
  restart: unless-stopped
  mem_limit: 1g
  stop_grace_period: 2m # a node may hand over for a minute, and then saves
  environment:
    GODWITD_CLUSTER_LISTEN: "*:7800"
    GODWITD_CLUSTER_JOIN: a:7800,b:7800,c:7800
    GODWITD_CLUSTER_EXPECT: "3"
    GODWITD_CLUSTER_COPIES: "2"
    GODWITD_CLUSTER_KEY_FILE: /secrets/cluster.key
    GODWITD_STORAGE_SNAPSHOT: /data/snapshot
    GODWITD_RESP_SCRIPTS: "on" # for locks; remove it if you publish a port beyond 127.0.0.1
    GODWITD_ADMIN_LISTEN: "[::]:7780"
    GODWITD_ADMIN_TOKEN_FILE: /secrets/admin.secret
    GODWIT_TOKEN_FILE: /secrets/admin.secret

services:
  # Makes the cluster's secrets at the first start, and keeps them at later ones. The authority's key goes to a volume that no node has.
  key:
    <<: *container
    entrypoint:
      - sh
      - -ec
      - |
        godwitctl secure init /data a b c localhost
        [ -L ca.key ] || { cp -p ca.key /var/tmp/ && ln -sf /var/tmp/ca.key ca.key; }
    network_mode: none
    healthcheck: {disable: true}
    volumes: ["secrets:/data", "authority:/var/tmp"]
  a:
    <<: *node
    hostname: a
    ports: ["127.0.0.1:6379:6379", "127.0.0.1:11211:11211", "127.0.0.1:7780:7780"]
    volumes: ["data-a:/data", "secrets:/secrets:ro"]
  b:
    <<: *node
    hostname: b
    ports: ["127.0.0.1:6380:6379", "127.0.0.1:11212:11211", "127.0.0.1:7781:7780"]
    volumes: ["data-b:/data", "secrets:/secrets:ro"]
  c:
    <<: *node
    hostname: c
    ports: ["127.0.0.1:6381:6379", "127.0.0.1:11213:11211", "127.0.0.1:7782:7780"]
    volumes: ["data-c:/data", "secrets:/secrets:ro"]

volumes:
  secrets:
  authority:
  data-a:
  data-b:
  data-c:
