#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Items live as long as their writers asked on nodes whose wall clocks are wrong. libfaketime changes the clock of one process.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/migration_lib.sh
. "$(dirname "$0")/migration_lib.sh"
# shellcheck source=tests/integration/release_lib.sh
. "$(dirname "$0")/release_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

SESSIONS=300

# set_clock SECONDS: how far the wrong clock is ahead.
set_clock() {
	printf '%+d\n' "$1" >"$WORK/clock.new"
	mv "$WORK/clock.new" "$WORK/clock"
}

# with_wrong_clock SECONDS COMMAND...: the nodes that the command starts have that clock. With KEEPS_MONOTONIC=0 their monotonic clock moves too.
with_wrong_clock() {
	local library=(/usr/lib/*/faketime/libfaketimeMT.so.1)
	[ -e "${library[0]}" ] || skip "libfaketime is missing: run scripts/install-deps test"
	! grep -q '__[at]san_init' "$GODWITD" || skip "libfaketime and a sanitizer both replace clock_gettime()"
	set_clock "$1"
	cat >"$WORK/faked" <<-EOF
		#!/bin/sh
		export LD_PRELOAD="${library[0]} \$LD_PRELOAD" FAKETIME_TIMESTAMP_FILE="$WORK/clock" FAKETIME_CACHE_DURATION=1
		export FAKETIME_DONT_FAKE_MONOTONIC=${KEEPS_MONOTONIC:-1} FAKETIME_FORCE_MONOTONIC_FIX=0 NO_FAKE_STAT=1
		exec "$GODWITD" "\$@"
	EOF
	chmod +x "$WORK/faked"
	GODWITD=$WORK/faked "${@:2}"
}

# redis NODE [COMMAND...]
redis() {
	in_net "$1" redis-cli "${@:2}"
}

# store_sessions NODE PREFIX EX|EXAT: all sessions of a case end at the Unix time END_S.
store_sessions() {
	: "${END_S:=$((EPOCHSECONDS + 1800))}"
	local time=$END_S began=$EPOCHSECONDS
	[ "$3" = EXAT ] || time=$((END_S - began))
	expect_equal "stored sessions" "$(seq -f "SET $2%g v $3 $time" $SESSIONS | redis "$1" | grep -c OK)" $SESSIONS
	SLACK_S=$((${SLACK_S:-2} + EPOCHSECONDS - began))
}

# count_between LEAST MOST: counts such numbers in the input.
count_between() {
	awk -v least="$1" -v most="$2" '$1 >= least && $1 <= most { count++ } END { print count + 0 }'
}

# expect_sessions NODE PREFIX...
expect_sessions() {
	local prefix began
	for prefix in "${@:2}"; do
		began=$EPOCHSECONDS
		seq -f "TTL $prefix%g" $SESSIONS | redis "$1" >"$WORK/left"
		expect_equal "sessions '$prefix' that end in time" \
			"$(count_between $((END_S - EPOCHSECONDS - 2)) $((END_S - began + SLACK_S)) <"$WORK/left")" $SESSIONS
	done
}

# expect_dates COUNT: the input has so many exported items that end at END_S.
expect_dates() {
	expect_equal "exported sessions that end in time" \
		"$(sed -n 's/.*"expires_at_ms":\([0-9]*\)[0-9]\{3\}.*/\1/p' | count_between $((END_S - 2)) $((END_S + SLACK_S)))" "$1"
}

knows_the_date() {
	[ $((($(redis "$1" TIME | sed -n 1p) - EPOCHSECONDS) / 2)) = 0 ]
}

# check_says NODE REGEX
check_says() {
	[[ $(ctl "$1" -o json cluster check --strict) =~ $2 ]]
}

serves_sessions() {
	[ "$(seq -f "EXISTS $2%g" $SESSIONS | redis "$1" | grep -cx '[01]')" = $SESSIONS ]
}

start_alone() {
	node_start a --set resp.listen=6379 --set memcached.listen=11211 --set storage.snapshot="$WORK/items"
	wait_until 20 logged a 'resp: clients can connect'
}

# memcached LINE...
memcached() {
	printf '%s\r\n' "$@" quit | in_net a bash -c 'exec 3<>/dev/tcp/127.0.0.1/11211; cat >&3; cat <&3'
}

is_flushed() {
	[ "$(redis a EXISTS before1)" = 0 ]
}

test_a_single_node_that_starts_in_1970_keeps_its_sessions() {
	net_create a
	with_wrong_clock $((10 - EPOCHSECONDS)) start_alone
	store_sessions a before EX
	set_clock 0
	wait_until 10 knows_the_date a
	store_sessions a after EXAT
	expect_match "memcached's date" "$(memcached "touch after1 $END_S" 'lru_crawler metadump all')" "key=after1 exp=($END_S|$((END_S + 1))) "
	expect_sessions a before after
	expect_match "delayed flush" "$(memcached 'flush_all 3000')" OK
	node_stop a
	"$GODWITCTL" snapshot export "$WORK/items" | expect_dates $((2 * SESSIONS))
	with_wrong_clock 3600 start_alone
	expect_sessions a before after
	expect_match "delayed flush" "$(memcached 'flush_all 2')" OK
	node_stop a
	start_alone
	wait_until 10 is_flushed
}

test_a_host_with_a_wrong_clock_neither_backs_up_nor_restores() {
	local seconds
	net_create a
	start_alone
	store_sessions a before EX
	ctl a backup "$WORK/backup" >"$WORK/output" 2>&1
	for seconds in 7200 -7200; do
		GODWITD=$GODWITCTL with_wrong_clock $seconds true
		expect_equal "exit code of restore" "$(GODWITCTL=$WORK/faked code_of ctl a restore "$WORK/backup" --overwrite)" 5
		expect_match "backup" "$(GODWITCTL=$WORK/faked ctl a backup "$WORK/backup" 2>&1 || true)" 'the clock of this host is 7(199|200) s'
	done
	expect_sessions a before
}

test_a_member_with_a_wrong_clock_is_named_and_costs_no_session() {
	PRODUCTION_PLAIN=1 PRODUCTION_DELAY_US=500 production_form
	store_sessions a before EX
	node_stop c
	with_wrong_clock 3600 production_start c
	wait_until 60 ctl c health --ready >/dev/null 2>&1
	wait_until 10 check_says a 'the clock of c is 3600 s ahead'
	wait_until 10 check_says c 'the clock of c is 3600 s ahead'
	expect_match "metric" "$(in_net c curl -s http://127.0.0.1:7780/metrics)" 'godwit_clock_offset_seconds (3599|3600)'
	store_sessions c dated EXAT
	ctl c --server "$(data_address c)" export | expect_dates $((2 * SESSIONS))
	set_clock 0
	wait_until 10 is_well a
	wait_until 60 survive_a_failure a b c
	node_kill a
	wait_until 30 serves_sessions b before
	expect_sessions b before dated
}

test_a_member_whose_clocks_jump_costs_no_session() {
	PRODUCTION_PLAIN=1 production_form
	node_stop c
	KEEPS_MONOTONIC=0 with_wrong_clock 0 production_start c
	wait_until 60 ctl c health --ready >/dev/null 2>&1
	store_sessions a before EX
	set_clock 3600
	wait_until 10 logged c 'has miscounted the time'
	wait_until 10 check_says a 'the machine of c has counted 3600 s too much'
	wait_until 30 serves_sessions c before
	store_sessions c after EX
	expect_sessions a before after
	wait_until 60 survive_a_failure a b c
	set_clock 0
	wait_until 10 logged c 'monotonic clock has gone back'
	node_reap c
	expect_equal "exit code" "$NODE_CODE" 1
	wait_until 30 serves_sessions a before
	expect_sessions a before after
}

test_an_upgraded_member_takes_the_clock_of_the_last_release() {
	use_release "$LAST_RELEASE"
	PRODUCTION_PLAIN=1 GODWITD=$OLD_GODWITD production_form
	store_sessions a before EX
	node_stop c
	with_wrong_clock 3600 production_start c
	wait_until 60 ctl c health --ready >/dev/null 2>&1
	wait_until 10 check_says c 'the clock of c is 3600 s ahead'
	store_sessions c dated EXAT
	expect_sessions a before dated
	wait_until 60 survive_a_failure a b c
	node_kill c
	wait_until 30 serves_sessions a before
	expect_sessions a before dated
}

run_tests
