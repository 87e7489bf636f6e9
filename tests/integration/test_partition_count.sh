#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A new cluster chooses its number of partitions, and other nodes take the number that they find.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

NODE_DEFAULTS+=(--set cluster.auto_rebalance=off --set cluster.handover_ms=0 --set cluster.probe_ms=250)
JOIN=(--set cluster.join=127.0.0.1:7800)

# is_member NUMBER PARTITIONS
is_member() {
	logged "a/$1" "cluster: member .* partitions=$2\$"
}

# says NUMBER TEXT: whether the check at that node prints the text.
says() {
	[[ $(ctl a --admin "127.0.0.$1" cluster check --wide | tr -s ' \n' ' ') == *"$2"* ]]
}

# found PARTITIONS ARGUMENT...: n1 creates a cluster, which must have that number.
found() {
	net_create a
	socket_node 1 "${@:2}"
	ctl a cluster create >/dev/null
	wait_until 20 is_member 1 "$1"
}

test_joining_nodes_take_the_number_that_the_founder_chose() {
	found 256 --set data.workers=4
	socket_node 2 "${JOIN[@]}"
	wait_until 20 is_member 2 256
	socket_node 3 --set data.workers=3
	ctl a --admin 127.0.0.3 cluster join 127.0.0.1:7800 >/dev/null
	wait_until 20 is_member 3 256
	! says 1 'cannot join' || fail "the founder reports a refusal"
}

test_a_minimum_binds_only_a_new_cluster() {
	local n
	found 64 --set storage.snapshot="$WORK/n1"
	NODE_DEFAULTS+=(--set storage.partitions_min=200)
	socket_node 2 "${JOIN[@]}" --set storage.snapshot="$WORK/n2"
	wait_until 20 is_member 2 64
	wait_until 20 logged a/2 'snapshot: saved'
	for n in 2 1; do node_stop a/$n; done
	socket_node 1 --set cluster.bootstrap=on --set storage.snapshot="$WORK/n1"
	socket_node 2 "${JOIN[@]}" --set storage.snapshot="$WORK/n2"
	for n in 1 2; do wait_until 20 is_member $n 64; done
	socket_node 3 --set cluster.bootstrap=on --set cluster.name=second
	wait_until 20 is_member 3 256
	socket_node 4 --set cluster.bootstrap=on --set cluster.name=third --set storage.partitions=16
	wait_until 20 is_member 4 16
}

test_a_node_with_the_old_default_set_joins_and_restarts() {
	local options=("${JOIN[@]}" --set storage.partitions=64 --set storage.snapshot="$WORK/n2")
	found 256 --set data.workers=4
	socket_node 2 "${options[@]}"
	wait_until 20 is_member 2 256
	logged a/2 'warning.*remove the option' || fail "the log does not warn"
	wait_until 20 logged a/2 'snapshot: saved'
	node_stop a/2
	socket_node 2 "${options[@]}"
	wait_until 20 is_member 2 256
}

test_an_empty_founder_with_another_number_gives_way_to_its_old_cluster() {
	local first=(--set data.workers=4 --set storage.snapshot="$WORK/n1") second=("${JOIN[@]}" --set storage.snapshot="$WORK/n2")
	found 64 --set data.workers=4 --set storage.partitions=64
	socket_node 2 "${second[@]}"
	wait_until 20 logged a/2 'snapshot: saved'
	kill -KILL "$(node_pid a/1)" "$(node_pid a/2)"
	node_end a/1
	node_end a/2
	socket_node 1 "${first[@]}"
	ctl a cluster create >/dev/null
	wait_until 20 is_member 1 256
	socket_node 2 "${second[@]}"
	wait_until 60 logged a/1 'cluster: member .* nodes=2 partitions=64$'
}

test_unequal_nodes_that_expect_each_other_agree() {
	local n count
	net_create a
	for n in 1 2 3; do
		socket_node $n --set data.workers=$((n + 1)) --set cluster.expect=3 \
			--set cluster.join=127.0.0.1:7800,127.0.0.2:7800,127.0.0.3:7800
	done
	wait_until 60 is_member 1 '[0-9]*'
	count=$(sed -n 's/.*cluster: member .* partitions=//p' "$(node_log a/1)")
	wait_until 30 is_member 2 "$count"
	wait_until 30 is_member 3 "$count"
	expect_equal "founders" "$(cat "$WORK"/*.log | grep -c 'creates a new cluster')" 1
}

test_a_proxy_tells_of_few_partitions_and_of_each_setting_that_differs() {
	found 4 --set storage.partitions=4
	socket_node 2 "${JOIN[@]}" --set cluster.weight=0 --set cluster.forget_ms=60000
	socket_node 3 "${JOIN[@]}" --set storage.eviction=on
	wait_until 20 says 2 'storage.eviction differs'
	! says 2 outgrown || fail "four workers have outgrown four partitions"
	socket_node 4 "${JOIN[@]}" --set cluster.fencing=none
	wait_until 20 says 2 'cluster.fencing differs'
	wait_until 20 says 2 'cluster.forget_ms differs'
	wait_until 20 says 2 'outgrown its 4 partitions: its 6 workers can use at most 66 %'
}

# Writes $WORK/large, which runs godwitd on a machine that seems to have 100 GB.
pretend_much_memory() {
	sed 's/^MemTotal:.*/MemTotal: 100000000 kB/' /proc/meminfo >"$WORK/meminfo"
	# shellcheck disable=SC2016 # the script expands it
	printf '#!/bin/sh\nmount --bind %s /proc/meminfo && exec %s "$@"\n' "$WORK/meminfo" "$GODWITD" >"$WORK/large"
	chmod +x "$WORK/large"
}

