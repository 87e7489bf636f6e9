#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What a refused command of Redis' port leaves behind, in the cluster of docs/production.md. refused_writes.py has the commands.
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/resp_lib.sh
. "$(dirname "$0")/resp_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

PRODUCTION_DELAY_US=500
ROUNDS=6

# check_refusals cache|store HOST...
check_refusals() {
	in_net hub python3 "$HERE/refused_writes.py" "$1" "$ROUNDS" "$WORK" "${@:2}" >"$WORK/said" 2>&1 || fail "$(cat "$WORK/said")"
}

test_a_cache_removes_only_the_keys_of_refused_writes_also_during_a_stop() {
	production_form --set storage.mode=cache
	check_refusals cache 10.77.0.{1,2,3}
	kill -TERM "$(node_pid c)"
	check_refusals cache 10.77.0.{1,2}
	node_reap c
}

# Each round leaves one key, and loads scripts that must not count as items.
test_a_store_keeps_the_old_values() {
	production_form
	check_refusals store 10.77.0.{1,2,3}
	expect_equal "items" "$(ctl a count)" "$ROUNDS"
	node_stop c
	expect_equal "items after a stop" "$(ctl a count)" "$ROUNDS"
}

run_tests
