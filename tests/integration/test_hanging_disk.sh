#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# No request waits while a disk hangs in the cluster of docs/production.md.
# shellcheck source=tests/integration/traffic_lib.sh
. "$(dirname "$0")/traffic_lib.sh"

# The disk of c hangs while $WORK/hangs exists.
start_c() {
	build_target "${BUILD#"$TOP"/}/tests/shapes/hanging_disk.so"
	HANGS=$WORK/hangs LD_PRELOAD="$LD_PRELOAD $BUILD/tests/shapes/hanging_disk.so" production_start c
	wait_until 60 are_well a b c
}

form() {
	production_prepare "$@"
	production_start a b
	start_c
	generate --load 20k --value-size 1000 --repeat-after 20ms --timeout 10s --duration 0 >"$WORK/output" 2>&1
}

# Ends the load, which then reads all its keys. No request has failed, or waited for a failover.
expect_all_answered() {
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
	if logged a 'node=c .*to=dead' || logged b 'node=c .*to=dead'; then
		fail "c was silent until the others declared it dead"
	fi
}

# The first save after a start removes FILE.kept, and each SIGHUP reads four files.
test_the_control_thread_waits_for_no_disk() {
	form --set cluster.away_ms=300000
	ctl a snapshot save >"$WORK/output" 2>&1
	node_stop c
	printf gdwtkept >"$WORK/c/snapshot.kept"
	start_c
	[ -e "$WORK/c/snapshot.kept" ] || fail "c has no file of kept copies"
	LOAD_RATE=500 checked_load_start 100
	touch "$WORK/hangs"
	ctl c snapshot save >"$WORK/save.log" 2>&1 &
	node_signal c HUP
	# The control thread is the first one. The kernel names the call in which it sleeps.
	for _ in {1..200}; do
		cat "/proc/$(node_pid c)/wchan" && echo
		sleep 0.02
	done >"$WORK/waits"
	grep -q 'poll\|futex\|sleep' "$WORK/waits" || skip "the kernel does not tell what a thread waits for"
	expect_at_most "samples in which the control thread waits for another one" "$(grep -c 'futex\|sleep' "$WORK/waits")" 5
	wait_until 10 logged c 'cannot use a file'
	# The disk goes on only after the control thread and the workers of c have answered.
	wait_until 10 has_counted c op_set $(($(counter c op_set) + 100))
	[ -e "$WORK/c/snapshot.kept" ] || fail "the save has not waited for the disk"
	rm "$WORK/hangs"
	wait $!
	[ ! -e "$WORK/c/snapshot.kept" ] || fail "the save has left the file of kept copies"
	expect_all_answered
}

# The rate stands in for a large node. The time would suffice for the partitions that c owns, but not for its replicas too.
test_a_stop_that_runs_out_of_time_is_foreseen_and_stalls_nobody() {
	form --set cluster.handover_ms=4000 --set migration.rate=300K
	# The rate delays only a copy's later batches, so each partition needs more than one.
	generate --load 100k --value-size 1000 --repeat-after 20ms --timeout 10s --duration 0 >"$WORK/output" 2>&1
	wait_until 10 eval 'ctl a cluster check --strict | grep -q "a stop of c would end"'
	ctl a cluster check >"$WORK/output" || fail "the plain check fails too"
	LOAD_RATE=500 checked_load_start 100
	touch "$WORK/hangs"
	node_signal c TERM
	wait_until 60 has_replaced_c
	logged a 'node=c .*to=left' && logged b 'node=c .*to=left' || fail "c has not said good-bye before it waited for its disk"
	expect_all_answered
	expect_at_most "the longest wait in ms" "$SLOWEST_MS" $((700 * TIME_FACTOR))
	! node_is_gone c || fail "c has not waited for its disk"
	rm "$WORK/hangs"
	node_end c
	expect_match "the last save" "$(grep 'snapshot: saved' "$(node_log c)" | tail -n 1)" 'items=[1-9]'
	logged c 'stops before the hand-over is complete' || fail "c has not said that its time was over"
}

run_tests
