#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The table, the JSON, cluster check and the metrics give the same account of partitions and members, and the log says what has happened.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

# shows_states "OWNER=STATE ...": whether the table and the JSON of n1 both show this.
shows_states() {
	[ "$(ctl a -o json partitions | fields owner state | awk '{ print $1 "=" $2 }' | sort -u | xargs)" = "$1" ] &&
		[ "$(ctl a partitions | awk '$1 ~ /^[0-9]+$/ { print $2 "=" $4 }' | sort -u | xargs)" = "$1" ]
}

test_no_partition_is_shown_as_served_without_a_majority() {
	local options=(--set storage.partitions=8 --set data.workers=1 --set cluster.handover_ms=0 --set cluster.fence_ms=3000) n
	net_create a
	socket_node 1 "${options[@]}" --set cluster.bootstrap=on
	wait_until $READY_S_MAX logged a/1 'cluster: member '
	for n in 2 3 4; do
		socket_node $n "${options[@]}" --set cluster.join=127.0.0.1:7800
	done
	wait_until 20 shows_states "n1=owned n2=owned n3=owned n4=owned"
	wait_until 20 is_well a
	node_signal a/3 STOP
	node_signal a/4 STOP
	wait_until 20 shows_states "n1=fenced n2=fenced n3=lost n4=lost"
	node_signal a/3 CONT
	node_signal a/4 CONT
	wait_until 20 shows_states "n1=owned n2=owned n3=owned n4=owned"
}

has_begun_move() {
	ctl a migrations | grep -E 'copying +\[#' >"$WORK/move"
}

# At this rate the second batch comes seconds after the first one.
test_a_move_has_a_rate_and_a_time_from_its_first_batch() {
	net_create a
	start_playground --nodes 2 --copies 1 --set storage.partitions=4 --set migration.rate=64K
	in_net a "$BUILD/godwit-bench" --load 4k --value-size 1000 --duration 0 --follow-map --quiet >"$WORK/load.log" 2>&1
	ctl a migrate "$(ctl a partitions | awk '$2 == "a" { p = $1 } END { print p }')" b >/dev/null &
	wait_until 20 has_begun_move
	expect_match "the move" "$(cat "$WORK/move")" '% +[0-9.]+KiB/s +[0-9]+m?s '
	ctl a migrations rate none >/dev/null
	wait $!
}

# row_of_b PATTERN: whether b's state, partitions, items, operations and end in the JSON of a match. They stay in $row.
row_of_b() {
	row=$(ctl a -o json nodes | fields name state partitions items operations_per_s ended | sed -n 's/^b //p')
	[[ ${row,,} =~ $1 ]]
}

test_a_killed_node_is_not_shown_at_work() {
	local row
	net_create a
	start_playground --set storage.memory=32M
	ip netns exec "$(net_name a)" "$BUILD/godwit-bench" --load 1k --rate 400 --duration 60 --follow-map --quiet >/dev/null 2>&1 &
	echo $! >>"$WORK/pids"
	wait_until 30 row_of_b '^alive( [1-9][0-9]*){3} false$'
	ctl a playground kill b >/dev/null
	wait_until 20 row_of_b '^[a-z]+ 0 '
	expect_match "b after the failover" "$row" '^(suspect|dead) 0 [0-9]+ 0 '
	expect_match "status" "$(ctl a cluster status)" 'nodes +2 alive'
	wait_until 30 row_of_b '^dead 0 [1-9][0-9]* 0 true$'
}

test_the_log_counts_the_items_that_were_loaded() {
	local size count loaded
	net_create a
	for size in 1000 100000; do
		count=$((30000000 / size))
		node_start a --set storage.snapshot="$WORK/snapshot-$size" --set storage.memory=64M
		in_net a "$BUILD/godwit-bench" --load $count --value-size $size --duration 0 --quiet >"$WORK/load.log" 2>&1
		node_stop a
		node_start a --set storage.snapshot="$WORK/snapshot-$size" --set storage.memory=16M --set storage.eviction=on
		loaded=$(grep -oP 'loaded items=\K[0-9]+' "$(node_log a)")
		# A full cache evicts a few percent as soon as it serves.
		expect_at_most "loaded items of $size bytes" "$loaded" $(($(ctl a count) * 11 / 10))
		expect_at_most "items" "$(ctl a count)" "$loaded"
		expect_equal "the others" "$(grep -oP 'were evicted.* items=\K[0-9]+' "$(node_log a)")" $((count - loaded))
		node_stop a
	done
}

run_tests
