#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Runs in the emulated machine: Godwit on two NICs of one kind. Clients reach them through a third one.
#
#	tests/vm/test_card.sh [WORKERS]    of each node, each with a queue of its NIC (1)
#
#	+-- kernel ---------------------+         +-- vfio-pci or uio_pci_generic -----------------+
#	|  clients                      |         |  0000:01:00.0  node a  10.77.0.2               |
#	|  0000:00:04.0  10.77.0.1/24 --+-- hub --+- 0000:02:00.0  node b  10.77.0.3               |
#	+-------------------------------+         +------------------------------------------------+
#
# Both nodes run in the network namespace of the clients, their bus and admin addresses are on loopback. The cases build on each
# other in the order of $CASES.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"

# shellcheck disable=SC2034 # lib.sh reads it
CASES="test_default_route_stays test_bind test_serve test_jumbo_frames test_kill_and_restart test_move_between_two_nodes test_report
test_tagged_vlan test_unbind test_xdp_beside_the_host"
READY_S_MAX=300 # emulated CPUs are slow, and the host may have other work
END_S_MAX=60
WORKERS=${1:-1}
CARDS="0000:01:00.0 0000:02:00.0"
IOMMU_OPTION=
[ -n "$(ls /sys/kernel/iommu_groups)" ] || IOMMU_OPTION=--no-iommu

driver_of() {
	basename "$(readlink "/sys/bus/pci/devices/$1/driver")"
}

