#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The network of node c is sick, in the cluster of docs/production.md. The clients of a and b go on.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

# switch_drops MATCH...: the hub drops the frames between nodes that match, and no others.
switch_drops() {
	local match
	{
		echo 'flush ruleset'
		echo 'add table bridge sick'
		echo 'add chain bridge sick between { type filter hook forward priority 0; }'
		for match in "$@"; do
			echo "add rule bridge sick between $match drop"
		done
	} | in_net hub nft -f -
}

lose_full_frames() {
	switch_drops {i,o}'ifname data-c meta length > 1450'
}

# A veth with this offload carries a series as one long packet.
lose_series() {
	local node
	for node in a b c; do
		in_net "$node" ethtool -K data tx-udp-segmentation on
	done
	switch_drops {i,o}'ifname data-c ip protocol udp meta length > 1600'
}

FIFTH='numgen random mod 100 < 20'

has_rates() {
	[ "$(wc -l <"$WORK/rates")" -ge "$1" ]
}

# measure SECONDS: sets RATE to the mean answers a second over the 5 s after so many seconds.
measure() {
	local end=$(($(wc -l <"$WORK/rates") + $1 + 5))
	wait_until 60 has_rates $end
	RATE=$(head -n $end "$WORK/rates" | tail -n 5 | awk '{ sum += $1 } END { print int(sum / 5) }')
}

begin() {
	prefer_this_case
	production_form "$@"
	store_sizes a
	: >"$WORK/rates"
	ip netns exec "$(net_name hub)" python3 -B "$TOP/tests/integration/paced_clients.py" "$WORK/secrets" \
		"$(data_address a):6380" "$(data_address b):6380" >"$WORK/rates" 2>"$WORK/clients.log" &
	CLIENTS=$!
	echo $CLIENTS >>"$WORK/pids"
	measure 2
	RATE_BEFORE=$RATE
}

expect_progress() {
	measure 15
	echo "# $RATE_BEFORE answers a second before, $RATE from 15 s after the fault; each second: $(xargs <"$WORK/rates")"
	kill "$CLIENTS"
	wait "$CLIENTS" || fail "the clients have failed: $(tail -n 1 "$WORK/clients.log")"
	sed -i "/^$CLIENTS\$/d" "$WORK/pids"
	[ $((100 * RATE)) -ge $((80 * RATE_BEFORE)) ] || fail "the rate has fallen from $RATE_BEFORE to $RATE"
	check_sizes a
}

# is_only_problem PATTERN
is_only_problem() {
	! ctl a cluster check >"$WORK/check.log" && [ "$(grep -c ^problem "$WORK/check.log")" = 1 ] &&
		grep -q "^problem  *$1" "$WORK/check.log"
}

repair() {
	switch_drops
	await_check 90 a b c
	check_sizes c
}

test_full_frames_are_lost() {
	begin
	lose_full_frames
	expect_progress
	wait_until 10 is_only_problem 'c loses full-size frames'
	repair
}

test_series_are_lost() {
	begin
	lose_series
	expect_progress
	wait_until 10 is_only_problem 'c loses series'
	repair
}

test_without_segmentation_no_series_is_lost() {
	begin --set data.segmentation=off
	lose_series
	expect_progress
	await_check 10 a
}

test_a_fifth_is_lost_in_both_directions() {
	begin
	switch_drops {i,o}"ifname data-c $FIFTH"
	expect_progress
	wait_until 10 is_only_problem 'c loses many frames'
	owns a c 0 || fail "c has kept partitions"
	! ctl c health >"$WORK/output" 2>&1 || fail "c has kept its clients"
	in_net a curl -sf --cacert "$GODWIT_CA_FILE" -H "Authorization: Bearer $LOGIN_SECRET" \
		https://127.0.0.1:7781/metrics >"$WORK/metrics"
	grep -q '^godwit_member_sick{member="c",symptom="loses many frames"' "$WORK/metrics" || fail "no metric names c"
	repair
}

