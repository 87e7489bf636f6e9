#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The commands in the manual do what it says: lines that start with `$` are run in their order, and must print what the page shows.
# page.py has the rules.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"

# judged_as EXIT_CODE MARK COMMAND [OUTPUT...]: a page with one block.
judged_as() {
	printf '%s\n\n    $ %s\n' "${2:+<!-- $2 -->}" "$3" >"$WORK/page.md"
	printf '    %s\n' "${@:4}" >>"$WORK/page.md"
	expect_equal "exit code for: ${*:2}" "$(code_of env -C "$WORK" python3 "$TOP/tests/integration/page.py" --wait 0 page.md)" "$1"
}

test_a_page_that_is_not_true_fails() {
	local table="printf 'NODE AGE\na 7s\n'"
	judged_as 0 '' "$table" 'NODE   AGE' 'a      7s'
	judged_as 1 '' "$table" 'NODE   AGE' 'a      8s'
	judged_as 1 '' "$table" 'NODE   AGE'
	judged_as 1 '' "$table" 'NODE   AGE' 'a      7s' 'b      7s'
	judged_as 0 '' "$table" ... 'a      7s'
	judged_as 1 '' "$table" ... 'a      ..'
	judged_as 0 'varies: AGE' "$table" 'NODE   AGE' 'a      8s'
	judged_as 1 'varies: AGE' "$table" 'NODE   AGE' 'b      8s'
	judged_as 0 '' "$table; echo b 7s" 'NODE   AGE' 'b      7s' 'a      7s'
	judged_as 1 '' "$table; echo a 7s" 'NODE   AGE' 'b      7s' 'a      7s'
	judged_as 0 'varies: 8s' "$table" 'NODE   AGE' 'a      8s'
	judged_as 1 'varys: 8s' "$table" 'NODE   AGE' 'a      7s'
	judged_as 1 '' 'echo no; false' no
	judged_as 0 'fails: false' 'echo no; false' no
	judged_as 1 'fails: echo' 'echo no' no
	judged_as 1 'wait: echo' 'echo no' yes
}

test_the_generated_reference_is_that_of_the_programs() {
	net_create a
	cp -r "$TOP/docs/reference" "$WORK"
	in_net a "$TOP/scripts/manual" "$BUILD" "$WORK/reference"
	diff -r "$TOP/docs/reference" "$WORK/reference" >"$WORK/output" || fail "run make reference"
	env -C "$TOP/tests/surface" python3 -Bc 'import pathlib, sources
print(*sorted(sources.problems(pathlib.Path("../..")) | {"hot_tag", "large_tag"}), sep="\n")' >"$WORK/reported"
	"$GODWITD" --help-findings | grep -oP '^\| .\K\w+(?=`)' | diff "$WORK/reported" - >"$WORK/output" ||
		fail "give each kind of finding a row in finding_kinds.c"
}

test_the_operators_page() {
	net_create a
	run_page reference/node.md
}

test_the_page_about_http() {
	net_create a
	run_page reference/http.md
}

test_the_page_about_clusters() {
	net_create a
	start_playground
	run_page reference/cluster.md
}

test_the_first_playground() {
	net_create a
	start_playground --slots
	run_page start.md --only 'A playground'
}

test_the_page_about_guarantees() {
	net_create a
	start_playground --slots
	run_page guarantees.md
}

# add_locks: tries to take 20 locks, which are spread over the nodes, and prints the token or "held" for each.
add_locks() {
	in_net a python3 -c 'import godwit
with godwit.Client("127.0.0.1", timeout=25) as client:
    for number in range(20):
        print(client.add(f"lock:{number}", b"") or "held")'
}

test_the_recipes() {
	local stage=$BUILD/stage
	skip_when_sanitized
	build_target "${stage#"$TOP"/}/installed"
	export PKG_CONFIG_SYSROOT_DIR=$stage PKG_CONFIG_PATH=$stage/usr/local/lib/pkgconfig LD_LIBRARY_PATH=$stage/usr/local/lib
	export GODWIT_LIBRARY=$BUILD/libgodwit.so PYTHONPATH=$TOP/dataplane/client/python
	net_create a
	start_playground
	run_page recipes.md
	run_page reference/languages.md --skip 'In other languages' # make clients-test runs those

	add_locks >"$WORK/before"
	TMPDIR=$WORK ctl a playground kill b >/dev/null
	expect_equal "locks that are held after a failover" "$(add_locks | grep -c held)" 20
	in_net a redis-cli del lock:{0..19} >/dev/null
	add_locks | paste "$WORK/before" - >"$WORK/tokens.log"
	expect_equal "tokens that have grown" "$(awk '$2 + 0 > $1 + 0' "$WORK/tokens.log" | wc -l)" 20
	expect_match "tokens from a new owner" "$(awk '$2 - $1 > 2 ^ 39' "$WORK/tokens.log")" .
}

