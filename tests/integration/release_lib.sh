# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# These functions run nodes of earlier releases, which are built from git. They need copies_lib.sh and migration_lib.sh.

# shellcheck disable=SC2034 # for the tests
LAST_RELEASE=$(sed -n 's/^RELEASE_COMMIT := //p' "$TOP/scripts/targets.mk")

# use_release COMMIT: OLD_GODWITD is godwitd of that commit.
use_release() {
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
