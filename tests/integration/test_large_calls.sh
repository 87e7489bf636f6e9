#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# libgodwit moves a large value in one round trip. large_calls.py has the checks.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

# calls NETWORK NODE CHECK...
calls() {
	skip_when_sanitized
	in_net "$1" env GODWITCTL="$GODWITCTL" GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" \
		python3 -B "$TOP/tests/integration/large_calls.py" "${@:2}"
}

node_on_sockets() {
	net_create a
	node_start a --set data.port.kind=socket --set data.mtu=1500 --set data.workers=1
}

test_no_call_waits_for_a_reply_that_it_does_not_need() {
	node_on_sockets
	calls a 127.0.0.1 eager descriptor guess direct last_parts expiry
}

test_a_short_upload_leaves_in_one_message() {
	node_on_sockets
	calls a 127.0.0.1 bundle bundle_sizes bundle_loss
}

test_an_imported_date_holds_while_its_write_waits() {
	node_on_sockets
	calls a 127.0.0.1 dates
}

test_a_write_that_waits_does_not_end_the_series() {
	node_on_sockets
	calls a 127.0.0.1 held
}

test_a_refused_upload_goes_on_with_one_part() {
	node_on_sockets
	calls a 127.0.0.1 refusal
}

test_values_stay_whole_with_one_percent_loss() {
	node_on_sockets
	calls a 127.0.0.1 loss
}

# A veth does not cut a series for af_packet, so the node would drop it as one oversized frame.
test_a_node_behind_a_veth_gets_single_frames() {
	cluster_net_create a
	node_start a --set data.port.kind=af_packet --set data.port.device=data --set data.address="$(data_address a)/24"
	calls hub "$(data_address a)" direct
	expect_equal "dropped frames" "$(ctl a counters | grep -E '^drop_(frame|ipv4|udp)_[a-z_]+ +[1-9]' || true)" ""
	expect_match "missed frames" "$(ctl a -o json status)" '"rx_missed": ?0'
}

run_tests
