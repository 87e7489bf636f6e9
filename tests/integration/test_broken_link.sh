#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Two of three nodes lose the link between them. One end gives way, and keeps doing so until the link is repaired.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

# cut_link add|delete: the hub drops all packets between a and b.
cut_link() {
	in_net hub ip rule "$1" from "$(data_address a)" to "$(data_address b)" blackhole
	in_net hub ip rule "$1" from "$(data_address b)" to "$(data_address a)" blackhole
}

# health_is NODE STATUS
health_is() {
	[ "$(in_net "$1" curl -s -o /dev/null -w '%{http_code}' http://127.0.0.1:7780/v1/health)" = "$2" ]
}

# Sets END to the node that has given way.
has_an_end_given_way() {
	for END in a b; do
		! { owns c $END 0 && health_is $END 503; } || return 0
	done
	return 1
}

count_suspicions() {
	cat "$(node_log a)" "$(node_log b)" | grep -cE 'node=[ab] from=alive to=suspect' || true
}

# The ends probe each other only through c, so a short pause of c can make them suspect each other.
cause_a_suspicion() {
	local before
	before=$(count_suspicions)
	fault c pause on
	sleep 1
	fault c pause off
	for _ in {1..10}; do
		sleep 0.5
		owns c "$END" 0 || fail "$END owns partitions again, although its link is still broken"
	done
	[ "$(count_suspicions)" -gt "$before" ]
}

test_a_suspicion_does_not_count_as_a_repair() {
	PRODUCTION_PLAIN=1 PRODUCTION_DELAY_US=5000 production_form
	store_sizes a
	cut_link add
	wait_until 60 has_an_end_given_way
	for _ in 1 2 3 4; do
		wait_until 60 cause_a_suspicion
	done
	wait_until 10 health_is "$END" 503
	check_sizes c
	cut_link delete
	wait_until 60 has_share "$END"
	wait_until 60 health_is "$END" 200
	check_sizes "$END"
}

run_tests
