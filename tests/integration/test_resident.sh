#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What a node takes of its machine: when it is empty, what it tells about it, and under a limit. The load is in resident.py.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"

SOCKET=(--set data.port.kind=socket --set data.address=127.0.0.1/8)

# [NODE=name] resident CASE [ARGUMENT...]
resident() {
	in_net a python3 "$TOP/tests/integration/resident.py" "$(node_pid "${NODE:-a}")" "$@" >"$WORK/output" 2>&1 || fail "resident.py $*"
	sed 's/^/# /' "$WORK/output"
}

# load COUNT VALUE-SIZE [ARGUMENT...]: by the data port.
load() {
	in_net a "$BUILD/godwit-bench" --load "$1" --value-size "$2" --duration 0 --allow-missing "${@:3}" >"$WORK/output" 2>&1 || fail "load $*"
}

# start [ARGUMENT...]
start() {
	skip_when_sanitized
	net_create a
	node_start a --set storage.huge_pages=off --set memcached.listen=11211 "$@"
	wait_until 10 logged a 'memcached: clients can connect'
}

test_an_empty_node_on_sockets_is_small() {
	start "${SOCKET[@]}"
	resident is_at_most 36 # most of it is code and DPDK's drivers, of which the kernel maps more or less
	resident is_told
	node_stop a
}

test_all_memory_of_a_full_cache_is_told() {
	start --set storage.mode=cache --set storage.memory=32M --set data.workers=2
	resident is_told
	load 60k 700 --server "$NODE_ADDRESS"
	resident is_told
	expect_match "table" "$(ctl a memory)" 'OTHER +RESIDENT.*READY +PROGRAM +HEAP +UNKNOWN'
	node_stop a
}

# limited_node MIB [ARGUMENT...]: without storage.memory.
limited_node() {
	NODE_DEFAULTS=(--set data.idle=adaptive)
	start "${SOCKET[@]}" --set node.memory_max="$1M" "${@:2}"
}

# Large items take all slabs, and the index for small ones has to get its memory from them.
test_a_cache_keeps_its_limit() {
	limited_node 160 --set storage.mode=cache
	resident fill 30000 4000
	resident crowd 200
	load 1500k 8 --server 127.0.0.1 --ops 32
	resident crowd 200
	resident has_items 400000
	resident is_told
	resident peak_is_within 100 160
	node_stop a
}

test_a_store_keeps_its_limit() {
	limited_node 128
	resident fill_until_refused 100
	resident crowd 200
	resident has_items 200000
	resident peak_is_within 60 128
	node_stop a
}

test_clients_that_do_not_read_cost_others_nothing() {
	limited_node 512 --set storage.mode=cache
	resident stall 40 1000
	resident stall 40 100
	resident read_large_together 50
	node_stop a
}

# The cache is full, and its items are so small that batches take the most memory at their target.
test_members_keep_their_limit_while_partitions_move() {
	local limited=(--set data.workers=1 --set storage.huge_pages=off --set storage.mode=cache --set storage.partitions=8
		--set node.memory_max=256M --set cluster.auto_rebalance=off)
	local items
	skip_when_sanitized
	NODE_DEFAULTS=(--set data.idle=adaptive)
	net_create a
	socket_node 1 "${limited[@]}" --set cluster.bootstrap=on
	wait_until $READY_S_MAX logged a/1 'cluster: member '
	load 1500k 8 --server 127.0.0.1 --ops 32
	socket_node 2 "${limited[@]}" --set cluster.join=127.0.0.1:7800
	wait_until 30 sees_states a "n1=alive n2=alive "
	ctl a rebalance >"$WORK/output" 2>&1 || fail "rebalance"
	NODE=a/1 resident peak_is_within 60 256
	items=$(ctl a count)
	expect_at_most "items that a cache has at least" 400000 "$items"
	node_stop a/1
	expect_equal "items" "$(ctl a --server 127.0.0.2 --admin 127.0.0.2 count)" "$items"
	NODE=a/2 resident peak_is_within 40 256
}

