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

# store_and_read NETWORK SEED: the Python package stores and reads values of up to 8 KB together.
store_and_read() {
	in_net "$1" env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" python3 -B - "$2" <<'END'
import os, sys, godwit
values = {f"python-{size}": os.urandom(size) for size in range(8192, 1400, -400)}
login = os.getenv("LOGIN_ADMIN") and godwit.Login(os.environ["LOGIN_ADMIN"], secret=os.environ["LOGIN_SECRET"], ca_file=os.environ["LOGIN_CA_FILE"])
with godwit.Client(sys.argv[1], timeout=20, login=login) as client:
    client.set_many(values)
    assert client.get_many(values) == values
END
}

expect_no_parts_of_anybody() {
	expect_values_without_parts
	skip_when_sanitized
	store_and_read hub "$(data_address a)"
	expect_equal "operations on parts" "$(counted op_get_part) $(counted op_put_part)" "0 0"
}

test_sealed_nodes_and_clients_on_sockets() {
	production_form
	expect_no_parts_of_anybody
}

test_nodes_that_make_their_own_frames() {
	copies_form a b c
	expect_no_parts_of_anybody
}

# A relay drops the second segment of every reply, whose fragment has the offset 1,412. Of a write it drops the last segment of each
# transmission.
test_a_client_gets_through_although_every_datagram_loses_a_segment() {
	local size
	net_create a
	node_start a --set data.port.kind=socket --set data.mtu=1500 --set data.workers=1
	ip netns exec "$(net_name a)" python3 -uc '
import collections, math, socket
seen = collections.Counter()
node, relay = ("127.0.0.1", 7700), socket.socket(type=socket.SOCK_DGRAM)
relay.bind(("127.0.0.2", 7700))
print("ready")
while True:
    packet, sender = relay.recvfrom(2000)
    if sender != node:
        client = sender
        seen[packet[:8]] += 1
        if packet[1] != 0x41 or seen[packet[:8]] % math.ceil(int.from_bytes(packet[8:10], "big") / 1412):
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
	skip_when_sanitized
	store_and_read a 127.0.0.2
	has_counted a segments_received 1 || fail "no write has come in segments"
}

run_tests
