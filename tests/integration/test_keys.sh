#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# All items of a cluster: listed, counted, taken out and put in again, while partitions move.
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/resp_lib.sh
. "$(dirname "$0")/resp_lib.sh"

KEYS=20000

put() {
	in_net a curl -s -f -X PUT --data-binary "$2" "http://127.0.0.1:7780/v1/items/$1" -o /dev/null || fail "PUT $1"
}

test_what_was_exported_can_be_imported() {
	net_create a
	node_start a
	put 'plain' 'text'
	put 'line%0Abreak%00%FF' "$(printf '\001\377 \\ "')"
	put 'empty' ''
	head -c 100000 /dev/urandom >"$WORK/large"
	put 'large' "@$WORK/large"
	ctl a set short-lived soon --ttl 1h >"$WORK/output"
	ctl a export >"$WORK/items" 2>"$WORK/said"
	expect_equal "said" "$(cat "$WORK/said")" "5 items exported"
	expect_equal "keys" "$(ctl a keys -o json | wc -l)" 5
	expect_equal "keys that fit a line" "$(ctl a keys 2>/dev/null | sort | xargs)" "empty large plain short-lived"
	expect_equal "exit code for a key with a line break" "$(code_of ctl a keys)" 5
	expect_match "message" "$(cat "$WORK/output")" 'lacks 1 of 5 keys.*-o json'
	expect_equal "counted" "$(ctl a count)" 5
	expect_equal "counted by prefix" "$(ctl a count li)" 1
	node_stop a
	node_start a
	expect_equal "counted in a new node" "$(ctl a count)" 0
	ctl a import <"$WORK/items" 2>"$WORK/said"
	expect_equal "said" "$(cat "$WORK/said")" "5 items imported"
	ctl a export 2>/dev/null | sed 's/_ms":[0-9]*/_ms"/g' | sort >"$WORK/again"
	expect_equal "exported again" "$(cat "$WORK/again")" "$(sed 's/_ms":[0-9]*/_ms"/g' "$WORK/items" | sort)"
	expect_match "time to live" "$(ctl a ttl short-lived)" '^(1h|59m|35[0-9][0-9])'
	expect_equal "exit code for a wrong line" "$(echo nonsense | code_of ctl a import)" 5
	expect_match "message" "$(cat "$WORK/output")" 'line 1 is not an item'
	expect_equal "exit code for an endless line" "$(code_of ctl a import </dev/zero)" 5
	expect_match "message" "$(cat "$WORK/output")" 'line 1 is not an item.*zero byte'
	expect_equal "exit code for a line of zeros" "$(head -c 9 /dev/zero | code_of ctl a import)" 5
	expect_equal "exit code for a directory" "$(code_of ctl a import <"$WORK")" 5
	expect_match "message" "$(cat "$WORK/output")" 'cannot read standard input'
	node_stop a
}

# Base64 with each character escaped is the longest way to write a value.
test_the_largest_value_is_imported_in_its_longest_escaping() {
	net_create a
	node_start a --set data.port.kind=socket --set storage.value_size_max=16M --set storage.memory=256M
	python3 -c 'print("{\"key\": \"k\", \"value_base64\": \"" + "\\u0041" * 22369622 + "\\u003d" * 2 + "\"}")' |
		ctl a --timeout 20s import 2>"$WORK/output" || fail "import"
	expect_equal "bytes" "$(in_net a curl -s http://127.0.0.1:7780/v1/items/k | wc -c)" 16777216
	node_stop a
}

# play_distant_node SED_SCRIPT: the tunnel leads to a node that has the same data address as a node here.
play_distant_node() {
	local route
	for route in status nodes; do
		ctl a -o json $route | sed "$1" >"$WORK/v1/$route"
	done
}

