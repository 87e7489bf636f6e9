#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A store of an earlier release is full, and is upgraded under the same limit.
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
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"
# shellcheck source=tests/integration/group_lib.sh
. "$(dirname "$0")/group_lib.sh"
# shellcheck source=tests/integration/limit_lib.sh
. "$(dirname "$0")/limit_lib.sh"

PRODUCTION_PLAIN=1

# least_limit ARGUMENT...: prints the MiB with which items and index of the old release share just storage.memory.
least_limit() {
	in_net a "$OLD_GODWITD" --check-config "$@" --set node.memory_max=20M 2>&1 | grep -oP 'at least \K[0-9]+' || true
}

# fill_until_refused SERVER
fill_until_refused() {
	! in_net a "$BUILD/godwit-bench" --server "$1" --load 3M --value-size 8 --ttl 24h --ops 32 --duration 0 >"$WORK/output" 2>&1 ||
		fail "the store has refused nothing"
	expect_match "refusal" "$(cat "$WORK/output")" no_space
}

# expect_peak_within NODE MIB
expect_peak_within() {
	expect_at_most "KiB that $1 has had resident" "$(awk '/^VmHWM/ { print $2 }' "/proc/$(node_pid "$1")/status")" $(($2 * 1024))
}

# upgrade_full_store COMMIT COUNT: that release holds at least so many items.
upgrade_full_store() {
	local items limit options=(--set data.port.kind=socket --set data.address=127.0.0.1/8 --set data.workers=1
		--set storage.huge_pages=off --set storage.memory=70M --set storage.snapshot="$WORK/items")
	skip_when_sanitized
	use_release "$1"
	net_create a
	limit=$(least_limit "${options[@]}")
	GODWITD=$OLD_GODWITD node_start a "${options[@]}" --set node.memory_max="$limit"M
	fill_until_refused 127.0.0.1
	items=$(ctl a count)
	expect_at_most "items of a full store" "$2" "$items"
	node_stop a
	for _ in first second; do
		node_start a "${options[@]}" --set node.memory_max="$limit"M
		expect_equal "items" "$(ctl a count)" "$items"
		expect_peak_within a "$limit"
		node_stop a
	done
}

test_a_full_single_store_opens_whole() {
	upgrade_full_store "$LAST_RELEASE" 900000
}

# At this size 0.6.0 holds more items than later releases admit: its one table of 2^20 places and its memory are full at the same time.
test_a_fuller_store_of_0_6_0_opens_whole() {
	upgrade_full_store 127c450c 960000
}

# That release lets a store fill its container, far beyond what this one would accept.
test_a_store_that_nearly_fills_its_container_opens_whole() {
	local items options=(--set storage.memory=160M)
	use_release "$LAST_RELEASE"
	limited_prepare 320
	GODWITD=$OLD_GODWITD limited_start "${options[@]}"
	keys fill 1000 10000
	expect_equal "counters" "$(flood 4M)" refused
	items=$(ctl a count)
	echo "# $items items, $(resident_mib) MiB resident"
	expect_at_most "resident MiB" 270 "$(resident_mib)"
	node_stop a
	for _ in first second; do
		limited_start "${options[@]}"
		expect_equal "items" "$(ctl a count)" "$items"
		keys overwrite
		keys fill 4000
		expect_at_most "new keys" "$KEYS" 100
		keys verify
		items=$(ctl a count)
		node_stop a
	done
}

# upgrade_full_cluster [ARGUMENT...]: a node of the last release that stops waits in vain for room at the others, for as long as
# cluster.handover_ms allows.
upgrade_full_cluster() {
	local items limit node
	skip_when_sanitized
	use_release "$LAST_RELEASE"
	production_prepare --set storage.memory=70M --set storage.huge_pages=off --set cluster.handover_ms=5000 "$@"
	limit=$(least_limit --config "$WORK/a/godwitd.yaml" "${PRODUCTION_OPTIONS[@]}")
	PRODUCTION_OPTIONS+=(--set node.memory_max="$limit"M)
	GODWITD=$OLD_GODWITD production_start a b c
	wait_until 60 are_well a b c
	fill_until_refused 10.77.0.1
	items=$(ctl a count)
	expect_at_most "items of a full cluster" 1200000 "$items"
	for node in c b a; do
		node_stop $node
		! logged $node 'items are lost' || fail "$node lost items"
		production_start $node
		wait_until 90 has_share $node
		wait_until 90 has_copies $node 2
		expect_equal "items after the upgrade of $node" "$(ctl $node count)" "$items"
		expect_peak_within $node "$limit"
	done
}

test_a_full_cluster_upgrades_node_by_node() {
	upgrade_full_cluster --set data.workers=1
}

# A restarted node has nothing, and gets all its copies from the others.
test_a_full_cluster_without_snapshots_upgrades_node_by_node() {
	upgrade_full_cluster --set data.workers=1 --set storage.snapshot=none
}

run_tests
