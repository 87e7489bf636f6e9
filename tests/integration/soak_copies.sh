#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Kills a random one of three nodes every ten seconds under a checked load, for SOAK_MINUTES (10). `make soak-copies` runs it.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"

test_no_acknowledged_write_is_lost() {
	local nodes=(a b c) node next end kills=0
	copies_form a b c
	checked_load_start "${SOAK_VALUE_SIZE:-900}"
	end=$((SECONDS + 60 * ${SOAK_MINUTES:-10}))
	while [ $SECONDS -lt $end ]; do
		next=$((SECONDS + 10))
		node=${nodes[RANDOM % 3]}
		node_kill "$node"
		kills=$((kills + 1))
		sleep $((RANDOM % 3))
		cluster_start "$node" "${COPIES[@]}"
		wait_until 60 are_well a b c
		[ $SECONDS -ge $next ] || sleep $((next - SECONDS))
	done
	echo "# $kills nodes killed"
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed'
	expect_at_most "milliseconds of the slowest request" "$SLOWEST_MS" 1000
}

run_tests
