#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Restored files, cloned disks and empty nodes do not overrule the nodes that have the items.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

PRODUCTION_DELAY_US=500

# start_with NODE ARGUMENT...: as production_start, with further arguments for this start only.
start_with() {
	local PRODUCTION_OPTIONS=("${PRODUCTION_OPTIONS[@]}" "${@:2}")
	production_start "$1"
}

# says NODE TEXT: whether the check at that node prints the text.
says() {
	[[ $(ctl "$1" cluster check | tr -s ' \n' ' ') == *"$2"* ]]
}

# Node a is stopped last, so its files have all items, and name it as the only voter. Later its machine is lost.
lose_a_after_copying_its_files() {
	local node
	production_form
	store_sizes a
	for node in c b a; do
		node_stop $node
	done
	cp -r "$WORK/a" "$WORK/old"
	production_start a b c
	wait_until 60 are_well a b c
	node_kill a
	wait_until 30 sees_all_served b
	store_sizes b
	fault a data-both on
}

test_an_old_snapshot_waits_for_its_members() {
	lose_a_after_copying_its_files
	cp "$WORK/old/snapshot" "$WORK/a"
	rm "$WORK/a/snapshot.votes"
	production_start a
	wait_until 30 says a 'these voters do not answer'
	fault a data-both off
	wait_until 60 are_well a b c
	check_sizes a
}

# cp writes into the existing file of votes, so the node cannot tell that it is old.
test_a_disk_that_was_set_back_gives_way_to_its_cluster() {
	lose_a_after_copying_its_files
	cp "$WORK"/old/snapshot{,.votes} "$WORK/a"
	production_start a
	wait_until 30 sees_all_served a
	fault a data-both off
	wait_until 30 logged a 'joins without them'
	wait_until 60 tells_only_loss a 'accept-loss'
	check_sizes a
}

# The operator has chosen the restored node, so it keeps its writes when the removed nodes are switched on again.
test_removed_nodes_do_not_overrule_a_restored_one() {
	local node
	lose_a_after_copying_its_files
	node_kill b
	node_kill c
	fault a data-both off
	cp "$WORK/old/snapshot" "$WORK/a"
	rm "$WORK/a/snapshot.votes"
	production_start a
	wait_until 30 says a 'these voters do not answer'
	for node in b c; do
		ctl a cluster remove $node --is-off
	done
	wait_until 60 sees_all_served a
	store_sizes a
	production_start b c
	wait_until 60 says a 'has another history'
	sleep 10 # b and c become a majority of their own meanwhile.
	! logged a 'starts anew' || fail "a has given way"
	check_sizes a
}

# b and c cannot learn of their removal, and are a majority of the earlier voters.
test_removed_voters_that_start_out_of_reach_are_reported_and_can_join() {
	local node
	production_form
	store_sizes a
	node_kill b
	node_kill c
	wait_until 30 sees_states a "a=alive b=dead c=dead "
	for node in b c; do
		ctl a cluster remove $node --is-off
	done
	wait_until 60 sees_all_served a
	ctl a cluster accept-loss
	store_sizes a
	fault a data-both on
	production_start b c
	wait_until 30 logged b 'reached a majority'
	fault a data-both off
	wait_until 60 says b 'has another history'
	wait_until 30 says a 'has another history'
	check_sizes a
	for node in b c; do
		node_kill $node
		rm -f "$WORK/$node"/snapshot*
	done
	production_start b c
	wait_until 60 are_well a b c
	check_sizes b
}

test_the_clone_of_a_living_member_exits() {
	PRODUCTION_HOSTS+=(d)
	production_form
	store_sizes a
	ctl a snapshot save >"$WORK/output"
	cp "$WORK/a/snapshot" "$WORK/d"
	store_sizes a
	start_with d --set node.name=a --set cluster.join=10.77.0.4:7800 --set cluster.expect=none
	wait_until 90 logged d 'start it with another cluster.name'
	node_end d
	expect_equal "exit code of the clone" "$NODE_CODE" 3
	! logged b 'a member has restarted' || fail "b has taken the clone for a"
	wait_until 30 are_well a b c
	check_sizes a
}

# fill_single_node NODE
fill_single_node() {
	start_with "$1" --set cluster.listen=off --set cluster.join=none --set cluster.expect=none --set cluster.copies=1 --set cluster.key_file=none
	store_sizes "$1"
	node_stop "$1"
}

# Without items the node with the smallest id creates the cluster, so each name is tried.
test_the_node_with_items_creates_the_cluster() {
	local single node
	production_prepare
	for single in a b c; do
		fill_single_node $single
		production_start a b c
		wait_until 60 are_well a b c
		check_sizes a
		for node in a b c; do
			node_kill $node
			rm "$WORK/$node"/snapshot*
		done
	done
}

test_an_empty_node_waits_until_the_one_with_items_is_told_to_create() {
	production_prepare --set cluster.expect=none
	fill_single_node a
	production_start a c
	start_with b --set cluster.bootstrap=on
	wait_until 30 says b 'a has items'
	wait_until 30 ctl a cluster create
	wait_until 60 are_well a b c
	check_sizes b
}

test_a_witness_without_a_disk_does_not_empty_the_others() {
	local witness=(--set cluster.weight=0 --set storage.snapshot=none)
	production_prepare
	production_start a b
	start_with c "${witness[@]}"
	wait_until 60 are_well a b c
	store_sizes a
	node_stop c
	node_stop b
	node_stop a
	start_with c "${witness[@]}" --set cluster.expect=none --set cluster.bootstrap=on
	wait_until 30 sees_all_served c
	production_start a b
	wait_until 60 sees_all_served a
	check_sizes a
	says a 'there is a second cluster' || fail "the check does not name the witness's cluster"
}

run_tests