# The items take 66 MiB, and the target's index has borrowed 11 of its 70.
test_a_target_counts_what_its_index_has_borrowed() {
	local members=(--set data.workers=1 --set storage.huge_pages=off --set storage.partitions=1 --set cluster.auto_rebalance=off
		--set cluster.handover_ms=0)
	net_create a
	socket_node 1 "${members[@]}" --set cluster.bootstrap=on --set storage.memory=128M
	wait_until $READY_S_MAX logged a/1 'cluster: member '
	load 17k 4000 --server 127.0.0.1
	NODE_DEFAULTS=(--set data.idle=adaptive)
	socket_node 2 "${members[@]}" --set cluster.join=127.0.0.1:7800 --set node.memory_max=124M --set storage.capacity=1000000
	expect_match "storage.memory" "$(cat "$(node_log a/2)")" 'memory_mib=(6[0-9]|7[0-4]) '
	wait_until 30 sees_states a "n1=alive n2=alive "
	ctl a migrate 0 n2 --no-wait >"$WORK/output"
	wait_until 30 logged a/1 'a partition stays here .*reason="the target is out of memory"'
	expect_equal "records that were sent in vain" "$(ctl a --admin 127.0.0.2 -o json counters | fields name value | grep migration_records_received)" \
		"migration_records_received 0"
}

# worker_has NODE-NUMBER FIELD COMPARISON NUMBER
worker_has() {
	test "$(ctl a --admin "127.0.0.$1" -o json status | grep -oP "\"$2\": *\K[0-9]+" | head -n 1)" "$3" "$4"
}

# Doubling would take five steps for each of 16 tables. The first invitation may cost one of its own.
# The estimate may count the four partitions that are on their way twice. Any estimate from 202,000 to 344,000 items gives this size.
test_a_node_that_joins_builds_its_index_ahead() {
	local members=(--set data.workers=1 --set storage.capacity=1 --set cluster.handover_ms=0)
	net_create a
	socket_node 1 "${members[@]}" --set cluster.bootstrap=on
	wait_until $READY_S_MAX logged a/1 'cluster: member '
	load 500k 32 --server 127.0.0.1
	socket_node 2 "${members[@]}" --set cluster.join=127.0.0.1:7800
	wait_until 60 worker_has 2 items -gt 240000
	worker_has 2 index_capacity -eq 524272 || fail "the index has another size than its items need"
	worker_has 2 index_grown -le 32 || fail "the index has grown step by step"
}

# The smallest tables fill faster than they grow, at the owners and at their replicas.
test_replicas_keep_their_copies_while_tables_refuse_keys() {
	local members=(--set storage.capacity=1 --set cluster.copies=2 --set cluster.handover_ms=0)
	net_create a
	socket_node 1 "${members[@]}" --set data.workers=1 --set cluster.bootstrap=on
	socket_node 2 "${members[@]}" --set data.workers=8 --set cluster.join=127.0.0.1:7800
	wait_until 60 sees_states a "n1=alive n2=alive "
	wait_until 60 has_copies a 2
	load 300k 8 --server 127.0.0.1 --ops 32
	expect_equal "items" "$(ctl a count)" 300000
	has_copies a 2 || fail "a replica has given up its copy"
	! logged a/1 'out of memory' || fail "a replica was out of memory"
}

test_a_snapshot_is_loaded_into_its_last_tables() {
	local node=("${SOCKET[@]}" --set data.workers=1 --set storage.capacity=1 --set storage.snapshot="$WORK/snapshot")
	net_create a
	node_start a "${node[@]}"
	load 150k 32 --server 127.0.0.1
	node_stop a
	node_start a "${node[@]}"
	wait_until 30 worker_has 1 items -eq 150000
	worker_has 1 index_capacity -eq 262128 || fail "the index has another size than its items need"
	worker_has 1 index_grown -le 16 || fail "the index has grown step by step"
	node_stop a
}

test_a_snapshot_that_is_too_large_names_the_limit() {
	local node=("${SOCKET[@]}" --set storage.huge_pages=off --set storage.snapshot="$WORK/snapshot")
	net_create a
	node_start a "${node[@]}"
	load 10k 4000 --server 127.0.0.1
	node_stop a
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" "${node[@]}" --set data.idle=adaptive --set node.memory_max=64M)" 1
	expect_match "message" "$(cat "$WORK/output")" 'its items do not fit into node.memory_max'
}

