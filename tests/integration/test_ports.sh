#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A node on each kind of port that any machine has, one worker and several, against clients of the kernel and of memif.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/vlan_lib.sh
. "$(dirname "$0")/vlan_lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
BENCH=${BENCH:-$BUILD/godwit-bench}

# A node in network a, clients in network b:
#
#	+-- a -----------------+            +-- b -----------------+
#	|  godwitd 10.78.0.1   |            |  kernel 10.78.0.2    |
#	|       veth godwit-a -+------------+- veth godwit-b       |
#	|  admin 127.0.0.1     |            |  godwitctl           |
#	+----------------------+            +----------------------+
#
# Transmit checksums stay as the kernel likes them: unfinished.
veth_networks() {
	net_create a
	net_create b
	ip -n "$(net_name a)" link add godwit-a type veth peer name godwit-b netns "$(net_name b)"
	ip -n "$(net_name a)" link set godwit-a up
	ip -n "$(net_name b)" link set godwit-b up
	ip -n "$(net_name b)" address add 10.78.0.2/24 dev godwit-b
}

VETH_NODE=(--set data.address=10.78.0.1/24 --set data.port.device=godwit-a)

client() {
	in_net b "$GODWITCTL" --timeout 5s -s 10.78.0.1 "$@"
}

# expect_items: clients in b can do what clients do.
expect_items() {
	local i
	in_net b ping -c 2 -i 0.2 -W 2 10.78.0.1 >/dev/null || fail "no answer to ping"
	for i in 1 2 3 4 5 6 7 8; do
		client set "key$i" "value $i" >/dev/null
	done
	for i in 1 2 3 4 5 6 7 8; do
		expect_equal "key$i" "$(client get "key$i")" "value $i"
	done
	expect_equal "a number" "$(client increment n 5 --initial 7)" 7
	expect_equal "a number" "$(client increment n 5)" 12
}

# expect_load WORKERS ARGUMENT...: the load generator's keys come back with their values.
expect_load() {
	local workers=$1
	shift
	"$@" --load 2000 --keys 2000 --workload a --ops 4 --warmup 0 --duration 1 --verify --quiet \
		>"$WORK/bench" 2>&1 || fail "godwit-bench: $(cat "$WORK/bench")"
	expect_match "godwit-bench" "$(cat "$WORK/bench")" "result +valid"
	expect_equal "workers that executed" "$(ctl a -o json status |
		python3 -c 'import json, sys; print(len(json.load(sys.stdin)["workers"]))')" "$workers"
}

test_kernel_clients_reach_a_packet_socket() {
	veth_networks
	node_start a --set data.port.kind=af_packet "${VETH_NODE[@]}"
	expect_items
	expect_load 1 in_net b "$BENCH" --server 10.78.0.1 --outstanding 16
	expect_equal "frames with a wrong checksum" "$(counter a drop_udp_bad_checksum)" 0
	node_stop a
	# the interface was not ours and is still there
	ip -n "$(net_name a)" link show godwit-a >/dev/null || fail "the node took its interface with it"
}

test_two_workers_share_a_packet_socket() {
	veth_networks
	node_start a --set data.port.kind=af_packet "${VETH_NODE[@]}" --set data.workers=2
	expect_items
	expect_load 2 in_net b "$BENCH" --server 10.78.0.1 --outstanding 16
	node_stop a
}

