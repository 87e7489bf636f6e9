#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Dates hold at real nodes: through a failover, beside the last release, and in a restore that waits.
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/resp_lib.sh
. "$(dirname "$0")/resp_lib.sh"
# shellcheck source=tests/integration/release_lib.sh
. "$(dirname "$0")/release_lib.sh"

DATE=$(($(date +%s) + 86400))

# for_keys FORMAT: sends the command for 40 keys to the first node, and prints its different replies.
for_keys() {
	local n
	for n in {1..40}; do
		echo "${1//@/$n}"
	done | cli | sort -u
}

# expect_dates PREFIX MS: these keys end at most so far from DATE.
expect_dates() {
	local found off
	for found in $(for_keys "PEXPIRETIME $1@"); do
		off=$((found - DATE * 1000))
		expect_at_most "milliseconds from the date of $1" "${off#-}" "$2"
	done
}

test_dates_hold_through_a_failover() {
	resp_cluster --set data.mtu=1500
	kill -STOP "$(node_pid a/3)"
	expect_equal "SET" "$(for_keys "SET k@ v EXAT $DATE")" OK
	node_kill a/3
	expect_dates k 50
}

test_dates_and_renames_work_beside_the_last_release() {
	local n
	use_release "$LAST_RELEASE"
	net_create a
	resp_node 1 --set resp.several_keys=on
	GODWITD=$OLD_GODWITD resp_node 2
	wait_until 60 has_share n2
	wait_until 60 is_well a
	expect_equal "SET" "$(for_keys "SET k@ $(printf %020000d 1) EXAT $DATE")" OK
	expect_equal "RENAME" "$(for_keys "RENAME k@ n@")" OK
	expect_equal "ma" "$(say "$(printf "ma m%s N$DATE\\\\r\\\\n" {1..40})mn" | sort -u | xargs)" "HD MN"
	expect_dates n 50
	expect_dates m 50
	for n in {1..40}; do
		ctl a import <<<"{\"key\": \"i$n\", \"value\": \"v\", \"expires_at_ms\": ${DATE}000}
			{\"key\": \"j$n\", \"value\": \"v\", \"expires_at_ms\": ${DATE}000}" 2>"$WORK/output" || fail "$(cat "$WORK/output")"
	done
	expect_dates j 50
}

test_a_restore_that_waits_keeps_its_dates() {
	resp_cluster --set data.mtu=1500
	expect_equal "HSET" "$(for_keys "HSET k@ f v") $(for_keys "EXPIREAT k@ $DATE")" "1 1"
	ctl a backup "$WORK/backup" >"$WORK/output" 2>&1 || fail "$(cat "$WORK/output")"
	expect_equal "FLUSHALL" "$(cli flushall </dev/null)" OK
	kill -STOP "$(node_pid a/3)"
	ctl a restore "$WORK/backup" >"$WORK/output" 2>&1 || fail "$(cat "$WORK/output")"
	node_kill a/3
	expect_equal "HGET" "$(for_keys "HGET k@ f")" v
	expect_dates k 700
}

run_tests
