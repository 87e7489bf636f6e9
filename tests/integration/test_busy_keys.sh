#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Busy keys are fair and pipelines keep their order, in the cluster of docs/production.md. busy_keys.py has the checks.
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/resp_lib.sh
. "$(dirname "$0")/resp_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"
# shellcheck source=tests/integration/release_lib.sh
. "$(dirname "$0")/release_lib.sh"

PRODUCTION_PLAIN=1
PRODUCTION_OPTIONS+=(--set resp.scripts=on)
ALL=(resets appends pipelines locks order)

# begin_checks HOSTS CHECK...: returns after their first round.
begin_checks() {
	rm -f "$WORK/stop" "$WORK/ready"
	ip netns exec "$(net_name hub)" python3 "$HERE/busy_keys.py" "$WORK" "$@" >"$WORK/said" 2>&1 &
	CHECKS=$!
	echo $CHECKS >>"$WORK/pids"
	wait_until 120 test -e "$WORK/ready"
}

end_checks() {
	touch "$WORK/stop"
	wait "$CHECKS" || fail "$(cat "$WORK/said")"
	sed -i "/^$CHECKS\$/d" "$WORK/pids"
	sed 's/^/# /' "$WORK/said"
}

# expect_counted COUNTER: some node has counted it.
expect_counted() {
	[ $(($(counter a "$1") + $(counter b "$1") + $(counter c "$1"))) -gt 0 ] || fail "no node has counted $1: this tests nothing"
}

move_partitions() {
	local partition moved=0
	for partition in {0..17}; do
		# It may be there already.
		! ctl a migrate "$partition" "${PRODUCTION_HOSTS[partition % 3]}" >>"$WORK/moves" 2>&1 || moved=$((moved + 1))
	done
	[ $moved -gt 0 ] || fail "no partition moved: $(tail -5 "$WORK/moves")"
}

test_far_nodes_get_their_share() {
	PRODUCTION_DELAY_US=5000 production_form
	begin_checks 10.77.0.1,10.77.0.2,10.77.0.3 "${ALL[@]}"
	end_checks
	expect_counted reservation_waits
}

test_the_checks_hold_through_moves_and_a_death() {
	PRODUCTION_DELAY_US=500 production_form --set data.workers=2 --set tcp.threads=1
	begin_checks 10.77.0.1,10.77.0.2 "${ALL[@]}"
	move_partitions
	wait_until 60 are_well a b c
	node_kill c
	wait_until 60 sees_states a "a=alive b=alive c=dead "
	end_checks
}

test_the_checks_hold_when_packets_are_lost() {
	PRODUCTION_DELAY_US=500 PRODUCTION_LOSS_PERCENT=1 production_form
	begin_checks 10.77.0.1,10.77.0.2,10.77.0.3 "${ALL[@]}"
	move_partitions
	end_checks
	expect_counted requests_repeated
}

test_pipelines_and_locks_hold_beside_the_last_release() {
	use_release "$LAST_RELEASE"
	PRODUCTION_DELAY_US=500 production_prepare
	GODWITD=$OLD_GODWITD production_start a b c
	wait_until 60 are_well a b c
	for node in a b; do
		node_stop $node
		production_start $node
		wait_until 60 has_share $node
		wait_until 60 are_well a b c
	done
	begin_checks 10.77.0.1,10.77.0.2 pipelines locks order
	move_partitions
	node_stop c
	production_start c
	wait_until 60 are_well a b c
	end_checks
}

# The reply to mn is ready at once, and the writes behind it wait for nodes that stand still.
test_a_reply_does_not_wait_for_later_writes() {
	production_form
	kill -STOP "$(node_pid b)" "$(node_pid c)"
	{ printf 'mn\r\n' && printf 'set k%s 0 0 1\r\nx\r\n' {1..9}; } >"$WORK/commands"
	in_net hub timeout 4 nc 10.77.0.1 11211 <"$WORK/commands" >"$WORK/replies" || true
	kill -CONT "$(node_pid b)" "$(node_pid c)"
	expect_match "replies" "$(cat "$WORK/replies")" '^MN'
}

# pipeline_ms PORT FORMAT: prints how long node a takes for 60 such writes of different keys.
pipeline_ms() {
	local began=${EPOCHREALTIME/./}
	# shellcheck disable=SC2059 # the format is the argument
	{ printf "$2" {1..60} && printf 'quit\r\n'; } | in_net hub nc 10.77.0.1 "$1" >"$WORK/output"
	[ "$(grep -c 'STORED\|OK' "$WORK/output")" -ge 60 ] || fail "writes have failed"
	echo $(((${EPOCHREALTIME/./} - began) / 1000))
}

# has_orders MEMCACHED REDIS: each write waits for its backup, so in their order they need over 40 round trips of 20 ms.
has_orders() {
	local names=(key connection) memcached redis
	memcached=$(pipeline_ms 11211 'set k%s 0 0 1\r\nx\r\n') && redis=$(pipeline_ms 6379 'set k%s x\r\n') || return 1
	echo "# 60 writes took $memcached ms on memcached's port, and $redis ms on Redis'"
	[ "${names[memcached > 800]} ${names[redis > 800]}" = "$*" ]
}

test_the_option_chooses_the_order() {
	local order memcached redis
	PRODUCTION_DELAY_US=10000 production_form
	wait_until 30 has_orders connection connection
	for order in key:key:key connection:connection:connection memcached_key:key:connection; do
		IFS=: read -r order memcached redis <<<"$order"
		node_stop a
		PRODUCTION_OPTIONS+=(--set "tcp.order=$order")
		production_start a
		wait_until 60 are_well a b c
		wait_until 30 has_orders "$memcached" "$redis"
	done
}

run_tests
