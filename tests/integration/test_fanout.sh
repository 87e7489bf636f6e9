#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The fanout group of an af_packet port.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

# Queues in different groups would each get every frame.
test_a_node_starts_although_its_fanout_group_is_taken() {
	export PROGRAM=$GODWITD
	cluster_net_create a
	GODWITD=$TOP/tests/integration/taken_fanout.py cluster_found a --set data.workers=2
	wait_until 10 item a set key value >/dev/null
	expect_equal "value" "$(item a get key)" value
	expect_equal "sockets in each group of the port" \
		"$(in_net a ss -0 -e -H -O | grep ':data ' | grep -o 'fanout(id:[0-9]*' | uniq -c | awk '{ print $1 }')" 2
}

run_tests
