#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Scripts cut the tables of godwitctl by position, so each table keeps the columns that it had in release 0.2.0. Do not change the lists in
# this file: a new column appears only with --wide, behind the others.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

# has_heads HEADS COMMAND...: whether the command prints a line with exactly these heads.
has_heads() {
	ctl a "${@:2}" >"$WORK/output" 2>&1 || true
	awk -v heads="$1" '{ $1 = $1 } $0 == heads { found = 1 } END { exit !found }' "$WORK/output"
}

# expect_columns HEADS COMMAND...: some tables appear only when there is something to show, so it waits.
expect_columns() {
	wait_until 20 has_heads "$@"
}

# two_nodes [ARGUMENT...]: n1 owns all partitions, and has requests until the case ends.
# A partition has 2 MB, because the first 256 KiB of a slow move go at once.
two_nodes() {
	local options=(--set storage.partitions=8 --set cluster.auto_rebalance=off --set cluster.handover_ms=0 "$@")
	net_create a
	socket_node 1 "${options[@]}" --set cluster.bootstrap=on --set storage.snapshot="$WORK/1.snapshot"
	wait_until $READY_S_MAX logged a/1 'cluster: member '
	socket_node 2 "${options[@]}" --set cluster.join=127.0.0.1:7800 --set storage.snapshot="$WORK/2.snapshot"
	wait_until 30 sees_states a "n1=alive n2=alive "
	ip netns exec "$(net_name a)" "$BUILD/godwit-bench" --server 127.0.0.1 --load 16000 --keys 16000 --value-size 1000 --rate 5000 \
		--duration 120 --quiet >/dev/null 2>&1 &
	echo $! >>"$WORK/pids"
}

test_the_columns_of_every_table() {
	two_nodes
	expect_columns "NODE STATE DATA OWNS IN OUT ITEMS BYTES OPS/S" nodes
	expect_columns "PARTITION OWNER EPOCH STATE MOVES-TO OPS/S BYTES/S" partitions
	expect_columns "NODE WORKERS PARTITIONS" info
	expect_columns "WORKER LCORE STATE BUSY ITEMS BYTES INDEX SESSIONS EVICTED EXPIRED" status
	expect_columns "COUNTER VALUE PER-S WHAT" counters
	expect_columns "NODE DATA OVERHEAD FREE INDEX PACKETS OTHER RESIDENT" memory
	expect_columns "OTHER-OF READY PROGRAM HEAP UNKNOWN" memory
	expect_columns "PARTITION NODE ITEMS DATA PER-ITEM" memory --partitions
	expect_columns "NODE STATE OWNS OPS/S HITS P50 P99 ITEMS MEMORY FULL BUSY" top --once
	expect_columns "OPERATION COUNT MEAN P50 P90 P99 P99.9" latency
	expect_columns "OPS/S SHARE PARTITION NODE KEY" hot --all
	expect_columns "NODE STATE AGE PARTITIONS ITEMS SIZE FILE" snapshot status
	expect_columns "PARTITION FROM TO" rebalance --by count --dry-run
	expect_columns "PARTITION FROM TO LOAD COPY NOTE" rebalance --by load --dry-run
	ctl a slow --limit 1us >"$WORK/output"
	expect_columns "WHEN TOOK COUNT NODE CAUSE CLIENT OP KEY" slow
	ctl a migrate 0 n2 >"$WORK/output"
	expect_columns "PARTITION FROM TO ITEMS BYTES TOOK AGO ENDED" migrations
	ctl a migrations rate 64K >"$WORK/output"
	ctl a migrate 1 n2 --no-wait >"$WORK/output"
	expect_columns "PARTITION FROM TO PHASE COPIED DONE RATE LEFT NOTE" migrations
}

test_the_columns_with_copies_and_with_wide() {
	two_nodes --set cluster.copies=2
	expect_columns "PARTITION OWNER EPOCH STATE MOVES-TO COPIES IN-STEP OPS/S BYTES/S" partitions
	expect_match "nodes --wide" "$(ctl a nodes --wide | head -n 1 | xargs)" '^NODE STATE DATA OWNS IN OUT ITEMS BYTES OPS/S WORKERS WEIGHT BUS'
	expect_match "partitions --wide" "$(ctl a partitions --wide | head -n 1 | xargs)" '^PARTITION OWNER .* BYTES/S'
}

test_the_columns_of_the_playground() {
	net_create a
	TMPDIR=$WORK ip netns exec "$(net_name a)" "$GODWITCTL" playground --nodes 1 --copies 1 >"$(node_log a)" 2>&1 &
	echo $! | tee "$WORK/a.pid" >>"$WORK/pids"
	wait_until $READY_S_MAX logged a 'Ctrl-C'
	expect_equal "heads" "$(grep -m 1 STATUS-PAGE "$(node_log a)" | xargs)" "NODE STATUS-PAGE MEMCACHED DATA PID"
	node_signal a TERM
	node_end a
}

run_tests
