#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A node without requests sleeps, and all that has work for it wakes it. The looks are in idle.py.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"

NODE_DEFAULTS=(--set storage.memory=64M) # data.idle is auto
SOCKET=(--set data.port.kind=socket --set data.address=127.0.0.1/8)

# look NETWORK CASE [ARGUMENT...]
look() {
	in_net "$1" python3 "$TOP/tests/integration/idle.py" "${@:2}" >"$WORK/output" 2>&1 || fail "idle.py ${*:2}: $(tail -n 1 "$WORK/output")"
}

# sleeps NODE
sleeps() {
	look "${1%%/*}" sleeps "$(node_pid "$1")"
}

# metric_is NAME VALUE: of worker 0 of node a.
metric_is() {
	in_net a curl -s http://127.0.0.1:7780/metrics | grep -q "^godwit_$1{worker=\"0\"} $2\$"
}

# start_with_memcached [ARGUMENT...]
start_with_memcached() {
	node_start a --set data.workers=2 --set memcached.listen=11211 "$@"
	wait_until 10 logged a 'memcached: clients can connect'
}

test_a_node_on_sockets_sleeps_and_is_woken() {
	net_create a
	start_with_memcached "${SOCKET[@]}" --set tcp.threads=1
	look a datagrams_wake 127.0.0.1 2
	look a http_wakes
	look a memcached_wakes
	sleeps a
	node_stop a
}

test_workers_that_serve_memcached_sleep_and_are_woken() {
	net_create a
	start_with_memcached "${SOCKET[@]}" --set tcp.threads=0
	look a datagrams_wake 127.0.0.1 2
	look a memcached_wakes
	sleeps a
	node_stop a
}

# A busy machine can delay the write too, so the best of some new nodes decides. Any other failure, such as a refused write, fails at once.
test_sleeping_workers_evict_for_one_without_memory() {
	local is_woken
	net_create a
	for _ in {1..10}; do
		start_with_memcached "${SOCKET[@]}" --set tcp.threads=1 --set data.workers=16 --set storage.partitions=16 \
			--set storage.slots=on --set storage.mode=cache --set storage.memory=16M
		in_net a python3 "$TOP/tests/integration/idle.py" holders_wake >"$WORK/output" 2>&1 && is_woken=true || is_woken=false
		node_stop a
		! $is_woken || return 0
		grep -q '^AssertionError: the write waits for the end of a sleep' "$WORK/output" || break
	done
	fail "idle.py holders_wake: $(tail -n 1 "$WORK/output")"
}

test_a_tap_wakes_its_workers() {
	net_create a
	start_with_memcached --set tcp.threads=0
	look a datagrams_wake $NODE_ADDRESS 2
	look a memcached_wakes
	sleeps a
	node_stop a
}

# launch_on_veth KIND [ARGUMENT...]: node a, for clients in network b.
launch_on_veth() {
	net_create a
	net_create b
	link_create a godwit-a b godwit-b
	ip -n "$(net_name b)" address add 10.78.0.2/24 dev godwit-b
	node_launch a --set data.port.kind="$1" --set data.address=10.78.0.1/24 --set data.port.device=godwit-a "${@:2}"
}

# While its interface is down, a packet socket is readable for its error.
test_a_packet_socket_wakes_its_workers() {
	launch_on_veth af_packet --set data.workers=2
	wait_until $READY_S_MAX node_is_ready a
	look b datagrams_wake 10.78.0.1 2
	ip -n "$(net_name a)" link set godwit-a down
	sleeps a
	ip -n "$(net_name a)" link set godwit-a up
	wait_until 10 in_net b ping -c 1 -W 1 10.78.0.1 >/dev/null
	look b datagrams_wake 10.78.0.1 2
	node_stop a
}

test_an_xdp_socket_wakes_its_worker() {
	launch_on_veth af_xdp
	wait_until $READY_S_MAX xdp_node_is_ready
	look b datagrams_wake 10.78.0.1 1
	sleeps a
	node_stop a
}

test_items_expire_and_are_freed_without_requests() {
	net_create a
	node_start a "${SOCKET[@]}"
	in_net a "$BUILD/godwit-bench" --server 127.0.0.1 --load 100k --ttl 2s --ops 32 --duration 0 --quiet >"$WORK/output"
	wait_until 10 metric_is items 0
	wait_until 10 metric_is retired_items 0
	sleeps a
	node_stop a
}

# Streams keep their leases, and no worker is taken for a stalled one.
test_a_cluster_with_copies_sleeps_and_keeps_its_backups() {
	local number
	net_create a
	socket_node 1 "${COPIES[@]}" --set cluster.bootstrap=on
	socket_node 2 "${COPIES[@]}" --set cluster.join=127.0.0.1:7800
	socket_node 3 "${COPIES[@]}" --set cluster.join=127.0.0.1:7800
	wait_until 40 has_share n3
	wait_until 40 has_copies a 2
	wait_until 40 is_well a
	for number in 1 2 3; do
		sleeps a/$number
	done
	wait_until 20 has_counted a copies_sent $(($(counter a copies_sent) + 100)) # for several leases
	look a http_wakes
	has_copies a 2 || fail "backups were lost"
	! logged a/1 'is stalled' || fail "a worker was taken for a stalled one"
}

test_a_light_load_wakes_few_threads_also_in_a_full_cache() {
	local cache=(--set cluster.copies=2 --set storage.mode=cache --set storage.memory=32M --set data.workers=1) pids
	net_create a
	socket_node 1 "${cache[@]}" --set cluster.bootstrap=on --set memcached.listen=11211 --set tcp.threads=0
	socket_node 2 "${cache[@]}" --set cluster.join=127.0.0.1:7800
	socket_node 3 "${cache[@]}" --set cluster.join=127.0.0.1:7800
	wait_until 40 has_share n3
	wait_until 40 has_copies a 2
	pids=("$(node_pid a/1)" "$(node_pid a/2)" "$(node_pid a/3)")
	look a writes_are_light "${pids[@]}"
	in_net a "$BUILD/godwit-bench" --server 127.0.0.1 --follow-map --load 100k --value-size 1000 --duration 0 --quiet >"$WORK/output"
	[ "$(ctl a --server 127.0.0.1 count)" -lt 60000 ] || fail "the cache has evicted too little to be full"
	look a writes_are_light "${pids[@]}"
}

run_tests
