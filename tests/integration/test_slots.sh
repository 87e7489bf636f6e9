#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A cluster with Redis' slots serves every kind of client, and never mixes with nodes or members' snapshots without slots.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/resp_lib.sh
. "$(dirname "$0")/resp_lib.sh"

declare -A OTHER=([slots]=plain [plain]=slots)
declare -A ADVICE=([slots]='with slots: set resp.cluster_listen' [plain]='without slots: .* godwitctl backup, and restore into a new cluster that has them')

# launch NUMBER slots|plain [ARGUMENT...]: starts a node at 127.0.0.NUMBER. The first three are members, with two copies.
launch() {
	local host=127.0.0.$1 option arguments=()
	local options=(node.name="n$1" data.port.kind=socket data.address="$host/8" data.workers=2 admin.listen="$host:7780"
		resp.listen="$host" memcached.listen="$host" ${HAS_DISKS:+storage.snapshot="$WORK/$1.snapshot"})
	[ "$1" -gt 3 ] || options+=(cluster.listen="$host:7800" cluster.key_file="$WORK/key" cluster.copies=2 cluster.expect=3
		"cluster.join=127.0.0.1:7800,127.0.0.2:7800,127.0.0.3:7800")
	[ "$2" = plain ] || options+=(resp.cluster_listen="$host:7379")
	for option in "${options[@]}"; do
		arguments+=(--set "$option")
	done
	node_launch "a/$1" "${arguments[@]}" "${@:3}"
}

start() {
	launch "$@"
	wait_until 30 logged "a/$1" 'resp: clients can connect'
}

# at NUMBER ARGUMENT...
at() {
	ctl a --server "127.0.0.$1" --admin "http://127.0.0.$1:7780" "${@:2}"
}

is_settled() {
	sleep 0.2
	{ at 1 cluster check && at 2 cluster check && at 3 cluster check && has_share n1 && has_share n2 && has_share n3 &&
		has_copies a 2; } >"$WORK/output" 2>&1
}

# start_all KIND [ARGUMENT...]
start_all() {
	local n
	for n in 1 2 3; do launch $n "$@"; done
	wait_until 30 is_settled
}

form() {
	net_create a
	(umask 077 && "$GODWITCTL" cluster key >"$WORK/key")
	start_all "$@"
}

stop_all() {
	local n
	kill -TERM "$(node_pid a/1)" "$(node_pid a/2)" "$(node_pid a/3)"
	for n in 1 2 3; do node_end a/$n; done
}

client() {
	in_net a env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" python3 -B "$HERE/slot_items.py" "$@"
}

# is_refused REGEX NUMBER KIND [ARGUMENT...]
is_refused() {
	launch "${@:2}"
	node_end "a/$2"
	[ "$NODE_CODE" != 0 ] || fail "n$2 has exited with code 0"
	logged "a/$2" "$1" || fail "n$2 does not say why it has exited"
}

# total COUNTER: its sum over the members.
total() {
	local n
	for n in 1 2 3; do at $n -o json counters; done | fields name value | awk -v name="$1" '$1 == name { sum += $2 } END { print sum }'
}

# says NUMBER REGEX: whether `cluster check` prints that there.
says() {
	at "$1" cluster check >"$WORK/output" 2>&1 || true
	grep -q "$2" "$WORK/output"
}

# ---- the two kinds ----

test_a_single_node_changes_its_kind_with_its_snapshot_or_a_backup() {
	local kind HAS_DISKS=1
	net_create a
	start 4 plain
	client store 127.0.0.4
	for kind in plain slots; do
		at 4 backup "$WORK/backup" >"$WORK/output"
		node_stop a/4
		cp "$WORK/4.snapshot" "$WORK/before"
		launch 4 "${OTHER[$kind]}" --check-config
		node_end a/4
		expect_equal "exit code of --check-config" "$NODE_CODE" 0
		cmp "$WORK/4.snapshot" "$WORK/before"
		start 4 "${OTHER[$kind]}"
		wait_until 30 node_is_ready a/4
		client check 127.0.0.4
		node_stop a/4
		rm "$WORK/4.snapshot"
		start 4 "${OTHER[$kind]}"
		at 4 restore "$WORK/backup" >"$WORK/output"
		client check 127.0.0.4
	done
}