test_the_admin_address_is_enough() {
	net_create a
	socket_node 2 --set cluster.listen=none
	export GODWIT_ADMIN=127.0.0.2
	ctl a set k v >/dev/null
	ctl a backup "$WORK/backup" &>"$WORK/output"
	ctl a flush 2>"$WORK/output"
	expect_equal "after a flush" "$(code_of ctl a get k)" 1
	ctl a restore "$WORK/backup" &>"$WORK/output"
	expect_equal "after a restore" "$(ctl a export 2>"$WORK/output")" '{"key":"k","value":"v"}'

	mkdir "$WORK/v1"
	start_server tunnel 7790 python3 -m http.server -b 127.0.0.1 -d "$WORK" 7790
	play_distant_node 's/"boot_id": *"[^"]*"/"boot_id": "1"/'
	expect_equal "through a tunnel" "$(code_of ctl a -a 127.0.0.1:7790 set k wrong)" 2
	expect_match "reason" "$(cat "$WORK/output")" 'another node answers there'
	expect_equal "with a dead admin address" "$(code_of ctl a -a 127.0.0.1:7791 --timeout 500ms get k)" 3
	expect_match "its error" "$(cat "$WORK/output")" '127.0.0.1:7791'

	socket_node 1 --set cluster.listen=none
	expect_equal "beside a node at the default address" "$(ctl a get k)" v
	expect_equal "its own admin address" "$(code_of ctl a -a 127.0.0.1 flush)" 0
	expect_match "its cluster" "$(cat "$WORK/output")" 'all items of the cluster at 127.0.0.1'
	play_distant_node s/127.0.0.2/127.0.0.1/g
	expect_equal "a flush through a tunnel" "$(code_of ctl a -a 127.0.0.1:7790 flush)" 2
	expect_equal "a write through a tunnel" "$(code_of ctl a -a 127.0.0.1:7790 set k wrong)" 2

	node_signal a/1 STOP
	expect_equal "with a hanging default node" "$(code_of ctl a -a 127.0.0.1:7791 --timeout 500ms get k)" 3
	expect_match "the error of the dead admin address" "$(cat "$WORK/output")" '127.0.0.1:7791'
}

# The first address keeps its connection open, and redirects the probe, so the second one is tried too.
test_an_address_without_a_route_fails_while_another_connection_is_kept() {
	net_create a
	mkdir -p "$WORK/v1/health"
	echo '{"nodes": []}' >"$WORK/v1/nodes"
	start_server proxy 7790 python3 -m http.server -p HTTP/1.1 -b 127.0.0.1 -d "$WORK" 7790
	expect_equal "exit code" "$(code_of in_net a timeout 30 "$GODWITCTL" -a 127.0.0.1:7790,10.9.0.2:7790 nodes)" 0
}

# Seen from another network, the address of a member may belong to any host.
test_a_listing_sends_a_token_in_clear_only_to_the_named_address() {
	local n options=(--set cluster.bootstrap=on)
	net_create a
	(umask 077 && echo 0123456789abcdef0123 >"$WORK/token")
	export GODWIT_ADMIN=10.9.0.1 GODWIT_TOKEN_FILE=$WORK/token
	for n in 1 2; do
		in_net a ip address add "10.9.0.$n/32" dev lo
		socket_node $n "${options[@]}" --set admin.listen="10.9.0.$n:7780" --set admin.token_file="$WORK/token"
		wait_until $READY_S_MAX logged a/$n 'cluster: member '
		options=(--set cluster.join=127.0.0.1:7800)
	done
	wait_until 20 has_share n2
	in_net a nft 'add table inet watch; add chain inet watch in { type filter hook input priority 0; }
		add rule inet watch in ip daddr 10.9.0.2 tcp dport 7780 counter'
	# With more keys than a page holds, some page of the second node is followed by another page.
	in_net a "$BUILD/godwit-bench" --server 127.0.0.1 --load $KEYS --keys $KEYS --duration 0 >"$WORK/bench" 2>&1 ||
		fail "$(cat "$WORK/bench")"
	expect_equal "listed" "$(ctl a keys | sort -u | wc -l)" $KEYS
	expect_match "packets to the second node" "$(in_net a nft list table inet watch)" 'counter packets 0 '
}

missing_keys() {
	ctl a keys k | sort -u | comm -13 - "$WORK/keys" | wc -l
}

# The other program of `export | import` may be looking for a node at 127.0.0.1 at this very moment.
test_a_program_that_looks_for_the_node_is_not_taken_for_one() {
	net_create a
	node_start a --set admin.listen=none
	in_net a env -u GODWIT_SERVER python3 -c 'import socket, subprocess, sys
other = socket.socket(type=socket.SOCK_DGRAM)
other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
other.bind(("127.0.0.1", 7700))
sys.exit(subprocess.call(sys.argv[1:]))' "$GODWITCTL" --timeout 5s ping >"$WORK/output" 2>&1 || fail "it asks the wrong address"
}