both_survivors_hold() {
	[ "$(ctl a nodes | awk -v items="$1" '$2 == "alive" && $7 == items' | wc -l)" = 2 ]
}

test_the_page_about_production() {
	net_create a
	start_playground --set "$(grep -oP 'playground --set \Kstorage.memory=\w+' "$TOP/docs/production.md")"
	run_page production.md --skip 'Set the size|TLS and users' # test_start.sh runs those
	expect_match "the overhead, on which the sizing rests" "$(cat "$WORK/page.log")" 'all +167.8MiB +(9|10)\.[0-9]MiB'

	TMPDIR=$WORK ctl a playground kill b >/dev/null
	wait_until 60 both_survivors_hold 200.0K
	TMPDIR=$WORK ctl a playground add >/dev/null
	wait_until 60 ctl a cluster remove b >"$WORK/output" 2>&1
	ctl a cluster check --strict --wait $((60 * TIME_FACTOR)) >"$WORK/output" 2>&1 || fail "the check"
	expect_equal "items after the machine was replaced" "$(ctl a count)" 200000
}

test_the_page_about_snapshots() {
	net_create a
	run_page reference/snapshots.md
}

test_the_page_about_security() {
	net_create a
	run_page reference/security.md
}

test_the_runbook() {
	net_create a
	node_start a --set storage.snapshot="$WORK/snapshot"
	run_page operations.md --only Alerts # test_start.sh runs the procedures
	expect_match "output" "$(cat "$WORK/page.log")" 'all is well'
}

test_the_page_about_memcached() {
	net_create a
	ip netns exec "$(net_name a)" memcached -u nobody -l 127.0.0.1 -o no_lru_maintainer >"$WORK/memcached.log" 2>&1 &
	echo $! >>"$WORK/pids"
	wait_until 10 in_net a memcping -q --servers=127.0.0.1:11211
	head -c 200000 /dev/urandom >"$WORK/large"
	printf 'two\r\nlines' >"$WORK/small"
	in_net a memccp --servers=127.0.0.1:11211 --flags=7 --expire=7200 "$WORK/large" "$WORK/small"
	run_page reference/memcached.md
	ctl a get large --raw | cmp - "$WORK/large" || fail "other bytes came out of the dump"
	expect_match "flags and time to live" "$(ctl a export small 2>&1)" '"ttl_ms":7[0-9]{6},"flags":7,"value":"two.r.nlines"'
}

test_the_page_about_redis() {
	net_create a
	ip netns exec "$(net_name a)" redis-server --port 6390 --bind 127.0.0.1 --save '' --dir "$WORK" >"$WORK/redis.log" 2>&1 &
	echo $! >>"$WORK/pids"
	wait_until 10 grep -qs 'eady to accept' "$WORK/redis.log"
	printf 'SET k%s "a\\x00b" EX 7200\n' {1..250} | in_net a redis-cli -p 6390 -n 1 >/dev/null
	ln -s "$TOP/docs" "$WORK"
	run_page reference/resp.md
	expect_match "size and time to live" "$(printf 'STRLEN k7\nTTL k7\n' | in_net a redis-cli -n 1 | xargs)" '^3 7[0-9]{3}$'
}

test_the_readme() {
	net_create a
	ip netns exec "$(net_name a)" redis-server --save '' --dir "$WORK" >"$WORK/redis.log" 2>&1 &
	echo $! >>"$WORK/pids"
	wait_until 10 grep -qs 'eady to accept' "$WORK/redis.log"
	start_playground --slots
	ln -s "$GODWITCTL" "$WORK/godwitctl"
	wait_until 10 grep -q redis:// "$WORK/playground.log"
	PORT=$(sed -n 's,.*redis://.*:,,p' "$WORK/playground.log") run_page ../README.md
	expect_equal "the README's program" "$(sed -n '/^```python$/,/^```$/{//!p}' "$TOP/README.md" |
		GODWIT_LIBRARY=$BUILD/libgodwit.so PYTHONPATH=$TOP/dataplane/client/python in_net a python3 -B -)" "b'Ada' 1"
	expect_equal "keys in the Redis that ran before" "$(in_net a redis-cli dbsize)" 0
}

run_tests
