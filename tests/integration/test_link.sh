#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Copies keep the queue at a node's port short, and keep the total rate that an operator sets.
# shellcheck source=tests/integration/link_lib.sh
. "$(dirname "$0")/link_lib.sh"
# shellcheck source=tests/integration/release_lib.sh
. "$(dirname "$0")/release_lib.sh"

expect_no_failed_copy() {
	local node
	for node in "$@"; do
		expect_equal "failed migrations of $node" "$(counter "$node" migrations_out_failed)" 0
		expect_equal "failed replicas of $node" "$(counter "$node" backups_failed)" 0
	done
}

# The port has 100 Mbit/s. A short queue proves something only if the copies use at least half of that.
expect_short_queue() {
	echo "# the queue had $QUEUE_KB KB, or $QUEUE_P90_KB KB at the 90th percentile, at $KB_PER_S KB/s"
	expect_at_most "the median queue in KB" "$QUEUE_KB" 300
	[ "$KB_PER_S" -ge $((6250 / TIME_FACTOR)) ] || fail "the copies had only $KB_PER_S of 12,500 KB/s"
}

# expect_rate MIB-PER-S: the interface also counts the packets' headers.
expect_rate() {
	echo "# $KB_PER_S KB/s under a limit of $(($1 * 1049)) KB/s"
	expect_at_most "KB/s" "$KB_PER_S" $(($1 * 1049 * 120 / 100))
	[ "$KB_PER_S" -ge $(($1 * 1049 * 70 / 100 / TIME_FACTOR)) ] || fail "the copies had only $KB_PER_S KB/s"
}

join_behind_a_port() {
	limit_port d 100mbit
	GODWITD=$BUILD/godwitd watch_link hub data-d 40 start_d
	expect_short_queue
	await_check 60 d
	expect_no_failed_copy a b c
}

test_a_join_leaves_the_queue_short() {
	form_filled 100 8000 --set data.workers=1
	join_behind_a_port
}

test_a_repair_leaves_the_queue_short() {
	form_filled 100 8000
	limit_port a 100mbit
	watch_link hub data-a 25 node_kill c
	expect_short_queue
}

test_a_join_of_eight_workers_with_large_values_and_a_round_trip_of_2_ms() {
	PRODUCTION_DELAY_US=1000 form_filled 100 1000000 --set data.workers=8 --set storage.memory=1G --set node.memory_max=3G
	join_behind_a_port
}

test_sources_of_the_last_release_keep_the_window() {
	use_release "$LAST_RELEASE"
	GODWITD=$OLD_GODWITD form_filled 100 8000
	join_behind_a_port
}

test_a_joining_node_receives_at_its_total_rate() {
	form_filled 100 8000
	watch_link hub data-d 40 start_d --set migration.total_rate=10M
	expect_rate 10
	await_check 60 d
	expect_equal "the option" "$(ctl d migrations total-rate)" "migration.total_rate is 10.0 MiB/s at this node"
	expect_no_failed_copy a b c
}

# With replicas a node that stops would send nothing, because they take its partitions over.
test_the_total_rate_limits_what_a_stopping_node_sends() {
	prefer_this_case
	production_prepare --set cluster.copies=1
	production_start a b c
	await_check 60 a b c
	fill_cluster 75 8000
	ctl c migrations total-rate 5M >/dev/null
	expect_match "the order" "$(api c GET /v1/migrations/total-rate)" '"bytes_per_s": 5242880'
	watch_link c data 20 node_signal c TERM
	expect_rate 5
	END_S_MAX=60 node_end c
	! logged c 'items are lost' || fail "c lost items"
}

# The sources wait longer than they would for a silent target, and than TCP would for one that does not read.
test_no_copy_fails_under_the_lowest_total_rate() {
	form_filled 200 8000
	watch_link hub data-d 28 start_d --set migration.total_rate=1M
	expect_rate 1
	ctl d migrations total-rate none >/dev/null
	await_check 60 d
	expect_no_failed_copy a b c
}

# The sources serve only some of the 64 moves at once, and the others wait for longer than a move may stand still.
test_no_move_fails_while_it_waits_for_its_turn() {
	form_filled 200 8000
	watch_link hub data-d 36 start_d --set migration.total_rate=1M --set migration.jobs=64
	expect_equal "failed migrations" "$(counter d migrations_in_failed)" 0
	ctl d migrations total-rate 100M >/dev/null
	await_check 60 d
	expect_no_failed_copy a b c
	expect_match "the advice at another node" "$(ctl a --wide cluster check)" 'd has a limit for copies'
	expect_match "the advice in JSON" "$(ctl a -o json cluster check)" '"rate_ordered"'
	ctl d migrations total-rate 1M >/dev/null
	wait_until 10 has_no_ordered_rate a
}

has_no_ordered_rate() {
	! ctl "$1" --wide cluster check | grep -q 'limit for copies'
}

test_the_check_names_a_node_that_is_too_small_for_any_partition() {
	PRODUCTION_HOSTS+=(d)
	production_form --set storage.partitions=8
	fill_cluster 160 8000
	PRODUCTION_OPTIONS+=(--set storage.memory=16M)
	start_d
	wait_until 30 is_said_to_stay_empty
	await_check 30 a
	expect_equal "advice on standard error" "$(ctl a cluster check 2>&1 >/dev/null | grep -c 'no copy of any')" 1
}

is_said_to_stay_empty() {
	ctl a --wide cluster check | grep -q 'd has no copy of any partition'
}

run_tests