interface_of() {
	basename "$(compgen -G "/sys/bus/pci/devices/$1/net/*" || compgen -G "/sys/bus/pci/devices/$1/virtio*/net/*")"
}

# pci_start NODE NUMBER [ARGUMENT...]: node number 1 has the first card.
pci_start() {
	local node=$1 number=$2
	shift 2
	: >"$(node_log "$node")"
	"$GODWITD" --set node.name="$node" --set storage.memory=64M --set storage.huge_pages=on --set data.port.kind=pci \
		--set data.port.device="0000:0$number:00.0" --set data.address="10.77.0.$((number + 1))/24" \
		--set admin.listen="127.0.0.1:778$number" --set data.idle=adaptive --set data.workers="$WORKERS" "$@" >>"$(node_log "$node")" 2>&1 &
	echo $! >"$WORK/$node.pid"
	echo $! >>"$WORK/pids"
	wait_until $READY_S_MAX node_is_ready "$node"
}

# client NUMBER ARGUMENT...: godwitctl for that node.
client() {
	local number=$1
	shift
	"$GODWITCTL" --timeout 20s --server "10.77.0.$((number + 1))" --admin "127.0.0.1:778$number" "$@"
}

# load NUMBER ARGUMENT...: writes keys to that node and checks every answer.
load() {
	local number=$1
	shift
	"$BUILD/godwit-bench" --server "10.77.0.$((number + 1))" --load 2k --workload a --verify --quiet \
		--outstanding 16 --retries 20 --timeout 500 "$@" >"$WORK/output" 2>&1 || fail "godwit-bench found faults"
}

# Also on a machine without /dev/fd, which some shells need to compare lists.
test_default_route_stays() {
	local interface code
	interface=$(interface_of 0000:01:00.0)
	ip link set "$interface" up
	ip address add 10.99.0.1/24 dev "$interface"
	ip route add default via 10.99.0.2 dev "$interface"
	rm /dev/fd
	code=$(code_of godwit-setup $IOMMU_OPTION bind 0000:01:00.0)
	ln -s /proc/self/fd /dev/fd
	ip route delete default
	expect_equal "exit code with the default route" "$code" 1
	expect_match "message" "$(cat "$WORK/output")" 'carries the default route'
	expect_equal "exit code with an address" "$(code_of godwit-setup $IOMMU_OPTION bind 0000:01:00.0)" 1
	expect_match "message" "$(cat "$WORK/output")" "ip address flush dev $interface"
	ip address flush dev "$interface"
}

test_bind() {
	local card
	godwit-setup --size 2M hugepages 256
	for card in $CARDS; do
		godwit-setup $IOMMU_OPTION bind "$card"
		expect_match "driver of $card" "$(driver_of "$card")" '^(vfio-pci|uio_pci_generic)$'
	done
}

test_serve() {
	pci_start a 1
	grep -o ' port: open .*' "$(node_log a)"
	client 1 set greeting hello >/dev/null
	expect_equal "value" "$(client 1 get greeting)" hello
	load 1 --duration 2
	expect_equal "exit code of unbind while godwitd runs" "$(code_of godwit-setup unbind 0000:01:00.0)" 1
	expect_match "message" "$(cat "$WORK/output")" "in use by process $(node_pid a) godwitd"
	expect_equal "exit code of a second node on the NIC" "$(code_of timeout 60 "$GODWITD" --set storage.memory=64M \
		--set data.port.kind=pci --set data.port.device=0000:01:00.0 --set admin.listen=127.0.0.1:7789)" 1
	expect_match "message" "$(cat "$WORK/output")" 'another (process|node of this host) uses .*0000:01:00.0'
	node_stop a
}

test_jumbo_frames() {
	local value
	value=$(head -c 4096 /dev/urandom | od -An -v -tx1 | tr -d ' \n')
	pci_start a 1 --set data.mtu=9000
	client 1 set large "$value" >/dev/null
	[ "$(client 1 get large)" = "$value" ] || fail "another value came back"
	node_stop a
}

# A virtio card drops the frames of every VLAN that virtio_vlan_filter_set() has not named. The node's address is reachable only with the tag.
test_tagged_vlan() {
	modprobe 8021q
	ip link add link "$client_interface" name tagged up type vlan id 100
	ip route add 10.77.0.2/32 dev tagged src 10.77.0.1
	pci_start a 1 --set data.vlan=100
	client 1 set greeting tagged >/dev/null
	expect_equal "value" "$(client 1 get greeting)" tagged
	load 1 --duration 1
	! logged a 'refuses a filter' || fail "the card has refused the VLAN"
	node_stop a
	ip link delete tagged
}

# Whether a NIC may write to memory by itself: the bus master bit of its command register.
is_bus_master() {
	[ $(($(od -An -tu1 -j4 -N1 "/sys/bus/pci/devices/$1/config") & 4)) != 0 ]
}

test_kill_and_restart() {
	pci_start a 1
	client 1 set greeting hello >/dev/null
	is_bus_master 0000:01:00.0 || fail "a NIC in use cannot write to memory"
	node_kill a
	! is_bus_master 0000:01:00.0 || fail "the NIC of a killed node still writes to memory"
	pci_start a 1
	expect_equal "exit code of get" "$(code_of client 1 get greeting)" 1
	client 1 set greeting again >/dev/null
	expect_equal "value" "$(client 1 get greeting)" again
	node_stop a
}

sees_two_members() {
	[ "$(client 1 -o json nodes | grep -o '"state": *"alive"' | wc -l)" = 2 ]
}

# From the other node's answers.
knows_its_queues() {
	client 1 -o json status | grep -qE '"steering": *"(right|mixed)"'
}

b_has_two_partitions() {
	[ "$(client 1 -o json partitions --of b | grep -o '"owner": *"b"' | wc -l)" = 2 ]
}

# begins_to_move PARTITION: from a to b. On a busy host a node may take too long to answer the order; it may have begun all the same.
begins_to_move() {
	client 1 migrate "$1" b --no-wait >"$WORK/order" 2>&1 || grep -q already "$WORK/order"
}

test_move_between_two_nodes() {
	"$GODWITCTL" cluster key >"$WORK/key"
	chmod 600 "$WORK/key"
	cluster=(--set cluster.key_file="$WORK/key" --set cluster.auto_rebalance=off --set cluster.handover_ms=0
		--set storage.partitions=4 --set cluster.probe_ms=5000 --set cluster.fence_ms=60000)
	pci_start a 1 "${cluster[@]}" --set cluster.listen=127.0.0.1:7801 --set cluster.bootstrap=on
	pci_start b 2 "${cluster[@]}" --set cluster.listen=127.0.0.1:7802 --set cluster.join=127.0.0.1:7801
	wait_until $READY_S_MAX sees_two_members
	if [ "$WORKERS" != 1 ]; then
		wait_until $READY_S_MAX knows_its_queues
		client 1 -o json status | grep '"steering"'
	fi
	load 1 --duration 10 --rate 100 --late-share 100 &
	loader=$!
	wait_until $READY_S_MAX begins_to_move 0
	wait_until $READY_S_MAX begins_to_move 1
	wait $loader || exit 1
	wait_until $READY_S_MAX b_has_two_partitions
	node_stop b
	node_stop a
}

# report DEVICE ARGUMENT...
report() {
	godwit-setup report "$@" --workers "$WORKERS" --loads none --output "$WORK/report.log" --set storage.memory=64M --set data.idle=adaptive \
		--bench '--workers 1 --load 1k --warmup 0 --duration 1 --outstanding 16' || fail "the report has a failure"
}

test_report() {
	report 0000:01:00.0 --address 10.77.0.2/24
	expect_match "report" "$(cat "$WORK/report.log")" 'net_[a-z0-9_]+ .* verified.*driver rx_good_packets [1-9]'
}

# The kernel has both cards again. The second one stands for another machine.
test_xdp_beside_the_host() {
	local own other
	own=$(interface_of 0000:01:00.0)
	other=$(interface_of 0000:02:00.0)
	net_create other
	ip link set "$client_interface" down
	ip address add 10.78.0.1/24 dev "$own"
	ip link set "$other" netns "$(net_name other)" up
	in_net other ip address add 10.78.0.2/24 dev "$other"
	wait_until 10 in_net other ping -c 1 -W 1 10.78.0.1 >/dev/null
	report "$own" --client "ip netns exec $(net_name other)" --set storage.huge_pages=off
}

test_unbind() {
	local card
	for card in $CARDS; do
		godwit-setup unbind "$card"
		ip link set "$(interface_of "$card")" up
	done
}

client_interface=$(interface_of 0000:00:04.0)
ip link set "$client_interface" mtu 9000 up
ip address add 10.77.0.1/24 dev "$client_interface"
run_tests
