#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A host that has left or was removed stays out when it boots again, until the operator lets it in. Every other member rejoins.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"
# shellcheck source=tests/integration/release_lib.sh
. "$(dirname "$0")/release_lib.sh"

# form_four [ARGUMENT...]
form_four() {
	PRODUCTION_HOSTS+=(d)
	production_form "$@"
	production_start d
	await_check 60 a b c d
	store_sizes a
}

let_d_leave() {
	wait_until 30 ctl d cluster leave >"$WORK/output" 2>&1
	node_end d
	expect_equal "exit code after the leave" "$NODE_CODE" 0
}

# remove_d [--is-off]
remove_d() {
	wait_until 60 ctl a cluster remove d "$@" >"$WORK/output" 2>&1
}

# expect_to_end_retired NODE
expect_to_end_retired() {
	END_S_MAX=60 node_end "$1"
	expect_equal "exit code of the retired $1" "$NODE_CODE" 3
	logged "$1" 'this host is retired.* command="rm ' || fail "$1 does not say how to let it in"
}

# expect_d_to_stay_out STATE: the members go on seeing it in that state.
expect_d_to_stay_out() {
	production_launch d --set node.name=d
	expect_to_end_retired d
	expect_equal "states" "$(states_at a)" "a=alive b=alive c=alive d=$1 "
}

expect_d_to_join() {
	production_start d
	wait_until 60 sees_states a "a=alive b=alive c=alive d=alive "
	await_check 60 a d
	! owns a d 0 || fail "d has got no partitions"
}

let_d_in() {
	sh -ec "$(sed -n 's/.*this host is retired.* command="\(.*\)"$/\1/p' "$(node_log d)")"
	expect_d_to_join
}

leave_and_return() {
	form_four
	let_d_leave
	expect_d_to_stay_out left
	let_d_in
	node_stop d
	expect_d_to_join
	check_sizes d
}

test_a_store_that_has_left_stays_out_until_it_is_let_in() {
	leave_and_return
}

test_a_cache_that_has_left_stays_out_until_it_is_let_in() {
	PRODUCTION_MODE=cache
	leave_and_return
}

# No snapshot knows the process of c that has run between the two power cuts.
test_a_host_that_is_removed_after_two_power_cuts_stays_out() {
	local node
	production_form
	store_sizes a
	ctl a snapshot save >"$WORK/output" 2>&1
	for _ in first second; do
		kill -STOP "$(node_pid a)" "$(node_pid b)" "$(node_pid c)"
		for node in a b c; do
			node_kill $node
		done
		production_start a b
		[ -e "$WORK/was_cut" ] || { production_start c && wait_until 60 cluster_value_is c node.serving True; }
		touch "$WORK/was_cut"
	done
	wait_until 60 eval 'ctl a cluster check 2>&1 | grep -q "remove c --is-off, which restores them from the saved replicas"'
	wait_until 60 ctl a cluster remove c --is-off >"$WORK/output" 2>&1
	wait_until 60 owns a c 0
	production_launch c --set node.name=c
	expect_to_end_retired c
}

# The host first boots while all members are off too, and so continues its cluster by itself.
remove_while_off() {
	local node
	form_four
	node_kill d
	remove_d "$@"
	await_check 60 a b c
	for node in a b c; do
		node_signal $node TERM
	done
	for node in a b c; do
		node_end $node
	done
	production_start d
	wait_until 30 logged d 'continues the cluster'
	node_stop d
	production_start d
	wait_until 30 logged d 'continues the cluster'
	production_start a b c
	expect_to_end_retired d
	await_check 60 a b c
	expect_d_to_stay_out removed
	let_d_in
}

test_a_store_that_was_removed_while_off_stays_out_after_a_restart_of_all() {
	remove_while_off
	check_sizes d
}

test_a_cache_that_was_removed_while_off_stays_out_after_a_restart_of_all() {
	PRODUCTION_MODE=cache
	remove_while_off --is-off
}

