#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The commands in the documentation do what it says: lines that start with `$` are run in their order.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"

# run_page FILE [FOLDER]: in network a, with the programs of this build.
run_page() {
	sed -n 's/^    \$ //p' "$TOP/docs/$1" >"$WORK/commands"
	[ -s "$WORK/commands" ] || fail "no commands in $1"
	PATH=$BUILD:$PATH in_net a env -C "${2:-.}" timeout 60 bash -eux -c "$(cat "$WORK/commands")" \
		>"$WORK/page.log" 2>&1 || fail "a command of $1 fails"
}

test_the_operators_page() {
	net_create a
	run_page operating.md
	expect_match "output" "$(cat "$WORK/page.log")" 'hello'
	expect_match "output" "$(cat "$WORK/page.log")" '"name": "cache-1"'
	! in_net a ip link show godwit0 >/dev/null 2>&1 || fail "a node is left behind"
}

test_the_page_about_http() {
	net_create a
	run_page http.md
	expect_match "output" "$(cat "$WORK/page.log")" 'Ada Lovelace'
	expect_match "output" "$(cat "$WORK/page.log")" 'ETag: "[0-9]+"'
}

test_the_page_about_clusters() {
	net_create a
	run_page cluster.md
	expect_match "output" "$(cat "$WORK/page.log")" 'partition 0 has moved from a to b'
	expect_match "output" "$(cat "$WORK/page.log")" '[^ ]hello|^hello|\+ .*get greeting.hello'
}

test_the_pages_about_snapshots_and_security() {
	net_create a
	run_page snapshots.md "$WORK"
	expect_match "output" "$(cat "$WORK/page.log")" 'get greeting.hello.*whole: 1 items.*1 items imported'
	expect_match "export" "$(cat "$WORK/page.log")" 'Ada.*1 items imported.*export user:.*1 items exported.*zcat.*1 items imported'
	run_page security.md "$WORK"
	expect_match "output" "$(cat "$WORK/page.log")" 'all is well.*4.*denied.*not a key of the shop.*refused without the token'
}

test_the_runbook_and_the_trial_of_sizes() {
	net_create a
	node_start a --set storage.snapshot="$WORK/snapshot"
	run_page runbook.md
	expect_match "output" "$(cat "$WORK/page.log")" 'all is well'
	sed -n '/^### Memory/,/^#/s/^    //p' "$TOP/docs/cluster.md" | sed 's/--load 1M/--load 20k/' >"$WORK/commands"
	PATH=$BUILD:$PATH in_net a timeout 60 bash -eux -c "$(cat "$WORK/commands")" >"$WORK/page.log" 2>&1 ||
		fail "a command of cluster.md, Memory, fails"
	expect_equal "items" "$(ctl a count)" 20000
}

test_the_page_for_those_who_come_from_redis_or_memcached() {
	net_create a
	node_start a --set storage.snapshot="$WORK/snapshot" --set memcached.listen=127.0.0.1:11212
	ip netns exec "$(net_name a)" memcached -u nobody -l 127.0.0.1 -o no_lru_maintainer >"$WORK/memcached.log" 2>&1 &
	echo $! >>"$WORK/pids"
	wait_until 10 in_net a memcping -q --servers=127.0.0.1:11211
	head -c 200000 /dev/urandom >"$WORK/large"
	printf 'two\r\nlines' >"$WORK/small"
	in_net a memccp --servers=127.0.0.1:11211 --flags=7 --expire=7200 "$WORK/large" "$WORK/small"
	ctl a set user:7 Ada >/dev/null
	run_page memcached.md "$WORK"
	expect_match "output" "$(cat "$WORK/page.log")" 'count.1.*keys user:.user:7.* 2 STORED'
	expect_equal "items after flush, dump and import" "$(ctl a count)" 3
	ctl a get large --raw | cmp - "$WORK/large" || fail "other bytes came out of the dump"
	expect_match "flags and time to live" "$(ctl a export small 2>&1)" '"ttl_ms":7[0-9]{6},"flags":7,"value":"two.r.nlines"'
}

test_the_page_about_redis() {
	net_create a
	node_start a --set resp.listen=6379
	ip netns exec "$(net_name a)" redis-server --port 6390 --bind 127.0.0.1 --save '' --dir "$WORK" >"$WORK/redis.log" 2>&1 &
	echo $! >>"$WORK/pids"
	wait_until 10 grep -qs 'eady to accept' "$WORK/redis.log"
	wait_until 10 logged a 'resp: clients can connect'
	printf 'SET k%s "a\\x00b" EX 7200\n' {1..250} | in_net a redis-cli -p 6390 -n 1 >/dev/null
	run_page resp.md
	expect_match "output" "$(cat "$WORK/page.log")" 'get greeting.hello.*250 keys copied, 0 failed'
	expect_match "size and time to live" "$(printf 'STRLEN k7\nTTL k7\n' | in_net a redis-cli -n 1 | xargs)" '^3 7[0-9]{3}$'
}

# Fewer keys and seconds than there. A busy machine may take longer to start a node than godwitctl waits by default.
test_the_readme() {
	net_create a
	sed -n '/^Or run a single node/,/^## /s/^    //p' "$TOP/README.md" | sed -e 's/ *#.*//' \
		-e 's/--load 1M/--load 20k/; s/--duration 5/--duration 1/; s/godwitctl set/godwitctl --timeout 30s set/' >"$WORK/commands"
	expect_match "commands" "$(cat "$WORK/commands")" 'godwitd &.*get greeting.*godwit-bench.*kill'
	(cd "$BUILD" && in_net a timeout 60 bash -eux -c "$(cat "$WORK/commands")
wait %1") >"$WORK/page.log" 2>&1 ||
		fail "a command of README.md fails"
	expect_match "output" "$(cat "$WORK/page.log")" 'hello.*result +valid'
}

test_the_playground_of_the_readme() {
	net_create a
	sed -n '/^## Try it/,/^Or run a single node/s/^    //p' "$TOP/README.md" | sed -e '/^make/d' -e 's/godwitctl get/godwitctl --timeout 30s get/' \
		-e "s|^./godwitctl playground\$|& >$WORK/playground.log \&\nuntil grep -qs 'is ready' $WORK/playground.log; do sleep 0.1; done|" >"$WORK/commands"
	(cd "$BUILD" && TMPDIR=$WORK in_net a timeout 120 bash -eux -c "$(cat "$WORK/commands")
kill %1; wait %1") >"$WORK/page.log" 2>&1 ||
		fail "a command of README.md fails"
	expect_match "output" "$(cat "$WORK/page.log")" 'node b was killed.*get greeting.hello.*node d has joined.*NODE'
}

run_tests
