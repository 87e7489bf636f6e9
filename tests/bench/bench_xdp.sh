#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Measures GETs per CPU second over one veth: af_xdp beside the host, af_xdp on the whole interface, and a socket port. Run it as root
# after `make`; ROUNDS (5) and DURATION (3 seconds) may be set.
#
# The node has CPU 0 and the generator CPU 1. On a veth the sender's CPU also does the receiver's work in the kernel, so the second
# figure counts both processes. Where the host keeps the interface, a TCP connection sends 100 lines a second over it.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"

bench() {
	in_net b taskset -c 1 "$BUILD/godwit-bench" --server $NODE_ADDRESS --port af_packet:wire --ip 10.77.0.3/24 --keys 100k --quiet "$@"
}

node_ticks() {
	awk '{ print $14 + $15 }' "/proc/$(node_pid a)/stat"
}

start_tcp() {
	ip netns exec "$(net_name a)" nc -dl 9000 >"$WORK/tcp" &
	wait_until 10 is_listening
	ip netns exec "$(net_name b)" python3 -c 'import socket, sys, time
connection = socket.create_connection((sys.argv[1], 9000))
while True:
    connection.sendall(b"x" * 999 + b"\n")
    time.sleep(0.01)' $NODE_ADDRESS &
	SENDER=$!
}

is_listening() {
	[ -n "$(in_net a ss -Hltn sport 9000)" ]
}

# measure NAME ARGUMENT...
measure() {
	local ticks gets seconds=${DURATION:-3}
	node_start a --set data.cores=0 --set data.address=$NODE_ADDRESS/24 "${@:2}"
	bench --load 100k --duration 0 >/dev/null
	[ "$1" = whole ] || start_tcp
	ticks=$(node_ticks)
	bench --warmup 0 --duration "$seconds" >"$WORK/output"
	ticks=$(($(node_ticks) - ticks))
	gets=$(counter a op_get)
	if [ "$1" != whole ]; then
		kill $SENDER
		[ "$(wc -l <"$WORK/tcp")" -gt $((seconds * 50)) ] || fail "the TCP connection has stalled"
	fi
	echo "$1 $((gets * 100 / ticks)) $((gets * 100 / (ticks + seconds * 100)))" | tee -a "$WORK/figures"
	node_stop a
}

# median NAME COLUMN
median() {
	grep "^$1 " "$WORK/figures" | cut -d ' ' -f "$2" | sort -n | awk '{ all[NR] = $1 } END { print all[int((NR + 1) / 2)] }'
}

test_xdp() {
	local name
	net_create a
	net_create b
	link_create a eth0 b wire
	in_net a ip address add $NODE_ADDRESS/24 dev eth0
	in_net b ip address add $HOST_ADDRESS/24 dev wire
	# As on a wire, frames are complete and come one by one.
	in_net a ethtool -K eth0 tx off tx-udp-segmentation off >/dev/null
	in_net b ethtool -K wire tx off >/dev/null
	for _ in $(seq "${ROUNDS:-5}"); do
		measure whole --set data.port.kind=af_xdp --set data.port.device=eth0 --set data.port.xdp=whole
		measure shared --set data.port.kind=af_xdp
		measure socket --set data.port.kind=socket
	done
	for name in whole shared socket; do
		echo "median of $name: $(median $name 2) GETs per CPU second of the node, $(median $name 3) with the generator"
	done
}

run_tests
