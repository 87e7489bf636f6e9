#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# `cluster check` finds what is wrong at any node that is asked, and its hints work in the state in which they are given.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

# finds NODE REGEX: whether `cluster check` there ends with 1 and says so.
finds() {
	[ "$(code_of ctl "$1" cluster check)" = 1 ] && grep -qE "$2" "$WORK/output"
}

is_well() {
	[ "$(verdict "$1")" = "all is well" ]
}

has_all_copies() {
	[ "$(ctl "$1" partitions | grep -c ' 2/2 ')" = 64 ]
}

# hint NODE REGEX: what `cluster check` there advises, a godwitctl command that matches.
hint() {
	ctl "$1" cluster check | grep -oE "godwitctl $2" | head -n 1
}

# follow NODE HINT: does it there.
follow() {
	local words
	read -ra words <<<"${2#godwitctl }"
	ctl "$1" "${words[@]}"
}

test_messages_name_commands_and_keys_that_exist() {
	python3 "$TOP/tests/integration/hints.py" "$TOP" "$GODWITD" "$GODWITCTL" >"$WORK/output" || fail "some do not"
}

answers_that_the_owner_is_not_reached() { # NODE
	in_net "$1" curl -s -X PUT -d value http://127.0.0.1:7780/v1/items/key |
		grep -q 'the node that owns the key cannot be reached from this one'
}

test_a_cut_data_network_is_found_at_every_node() {
	cluster_net_create a b c
	cluster_form a b c
	cable b data down
	wait_until 20 finds a '(a .* and b|b .* and a) .*cannot reach each other on the data network'
	wait_until 10 finds c '(a .* and b|b .* and a) .*cannot reach each other on the data network'
	wait_until 10 answers_that_the_owner_is_not_reached b # b may notice a moment later than a
	cable b data up
	wait_until 20 is_well a
	wait_until 10 is_well c
	in_net b curl -s -f -X PUT -d value http://127.0.0.1:7780/v1/items/key >/dev/null || fail "not forwarded"
}

# never_blames_the_data_network NODE: for four seconds. `cluster status` shows the problems without waiting for them to pass.
never_blames_the_data_network() {
	local end=$((SECONDS + 5))
	while [ $SECONDS -lt $end ]; do
		ctl "$1" cluster status >"$WORK/output"
		! grep -q 'on the data network' "$WORK/output" || fail "$1 blames the data network"
		sleep 0.1
	done
}

# The member is away long enough to miss three PINGs, but is not declared dead, which would make the other node forget them.
test_the_data_network_is_not_blamed_for_a_member_that_was_away() {
	local CLUSTER_PROBE_MS=1000
	cluster_net_create a b
	cluster_form a b
	node_kill b
	sleep 5
	cluster_start b
	never_blames_the_data_network a
	sees_states a "a=alive b=alive " || fail "b has not returned after its restart"
	node_signal b STOP
	sleep 5
	node_signal b CONT
	never_blames_the_data_network a
	sees_states a "a=alive b=alive " || fail "b has not returned after its pause"
}

test_a_second_node_with_a_members_data_address_is_refused() {
	cluster_net_create a b
	cluster_found a
	cluster_start b --set data.address="$(data_address a)/24"
	wait_until 10 logged b 'not joined yet.*a has the data address 10.77.0.1:7700 already'
	wait_until 5 finds b 'a has the data address'
	! grep -q bootstrap "$WORK/output" || fail "it is told to create a second cluster"
	finds a 'b cannot join this cluster: a has the data address' || fail "the founder does not tell"
	expect_equal "nodes at a" "$(states_at a)" "a=alive "
}

test_one_of_two_is_gone_for_good() {
	cluster_net_create a b
	cluster_form a b
	ctl b migrate 0 b >/dev/null
	wait_until 10 owns a b 1
	expect_equal "exit code while b runs" "$(code_of ctl a cluster remove b --is-off)" 1
	expect_match "message" "$(cat "$WORK/output")" 'b is not known to be dead'
	node_kill b
	wait_until 30 finds a 'b is dead and has the only copy of 1 partitions'
	wait_until 20 cluster_value_is a node.serving False
	follow a "$(hint a 'cluster remove b --is-off')"
	accept_loss a '1 partitions \(0\) lost their items, on a at 2'
	wait_until 15 is_well a
	wait_until 5 owns a a 64
	item a set key value >/dev/null
	cluster_start b
	wait_until 20 sees_states a "a=alive b=alive "
}

# An order to found a cluster would make a second one.
test_a_node_whose_seeds_have_no_address_yet_is_not_told_to_found() {
	cluster_net_create a
	cluster_start a --set cluster.join=member.invalid:7800
	wait_until 5 finds a 'cluster.join leads to no other node so far'
	! finds a 'cluster create' || fail "it is told to found a cluster"
}

test_a_new_node_waits_for_the_others_and_then_has_a_problem() {
	cluster_net_create a
	cluster_start a --set cluster.join=10.77.0.1:7800,10.77.0.2:7800 --set cluster.expect=2
	wait_until 10 finds a '^wait +this node has not joined yet'
	wait_until 40 finds a '^problem +this node has not joined yet'
}

