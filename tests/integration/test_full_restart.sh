#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What fitted before a restart fits afterwards, and a rolling restart can change the options that all members share.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

form() {
	PRODUCTION_PLAIN=1 PRODUCTION_DELAY_US=200 production_form "$@"
	store_sizes a
}

# fill_up COUNT SIZE: offers more items than fit, and notes how many the store has.
fill_up() {
	in_net a "$BUILD/godwit-bench" --server 10.77.0.1 --follow-map --load "$1" --value-size "$2" --duration 0 >"$WORK/output" 2>&1 || true
	ITEMS=$(ctl a --server 10.77.0.1 count)
	[ "$ITEMS" -gt 100 ] && [ "$ITEMS" -lt "$1" ] || fail "the store is not full with $ITEMS items: $(cat "$WORK/output")"
}

is_ready() {
	ctl "$1" health --ready >"$WORK/output" 2>&1
}

has_all_items() {
	[ "$(ctl a --server 10.77.0.1 count 2>/dev/null)" = "$ITEMS" ]
}

# return_whole NODE...
return_whole() {
	local node
	production_start "$@"
	for node in "$@"; do
		wait_until 90 is_ready "$node"
	done
	wait_until 10 has_copies a 2
	wait_until 10 has_all_items
	check_sizes a
}

crash_after_a_save() {
	local node
	for node in a b c; do
		ctl "$node" snapshot save >/dev/null
	done
	for node in a b c; do
		node_kill "$node"
	done
}

restart_in_every_way() {
	local node
	node_kill c
	return_whole c
	for node in a b; do
		node_stop "$node"
		return_whole "$node"
	done
	crash_after_a_save
	return_whole a b c
}

test_a_full_store_gets_all_its_copies_back() {
	form --set storage.memory=32M --set cluster.handover_ms=5000
	fill_up 60000 1000
	restart_in_every_way
}

# The rate makes the catch-up last for some seconds.
test_a_full_store_keeps_its_old_copies_through_a_restart() {
	local node
	form --set storage.memory=32M --set cluster.away_ms=5m --set migration.rate=64K
	fill_up 60000 1000
	for node in a b c; do
		node_stop "$node"
		! logged "$node" 'drops an old copy' || fail "the stop of $node has cost a last resort"
		return_whole "$node"
		! logged "$node" 'drops an old copy' || fail "the return of $node has cost a last resort"
	done
}

# The limit leaves items and index only storage.memory, so the index takes its memory from the items.
test_a_store_at_the_limit_of_its_process_gets_all_its_copies_back() {
	local limit
	form --set storage.memory=32M --set cluster.handover_ms=5000
	crash_after_a_save
	in_net a "$GODWITD" --config "$WORK/a/godwitd.yaml" "${PRODUCTION_OPTIONS[@]}" --set node.memory_max=32M >"$WORK/output" 2>&1 || true
	limit=$(($(grep -oP 'of which \K[0-9]+' "$WORK/output") + 32))M
	PRODUCTION_OPTIONS+=(--set node.memory_max="$limit")
	ITEMS=${#VALUE_SIZES[@]} return_whole a b c
	fill_up 3000 100000
	restart_in_every_way
}

is_a_or_b_ready() {
	is_ready a || is_ready b
}

# Two nodes have no room for all copies. Clients need one of them after a cold start, but an update must not go on.
test_without_room_only_the_first_node_is_ready() {
	form --set storage.memory=32M --set cluster.handover_ms=5000
	fill_up 3000 100000
	node_kill c
	wait_until 60 ctl a cluster remove c >/dev/null 2>&1
	ctl a snapshot save >/dev/null
	ctl b snapshot save >/dev/null
	node_kill a
	node_kill b
	production_start a b
	wait_until 60 is_a_or_b_ready
	wait_until 30 has_all_items
	node_kill b
	production_start b
	wait_until 60 waits_for_copies b
}

waits_for_copies() {
	! is_ready "$1" && grep -q 'still lack a copy' "$WORK/output"
}

passes_strictly() {
	ctl "$1" cluster check --strict --accept-mixed-settings >/dev/null
}

# roll ARGUMENT...: the rolling restart of docs/operations.md.
roll() {
	local node
	PRODUCTION_OPTIONS+=("$@")
	for node in a b c; do
		node_stop "$node"
		production_start "$node"
		wait_until 60 passes_strictly "$node"
		wait_until 30 logged "$node" 'node: settled'
	done
	check_sizes a
}

test_rolling_restarts_change_the_copies_and_the_mode() {
	form
	roll --set cluster.copies=3
	has_copies a 3 || fail "$(ctl a partitions)"
	roll --set cluster.copies=2 --set storage.mode=cache
	wait_until 20 has_copies a 2
}

run_tests
