#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Partitions move by their load, while a client checks every answer.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"

has_shares() {
	[ "$(ctl a -o json nodes | fields partitions | sort | xargs)" = "21 21 22" ]
}

# form ARGUMENT...: three nodes, of which a has the first 21 partitions.
form() {
	COPIES+=("$@")
	copies_form a b c
	wait_until 30 has_shares
}

# The SETs that each node has executed. The balancer does not read these counters.
sets() {
	echo "$(counter a op_set) $(counter b op_set) $(counter c op_set)"
}

# measure: PERCENTS = what a, b and c execute of the SETs of the next two seconds.
measure() {
	read -ra PERCENTS < <({ sets && sleep 2 && sets; } | xargs |
		awk '{ for (i = 1; i <= 3; i++) printf "%.0f ", 100 * ($(i + 3) - $i) / (1 + $4 + $5 + $6 - $1 - $2 - $3); print "" }')
}

is_skewed() {
	measure
	[ "${PERCENTS[0]}" -ge 60 ]
}

is_level() {
	measure
	[ $((PERCENTS[0] > 20 && PERCENTS[0] < 42 && PERCENTS[1] < 42 && PERCENTS[2] < 42)) = 1 ]
}

end_load() {
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown,'
}

test_a_busy_node_is_relieved_by_itself() {
	local began before
	form --set cluster.copies=1 --set cluster.balance=load
	began=$SECONDS
	checked_load_start 900 21
	wait_until 5 is_skewed
	before=${PERCENTS[*]}
	wait_until 0 is_level # a minute
	echo "# from $before % to ${PERCENTS[*]} % in $((SECONDS - began)) s"
	end_load
	logged b 'balance: takes a partition to level the load partition=[0-9]* from=a load=.* cause=cluster.balance' || fail "no reason in the log"
	wait_until 10 are_well a b c
}

plans_swaps() {
	[ "$(ctl c -o json rebalance --by load --dry-run 2>/dev/null | fields swap | sort -u | xargs)" = true ]
}

test_an_operator_has_backups_change_places() {
	form --set cluster.copies=3 --set data.workers=2
	checked_load_start 900 21
	wait_until 5 is_skewed
	wait_until 10 plans_swaps
	has_shares || fail "partitions have moved unasked"
	wait_until 10 ctl b rebalance --by load >"$WORK/output"
	wait_until 10 is_level
	end_load
	expect_match "metrics" "$(in_net b curl -s http://127.0.0.1:7780/metrics)" 'godwit_partition_bytes_total\{partition="[0-9]+"\} [1-9].*godwit_balance_moves\{kind="planned"\} [1-9]'
}

names_hot_key() {
	[[ $(ctl "$1" cluster check --wide | tr -s ' \n' ' ') == *'the key "popular:0" in partition'* ]]
}

test_a_hot_key_is_named_and_nothing_moves() {
	form --set cluster.balance=load --set cluster.balance_ms=2000 --set cluster.balance_floor=20
	ip netns exec "$(net_name hub)" env LD_LIBRARY_PATH="$BUILD/stage/usr/local/lib" \
		"$BUILD/tests/integration/history_client" "$(data_address a)" 86400 1 1 popular >/dev/null &
	echo $! >>"$WORK/pids"
	wait_until 20 names_hot_key c
	wait_until 10 ctl b cluster check --strict >"$WORK/output"
	! logged a 'balance: plans' || fail "moves were planned"
	kill $!
	wait_until 20 are_well a b c
}

run_tests
