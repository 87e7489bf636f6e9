#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The load generator against real nodes: over kernel sockets and tap, and over memif, every value verified.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"

BENCH=$BUILD/godwit-bench

# json PATH: a value of the result, as jq would print it.
json() {
	python3 -c 'import json, sys
value = json.load(open(sys.argv[1]))
for name in sys.argv[2].split("."):
    value = value[name]
print(json.dumps(value))' "$WORK/result.json" "$1"
}

# expect_more WHAT NUMBER THAN
expect_more() {
	[ "$2" -gt "$3" ] || fail "$1: expected more than $3, not $2"
}

# bench NET ARGUMENT...: a run that must be valid. Late sends are no fault on a machine that runs other tests meanwhile.
bench() {
	local net=$1
	shift
	in_net "$net" timeout 100 "$BENCH" --quiet --warmup 0.1 --late-share 100 --timeout 5000 --json "$WORK/result.json" "$@" \
		>"$WORK/output" 2>&1 || fail "godwit-bench $*: exit $?"
	expect_equal "valid" "$(json valid)" true
}

# bench_launch NET ARGUMENT...: starts a run and returns at once.
bench_launch() {
	local net=$1
	shift
	# no function in between, so that $! is the number of godwit-bench itself
	ip netns exec "$(net_name "$net")" "$BENCH" "$@" >"$WORK/output" 2>&1 &
	BENCH_PID=$!
	echo $BENCH_PID >>"$WORK/pids"
}

# bench_end SIGNAL: ends it; BENCH_CODE = its exit code.
bench_end() {
	kill -s "$1" $BENCH_PID
	BENCH_CODE=0
	wait $BENCH_PID 2>/dev/null || BENCH_CODE=$?
	sed -i "/^$BENCH_PID\$/d" "$WORK/pids"
}

# memif_start NODE [ARGUMENT...]: a node whose port is shared memory.
memif_start() {
	local node=$1
	shift
	node_start "$node" --set data.port.kind=memif --set data.port.device="$WORK/memif.sock" "$@"
}

# has_requests COUNT: whether node a got more.
has_requests() {
	[ "$(counter a requests)" -gt "$1" ]
}

expect_verified() {
	expect_more "values checked" "$(json verification.checked)" "$1"
	expect_equal "wrong values" "$(json verification.wrong)" 0
	expect_equal "stale values" "$(json verification.stale)" 0
	expect_equal "missing keys" "$(json verification.missing)" 0
}

test_every_operation_over_kernel_sockets() {
	net_create a
	node_start a
	bench a --load 20k --ops 4 --outstanding 32 --duration 2 --verify --value-size 0-100 --mix \
		get=10,set=10,insert=1,delete=1,add=2,replace=2,cas=5,increment=5,append=1,touch=2,get_and_touch=2,exists=2,ttl=2
	expect_verified 20000
	for kind in get set insert delete add replace cas increment append touch get_and_touch exists ttl; do
		expect_more "$kind answered ok" "$(json operations.$kind.ok)" 0
		[ $kind = append ] || expect_equal "errors of $kind" "$(json operations.$kind.errors)" 0
	done
	node_stop a
}

test_large_values_and_mixed_sizes() {
	net_create a
	node_start a --set storage.memory=256M
	bench a --load 2k --value-size 100..1M --large-size 200k --outstanding 16 --duration 1 --retries 3 --verify \
		--mix get=20,set=10,cas=5,get_large=1,set_large=1
	expect_verified 2000
	for kind in get set cas get_large set_large; do
		expect_equal "errors of $kind" "$(json operations.$kind.errors)" 0
	done
	expect_more "parts written" "$(counter a op_put_part)" 4000
	expect_more "parts read" "$(counter a op_get_part)" 4000
	expect_equal "bytes of a large value" "$(ctl a get l000000000000000 --raw | wc -c)" 200000
	node_stop a
}

