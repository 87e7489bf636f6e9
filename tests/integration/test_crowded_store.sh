#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Full stores from the file of `godwitctl init` meet crowds, a kill and a join, in control groups whose limit the kernel enforces.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/migration_lib.sh
. "$(dirname "$0")/migration_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"
# shellcheck source=tests/integration/group_lib.sh
. "$(dirname "$0")/group_lib.sh"

# stores_prepare LIMIT-MIB WORKERS [ARGUMENT...]: prepares the hosts a to d. The arguments are for their nodes.
stores_prepare() {
	skip_when_sanitized
	prefer_this_case
	LIMIT_MIB=$1 PRODUCTION_CHANGES='/^  memory: /d' PRODUCTION_HOSTS=(a b c d) PRODUCTION_OPTIONS=()
	groups_create "${PRODUCTION_HOSTS[@]}"
	groups_watch "${PRODUCTION_HOSTS[@]}"
	production_prepare --set data.workers="$2" "${@:3}"
}

# keys HOSTS COMMAND [ARGUMENT...]: runs limited_store.py.
keys() {
	local count
	count=$(in_net hub python3 -B "$TOP/tests/integration/limited_store.py" "$WORK/keys" "$WORK/secrets" "$@" 2>"$WORK/output") || fail "keys $*"
	echo "# ${*:2}: $count keys, peak $(cat "$WORK/peak") MiB, data $(data_mib) MiB"
}

test_two_workers_fill_half_of_a_small_container() {
	stores_prepare 512 2 --set node.memory_max=auto --set tcp.connections=1024
	member_launch a --set cluster.join=10.77.0.1:7800 --set cluster.expect=1
	wait_until "$READY_S_MAX" ctl a health --ready >/dev/null 2>&1
	burst 1 # The crowd's key is written while there is room.
	keys 10.77.0.1 fill 300
	expect_at_most "MiB of data" 256 "$(data_mib)"
	ctl a snapshot save >"$WORK/output"
	burst 1000
	expect_no_kill a
}

# has_share_of_four NODE: it owns three quarters of an even share, which is what has_share asks of three nodes.
has_share_of_four() {
	ctl a partitions | awk -v node="$1" '$1 ~ /^[0-9]+$/ { all++; own += $2 == node } END { exit !(own && 16 * own >= 3 * all) }'
}

# survive_everything VALUE-SIZE DATA-MIB: each node is full with at least so much data.
survive_everything() {
	local node three=10.77.0.1,10.77.0.2,10.77.0.3
	for node in a b c; do
		member_launch $node
	done
	await_check 60 a b c
	# The crowds write their keys while there is room.
	burst 1
	crowd stalled 10
	expect_probes_served
	keys $three fill "$1"
	expect_at_most "MiB of data" "$2" "$(data_mib)"
	ctl a snapshot save >"$WORK/output"
	burst 1000
	crowd stalled 1000
	# A full store refuses new keys, and lets new clients wait while its memory is short.
	expect_probes_served full late
	keys $three overwrite
	expect_no_kill a b c
	node_kill c
	wait_until 60 ctl a health --ready >/dev/null 2>&1
	keys 10.77.0.1,10.77.0.2 verify
	member_launch c
	member_launch d
	burst 1000
	# The strict check would not pass, because three nodes have no room to replace the copies of a fourth.
	wait_until 60 has_share_of_four d
	wait_until 60 has_copies a 2
	keys $three,10.77.0.4 fill "$1"
	keys $three,10.77.0.4 verify
	expect_no_kill a b c d
}

# These nodes are not told of their limit.
test_a_full_store_survives_a_crowd_a_kill_and_a_join() {
	stores_prepare 512 2
	survive_everything 1000 256
}

test_a_full_store_of_large_values_survives_a_crowd_a_kill_and_a_join() {
	stores_prepare 1024 8 --set node.memory_max=auto
	survive_everything 1000000 400
}

run_tests
