#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Prints the times of the Redis commands that are slow by design, for docs/reference/performance.md. As root, after `make`.
# The cluster is that of `godwitctl init`, with a round trip of 0.5 ms between its nodes. The client has no delay and no TLS.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"
# shellcheck source=tests/integration/resp_lib.sh
. "$TOP/tests/integration/resp_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$TOP/tests/integration/production_lib.sh"

# slow_uses ORDER
slow_uses() {
	PRODUCTION_PLAIN=1 PRODUCTION_DELAY_US=250 production_form --set resp.several_keys=on --set tcp.order="$1"
	in_net hub env PYTHONPATH="$TOP/tests/integration" python3 "$TOP/tests/bench/slow_uses.py" 10.77.0.1:6379 || fail "slow_uses.py"
}

test_slow_uses() {
	slow_uses auto
}

test_slow_uses_in_order_by_key() {
	slow_uses key
}

# busy_hash WORKERS
busy_hash() {
	PRODUCTION_PLAIN=1 PRODUCTION_DELAY_US=250 production_form --set data.workers="$1" --set node.memory_max=2G
	in_net hub env PYTHONPATH="$TOP/tests/integration" python3 "$TOP/tests/bench/busy_hash.py" 10.77.0.{1,2,3}:6379 || fail "busy_hash.py"
}

test_busy_hash_with_one_worker() {
	busy_hash 1
}

test_busy_hash_with_eight_workers() {
	busy_hash 8
}

run_tests