test_the_file_of_a_single_node_does_not_lower_the_choice_for_much_memory() {
	net_create a
	node_start a/single --set data.port.kind=socket --set data.address=127.0.0.1/8 --set storage.snapshot="$WORK/snapshot"
	ctl a --server 127.0.0.1 set greeting hello >"$WORK/output"
	node_stop a/single
	pretend_much_memory
	GODWITD=$WORK/large found 256 --set storage.memory=32G --set storage.snapshot="$WORK/snapshot"
	wait_until 20 ctl a cluster check >"$WORK/output"
	expect_equal "the item" "$(ctl a --server 127.0.0.1 get greeting)" hello
}

# The second node has set fewer partitions than the founder has chosen, and yields.
test_a_node_with_an_earlier_choice_set_follows_a_founder_with_much_memory() {
	pretend_much_memory
	GODWITD=$WORK/large found 256 --set data.workers=3 --set storage.memory=32G
	socket_node 2 "${JOIN[@]}" --set storage.partitions=128
	wait_until 20 is_member 2 256
}

test_a_single_node_keeps_the_number_of_its_file_and_warns() {
	local options=(--set data.port.kind=socket --set storage.snapshot="$WORK/a")
	net_create a
	node_start a "${options[@]}"
	ctl a set key kept >/dev/null
	node_stop a
	node_start a "${options[@]}" --set data.workers=9
	expect_equal "value" "$(ctl a get key)" kept
	logged a 'warning.*storage.partitions.* partitions=64 usable_percent=88' || fail "the log does not warn"
}

test_the_check_names_workers_that_own_nothing() {
	NODE_DEFAULTS+=(--set cluster.auto_rebalance=on)
	found 16 --set storage.partitions=16 --set cluster.weight=70
	socket_node 2 "${JOIN[@]}" --set cluster.weight=10 --set data.workers=6
	wait_until 30 says 1 'n2 owns only 2 of the 16 partitions, so 4 of its 6 workers own nothing'
}

test_a_single_node_with_more_partitions_joins_and_keeps_its_file() {
	local options=(--set data.workers=4 --set storage.snapshot="$WORK/n2")
	net_create b
	node_start b --set data.port.kind=socket "${options[@]}"
	ctl b set key kept >/dev/null
	node_stop b
	found 64
	socket_node 2 "${JOIN[@]}" "${options[@]}" --set storage.partitions=64
	wait_until 20 is_member 2 64
	wait_until 20 logged a/2 'snapshot: saved'
	expect_match "the old file" "$("$GODWITCTL" snapshot export "$WORK"/n2.[0-9]* 2>&1)" kept
	wait_until 20 says 1 accept-loss
}

test_a_node_that_reads_pipes_follows() {
	found 256 --set data.workers=4
	socket_node 2 "${JOIN[@]}" --config <(echo 'cluster: {weight: 7}') --set admin.token_file=/dev/fd/8 8< <(echo 0123456789abcdef0123)
	wait_until 20 is_member 2 256
}

test_a_node_with_the_least_memory_follows() {
	local least options=("${JOIN[@]}" --set migration.jobs=1 --set migration.ring=1M)
	found 1024 --set storage.partitions=1024
	(socket_node 2 "${options[@]}" --set node.memory_max=64M) >/dev/null 2>&1 && fail "64M were enough"
	least=$(sed -n 's/.*needs at least \([0-9]*M\).*/\1/p' "$(node_log a/2)")
	socket_node 3 "${options[@]}" --set node.memory_max="$least"
	wait_until 20 is_member 3 1024
	logged a/3 "limit=node.memory_max limit_mib=${least%M} " || fail "the log does not name the limit"
	wait_until 20 ctl a set key value >"$WORK/output"
}

filled_partition() {
	ctl a -o json memory | fields partition items | awk '$2 == 1 { print $1 }' | grep .
}

# Leaves n2 down, with an item in its file of a cluster of 64. n1 has lost its own file.
lose_the_founders_file() {
	found 64 --set storage.snapshot="$WORK/lost"
	socket_node 2 "${JOIN[@]}" --set storage.snapshot="$WORK/n2"
	wait_until 20 is_member 2 64
	ctl a set key old >/dev/null
	wait_until 20 filled_partition >/dev/null
	ctl a migrate "$(filled_partition)" n2 >/dev/null
	ctl a --admin 127.0.0.2 snapshot save >/dev/null
	node_kill a/2
	node_kill a/1
	socket_node 1 --set data.workers=4 "$@"
	ctl a cluster create >/dev/null
	wait_until 20 is_member 1 256
}

test_a_founder_with_items_and_another_number_gives_way_and_keeps_its_file() {
	lose_the_founders_file --set storage.snapshot="$WORK/n1"
	ctl a set other meanwhile >/dev/null
	socket_node 2 "${JOIN[@]}" --set storage.snapshot="$WORK/n2"
	wait_until 60 logged a/1 'cluster: member .* nodes=2 partitions=64$'
	wait_until 60 ctl a get key >"$WORK/value"
	expect_match "the old cluster's value" "$(cat "$WORK/value")" old
	wait_until 20 compgen -G "$WORK/n1.[0-9]*" >/dev/null
	expect_match "the founder's file" "$("$GODWITCTL" snapshot export "$WORK"/n1.[0-9]* 2>&1)" meanwhile
}

test_a_lone_founder_with_another_number_lets_its_old_member_keep_its_items() {
	lose_the_founders_file
	(socket_node 2 "${JOIN[@]}" --set storage.snapshot="$WORK/n2") >/dev/null 2>&1 || true
	wait_until 20 logged a/2 'two clusters with this name'
	! logged a/2 'starts anew' || fail "the old member has followed"
}

run_tests
