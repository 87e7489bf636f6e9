#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Clusters start from snapshots that real nodes of 0.2.0 and 0.3.0 have saved. Most of these files have no table.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/migration_lib.sh
. "$(dirname "$0")/migration_lib.sh"
# shellcheck source=tests/integration/release_lib.sh
. "$(dirname "$0")/release_lib.sh"

# counts_items NODE COUNT
counts_items() {
	[ "$(ctl "$1" count 2>/dev/null)" = "$2" ]
}

# sees_dead AT NODE
sees_dead() {
	[[ $(states_at "$1") == *"$2=dead"* ]]
}

launch_all() {
	local node
	for node in "$@"; do
		cluster_launch "$node" "${COPIES[@]}"
	done
}

test_a_stopped_cluster_keeps_its_items_and_its_number_of_copies() {
	local node
	form_old
	ctl a cluster copies 3 >/dev/null
	for node in a b c; do
		wait_until 40 has_copies $node 3
	done
	stop_at_once
	launch_all a b c
	wait_until 60 are_well a b c
	has_copies a 3 || fail "the operator's number of copies is forgotten"
	check_items b 200
}

# Afterwards each file lists all members as alive. After a stop, it lists those as left whose good-bye came before the save.
save_and_kill_all() {
	local node
	for node in a b c; do
		wait_until 10 ctl $node snapshot save >/dev/null 2>&1
	done
	kill -KILL "$(node_pid a)" "$(node_pid b)" "$(node_pid c)"
	for node in a b c; do
		node_reap $node
	done
}

test_a_stopped_cluster_that_has_not_switched_opens_whole() {
	form_unswitched
	stop_at_once
	launch_all a b c
	wait_until 60 are_well a b c
	check_items c 200
}

# At first only b gets this release. It is refused, and a must go on waiting for its snapshot.
test_a_refused_member_is_still_awaited() {
	form_unswitched
	save_and_kill_all
	GODWITD=$OLD_GODWITD cluster_start a "${COPIES[@]}" --set cluster.join=none
	launch_all b
	exits_with_advice b "$TOO_OLD"
	wait_until 60 sees_dead a b
	node_stop a
	launch_all a b c
	accept_loss a 'Taken from a snapshot that may lack writes'
	wait_until 60 are_well a b c
	check_items c 200
}

# After a clean stop, a's file may list b as left. In either case the cluster must open whole, and report no loss.
test_a_refusal_after_a_clean_stop_loses_nothing() {
	form_unswitched
	stop_at_once
	GODWITD=$OLD_GODWITD cluster_start a "${COPIES[@]}" --set cluster.join=none
	launch_all b
	exits_with_advice b "$TOO_OLD"
	wait_until 60 eval '[[ $(states_at a) =~ b=(dead|left) ]]'
	node_stop a
	launch_all a b c
	wait_until 60 are_well a b c
	check_items c 200
}

# The files say that c runs 0.3.0, which must not hold the others up for good.
test_a_majority_starts_from_files_of_the_third_release() {
	RELEASE=d8efbfc8 form_old
	save_and_kill_all
	launch_all a b
	wait_until 60 logged a 'reached a majority of the voters'
	launch_all c
	wait_until 60 counts_items b 200
	check_items b 200
}

test_a_member_that_was_stopped_first_need_not_return() {
	local node
	form_old
	for node in c b a; do
		node_stop $node
	done
	launch_all a b
	wait_until 60 counts_items b 200
	check_items b 200
	[[ $(verdict b) != *lost* ]] || fail "a loss is reported"
}

test_a_member_that_never_returns_is_named_and_can_be_removed() {
	local node lacking
	form_old
	for node in a b c; do
		wait_until 10 ctl $node snapshot save >/dev/null 2>&1
	done
	kill -KILL "$(node_pid a)" "$(node_pid b)" "$(node_pid c)"
	for node in a b c; do
		node_reap $node
	done
	"$GODWITCTL" snapshot export "$WORK/c.snapshot" >"$WORK/c.jsonl" 2>/dev/null
	lacking=$(wc -l <"$WORK/c.jsonl")
	launch_all a b
	wait_until 60 sees_states b "a=alive b=alive c=dead "
	expect_match "check" "$(verdict b)" 'snapshots of an earlier release.*cluster remove c --is-off'
	ctl b cluster remove c --is-off >/dev/null
	wait_until 60 sees_all_served a
	wait_until 10 counts_items a $((200 - lacking))
	expect_match "check" "$(verdict a)" 'may have lost items.* Some were taken empty'
	item a import <"$WORK/c.jsonl" >/dev/null 2>&1
	check_items a 200
}

# Release 0.2.0 ignores the files of votes, so these have older owners and epochs than its snapshots.
test_a_second_upgrade_after_going_back_keeps_all_items() {
	form_old
	stop_at_once
	launch_all a b c
	wait_until 60 are_well a b c
	stop_at_once
	GODWITD=$OLD_GODWITD launch_all a b c
	EXPECTED_ADVICE='are not known' wait_until 60 are_well a b c
	item a set later value >/dev/null
	stop_at_once
	launch_all a b c
	wait_until 60 are_well a b c
	wait_until 10 counts_items b 201
	logged a 'discards the file of its votes' || fail "the log does not say that the votes are discarded"
}

run_tests
