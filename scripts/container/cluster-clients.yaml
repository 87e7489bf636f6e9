# SPDX-License-Identifier: BSD-3-Clause
# Adds ports for Redis cluster clients to the store of compose.yaml. In this directory:
#
#	docker compose --file compose.yaml --file cluster-clients.yaml up --detach
#
# The nodes send clients to the published ports on 127.0.0.1. For clients in containers on the
# project's network, GODWIT_ADVERTISE=auto lets them announce their own addresses instead.

# These nodes place keys by slots, and refuse other snapshots. The name gives them their own volumes.
name: godwit-slots

x-advertise: &advertise
  GODWITD_RESP_CLUSTER_ADVERTISE: ${GODWIT_ADVERTISE:-127.0.0.1}

services:
  a:
    ports: ["127.0.0.1:7379:7379"]
    environment:
      <<: *advertise
      GODWITD_RESP_CLUSTER_LISTEN: "[::]:7379"
  b:
    ports: ["127.0.0.1:7380:7380"]
    environment:
      <<: *advertise
      GODWITD_RESP_CLUSTER_LISTEN: "[::]:7380"
  c:
    ports: ["127.0.0.1:7381:7381"]
    environment:
      <<: *advertise
      GODWITD_RESP_CLUSTER_LISTEN: "[::]:7381"
