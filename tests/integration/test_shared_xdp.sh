#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Tests af_xdp beside the host. As in a cloud, each host has one interface with a /32 address, and only the router answers ARP:
#
#	namespace a, b or c                    namespace hub
#	eth0 10.77.0.N/32 ------- veth ------- router and clients, 10.77.0.254
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/stacked_lib.sh
. "$(dirname "$0")/stacked_lib.sh"

XDP=(--set data.port.kind=af_xdp)

# hosts_create QUEUES HOST...
hosts_create() {
	local host number=0
	net_create hub
	in_net hub ip address add 10.77.0.254/32 dev lo
	in_net hub sysctl -qw net.ipv4.ip_forward=1
	for host in "${@:2}"; do
		echo $((++number)) >"$WORK/$host.number"
		net_create "$host"
		link_create "$host" eth0 hub "to-$host" "$1"
		host_address "$host"
	done
}

host_address() {
	# A veth leaves checksums unfinished, and a real wire does not.
	in_net hub ethtool -K "to-$1" tx off >/dev/null
	in_net hub ip route add "$(data_address "$1")" dev "to-$1"
	in_net "$1" ip address add "$(data_address "$1")/32" dev eth0
	in_net "$1" ip route add default via 10.77.0.254 dev eth0 onlink
}

xdp_start() {
	node_launch "$1" "${XDP[@]}" "${@:2}"
	wait_until $READY_S_MAX is_ready_or_gone "$1"
	skip_without_xdp "$1"
	node_is_ready "$1"
}

has_no_program() {
	[[ $(in_net "$1" ip link show eth0) != *xdp* ]]
}

# Prints how many UDP datagrams the host's kernel has received and sent.
kernel_datagrams() {
	in_net "$1" cat /proc/net/snmp | awk '/^Udp: [0-9]/ { print $2 + $5 }'
}

# driver_counter HOST NAME
driver_counter() {
	ctl "$1" -o json counters | tr -d '",:' | awk -v name="$2" '$1 == name { value = $2 } END { print value + 0 }'
}

# has_driver_counter HOST NAME [MINIMUM]
has_driver_counter() {
	[ "$(driver_counter "$1" "$2")" -ge "${3:-1}" ]
}

# verified_load NETWORK [OPTION...]
verified_load() {
	in_net "$1" "$BUILD/godwit-bench" --server 10.77.0.1 --load 5k --value-size 32-1200 --duration 0 --verify --sessions 16 \
		--outstanding 64 --retries 50 --quiet "${@:2}" >"$WORK/output" 2>&1 || fail "godwit-bench found faults"
}

# expect_refusal REGEX ARGUMENT...
expect_refusal() {
	expect_equal "exit code" "$(code_of in_net a timeout 60 "$GODWITD" "${NODE_DEFAULTS[@]}" "${XDP[@]}" "${@:2}")" 1
	expect_match "message" "$(cat "$WORK/output")" "$1"
}

test_one_option_bypasses_the_kernel_and_the_host_goes_on() {
	hosts_create 1 a
	xdp_start a --set memcached.listen=10.77.0.1:11211 --set tcp.allow=10.77.0.0/24
	logged a 'device=eth0 driver=xdp_native' || fail "XDP does not run in the driver"
	verified_load hub
	expect_equal "datagrams through the kernel" "$(kernel_datagrams a)" 0
	wait_until 10 has_driver_counter a node_xdp_sent
	wait_until 10 has_driver_counter a rx_queue_0_xdp_redirect
	ctl a --server 10.77.0.1 set key local >/dev/null
	expect_match "answer over TCP" "$(printf 'get key\r\nquit\r\n' | in_net hub nc -w 60 10.77.0.1 11211)" local
	node_signal a STOP
	in_net hub ping -c 1 -W 60 10.77.0.1 >/dev/null || fail "a stopped node silences its host"
	! has_no_program a || fail "ip shows no program"
	node_kill a
	wait_until 5 has_no_program a
	xdp_start a
	item a set key again >/dev/null
	node_stop a
}

test_four_capabilities_are_enough() {
	local missing rights=-all,+net_admin,+net_raw,+bpf,+ipc_lock
	hosts_create 1 a
	xdp_start a
	node_stop a
	for missing in all net_admin net_raw bpf ipc_lock; do
		expect_match "advice without $missing" \
			"$(in_net a timeout $READY_S_MAX prlimit --memlock=65536 setpriv --bounding-set "$rights,-$missing" \
				"$GODWITD" "${NODE_DEFAULTS[@]}" "${XDP[@]}" 2>&1)" \
			'CAP_NET_RAW, CAP_NET_ADMIN, CAP_BPF and CAP_IPC_LOCK, which godwitd-nic.conf gives the service'
	done
	NODE_DEFAULTS=(--bounding-set "$rights" "$GODWITD" "${NODE_DEFAULTS[@]}")
	GODWITD=setpriv xdp_start a
	verified_load hub
	node_stop a
}

