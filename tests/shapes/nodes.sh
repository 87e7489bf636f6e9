#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Starts the nodes of one shape, runs a command where their clients are, and stops them. tests/shapes/run calls it:
#
#	SHAPE="port=tap mtu=1500 ..." TOOLS=FOLDER [OPTIONS="KEY=VALUE ..."] nodes.sh COMMAND...
#
# The networks are those of cluster_lib.sh, with the clients in the hub. Each kind of port reaches the hub's bridge in its own way:
#
#	socket      the kernel has the node's address on the veth; with loopback's MTU all nodes are in the hub, at 127.0.0.N
#	af_xdp      shares the veth and that address with the kernel
#	af_packet   attaches to the veth
#	tap         a bridge joins the tap and the veth
#	memif       the same, with memif_cable between the node and a tap
#
# The command gets $NODES, a word NAME,DATA_ADDRESS,CONTROL_ADDRESS for each node, $CLIENT_MTU and $TOKEN.
. "$(dirname "$0")/../integration/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/../integration/cluster_lib.sh"

COMMAND=("$@")
declare -A shape
for word in $SHAPE; do
	shape[${word%=*}]=${word#*=}
done
NAMES=(a b c)
NAMES=("${NAMES[@]:0:${shape[nodes]}}")
FEW_DESCRIPTORS=128

is_on_loopback() {
	[ "${shape[port]}/${shape[mtu]}" = socket/loopback ]
}

# mtu_of NODE|hub
mtu_of() {
	local small=1500 large=9000
	[[ ${shape[port]} != @(tap|memif) ]] || small=1280 large=1500
	case ${shape[mtu]}/${shape[nodes]}/$1 in
	mixed/3/b | mixed/1/hub) echo $small ;;
	mixed/*) echo $large ;;
	loopback/*) echo 65535 ;;
	*) echo "${shape[mtu]}" ;;
	esac
}

create_networks() {
	local node
	if is_on_loopback; then
		cluster_net_create
		return
	fi
	cluster_net_create "${NAMES[@]}"
	for node in "${NAMES[@]}"; do
		ip -n "$(net_name "$node")" link set data mtu "$(mtu_of "$node")"
		ip -n "$(net_name hub)" link set "data-$node" mtu "$(mtu_of "$node")"
		[[ ${shape[port]} != @(socket|af_xdp) ]] || ip -n "$(net_name "$node")" address add "$(data_address "$node")/24" dev data
	done
	# A bridge follows its smallest port, unless its MTU was set to another value.
	ip -n "$(net_name hub)" link set data mtu 1000
	ip -n "$(net_name hub)" link set data mtu "$(mtu_of hub)"
}

# Skips the shape if a plain node may not use AF_XDP here. Any other failure of that node fails the shape.
need_xdp() {
	node_launch a/probe --set data.port.kind=af_xdp --set data.port.xdp=generic --set data.address="$(data_address a)/24"
	wait_until $READY_S_MAX is_ready_or_gone a/probe
	skip_without_xdp a/probe
	node_stop a/probe
}

# join_tap NODE: bridges the interface godwit0 of its network to the hub.
join_tap() {
	ip -n "$(net_name "$1")" -batch - <<-EOF
		link add wire up type bridge
		link set godwit0 mtu $(mtu_of "$1") master wire up
		link set data master wire
	EOF
}

# Makes GODWITD a program that runs godwitd within the shape's limits.
limit_nodes() {
	local limits=()
	[ "${shape[descriptors]}" = many ] || limits+=(prlimit "--nofile=$FEW_DESCRIPTORS")
	[ "${shape[buffers]}" = machine ] || PRELOAD=$TOOLS/stock_buffers.so
	printf '#!/bin/sh\nLD_PRELOAD="%s" exec %s "%s" "$@"\n' "$PRELOAD" "${limits[*]}" "$GODWITD" >"$WORK/godwitd"
	chmod +x "$WORK/godwitd"
	GODWITD=$WORK/godwitd
}

# launch NAME NUMBER
launch() {
	local network=$1 data=10.77.0.$2 prefix=24 control=10.88.0.$2 options option arguments=()
	if is_on_loopback; then
		network=hub data=127.0.0.$2 prefix=8 control=127.0.0.$2
	fi
	options=(node.name="$1" data.address="$data/$prefix" data.port.kind="${shape[port]}" data.workers="${shape[workers]}"
		storage.memory=32M storage.partitions=16 storage.eviction="${shape[eviction]}"
		admin.listen="$control:7780" admin.token_file="$WORK/token"
		memcached.listen="$control:11211" tcp.allow="10.88.0.0/24,10.77.0.0/24" tcp.threads="${shape[threads]}"
		cluster.listen="$control:7800" cluster.key_file="$WORK/key" cluster.copies="${shape[copies]}"
		cluster.auto_rebalance=off cluster.handover_ms=0 migration.cpu=100)
	case ${shape[port]} in
	tap) options+=(data.port.host_address=none data.mtu="$(mtu_of "$1")") ;;
	af_packet) options+=(data.port.device=data) ;;
	memif) options+=(data.port.device="$WORK/$1.memif" data.mtu="$(mtu_of "$1")") ;;
	esac
	[ "${shape[snapshots]}" = no ] || options+=(storage.snapshot="$WORK/$1.snapshot" storage.snapshot_interval_ms=1000)
	[ "${shape[slots]}" = no ] || options+=(storage.slots=on)
	for option in "${options[@]}" ${OPTIONS:-}; do
		arguments+=(--set "$option")
	done
	if ! in_net "$network" "$GODWITD" "${NODE_DEFAULTS[@]}" "${arguments[@]}" --check-config >"$WORK/output" 2>&1; then
		[ -n "${OPTIONS:-}" ] || fail "--check-config refuses this shape"
		echo "--check-config refuses it, so it need not start: $(tail -n 1 "$WORK/output")"
		exit 0
	fi
	node_launch "$network/$1" "${arguments[@]}"
	STARTED+=("$network/$1")
	NODES+=" $1,$data,$control"
}

# plug_in NETWORK/NAME: connects a node that is ready to the hub.
plug_in() {
	local name=${1#*/} workers
	case ${shape[port]} in
	memif)
		workers=$(sed -n 's/.* node: ready .* workers=\([0-9]*\) .*/\1/p' "$(node_log "$1")")
		: >"$(node_log "$name/cable")"
		ip netns exec "$(net_name "$name")" "$TOOLS/memif_cable" "$WORK/$name.memif" "$workers" "$(mtu_of "$name")" godwit0 \
			>>"$(node_log "$name/cable")" 2>&1 &
		echo $! >>"$WORK/pids"
		wait_until $READY_S_MAX logged "$name/cable" connected
		join_tap "$name"
		;;
	tap) join_tap "$name" ;;
	esac
}

