#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Three nodes of 16 MB: commands whose items would not fit are refused, and cluster check warns of a stop that would lose items.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

# form [ARGUMENT...]
form() {
	local options=(--set storage.memory=16M --set storage.huge_pages=off --set data.workers=1 "$@")
	net_create a
	socket_node 1 "${options[@]}" --set cluster.bootstrap=on
	wait_until $READY_S_MAX logged a/1 'cluster: member '
	socket_node 2 "${options[@]}" --set cluster.join=127.0.0.1:7800
	socket_node 3 "${options[@]}" --set cluster.join=127.0.0.1:7800
	wait_until 30 has_share n2
	wait_until 30 has_share n3
	wait_until 30 is_well a
}

# load COUNT: items of 1,000 bytes.
load() {
	in_net a "$BUILD/godwit-bench" --server 127.0.0.1 --follow-map --load "$1" --value-size 1000 --duration 0 >"$WORK/output" 2>&1
}

# is_refused REGEX ARGUMENT...: whether godwitctl fails with that message.
is_refused() {
	! ctl a "${@:2}" >"$WORK/output" 2>&1 && [[ $(cat "$WORK/output") =~ $1 ]]
}

# has_heard_of_less_room_than COUNT MB: whether n1 knows of that many members with less room.
has_heard_of_less_room_than() {
	[ "$(ctl a -o json nodes | fields free_bytes | awk -v mb="$2" '$1 != "null" && $1 < mb * 2^20' | wc -l)" -ge "$1" ]
}

test_a_stop_and_a_leave_that_do_not_fit_are_told_beforehand() {
	form
	wait_until 20 load 33k
	wait_until 20 is_refused 'would lose items if it were stopped, because n[0-9] would lack memory for items' cluster check --strict
	expect_equal "exit code without --strict" "$(code_of ctl a cluster check)" 0
	wait_until 20 is_refused 'n1 would lose items' cluster check --strict
	is_refused "no room for this node's items: n[23] would lack memory for items \(storage.memory\)" cluster leave --no-wait ||
		fail "leave: $(cat "$WORK/output")"
	is_refused 'no room for 2 copies' cluster copies 2 || fail "copies: $(cat "$WORK/output")"
	ctl a flush >/dev/null
	wait_until 20 load 24k
	wait_until 20 is_well a
	ctl a cluster leave >/dev/null
	expect_equal "items" "$(ctl a --server 127.0.0.2 --admin 127.0.0.2 count)" 24000
}

# Half of the owner's items would fit into either other node, but one partition has most of them.
test_a_partition_that_fits_nowhere_is_told_beforehand() {
	local owner
	form --set storage.memory=32M --set storage.value_size_max=16M
	wait_until 20 load 36k
	head -c 14000000 /dev/zero | ctl a --server 127.0.0.1 set large - >/dev/null
	wait_until 20 has_heard_of_less_room_than 1 10
	owner=$(ctl a -o json nodes | fields item_bytes name | sort -n | tail -n 1 | cut -d ' ' -f 2)
	wait_until 20 is_refused "$owner would lose items if it were stopped" --admin "127.0.0.${owner#n}" cluster check --strict
	is_refused "no room for this node's items" --admin "127.0.0.${owner#n}" cluster leave --no-wait || fail "leave: $(cat "$WORK/output")"
}

test_a_leave_with_copies_needs_room_for_all_of_them() {
	form --set cluster.copies=2
	wait_until 30 load 15k # the founder keeps a copy of every partition for the first seconds
	wait_until 20 has_heard_of_less_room_than 3 8
	is_refused "no room for this node's items.*keep fewer copies" cluster leave --no-wait || fail "leave: $(cat "$WORK/output")"
	ctl a flush >/dev/null
	wait_until 20 load 9k
	wait_until 20 ctl a cluster leave
	expect_equal "items" "$(ctl a --server 127.0.0.2 --admin 127.0.0.2 count)" 9000
}

# An item takes less than 1.2 times its bytes, so those and the free bytes of a node of 16 MB add up to more than 15 MB.
test_the_items_of_a_member_are_as_new_as_its_room() {
	local step
	form
	for step in 1 2 3; do
		wait_until 20 load "$((9 * step))k"
		wait_until 20 has_heard_of_less_room_than 3 $((17 - 3 * step))
		expect_equal "nodes with an old count in step $step" \
			"$(ctl a -o json nodes | fields item_bytes free_bytes | awk '1.2 * $1 + $2 < 15 * 2^20')" ""
	done
}

lacks_no_room() {
	[[ ! $(ctl a cluster check 2>&1) =~ "too little memory" ]]
}

# The others take a part of the items, refuse the rest, and give their part back when the node returns.
test_a_restart_that_did_not_fit_leaves_no_problem() {
	local node=(--set storage.memory=16M --set storage.huge_pages=off --set data.workers=1 --set cluster.handover_ms=4000
		--set storage.snapshot="$WORK/snapshot" --set cluster.join=127.0.0.1:7800)
	form
	node_stop a/3
	socket_node 3 "${node[@]}"
	wait_until 30 has_share n3
	wait_until 30 is_well a
	wait_until 20 load 36k
	node_stop a/3
	logged a/1 'too little memory for a partition' || fail "n1 has refused nothing"
	socket_node 3 "${node[@]}"
	wait_until 30 has_share n3
	wait_until 20 ctl a cluster check >/dev/null
}

# The share of n4 is more than half of the items, which is more than its memory.
test_a_share_that_does_not_fit_is_a_problem_until_it_fits() {
	form
	wait_until 20 load 36k
	socket_node 4 --set storage.memory=16M --set storage.huge_pages=off --set data.workers=1 --set cluster.weight=400 \
		--set cluster.join=127.0.0.1:7800
	wait_until 30 logged a/4 'too little memory for a partition'
	wait_until 30 logged a/4 'rebalance: is done'
	sleep 2 # it looks at its health once a second
	is_refused 'n4 has too little memory' --admin 127.0.0.4 cluster check || fail "check: $(cat "$WORK/output")"
	wait_until 20 is_refused 'n4 has too little memory' cluster check
	ctl a flush >/dev/null
	wait_until 20 lacks_no_room
}

# The second start has 3 % less memory, which stands for items that take more when they are loaded.
test_a_full_store_starts_from_its_snapshot() {
	local node=(--set storage.huge_pages=off --set data.workers=1 --set cluster.listen=none --set storage.snapshot="$WORK/snapshot") items
	net_create a
	socket_node 1 "${node[@]}" --set storage.memory=32M
	! load 40k || fail "the store is not full"
	items=$(ctl a --server 127.0.0.1 count)
	node_stop a/1
	socket_node 1 "${node[@]}" --set storage.memory=31M
	wait_until 20 logged a/1 'snapshot: restored'
	expect_equal "items" "$(ctl a --server 127.0.0.1 count)" "$items"
}

run_tests
