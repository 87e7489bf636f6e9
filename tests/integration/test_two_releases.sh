#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes of an earlier release, built from git, and of this one form a cluster, which uses what both know.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/migration_lib.sh
. "$(dirname "$0")/migration_lib.sh"

# use_release COMMIT: OLD_GODWITD is godwitd of that commit.
use_release() {
	git -C "$TOP" rev-parse -q --verify "$1^{commit}" >/dev/null 2>&1 || skip "this clone lacks commit $1: git fetch --unshallow"
	OLD_GODWITD=$BUILD/releases/$1/godwitd
	build_target "${OLD_GODWITD#"$TOP"/}"
}

client() { # NODE ARGUMENT...
	local node=$1
	shift
	in_net hub "$GODWITCTL" --server "$(data_address "$node")" "$@"
}

# launch_first NODE [ARGUMENT...]: cluster_launch() with the options that the first release has.
launch_first() {
	local node=$1 others
	shift
	others=$(for file in "$WORK"/*.number; do echo "10.88.0.$(cat "$file"):7800"; done | paste -sd ,)
	GODWITD=$OLD_GODWITD node_launch "$node" --set node.name="$node" --set cluster.name=test \
		--set cluster.listen="$(control_address "$node"):7800" --set cluster.key_file="$WORK/key" \
		--set cluster.join="$others" --set cluster.probe_ms=250 --set data.port.kind=af_packet --set data.port.device=data \
		--set data.address="$(data_address "$node")/24" --set cluster.auto_rebalance=off "$@"
}

http() { # NODE PATH CURL-ARGUMENT...
	local node=$1 path=$2
	shift 2
	in_net "$node" curl -s -m 20 "$@" "http://127.0.0.1:7780/v1/$path"
}

owns_some() {
	partitions_at b | grep -q " $1 .* owned"
}

test_features_appear_with_the_last_upgrade() {
	OLD_GODWITD=${GODWIT_FIRST_RELEASE:-}
	[ -n "$OLD_GODWITD" ] || use_release 4939ce4
	cluster_net_create a b c
	launch_first a --set cluster.bootstrap=on --set cluster.join=none
	wait_until $READY_S_MAX node_is_ready a
	wait_until 10 logged a 'cluster: member '
	cluster_start b
	client a set key old >/dev/null
	client b set other new >/dev/null
	expect_equal "key by the new node" "$(client b get key)" old
	expect_equal "key by the old node" "$(client a get other)" new
	expect_match "flush" "$(client b flush 2>&1)" "a member has an older release"
	expect_match "flush by HTTP" "$(http b flush -H 'Content-Type: application/json' -d '{}')" "nothing was deleted"
	expect_match "client flags by HTTP" "$(http b items/key -X PUT -H 'Godwit-Flags: 7' -d new)" "does not know client flags"
	expect_equal "key by HTTP" "$(http b items/key)" old
	ctl b rebalance >/dev/null
	wait_until 30 owns_some b
	expect_equal "key after the move" "$(client b get key)" old
	node_signal a KILL
	node_end a
	cluster_start a
	wait_until 30 client b flush
	expect_equal "exit code for a key after the flush" "$(code_of client b exists other)" 1
	launch_first c
	wait_until 30 logged c 'older release, which lacks features'
	wait_until 10 refused_at a
}

refused_at() {
	ctl "$1" cluster check 2>&1 | grep -q 'c cannot join this cluster'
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

# rolling_upgrade COPIES [ARGUMENT...]: c, b and a in turn, which then get the arguments.
# While a is old, a partition goes from it to the newest node and back.
rolling_upgrade() {
	local node
	use_release 772d6b6
	COPIES+=(--set cluster.copies="$1")
	GODWITD=$OLD_GODWITD copies_form a b c
	checked_load_start 3000
	for node in c b a; do
		[ "/proc/$(node_pid $node)/exe" -ef "$OLD_GODWITD" ] || fail "$node does not run the old release"
		node_stop $node
		! logged $node 'items are lost' || fail "$node lost items"
		cluster_start $node "${COPIES[@]}" "${@:2}"
		wait_until 40 has_share $node
		wait_until 40 are_well a b c
		[ $node != a ] || break
		move_first a
		move_first $node
		move_first a
	done
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
}

# Old nodes refuse the bus channels of further threads.
test_a_rolling_upgrade_with_one_copy_loses_nothing() {
	rolling_upgrade 1 --set migration.threads=2
}

test_a_rolling_upgrade_with_two_copies_loses_nothing() {
	rolling_upgrade 2
}

run_tests
