#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The cluster looks after its voters: leaders die, nodes are replaced, proxies fail, and disks keep the votes.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"

# replace_leaders COUNT: kills the leader so often under load, and starts a node with a new name in its place.
replace_leaders() {
	local round node
	copies_form a b c
	checked_load_start 300
	for round in $(seq "$1"); do
		node=$(leader_at a)
		node_kill "$node"
		cluster_start "$node" "${COPIES[@]}" --set node.name="$node$round"
		wait_until 60 survive_a_failure a b c
	done
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed'
	expect_equal "era" "$(cluster_value a table.era)" 1
}

test_two_leaders_die_and_are_replaced_under_new_names() {
	replace_leaders 2
}

test_twenty_leaders_die_and_are_replaced_under_new_names() {
	replace_leaders 20
}

# The client's time-out is 5 s.
test_a_leader_that_is_cut_off_fails_no_request() {
	local leader node
	copies_form a b c
	checked_load_start 300
	leader=$(leader_at a)
	cable "$leader" control down
	cable "$leader" data down
	for node in a b c; do
		[ $node = "$leader" ] || wait_until 15 owns $node "$leader" 0
	done
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
	for node in a b c; do
		[ $node = "$leader" ] || ! logged $node 'stops serving\|serves nothing' || fail "$node has lost its lease"
	done
}

has_member() {
	[[ $(states_at "$1") == *"$2="* && $(states_at "$1") != *"$2=removed"* ]]
}

lacks_member() {
	! has_member "$@"
}

test_dead_proxies_stop_nothing_and_are_forgotten() {
	local node
	NODE_DEFAULTS+=(--set cluster.forget_ms=10000)
	cluster_net_create a p q
	cluster_found a
	for node in p q; do
		cluster_start $node --set cluster.votes=off --set cluster.weight=0
	done
	wait_until 30 are_well a p q
	fill p 20
	expect_equal "voters" "$(cluster_value a table.voters)" "['a']"
	node_kill p
	node_kill q
	wait_until 40 lacks_member a p
	wait_until 20 lacks_member a q
	check_items a 20
	! logged a 'stops serving' || fail "a has lost its lease"
	wait_until 10 is_well a
}

test_a_save_needs_no_snapshot_of_a_proxy() {
	cluster_net_create a b p
	HAS_DISKS=1 cluster_found a
	cluster_start p --set cluster.votes=off --set cluster.weight=0
	wait_until 30 are_well a p
	expect_equal "exit code beside a proxy" "$(code_of ctl a snapshot save)" 0
	cluster_start b
	wait_until 30 are_well a b
	expect_equal "exit code beside a member without a file" "$(code_of ctl a snapshot save)" 5
	expect_match "reason" "$(cat "$WORK/output")" 'b has not saved: set storage.snapshot'
}

# No snapshot is saved after the move, so only the votes know of it.
test_a_power_failure_forgets_no_move() {
	local node HAS_DISKS=1
	cluster_net_create a b c
	cluster_found a
	cluster_launch b
	cluster_launch c
	wait_until 30 are_well a b c
	ctl b migrate 0 b >/dev/null
	wait_until 10 owns a b 1
	kill -KILL "$(node_pid a)" "$(node_pid b)" "$(node_pid c)"
	for node in a b c; do
		node_reap $node
	done
	cluster_launch a
	cluster_launch c
	wait_until 30 cluster_value_is c node.serving True
	expect_equal "era" "$(cluster_value c table.era)" 1
	owns c b 1 || fail "the move is forgotten"
}

finds_unknown_owner() {
	ID=$(ctl a cluster check | sed -n 's/.*voters do not answer: \([0-9a-f]\{16\}\)\..*/\1/p')
	[ -n "$ID" ]
}

# The backup is older than member b, and the operator leaves the file of votes in place.
test_a_restore_goes_on_without_a_member_that_only_the_table_knows() {
	local HAS_DISKS=1
	cluster_net_create a b
	cluster_found a
	fill a 50
	ctl a snapshot save >/dev/null
	cp "$WORK/a.snapshot" "$WORK/backup"
	cluster_start b
	wait_until 30 are_well a b
	ctl b migrate 0 b >/dev/null
	wait_until 10 owns a b 1
	kill -KILL "$(node_pid a)" "$(node_pid b)"
	node_reap a
	node_reap b
	cp "$WORK/backup" "$WORK/a.snapshot"
	cluster_start a --set cluster.join=none
	wait_until 20 finds_unknown_owner
	ctl a cluster remove "$ID" --is-off >/dev/null
	wait_until 40 sees_all_served a
	check_items a 50
}

run_tests