# keeps_its_kind KIND: first one member, and then all, are restarted as the other kind.
keeps_its_kind() {
	local n other=${OTHER[$1]} HAS_DISKS=1
	form "$1"
	client store 127.0.0.1
	node_stop a/3
	HAS_DISKS='' is_refused "${ADVICE[$1]}" 3 "$other"
	is_refused "${ADVICE[$1]}" 3 "$other"
	start 3 "$1"
	wait_until 30 is_settled
	stop_all
	for n in 1 2 3; do
		is_refused "${ADVICE[$1]}" $n "$other"
	done
	start_all "$1"
	client check 127.0.0.3
}

test_a_cluster_keeps_its_slots() {
	keeps_its_kind slots
}

test_a_cluster_gets_no_slots_later() {
	keeps_its_kind plain
}

# The operator follows the advice on the same machines. The files of the old cluster's votes stay there.
test_a_backup_carries_a_cluster_to_the_other_kind() {
	local kind HAS_DISKS=1
	form plain
	client store 127.0.0.1
	for kind in slots:True plain:False; do
		at 2 backup "$WORK/backup" >"$WORK/output"
		stop_all
		rm "$WORK"/?.snapshot
		start_all "${kind%:*}"
		expect_equal "slots" "$(cluster_value a cluster.slots)" "${kind#*:}"
		at 2 restore "$WORK/backup" >"$WORK/output"
		client check 127.0.0.3
	done
}

test_a_client_that_knows_no_slots_is_refused() {
	net_create a
	start 4 slots
	in_net a env PYTHONPATH="$TOP/tests/integration" python3 -B - <<-END || fail "the node has not refused the HELLO"
		import wire
		client = wire.Client("127.0.0.4")
		challenge = client.greet(7, 0, 1)[1][1]
		head = wire.HEADER.unpack_from(client.ask(wire.hello(7, challenge, knows_slots=False)))
		assert (head[1], head[4]) == (2, 0), f"expected the version 2 and no session: {head}"
		assert client.open().session != 0
	END
	wait_until 10 logged a/4 'cannot place keys by slots: give them a libgodwit'
}

# ---- everything else works ----

test_all_ports_share_the_items() {
	skip_when_sanitized
	form slots
	client doors
}

has_read() {
	[ "$(total op_get)" -ge "$1" ]
}

# godwit-bench sends its first datagrams before it has the map, so the count begins after the keys are loaded.
test_godwit_bench_finds_the_owners() {
	local before bench=(in_net a "$BUILD/godwit-bench" --server 127.0.0.1 --load 2000 --workload a --verify --warmup 0 --timeout 20s --quiet)
	form slots
	"${bench[@]}" --outstanding 4 --duration 0.2 >"$WORK/output" 2>&1
	[ "$(total forwards_sent)" -gt 0 ] || fail "nothing is forwarded without the map"
	"${bench[@]}" --outstanding 4 --duration 0.2 --follow-map --ops 8 >"$WORK/output" 2>&1
	before=$(total op_get)
	"${bench[@]}" --rate 8000 --duration 10m --follow-map --ops 8 >"$WORK/bench.log" 2>&1 &
	wait_until 10 has_read $((before + 100))
	before="$(total forwards_sent) $(total status_not_owner)"
	wait_until 10 has_read $(($(total op_get) + 4000))
	expect_equal "forwarded and misdirected requests" "$(total forwards_sent) $(total status_not_owner)" "$before"
}

