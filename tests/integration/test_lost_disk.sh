#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The store of docs/production.md keeps its saved items when one disk is lost, because each snapshot has the node's replicas.
# shellcheck source=tests/integration/traffic_lib.sh
. "$(dirname "$0")/traffic_lib.sh"
# shellcheck source=tests/integration/release_lib.sh
. "$(dirname "$0")/release_lib.sh"

ITEMS=${LOST_DISK_ITEMS:-20000}

form_with_items() {
	production_form "$@"
	generate --load "$ITEMS" --value-size 100 --repeat-after 20ms --timeout 10s --duration 0 >"$WORK/output" 2>&1
	store_sizes a
}

save_and_cut_power() {
	local node
	ctl a snapshot save >"$WORK/output" 2>&1
	kill -STOP "$(node_pid a)" "$(node_pid b)" "$(node_pid c)"
	for node in a b c; do
		node_kill $node
	done
}

has_all_items() {
	[ "$(item a count 2>/dev/null)" = $((ITEMS + ${#VALUE_SIZES[@]})) ]
}

expect_all_items() {
	wait_until 90 has_all_items
	check_sizes a
}

expect_no_dated_file() {
	ctl a snapshot save >"$WORK/output" 2>&1
	expect_equal "files that were set aside" "$(find "$WORK" -name 'snapshot.2*')" ""
}

lose_disk_in_power_cut() {
	form_with_items "$@"
	save_and_cut_power
	rm "$WORK"/c/snapshot*
	production_start a b c
	expect_all_items
	expect_no_dated_file
}

test_a_power_cut_with_a_lost_disk() {
	lose_disk_in_power_cut --set data.workers=1
}

test_a_power_cut_with_a_lost_disk_and_eight_workers() {
	lose_disk_in_power_cut --set data.workers=8 --set node.memory_max=3G
}

test_a_power_cut_with_a_host_that_stays_off() {
	form_with_items
	save_and_cut_power
	production_start a b
	wait_until 60 ctl a cluster remove c --is-off >"$WORK/output" 2>&1
	expect_all_items
	expect_no_dated_file
}

# Only the stop saves the items.
test_a_stop_of_all_nodes_with_a_lost_disk() {
	form_with_items
	stop_at_once
	rm "$WORK"/b/snapshot*
	production_start a b c
	expect_all_items
}

# The stop has saved all copies of c, and a and b have replaced them.
test_a_node_that_was_made_smaller_starts_without_its_replicas() {
	form_with_items --set storage.memory=256M
	generate --load 1200 --value-size 100000 --repeat-after 20ms --timeout 10s --duration 0 >"$WORK/output" 2>&1
	node_stop c
	PRODUCTION_OPTIONS+=(--set storage.memory=48M)
	production_start c
	logged c 'its saved replicas do not fit' || fail "the file has fitted"
	wait_until 60 eval '! owns a c 0'
	expect_all_items
}

test_the_last_release_uses_the_saved_replicas() {
	use_release "$LAST_RELEASE"
	form_with_items
	save_and_cut_power
	rm "$WORK"/c/snapshot*
	GODWITD=$OLD_GODWITD production_start a b c
	expect_all_items
}

run_tests
