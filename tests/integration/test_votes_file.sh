#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A cache from `godwitctl init` restarts with any majority of its nodes. One without a file of votes warns of a seed that is no member.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

PRODUCTION_MODE=cache

# check_says NODE REGEX [OPTION...]
check_says() {
	[[ $(ctl "$1" "${@:3}" cluster check --strict 2>&1 | tr -s ' \n' ' ') =~ $2 ]]
}

# serves_all NODE
serves_all() {
	local key
	for key in {1..40}; do
		item "$1" set "key$key" value >/dev/null 2>&1 || return
	done
	! check_says "$1" 'no node serves'
}

# switch_off NODE: nothing tells the others that its process has ended.
switch_off() {
	fault "$1" data-both on
	node_kill "$1"
}

kill_nodes() {
	local node
	for node; do
		node_signal "$node" KILL
	done
	for node; do
		node_reap "$node"
	done
}

# All nodes have d in cluster.join.
form_with_a_retired_host() {
	PRODUCTION_HOSTS+=(d)
	production_prepare --set cluster.join="$(echo 10.77.0.{1,2,3,4}:7800 | tr ' ' ,)"
	production_start a b c d
	await_check 60 a b c d
	wait_until 30 ctl d cluster leave >"$WORK/output" 2>&1
	node_end d
}

test_two_nodes_serve_all_after_a_power_cut_and_after_a_further_crash() {
	production_form --set data.workers=2
	item a set old value >/dev/null
	switch_off c
	kill_nodes a b
	production_start a b
	wait_until 40 serves_all a
	expect_equal "exit code for an item from before" "$(code_of item b get old)" 1
	check_says a 'c is dead' || fail "the check does not name the missing host"
	kill_nodes b
	production_start b
	wait_until 20 serves_all b
	fault c data-both off
	production_start c
	await_check 60 a b c
}

# A limit on the size of its files stands for a full disk at a. Without a's votes, b would be no majority.
test_a_node_saves_its_votes_again_when_its_disk_has_room() {
	production_form
	prlimit --pid "$(node_pid a)" --fsize=1000000:
	node_stop c
	production_start c
	wait_until 20 check_says b 'a cannot save its votes'
	prlimit --pid "$(node_pid a)" --fsize=unlimited:
	await_check 60 a b c
	logged a 'saves its votes again' || fail "the log does not tell of the repair"
	switch_off c
	kill_nodes a b
	production_start a b
	wait_until 40 serves_all a
	expect_equal "era" "$(cluster_value a table.era)" 1
}

# Six workers would give a new cluster 512 partitions.
test_a_retired_host_and_more_workers_do_not_hold_up_a_restart() {
	form_with_a_retired_host
	await_check 30 a b c
	kill_nodes a b c
	PRODUCTION_OPTIONS+=(--set data.workers=6 --set node.memory_max=2G)
	production_start a b c
	await_check 60 a b c
	logged a 'cluster: member .* partitions=256$' || fail "the cluster has not kept its partitions"
	serves_all a || fail "some keys are not served"
}

test_a_cache_that_is_given_another_number_of_partitions_is_created_anew() {
	production_form
	kill_nodes a b c
	PRODUCTION_OPTIONS+=(--set storage.partitions=32)
	production_start a b c
	await_check 60 a b c
	logged a 'cluster: member .* partitions=32$' || fail "the option has no effect"
}

test_a_cache_without_the_file_warns_of_a_retired_seed_until_each_node_has_one() {
	local node
	PRODUCTION_CHANGES+='; /votes_file/d'
	form_with_a_retired_host
	wait_until 10 check_says a 'cluster.join of a lists 10.77.0.4:7800, which is no member'
	wait_until 30 ctl a cluster check >/dev/null
	for node in a b c; do
		wait_until 10 check_says a "cluster.join of [$node-c] lists"
		node_stop $node
		sed -i "/^cluster:/a\\  votes_file: $WORK/$node/votes" "$WORK/$node/godwitd.yaml"
		production_start $node
		wait_until 60 ctl $node cluster check >/dev/null
	done
	await_check 30 a b c
}

test_caches_that_share_the_file_or_lack_its_folder_fail_the_check() {
	local node files=(shared shared missing/votes)
	net_create a
	for node in 1 2 3; do
		socket_node $node --set storage.mode=cache --set cluster.votes_file="$WORK/${files[node - 1]}" \
			--set cluster.join=127.0.0.1:7800,127.0.0.2:7800,127.0.0.3:7800 --set cluster.expect=3
	done
	wait_until 40 check_says a 'n2 cannot save its votes: .* a writable path'
	wait_until 40 check_says a 'n3 cannot save its votes'
	expect_equal "exit code of the check" "$(code_of ctl a cluster check)" 1
	logged a/2 'cannot use the file for its votes.*another process has it' || fail "n2 does not warn"
	logged a/3 'cannot use the file for its votes.*No such file' || fail "n3 does not warn"
	wait_until 20 ctl a --server 127.0.0.1 set key value >"$WORK/output" 2>&1
}

test_a_file_of_another_kind_is_left_alone() {
	local named=(--set cluster.votes_file="$WORK/notes")
	echo 'not votes' >"$WORK/notes"
	net_create a
	socket_node 1 "${named[@]}" --set cluster.bootstrap=on
	wait_until 20 check_says a 'n1 cannot save its votes'
	logged a/1 'it is no file of votes' || fail "the log does not say why"
	code_of in_net a "$GODWITD" --check-config "${named[@]}" >/dev/null
	expect_match "--check-config" "$(cat "$WORK/output")" 'cluster.votes_file: .*notes is no file of votes'
	expect_equal "the file" "$(cat "$WORK/notes")" 'not votes'
}

run_tests
