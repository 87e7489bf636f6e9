#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes that are told to stop hand over what they have, and take their share again when they are back.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

HANDOVER=(--set cluster.handover_ms=60000)
AUTO=("${HANDOVER[@]}" --set cluster.auto_rebalance=on)

# has_share AT NODE COUNT: whether it owns so many partitions, or one more.
has_share() {
	owns "$1" "$2" "$3" || owns "$1" "$2" $(($3 + 1))
}

# form_even NODE...: each gets its share.
form_even() {
	local node share=$((64 / $#))
	cluster_start "$1" --set cluster.bootstrap=on --set cluster.join=none "${AUTO[@]}"
	wait_until 10 logged "$1" 'cluster: member '
	for node in "${@:2}"; do
		cluster_start "$node" "${AUTO[@]}"
	done
	for node in "${@:2}"; do
		wait_until 30 has_share "$1" "$node" $share
	done
}

# load_start NODE...: a client that checks all answers, until load_end.
load_start() {
	local seeds
	seeds=$(for node in "$@"; do data_address "$node"; done | paste -sd ,)
	ip netns exec "$(net_name hub)" env LD_LIBRARY_PATH="$BUILD/stage/usr/local/lib" timeout 120 \
		"$BUILD/tests/integration/history_client" "$seeds" 100 3000 2 key >"$WORK/history" 2>&1 &
	LOAD=$!
	echo $LOAD >>"$WORK/pids"
}

# Its last line is in OUTCOME.
load_end() {
	local code=0
	kill "$LOAD"
	wait "$LOAD" || code=$?
	sed -i "/^$LOAD\$/d" "$WORK/pids"
	cp "$WORK/history" "$WORK/output"
	expect_equal "exit code of the client" $code 0
	OUTCOME=$(tail -n 1 "$WORK/history")
}

test_a_rolling_restart_under_load_loses_nothing() {
	local node
	build_target "${BUILD#"$TOP"/}/tests/integration/history_client"
	cluster_net_create a b c
	form_even a b c
	load_start a b c
	for node in a b c; do
		node_stop $node
		! logged $node 'items are lost' || fail "$node lost items"
		cluster_start $node "${AUTO[@]}"
		wait_until 40 is_well $node
		has_share $node $node 21 || fail "$node has no share yet"
	done
	load_end
	expect_match "outcome" "$OUTCOME" '^[1-9][0-9]+ ok, 0 failed, [0-9]+ unknown, 0 wrong, 3000 verified'
}

test_of_two_either_may_stop_and_the_other_serves_on() {
	cluster_net_create a b
	form_even a b
	fill a 40
	node_stop a
	wait_until 5 sees_states b "a=left b=alive "
	expect_equal "exit code of check" "$(code_of ctl b cluster check)" 1
	expect_match "check" "$(cat "$WORK/output")" 'a was stopped'
	# A second one, while the first is on its way back.
	cluster_launch a "${AUTO[@]}"
	node_stop b
	check_items a 40
	sleep 6 # more than cluster.fence_ms
	check_items a 40
	cluster_start b "${HANDOVER[@]}" # which takes nothing by itself
	wait_until 30 sees_states a "a=alive b=alive "
	expect_match "rebalance" "$(ctl b rebalance)" 'rebalanced: 32 partitions were to move'
	wait_until 10 owns b b 32
	check_items b 40
}

test_what_nobody_can_take_is_lost_and_said() {
	local CLUSTER_PROBE_MS=1000
	cluster_net_create a b
	cluster_start a --set cluster.bootstrap=on --set cluster.join=none "${HANDOVER[@]}"
	wait_until 10 logged a 'cluster: member '
	cluster_start b
	wait_until 20 sees_states a "a=alive b=alive "
	fill a 5
	node_signal b STOP
	node_signal a TERM
	wait_until 5 logged a 'hands its partitions over'
	item a get key-1 >/dev/null || fail "a node that hands over does not serve"
	node_signal a TERM
	node_end a
	expect_equal "exit code after a second signal" "$NODE_CODE" 143
}

# Whoever restarts one node after the other must not go on.
test_items_lost_by_a_stop_are_told_when_the_node_is_back() {
	local node
	cluster_net_create a b
	form_even a b
	wait_until 20 is_well a
	cluster_start_again b --set cluster.handover_ms=0
	wait_until 30 is_well b
	fill b 20
	cluster_start_again b
	for node in a b; do
		wait_until 30 accepts_loss $node
		expect_match "check at $node" "$(ctl $node cluster check)" 'b lost [0-9]+ items when it was stopped'
		expect_equal "exit code at $node" "$(code_of ctl $node cluster check)" 1
	done
	accept_loss b
	wait_until 10 is_well a
	wait_until 10 is_well b
}

# cluster_start_again NODE [ARGUMENT...]
cluster_start_again() {
	node_stop "$1"
	cluster_start "$1" "${AUTO[@]}" "${@:2}"
}

# accepts_loss NODE: whether nothing else is wrong.
accepts_loss() {
	[ "$(verdict "$1" --accept-data-loss)" = "all is well" ]
}

test_a_cluster_that_is_shut_down_does_not_wait() {
	local node start=$SECONDS
	cluster_net_create a b c
	form_even a b c
	fill a 20
	start=$SECONDS
	for node in a b c; do
		node_signal $node TERM
	done
	for node in a b c; do
		node_end $node
		expect_equal "exit code of $node" "$NODE_CODE" 0
	done
	expect_at_most "seconds" $((SECONDS - start)) 8
	logged a 'items are lost: .* reason="no other member can take them"' || fail "a does not say what is lost"
}

test_a_node_by_itself_says_what_is_lost() {
	net_create a
	node_start a
	wait_until 3 logged a 'items are kept in memory only'
	ctl a set key value >/dev/null
	node_stop a
	logged a 'warning node: items are lost: .* items=1 partitions=64' || fail "it does not say what is lost"
	node_start a
	node_stop a
	! logged a 'items are lost' || fail "it had none"
}

run_tests
