#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes die, and the backups of their partitions take over.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"

# beside PROGRAM [ARGUMENT...]: a client of node a, until $WORK/stop is there.
beside() {
	ip netns exec "$(net_name a)" python3 -B "$TOP/tests/integration/$1.py" "${@:2}" "$WORK/stop" >"$WORK/$1.log" 2>&1 &
	echo $! >>"$WORK/pids"
	CLIENTS+=($!)
}

# Three nodes. libgodwit, memcached's protocol and HTTP each have a client that checks all answers.
form_under_load() {
	local key
	CLIENTS=()
	COPIES+=(--set data.workers=2 --set memcached.listen=127.0.0.1:11211)
	copies_form a b c
	expect_match "partitions" "$(ctl a partitions | sed -n 2p)" ' owned +- +2/2 +[abc] '
	checked_load_start 3000
	beside memcached_counting
	beside http_load 16
	beside large_writer
	for key in count-63 counter-15 large-15; do
		wait_until 20 item a exists $key >/dev/null 2>&1
	done
	wait_until 30 are_well a b c
}

# No request has failed, and each write was executed once.
end_load() {
	local pid key sum=0
	touch "$WORK/stop"
	for pid in "${CLIENTS[@]}"; do
		wait "$pid" || fail "a client has failed"
		sed -i "/^$pid\$/d" "$WORK/pids"
	done
	for key in $(seq 0 15); do
		sum=$((sum + $(item a get "counter-$key")))
	done
	expect_equal "sum of HTTP's counters" $sum "$(cat "$WORK/http_load.log")"
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
}

test_a_killed_node_and_a_restarted_one_lose_nothing() {
	form_under_load
	node_kill c
	wait_until 10 owns a c 0
	logged a 'the process of a member has ended' || fail "a has no proof of the end of c"
	cluster_start c "${COPIES[@]}"
	wait_until 40 are_well a b c
	node_stop b
	! logged b 'items are lost' || fail "b lost items"
	end_load
}

# The client's time-out is 5 s.
test_a_dead_host_fails_no_request() {
	form_under_load
	cable c control down
	cable c data down
	wait_until 15 owns a c 0
	end_load
}

test_a_rolling_restart_needs_no_failover_and_loses_nothing() {
	local node other
	copies_form a b c
	checked_load_start
	for node in a b c; do
		node_stop $node
		! logged $node 'handover_ms gives is over' || fail "$node has used up the time for its hand-over"
		cluster_start $node "${COPIES[@]}"
		wait_until 40 is_well $node
		for other in a b c; do
			expect_equal "failovers at $other" "$(counter $other failovers)" 0
		done
	done
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
}

# The node stays a living member all the time.
test_a_node_gets_its_share_back_when_its_data_cable_is_repaired() {
	copies_form a b c
	fill a 10
	cable c data down
	wait_until 15 owns a c 0
	check_items a 10
	cable c data up
	wait_until 40 are_well a b c
	has_share c || fail "c has not got its partitions back"
	check_items c 10
}

test_a_node_that_receives_nothing_takes_no_data_with_it() {
	copies_form a b c
	fill a 20
	fault c data-in on
	wait_until 15 eval 'owns a c 0 && has_copies a 2'
	kill_broken c data-in
	check_items a 20
}

owns_no_odd_partition() {
	ctl a partitions | awk -v node="$1" '$1 % 2 == 1 && $2 == node { found = 1 } END { exit found }'
}

# Its other worker keeps sending to the same workers of the backups.
test_a_deaf_worker_loses_its_partitions() {
	local hub=(in_net hub tc)
	cluster_net_create a b c
	cluster_found a "${COPIES[@]}" --set data.workers=1
	cluster_launch b "${COPIES[@]}" --set data.workers=1
	cluster_launch c "${COPIES[@]}" --set data.workers=2
	wait_until 40 are_well a b c
	! owns_no_odd_partition c || fail "the second worker of c has nothing to lose"
	fill a 20
	"${hub[@]}" qdisc add dev data-c root handle 1: htb
	"${hub[@]}" class add dev data-c parent 1: classid 1:1 htb rate 1mbit
	"${hub[@]}" qdisc add dev data-c parent 1:1 pfifo limit 0
	"${hub[@]}" filter add dev data-c parent 1: protocol ip u32 match ip dport 7701 0xffff flowid 1:1
	wait_until 20 eval 'owns_no_odd_partition c && has_copies a 2'
	node_kill c
	check_items a 20
}

test_one_of_two_nodes_keeps_all_until_the_operator_decides() {
	cluster_net_create a b
	cluster_found a "${COPIES[@]}"
	cluster_start b "${COPIES[@]}"
	wait_until 40 eval 'owns a b 32 && has_copies a 2'
	fill a 10
	node_kill b
	wait_until 20 cluster_value_is a node.serving False
	owns a b 32 || fail "a has taken over without a majority"
	wait_until 30 ctl a cluster remove b --is-off >/dev/null 2>&1
	wait_until 15 owns a a 64
	check_items a 10
}

test_two_nodes_and_a_witness_survive_a_cut_cable() {
	cluster_net_create a b w
	cluster_found a
	cluster_start b
	fill a 10
	wait_until 20 are_well a b
	expect_equal "exit code for 4 copies" "$(code_of ctl b cluster copies 4)" 2
	ctl b cluster copies 2
	expect_match "check" "$(ctl b cluster check)" 'two members cannot fail over'
	cluster_start w --set cluster.weight=0
	wait_until 30 are_well a b w
	cable a data down
	cable a control down
	wait_until 15 owns b b 64
	check_items b 10
	expect_match "check" "$(ctl b cluster check)" '64 partitions have fewer than 2 copies'
}

run_tests