# has_stored FIELD TEST NUMBER: compares the sum of a field of the members' overviews.
has_stored() {
	test "$(in_net a curl -s http://127.0.0.1:7780/v1/overview |
		python3 -c "import json, sys; print(sum(node['$1'] for node in json.load(sys.stdin)['nodes']))")" "$2" "$3"
}

test_items_expire_and_are_evicted() {
	form slots --set storage.mode=cache --set storage.memory=32M
	client fill '{%d}:brief' 2000 100 PX 500
	client fill 'large:%d' 20 100000 PX 500
	wait_until 20 has_stored item_bytes -eq 0
	client fill 'large:%d' 300 100000
	client fill '{%d}:item' 20000 3000
	wait_until 5 has_stored evicted -gt 0
	expect_equal "the newest value" "$(cli strlen '{19999}:item')" 3000
	wait_until 30 is_settled
}

has_balanced() {
	grep -q 'takes a partition to level the load' "$WORK"/a.?.log && [ "$(ctl a -o json partitions | fields owner | head -n 8 | sort -u | wc -l)" -gt 1 ]
}

test_partitions_move_by_order_by_load_and_at_a_death() {
	local partition
	form slots --set cluster.balance=load --set cluster.balance_ms=2000
	client store 127.0.0.1
	for partition in {0..7}; do
		ctl a -o json partitions | fields partition owner | grep -qx "$partition n2" || ctl a migrate "$partition" n2 >"$WORK/output"
	done
	client read 127.0.0.1:6379 'key:%d' 2048 >"$WORK/reader.log" 2>&1 &
	wait_until 30 has_balanced
	client check 127.0.0.2
	wait_until 30 has_copies a 2
	node_kill a/3
	wait_until 30 has_lost_n3
	client check 127.0.0.1
}

# ---- cluster check ----

# Tags are judged by the ranking of hot keys, so that must have seen the load.
has_ranked_load() {
	in_net a curl -s http://127.0.0.1:7780/v1/hot/local | grep -Eq '"operations_per_s": ?[0-9]{4}'
}

test_the_check_names_a_tag_that_fills_or_loads_a_partition() {
	local n
	form slots
	client fill '{user:%d}' 8000 3000
	client read 127.0.0.1:6379 '{user:%d}x' >"$WORK/reader.log" 2>&1 &
	wait_until 20 has_ranked_load
	! says 1 'hash tag' || fail "evenly spread tags are named"
	client fill $'a{\e\xfe}%d' 40 100000
	client read 127.0.0.1:7379 'b{größe}%d' >"$WORK/reader.log" 2>&1 &
	for n in 1 2 3; do
		says $n 'hash tag "\\x1b\\xfe" fills partition' || fail "n$n does not name the large tag"
		wait_until 20 says $n "hash tag \"größe\" loads partition $(($(cli -p 7379 cluster keyslot größe) / 256)) "
	done
	expect_equal "named tags" "$(grep -c 'hash tag' "$WORK/output")" 2
	expect_equal "exit code" "$(code_of at 1 cluster check)" 0
	at 1 flush 2>"$WORK/output"
	! says 2 'fills partition' || fail "a tag without items is named"
}

test_the_check_names_endpoints_that_mislead_clients() {
	cluster_net_create a b c
	cluster_found a --set resp.cluster_listen=7379
	expect_equal "advice on one host" "$(verdict a | grep 'cluster clients')" ""
	cluster_start b --set resp.cluster_listen=7379 --set resp.cluster_advertise=godwit.test
	cluster_start c --set resp.cluster_listen=7379 --set resp.cluster_advertise=godwit.test
	wait_until 20 says 1 'b and c both send cluster clients to godwit.test, port 7379'
	says 1 'a sends cluster clients to 127.0.0.1, port 7379' || fail "the loopback address is not named"
	expect_equal "findings" "$(grep -c 'cluster clients' "$WORK/output")" 2
}

run_tests
