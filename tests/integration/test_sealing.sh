#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes that share a key send each other no key and no value in clear. capture.py listens at the switch of cluster_lib.sh.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/migration_lib.sh
. "$(dirname "$0")/migration_lib.sh"
# shellcheck source=tests/integration/capture_lib.sh
. "$(dirname "$0")/capture_lib.sh"

COPIES+=(--set resp.listen=127.0.0.1:6379)

# forward_through NODE: a client on that node's host writes and reads values around the largest that one datagram carries.
forward_through() {
	local size value
	for size in 64 {1340..1390..2}; do
		printf -v value "%${size}s" ''
		echo "SET $LOAD_NAME-$size ${value// /a}"
		echo "GET $LOAD_NAME-$size"
		printf 'OK\n%s\n' "${value// /a}" >&3
	done 3>"$WORK/expected" | in_net "$1" redis-cli >"$WORK/replies"
	cmp -s "$WORK/expected" "$WORK/replies" || fail "through $1: $(grep -v '^OK$\|^aaa' "$WORK/replies" | sort -u)"
}

# expect_no_drops COUNTER NODE...
expect_no_drops() {
	local node
	for node in "${@:2}"; do
		expect_equal "$1 at $node" "$(counter "$node" "$1")" 0
	done
}

test_forwarded_values_are_readable_only_with_cluster_seal_off() {
	local node
	cluster_net_create a b c
	cluster_found a
	cluster_start b --set resp.listen=127.0.0.1:6379
	cluster_start c --set resp.listen=127.0.0.1:6379 --set cluster.seal=off
	for node in b c; do
		wait_until 30 sees_all_served $node
		wait_until 30 sees_states $node "a=alive b=alive c=alive "
		logged $node 'resp: clients can connect' || fail "$node is a member with routes, but its Redis port is closed"
	done
	capture_start b
	forward_through b
	capture_end
	expect_captured forward
	expect_equal "keys and values" "$(captured keys) $(captured values)" "0 0"
	capture_start c
	forward_through c
	capture_end
	expect_at_most "frames with a key" 54 "$(captured keys)"
	expect_at_most "frames with a value" 27 "$(captured values)"
	wait_until 20 has_counted a datagrams_unsealed 54
	expect_match "check" "$(verdict b)" 'advice.* cluster.seal is off at c, so keys and values cross the data network in clear'
}

has_arrived() {
	ctl a -o json partitions | fields partition owner state | grep -qx "0 $1 owned"
}

# Captures a cluster with two copies under load, while a partition moves and a node is killed.
capture_a_move_and_a_failover() {
	local target=a
	copies_form a b c
	capture_start a b c
	checked_load_start 3000
	forward_through a
	! has_arrived a || target=b
	move 0 $target
	wait_until 40 has_arrived $target
	node_kill c
	wait_until 20 owns a c 0
	wait_until 60 has_copies a 2
	forward_through b
	checked_load_end
	capture_end
}

test_a_capture_of_load_a_move_and_a_failover_shows_no_key_or_value() {
	capture_a_move_and_a_failover
	expect_captured forward forward_reply copy copied ping pong bus
	expect_nothing_readable
	expect_no_drops drop_seal_missing a b
	expect_no_drops datagrams_unsealed a b
}

test_the_same_capture_with_cluster_seal_off_shows_both() {
	COPIES+=(--set cluster.seal=off)
	are_well() { [[ $(verdict a) =~ ^advice.*'cluster.seal is off at a and 2 more'[^$'\n']*$'\n''all is well'$ ]]; }
	capture_a_move_and_a_failover
	expect_captured keys values clear
}

test_the_key_is_rotated_under_load() {
	local old new keys node before
	copies_form a b c
	old=$(cat "$WORK/key") new=$("$GODWITCTL" cluster key)
	capture_start a b c
	checked_load_start 3000
	for keys in "$old"$'\n'"$new" "$new"$'\n'"$old" "$new"; do
		echo "$keys" >"$WORK/key"
		for node in a b c; do
			before=$(counter $node datagrams_opened)
			ctl $node cluster reload-keys >/dev/null
			forward_through $node
			wait_until 20 has_counted $node datagrams_opened $((before + 200))
		done
	done
	capture_end
	expect_nothing_readable
	expect_no_drops drop_seal_forged a b c
	# A node that starts now knows only the new key, so the others must have derived theirs from it.
	node_stop c
	cluster_start c "${COPIES[@]}"
	wait_until 60 has_share c
	forward_through c
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
}

has_no_problem() {
	ctl a cluster check >/dev/null && ctl b cluster check >/dev/null && ctl c cluster check >/dev/null
}

# restart_with NODE SEAL
restart_with() {
	node_stop "$1"
	cluster_start "$1" "${COPIES[@]}" --set cluster.seal="$2"
	wait_until 60 has_share "$1"
	wait_until 60 has_no_problem
	forward_through "$1"
}

test_cluster_seal_is_changed_node_by_node_under_load() {
	local seal node
	copies_form a b c
	checked_load_start 3000
	for seal in off on; do
		for node in a b c; do
			restart_with $node $seal
		done
		[ $seal = on ] || expect_no_drops datagrams_sealed a b c
	done
	wait_until 40 are_well a b c
	capture_start a b c
	forward_through a
	capture_end
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
	expect_captured forward copy
	expect_nothing_readable
}

run_tests
