#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A cache with a snapshot keeps its items over a clean stop, and never brings an old value back.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
export GODWIT_SERVER=127.0.0.1

start_cache() {
	node_start a --set data.port.kind=socket --set data.address=127.0.0.1/8 --set storage.mode=cache \
		--set storage.snapshot="$WORK/snapshot"
}

# Leaves a running cache that has loaded the value "old" from the file of a clean stop.
restart_with_a_value() {
	net_create a
	start_cache
	ctl a set key old >/dev/null
	node_stop a
	"$@"
	start_cache
	expect_equal "the value after a clean stop" "$(ctl a get key)" old
}

expect_empty_after_a_crash() {
	node_kill a
	start_cache
	expect_equal "items after a crash" "$(ctl a count)" 0
}

test_a_crash_drops_the_items_of_the_last_stop_and_of_a_save() {
	restart_with_a_value true
	expect_empty_after_a_crash
	logged a 'starts empty, because a cache uses saved items only after a clean stop' || fail "the log does not say why"
	ctl a set key saved >/dev/null
	ctl a snapshot save >"$WORK/output" 2>&1
	expect_empty_after_a_crash
	node_stop a
	expect_equal "files that were set aside" "$(find "$WORK" -name 'snapshot.2*')" ""
}

# A node appends nothing to a file that has a second name.
test_a_file_that_cannot_be_marked_is_not_used_again() {
	restart_with_a_value ln "$WORK/snapshot" "$WORK/link"
	[ ! "$WORK/snapshot" -ef "$WORK/link" ] || fail "the unmarked file is still in place"
	expect_empty_after_a_crash
}

run_tests
