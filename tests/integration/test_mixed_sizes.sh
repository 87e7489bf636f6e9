#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Values of 100 bytes to 1 MB go through all ports of the cluster of docs/production.md, and mixed_sizes.py compares every byte.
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

# shellcheck disable=SC2034 # production_form reads them
PRODUCTION_PLAIN=1 PRODUCTION_DELAY_US=500
PRODUCTION_OPTIONS+=(--set data.workers=2)

mixed_load_start() {
	local -x PYTHONPATH=$TOP/dataplane/client/python GODWIT_LIBRARY=$BUILD/libgodwit.so
	! is_sanitized || GODWIT_LIBRARY=
	ip netns exec "$(net_name hub)" python3 "$TOP/tests/integration/mixed_sizes.py" "$WORK" 10.77.0.{1,2,3} >"$WORK/mixed" 2>&1 &
	MIXED_PID=$!
	echo $MIXED_PID >>"$WORK/pids"
	await_rounds
}

have_all_made_rounds() {
	[ ! -e "$WORK/stop" ] || mixed_load_end
	[ "$(sort "$WORK/rounds" | uniq -c | awk '$1 >= 4' | wc -l)" = 4 ]
}

# Waits until each of the four clients has finished four more rounds.
await_rounds() {
	: >"$WORK/rounds"
	wait_until 90 have_all_made_rounds
}

mixed_load_end() {
	touch "$WORK/stop"
	wait "$MIXED_PID" || fail "the clients have failed: $(tail -n 12 "$WORK/mixed")"
}

# A node that stops hands all its partitions over, and gets its share back when it returns.
restart_under_load() {
	touch "$WORK/restarted"
	node_stop "$1"
	come_back "$1"
}

come_back() {
	production_start "$1"
	wait_until 90 has_share "$1"
	wait_until 90 are_well a b c
	await_rounds
}

moves_and_a_failover() {
	production_form "$@"
	mixed_load_start
	restart_under_load b
	touch "$WORK/killed"
	node_kill c
	await_rounds
	come_back c
	mixed_load_end
}

test_values_survive_moves_and_a_failover() {
	moves_and_a_failover --set tcp.threads=1
}

test_values_survive_moves_and_a_failover_with_one_percent_loss() {
	PRODUCTION_LOSS_PERCENT=1 moves_and_a_failover
}

test_values_survive_a_change_of_keys() {
	local old new keys node
	production_form
	mixed_load_start
	old=$(grep -v '^#' "$WORK/secrets/cluster.key") new=$("$GODWITCTL" cluster key)
	for keys in "$old $new" "$new $old" "$new"; do
		tr ' ' '\n' <<<"$keys" >"$WORK/secrets/cluster.key"
		for node in a b c; do
			ctl $node cluster reload-keys
			await_rounds
		done
	done
	mixed_load_end
}

full_sizes() {
	GODWIT_LIBRARY='' ip netns exec "$(net_name hub)" python3 -B "$TOP/tests/integration/full_sizes.py" "$WORK/stored" "$@"
}

test_a_full_store_replaces_its_values_in_both_copies() {
	production_form --set storage.memory=96M
	full_sizes fill 10.77.0.{1,2,3}
	node_kill c
	wait_until 30 full_sizes check 10.77.0.{1,2}
}

test_values_survive_the_upgrade() {
	local node
	use_release "$LAST_RELEASE"
	GODWITD=$OLD_GODWITD production_form
	mixed_load_start
	for node in c b a; do
		restart_under_load $node
	done
	mixed_load_end
}

run_tests
