#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What a node keeps if nobody sets storage.snapshot and cluster.copies. Most other suites set both, as lib.sh says.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

use_defaults_of_users
ALONE=(--set data.address=127.0.0.1/8)
SECOND=(--set node.name=second --set data.address=127.0.0.2/8 --set admin.listen=off)
JOIN=(--set 'cluster.join=127.0.0.1:7800,127.0.0.2:7800,127.0.0.3:7800' --set cluster.probe_ms=250)

local_item() {
	ctl a --server 127.0.0.1 "$@"
}

# work_in FOLDER: nodes start there, and have no state directory.
work_in() {
	mkdir -p "$1"
	cd "$1"
	export STATE_DIRECTORY=
}

# as_host NAME: from now on, godwitd has this host name, as in a new container.
as_host() {
	printf '#!/bin/sh\nexec unshare --uts sh -c '\''hostname %s && exec "$@"'\'' - "%s" "$@"\n' "$1" "$BUILD/godwitd" >"$WORK/$1"
	chmod +x "$WORK/$1"
	GODWITD=$WORK/$1
}

# expect_refusal REGEX COMMAND...: the command does not start a node, and says so.
expect_refusal() {
	expect_equal "exit code" "$(code_of in_net a timeout 30 "${@:2}")" 1
	expect_match "advice" "$(cat "$WORK/output")" "$1"
}

test_a_store_keeps_its_items_in_its_working_directory() {
	net_create a
	work_in "$WORK/here"
	node_start a "${ALONE[@]}"
	local_item set kept value >/dev/null
	node_stop a
	expect_equal "files" "$(ls)" snapshot
	node_start a "${ALONE[@]}"
	expect_equal "the item" "$(local_item get kept)" value
}

test_a_new_container_finds_the_items_in_its_volume() {
	local image=(--config "$TOP/scripts/container/godwitd.yaml" "${ALONE[@]}" --set node.memory_max=none)
	net_create a
	work_in "$WORK/here"
	mkdir "$WORK/volume"
	STATE_DIRECTORY=$WORK/volume:$WORK/other
	as_host first
	node_start a "${image[@]}"
	local_item set kept value >/dev/null
	node_stop a
	as_host second
	node_start a "${image[@]}"
	expect_equal "the item" "$(local_item get kept)" value
	expect_equal "files in the working directory" "$(ls)" ""
}

test_a_member_keeps_its_name_in_a_new_container() {
	local member=(--set node.name=auto --set cluster.bootstrap=on)
	net_create a
	as_host first
	socket_node 1 "${member[@]}"
	wait_until 20 sees_all_served a
	local_item set kept value >/dev/null
	node_stop a/1
	as_host second
	socket_node 1 "${member[@]}"
	wait_until 20 sees_all_served a
	expect_equal "members" "$(states_at a)" "first=alive "
	expect_equal "the item" "$(local_item get kept)" value
	node_stop a/1
	expect_refusal 'set node.name to first' "$GODWITD" "${NODE_DEFAULTS[@]}" "${ALONE[@]}" "${member[@]}" --set cluster.listen=127.0.0.1:7800 \
		--set cluster.insecure_bus=on --set data.workers=2 --set storage.snapshot="$(node_state_directory a/1)/snapshot"
}

test_a_second_node_in_the_same_directory_is_refused() {
	local advice="another running node uses $WORK/here/snapshot: start each node in a directory of its own.*or to none"
	net_create a
	work_in "$WORK/here"
	node_start a "${ALONE[@]}"
	local_item set kept value >/dev/null
	expect_refusal "$advice" "$GODWITD" "${NODE_DEFAULTS[@]}" "${SECOND[@]}"
	ctl a snapshot save >/dev/null
	expect_refusal "$advice" "$GODWITD" "${NODE_DEFAULTS[@]}" "${SECOND[@]}"
	node_start a/second "${SECOND[@]}" --set storage.snapshot=none
	node_kill a
	node_start a "${ALONE[@]}"
	expect_equal "the item" "$(local_item get kept)" value
}