has_no_sessions() {
	[ "$(ctl "$1" -o json status | python3 -c 'import json, sys
print(sum(worker["sessions"] for worker in json.load(sys.stdin)["workers"]))')" = 0 ]
}

test_the_open_loop_over_kernel_sockets() {
	net_create a
	node_start a
	bench a --load 10k --workload d --rate 2000 --duration 2 --verify --workers 2
	expect_verified 10000
	expect_more "planned" "$(json lateness.planned)" 3500
	expect_equal "lost" "$(json datagrams.lost)" 0
	wait_until 5 has_no_sessions a
	node_stop a
}

test_progress_leaves_the_load_out_and_a_list_leads_to_the_node() {
	net_create a
	node_start a --set data.address=127.0.0.2/8 --set data.udp_port=7710
	in_net a env GODWIT_SERVER=127.0.0.3,127.0.0.2:7710 "$BENCH" --load 20k --rate 1k --warmup 1.5 --duration 1 --late-share 100 \
		--timeout 5000 >"$WORK/output" 2>&1 || fail "godwit-bench: exit $?"
	expect_match "first line" "$(grep -Em 1 '^(warm-up|run) .* lost' "$WORK/output")" ' 0.00[01] M ops/s'
	! grep -q '^warm-up .* p50' "$WORK/output" || fail "latency before the measured time"
}

test_progress_has_the_latency_of_each_second() {
	local generator
	net_create a
	node_start a --set data.address=127.0.0.1/8
	: >"$WORK/output"
	in_net a "$BENCH" --server 127.0.0.1 --load 100 --rate 50 --warmup 0.1 --duration 8 --late-share 100 --timeout 5000 >"$WORK/output" 2>&1 &
	generator=$!
	wait_until 20 grep -q '^run .* p99' "$WORK/output"
	kill -STOP "$(node_pid a)"
	sleep 1.5
	kill -CONT "$(node_pid a)"
	wait $generator || fail "godwit-bench: exit $?"
	expect_match "seconds with a p99 above a second" "$(awk '/^run .* p99/ { printf "%d", ($10 > 1e6) }' "$WORK/output")" '1.*0$'
}

test_memif_with_verification() {
	net_create a
	memif_start a
	bench a --port "memif:$WORK/memif.sock" --load 100k --workload a --ops 8 --duration 2 --verify
	expect_verified 100000
	expect_equal "keys loaded" "$(json load.keys)" 100000
	bench a --port "memif:$WORK/memif.sock" --load 100k --workload f --duration 1 --verify --checksum
	expect_verified 100000
	expect_more "CAS answered ok" "$(json operations.cas.ok)" 0
	node_stop a
}

test_memif_on_plain_pages() {
	net_create a
	memif_start a --set storage.huge_pages=off
	bench a --port "memif:$WORK/memif.sock" --load 20k --workload b --duration 1 --verify -- --no-huge -m 256
	expect_verified 20000
	node_stop a
}

test_memif_with_two_workers_on_both_sides() {
	net_create a
	memif_start a --set data.workers=2
	bench a --port "memif:$WORK/memif.sock" --workers 2 --load 50k --mix get=5,set=4,increment=1 --ops 4 --duration 2 --verify
	expect_verified 50000
	expect_equal "workers of the server" "$(json server.workers)" 2
	wait_until 5 has_no_sessions a
	bench a --port "memif:$WORK/memif.sock" --queues 2 --load 20k --duration 1 --verify
	expect_verified 20000
	node_stop a
}

# A generator that dies must not take the node with it, nor keep the next one out.
test_memif_after_a_killed_generator() {
	net_create a
	memif_start a
	bench_launch a --port "memif:$WORK/memif.sock" --load 10k --duration 60 --quiet
	wait_until 20 has_requests 10000
	bench_end KILL
	expect_equal "exit code" "$BENCH_CODE" 137
	bench a --port "memif:$WORK/memif.sock" --load 10k --duration 1 --verify
	expect_verified 10000
	node_stop a
}

test_a_rate_beyond_reach_is_invalid() {
	net_create a
	node_start a
	expect_equal "exit code" "$(code_of in_net a timeout 60 "$BENCH" --load 1k --rate 20M --duration 1 --timeout 200 --quiet \
		--json "$WORK/result.json")" 3
	expect_equal "valid" "$(json valid)" false
	expect_match "reason" "$(json invalid_reasons)" 'sent late or never'
	expect_match "text" "$(cat "$WORK/output")" 'result +INVALID'
	node_stop a
}

test_an_interrupt_ends_a_run_with_its_result() {
	net_create a
	node_start a
	bench_launch a --load 1k --duration 60 --warmup 0 --outstanding 4 --quiet --json "$WORK/result.json"
	wait_until 20 has_requests 2000
	bench_end TERM
	expect_equal "exit code" "$BENCH_CODE" 3
	expect_match "reasons" "$(json invalid_reasons)" 'interrupted'
	expect_more "GETs before" "$(json operations.get.ok)" 0
	node_stop a
}

test_what_cannot_run_says_why() {
	net_create a
	expect_equal "no server" "$(code_of in_net a timeout 30 "$BENCH" --server 127.0.0.1 --quiet)" 1
	expect_match "no server" "$(cat "$WORK/output")" 'no answer to HELLO from port 7700'
	expect_equal "no memif" "$(code_of in_net a timeout 30 "$BENCH" --port "memif:$WORK/none.sock" --quiet)" 1
	expect_match "no memif" "$(cat "$WORK/output")" 'is the other side running'
	expect_equal "usage" "$(code_of "$BENCH" --ops 65)" 2
	expect_match "usage" "$(cat "$WORK/output")" '^godwit-bench: --ops: 65 is out of range: 1 to 64$'
	expect_equal "help" "$(code_of "$BENCH" --help)" 0
	# no server is asked before
	expect_equal "no folder" "$(code_of "$BENCH" --server 127.0.0.1 --json "$WORK/none/result.json")" 1
	expect_match "no folder" "$(cat "$WORK/output")" "^godwit-bench: cannot write $WORK/none/result.json: No such file"
	expect_equal "a folder" "$(code_of "$BENCH" --server 127.0.0.1 --json "$WORK")" 1
}

test_a_run_without_its_keys_is_told() {
	net_create a
	node_start a
	bench a --keys 1k --duration 0.5
	expect_match "warnings" "$(json warnings)" "100 % of the GETs did not find their key"
	expect_match "text" "$(cat "$WORK/output")" "WARNING +100 %"
	expect_equal "a full disk" "$(code_of in_net a "$BENCH" --quiet --load 1k --duration 0.1 --late-share 100 --json /dev/full)" 1
	expect_match "a full disk" "$(cat "$WORK/output")" "cannot write /dev/full: No space left"
	expect_equal "too large values" "$(code_of in_net a "$BENCH" --quiet --load 1k --value-size 2M)" 1
	expect_match "too large values" "$(cat "$WORK/output")" "the server's limit is 1048576"
	node_stop a
}

test_the_page_about_measuring() {
	net_create a
	run_page reference/bench.md
	expect_equal "valid" "$(json valid)" true
}

test_results_of_generators_that_ran_together_are_added() {
	local seed pids=() count=0 begin
	net_create a
	node_start a
	begin=$(($(date +%s) + 4 * TIME_FACTOR))
	for seed in 1 2; do
		in_net a "$BENCH" --quiet --load 100 --rate 1k --late-share 100 --timeout 20s --duration 2 --begin-at $begin --seed $seed --buckets \
			--json "$WORK/$seed.json" >"$WORK/$seed.log" 2>&1 &
		pids[seed]=$!
	done
	for seed in 1 2; do
		wait "${pids[seed]}" || fail "generator $seed has failed"
		count=$((count + $(awk '$1 == "get" { print $2 }' "$WORK/$seed.log")))
	done
	expect_equal "exit code" "$(code_of "$BENCH" --json "$WORK/result.json" --add "$WORK"/[12].json)" 0
	expect_equal "GETs" "$(json operations.get.count) $(json operations.get.ok)" "$count $count"
	expect_equal "percentiles of one run" "$("$BENCH" --add "$WORK/1.json" | grep ' get ')" "$(grep ' get ' "$WORK/1.log")"
	expect_equal "exit code with one seed twice" "$(code_of "$BENCH" --add "$WORK/1.json" "$WORK/1.json")" 3
	bench a --keys 100 --rate 1k --duration 0.1 --seed 3 --buckets
	expect_match "a later run" "$("$BENCH" --add "$WORK/1.json" "$WORK/result.json")" 'INVALID +run 2 measured at another time'
	bench a --keys 100 --rate 1k --duration 0.1
	expect_equal "exit code without buckets" "$(code_of "$BENCH" --add "$WORK/result.json")" 1
	expect_equal "exit code after the time" "$(code_of in_net a "$BENCH" --begin-at $begin)" 1
}

test_many_threads_stay_within_the_sessions_of_a_server() {
	net_create a
	node_start a
	bench a --workers 17 --sessions 1000 --take-turns --load 100 --duration 0 --retries 20 --buckets
	expect_equal "result" "$(json valid) $(json generator.sessions)" "true 256"
	expect_match "the sum" "$("$BENCH" --add "$WORK/result.json")" 'WARNING +run 1: .* got 256 of them'
}

test_a_token_file_is_judged_as_godwitctl_does() {
	net_create a
	echo 0123456789abcdef | iconv -t UTF-16 >"$WORK/token"
	expect_equal "exit code" "$(code_of in_net a "$BENCH" --server 127.0.0.1 --token-file "$WORK/token")" 1
	expect_match "message" "$(cat "$WORK/output")" 'token: line 1: the line is not text in UTF-8'
}

run_tests
