#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# FLUSHDB in clusters whose partitions have keys of several databases.
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/resp_lib.sh
. "$(dirname "$0")/resp_lib.sh"
# shellcheck source=tests/integration/release_lib.sh
. "$(dirname "$0")/release_lib.sh"

NODE_DEFAULTS+=(--set resp.several_keys=on) # for MSET

# databases HOST once|full|listings
databases() {
	in_net a python3 "$HERE/databases.py" "$1" "$2" "$WORK" >"$WORK/output" 2>&1 || fail "databases.py $*"
}

has_swept() {
	[ "$(in_net a curl -s http://127.0.0.1:7780/v1/overview | python3 -c 'import json, sys; print(json.load(sys.stdin)["cluster"]["items"])')" = 500 ]
}

test_flushes_hold_through_moves_and_a_death() {
	resp_cluster
	start_client databases python3 "$HERE/databases.py" 127.0.0.1 rounds "$WORK"
	move_and_kill databases
	expect_equal "keys that were deleted one by one" "$(counter a op_delete)" 0
	wait_until 30 has_swept
}

test_a_full_store_takes_writes_right_after_a_flush() {
	resp_cluster --set storage.memory=32M
	databases 127.0.0.1 full
}

test_a_flush_works_beside_the_last_release() {
	use_release "$LAST_RELEASE"
	net_create a
	GODWITD=$OLD_GODWITD resp_node 1 --set cluster.copies=2
	resp_node 2 --set cluster.copies=2
	resp_node 3 --set cluster.copies=2
	wait_until 20 has_share n3
	wait_until 60 is_safe
	databases 127.0.0.1 listings
	databases 127.0.0.1 once
	start_client databases python3 "$HERE/databases.py" 127.0.0.2 rounds "$WORK"
	move_and_kill databases
	wait_until 30 has_swept
}

test_the_last_release_joins_after_a_flush() {
	use_release "$LAST_RELEASE"
	resp_cluster
	databases 127.0.0.1 once
	node_stop a/3
	GODWITD=$OLD_GODWITD resp_node 3 --set cluster.copies=2
	wait_until 60 has_share n3
	wait_until 60 is_safe
	expect_equal "keys" "$(in_net a redis-cli -h 127.0.0.3 dbsize) $(in_net a redis-cli -h 127.0.0.3 -n 1 dbsize)" "500 0"
}

run_tests
