#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Long datagrams at an MTU of 1,500, on sockets and on a port that makes its own frames. test_ipv6.sh has a case for IPv6.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"
# shellcheck source=tests/integration/segments_lib.sh
. "$(dirname "$0")/segments_lib.sh"

test_sealed_nodes_and_clients_on_sockets() {
	production_form
	expect_values_without_parts
}

test_python_and_nodes_that_make_frames() {
	skip_when_sanitized
	copies_form a b c
	expect_values_without_parts
	in_net hub env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" python3 -B - "$(data_address a)" <<'END'
import os, sys, godwit
value = os.urandom(4096)
with godwit.Client(sys.argv[1], timeout=20) as client:
    client.set("python", value)
    assert client.get("python") == value
END
	expect_equal "parts that were read" "$(counted op_get_part)" 0
}

# A relay drops the second segment of every reply, whose fragment has the offset 1,412.
test_a_client_that_misses_segments_asks_for_short_replies() {
	local size
	net_create a
	node_start a --set data.port.kind=socket --set data.mtu=1500 --set data.workers=1
	ip netns exec "$(net_name a)" python3 -uc '
import socket
node, relay = ("127.0.0.1", 7700), socket.socket(type=socket.SOCK_DGRAM)
relay.bind(("127.0.0.2", 7700))
print("ready")
while True:
    packet, sender = relay.recvfrom(2000)
    if sender != node:
        client = sender
        relay.sendto(packet, node)
    elif packet[1] == 0x41 and int.from_bytes(packet[10:12], "big") == 1412:
        print("dropped")
    else:
        relay.sendto(packet, client)' >"$WORK/relay.log" &
	echo $! >>"$WORK/pids"
	wait_until 10 logged relay ready
	for size in 4096 100000; do
		head -c $size /dev/urandom >"$WORK/value"
		ctl a set long - <"$WORK/value" >/dev/null
		ctl a --server 127.0.0.2 --timeout 20s get long --raw | cmp - "$WORK/value" || fail "$size bytes do not come"
	done
	logged relay dropped || fail "no segment has passed the relay"
}

run_tests
