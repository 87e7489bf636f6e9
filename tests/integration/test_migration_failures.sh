#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A partition on its way, and what fails meanwhile: each end, the network, memory, or the will.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/migration_lib.sh
. "$(dirname "$0")/migration_lib.sh"

# A member that does not answer for long is not taken for dead, where none is.
CLUSTER_PROBE_MS=500

test_a_cancelled_move_leaves_the_partition_where_it_was() {
	slow_pair
	expect_match "second move" "$(api c POST /v1/migrations '{"partition": 0, "node": "c"}')" 'error'
	api a DELETE /v1/migrations/0 >/dev/null
	wait_until 10 is_idle a
	wait_until 10 is_idle b
	wait_until 5 logged a 'a partition stays here .*reason="cancelled"'
	wait_until 5 logged b 'could not be taken over .*reason="cancelled"'
	wait_until 10 sees_partitions a "1 a 1 owned"
	expect_equal "value" "$(item b get key)" value
	node_stop a
	node_stop b
	node_stop c
}

test_a_cluster_that_goes_back_to_one_copy_moves_at_once() {
	cluster_net_create a b c
	cluster_found a "${SLOW[@]}"
	one_by_one 8k 1000
	cluster_start b "${SLOW[@]}"
	cluster_start c "${SLOW[@]}"
	wait_until 20 sees_states a "a=alive b=alive c=alive "
	ctl a cluster copies 2 >/dev/null
	wait_until 20 is_phase a "0 source copying"
	ctl a cluster copies 1 >/dev/null
	wait_until 10 is_idle a # the backup would take two minutes
	let_go a
	ctl a migrate 0 b >/dev/null
	api a PUT /v1/items/key 1 >/dev/null
	expect_equal "a write that the former owner has forwarded" "$(item b get key)" 1
	expect_equal "writes that it refused" "$(counter a status_not_owner)" 0
	node_stop a
	node_stop b
	node_stop c
}

test_a_killed_target_costs_nothing() {
	local CLUSTER_PROBE_MS=150
	slow_pair
	node_kill b
	item a set key other >/dev/null
	wait_until 30 logged a 'a partition stays here .*reason="the other node died"'
	wait_until 10 is_idle a
	wait_until 10 sees_partitions a "1 a 1 owned"
	expect_equal "value" "$(item c get key)" other
	cluster_start b "${SLOW[@]}"
	wait_until 20 sees_states b "a=alive b=alive c=alive "
	expect_equal "value by the target's next life" "$(item b get key)" other
	node_stop a
	node_stop b
	node_stop c
}

test_a_killed_source_leaves_nothing_half_at_the_target() {
	local CLUSTER_PROBE_MS=150
	slow_pair
	node_kill a
	wait_until 30 logged b 'could not be taken over .*reason="the other node died"'
	wait_until 10 is_idle b
	expect_equal "partitions" "$(partitions_at b)" "1 a 1 lost"
	cluster_start a "${SLOW[@]}" --set cluster.bootstrap=on
	wait_until 30 sees_partitions b "1 a 2 owned"
	expect_equal "a read" "$(code_of item b get key)" 1
	item b set key anew >/dev/null
	expect_equal "value" "$(item a get key)" anew
	node_stop a
	node_stop b
	node_stop c
}

test_a_cut_control_network_delays_the_move() {
	local CLUSTER_PROBE_MS=2000 # a is back long before it is declared dead
	slow_pair
	cable a control down
	item a set key other >/dev/null
	sleep 1.5
	cable a control up
	is_phase a "0 source copying" || fail "it is $(jobs_at a)"
	let_go a
	wait_until 40 sees_partitions b "1 b 2 owned"
	wait_until 20 is_idle a
	expect_equal "value" "$(item c get key)" other
	node_stop a
	node_stop b
	node_stop c
}

test_a_target_out_of_memory_gives_up_and_the_source_serves_on() {
	cluster_net_create a b
	cluster_found a --set storage.partitions=1
	one_by_one 30k 1000
	cluster_start b --set storage.partitions=1 --set storage.memory=16M
	wait_until 20 sees_states b "a=alive b=alive "
	wait_until 20 sees_all_served b
	item a set key value >/dev/null
	move 0 b
	wait_until 20 logged a 'a partition stays here .*reason="the target is out of memory"'
	wait_until 20 is_idle b
	expect_equal "records that were sent in vain" "$(counter b migration_records_received)" 0
	wait_until 10 sees_partitions b "1 a 1 owned"
	expect_equal "value" "$(item b get key)" value
	item b set key other >/dev/null
	expect_equal "value" "$(item a get key)" other
	node_stop a
	node_stop b
}

test_a_source_that_is_stopped_tells_its_target() {
	slow_pair
	node_stop a
	wait_until 5 logged b 'could not be taken over .*reason="cancelled"'
	wait_until 10 is_idle b
	node_stop b
	node_stop c
}

test_a_paused_target_does_not_take_a_stopped_source_for_dead() {
	slow_pair
	kill -STOP "$(node_pid b)"
	node_stop a
	kill -CONT "$(node_pid b)"
	wait_until 5 logged b 'could not be taken over'
	logged b 'could not be taken over .*reason="cancelled"' || fail "b has not logged the reason that a has sent"
	node_stop b
	node_stop c
}

run_tests
