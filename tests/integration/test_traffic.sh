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

# expect_each_byte_once RATE ITEM-COUNT: all that the links carry counts as sent, with the headers of records and packets.
expect_each_byte_once() {
	local missing sent began
	form_limited "$@"
	missing=$(data_bytes c) began=$SECONDS
	node_kill c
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

# expect_saves NODE COUNT COMMAND...: the command makes that node save so often, and no other member.
expect_saves() {
	local node count
	local -A before
	await_saves 30 a b c
	for node in "${PRODUCTION_HOSTS[@]}"; do
		before[$node]=$(saves_of "$node" | wc -l)
	done
	"${@:3}"
	await_check 120 "${PRODUCTION_HOSTS[@]}"
	await_saves 30 "${PRODUCTION_HOSTS[@]}"
	for node in "${PRODUCTION_HOSTS[@]}"; do
		count=$(($(saves_of "$node" | wc -l) - ${before[$node]}))
		echo "# $node has saved $count times"
		expect_equal "saves of $node" $count "$([ "$node" = "$1" ] && echo "$2" || echo 0)"
	done
}

restart_b() {
	END_S_MAX=120 node_stop b
	production_start b
}

test_a_restart_makes_no_other_node_save() {
	form_limited 100mbit 150000
	expect_saves b 0 restart_b
}

# The new node saves an empty file that names its cluster, and then its share once.
test_a_join_makes_no_other_node_save() {
	PRODUCTION_HOSTS+=(d)
	form_limited 100mbit 150000
	expect_saves d 2 production_start d
}

run_tests
