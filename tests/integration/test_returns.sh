#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Measures what it costs when nodes of the cluster of docs/production.md go away and return. The store has RETURN_ITEMS items of 116 bytes,
# and a hundredth of them is overwritten during each absence. A client checks every answer meanwhile.
#
# Each figure is printed with its limit. The limits for bytes are those of two million items, scaled to the number at hand.
# shellcheck source=tests/integration/traffic_lib.sh
. "$(dirname "$0")/traffic_lib.sh"
# shellcheck source=tests/integration/release_lib.sh
. "$(dirname "$0")/release_lib.sh"

ITEMS=${RETURN_ITEMS:-200000}
READY_S_MAX=300
END_S_MAX=300

# store_items COUNT [ARGUMENT...]
store_items() {
	generate --load "$1" --value-size 100 --ops 8 --outstanding 64 --repeat-after 20ms --timeout 10s --duration 0 "${@:2}" >"$WORK/output" 2>&1
}

form_store() {
	production_form --set storage.memory=$((ITEMS * 180 / 2 ** 20 + 192))M --set node.memory_max=$((ITEMS * 280 / 2 ** 20 + 1472))M "$@"
	store_items "$ITEMS"
	begin_counting
}

# Gossip's datagrams follow the time and not the items, so only TCP counts.
begin_counting() {
	LOAD_RATE=150 checked_load_start 100
	ctl a snapshot save >"$WORK/output" 2>&1
	await_saves 60 a b c
	meter_bus match ip protocol 6 0xff
	WRITTEN=$(written_bytes) PLACES=$(places)
}

# Prints a line for each partition, with its holders in the order of their names, and its owner.
places() {
	ctl a -o json partitions | python3 -c 'import json, sys
for it in json.load(sys.stdin)["partitions"]: print("+".join(sorted([it["owner"], *it["backups"]])), it["owner"])'
}

# Every copy is where it was. One of three nodes owns a partition more than the others, and that one may have changed places with its replica.
is_at_home() {
	paste <(echo "$PLACES") <(places 2>/dev/null) | awk '$1 != $3 { moved++ } $2 != $4 { swapped++ } END { exit moved || swapped > 1 }' ||
		{ sleep 0.5 && false; }
}

await_return() {
	wait_until 300 is_at_home
	await_check 300 a b c
	PLACES=$(places)
}

# expect_figure WHAT VALUE LIMIT: both are expressions for awk.
expect_figure() {
	awk "BEGIN { printf \"# %s: %.2f, at most %.2f\n\", \"$1\", $2, $3; exit (($2) > ($3)) }" || fail "$1 is over its limit"
}

# expect_mib WHAT BYTES LIMIT: the limit is in MiB for two million items.
expect_mib() {
	expect_figure "$1" "$2 / 2^20" "$3 * $ITEMS / 2000000"
}

# expect_sent WHAT LIMIT: likewise for the bus. Of the limit, 5 MiB do not shrink with the items, because they are for the messages about 256 partitions.
expect_sent() {
	expect_figure "$1, MiB sent" "$(bus_bytes) / 2^20" "5 + ($2 - 5) * $ITEMS / 2000000"
}

expect_no_failed_request() {
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
}

# The checked load has up to 3,000 keys of its own, which begin with "key".
expect_all_items() {
	expect_equal "items" "$(($(item a count) - $(item a count key)))" "$ITEMS"
}

