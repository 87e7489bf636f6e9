#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Over a limited link, new copies send each byte once, and the moves of a join or a restart share their saves.
# shellcheck source=tests/integration/traffic_lib.sh
. "$(dirname "$0")/traffic_lib.sh"

# form_limited RATE ITEM-COUNT
form_limited() {
	production_form
	generate --load "$2" --value-size 1000 --outstanding 64 --duration 0 >"$WORK/output" 2>&1
	ctl a snapshot save >"$WORK/output" 2>&1
	limit_links "$1"
}

# holds_items NODE COUNT: unlike a list of the partitions, this makes the node ask nobody over its link.
holds_items() {
	[ "$(api "$1" GET /metrics | awk '/^godwit_items[{ ]/ { sum += $2 } END { print sum + 0 }')" -ge "$2" ] || { sleep 0.3 && false; }
}

# expect_each_byte_once RATE ITEM-COUNT: all that the links carry counts as sent, with the headers of records and packets.
expect_each_byte_once() {
	local missing sent began
	form_limited "$@"
	missing=$(data_bytes c) began=$SECONDS
	node_kill c
	wait_until 60 holds_items a "$2"
	wait_until 60 holds_items b "$2"
	wait_until 60 has_replaced_c
	sent=$(link_bytes)
	echo "# $1: $((missing >> 20)) MiB were missing, and $((sent * 100 / missing)) % of that were sent in $((SECONDS - began)) s"
	[ "$sent" -gt "$missing" ] && [ $((sent * 100)) -le $((missing * 115)) ] || fail "$sent bytes were sent for $missing"
}

test_new_copies_at_10_mbit() { expect_each_byte_once 10mbit 60000; }
test_new_copies_at_100_mbit() { expect_each_byte_once 100mbit 150000; }
test_new_copies_at_1_gbit() { expect_each_byte_once 1gbit 180000; }

# Prints the CPUs on which each of the node's movers may run.
cpus_of_movers() {
	awk '$1 == "Name:" { name = $2 } name == "mover" && $1 == "Cpus_allowed:" { print $2 }' "/proc/$(node_pid "$1")"/task/*/status
}

test_each_worker_has_a_mover_that_may_use_all_cpus() {
	local all
	all=$(awk '$1 == "Cpus_allowed:" { print $2 }' /proc/self/status)
	PRODUCTION_OPTIONS+=(--set data.workers=2)
	form_limited 100mbit 10000
	node_kill c
	wait_until 60 has_replaced_c
	expect_equal "CPUs of the movers" "$(cpus_of_movers a | xargs)" "$all $all"
}

# count_saves COMMAND...: sets SAVES to how often the command makes each member save.
count_saves() {
	local node
	local -A before
	declare -gA SAVES
	await_saves 30 a b c
	for node in "${PRODUCTION_HOSTS[@]}"; do
		before[$node]=$(saves_of "$node" | wc -l)
	done
	"$@"
	await_check 120 "${PRODUCTION_HOSTS[@]}"
	await_saves 30 "${PRODUCTION_HOSTS[@]}"
	for node in "${PRODUCTION_HOSTS[@]}"; do
		SAVES[$node]=$(($(saves_of "$node" | wc -l) - ${before[$node]}))
		echo "# $node has saved ${SAVES[$node]} times"
	done
}

partitions_of() {
	ctl a partitions | awk -v node="$1" '$2 == node { print $1 }'
}

restart_b() {
	END_S_MAX=120 node_stop b
	production_start b
}

test_a_restart_makes_no_other_node_save() {
	form_limited 100mbit 150000
	count_saves restart_b
	expect_equal "saves of a, b and c" "${SAVES[a]} ${SAVES[b]} ${SAVES[c]}" "0 1 0" # b saves at its stop
}

# The new node saves an empty file that names its cluster, and then its share once. Some plans also
# move a partition between two old members, and the one that gets it to stay must save it.
test_after_a_join_only_nodes_that_got_partitions_save() {
	local node
	local -A owned
	PRODUCTION_HOSTS+=(d)
	form_limited 100mbit 150000
	for node in a b c; do owned[$node]=$(partitions_of $node); done
	count_saves production_start d
	expect_equal "saves of d" "${SAVES[d]}" 2
	for node in a b c; do
		expect_equal "saves of $node" "${SAVES[$node]}" "$(partitions_of $node | grep -vxFf <(echo "${owned[$node]}") | head -n 1 | wc -l)"
	done
}

run_tests
