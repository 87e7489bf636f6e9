#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Scripts cut the playground's table by position, so it keeps the columns that it had in release 0.2.0. test_surface.sh holds the other tables.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"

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
