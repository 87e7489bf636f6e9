#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What goes out by godwitctl export comes back the same by godwitctl import. SEEDS (1) are those of the round trip.
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

export GODWIT_SERVER=127.0.0.1

start() {
	net_create a
	node_start a --set data.port.kind=socket --set data.address=127.0.0.1/8 --set memcached.listen=127.0.0.1:11211 "$@"
	wait_until $READY_S_MAX logged a 'clients can connect'
}

check() {
	in_net a python3 "$TOP/tests/integration/export_items.py" "$1" "$GODWITCTL" "${@:2}" || fail "$*"
}

test_random_items_come_back_the_same() {
	local seed
	start
	for seed in ${SEEDS:-1}; do
		ctl a flush
		check round_trip "$seed"
	done
}

# Most pages of keys come over the bus.
test_random_items_come_back_the_same_in_a_cluster() {
	net_create a
	socket_node 1 --set cluster.bootstrap=on --set memcached.listen=127.0.0.1:11211
	socket_node 2 --set cluster.join=127.0.0.1:7800
	wait_until 20 has_share n2
	check round_trip 2
}

test_a_file_is_imported_as_it_is_meant_or_refused() {
	start
	check usual_files
	check refused_files
	check old_file "$TOP/tests/integration/files/export-772d6b6.jsonl"
	check edited_times
	check progress
}

test_the_time_of_expiry_is_that_of_the_value_and_by_the_own_clock() {
	start --set storage.partitions=1
	check changes
	check other_clock
}

test_after_a_failure_it_stops_and_can_be_continued() {
	start
	check stops
}

test_the_advice_after_a_line_that_is_cut_off_can_be_followed() {
	start
	check cut_off
}

test_an_import_stops_when_its_node_is_gone() {
	local import code=0
	start
	mkfifo "$WORK/lines"
	in_net a "$GODWITCTL" --timeout 5s import <"$WORK/lines" 2>"$WORK/said" &
	import=$!
	exec 7>"$WORK/lines"
	echo '{"key": "first", "value": "v"}' >&7
	wait_until 10 ctl a exists first >/dev/null 2>&1
	ctl a ping >/dev/null # the answer to the import has left before this one
	node_kill a
	yes '{"key": "next", "value": "v"}' >&7 || true
	wait $import || code=$?
	expect_equal "exit code" $code 5
	expect_match "message" "$(cat "$WORK/said")" 'cluster check.*--from-line 2.1 items imported'
}

# One value takes more than the time-out, and so do the smaller ones together.
test_large_values_cross_a_slow_link_in_little_memory() {
	start --set storage.value_size_max=16M --set storage.memory=256M
	in_net a tc qdisc add dev lo root tbf rate 40mbit burst 256kb limit 1mb
	check large 16777216 1
	ctl a flush
	in_net a tc qdisc change dev lo root tbf rate 4mbit burst 128kb limit 256kb
	check large 20000 100
	ctl a flush
	in_net a tc qdisc change dev lo root tbf rate 1mbit burst 80kb limit 1mb # 32 parts take more than the time-out
	check large 600000 1
	in_net a tc qdisc delete dev lo root
	! nm -D "$GODWITCTL" | grep -q __asan || return 0 # which reserves terabytes
	(
		ulimit -v 150000
		python3 -c 'for i in range(10): print("{\"key\": \"%d\", \"value\": \"%s\"}" % (i, "v" * 2**24))' | ctl a import 2>"$WORK/output"
		expect_equal "lines" "$(ctl a export 2>"$WORK/output" | wc -l)" 11
	) || fail "with 150 MB"
}