# ring_frames NAME: frames of the ring that the node's packet socket shares with the kernel, 2 KB each: only for what it receives.
ring_frames() {
	local range
	range=$(grep -m 1 'socket:' "/proc/$(node_pid "$1")/maps" | cut -d ' ' -f 1)
	echo $(((0x${range#*-} - 0x${range%-*}) / 2048))
}

test_a_packet_socket_has_the_ring_that_was_asked_for() {
	veth_networks
	node_start a --set data.port.kind=af_packet "${VETH_NODE[@]}"
	expect_equal "frames by default" "$(ring_frames a)" 4096
	node_stop a
	node_start a --set data.port.kind=af_packet "${VETH_NODE[@]}" --set data.port.ring_size=1024
	expect_equal "frames" "$(ring_frames a)" 1024
	node_stop a
}

# The ring does not count as locked memory, and the port needs no capability but CAP_NET_RAW.
test_a_packet_ring_fits_into_the_memory_that_may_be_locked() {
	veth_networks
	cat >"$WORK/limited" <<-END
		#!/bin/sh
		exec prlimit --memlock=65536 setpriv --bounding-set=-all,+net_raw --inh-caps=-all "$GODWITD" "\$@"
	END
	chmod +x "$WORK/limited"
	GODWITD=$WORK/limited node_start a --set data.port.kind=af_packet "${VETH_NODE[@]}" --set storage.huge_pages=off
	expect_equal "frames" "$(ring_frames a)" 4096
	expect_items
	node_stop a
}

test_a_packet_socket_takes_the_mac_and_the_mtu_that_were_asked_for() {
	veth_networks
	node_start a --set data.port.kind=af_packet "${VETH_NODE[@]}" --set data.mac=02:00:00:00:00:09 --set data.mtu=1400
	expect_items
	expect_match "neighbour" "$(in_net b ip neighbour show 10.78.0.1)" 02:00:00:00:00:09
	expect_match "interface" "$(in_net a ip -d link show godwit-a)" 'mtu 1400 .*promiscuity 1 '
	node_kill a
	expect_match "interface after a crash" "$(in_net a ip -d link show godwit-a)" 'promiscuity 0 '
}

# ask_arp TAG: prints whether the node answers an ARP request that has this VLAN tag, in hexadecimal. TAG may be empty.
ask_arp() {
	in_net b python3 - "$1" <<-'END'
		import select, socket, sys
		raw = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
		raw.bind(("godwit-b", 0x0806))
		mac = raw.getsockname()[4]
		raw.send(b"\xff" * 6 + mac + bytes.fromhex(sys.argv[1] + "0806 0001 0800 0604 0001") + mac + socket.inet_aton("10.78.0.2") +
		         bytes(6) + socket.inet_aton("10.78.0.1"))
		while select.select([raw], [], [], 1 if sys.argv[1] else 10)[0]:
		    if raw.recv(100)[20:22] == b"\0\2":
		        sys.exit(print("answered"))
		print("ignored")
	END
}

test_a_packet_socket_ignores_frames_of_a_vlan() {
	veth_networks
	node_start a --set data.port.kind=af_packet "${VETH_NODE[@]}"
	expect_equal "without a tag" "$(ask_arp "")" answered
	expect_equal "with a tag" "$(ask_arp 81000007)" ignored
	node_stop a
}

has_missed_frames() {
	[ "$(ctl a -o json status | grep -o '"rx_missed": *[0-9]*' | tr -dc 0-9)" -ge "$1" ]
}

test_a_packet_socket_counts_frames_that_its_ring_has_no_room_for() {
	veth_networks
	node_start a --set data.port.kind=af_packet "${VETH_NODE[@]}" --set data.port.ring_size=64
	client set key value >/dev/null
	node_signal a STOP
	in_net b bash -c 'for i in {1..200}; do echo >/dev/udp/10.78.0.1/9; done'
	node_signal a CONT
	wait_until 10 has_missed_frames $((200 - 64))
	expect_items
	node_stop a
}

test_kernel_clients_reach_an_xdp_socket() {
	veth_networks
	node_launch a --set data.port.kind=af_xdp "${VETH_NODE[@]}"
	wait_until $READY_S_MAX xdp_node_is_ready
	expect_items
	! logged a '^libbpf\|^libxdp' || fail "libraries write past the log"
	node_stop a
}

test_two_workers_share_a_tap() {
	net_create a
	node_start a --set data.workers=2
	in_net a ping -c 2 -i 0.2 -W 2 $NODE_ADDRESS >/dev/null || fail "no answer to ping"
	expect_load 2 in_net a "$BENCH" --server $NODE_ADDRESS --outstanding 16
	node_stop a
}

# steering_is NODE WORD: what the node knows of the queues of its port.
steering_is() {
	ctl "$1" -o json status | grep -q "\"steering\": *\"$2\""
}

# data_link NODE up|down
data_link() {
	ip -n "$(net_name "$1")" link set data "$2"
}

# A fanout program brings each datagram to the packet socket of its worker. No client is needed to find out, but another node.
test_another_node_answers_for_the_queues() {
	cluster_net_create a b
	cluster_start a --set cluster.bootstrap=on --set cluster.join=none --set data.workers=4
	steering_is a unknown || fail "a node alone knows of its queues"
	cluster_start b
	wait_until 30 steering_is a right
	ctl a -o json status | grep -q '"steered_by": *"program"' || fail "the status does not name the program"
	steering_is b unknown || fail "a node with one queue tells of several"
	# again when the link is back: nothing is known as long as nobody answers
	data_link b down
	data_link a down
	wait_until 10 logged a 'port: the interface is down'
	data_link a up
	wait_until 10 steering_is a unknown
	data_link b up
	wait_until 30 steering_is a right
}

# memif_node WORKERS: a node at the end of a socket.
memif_node() {
	net_create a
	node_start a --set data.port.kind=memif --set "data.port.device=$WORK/memif.sock" --set "data.workers=$1"
}

# expect_memif_load WORKERS [ARGUMENT...]
expect_memif_load() {
	local workers=$1
	shift
	expect_load "$workers" "$BENCH" --port "memif:$WORK/memif.sock" --ip 10.77.0.9/24 \
		--server $NODE_ADDRESS --outstanding 64 "$@"
}

test_a_memif_client_may_come_and_go() {
	memif_node 1
	expect_memif_load 1
	expect_memif_load 1 --checksum
	# one that is killed in the middle
	"$BENCH" --port "memif:$WORK/memif.sock" --ip 10.77.0.9/24 --server $NODE_ADDRESS --load 1000 \
		--keys 1000 --quiet --duration 30 >"$WORK/killed" 2>&1 &
	echo $! >>"$WORK/pids"
	wait_until 20 counter_is_over a op_get 10000
	kill -s KILL $!
	wait $! 2>/dev/null || true
	expect_memif_load 1
	expect_equal "frames without room" "$(counter a drop_mailbox_full)" 0
	node_stop a
	[ ! -e "$WORK/memif.sock" ] || fail "the socket is still there"
}

counter_is_over() {
	[ "$(counter "$1" "$2")" -gt "$3" ]
}

test_two_workers_share_a_memif() {
	memif_node 2
	expect_memif_load 2
	node_stop a
}

test_a_killed_node_starts_again_on_its_socket() {
	memif_node 1
	node_kill a
	[ -e "$WORK/memif.sock" ] || fail "a killed node cannot remove its socket"
	node_start a --set data.port.kind=memif --set "data.port.device=$WORK/memif.sock"
	expect_memif_load 1
	node_stop a
}

test_only_allowed_hosts_are_clients() {
	net_create a
	node_start a --set data.allow=10.77.0.32/27
	in_net a "$GODWITCTL" set key value >/dev/null || fail "this host is no client"
	in_net a ip address add 10.77.0.33/24 dev godwit0
	in_net a ip address add 10.77.0.64/24 dev godwit0
	in_net a ip route replace 10.77.0.0/24 dev godwit0 src 10.77.0.33
	expect_equal "value" "$(in_net a "$GODWITCTL" get key)" value
	in_net a ip route replace 10.77.0.0/24 dev godwit0 src 10.77.0.64
	expect_equal "exit code" "$(code_of in_net a "$GODWITCTL" get key)" 3
	[ "$(counter a drop_hello_not_allowed)" -gt 0 ] || fail "the refused host was not counted"
	wait_until 10 grep -q "refused hosts for their address.*data.allow.*client=10.77.0.64" "$(node_log a)"
	node_stop a
}

test_ports_that_cannot_be_opened_are_named() {
	net_create a
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" "${NODE_DEFAULTS[@]}" \
		--set data.port.kind=af_packet --set data.port.device=nothing)" 1
	expect_match "without interface" "$(cat "$WORK/output")" "no network interface 'nothing'"
	ip -n "$(net_name a)" link add godwit0 type veth peer name other
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" "${NODE_DEFAULTS[@]}")" 1
	expect_match "interface taken" "$(cat "$WORK/output")" "interface godwit0 exists already: remove it"
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" "${NODE_DEFAULTS[@]}" \
		--set data.port.kind=pci --set data.port.device=ffff:1f:00.0)" 1
	expect_match "without device" "$(cat "$WORK/output")" "no PCI device ffff:1f:00.0"
}

test_a_node_in_a_vlan_answers_only_there() {
	veth_networks
	node_start a --set data.port.kind=af_packet "${VETH_NODE[@]}" --set data.vlan=7
	expect_equal "first answer" "$(ask_arp_in_vlans b godwit-b 10.78.0.1)" "vlan 7 request 3"
	node_stop a
}

has_pongs() {
	[ "$(counter "$1" pongs)" -gt 0 ]
}

# The bridge passes no frames between the two nodes, so they reach each other only through its address.
test_nodes_with_31_and_32_bits_use_a_gateway_outside() {
	cluster_net_create a b
	in_net hub sysctl -qw net.ipv4.ip_forward=1
	in_net hub ip link set data-a type bridge_slave isolated on
	in_net hub ip link set data-b type bridge_slave isolated on
	cluster_found a --set data.address=10.77.0.1/32 --set data.gateway=10.77.0.254
	cluster_start b --set data.address=10.77.0.2/31 --set data.gateway=10.77.0.254
	wait_until 20 has_pongs a
	wait_until 20 has_pongs b
}

run_tests
