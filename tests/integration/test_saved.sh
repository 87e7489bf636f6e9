#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What was saved stays on a disk through routine operations, and the tools can read it there.
# shellcheck source=tests/integration/traffic_lib.sh
. "$(dirname "$0")/traffic_lib.sh"
# shellcheck source=tests/integration/backup_lib.sh
. "$(dirname "$0")/backup_lib.sh"

form_and_save() {
	production_form --set data.workers=2
	numbered_items 3000 | item a import 2>"$WORK/output"
	store_sizes a
	wait_until 20 ctl a snapshot save >"$WORK/output" 2>&1
}

expect_all_in_files() {
	"$GODWITCTL" snapshot export "$WORK"/{a,b,c}/snapshot >"$WORK/saved" 2>"$WORK/output"
	expect_numbered_items 3000 "$WORK/saved"
	expect_equal "exported items" "$(wc -l <"$WORK/saved")" 3006
	expect_outcome 0 'whole: 3006 items.* 256 of 256 partitions' "$GODWITCTL" snapshot check "$WORK"/{a,b,c}/snapshot
}

has_all_items() {
	item a export kept: 2>"$WORK/output" >"$WORK/served" && [ "$(sort -u "$WORK/served" | wc -l)" = 3000 ]
}

test_saved_items_outlive_new_disks_and_a_power_cut() {
	local node
	form_and_save
	for node in a b c; do
		node_stop $node
		rm "$WORK/$node"/snapshot*
		production_start $node
		await_check 60 $node
	done
	for node in a b c; do node_signal $node STOP; done
	for node in a b c; do node_kill $node; done
	expect_all_in_files
	production_start a b c
	wait_until 60 has_all_items
	check_sizes b
}

# Kubernetes waits only for this before it replaces the next pod. With its replicas, the node has two thirds of the items.
test_a_node_with_a_new_disk_is_ready_only_when_it_has_saved() {
	form_and_save
	node_stop b
	rm "$WORK"/b/snapshot*
	production_start b
	wait_until 60 ctl b health --ready >"$WORK/output" 2>&1
	node_signal b STOP
	expect_outcome 0 'whole: (1[89]|2[01])[0-9]{2} items.* 17[0-2] of 256 partitions' "$GODWITCTL" snapshot check "$WORK/b/snapshot"
	node_signal b CONT
}

test_the_tools_read_the_file_of_a_restarted_node() {
	form_and_save
	node_stop c
	production_start c
	await_check 60 a b c
	expect_all_in_files
	expect_match "status" "$(ctl a snapshot status)" 'c +idle +[^ ]+ +17[01] .*former partitions at c: 17[01],'
}

# A stopped node has handed its partitions over, and its file has them as replicas: two thirds of the items.
test_former_partitions_of_another_cluster_are_set_aside() {
	local node
	form_and_save
	node_stop c
	mv "$WORK/c/snapshot" "$WORK/earlier"
	"$GODWITCTL" snapshot export "$WORK/earlier" 2>"$WORK/output" >"$WORK/expected"
	expect_match "the export" "$(cat "$WORK/output")" '(19|20)[0-9]{2} items exported'
	for node in a b; do node_kill $node; done
	rm "$WORK"/{a,b,c}/snapshot*
	production_start a b c
	await_check 60 a b c
	node_stop c
	cp "$WORK/earlier" "$WORK/c/snapshot"
	production_start c
	wait_until 60 logged c 'kept a file'
	"$GODWITCTL" snapshot export "$WORK"/c/snapshot.2* 2>"$WORK/output" | cmp - "$WORK/expected" || fail "the dated file lacks items"
	expect_equal "served items" "$(item a export kept: 2>"$WORK/output" | wc -l)" 0
}

# The pauses are the subject: each node is told to stop while the one before still sends its clients away.
test_stops_in_turn_leave_no_dated_file() {
	local node
	form_and_save
	for node in a b c; do
		node_signal $node TERM
		sleep 3
	done
	for node in a b c; do node_end $node; done
	expect_all_in_files
	production_start a b c
	await_check 60 a b c
	wait_until 20 ctl a snapshot save >"$WORK/output" 2>&1
	expect_equal "dated files" "$(find "$WORK"/{a,b,c} -name 'snapshot.2*')" ""
	wait_until 20 has_all_items
}

run_tests
