# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# These functions run nodes of earlier releases, which are built from git. They need copies_lib.sh and migration_lib.sh.

# shellcheck disable=SC2034 # for the tests
LAST_RELEASE=$(sed -n 's/^RELEASE_COMMIT := //p' "$TOP/scripts/targets.mk")

# use_release COMMIT: OLD_GODWITD is godwitd of that commit.
use_release() {
	[ "${SELECT:-}" != quick ] || fail "make test builds no earlier release: add this case to tests/integration/slow_cases"
	git -C "$TOP" rev-parse -q --verify "$1^{commit}" >/dev/null 2>&1 || skip "this clone lacks commit $1: git fetch --unshallow"
	OLD_GODWITD=$BUILD/releases/$1/godwitd
	build_target "${OLD_GODWITD#"$TOP"/}"
}

# owns_first AT NODE: whether NODE owns partition 0, as AT sees it.
owns_first() {
	ctl "$1" -o json partitions | fields partition owner state | grep -qx "0 $2 owned"
}

# move_first NODE: moves partition 0 there, unless it is there.
move_first() {
	local node
	owns_first "$1" "$1" || move 0 "$1"
	for node in a b c; do
		wait_until 30 owns_first $node "$1"
	done
	wait_until 40 are_well a b c
}

stop_at_once() {
	local node
	kill -TERM "$(node_pid a)" "$(node_pid b)" "$(node_pid c)"
	for node in a b c; do
		node_end $node
		expect_equal "exit code of $node" "$NODE_CODE" 0
	done
}

# ---- releases before the last one ----

# shellcheck disable=SC2034 # for the tests
TOO_OLD='runs a release before 0.7.0: upgrade every node to 0.7.0 first'

# exits_with_advice NODE REGEX
exits_with_advice() {
	node_end "$1"
	[ "$NODE_CODE" != 0 ] || fail "$1 has exited with code 0"
	logged "$1" "$2" || fail "$1 does not say how to upgrade"
}

# form_old: a, b and c run 0.2.0, or the commit $RELEASE, with two copies and snapshots, and have 200 items.
form_old() {
	# shellcheck disable=SC2034 # for verdict: these releases do not tell their ports
	local EXPECTED_ADVICE='are not known'
	use_release "${RELEASE:-8c8ce17f}"
	# shellcheck disable=SC2034 # for cluster_launch
	HAS_DISKS=1
	GODWITD=$OLD_GODWITD copies_form a b c
	fill a 200
}

# form_unswitched: the same, but a and b run 0.3.0. They cannot switch to the table beside c.
form_unswitched() {
	# shellcheck disable=SC2034 # as in form_old
	local node EXPECTED_ADVICE='are not known'
	form_old
	use_release d8efbfc8
	for node in a b; do
		node_stop $node
		GODWITD=$OLD_GODWITD cluster_start $node "${COPIES[@]}"
		wait_until 40 are_well a b c
	done
}
