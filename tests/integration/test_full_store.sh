#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A full store takes each write that does not enlarge its item, on every port.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

# renew NODE DATA_ADDRESS
renew() {
	in_net "$1" python3 -B "$TOP/tests/integration/full_store.py" "$GODWITCTL" "$2" || fail "the full store has refused a write, or has grown"
}

test_a_full_single_node_keeps_what_it_has() {
	net_create a
	node_start a --set data.port.kind=socket --set data.address=127.0.0.1/8 --set storage.memory=16M --set data.workers=2 \
		--set resp.listen=6379 --set memcached.listen=11211
	wait_until 20 logged a 'resp: clients can connect'
	renew a 127.0.0.1
}

# A first time to live enlarges each item for good.
test_a_full_node_restarts_after_first_times_to_live() {
	local count options=(--set data.port.kind=socket --set data.address=127.0.0.1/8 --set storage.memory=16M --set data.workers=2
		--set resp.listen=6379 --set storage.snapshot="$WORK/snapshot")
	net_create a
	node_start a "${options[@]}"
	wait_until 20 logged a 'resp: clients can connect'
	seq -f 'SET key%06.0f 0123456789012345678901234567890' 400000 | in_net a redis-cli --pipe >/dev/null 2>&1 && fail "the node is not full"
	seq -f 'EXPIRE key%06.0f 900' 400000 | in_net a redis-cli --pipe >/dev/null 2>&1 && fail "all items got a time to live"
	count=$(ctl a count)
	node_stop a
	node_start a "${options[@]}"
	expect_equal "items" "$(ctl a count)" "$count"
}

test_a_full_cluster_keeps_what_it_has() {
	PRODUCTION_PLAIN=1 PRODUCTION_DELAY_US=500 production_form --set storage.memory=16M --set tcp.allow=127.0.0.0/8
	renew a "$(data_address a)"
	has_copies a 2 || fail "a backup has given up a copy"
}

run_tests