restart_in_turn() {
	local node
	for node in a:b b:c c:a; do
		node_stop "${node%:*}"
		store_items $((ITEMS / 100)) --server "$(data_address "${node#*:}")"
		production_start "${node%:*}"
		await_return
	done
	expect_no_failed_request
	expect_all_items
}

test_a_rolling_restart_of_awaited_nodes() {
	form_store --set cluster.away_ms=5m
	restart_in_turn
	expect_sent "rolling restart" 30
	await_saves 60 a b c
	expect_mib "rolling restart, MiB written" $(($(written_bytes) - WRITTEN)) 660
}

test_a_rolling_restart_with_the_defaults() {
	form_store
	restart_in_turn
	expect_sent "rolling restart with defaults" 600
	await_saves 60 a b c
	expect_mib "rolling restart with defaults, MiB written" $(($(written_bytes) - WRITTEN)) 660
}

test_a_restart_sends_no_large_value_again() {
	local held
	production_form --set cluster.away_ms=5m
	generate --load 600 --value-size 100000 --repeat-after 20ms --timeout 10s --duration 0 >"$WORK/output" 2>&1
	meter_bus match ip protocol 6 0xff
	held=$(data_bytes c) PLACES=$(places)
	node_stop c
	production_start c
	await_return
	expect_figure "a restart with large values, sent / held" "$(bus_bytes) / $held" 0.2
}

# No request can be answered meanwhile, so the client rests.
test_a_stop_and_start_of_all_nodes() {
	local node
	form_store
	kill -STOP "$LOAD"
	kill -TERM "$(node_pid a)" "$(node_pid b)" "$(node_pid c)"
	for node in a b c; do
		node_end "$node"
	done
	production_start a b c
	await_return
	kill -CONT "$LOAD"
	checked_load_end
	expect_all_items
	expect_sent "stop and start of all nodes" 15
}

test_a_return_after_a_cut() {
	local held before
	form_store
	held=$(data_bytes c)
	fault c data-both on
	wait_until 300 has_replaced_c
	store_items $((ITEMS / 100))
	before=$(bus_bytes)
	fault c data-both off
	await_return
	expect_no_failed_request
	expect_all_items
	expect_figure "return after a cut, sent / held" "($(bus_bytes) - $before) / $held" 0.2
}

# The cache is offered twice as many items as its memory is meant for.
test_a_restart_of_a_full_cache() {
	local before
	production_form --set storage.mode=cache --set storage.memory=$((ITEMS * 96 / 2 ** 20 + 12))M
	store_items $((2 * ITEMS)) --allow-missing
	begin_counting
	before=$(item a count)
	[ "$before" -lt $((2 * ITEMS)) ] || fail "the cache is not full"
	node_stop c
	expect_match "the check" "$(ctl a cluster check 2>&1 || true)" 'c was stopped.* is awaited for [0-9]+ more seconds'
	production_start c
	await_return
	expect_no_failed_request
	expect_figure "a full cache, percent lost in a restart" "100 - 100 * $(item a count) / $before" 5
}

return_with_all_items() {
	production_start c
	await_return
	check_sizes c
}

has_items() {
	[ "$(item b count 2>/dev/null)" = "$1" ]
}

# The snapshots have only items that were deleted since, and know nothing of the flush that is due.
test_a_crash_during_a_wait_keeps_what_was_done_before_the_stop() {
	prefer_this_case # The items must be back before the flush is due.
	production_form --set cluster.away_ms=5m
	store_items 5000
	ctl a snapshot save >"$WORK/output" 2>&1
	await_saves 60 a b c
	item a flush >"$WORK/output"
	store_items 1000
	store_sizes a
	item a flush $((40 * TIME_FACTOR))s >"$WORK/output"
	node_stop c
	node_kill a
	production_start a c
	wait_until 30 has_items $((1000 + ${#VALUE_SIZES[@]}))
	check_sizes b
	expect_match "the check" "$(ctl b cluster check 2>&1 || true)" 'may have lost items'
	wait_until 40 has_items 0
}

test_a_stop_before_the_join_leaves_the_snapshot() {
	local sum
	production_form --set cluster.away_ms=5m
	store_items 20000
	node_stop c
	sum=$(cksum "$WORK/c/snapshot")
	node_kill a
	node_kill b
	production_start c
	node_stop c
	expect_equal "the file" "$(cksum "$WORK/c/snapshot")" "$sum"
}

has_kept_items() {
	[ "$(counter c migration_items_kept)" -gt 0 ]
}

# The rate makes the catch-up last for some seconds.
test_a_kill_during_a_catch_up_costs_no_full_copy() {
	production_form --set cluster.away_ms=5m --set migration.rate=100K
	store_items 100000
	node_stop c
	store_items 50000
	production_start c
	wait_until 60 has_kept_items
	node_kill c
	production_start c
	wait_until 60 has_kept_items
}

# Only the last release writes FILE.kept.
test_a_cut_file_is_used_and_a_foreign_one_stays() {
	local file=$WORK/c/snapshot.kept
	use_release "$LAST_RELEASE"
	GODWITD=$OLD_GODWITD production_form --set cluster.away_ms=5m
	store_items 5000
	store_sizes a
	PLACES=$(places)
	node_stop c
	truncate -s $(($(stat -c %s "$file") / 2)) "$file"
	return_with_all_items
	logged c 'read the copies of its last stop partitions=[1-9]' || fail "the file was not used"
	logged c 'file of its copies is damaged, cut' || fail "the node does not warn of the cut"
	node_stop c
	head -c 4096 /dev/zero >"$file"
	return_with_all_items
	ctl a snapshot save >"$WORK/output" 2>&1
	await_saves 60 a b c
	[ ! -e "$file" ] || fail "what a power cut leaves of the file stays in the way"
	echo "the operator's" >"$file"
	node_stop c
	return_with_all_items
	logged c 'is another file: move it away' || fail "the node does not warn of the foreign file"
	expect_equal "the foreign file" "$(cat "$file")" "the operator's"
}

run_tests