test_a_list_is_whole_while_partitions_move() {
	local round
	net_create a
	socket_node 1 --set cluster.bootstrap=on
	wait_until $READY_S_MAX logged a/1 'cluster: member '
	in_net a "$BUILD/godwit-bench" --server 127.0.0.1 --load $KEYS --keys $KEYS --duration 0 >"$WORK/bench" 2>&1 ||
		fail "$(cat "$WORK/bench")"
	expect_equal "counted" "$(ctl a count)" $KEYS
	ctl a keys | sort -u >"$WORK/keys"
	expect_equal "listed" "$(wc -l <"$WORK/keys")" $KEYS
	socket_node 2 --set cluster.join=127.0.0.1:7800
	for ((round = 0; round < 5; round++)); do
		expect_equal "missing in list $round" "$(missing_keys)" 0
	done
	wait_until 20 has_share n2
	expect_equal "missing in the end" "$(missing_keys)" 0
	expect_equal "counted in the end" "$(ctl a count)" $KEYS
	ctl a export k 2>"$WORK/said" | sort -u | wc -l >"$WORK/lines"
	expect_equal "exported from both" "$(cat "$WORK/lines")" $KEYS
}

# three_full_nodes: each partition has two copies, and GODWIT_ADMIN names all nodes.
three_full_nodes() {
	local n
	net_create a
	socket_node 1 --set cluster.bootstrap=on --set cluster.copies=2
	wait_until $READY_S_MAX logged a/1 'cluster: member '
	for n in 2 3; do
		socket_node $n --set cluster.join=127.0.0.1:7800 --set cluster.copies=2
	done
	wait_until 30 has_share n2
	wait_until 30 has_share n3
	wait_until 30 is_well a
	export GODWIT_SERVER=127.0.0.1,127.0.0.2,127.0.0.3 GODWIT_ADMIN=127.0.0.1,127.0.0.2,127.0.0.3
	seq -f '{"key":"a-key-that-soon-fills-a-pipe:%.0f","value":"v"}' $KEYS | ctl a import 2>"$WORK/output"
}

# after_first_line COMMAND...: passes its input on, and runs the command while the writer is held up.
after_first_line() {
	local line
	read -r line
	"$@" >&2
	echo "$line"
	cat
}

test_listings_outlast_a_node_that_hangs() {
	local count
	three_full_nodes
	node_signal a/3 STOP
	ctl a --timeout 30s count >"$WORK/count" &
	count=$!
	ctl a --timeout 30s export >"$WORK/items" 2>"$WORK/said" || fail "$(cat "$WORK/said")"
	wait $count || fail "count"
	expect_equal "counted" "$(cat "$WORK/count")" $KEYS
	expect_equal "exported" "$(sort -u "$WORK/items" | wc -l)" $KEYS
}

test_a_listing_outlasts_the_node_that_it_asks() {
	three_full_nodes
	{ ctl a --timeout 30s keys 2>"$WORK/said" && touch "$WORK/is-complete"; } |
		after_first_line node_signal a/1 KILL >"$WORK/keys"
	test -e "$WORK/is-complete" || fail "$(cat "$WORK/said")"
	expect_equal "listed" "$(sort -u "$WORK/keys" | wc -l)" $KEYS
	expect_match "warning" "$(cat "$WORK/said")" 'goes on after a failure'
}

test_a_pattern_in_place_of_a_prefix_gets_a_hint() {
	local command
	net_create a
	node_start a
	ctl a set 'star*' value >/dev/null
	expect_match "hint of export" "$(ctl a export 'user:*' 2>&1 >/dev/null)" "no pattern: try 'user:'"
	for command in keys count largest; do
		expect_match "hint of $command" "$(ctl a $command 'user:*' 2>&1 >/dev/null)" "no pattern: try 'user:'"
		expect_equal "hint for a key with a star" "$(ctl a $command 'star*' 2>&1 >/dev/null)" ""
	done
}

run_tests