test_shape() {
	local node number=0 sanitizer
	PRELOAD='' STARTED=() NODES=''
	export TSAN_OPTIONS=${TSAN_OPTIONS:-}:log_path=$WORK/sanitizer.log
	# Python can load a library with a sanitizer only if that was loaded first.
	sanitizer=$(ldd "$GODWIT_LIBRARY" | awk '/lib[at]san|libclang_rt/ { print $3 }')
	umask 077
	"$GODWITCTL" cluster key >"$WORK/token"
	create_networks
	[ "${shape[port]}" != af_xdp ] || need_xdp
	limit_nodes
	for node in "${NAMES[@]}"; do
		launch "$node" $((++number))
	done
	for node in "${STARTED[@]}"; do
		wait_until $READY_S_MAX node_is_ready "$node"
		plug_in "$node"
	done
	in_net hub env NODES="$NODES" CLIENT_MTU="$(mtu_of hub)" TOKEN="$(cat "$WORK/token")" LD_PRELOAD="$sanitizer $PRELOAD" \
		ASAN_OPTIONS="$ASAN_OPTIONS:detect_leaks=0" "${COMMAND[@]}"
	for node in "${STARTED[@]}"; do
		node_signal "$node" TERM
	done
	for node in "${STARTED[@]}"; do
		node_end "$node"
		expect_equal "exit code of godwitd $node" "$NODE_CODE" 0
	done
}

CASES=test_shape run_tests
