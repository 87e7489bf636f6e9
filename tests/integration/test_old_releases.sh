#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes of this release meet nodes of the releases before the last one: 772d6b6 is 0.1.0, and 8c8ce17f is 0.2.0.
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

# Node c is upgraded too early: once it joins through b, and once it continues the cluster of its snapshot. Then it goes back.
test_a_node_exits_while_any_member_runs_the_first_release() {
	local first seed saving=(--set storage.snapshot="$WORK/snapshot")
	use_release 772d6b6
	first=$OLD_GODWITD
	use_release 8c8ce17f
	cluster_net_create a b c
	GODWITD=$first cluster_found a
	GODWITD=$OLD_GODWITD cluster_start b
	GODWITD=$OLD_GODWITD cluster_start c "${saving[@]}"
	wait_until 30 are_well a b c
	fill a 200
	move_first c
	node_stop c
	for seed in "$(control_address b):7800" none; do
		cluster_launch c "${saving[@]}" --set cluster.join="$seed"
		exits_with_advice c
	done
	GODWITD=$OLD_GODWITD cluster_start c "${saving[@]}"
	wait_until 30 are_well a b c
	check_items a 200
}

test_a_long_name_is_refused_beside_the_second_release() {
	local node
	use_release 8c8ce17f
	cluster_net_create a b c
	GODWITD=$OLD_GODWITD cluster_found a
	cluster_start b
	wait_until 30 sees_states b "a=alive b=alive "
	for node in a b; do
		cluster_launch c --set node.name="$(printf 'c%031d' 0)" --set cluster.join="$(control_address $node):7800" --set cluster.bootstrap=on
		node_end c
		expect_equal "exit code with the seed $node" "$NODE_CODE" 1
		logged c 'a runs release 0.2.0, which allows only 31 characters in node.name' || fail "c does not say why $node refuses it"
	done
	expect_equal "members" "$(states_at a)" "a=alive b=alive "
}

run_tests