# They would be a majority of the earlier voters.
test_two_voters_that_were_given_up_stay_out() {
	local node
	production_form
	node_kill b
	node_kill c
	wait_until 30 sees_states a "a=alive b=dead c=dead "
	for node in b c; do
		ctl a cluster remove $node --is-off >"$WORK/output" 2>&1
	done
	wait_until 60 sees_all_served a
	for node in b c; do
		production_launch $node --set node.name=$node
	done
	expect_to_end_retired b
	expect_to_end_retired c
	expect_equal "states" "$(states_at a)" "a=alive b=removed c=removed "
	! logged a 'another history' || fail "a reports a fork"
}

test_a_removed_host_stays_out_but_a_new_machine_takes_its_name() {
	form_four
	node_stop d
	remove_d
	expect_d_to_stay_out removed
	find "$WORK/d" -type f ! -name godwitd.yaml -delete
	expect_d_to_join
}

test_a_host_that_was_removed_while_cut_off_notes_that() {
	form_four
	fault d data-both on
	remove_d
	fault d data-both off
	expect_to_end_retired d
	expect_d_to_stay_out removed
	let_d_in
}

# Kubernetes scales a StatefulSet down by SIGTERM, and the chart has the cluster forget the pod.
test_a_forgotten_member_rejoins_with_its_files() {
	local end
	form_four --set cluster.forget_ms=1000
	for end in node_stop node_kill; do
		$end d
		wait_until 60 sees_states a "a=alive b=alive c=alive d=removed "
		expect_d_to_join
	done
	check_sizes d
}

test_a_cancelled_leave_retires_nobody() {
	form_four --set migration.rate=64K
	wait_until 30 ctl d cluster leave --no-wait >"$WORK/output" 2>&1
	ctl d cluster leave --cancel >"$WORK/output"
	node_kill d
	production_start d
	wait_until 60 sees_states a "a=alive b=alive c=alive d=alive "
	wait_until 60 cluster_value_is d node.serving True
}

test_a_host_that_crashes_at_the_end_of_its_leave_stays_out() {
	form_four
	wait_until 30 ctl d cluster leave --no-wait >"$WORK/output" 2>&1
	timeout 60 tail -s 0.01 -n +1 -f "$(node_log d)" --pid "$(node_pid d)" |
		{ grep -q 'this host is retired\|left the cluster' && node_signal d KILL; } || true
	node_end d
	production_launch d --set node.name=d
	expect_to_end_retired d
}

test_a_node_without_files_says_that_it_would_join_again() {
	form_four --set storage.snapshot=none
	let_d_leave
	logged d 'warning .*joins again at its next start: disable its service' || fail "d does not warn"
	expect_d_to_join
}

leave_under_the_previous_release() {
	use_release dc63861f
	PRODUCTION_HOSTS+=(d)
	production_form
	GODWITD=$OLD_GODWITD production_start d
	await_check 60 a b c d
	let_d_leave
	expect_d_to_stay_out left
	let_d_in
}

test_a_store_that_has_left_under_the_previous_release_stays_out() {
	leave_under_the_previous_release
}

test_a_cache_that_has_left_under_the_previous_release_stays_out() {
	PRODUCTION_MODE=cache
	leave_under_the_previous_release
}

test_a_removal_beside_a_member_of_the_previous_release_keeps_the_host_out() {
	use_release dc63861f
	PRODUCTION_HOSTS+=(d)
	production_prepare
	GODWITD=$OLD_GODWITD production_start c
	production_start a b d
	await_check 60 a b c d
	node_kill d
	remove_d
	await_check 60 a b c
	production_launch d --set node.name=d --set cluster.join=10.77.0.1:7800,10.77.0.2:7800,10.77.0.4:7800
	expect_to_end_retired d
	await_check 60 a b c
	let_d_in
}

run_tests
