#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What decides how fast partitions move: threads for the batches, and the deadline of a node that stops.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/migration_lib.sh
. "$(dirname "$0")/migration_lib.sh"

CLUSTER_PROBE_MS=500

# form "OPTIONS OF a" "OPTIONS OF b": a owns everything.
form() {
	cluster_net_create a b
	# shellcheck disable=SC2086
	cluster_found a $1
	# shellcheck disable=SC2086
	cluster_start b $2
	wait_until 20 sees_states a "a=alive b=alive "
	wait_until 20 sees_states b "a=alive b=alive "
}

# clients_start MIX: verified requests for 20,000 keys of 1,000 bytes, until clients_end.
clients_start() {
	: >"$WORK/bench"
	ip netns exec "$(net_name hub)" "$BUILD/godwit-bench" --server "$(data_address a)" --follow-map --load 20k --value-size 1000 \
		--mix "$1" --rate 2000 --duration 300 --warmup 0 --retries 50 --timeout 200 --late-share 100 --verify --quiet >"$WORK/bench" 2>&1 &
	CLIENTS=$!
	echo $CLIENTS >>"$WORK/pids"
	wait_until 20 has_served_gets
}

has_served_gets() {
	[ "$(counter a op_get)" -gt 100 ]
}

clients_end() {
	kill "$CLIENTS"
	wait "$CLIENTS" || true
	sed -i "/^$CLIENTS\$/d" "$WORK/pids"
	expect_match "verification" "$(cat "$WORK/bench")" 'checked: 0 wrong, 0 stale, 0 missing'
}

items_at() {
	ctl "$1" -o json status | python3 -c 'import json, sys; print(json.load(sys.stdin)["items"]["count"])'
}

move_four_to() {
	local partition
	for partition in 0 1 2 3; do
		move $partition "$1"
	done
	wait_until 20 owns "$1" "$1" 4
	wait_until 10 is_idle a
	wait_until 10 is_idle b
}

test_partitions_move_while_clients_write() {
	NODE_DEFAULTS+=(--set storage.partitions=4 --set data.workers=2)
	form "" ""
	clients_start get=1,set=1
	move_four_to b
	clients_end
	expect_equal "items at b" "$(items_at b)" 20000
	expect_equal "moves that failed" "$(counter a migrations_out_failed)" 0
	node_stop a
	node_stop b
}

has_sent_items() {
	[ "$(counter a migration_items_sent)" -gt 0 ]
}

test_a_source_survives_its_target() {
	form "${SLOW[*]}" "${SLOW[*]}"
	one_by_one 8k 1000
	move 0 b
	wait_until 10 has_sent_items
	node_kill b
	let_go a
	wait_until 30 is_idle a
	expect_equal "items at a" "$(items_at a)" 8000
	node_stop a
}

# The time is too short for 1 % of a CPU, and too short for one partition at each tick of the plan.
test_a_node_that_stops_beside_clients_hands_everything_over() {
	NODE_DEFAULTS+=(--set storage.partitions=1024 --set migration.cpu=1 --set migration.jobs=1)
	prefer_this_case
	form "--set cluster.handover_ms=$((45000 * TIME_FACTOR))" ""
	clients_start get=1
	node_stop a
	! logged a 'items are lost' || fail "a lost items"
	clients_end
	expect_equal "items at b" "$(items_at b)" 20000
	node_stop b
}

is_warned() {
	ctl b cluster check >"$WORK/output" 2>&1 && return 1
	grep -q 'a would lose items if it were stopped: it needs about 1[0-9][0-9] s .* cluster.handover_ms is 30000' "$WORK/output"
}

test_cluster_check_says_when_a_stop_would_lose_items() {
	form "${SLOW[*]} --set cluster.handover_ms=30000" "${SLOW[*]}"
	wait_until 10 is_well b
	one_by_one 8k 1000
	wait_until 10 is_warned
	let_go a
	wait_until 10 is_well b
	node_stop a
	expect_equal "items at b" "$(items_at b)" 8000
	node_stop b
}

run_tests
