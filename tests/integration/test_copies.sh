#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes die, and the backups of their partitions take over.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"

test_a_killed_node_and_a_restarted_one_lose_nothing() {
	local counting
	COPIES+=(--set data.workers=2 --set memcached.listen=127.0.0.1:11211)
	copies_form a b c
	expect_match "partitions" "$(ctl a partitions | sed -n 2p)" ' owned +2/2 +[abc]$'
	checked_load_start 3000
	ip netns exec "$(net_name a)" python3 "$TOP/tests/integration/memcached_counting.py" 127.0.0.1 >"$WORK/counting.log" 2>&1 &
	counting=$!
	echo $counting >>"$WORK/pids"
	wait_until 20 test -s "$WORK/counting.log"
	wait_until 30 are_well a b c
	node_kill c
	wait_until 10 owns a c 0
	logged a 'the process of a member has ended' || fail "a has no proof of the end of c"
	cluster_start c "${COPIES[@]}"
	wait_until 40 are_well a b c
	node_stop b
	! logged b 'items are lost' || fail "b lost items"
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
	kill $counting || true
	wait $counting || fail "memcached's client: $(cat "$WORK/counting.log")"
	sed -i "/^$counting\$/d" "$WORK/pids"
}

test_a_rolling_restart_takes_seconds_and_loses_nothing() {
	local node since
	copies_form a b c
	checked_load_start
	since=$SECONDS
	for node in a b c; do
		node_stop $node
		cluster_start $node "${COPIES[@]}"
		wait_until 40 is_well $node
	done
	echo "# $((SECONDS - since)) s for three nodes"
	expect_in_time "for three nodes" 30 $since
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