test_a_directory_that_cannot_be_written_refuses_the_start() {
	local advice='a container needs a volume. Or set storage.snapshot to another file, or to none' action
	local user=(setpriv --reuid=65534 --regid=65534 --clear-groups "$WORK/godwitd" "${NODE_DEFAULTS[@]}" "${ALONE[@]}")
	net_create a
	install "$GODWITD" "$WORK/godwitd"
	chmod 755 "$WORK"
	install -d -o 65534 "$WORK/run"
	RUNTIME_DIRECTORY=$WORK/run
	work_in "$WORK/here"
	expect_refusal "cannot write to the directory $WORK/here: Permission denied.*$advice" "${user[@]}"
	for action in "" --check-config; do
		expect_refusal "cannot write to the directory $WORK/here: Read-only file system.*$advice" unshare --mount \
			sh -c 'mount -t tmpfs -o ro none "$0" && cd "$0" && exec "$@"' "$WORK/here" "$GODWITD" "${NODE_DEFAULTS[@]}" "${ALONE[@]}" $action
	done
}

test_a_cache_and_the_questions_about_a_store_create_no_file() {
	local action
	net_create a
	work_in "$WORK/here"
	for action in --check-config --help --help-config --print-config; do
		expect_equal "exit code of $action" "$(code_of in_net a "$GODWITD" "${NODE_DEFAULTS[@]}" "${ALONE[@]}" $action)" 0
	done
	expect_match "the printed options" "$(cat "$WORK/output")" "snapshot: $WORK/here/snapshot.*copies: auto"
	node_start a "${ALONE[@]}" --set storage.mode=cache
	local_item set lost value >/dev/null
	node_stop a
	expect_equal "files" "$(ls -A)" ""

	node_start a "${ALONE[@]}"
	expect_equal "exit code of a check beside the node" "$(code_of in_net a "$GODWITD" "${NODE_DEFAULTS[@]}" "${ALONE[@]}" --check-config)" 0
}

# ---- copies ----

# expect_copies COUNT: all three nodes agree on it, and the check has no advice about their options.
expect_copies() {
	local node
	wait_until 60 has_share n3
	wait_until 60 cluster_value_is a cluster.copies "$1"
	for node in 1 2 3; do
		wait_until 60 eval "[ \"\$(verdict a --admin 127.0.0.$node:7780)\" = 'all is well' ]"
	done
	expect_equal "copies" "$(cluster_value a cluster.copies)" "$1"
}

test_a_new_store_has_two_copies() {
	local node
	net_create a
	for node in 1 2 3; do
		socket_node $node "${JOIN[@]}" --set cluster.expect=3
	done
	expect_copies 2
}

test_a_new_cache_and_a_store_without_fencing_have_one_copy() {
	local option
	net_create a
	for option in storage.mode=cache cluster.fencing=none; do
		socket_node 1 --set cluster.bootstrap=on --set $option
		wait_until 20 sees_all_served a
		expect_equal "copies with $option" "$(cluster_value a cluster.copies)" 1
		node_stop a/1
	done
}

# A node that names no number asks for the cluster's, so the number also outlasts the node that has named it.
test_nodes_without_the_option_keep_the_number_of_their_cluster() {
	local copies node
	net_create a
	for copies in 1 3; do
		socket_node 1 "${JOIN[@]}" --set cluster.join=none --set cluster.bootstrap=on --set cluster.copies=$copies
		socket_node 2 "${JOIN[@]}"
		socket_node 3 "${JOIN[@]}"
		expect_copies $copies
		node_stop a/1
		socket_node 1 "${JOIN[@]}"
		expect_copies $copies
		kill -TERM "$(node_pid a/1)" "$(node_pid a/2)" "$(node_pid a/3)"
		for node in 1 2 3; do node_end a/$node; done
		for node in 1 2 3; do socket_node $node "${JOIN[@]}"; done
		expect_copies $copies
		for node in 1 2 3; do node_kill a/$node; done
		rm -r "$WORK"/*.state
	done
}

test_the_option_changes_the_number_of_a_store_that_had_the_default() {
	local node
	test_a_new_store_has_two_copies
	for node in 3 2 1; do
		expect_equal "copies before n$node has the option" "$(cluster_value a cluster.copies)" 2
		node_stop a/$node
		socket_node $node "${JOIN[@]}" --set cluster.copies=1
		wait_until 60 has_share n$node
	done
	expect_copies 1
}

run_tests
