#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The outcomes that the Go package reports on the cluster of `godwitctl init`. tests/integration/test_go_load.sh has the long cases.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$TOP/tests/integration/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$TOP/tests/integration/copies_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$TOP/tests/integration/production_lib.sh"
# shellcheck source=tests/integration/go_lib.sh
. "$TOP/tests/integration/go_lib.sh"

test_counters_agree_after_a_join_a_kill_and_an_overload() {
	count_through_faults 1 20000 a
}

test_a_wrong_secret_a_missing_right_and_a_full_store_change_nothing() {
	build_go_client
	production_prepare --set storage.memory=64M
	"$GODWITCTL" user add "$WORK/secrets/users" reader read session: >"$WORK/secrets/reader.secret"
	production_start a b c
	wait_until 60 are_well a b c
	in_net hub "$GO_CLIENT" refusals $GO_SERVERS "$WORK/secrets"
}

test_short_deadlines_get_answers_in_an_overload() {
	build_go_client
	production_form
	in_net hub tc qdisc add dev data root tbf rate 4mbit burst 16k latency 1s
	in_net hub "$GO_CLIENT" overload $GO_SERVERS
}

run_tests
