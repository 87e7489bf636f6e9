#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes of this release meet nodes and snapshots of the releases before the last one: 772d6b6 is 0.1.0, and 8c8ce17f is 0.2.0.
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

UPGRADE_ADVICE='runs release 0.1.0, .* upgrade every node to 0.2.0'

# exits_with_advice NODE
exits_with_advice() {
	node_end "$1"
	[ "$NODE_CODE" != 0 ] || fail "$1 has exited with code 0"
	logged "$1" "$UPGRADE_ADVICE" || fail "$1 does not say how to upgrade"
}

test_a_node_of_the_first_release_cannot_join() {
	use_release 772d6b6
	cluster_net_create a b
	cluster_found a
	GODWITD=$OLD_GODWITD cluster_launch b
	exits_with_advice b
	expect_match "check" "$(ctl a cluster check 2>&1)" "b cannot join this cluster: b $UPGRADE_ADVICE"
	expect_equal "members" "$(states_at a)" "a=alive "
}

test_a_node_does_not_join_a_cluster_of_the_first_release() {
	use_release 772d6b6
	cluster_net_create a b
	GODWITD=$OLD_GODWITD cluster_found a
	cluster_launch b --set cluster.bootstrap=on
	exits_with_advice b
	expect_equal "members" "$(states_at a)" "a=alive "
}

# ---- running members of 0.2.0 ----

SECOND_ADVICE='runs release 0.2.0, .* upgrade every node to 0.3.0'
SWITCH_ADVICE='has not finished the upgrade from release 0.2.0: run 0.3.0'

test_a_node_of_the_second_release_cannot_join() {
	use_release 8c8ce17f
	cluster_net_create a b
	cluster_found a
	GODWITD=$OLD_GODWITD cluster_launch b
	UPGRADE_ADVICE=$SECOND_ADVICE exits_with_advice b
	expect_equal "members" "$(states_at a)" "a=alive "
}

test_a_node_with_a_long_name_is_told_of_the_second_release() {
	use_release 8c8ce17f
	cluster_net_create a b
	GODWITD=$OLD_GODWITD cluster_found a
	cluster_launch b --set node.name="$(printf 'b%031d' 0)" --set cluster.bootstrap=on
	UPGRADE_ADVICE=$SECOND_ADVICE exits_with_advice b
	expect_equal "members" "$(states_at a)" "a=alive "
}

# form_old: a, b and c run 0.2.0 with two copies and snapshots, and have 200 items.
form_old() {
	use_release 8c8ce17f
	# shellcheck disable=SC2034 # for cluster_launch
	HAS_DISKS=1
	GODWITD=$OLD_GODWITD copies_form a b c
	fill a 200
}

# is_refused_twice NODE: it exits when it joins through a, and when it continues the cluster of its snapshot.
is_refused_twice() {
	local seed
	for seed in "$(control_address a):7800" none; do
		cluster_launch "$1" "${COPIES[@]}" --set cluster.join="$seed"
		exits_with_advice "$1"
	done
}

test_a_node_that_skips_a_release_exits_and_can_go_back() {
	form_old
	node_stop c
	UPGRADE_ADVICE=$SECOND_ADVICE is_refused_twice c
	GODWITD=$OLD_GODWITD cluster_start c "${COPIES[@]}"
	wait_until 40 are_well a b c
	check_items a 200
}

# form_unswitched: the same, but a and b run 0.3.0. They cannot switch to the table beside c.
form_unswitched() {
	local node
	form_old
	use_release d8efbfc8
	for node in a b; do
		node_stop $node
		GODWITD=$OLD_GODWITD cluster_start $node "${COPIES[@]}"
		wait_until 40 are_well a b c
	done
}

test_a_cluster_that_has_not_switched_is_refused_until_it_has() {
	form_unswitched
	node_stop c
	UPGRADE_ADVICE=$SWITCH_ADVICE is_refused_twice c
	wait_until 10 sees_states a "a=alive b=alive c=left "
	check_items a 200
	GODWITD=$OLD_GODWITD cluster_start c "${COPIES[@]}"
	wait_until 60 survive_a_failure a b c
	wait_until 60 cluster_value_is c table.era 1
	node_stop c
	cluster_start c "${COPIES[@]}"
	wait_until 40 are_well a b c
	check_items c 200
}

# ---- snapshots of 0.2.0 ----

stop_all() {
	local node
	kill -TERM "$(node_pid a)" "$(node_pid b)" "$(node_pid c)"
	for node in a b c; do
		node_end $node
	done
}

# counts_items NODE COUNT
counts_items() {
	[ "$(ctl "$1" count 2>/dev/null)" = "$2" ]
}

# sees_dead AT NODE
sees_dead() {
	[[ $(states_at "$1") == *"$2=dead"* ]]
}

start_new() {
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
	stop_all
	start_new a b c
	wait_until 60 are_well a b c
	has_copies a 3 || fail "the operator's number of copies is forgotten"
	check_items b 200
}

# At first only b gets this release. It is refused, and a must go on waiting for its snapshot.
test_a_stopped_cluster_that_has_not_switched_opens_whole() {
	form_unswitched
	stop_all
	GODWITD=$OLD_GODWITD cluster_start a "${COPIES[@]}" --set cluster.join=none
	start_new b
	UPGRADE_ADVICE=$SWITCH_ADVICE exits_with_advice b
	wait_until 60 sees_dead a b
	node_stop a
	start_new a b c
	wait_until 60 are_well a b c
	check_items c 200
}

test_a_member_that_was_stopped_first_need_not_return() {
	local node
	form_old
	for node in c b a; do
		node_stop $node
	done
	start_new a b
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
	start_new a b
	wait_until 60 sees_states b "a=alive b=alive c=dead "
	expect_match "check" "$(verdict b)" 'cluster remove c --is-off.*snapshots of an earlier release'
	ctl b cluster remove c --is-off >/dev/null
	wait_until 60 sees_all_served a
	wait_until 10 counts_items a $((200 - lacking))
	expect_match "check" "$(verdict a)" 'may have lost items.* Some were taken empty'
	item a import <"$WORK/c.jsonl" >/dev/null 2>&1
	check_items a 200
}

run_tests
