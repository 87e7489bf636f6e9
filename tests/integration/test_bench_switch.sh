#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The load generator as the network of two nodes; what is looked at is in bench_switch.py.
#
#	node a ---- memif ---- godwit-bench ---- memif ---- node b        and their bus on loopback
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"

switched() { # switched CASE
	prefer_this_case # moves fail when the switch gets no CPU
	net_create a
	in_net a env PYTHONPATH="$TOP/scripts" RUNTIME_DIRECTORY="$WORK" python3 -B "$TOP/tests/integration/bench_switch.py" "$1" "$BUILD" "$WORK" \
		>"$WORK/output" 2>&1 || fail "bench_switch.py $1"
}

test_forwarded_requests_meet_the_round_trip_and_the_loss() {
	switched forwarded
}

test_batches_follow_the_map_while_partitions_move() {
	switched moving
}

test_only_server_asks_for_the_keys_of_one_node() {
	switched only_server
}

test_a_move_on_virtio_beside_1000_sealed_sessions_loses_nothing() {
	use_defaults_of_users # The nodes run on the files of init, which variables would override.
	switched sealed
}

run_tests
