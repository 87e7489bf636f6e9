#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Measures how long keys wait when a host dies, and how many commits a kill takes. The limits leave room for a busy machine, but are below
# what the default time gives. tests/simulation/test_failover.c has the exact ones.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

is_at_rest() {
	local before
	before=$(cluster_value a table.version)
	are_well a b c && ! owns a b 0 && ! owns a c 0 && cluster_value_is a table.version "$before"
}

# form leader|follower OPTION...: starts three nodes, and sets VICTIM to one of that role and SURVIVOR to another.
form() {
	local leader other
	COPIES+=("${@:2}")
	cluster_net_create a b c
	cluster_found a "${COPIES[@]}"
	cluster_launch b "${COPIES[@]}"
	cluster_launch c "${COPIES[@]}"
	wait_until 120 is_at_rest
	leader=$(leader_at a)
	other=$(tr abc bca <<<"$leader")
	VICTIM=$other SURVIVOR=$leader
	[ "$1" = follower ] || VICTIM=$leader SURVIVOR=$other
}

probe() {
	in_net hub env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" \
		python3 -B "$TOP/tests/integration/failover_probe.py" "$(data_address "$SURVIVOR")" "$@"
}

# expect_takeover_within MS: the victim's host falls silent on both networks, so its kernel tells nobody.
expect_takeover_within() {
	local ms
	ms=$(probe "ip link set control-$VICTIM nomaster; ip link set data-$VICTIM nomaster; kill -STOP $(node_pid "$VICTIM")")
	node_kill "$VICTIM"
	echo "# keys waited $ms ms"
	[ "$ms" -le "$1" ] || fail "keys waited $ms ms"
}

test_the_host_of_the_leader_dies() {
	form leader --set cluster.failover_ms=1000
	expect_takeover_within 3000
}

test_the_host_of_a_follower_dies() {
	form follower --set cluster.failover_ms=1000
	expect_takeover_within 3000
}

test_the_host_of_a_leading_cache_dies() {
	form leader --set cluster.failover_ms=1000 --set cluster.copies=1 --set storage.mode=cache
	expect_takeover_within 8000
}

# A round trip between nodes takes 10 ms. FAILOVER_HOSTS=30 measures a larger cluster, which needs CPUs that nothing else uses.
test_a_host_dies_behind_a_delay() {
	local node failover_ms=${FAILOVER_MS:-1000}
	mapfile -t -O 3 PRODUCTION_HOSTS < <(seq -f n%g 4 "${FAILOVER_HOSTS:-3}")
	PRODUCTION_PLAIN=1 PRODUCTION_DELAY_US=5000 production_form --set cluster.failover_ms="$failover_ms"
	store_sizes a
	for node in "${PRODUCTION_HOSTS[@]:3}"; do
		production_start "$node"
	done
	await_check 60 "${PRODUCTION_HOSTS[-1]}" a
	VICTIM=$(leader_at a) SURVIVOR=a
	[ "$VICTIM" != a ] || SURVIVOR=b
	expect_takeover_within $((failover_ms + 2000))
	check_sizes "$SURVIVOR"
}

# touch_through_a_failover TTL_S: c executes a request, but its reply is lost, and then c dies.
touch_through_a_failover() {
	PRODUCTION_PLAIN=1 production_form
	in_net hub env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" \
		python3 -B "$TOP/tests/integration/touch_probe.py" "$(data_address a)" "$(net_name c)" "$(node_pid c)" "$1"
	node_reap c
}

test_a_read_that_touches_gets_its_value_from_the_next_owner() {
	touch_through_a_failover 100
}

test_a_read_that_touches_stays_unknown_if_its_item_is_gone() {
	touch_through_a_failover 0.2
}

# On a busy machine the count includes some commits for new copies. Single commands would need 270.
test_a_kill_with_4096_partitions_takes_few_commits() {
	local before commits
	form follower --set storage.partitions=4096
	before=$(cluster_value "$SURVIVOR" table.version)
	probe "kill -KILL $(node_pid "$VICTIM")" \
		"ip netns exec $(net_name "$SURVIVOR") $GODWITCTL -o json cluster status >$WORK/status" >"$WORK/waited"
	node_reap "$VICTIM"
	commits=$(($(python3 -c 'import json, sys; print(json.load(sys.stdin)["table"]["version"])' <"$WORK/status") - before))
	echo "# keys waited $(cat "$WORK/waited") ms and $commits commits"
	[ "$commits" -le 200 ] || fail "the kill took $commits commits"
}

test_the_check_says_which_zones_may_be_lost() {
	cluster_net_create a b c
	cluster_found a "${COPIES[@]}" --set cluster.zone=x
	cluster_launch b "${COPIES[@]}" --set cluster.zone=x
	cluster_launch c "${COPIES[@]}" --set cluster.zone=y --set cluster.failover_ms=3000
	wait_until 60 sees_states a "a=alive b=alive c=alive "
	wait_until 60 ctl a cluster check --strict >/dev/null
	{ ctl a cluster check --wide || true; } | tr -s ' \n' ' ' >"$WORK/output"
	expect_match "zone x" "$(cat "$WORK/output")" 'zone of a \(2 nodes\) must not be lost: the other zones have no majority'
	expect_match "zone y" "$(cat "$WORK/output")" 'zone of c \(1 node\) may be lost'
	expect_match "advice" "$(cat "$WORK/output")" 'cluster.failover_ms is 3500 at a and 3000 at c'
}

run_tests