test_a_snapshot_is_read_from_a_pipe() {
	start --set storage.snapshot="$WORK/snapshot"
	head -c 300000 /dev/urandom | ctl a set large - --ttl 1h >/dev/null
	node_stop a
	expect_equal "checked" "$(gzip <"$WORK/snapshot" | zcat | "$GODWITCTL" snapshot check -)" "$("$GODWITCTL" snapshot check "$WORK/snapshot")"
	expect_equal "exported" "$("$GODWITCTL" snapshot export <(cat "$WORK/snapshot") 2>/dev/null | sed 's/"ttl_[a-z_]*":[0-9]*//g' | cksum)" \
		"$("$GODWITCTL" snapshot export - <"$WORK/snapshot" 2>/dev/null | grep '"expires_at_ms":' | sed 's/"ttl_[a-z_]*":[0-9]*//g' | cksum)"
	expect_equal "exit code if it is cut off" "$(head -c 200000 "$WORK/snapshot" | code_of "$GODWITCTL" snapshot check /dev/stdin)" 1
	expect_equal "exit code if it has no end" "$(yes | code_of "$GODWITCTL" snapshot check -)" 5
	expect_match "message" "$(cat "$WORK/output")" 'not a snapshot'
	expect_equal "exit code without a folder" "$(echo | TMPDIR=$WORK/none code_of "$GODWITCTL" snapshot check -)" 5
	expect_match "message" "$(cat "$WORK/output")" 'set TMPDIR'
	expect_equal "exit code without room" "$(ulimit -f 100 && code_of "$GODWITCTL" snapshot check <(cat "$WORK/snapshot"))" 5
}

test_the_copy_of_a_piped_snapshot_is_encrypted() {
	local pid copy
	start --set storage.snapshot="$WORK/snapshot"
	printf 'readable%.0s' {1..40000} | ctl a set large - >/dev/null
	node_stop a
	mkfifo "$WORK/pipe"
	"$GODWITCTL" snapshot check "$WORK/pipe" >"$WORK/output" &
	pid=$!
	{
		cat "$WORK/snapshot"
		copy=$(find "/proc/$pid/fd" -lname '*/godwit-* (deleted)')
		cp "$copy" "$WORK/copy"
	} >"$WORK/pipe"
	wait $pid
	test -s "$WORK/copy"
	expect_equal "readable values" "$(grep -ac readable "$WORK/copy")" 0
}

test_an_import_with_keep_only_adds() {
	start
	printf '{"key":"%s","value":"new"}\n' a b | ctl a import 2>"$WORK/output"
	expect_equal "exit code" "$(printf '{"key":"%s","value":"old"%s}\n' a '' b ',"expires_at_ms":1000000000000' c '' d bad | code_of ctl a import --keep)" 5
	expect_match "messages" "$(cat "$WORK/output")" '2 of the items changed nothing.*--from-line 4 --keep'
	expect_equal "values" "$(ctl a get a) $(ctl a get b) $(ctl a get c)" "new new old"
	expect_match "a prefix" "$(ctl a import --prefix a 2>&1)" 'prefix needs --from'
}

test_times_to_live_of_years() {
	local key keys=(ctl touched http large)
	start
	ctl a set ctl v --ttl 3650d --flags 1 >/dev/null
	expect_equal "counter" "$(ctl a increment touched --initial 7 --ttl 100d)" 7
	expect_equal "touched" "$(ctl a get-and-touch touched 3650d)" 7
	in_net a curl -sf -o /dev/null -X PUT -d v 'http://127.0.0.1:7780/v1/items/http?ttl_ms=315360000000' || fail "PUT"
	head -c 100000 /dev/zero | in_net a curl -sf -o /dev/null -X PUT --data-binary @- -H 'Godwit-TTL-Ms: 315360000000' \
		http://127.0.0.1:7780/v1/items/large || fail "large PUT"
	if ! nm -D "$BUILD/libgodwit.so" | grep -q __asan; then # Python cannot load it then
		keys+=(python many)
		GODWIT_LIBRARY=$BUILD/libgodwit.so PYTHONPATH=$TOP/dataplane/client/python in_net a python3 -B -c 'import godwit
with godwit.Client("127.0.0.1", timeout=5) as client:
    client.set("python", bytes(100000), ttl=315360000)
    client.set_many({"many": b"v"}, ttl=315360000.0)' || fail "Python"
	fi
	for key in "${keys[@]}"; do
		expect_match "time to live of $key" "$(ctl a ttl "$key")" '^315(360000000|359[0-9]{6})ms$'
	done
}

run_tests
