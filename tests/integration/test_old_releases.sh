#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A node of this release and one of a release before the last one refuse each other, and say how to upgrade.
# The old nodes run 0.6.0, which test_full_upgrade.sh builds anyway. tests/simulation/test_old_release.c has the cases with three releases.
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

RELEASE=127c450c

test_a_node_of_an_old_release_cannot_join() {
	use_release $RELEASE
	cluster_net_create a b
	cluster_found a
	GODWITD=$OLD_GODWITD cluster_launch b
	exits_with_advice b "b $TOO_OLD"
	expect_match "check" "$(ctl a cluster check 2>&1)" "b cannot join this cluster: b $TOO_OLD"
	expect_equal "members" "$(states_at a)" "a=alive "
}

# The node exits when it joins through a, and when it continues the cluster of its snapshot.
test_a_node_that_skips_a_release_exits_and_can_go_back() {
	local seed
	form_old
	node_stop c
	for seed in "$(control_address a):7800" none; do
		cluster_launch c "${COPIES[@]}" --set cluster.join="$seed"
		exits_with_advice c "$TOO_OLD"
		! logged c 'serves its partitions' || fail "c has served"
	done
	GODWITD=$OLD_GODWITD cluster_start c "${COPIES[@]}"
	wait_until 40 are_well a b c
	check_items a 200
}

run_tests
