#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Hashes stay hashes, and strings stay strings, on every way that an item can take.
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/resp_lib.sh
. "$(dirname "$0")/resp_lib.sh"
# shellcheck source=tests/integration/release_lib.sh
. "$(dirname "$0")/release_lib.sh"

# shellcheck disable=SC2016 # The dollars are bytes.
PACKED='$1\r\nf\r\n$1\r\nv\r\n'

# hashes store|check|full [ADDRESS]
hashes() {
	in_net a python3 "$HERE/hash_items.py" "$1" "${2:-127.0.0.1:6379}" >"$WORK/said" 2>&1 || fail "$(cat "$WORK/said")"
}

# comes_back_by ARGUMENT...: empties the node, and runs that command of godwitctl.
comes_back_by() {
	expect_equal "FLUSHALL" "$(cli flushall </dev/null)" OK
	ctl a "$@" >"$WORK/output" 2>&1 || fail "$(cat "$WORK/output")"
	hashes check
}

test_hashes_pass_through_all_files() {
	net_create a
	lone_node --set storage.snapshot="$WORK/snapshot"
	hashes store
	node_stop a/1
	ctl a snapshot export "$WORK/snapshot" >"$WORK/salvaged" 2>/dev/null
	lone_node --set storage.snapshot="$WORK/snapshot"
	hashes check
	ctl a export >"$WORK/export" 2>/dev/null
	ctl a backup "$WORK/backup" >/dev/null 2>&1
	comes_back_by import <"$WORK/export"
	comes_back_by import <"$WORK/salvaged"
	comes_back_by restore "$WORK/backup"
	expect_match "a wrong hash" "$(ctl a import <<<'{"key":"k","packed_hash":"x"}' 2>&1)" 'packed_hash.* 1 to 1000 fields'
}

test_other_ports_see_the_bytes_of_a_hash() {
	net_create a
	resp_node 1
	wait_until 10 is_well a
	expect_equal "HSET" "$(cli hset h f v)" 1
	expect_equal "the data port" "$(ctl a get h)" "$(printf %b "$PACKED")"
	expect_equal "HTTP" "$(in_net a curl -s http://127.0.0.1:7780/v1/items/h)" "$(printf %b "$PACKED")"
	expect_match "memcached" "$(say 'get h\r\ngat 7200 h\r\nincr h 1' | xargs)" '^(VALUE h 0 14 .1 f .1 v END ){2}CLIENT_ERROR'
	expect_match "after a touch" "$(cli hget h f) $(cli ttl h)" '^v 7...$'
	expect_equal "after an append" "$(say 'append h 0 0 1\r\nx') $(cli type h)" 'STORED string'
}

test_a_full_store_rewrites_its_hashes() {
	net_create a
	lone_node --set storage.memory=32M --set resp.several_keys=on
	hashes full
}

test_hashes_come_from_redis() {
	local copy=(in_net a /usr/bin/python3 "$TOP/docs/examples/from_redis.py" redis://127.0.0.1:{6390,6379}/0)
	net_create a
	lone_node
	start_redis
	hashes store 127.0.0.1:6390
	expect_equal "HSET" "$(cli hset hash100 old 1)" 1
	expect_match "the first run" "$("${copy[@]}")" $' 0 failed\n1 keys skipped'
	expect_equal "other keys" "$(cli -p 6390 lpush list a) $(cli -p 6390 hset wide {1..2002})" '1 1001'
	expect_match "the second run" "$("${copy[@]}" --replace 2>&1)" 'over 1000 fields.* 2 failed$'
	hashes check
}

# The strings of a batch wait for its hashes, and each hash for those before it.
test_no_copy_outlives_its_key_in_redis() {
	net_create a
	lone_node
	start_redis
	in_net a /usr/bin/python3 -B - "$TOP/docs/examples/from_redis.py" <<'END'
import subprocess, sys, redis
source, target = redis.Redis("127.0.0.1", 6390), redis.Redis("127.0.0.1", 6379)
for key in range(80):
    source.set(key, "v") if key % 2 else source.hset(key, mapping={field: "v" for field in range(900)})
    source.expire(key, 3600)
subprocess.run([sys.executable, sys.argv[1], "redis://127.0.0.1:6390", "redis://127.0.0.1:6379"], check=True)
early = [source.pttl(key) - target.pttl(key) for key in range(80)]
assert -2 <= min(early) and max(early) < 60000, early  # Both servers round to milliseconds.
END
}

test_sessions_of_java_and_dotnet_hold_through_moves_and_a_death() {
	local check
	resp_cluster --set resp.several_keys=on --set data.mtu=1500
	hashes store
	for check in spring aspnet; do
		start_client $check python3 "$HERE/resp_checks.py" $check "$WORK" 127.0.0.{1,2,3}:6379
	done
	move_and_kill spring aspnet
	hashes check 127.0.0.2:6379
}

test_hashes_and_strings_keep_their_types_in_an_upgrade() {
	local flags
	use_release "$LAST_RELEASE"
	net_create a
	GODWITD=$OLD_GODWITD resp_node 1
	resp_node 2
	wait_until 60 has_share n2
	for flags in 0 8 32768 4294967295; do
		expect_equal "an old item" "$(say "ms k$flags 14 F$flags E8\r\n$PACKED")" HD
	done
	expect_equal "HSET at either owner" "$(printf 'HSET h%s f v\n' {1..20} | cli -h 127.0.0.2 | sort -u | xargs)" 1
	ctl a cluster leave >/dev/null
	node_end a/1
	expect_equal "fields" "$(printf 'HGET h%s f\n' {1..20} | cli -h 127.0.0.2 | uniq)" v
	expect_equal "types" "$(printf 'TYPE k%s\n' 0 8 32768 4294967295 | cli -h 127.0.0.2 | uniq)" string
}

run_tests
