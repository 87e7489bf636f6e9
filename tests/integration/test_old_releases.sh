#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes of this release meet nodes of the releases before the last one: 772d6b6 is 0.1.0, 8c8ce17f is 0.2.0, d8efbfc8 is 0.3.0,
# 73f9f0b0 is 0.4.0, and 75986da8 is 0.5.0.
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

FIRST_ADVICE='runs release 0.1.0, .* upgrade every node to 0.2.0'
LATE_ADVICE='runs release 0.5.0 or older, and all members run 0.6.0 or later: start it with their release'

# cannot_join COMMIT
cannot_join() {
	use_release "$1"
	cluster_net_create a b
	cluster_found a
	GODWITD=$OLD_GODWITD cluster_launch b
	exits_with_advice b "$LATE_ADVICE"
	expect_match "check" "$(ctl a cluster check 2>&1)" "b cannot join this cluster: b $LATE_ADVICE"
	expect_equal "members" "$(states_at a)" "a=alive "
}

test_a_node_of_the_first_release_cannot_join() {
	cannot_join 772d6b6
}

# is_not_joined COMMIT REGEX
is_not_joined() {
	use_release "$1"
	cluster_net_create a b
	GODWITD=$OLD_GODWITD cluster_found a
	cluster_launch b --set cluster.bootstrap=on
	exits_with_advice b "$2"
	expect_equal "members" "$(states_at a)" "a=alive "
}

test_a_node_does_not_join_a_cluster_of_the_first_release() {
	is_not_joined 772d6b6 "$FIRST_ADVICE"
}

# ---- running members of 0.2.0 ----

SECOND_ADVICE='runs release 0.2.0, .* upgrade every node to 0.3.0'

test_a_node_of_the_second_release_cannot_join() {
	cannot_join 8c8ce17f
}

test_a_node_with_a_long_name_is_told_of_the_second_release() {
	use_release 8c8ce17f
	cluster_net_create a b
	GODWITD=$OLD_GODWITD cluster_found a
	cluster_launch b --set node.name="$(printf 'b%031d' 0)" --set cluster.bootstrap=on
	exits_with_advice b "$SECOND_ADVICE"
	expect_equal "members" "$(states_at a)" "a=alive "
}

# is_refused_twice NODE REGEX: it exits when it joins through a, and when it continues the cluster of its snapshot.
is_refused_twice() {
	local seed
	for seed in "$(control_address a):7800" none; do
		cluster_launch "$1" "${COPIES[@]}" --set cluster.join="$seed"
		exits_with_advice "$1" "$2"
		! logged "$1" 'serves its partitions' || fail "$1 has served"
	done
}

test_a_node_that_skips_a_release_exits_and_can_go_back() {
	form_old
	node_stop c
	is_refused_twice c "$SECOND_ADVICE"
	GODWITD=$OLD_GODWITD cluster_start c "${COPIES[@]}"
	wait_until 40 are_well a b c
	check_items a 200
}

# ---- running members of 0.3.0 ----

test_a_node_of_the_third_release_cannot_join() {
	cannot_join d8efbfc8
}

# ---- running members of 0.4.0 ----

FOURTH_ADVICE='runs release 0.4.0, .* upgrade every node to 0.5.0'

test_a_node_of_the_fourth_release_cannot_join() {
	cannot_join 73f9f0b0
}

test_a_node_does_not_join_a_cluster_of_the_fourth_release() {
	is_not_joined 73f9f0b0 "$FOURTH_ADVICE"
}

# ---- running members of 0.5.0 ----

FIFTH_ADVICE='runs release 0.5.0, .* upgrade every node to 0.6.0'

test_a_node_of_the_fifth_release_cannot_join() {
	cannot_join 75986da8
}

test_a_node_does_not_join_a_cluster_of_the_fifth_release() {
	is_not_joined 75986da8 "$FIFTH_ADVICE"
}

# restart_with PROGRAM NODE...
restart_with() {
	local node
	for node in "${@:2}"; do
		node_stop "$node"
		GODWITD=$1 cluster_start "$node" "${COPIES[@]}"
		wait_until 40 are_well a b c
	done
}

# Node a admits c once it runs 0.6.0, so c has to find out by itself that b is too old.
test_the_fifth_release_is_refused_until_all_members_run_the_sixth() {
	RELEASE=75986da8 form_old
	use_release 127c450c
	node_stop a
	cluster_launch a "${COPIES[@]}"
	exits_with_advice a "$FIFTH_ADVICE"
	GODWITD=$OLD_GODWITD cluster_start a "${COPIES[@]}"
	wait_until 40 are_well a b c
	node_stop c
	is_refused_twice c "b $FIFTH_ADVICE"
	HAS_DISKS='' cluster_launch c "${COPIES[@]}" --set cluster.join="$(control_address a):7800"
	exits_with_advice c "b $FIFTH_ADVICE"
	check_items a 200
	GODWITD=$OLD_GODWITD cluster_start c "${COPIES[@]}"
	wait_until 40 are_well a b c
	restart_with "$OLD_GODWITD" b
	restart_with "$GODWITD" c
	check_items c 200
}

run_tests
