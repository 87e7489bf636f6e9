#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What a node does at the limits of its pools, and what it tells the operator.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"

NODE_DEFAULTS=(--set data.port.kind=socket --set data.address=127.0.0.1/8 --set data.idle=adaptive --set storage.huge_pages=off)

# write_steadily WRITERS SECONDS WRITES
write_steadily() {
	in_net a env LD_LIBRARY_PATH="$BUILD" "$BUILD/tests/integration/steady_writers" 127.0.0.1 "$@" >"$WORK/output" 2>&1 || fail "$(cat "$WORK/output")"
	sed 's/^/# /' "$WORK/output"
	expect_equal "writes that were put off" "$(counter a status_retry)" 0
}

test_steady_writers_share_the_memory_for_replies() {
	net_create a
	node_start a --set node.memory_max=128M
	write_steadily 3000 0 40
	expect_match "reused blocks" "$(counter a replay_evictions)" '^[1-9]'
	expect_match "check" "$(ctl a cluster check --strict)" 'all is well'
	node_stop a
}

# WRITERS_SECONDS=120 makes a long run. WRITERS_LIMIT=none makes it without a limit on memory.
test_a_node_serves_16000_steady_writers() {
	[ "$(ulimit -Hn)" -gt 16100 ] || skip "each writer needs a socket: raise ulimit -Hn"
	net_create a
	node_start a --set node.memory_max="${WRITERS_LIMIT:-256M}"
	write_steadily 16000 "${WRITERS_SECONDS:-5}" 10
	echo "# $(grep VmHWM "/proc/$(node_pid a)/status")"
	node_stop a
}

test_a_node_says_at_its_start_that_fewer_sessions_can_write() {
	net_create a
	node_start a --set node.memory_max=256M --set data.sessions=200000
	logged a 'warning sessions: node.memory_max .* writers_per_worker=[0-9]* data.sessions=200000' || fail "no warning"
	node_stop a
}

run_tests
