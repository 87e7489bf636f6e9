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

# Only n4 has room for the value, so one key after the other is tried.
stores_a_large_value() {
	head -c 14000000 /dev/zero | ctl a --server 127.0.0.4 set "large$RANDOM" - >/dev/null 2>&1
}

# The others together have room for the items of n4, but one partition has half of them.
test_a_partition_that_fits_nowhere_is_told_beforehand() {
	form --set storage.value_size_max=16M
	socket_node 4 --set storage.memory=64M --set storage.huge_pages=off --set data.workers=1 --set storage.value_size_max=16M \
		--set cluster.join=127.0.0.1:7800
	wait_until 30 logged a/4 'rebalance: is done'
	wait_until 20 load 21k
	wait_until 20 is_well a
	wait_until 20 stores_a_large_value
	wait_until 20 is_refused "n4 would lose items if it were stopped" --admin 127.0.0.4 cluster check --strict
	is_refused "no room for this node's items" --admin 127.0.0.4 cluster leave --no-wait || fail "leave: $(cat "$WORK/output")"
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

# says REGEX ARGUMENT...: whether godwitctl prints that, whatever its exit code and its line breaks.
says() {
	[[ $(ctl a "${@:2}" 2>&1 | tr -s ' \n' ' ') =~ $1 ]]
}

# form_too_full_for_a_stop [ARGUMENT...]
form_too_full_for_a_stop() {
	local MEMORIES=(16 16 16)
	form --set cluster.copies=2 "$@"
	wait_until 40 holds_evenly
	wait_until 30 load 17k
	wait_until 20 says 'no room to replace its copies' cluster check
	# The node that stops decides by what gossip has told it of the others' memory.
	wait_until 20 says 'no room to replace its copies' --admin 127.0.0.3 cluster check
}

test_a_node_whose_copies_do_not_fit_is_awaited() {
	form_too_full_for_a_stop
	node_stop a/3
	wait_until 10 says 'n3 .*is awaited' cluster check
	load 19k || fail "the others have no room for new items"
	! logged a/3 'no progress' || fail "the stop has waited"
	socket_node 3 --set storage.memory=32M --set storage.huge_pages=off --set data.workers=1 --set cluster.copies=2 \
		--set cluster.join=127.0.0.1:7800
	wait_until 60 ctl a cluster check >/dev/null
	expect_equal "items" "$(ctl a --server 127.0.0.1 count)" 19000
}

test_a_stop_that_is_not_awaited_ends_when_nothing_more_fits() {
	local host
	form_too_full_for_a_stop --set cluster.away_ms=0 --set cluster.handover_ms=600000
	kill -TERM "$(node_pid a/3)"
	for host in 127.0.0.{1,2,3}; do
		wait_until 10 is_refused 'n3 is stopping, but the other nodes have no room' --admin "$host" cluster check --strict
	done
	wait_until 30 logged a/3 'the hand-over makes no progress'
	node_end a/3
	logged a/3 "warning cluster: the other members have no room for this node's copies.* left=0 .* is_replicating=yes" ||
		fail "the log does not say why"
	! logged a/1 'is awaited' || fail "cluster.away_ms has no effect"
	expect_equal "items" "$(ctl a --server 127.0.0.1 count)" 17000
}

# The others take a part of the items, refuse the rest, and give their part back when the node returns.
test_a_restart_that_did_not_fit_leaves_no_problem() {
	local node=(--set storage.memory=16M --set storage.huge_pages=off --set data.workers=1 --set cluster.handover_ms=600000
		--set storage.snapshot="$WORK/snapshot" --set cluster.join=127.0.0.1:7800)
	form
	node_stop a/3
	socket_node 3 "${node[@]}"
	wait_until 30 has_share n3
	wait_until 30 is_well a
	wait_until 20 load 36k
	node_stop a/3
	logged a/1 'too little memory for a partition' || fail "n1 has refused nothing"
	logged a/3 'keeps the rest in its snapshot' || fail "the stop has not ended for lack of room"
	socket_node 3 "${node[@]}"
	wait_until 30 has_share n3
	wait_until 20 ctl a cluster check >/dev/null
}

# The share of n4 by its weight is more than half of the items, which is more than its memory.
test_a_node_takes_no_more_of_its_share_than_fits() {
	form
	wait_until 20 load 36k
	wait_until 20 has_heard_of_less_room_than 3 6
	socket_node 4 --set storage.memory=16M --set storage.huge_pages=off --set data.workers=1 --set cluster.weight=400 \
		--set cluster.join=127.0.0.1:7800
	wait_until 30 logged a/4 'rebalance: is done'
	wait_until 20 ctl a cluster check >/dev/null
	! logged a/4 'too little memory for a partition' || fail "n4 was given more than fits"
	wait_until 20 says 'node n4 has used.*would also fit without any one node' --wide cluster check
	wait_until 20 says 'node n4 has used' --wide rebalance --dry-run
	ctl a flush >/dev/null
	wait_until 30 says 'has used 0 % of its memory' --wide cluster check
	ctl a rebalance >/dev/null
	wait_until 20 says 'n4 will be full when only 4. % of the cluster' cluster check
}

# holds_evenly: whether each node's part of all copies is within one copy of its part of MEMORIES.
holds_evenly() {
	ctl a -o json partitions | python3 -c 'import json, sys
rows, sizes = json.load(sys.stdin)["partitions"], list(map(int, sys.argv[1:]))
held = [name for row in rows for name in [row["owner"]] + row["backups"]]
sys.exit(any(abs(held.count(f"n{i + 1}") - 128 * size / sum(sizes)) >= 1 for i, size in enumerate(sizes)))' "${MEMORIES[@]}"
}

# fill_up LEAST_PERCENT MEMORY_MB...: nodes with two copies are written to until one refuses. The emptiest must then be so full beside the fullest.
fill_up() {
	local number=0 memory percent MEMORIES=("${@:2}") start=cluster.bootstrap=on
	skip_when_sanitized
	net_create a
	for memory in "${MEMORIES[@]}"; do
		socket_node $((++number)) --set storage.memory="${memory}M" --set storage.huge_pages=off --set data.workers=1 \
			--set cluster.copies=2 --set "$start"
		wait_until $READY_S_MAX logged a/$number 'cluster: member '
		start=cluster.join=127.0.0.1:7800
	done
	wait_until 40 holds_evenly
	wait_until 20 is_well a
	in_net a env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" python3 -B -c 'import godwit
client = godwit.Client(["127.0.0.1"], timeout=20)
try:
    for first in range(0, 10**6, 100):
        client.set_many({f"key{key}": bytes(1000) for key in range(first, first + 100)})
except godwit.NoSpaceError:
    pass'
	percent=$(ctl a -o json memory | python3 -c 'import json, sys
fills = [1 / (1 + node["free_bytes"] / (node["data_bytes"] + node["overhead_bytes"])) for node in json.load(sys.stdin)["nodes"]]
print(int(100 * min(fills) / max(fills)))')
	echo "# ${MEMORIES[*]} MB: at the first refusal the emptiest node has $percent % of the fill of the fullest"
	[ "$percent" -ge "$1" ] || fail "less than $1 %"
	wait_until 20 says 'could not hold all items' --wide cluster check
	wait_until 20 says 'no room to replace its copies' cluster check
}

test_equal_nodes_fill_up_together() {
	fill_up 90 32 32 32 32 32 32
}

test_unequal_nodes_fill_up_together() {
	fill_up 85 128 128 128 32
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
