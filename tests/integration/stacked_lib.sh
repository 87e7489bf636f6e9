# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# These functions try a node on an interface that stands on a card, such as a bond, a VLAN or a bridge. The card's driver may then join
# the frames of a large value (GRO) before the node sees them.
#
#	namespace a, b or writer                     namespace switch
#	top 10.77.0.N/24 -- eth0 ------ veth ------- bridge

# stack_host HOST NUMBER KIND
stack_host() {
	net_create "$1"
	link_create "$1" eth0 switch "to-$1" 2
	in_net switch ip link set "to-$1" master wires
	# A real wire carries single frames, and a real card delays its interrupt, so that several of them arrive together.
	in_net switch ethtool -K "to-$1" tx off tso off tx-udp-segmentation off >/dev/null
	in_net "$1" ethtool -K eth0 gro on rx-gro-list on rx-udp-gro-forwarding on >/dev/null
	in_net "$1" sh -c 'echo 2000000 >/sys/class/net/eth0/gro_flush_timeout'
	if [ "$3" = vlan ]; then
		in_net "$1" ip link add link eth0 name top type vlan id 7
	else
		in_net "$1" ip link add name top numrxqueues 16 numtxqueues 16 type "$3" # A bond has so many by default.
		in_net "$1" ip link set eth0 down
		in_net "$1" ip link set eth0 master top
		in_net "$1" ip link set eth0 up
	fi
	in_net "$1" ip link set top up
	in_net "$1" ip address add "10.77.0.$2/24" dev top
}

stacked_member() {
	node_launch "$1" --set node.name="$1" --set cluster.listen="10.77.0.$2:7800" --set cluster.insecure_bus=on --set cluster.copies=2 \
		--set data.port.device=top --set storage.partitions=8 "${@:3}"
	wait_until "$READY_S_MAX" node_is_ready "$1"
}

has_both_copies() {
	[ "$(ctl a partitions | grep -c ' 2/2 ')" = 8 ]
}

# stacked_round_trip KIND ARGUMENT...: node a uses af_xdp beside its host. The arguments choose the port of node b.
# The reader shares the host of a, and its own socket asks for joined frames.
stacked_round_trip() {
	local size client=("$GODWITCTL" --timeout 20s --server 10.77.0.1)
	net_create switch
	in_net switch ip link add name wires up type bridge
	stack_host a 1 "$1"
	stack_host b 2 "$1"
	stack_host writer 254 "$1"
	stacked_member a 1 --set data.port.kind=af_xdp --set data.port.xdp=generic --set data.address=10.77.0.1/24 --set cluster.join=none
	ctl a cluster create >/dev/null
	stacked_member b 2 --set cluster.join=10.77.0.1:7800 "${@:2}"
	wait_until 60 has_both_copies
	for size in 100 2000 4000 32000 1000000; do
		head -c $size /dev/urandom >"$WORK/value"
		in_net writer "${client[@]}" set "key-$size" - <"$WORK/value" >"$WORK/output" 2>&1 || fail "a write of $size bytes has failed"
		in_net a "${client[@]}" get "key-$size" --raw | cmp - "$WORK/value" || fail "the value of $size bytes differs"
	done
	has_both_copies || fail "a replica has fallen behind"
	[ "$1" = vlan ] || expect_equal "sockets for the card's two queues" "$(xdp_sockets a)" 2
	logged a 'rx-gro-list of eth0 is now off' || fail "the node does not say what it has changed"
	in_net a ethtool -K eth0 rx-gro-list on
	wait_until 20 eval 'in_net a ethtool -k eth0 | grep "rx-gro-list: off" >/dev/null'
}

# xdp_sockets NODE: prints how many sockets have rings in its memory.
xdp_sockets() {
	grep -o 'socket:.*' "/proc/$(node_pid "$1")/maps" | sort -u | wc -l
}