# Of a limited_node 112.
expect_all_items_after_a_restart() {
	local items
	items=$(ctl a count)
	node_stop a
	node_start a "${SOCKET[@]}" --set storage.huge_pages=off --set memcached.listen=11211 --set node.memory_max=112M \
		--set storage.snapshot="$WORK/snapshot"
	expect_equal "items" "$(ctl a count)" "$items"
	resident peak_is_within 30 112
	node_stop a
}

# The index grows while there is room, and large items fill the rest. The snapshot has them mixed.
test_a_full_store_loads_its_snapshot_under_its_limit() {
	limited_node 112 --set storage.snapshot="$WORK/snapshot"
	load 255k 8 --server 127.0.0.1 --ops 32
	resident fill_until_refused 4000
	expect_all_items_after_a_restart
}

# Values that fit an item, but no datagram, are in parts. As one item each of these would take a tenth more.
test_a_store_full_of_large_values_loads_its_snapshot() {
	limited_node 112 --set storage.snapshot="$WORK/snapshot"
	resident fill_until_refused 7300
	expect_all_items_after_a_restart
}

# Only with their parts the items need the table that they had.
test_the_plan_for_a_load_counts_parts() {
	limited_node 112 --set storage.snapshot="$WORK/snapshot"
	load 119k 8 --server 127.0.0.1 --ops 32
	resident fill_until_refused 17000
	expect_all_items_after_a_restart
}

test_a_value_that_can_never_fit_is_refused_for_good() {
	limited_node 256 --set storage.mode=cache --set storage.memory=16M --set storage.value_size_max=16M --set data.workers=4 --set tcp.threads=2
	head -c 16M /dev/zero >"$WORK/value"
	ctl a set kept 1 >"$WORK/output"
	expect_equal "status" "$(in_net a curl -s -o "$WORK/output" -w '%{http_code}' -T "$WORK/value" 127.0.0.1:7780/v1/items/large)" 507
	expect_equal "items" "$(ctl a count)" 1
	node_stop a
}

test_the_advice_for_a_small_limit_suits_the_node() {
	local small=("$GODWITD" "${SOCKET[@]}" --check-config --set node.memory_max=32M)
	net_create a
	expect_equal "exit code" "$(code_of in_net a "${small[@]}")" 1
	expect_match "message" "$(cat "$WORK/output")" 'lower data.workers, storage.capacity or storage.value_size_max'
}

# A table for all items of the file would leave no room for those that are still there.
test_a_snapshot_of_expired_items_loads_under_a_lower_limit() {
	local items
	limited_node 512 --set storage.snapshot="$WORK/snapshot"
	load 8k 4000 --server 127.0.0.1 --key-size 24
	items=$(ctl a count)
	load 1100k 8 --server 127.0.0.1 --ops 32 --ttl 10s
	node_stop a
	sleep 10
	node_start a "${SOCKET[@]}" --set storage.huge_pages=off --set node.memory_max=112M --set storage.snapshot="$WORK/snapshot"
	expect_equal "items" "$(ctl a count)" "$items"
	node_stop a
}

test_a_limit_that_is_too_small_names_one_that_will_do() {
	local least
	net_create a
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" "${NODE_DEFAULTS[@]}" "${SOCKET[@]}" --set node.memory_max=32M)" 1
	expect_match "message" "$(cat "$WORK/output")" 'node.memory_max: this node needs at least [0-9]+M, .*raise this option'
	least=$(grep -o 'at least [0-9]*' "$WORK/output" | cut -d ' ' -f 3)
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" "${NODE_DEFAULTS[@]}" "${SOCKET[@]}" --check-config \
		--set node.memory_max=$((least - 1))M)" 1
	node_start a "${SOCKET[@]}" --set storage.huge_pages=off --set node.memory_max="${least}M"
	ctl a set key value >"$WORK/output"
	node_stop a
}

run_tests
