#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What backups hold: items of every kind, in zones, and when memory is full.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"

COPIES+=(--set memcached.listen=127.0.0.1:11211)

# These cases store a few large values. If they fall into the partitions of one node, the check rightly advises that it fills first.
is_well() {
	[ "$(verdict "$1" | grep -v '^advice.* will be full when')" = "all is well" ]
}

items() {
	in_net a python3 "$TOP/tests/integration/memcached_items.py" "$@"
}

# kill_at_once NODE...: and waits until others own their partitions.
kill_at_once() {
	local node
	for node in "$@"; do
		node_signal "$node" KILL
	done
	for node in "$@"; do
		node_reap "$node"
	done 2>/dev/null
	for node in "$@"; do
		wait_until 10 owns a "$node" 0
	done
}

test_items_of_every_kind_survive_the_loss_of_a_zone() {
	cluster_net_create a b c d w
	cluster_found a "${COPIES[@]}" --set cluster.zone=east --set tcp.threads=2
	cluster_launch b "${COPIES[@]}" --set cluster.zone=east
	wait_until 20 has_copies a 2 # all in one zone at first
	cluster_launch c "${COPIES[@]}" --set cluster.zone=west --set data.workers=2
	cluster_launch d "${COPIES[@]}" --set cluster.zone=west
	cluster_launch w "${COPIES[@]}" --set cluster.weight=0
	wait_until 40 are_well a b c d w
	items store
	wait_until 40 are_well a b c d w
	kill_at_once c d
	sleep 1
	items check
}

test_three_copies_that_are_made_later_survive_two_deaths() {
	COPIES+=(--set cluster.copies=1)
	copies_form a b c d e
	items store
	ctl a cluster copies 3 >/dev/null
	wait_until 40 are_well a b c d e
	kill_at_once b d
	sleep 1
	items check
	wait_until 20 has_copies a 3
}

test_with_local_acknowledgements_replies_do_not_wait() {
	COPIES+=(--set cluster.acknowledge=local)
	copies_form a b c
	items store
	expect_at_most "replies that waited" "$(counter c replies_held)" $(($(counter c op_set) / 4))
	sleep 1
	wait_until 40 are_well a b c
	kill_at_once c
	items check
}

# writes_are taken|refused NODE
writes_are() {
	local check=(env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python"
		python3 -B "$TOP/tests/integration/copies_min.py" "$1")
	in_net hub "${check[@]}" "$(data_address "$2")"
	in_net "$2" "${check[@]}"
}

# Two nodes and a witness: after a death there is nowhere to make a copy. The witness forwards what it is asked.
test_every_door_refuses_writes_while_copies_are_too_few() {
	skip_when_sanitized
	COPIES+=(--set cluster.copies_min=2)
	cluster_net_create a b w
	cluster_found a "${COPIES[@]}"
	expect_equal "exit code before the first copies" "$(code_of item a set key early)" 5
	cluster_launch b "${COPIES[@]}"
	cluster_launch w "${COPIES[@]}" --set cluster.weight=0
	wait_until 40 are_well a b w
	writes_are taken a
	[ "$(code_of ctl a cluster copies 1)" != 0 ] || fail "fewer copies than the minimum were set"
	expect_match "fewer copies" "$(cat "$WORK/output")" "at least cluster.copies_min"
	kill_at_once b
	wait_until 10 owns w b 0
	writes_are refused a
	writes_are refused w
	expect_equal "exit code" "$(code_of item a set key new)" 5
	expect_match "godwitctl" "$(cat "$WORK/output")" "fewer copies than cluster.copies_min"
	expect_equal "exit code of import" "$(code_of item a import <<<'{"key": "key", "value": "new"}')" 5
	expect_match "import" "$(cat "$WORK/output")" "copies_min at present; run godwitctl cluster check"
	expect_equal "exit code of flush" "$(code_of item a flush)" 5
	expect_match "flush" "$(cat "$WORK/output")" "some have fewer copies than cluster.copies_min"
	expect_match "metric" "$(in_net a curl -s -m 5 http://127.0.0.1:7780/metrics)" 'status="too_few_copies"[^ ]* [1-9]'
	cluster_start b "${COPIES[@]}"
	wait_until 40 are_well a b w
	writes_are taken w
}

test_a_full_cluster_refuses_writes_and_keeps_its_copies() {
	local stored refused
	COPIES+=(--set storage.memory=16M --set storage.eviction=none)
	copies_form a b c
	read -r stored refused < <(items fill 32)
	echo "# $stored stored, $refused refused"
	[ "$stored" -gt 600 ] && [ "$refused" -gt 0 ] || fail "$stored stored, $refused refused"
	wait_until 20 has_copies a 2
	kill_at_once c
	expect_equal "items" "$(ctl a count)" "$stored"
	item a flush >/dev/null
	wait_until 20 has_copies a 2
	expect_match "after a flush" "$(items fill 4)" ' 0$'
}

test_a_full_cache_evicts_and_keeps_its_copies() {
	local count
	COPIES+=(--set storage.memory=16M --set storage.eviction=on)
	copies_form a b c
	expect_match "stored and refused" "$(items fill 64)" ' 0$'
	wait_until 20 has_copies a 2
	count=$(ctl a count)
	echo "# $count items"
	[ "$count" -gt 300 ] || fail "only $count items are left"
	kill_at_once c
	expect_match "stored and refused" "$(items fill 16)" ' 0$'
	wait_until 20 has_copies a 2
}

run_tests
