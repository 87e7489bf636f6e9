#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The Go package under long loads, on the cluster of `godwitctl init`. `make go-test` runs the short cases, which are in tests/go/.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"
# shellcheck source=tests/integration/go_lib.sh
. "$(dirname "$0")/go_lib.sh"

test_counters_agree_with_one_worker() {
	count_through_faults 1 100000 b d
}

test_counters_agree_with_eight_workers() {
	count_through_faults 8 100000 b d
}

test_ten_million_calls_leave_the_memory_flat() {
	build_go_client
	production_form
	in_net hub "$GO_CLIENT" flat $GO_SERVERS 10000000
}

run_tests
