#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The port for Redis' cluster clients, command by command. tests/clients/ has the client libraries.
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/resp_lib.sh
. "$(dirname "$0")/resp_lib.sh"

# holds CHECK...
holds() {
	in_net a python3 "$HERE/resp_cluster_checks.py" "$GODWITCTL" "$@" >"$WORK/said" 2>&1 || fail "$(cat "$WORK/said")"
}

is_at_rest() {
	[ "$(ctl a -o json partitions | fields owner | sort | uniq -c | awk '$1 >= 21' | wc -l)" = 3 ] && is_safe
}

# slots_cluster [ARGUMENT...]
slots_cluster() {
	net_create a
	slots_node 1 "$@"
	slots_node 2 --set tcp.threads=1 "$@"
	slots_node 3 "$@"
	wait_until 60 is_at_rest
}

test_clients_are_sent_to_the_owner() {
	slots_cluster
	holds maps redirections listings transactions
}

test_a_member_without_the_port_is_reached_through_another() {
	net_create a
	slots_node 1
	slots_node 2
	resp_node 3 --set cluster.copies=2 --set storage.slots=on
	wait_until 60 is_at_rest
	holds maps redirections listings
}

test_a_single_node_names_the_address_at_which_it_was_reached() {
	local host
	net_create a
	lone_node --set 'resp.cluster_listen=*:7379,[::]:7379' --set tcp.allow=127.0.0.0/8,::1/128
	for host in 127.0.0.1 127.0.0.9 ::1; do
		wait_until 10 replies_with " $host:7379@0 myself,master .* 0-16383" -h $host -p 7379 cluster nodes
		expect_match "the map" "$(cli -3 -h $host -p 7379 cluster slots | xargs)" "^0 16383 $host 7379 [0-9a-f]{40}$"
		expect_match "the map for php-redis" "$(cli -h $host -p 7379 cluster slots | xargs)" "^0 16383( $host 7379 [0-9a-f]{40}){2}$"
	done
	node_stop a/1
}

test_only_the_cluster_port_describes_a_cluster() {
	local command
	net_create a
	lone_node --set resp.cluster_listen=7379
	wait_until 10 replies_with 'redis_mode:cluster.*cluster_enabled:1' -p 7379 info
	expect_match "the plain port" "$(cli info)" 'redis_mode:standalone.*cluster_enabled:0'
	for command in 'cluster slots' command asking readwrite; do
		expect_match "$command at the plain port" "$(cli <<<"$command")" '^ERR unknown command'
	done
	for command in cluster 'cluster keyslot' 'cluster slots 1' 'cluster reset' 'command docs'; do
		expect_match "$command" "$(cli -p 7379 <<<"$command")" '^ERR unknown subcommand'
	done
	expect_equal "a slot" "$(cli -p 7379 cluster keyslot 'a{123456789}b')" $((0x31c3))
	expect_equal "commands" "$(cli -p 7379 command info get nothing mset eval | xargs)" \
		"get 2 readonly 1 1 1 mset -3 write 1 -1 2 eval -3 movablekeys 0 0 0"
	expect_equal "elements for go-redis 5" "$(cli -p 7379 command info get | wc -l)" 6
	expect_equal "elements in version 3" "$(cli -3 -p 7379 command info get | wc -l)" 10
	expect_equal "words about all commands" "$(cli -p 7379 command | wc -w)" $((6 * $(cli -p 7379 command count)))
	node_stop a/1
}

# redirects_to ENDPOINT [ARGUMENT...]: whether the node sends some of 30 keys there.
redirects_to() {
	printf 'GET k%s\n' {1..30} | replies_with "MOVED [0-9]+ $1" -p 7379 "${@:2}"
}

test_members_advertise_names_and_ipv6_addresses() {
	net_create a
	slots_node 1
	slots_node 2 --set resp.cluster_advertise=b.example:17379
	slots_node 3 --set 'resp.cluster_listen=[::1]:7379'
	wait_until 60 redirects_to b.example:17379
	wait_until 60 redirects_to ::1:7379
	expect_match "the members" "$(cli -h ::1 -p 7379 cluster nodes)" ' b.example:17379@0 master'
}

test_a_client_that_cannot_follow_redirections_is_served() {
	prefer_this_case
	slots_cluster
	holds maps circles
}

# The node redirects even the keys that it has handed over last.
test_a_node_that_stops_redirects_its_clients_first() {
	prefer_this_case
	slots_cluster
	VICTIM=$(node_pid a/1) holds stop
	node_end a/1
}

test_a_cluster_of_redis_gives_the_same_replies() {
	slots_cluster --set resp.several_keys=on
	start_redis_cluster 0 6390 6391 6392
	holds maps
	# Both servers own slot 0.
	compare_with_redis "$(cli -p 7379 cluster slots | sed -n 3p):7379" 600
}

run_tests
