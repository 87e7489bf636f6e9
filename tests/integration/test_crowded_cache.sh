#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Full caches from the file of `godwitctl init` meet the clients of careless.py, in control groups whose limit the kernel enforces.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/migration_lib.sh
. "$(dirname "$0")/migration_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"
# shellcheck source=tests/integration/group_lib.sh
. "$(dirname "$0")/group_lib.sh"

# caches_prepare LIMIT-MIB [ARGUMENT...]: prepares the hosts a to d. The arguments are for their nodes.
caches_prepare() {
	skip_when_sanitized
	# A cache has to evict as fast as its group fills, and its writes wait only tcp.wait_ms for a replica.
	prefer_this_case
	LIMIT_MIB=$1 PRODUCTION_MODE=cache PRODUCTION_CHANGES='/^  memory: /d' PRODUCTION_HOSTS=(a b c d)
	PRODUCTION_OPTIONS=(--set node.memory_max=auto --set storage.huge_pages=off)
	groups_create "${PRODUCTION_HOSTS[@]}"
	groups_watch "${PRODUCTION_HOSTS[@]}"
	production_prepare "${@:2}"
}

# fill MIB VALUE-SIZE NODE...: writes so much to each node.
fill() {
	local node pid pids=()
	for node in "${@:3}"; do
		in_net hub python3 -B "$HELPER" fill "$WORK/secrets" "$(data_address "$node")" "$1" "$2" >"$WORK/fill-$node.log" 2>&1 &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		wait "$pid" || fail "a write was refused"
	done
	expect_at_most "evicted items" 1 "$(metric evicted_total)"
	echo "# a full node has $(data_mib) MiB of data"
}

# has_room_for MIB: the items of the node a may take so much.
has_room_for() {
	[ "$(api a GET /metrics | awk '/^godwit_memory_bytes.*"(data|overhead|free)"/ { sum += $2 } END { printf "%d\n", sum / 2 ^ 20 }')" -ge "$1" ]
}

# lone_cache LIMIT-MIB WORKERS [ARGUMENT...]
lone_cache() {
	caches_prepare "$1" --set data.workers="$2" "${@:3}"
	member_launch a --set cluster.join=10.77.0.1:7800 --set cluster.expect=1
	wait_until "$READY_S_MAX" ctl a health --ready >/dev/null 2>&1
}

# The buffers of these clients want half of the limit at once.
test_a_cache_survives_a_burst_and_gets_its_memory_back() {
	lone_cache 256 1
	fill 220 4000 a
	expect_at_most "MiB of data" 140 "$(data_mib)"
	burst 600
	expect_no_kill a
	wait_until 20 has_room_for 140
}

# Each reply fits into the node's socket, and stays there because the clients' windows are small.
test_a_cache_survives_clients_that_leave_one_reply_unread() {
	lone_cache 256 1
	fill 220 4000 a
	in_net hub sysctl -qw net.ipv4.tcp_rmem='4096 4096 4096'
	burst 3000 60000 1
	expect_no_kill a
	expect_at_most "closed connections" 1 "$(metric resp_slow_kicks_total)"
}

# The node asks the owners of its replicas in its answers to their heartbeats.
test_owners_evict_for_a_backup_while_nobody_writes() {
	local node
	caches_prepare 256 --set data.workers=1
	for node in a b c; do
		member_launch $node
	done
	await_check 60 a b c
	fill 100 4000 a b c
	hog 140
	burst 1
	expect_at_most "MiB of data, of which replicas were over 60" "$(data_mib)" 50
	expect_no_kill a b c
}

test_an_idle_cache_gives_way_to_another_process() {
	lone_cache 256 1
	fill 220 4000 a
	sleep 1 # Its threads go to rest.
	hog 120 100
	expect_no_kill a
	expect_at_most "MiB of data" "$(data_mib)" 70
}

test_a_cache_serves_new_clients_beside_a_process_that_fills_its_group() {
	lone_cache 256 1
	hog $((228 - $(cat "$WORK/peak")))
	wait_until 20 logged a 'stays short.*move other processes'
	burst 1
	expect_no_kill a
}

test_a_cache_with_eight_workers_survives_all_careless_clients() {
	local kind
	lone_cache 1024 8
	fill 1000 2400 a
	burst 5000
	for kind in stalled_memcached:1500 stalled_steps:1500 stalled_mget:1500 deaf:1500 slow:1500 unfinished:1500 writers:500 comparisons:10 \
		uploads:250 stalled_http:50; do
		crowd "${kind%:*}" "${kind#*:}"
	done
	expect_no_kill a
}

test_a_snapshot_costs_a_full_cache_no_items() {
	local before
	lone_cache 256 1 --set storage.snapshot="$WORK/a/snapshot"
	fill 220 4000 a
	before=$(data_mib)
	ctl a snapshot save >"$WORK/output"
	# The node writes past the cache of files if it can, so another program of its group fills that cache.
	(echo $BASHPID >"$GROUP/a/cgroup.procs" && cksum "$WORK/a/snapshot" >"$WORK/output")
	burst 1
	expect_at_most "MiB of data" $((before - before / 16)) "$(data_mib)"
	expect_no_kill a
}

# join_beside_crowds WORKERS VALUE-SIZE DATA-MIB: three full caches of 1 GiB get a fourth member while a crowd is there.
join_beside_crowds() {
	local node
	caches_prepare 1024 --set data.workers="$1"
	for node in a b c; do
		member_launch $node
	done
	await_check 60 a b c
	fill 460 "$2" a b c
	expect_at_most "MiB of data" "$3" "$(data_mib)"
	member_launch d
	burst 1500
	wait_until 60 ctl a health >/dev/null 2>&1
	crowd stalled 1500
	await_check 120 a b c d
	expect_no_kill a b c d
}

test_full_caches_survive_crowds_and_a_join() {
	join_beside_crowds 1 2400 717
}

test_full_caches_of_large_values_survive_crowds_and_a_join() {
	join_beside_crowds 4 1000000 650
}

test_full_caches_with_eight_workers_survive_crowds_and_a_join() {
	join_beside_crowds 8 2400 650
}

run_tests