test_a_fifth_is_lost_in_one_direction() {
	begin
	switch_drops "iifname data-c $FIFTH"
	expect_progress
	wait_until 10 is_only_problem 'c loses many frames'
}

test_a_flow_to_each_node_is_dead() {
	begin --set data.workers=2
	switch_drops 'iifname data-c udp sport 7701 udp dport 7701'
	expect_progress
	wait_until 10 is_only_problem 'c loses many frames'
	repair
}

# procedures_lib.sh looks for the same line of the log.
test_a_stuttering_node_is_named() {
	begin
	wait_until 30 eval 'fault c pause on; sleep 0.4; fault c pause off; sleep 0.1; logged a "many requests fail or wait.*node=c"'
	expect_match "the check" "$(ctl a cluster check || true)" 'many requests fail.* from a to c'
	await_check 15 a b c
}

has_an_end_given_way() {
	owns c a 0 || owns c b 0
}

test_one_link_loses_a_fifth() {
	production_form
	store_sizes c
	switch_drops "iifname data-a oifname data-b $FIFTH"
	wait_until 30 has_an_end_given_way
	check_sizes c
	repair
}

stop_c_under_load() {
	node_signal c TERM
	expect_progress
	wait_until 30 logged c 'left the cluster\|makes no progress'
	node_end c
	expect_equal "exit code of c" "$NODE_CODE" 0
}

test_a_node_that_loses_full_frames_stops() {
	begin
	lose_full_frames
	stop_c_under_load
}

has_a_share_again() {
	ctl a nodes | awk '$1 == "c" && $4 >= 72 { found = 1 } END { exit !found }'
}

test_a_node_that_loses_full_frames_joins_again() {
	production_form
	store_sizes a
	lose_full_frames
	node_kill c
	wait_until 30 owns a c 0
	production_start c
	wait_until 90 has_a_share_again
	check_sizes a
}

test_a_full_store_gets_its_share_back_after_a_pause() {
	production_form --set storage.memory=64M
	in_net hub "$BUILD/godwit-bench" --server "$(data_address a)" --admin "$(data_address a):7781" --follow-map --quiet \
		--load 75k --value-size 1000 --duration 0 >"$WORK/bench.log" 2>&1
	fault c pause on
	wait_until 30 owns a c 0
	wait_until 30 logged a 'declared dead.* node=c'
	fault c pause off
	wait_until 60 has_a_share_again
}

test_a_node_that_loses_a_fifth_stops() {
	begin
	switch_drops {i,o}"ifname data-c $FIFTH"
	stop_c_under_load
}

test_a_node_that_cannot_save_stops() {
	begin
	mv "$WORK/c" "$WORK/c.gone"
	touch "$WORK/c"
	stop_c_under_load
	logged c 'other members have all its items' || fail "c has not tried to save"
	! logged c 'is lost' || fail "c reports a loss"
}

count_given_up() {
	cat "$(node_log a)" "$(node_log b)" "$(node_log c)" | grep -cE 'gives up a copy|owner has failed|loses frames' || true
}

test_full_links_cost_no_replica() {
	local node before queue
	production_form
	store_sizes a
	before=$(count_given_up)
	for node in a b c; do
		in_net hub tc qdisc add dev "data-$node" root tbf rate 8mbit burst 20k limit 100k
	done
	in_net hub "$BUILD/godwit-bench" --server "$(data_address a)" --admin "$(data_address a):7781" --follow-map --quiet \
		--keys 20k --mix set=1 --ops 16 --outstanding 600 --duration 40 >"$WORK/bench.log" 2>&1 || true
	queue=$(in_net hub tc -s qdisc show dev data-a | grep Sent)
	echo "# $queue; $(counter a op_set) writes at a"
	expect_match "the queue of a full link" "$queue" 'dropped [0-9]{3}'
	check_sizes a
	expect_equal "copies that were given up" "$(count_given_up)" "$before"
}

run_tests