test_queues_and_workers_need_not_match() {
	local workers before
	hosts_create 3 a
	for workers in 2 5; do
		xdp_start a --set data.workers=$workers
		in_net a ip link set eth0 down
		in_net a ip link set eth0 up
		in_net a ip route add default via 10.77.0.254 dev eth0 onlink
		wait_until 10 item a set key value >/dev/null
		before=$(kernel_datagrams a)
		verified_load hub
		expect_equal "datagrams through the kernel" "$(kernel_datagrams a)" "$before"
		verified_load a
		node_stop a
	done
}

# has_counter HOST NAME MINIMUM
has_counter() {
	[ "$(counter "$1" "$2")" -ge "$3" ]
}

has_redirected() {
	in_net a ethtool -S eth0 | grep -q 'xdp_redirect: [1-9]'
}

# The interface goes down between a request and its answer. A worker that rests wakes a few times a second, and one that naps a thousand times.
test_a_worker_does_not_rest_on_unsent_frames() {
	hosts_create 1 a
	xdp_start a --set data.idle=adaptive
	node_signal a STOP
	in_net hub "$GODWITCTL" --server 10.77.0.1 --timeout 1s get key >/dev/null 2>&1 || has_redirected || fail "no request has arrived"
	in_net a ip link set eth0 down
	node_signal a CONT
	wait_until 10 has_driver_counter a node_xdp_sent
	wait_until 20 has_counter a sleeps $(($(counter a sleeps) + 1500))
	node_stop a
}

# expect_link up|down LINE: the status of node a has that link, and its last line about the port begins so.
expect_link() {
	wait_until 10 last_port_line_is "$2"
	expect_match "status" "$(ctl a status)" "link $1"
}

last_port_line_is() {
	grep ' port: ' "$(node_log a)" | grep -v 'socket buffers' | tail -n 1 | grep -q " port: $1"
}

# lose_address_and_interface LINE_AFTER_REMOVAL LINE_IN_THE_END
lose_address_and_interface() {
	in_net a ip address add 10.77.0.9/32 dev eth0
	in_net a ip address delete 10.77.0.1/32 dev eth0
	expect_link down "this host no longer has the node's address"
	in_net a ip address add 10.77.0.1/32 dev eth0
	expect_link up "the link is back"
	in_net a ip link delete eth0
	expect_link down "the interface was removed: $1"
	link_create a eth0 hub to-a 1
	expect_link down "this host no longer has the node's address"
	host_address a
	expect_link up "$2"
	wait_until 10 item a set key value >/dev/null
}

test_an_interface_that_is_down_may_have_the_address_too() {
	hosts_create 1 a
	xdp_start a --set data.port.kind=socket --set data.address=10.77.0.1/32
	in_net a ip address add 10.77.0.9/32 dev eth0
	in_net a ip address delete 10.77.0.1/32 dev eth0
	expect_link down "this host no longer has the node's address"
	in_net a ip link add spare type veth
	in_net a ip address add 10.77.0.1/32 dev spare
	in_net a ip address add 10.77.0.1/32 dev eth0
	expect_link up "the link is back"
}

test_changes_of_the_interface_are_told() {
	hosts_create 1 a
	xdp_start a --set data.port.kind=socket --set data.address=10.77.0.1/32
	lose_address_and_interface "create it again, with the node's address" "the link is back"
	node_stop a
	xdp_start a
	lose_address_and_interface "create it again, then restart" "the node's address has another interface"
	node_stop a
	xdp_start a
	in_net a ip link set eth0 address 02:00:00:00:00:09
	expect_link up "the node's address has another interface or MAC address"
	net_create empty # The interface keeps its number there.
	in_net a ip link set eth0 netns "$(net_name empty)"
	in_net empty ip link set eth0 netns "$(net_name a)" up
	in_net a ip address add 10.77.0.1/32 dev eth0
	expect_link down "the interface was removed"
	node_stop a
}

test_what_xdp_cannot_do_is_explained() {
	hosts_create 1 a
	in_net a ip link set eth0 mtu 9001
	in_net hub ip link set to-a mtu 9001
	xdp_start a --set data.port.xdp=generic
	logged a 'driver=xdp_generic .* mtu=3826' || fail "the node has another mode or MTU"
	item a set large "$(printf '%09000d' 7)" >/dev/null
	expect_equal "large value" "$(item a get large)" "$(printf '%09000d' 7)"
	expect_equal "datagrams through the kernel" "$(kernel_datagrams a)" 0
	expect_refusal 'already has an XDP program' --set data.udp_port=7900 --set admin.listen=127.0.0.1:7781
	node_stop a
	expect_refusal 'takes an MTU of 3826 at most' --set data.mtu=9000
	expect_refusal 'finds no interface to share' --set data.address=10.77.0.9/24
	has_no_program a || fail "a node that did not start has left its program"
	expect_refusal "its MTU is 9001.*data.port.xdp=shared.*ip link set eth0 mtu 1500" --set data.port.device=eth0 --set data.address=10.77.0.9/24
}

