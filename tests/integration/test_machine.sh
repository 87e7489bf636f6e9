#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A node and the machine, container and network that it finds: what it needs of them, and what they do to it while it runs.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"

# A node in network a on one end of a veth pair, its clients in network b on the other.
veth_node() {
	net_create a
	net_create b
	link_create a eth0 b eth0
	ip -n "$(net_name b)" address add 10.78.0.2/24 dev eth0
	node_start a --set data.port.kind=af_packet --set data.port.device=eth0 --set data.address=10.78.0.1/24 "$@"
}

client() {
	in_net b "$GODWITCTL" --timeout 5s -s 10.78.0.1 "$@"
}

# The other end of a container's veth pair may take less than this one.
test_a_reply_that_the_network_refuses_holds_up_no_other() {
	veth_node
	client set small s >/dev/null
	client set large "$(printf %01350d 1)" >/dev/null
	ip -n "$(net_name b)" link set eth0 mtu 1280
	expect_equal "small value" "$(client get small)" s
	expect_equal "large value, in parts" "$(client get large)" "$(printf %01350d 1)"
	expect_equal "small value after it" "$(client get small)" s
	[ "$(counter a drop_tx_full)" -gt 0 ] || fail "nobody counted the large replies"
	# an interface that comes back sends again
	ip -n "$(net_name a)" link set eth0 down
	code_of client --timeout 300ms get small >/dev/null
	ip -n "$(net_name a)" link set eth0 up
	expect_equal "small value after a pause" "$(client get small)" s
	ip -n "$(net_name a)" link set eth0 mtu 1300
	expect_match "status" "$(ctl a status)" 'MTU 1300'
	node_stop a
}

# A container has the kernel of its host, but only the device files it is given.
test_a_missing_device_file_is_told_from_a_missing_driver() {
	grep -q ' tun$' /proc/misc || skip "this kernel has no tap interfaces"
	net_create a
	expect_equal "exit code" "$(code_of in_net a sh -c 'mount -t tmpfs none /dev/net && exec "$@"' sh \
		"$GODWITD" "${NODE_DEFAULTS[@]}" --set data.port.kind=tap)" 1
	expect_match "message" "$(cat "$WORK/output")" "missing here, though the kernel has it: .*--device /dev/net/tun"
}

# A machine that runs one release has what the next one needs: libraries of DPDK come in packages of their own.
test_godwitd_links_few_libraries_of_dpdk() {
	expect_equal "libraries" "$(readelf -d "$GODWITD" | grep -o 'librte_[a-z_]*' | sort | tr '\n' ' ')" \
		"librte_eal librte_ethdev librte_hash librte_mbuf librte_mempool librte_ring "
}

# An argument that DPDK does not know makes it print its whole usage.
test_an_eal_argument_that_is_wrong_takes_one_line() {
	net_create a
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" "${NODE_DEFAULTS[@]}" -- --no-such-argument)" 1
	expect_match "message" "$(tail -n 1 "$WORK/output")" "error dpdk: .*'--no-such-argument'"
	expect_equal "other lines" "$(grep -v ' info ' "$WORK/output" | wc -l)" 1
	expect_equal "exit code without /sys" "$(code_of in_net a sh -c 'umount /sys && exec "$@"' sh \
		"$GODWITD" "${NODE_DEFAULTS[@]}")" 1
	expect_match "message" "$(tail -n 1 "$WORK/output")" "error dpdk: there is no /sys here"
	expect_match "help" "$(in_net a "$GODWITD" "${NODE_DEFAULTS[@]}" -- --help 2>/dev/null)" "EAL common options"
}

