#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The table, the JSON, cluster check and the metrics give the same account of which partitions are served.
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

run_tests