test_jumbo_frames_bypass_the_kernel() {
	printf '6.6\n%s\n' "$(uname -r)" | sort -CV || skip "needs Linux 6.6"
	hosts_create 1 a
	in_net a ip link set eth0 mtu 9001
	in_net hub ip link set to-a mtu 9001
	NODE_DEFAULTS=(--bounding-set "-all,+net_admin,+net_raw,+bpf,+ipc_lock" "$GODWITD" "${NODE_DEFAULTS[@]}")
	GODWITD=setpriv xdp_start a
	logged a 'driver=xdp_native .* mtu=3826' || fail "the node has another mode or MTU"
	verified_load hub --value-size 3000-20000 --load 500
	expect_equal "datagrams through the kernel" "$(kernel_datagrams a)" 0
	in_net hub ping -c 1 -W 60 -M "do" -s 8973 10.77.0.1 >/dev/null || fail "the host has lost its jumbo frames"
	node_stop a
}

# report ARGUMENT...: prints the exit code.
report() {
	code_of in_net a env PATH="$BUILD:$PATH" "$TOP/scripts/godwit-setup" report eth0 --output "$WORK/report" --loads sealed-get1 \
		--bench '--load 2k --warmup 0 --duration 1 --outstanding 16' "$@"
}

test_a_report_has_a_verified_load_and_no_addresses() {
	hosts_create 2 a
	xdp_start a # skips the case where that is not allowed
	node_stop a
	expect_equal "exit code" "$(report --workers 1,2 --client "ip netns exec $(net_name hub)")" 0
	expect_match "row" "$(sed -n 3p "$WORK/report")" '^2 +xdp_native +2 +(mixed|right) +[1-9][0-9]* +[0-9]+ +verified$'
	expect_match "a login from another machine" "$(cat "$WORK/report")" '2 +sealed-get1 +[0-9]+ +[1-9]'
	expect_match "counters" "$(cat "$WORK/report")" 'op_get [1-9].*driver node_xdp_received [1-9]'
	[ "$(awk '$1 == "hellos_granted" { print $2; exit }' "$WORK/report")" -ge 64 ] || fail "the load had few clients"
	! grep -F -e 10.77.0. -e "$(in_net a cat /sys/class/net/eth0/address)" -e "$(net_name hub)" "$WORK/report" || fail "the report tells too much"
	expect_equal "exit code without a client" "$(report)" 2
	expect_equal "exit code with a client that fails" "$(report --workers 1 --client false)" 1
	expect_equal "exit code with a client on this host" "$(report --workers 1 --client env)" 1
	expect_match "row" "$(sed -n 2p "$WORK/report")" 'no request came by XDP'
}

# tests/vm/test_stacked.sh has a bond and a VLAN.
bridge_round_trip() {
	hosts_create 1 c
	xdp_start c # This skips the case where XDP is not allowed.
	node_kill c
	stacked_round_trip bridge "$@"
}

# The bridge stands in for a bond. It has no native XDP, so the start fails later, in the driver.
test_further_queues_below_a_whole_interface_are_only_a_warning() {
	net_create switch
	in_net switch ip link add name wires up type bridge
	stack_host a 1 bridge
	node_launch a --set data.port.kind=af_xdp --set data.port.xdp=whole --set data.port.device=top --set data.address=10.77.0.9/24
	wait_until 20 logged a 'warning.*only the first queue of the cards below top'
}

test_large_values_pass_a_bridge() {
	bridge_round_trip "${XDP[@]}" --set data.address=10.77.0.2/24
}

test_large_values_pass_a_bridge_to_af_packet() {
	bridge_round_trip --set data.port.kind=af_packet --set data.address=10.77.0.12/24
}

member_start() {
	xdp_start "$1" "${COPIES[@]}" --set node.name="$1" --set data.workers=2 --set cluster.listen="$(data_address "$1"):7800" \
		--set cluster.insecure_bus=on --set cluster.join=10.77.0.1:7800 "${@:2}"
}

# PINGs always go through the kernel. Writes to backups do so only until it has resolved the router.
most_frames_bypass_the_kernel() {
	local before
	before=$(driver_counter "$1" node_kernel_sent)
	wait_until 20 has_driver_counter "$1" node_xdp_sent $(($(driver_counter "$1" node_xdp_sent) + 3000))
	! has_driver_counter "$1" node_kernel_sent $((before + 300))
}

test_three_routed_nodes_move_partitions_and_survive_a_kill() {
	build_target "${BUILD#"$TOP"/}/tests/integration/history_client"
	hosts_create 2 a b c
	member_start a --set cluster.bootstrap=on
	member_start b
	wait_until 40 has_copies a 2
	checked_load_start 3000
	member_start c
	wait_until 40 has_share c
	wait_until 40 are_well a b c
	wait_until 20 most_frames_bypass_the_kernel a
	node_kill b
	wait_until 10 owns a b 0
	member_start b
	wait_until 40 has_share b
	wait_until 40 are_well a b c
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
}

run_tests