# Each time the first order that is given is followed as it stands.
test_two_of_three_are_gone_for_good() {
	local name
	cluster_net_create a b c
	cluster_form a b c
	ctl b migrate 0 b >/dev/null
	wait_until 10 owns a b 1
	node_kill b
	node_kill c
	wait_until 30 sees_states a "a=alive b=dead c=dead "
	wait_until 20 cluster_value_is a node.serving False
	for name in b c; do
		wait_until 10 finds a 'this node cannot reach a majority .*cluster remove [bc] --is-off. Warning: .* gives up the data'
		follow a "$(hint a 'cluster remove [^ ]+ --is-off')"
	done
	# One of three cannot know what the other two had decided, so all partitions are in doubt.
	accept_loss a '64 partitions .* may have lost items'
	wait_until 20 is_well a
	item a set key value >/dev/null
}

test_without_a_majority_nobody_is_told_to_wait() {
	cluster_net_create a b
	cluster_form a b
	ctl a cluster copies 2
	wait_until 20 has_all_copies a
	node_kill b
	wait_until 30 finds a 'cannot reach a majority'
	wait_until 30 finds a 'b is dead and owns no partitions.*cluster remove b --is-off'
	expect_equal "exit code" "$(code_of ctl a cluster remove b)" 1
	expect_match "message" "$(cat "$WORK/output")" 'until a majority runs'
	expect_equal "the hint" "$(follow a "$(hint a 'cluster remove b --is-off')")" "removed: b"
}

# advises NODE TEXT: whether the strict check passes there, and prints that.
advises() {
	[ "$(code_of ctl "$1" cluster check --strict)" = 0 ] && grep -q "^advice  *$2" "$WORK/output"
}

test_settings_that_differ_get_advice_and_fail_no_check() {
	local option
	cluster_net_create a b
	cluster_found a
	cluster_start b --set storage.eviction=on --set storage.value_size_max=2M --set cluster.acknowledge=local
	for option in storage.eviction storage.value_size_max cluster.acknowledge; do
		wait_until 30 advises a "$option differs between a and b"
	done
	! grep -qF cluster.copies_min "$WORK/output" || fail "an equal setting is named"
}

test_an_empty_node_of_its_name_takes_the_place_of_a_dead_one() {
	cluster_net_create a b
	cluster_form a b
	node_kill b
	wait_until 30 finds a 'b is dead and owns no partitions'
	cluster_start b
	wait_until 30 is_well a
}

# It has no list of members, and left no trace on its machine.
test_a_founder_that_comes_back_joins_those_who_miss_it() {
	local end
	cluster_net_create a b c
	cluster_form a b c
	ctl b migrate 0 b >/dev/null
	for end in KILL TERM; do
		node_signal a $end
		node_end a
		cluster_start a --set cluster.bootstrap=on --set cluster.join=none
		wait_until 15 logged a 'found members of a cluster that knows this node'
		wait_until 30 sees_states b "a=alive b=alive c=alive "
	done
	wait_until 20 ctl a cluster check >/dev/null
}

# survives NODE REGEX: whether the check there tells this margin.
survives() {
	[[ $(ctl "$1" cluster check --wide) =~ survives\ +$2 ]]
}

test_the_check_and_a_metric_say_how_many_failures_are_survived() {
	cluster_net_create a b c
	cluster_form a b c
	wait_until 10 survives a '0 more failures; one copy of each partition must be left'
	ctl a cluster copies 2 >/dev/null
	wait_until 30 survives b '1 more failure;'
	expect_match "metric" "$(in_net b curl -s http://127.0.0.1:7780/metrics)" 'godwit_survivable_failures 1'
	node_kill c
	wait_until 30 survives b '0 more failures; some voters are away'
	expect_match "metric" "$(in_net b curl -s http://127.0.0.1:7780/metrics)" 'godwit_survivable_failures 0'
}

# follow_a_join COPIES [ARGUMENT...]: a fourth node joins, and takes its share in about six seconds.
follow_a_join() {
	local bytes=$((24000 * 1010 * $1 / 4))
	NODE_DEFAULTS+=(--set cluster.copies="$1" --set storage.partitions=64 --set 'cluster.join=127.0.0.1:7800' "${@:2}")
	net_create a
	socket_node 1 --set cluster.join=none
	ctl a cluster create >/dev/null
	socket_node 2
	socket_node 3
	seq -f '{"key": "key:%g", "value": "'"$(printf %01000d 0)"'"}' 24000 | ctl a --timeout 20s import 2>"$WORK/output"
	ctl a cluster check --strict --wait $((60 * TIME_FACTOR)) >"$WORK/output" 2>&1 || fail "the cluster has not formed"
	sleep 2 # The members announce the size of their copies once a second.
	socket_node 4 --set migration.total_rate="$1"M
	ctl a --admin 127.0.0.4:7780 cluster check --strict --wait 2m >"$WORK/verdict" 2>"$WORK/wait.log" &
	in_net a curl -s --retry 3 http://127.0.0.1:7780/metrics >"$WORK/metrics"
	in_net a python3 "$TOP/tests/integration/join_progress.py" "$bytes" 1 2 3 4 >"$WORK/progress.log" 2>&1 || fail "the progress"
	wait $! || fail "the check has not passed"
	expect_equal "its verdict" "$(cat "$WORK/verdict")" "all is well"
	expect_match "its other lines" "$(cat "$WORK/wait.log")" 'wait  +[0-9]+ partitions are on their way.*progress  +join of n4: '
	expect_match "the metrics" "$(cat "$WORK/metrics")" 'godwit_problem\{kind="[a-z_]+"\} 1.*godwit_finding\{kind="[a-z_]+",weight="wait"\} 1'
}

test_every_member_shows_the_progress_of_a_join_with_replicas() {
	follow_a_join 2
}

test_every_member_shows_the_progress_of_a_join_of_caches() {
	follow_a_join 1 --set storage.mode=cache
}

run_tests