# link_is NODE 0|1: what status, metrics tell.
link_is() {
	local net=${1%%/*} up
	up=$(in_net "$net" curl -s http://127.0.0.1:7780/metrics | awk '$1 == "godwit_port_up" { print $2 }')
	[ "$up" = "$2" ] && ctl "$1" status | grep -q "link $([ "$2" = 1 ] && echo up || echo down)"
}

# expect_link NODE 0|1 LINE: and that the last line of the log about the port is this one.
expect_link() {
	wait_until 10 link_is "$1" "$2"
	wait_until 5 last_port_line_is "$1" "$3"
}

last_port_line_is() {
	grep ' port: ' "$(node_log "$1")" | tail -n 1 | grep -q " port: $2"
}

test_the_state_of_an_interface_is_told() {
	local a b
	veth_node
	a=$(net_name a)
	b=$(net_name b)
	wait_until 5 link_is a 1
	ip -n "$a" link set eth0 down
	expect_link a 0 "the interface is down"
	ip -n "$a" link set eth0 up
	expect_link a 1 "the link is back"
	ip -n "$b" link set eth0 down
	expect_link a 0 "no link"
	ip -n "$b" link set eth0 up
	expect_link a 1 "the link is back"
	ip -n "$a" link set eth0 down
	ip -n "$a" link set eth0 name other
	ip -n "$a" link set other up
	wait_until 5 link_is a 1
	expect_match "status" "$(ctl a status)" "port af_packet other"
	client set key value >/dev/null
	ip -n "$a" link set other netns "$b"
	expect_link a 0 "the interface was removed"
	ip -n "$b" link set other netns "$a" # where the node's sockets do not know it any more
	ip -n "$a" link set other up
	wait_until 5 eval '[ "$(in_net a cat /sys/class/net/other/carrier)" = 1 ]'
	expect_equal "godwit_port_up" "$(link_is a 0 && echo 0)" 0
	ip -n "$a" link delete other
	expect_link a 0 "the interface was removed"
	node_stop a
}

test_the_state_of_a_tap_is_told() {
	local a
	net_create a
	net_create b
	node_start a
	a=$(net_name a)
	ip -n "$a" link set godwit0 down
	expect_link a 0 "the interface is down"
	ip -n "$a" link set godwit0 name other
	ip -n "$a" link set other up
	expect_link a 1 "the link is back"
	# it may go to another network, as into a container, and is still the node's
	ip -n "$a" link set other netns "$(net_name b)"
	expect_link a 0 "the interface is down"
	ip -n "$(net_name b)" address add "$HOST_ADDRESS/24" dev other
	ip -n "$(net_name b)" link set other up
	expect_link a 1 "the link is back"
	in_net b ping -c 1 -W 2 "$NODE_ADDRESS" >/dev/null || fail "no answer to ping"
	ip -n "$(net_name b)" link delete other
	expect_link a 0 "the interface was removed"
	node_stop a
}

missed_is_over() {
	[ "$(in_net "$1" curl -s http://127.0.0.1:7780/metrics | awk '$1 == "godwit_port_missed_total" { print $2 }')" -gt "$2" ]
}

# flood NETWORK ADDRESS: 3,000 datagrams that nobody takes.
flood() {
	in_net "$1" python3 -c 'import socket, sys
with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
    for i in range(3000):
        s.sendto(b"x", (sys.argv[1], 7700))' "$2"
}

test_frames_that_the_kernel_has_no_room_for_are_counted() {
	veth_node --set data.port.ring_size=512
	client set key value >/dev/null
	hold_worker a
	flood b 10.78.0.1
	release_worker
	wait_until 10 missed_is_over a 2000
	expect_equal "a value after that" "$(client get key)" value
	node_stop a
}

test_frames_that_a_tap_has_no_room_for_are_counted() {
	net_create a
	node_start a
	ctl a set key value >/dev/null
	hold_worker a
	flood a "$NODE_ADDRESS"
	release_worker
	wait_until 10 missed_is_over a 1000
	node_stop a
}

# A package that asks for the libraries only has no drivers: they are plugins.
test_a_driver_that_is_not_installed_is_named() {
	local plugins
	plugins=$(dirname "$(find /usr/lib -name 'librte_net_tap.so.*' | head -n 1)")
	[ -d "$plugins" ] || skip "DPDK's plugins are not where Debian has them"
	net_create a
	expect_equal "exit code" "$(code_of in_net a sh -c 'mount -t tmpfs none "$1" && shift && exec "$@"' sh \
		"$plugins" "$GODWITD" "${NODE_DEFAULTS[@]}")" 1
	expect_match "message" "$(cat "$WORK/output")" "apt-get install librte-bus-vdev[0-9]+ librte-mempool-ring[0-9]+ librte-net-tap[0-9]+"
	expect_equal "exit code without apt" "$(code_of in_net a sh -c 'mount -t tmpfs none "$1" && mount --bind /dev/null /usr/bin/apt-get && shift && exec "$@"' sh \
		"$plugins" "$GODWITD" "${NODE_DEFAULTS[@]}")" 1
	expect_match "message" "$(cat "$WORK/output")" "DPDK lacks bus_vdev mempool_ring net_tap: install a build"
}

# What the messages say, followed one after the other.
test_messages_lead_to_a_second_node_on_the_same_host() {
	local second=(--set node.name=second) free
	net_create a
	node_start a/1
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" "${NODE_DEFAULTS[@]}" "${second[@]}")" 1
	expect_match "message" "$(cat "$WORK/output")" "interface godwit0 exists already: .* data.address and admin.listen"
	second+=(--set data.port.device=godwit1)
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" "${NODE_DEFAULTS[@]}" "${second[@]}")" 1
	expect_match "message" "$(cat "$WORK/output")" "admin address 127.0.0.1:7780 is in use"
	expect_match "warning" "$(cat "$WORK/output")" "warning port: data.address is in the network of another interface.* free=[0-9./]+"
	free=$(sed -n 's/.* port: .* free=\([0-9.]*\).*/\1/p' "$WORK/output")
	node_start a/2 "${second[@]}" --set admin.listen=127.0.0.1:7781 --set data.address="$free/24"
	! logged a/2 " warning " || fail "it still warns"
	ctl a -s "$free" set who second >/dev/null
	expect_equal "the second's" "$(ctl a -s "$free" get who)" second
	expect_equal "the first's, exit code" "$(code_of ctl a get who)" 1
	node_stop a/2
	node_stop a/1
}

test_two_nodes_on_one_interface_do_not_answer_the_same_requests() {
	local second=(--set data.port.kind=af_packet --set data.port.device=eth0 --set data.address=10.78.0.1/24
		--set admin.listen=127.0.0.1:7781)
	veth_node --set data.workers=2
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" "${NODE_DEFAULTS[@]}" "${second[@]}" --set data.udp_port=7701)" 1
	expect_match "message" "$(cat "$WORK/output")" "another node of this host has this data.address and UDP port 7701 on interface eth0"
	node_start a/2 "${second[@]}" --set data.udp_port=7702
	client set who first >/dev/null
	expect_equal "the second's, exit code" "$(code_of in_net b "$GODWITCTL" --timeout 5s -s 10.78.0.1:7702 get who)" 1
	node_kill a/2
	node_start a/2 "${second[@]}" --set data.udp_port=7702
	node_stop a/2
	node_stop a
}

test_an_address_that_cannot_be_reached_is_named() {
	net_create a
	net_create b
	link_create a eth0 b eth0
	ip -n "$(net_name a)" address add 10.77.5.9/16 dev eth0
	node_start a
	expect_match "a part of a network" "$(cat "$(node_log a)")" "warning port: the network of data.address overlaps that of another interface"
	node_stop a
	ip -n "$(net_name a)" route add default via 10.77.0.7
	expect_equal "exit code with the router in it" "$(code_of in_net a "$GODWITD" "${NODE_DEFAULTS[@]}")" 1
	expect_match "message" "$(cat "$WORK/output")" "data.address: this host's router 10.77.0.7 .* choose another network, such as 10.78.0.2/24"
	expect_equal "exit code of the check" "$(code_of in_net a "$GODWITD" "${NODE_DEFAULTS[@]}" --check-config)" 1
	ip -n "$(net_name a)" address add 10.90.0.1/32 dev lo
	node_start a --set data.port.kind=af_packet --set data.port.device=eth0 --set data.address=10.90.0.1/24
	expect_match "the host's own" "$(cat "$(node_log a)")" "warning port: data.address is already an address of this host"
	node_stop a
}

test_another_machine_with_the_same_address_is_named() {
	net_create a
	net_create b
	link_create a eth0 b eth0
	ip -n "$(net_name b)" address add 10.78.0.1/24 dev eth0
	node_start a --set data.port.kind=af_packet --set data.port.device=eth0 --set data.address=10.78.0.1/24
	wait_until 5 logged a "warning port: another machine has this node's data.address.* its_mac=$(ip -n "$(net_name b)" \
		-br link show eth0 | awk '{ print $3 }')"
	node_stop a
}

# hub_sends_to NET: whether the hub has the MAC of that network's eth0 for the node's address.
hub_sends_to() {
	[[ $(in_net hub ip neighbour show 10.78.0.1) == *"lladdr $(in_net "$1" cat /sys/class/net/eth0/address) "* ]]
}

# A spare takes over: clients still have the MAC of the machine that had the address before. They learn the new one without asking.
test_clients_follow_an_address_to_another_machine() {
	local i
	net_create hub
	ip -n "$(net_name hub)" link add br0 type bridge
	ip -n "$(net_name hub)" link set br0 up
	ip -n "$(net_name hub)" address add 10.78.0.2/24 dev br0
	for i in a b; do
		net_create $i
		link_create $i eth0 hub "to-$i"
		ip -n "$(net_name hub)" link set "to-$i" master br0
	done
	for i in a b; do
		node_start $i --set data.port.kind=af_packet --set data.port.device=eth0 --set data.address=10.78.0.1/24
		[ $i = a ] || wait_until 10 hub_sends_to b
		wait_until 20 in_net hub "$GODWITCTL" --timeout 500ms -s 10.78.0.1 set key $i >/dev/null 2>&1
		[ $i = b ] || node_stop a
	done
	node_stop b
}

run_tests
