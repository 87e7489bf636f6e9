#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# memcached's protocol, by Debian's own clients and beside Debian's own server.
#
#	+-- one network, loopback alone ------------------------------------------+
#	|  clients 127.0.0.1      nodes 127.0.0.1, 127.0.0.2, 127.0.0.3 port 11211 |
#	+-------------------------------------------------------------------------+
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/memcached_lib.sh
. "$(dirname "$0")/memcached_lib.sh"

# start_memcached: makes the network, with Debian's server at 127.0.0.1:11311.
start_memcached() {
	command -v memcached >/dev/null || skip "there is no memcached to compare with"
	net_create a
	ip netns exec "$(net_name a)" memcached -u nobody -l 127.0.0.1 -p 11311 -U 0 >"$WORK/memcached.log" 2>&1 &
	echo $! >>"$WORK/pids"
	wait_until 10 in_net a memcping --servers=127.0.0.1:11311
}

test_the_same_bytes_get_the_same_answer() {
	start_memcached
	memcached_node 1
	in_net a /usr/bin/python3 "$HERE/memcached_same.py" 127.0.0.1:11311 127.0.0.1:11211 >"$WORK/same" 2>&1 || fail "$(cat "$WORK/same")"
	node_stop a/1
}

# compare_at_random binary|text
compare_at_random() {
	start_memcached
	memcached_node 1
	memcached_node 2 --set tcp.threads=1
	wait_until 20 has_share n2
	in_net a /usr/bin/python3 "$HERE/memcached_same_random.py" "$1" 127.0.0.1:11311 127.0.0.2:11211 "${SEED:-1}" "${PIPELINES:-500}" \
		>"$WORK/same" 2>&1 || fail "$(cat "$WORK/same")"
}

test_the_same_binary_requests_get_the_same_responses() {
	compare_at_random binary
}

test_the_same_text_and_meta_commands_get_the_same_answers() {
	compare_at_random text
}

test_libmemcached_finds_it_capable() {
	net_create a
	memcached_node 1
	in_net a memccapable -h 127.0.0.1 -p 11211 -a >"$WORK/capable" 2>&1 || fail "$(cat "$WORK/capable")"
	in_net a memccapable -h 127.0.0.1 -p 11211 -b >"$WORK/capable" 2>&1 || fail "$(cat "$WORK/capable")"
	expect_match "memcstat in binary" "$(in_net a memcstat --binary --servers=127.0.0.1:11211)" 'curr_items'
	expect_match "memcstat" "$(in_net a memcstat --servers=127.0.0.1:11211)" 'curr_items'
}

test_memcacheds_arguments_and_tools_work() {
	local tool=(timeout 20 perl /usr/share/memcached/scripts/memcached-tool 127.0.0.1:11211)
	net_create a
	node_start a/1 --memcached -l 127.0.0.1 -t 2 -F --set tcp.threads=1
	wait_until 10 logged a/1 'memcached: clients can connect'
	say "$(printf 'set k%%%s 3 0 1 noreply\\r\\nx\\r\\n' {1..3000})mn" >/dev/null
	expect_equal "keys" "$(in_net a "${tool[@]}" keys 2>/dev/null | cut -d ' ' -f 1 | sort -u | grep -c '^key=k%25')" 3000
	expect_equal "dump" "$(in_net a "${tool[@]}" dump 5 2>/dev/null | grep -c '^add k%[0-9]* 3 0 1')" 5
	expect_equal "flush_all" "$(say flush_all)" 'CLIENT_ERROR flush_all not allowed'
	expect_equal "settings" "$(say 'stats settings' | grep -E 'tcpport|evictions|flush_enabled' | xargs)" \
		'STAT tcpport 11211 STAT evictions on STAT flush_enabled no'
	expect_match "conns" "$(say 'stats conns')" ':addr tcp:127.0.0.1:11211.*:state conn_listening.*:listen_addr tcp:127.0.0.1:11211'
	expect_equal "after a reset" "$(say 'stats reset\r\nget a\r\nstats' | grep -E ' (cmd_[gs]et|curr_items) ' | xargs)" \
		'STAT cmd_get 1 STAT cmd_set 0 STAT curr_items 3000'
	expect_equal "the node's own counter" "$(counter a memcached_cmd_set)" 3000
	expect_equal "servers" "$(say 'config get cluster' | sed 2d | xargs)" 'CONFIG cluster 0 37 127.0.0.1|127.0.0.1|11211 END'
	wait_until 10 logged a/1 'forbids count=1 client=127.0.0.1:[0-9]* answer="CLIENT_ERROR flush_all not allowed"'
	# a later line of another kind shows that the log was written again
	say 'flush_all\r\nsecret' >/dev/null
	wait_until 10 logged a/1 'unknown or malformed count=1 client=127.0.0.1:'
	expect_equal "lines about flush_all" "$(grep -c 'forbids\|secret' "$(node_log a/1)")" 1
	node_stop a/1
	! logged a/1 'items are lost' || fail "a cache that stands alone warns of its end"
}

test_the_socket_has_its_mode_and_the_servers_are_told() {
	net_create a
	umask 077
	node_start a/1 --set data.port.kind=socket --set "memcached.listen=11211,$WORK/m.sock" --set memcached.servers=10.0.0.1:11211,two:11212
	expect_equal "mode" "$(stat -c %a "$WORK/m.sock")" 660
	expect_equal "servers" "$(say 'config get cluster' | sed -n 3p)" '10.0.0.1|10.0.0.1|11211 two||11212'
	node_stop a/1
	node_start a/1 --memcached -s "$WORK/n.sock" -a 0777
	expect_equal "mode that is set" "$(stat -c %a "$WORK/n.sock")" 666
}

# build_gomemcache_client: makes $WORK/client.
build_gomemcache_client() {
	GOPATH=/usr/share/gocode GO111MODULE=off GOCACHE=$WORK/go go build -o "$WORK/client" "$HERE/memcached_client.go"
}

test_no_command_fails_while_partitions_move() {
	local nodes=(127.0.0.1:11211 127.0.0.2:11211 127.0.0.3:11211) clients=(pymemcache pylibmc django php)
	[ ! -d /usr/share/gocode/src/github.com/bradfitz/gomemcache ] || build_gomemcache_client # scripts/install-deps check
	net_create a
	memcached_node 1
	memcached_node 2 --set tcp.threads=2
	memcached_node 3
	wait_until 20 has_share n3
	start_client pymemcache /usr/bin/python3 "$HERE/memcached_clients.py" pymemcache 5 "${nodes[@]}"
	start_client pylibmc /usr/bin/python3 "$HERE/memcached_clients.py" pylibmc 5 "${nodes[@]}"
	start_client django /usr/bin/python3 "$HERE/memcached_clients.py" django 5 "${nodes[2]}"
	start_client php php "$HERE/memcached_client.php" 5 127.0.0.2 11211
	if [ -e "$WORK/client" ]; then
		start_client gomemcache "$WORK/client" 5 "${nodes[0]}"
		clients+=(gomemcache)
	fi
	move_during 64 3 "${clients[@]}"
	# alone, for it removes all items
	start_client memccapable memccapable -h 127.0.0.2 -p 11211 -a
	move_during 64 3 memccapable
}

test_no_binary_request_fails_while_partitions_move() {
	net_create a
	memcached_node 1
	memcached_node 2 --set tcp.threads=2
	memcached_node 3
	wait_until 20 has_share n3
	start_client dalli ruby "$HERE/memcached_client.rb" 3 127.0.0.1:11211
	start_client sessions php "$HERE/memcached_sessions.php" 3 127.0.0.2:11211
	start_client bmemcached /usr/bin/python3 "$HERE/memcached_clients.py" bmemcached 3 127.0.0.2:11211 127.0.0.3:11211
	start_client pylibmc /usr/bin/python3 "$HERE/memcached_clients.py" pylibmc_binary 3 127.0.0.3:11211
	move_during 64 3 dalli sessions bmemcached pylibmc
}

test_one_client_wins_through_moves_and_a_failover() {
	local stampede=(/usr/bin/python3 "$HERE/memcached_stampede.py")
	net_create a
	memcached_node 1 --set cluster.copies=2
	memcached_node 2 --set cluster.copies=2 --set tcp.threads=1
	memcached_node 3 --set cluster.copies=2
	wait_until 20 has_share n3
	start_client race "${stampede[@]}" race "$WORK/items" 127.0.0.{1,2,3}:11211
	move_during 64 3 race
	wait_until 60 ctl a cluster check
	node_kill a/3
	in_net a "${stampede[@]}" check "$WORK/items" 127.0.0.2:11211 >"$WORK/said" 2>&1 || fail "$(cat "$WORK/said")"
}

test_binary_clients_log_in() {
	net_create a
	printf 'user:secret\n' >"$WORK/users"
	chmod 600 "$WORK/users"
	export GODWIT_TOKEN_FILE=$WORK/token # The password also closes HTTP, which has the counters.
	(umask 077 && "$GODWITCTL" cluster key >"$GODWIT_TOKEN_FILE")
	memcached_node 1 --set tcp.password_file="$WORK/users" --set admin.token_file="$GODWIT_TOKEN_FILE"
	local python='import bmemcached, sys
sys.exit(not bmemcached.Client(["127.0.0.1:11211"], *sys.argv[1:], socket_timeout=20).set("a", "b"))'
	log_in_with ruby "$HERE/memcached_client.rb" 0 127.0.0.1:11211
	log_in_with php "$HERE/memcached_sessions.php" 0 127.0.0.1:11211
	log_in_with /usr/bin/python3 -c "$python"
}

# log_in_with COMMAND...: a client that takes a name and a password behind its arguments gets in with the right ones alone.
log_in_with() {
	local before
	before=$(counter a memcached_auth_errors)
	in_net a "$@" user secret >"$WORK/said" 2>&1 || fail "$1 did not get in: $(cat "$WORK/said")"
	[ "$(code_of in_net a "$@")" != 0 ] || fail "$1 got in without a password"
	expect_equal "refused passwords" "$(counter a memcached_auth_errors)" "$before"
	[ "$(code_of in_net a "$@" user wrong)" != 0 ] || fail "$1 got in with a wrong password"
	[ "$(counter a memcached_auth_errors)" -gt "$before" ] || fail "$1 failed for another reason: $(cat "$WORK/output")"
}

test_values_of_a_megabyte_stay_whole_while_partitions_move() {
	net_create a
	memcached_node 1 --set storage.partitions=4
	memcached_node 2 --set storage.partitions=4 --set tcp.threads=1
	start_client large /usr/bin/python3 "$HERE/memcached_clients.py" large 3 127.0.0.1:11211 127.0.0.2:11211
	move_during 4 2 large
}

test_workers_that_bypass_the_kernel_leave_clients_to_a_thread() {
	net_create a
	node_start a --set data.port.kind=memif --set data.port.device="$WORK/memif.sock" --set data.workers=2 \
		--set memcached.listen=127.0.0.1:11211
	wait_until 10 logged a 'memcached: clients can connect'
	in_net a /usr/bin/python3 "$HERE/memcached_clients.py" pymemcache 0.3 127.0.0.1:11211 >"$WORK/said" 2>&1 || fail "$(cat "$WORK/said")"
	expect_match "stats" "$(in_net a memcstat --servers=127.0.0.1:11211)" 'threads: 1'
	[ "$(counter a op_get)" -ge "$(counter a memcached_cmd_get)" ] || fail "the thread's reads are not counted"
	node_stop a
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" --check-config --set memcached.listen=127.0.0.1:11211 \
		--set data.workers=2 --set tcp.threads=63)" 2
	expect_match "message" "$(cat "$WORK/output")" 'tcp.threads: expected at most 62'
}

test_items_are_the_same_whoever_asks() {
	net_create a
	memcached_node 1
	in_net a /usr/bin/python3 -c 'import pymemcache
client = pymemcache.Client(("127.0.0.1", 11211), default_noreply=False)
client.set("from_memcached", "hello", flags=7)'
	expect_equal "value" "$(ctl a get from_memcached)" hello
	ctl a append from_memcached ! >/dev/null
	expect_equal "flags" "$(ctl a flags from_memcached)" 7
	ctl a replace from_memcached again --flags 4294967295 >/dev/null
	expect_match "new flags" "$(ctl a -o json flags from_memcached)" '"flags": 4294967295'
	expect_equal "too many flags" "$(code_of ctl a set from_memcached again --flags 4294967296)" 2
	ctl a set from_ctl world >/dev/null
	in_net a /usr/bin/python3 -c 'import pymemcache
assert pymemcache.Client(("127.0.0.1", 11211)).get("from_ctl") == b"world"' || fail "a memcached client does not see the item"
	# a node for clients alone
	memcached_node 2 --set cluster.weight=0
	in_net a /usr/bin/python3 -c 'import pymemcache
assert pymemcache.Client(("127.0.0.2", 11211)).get("from_ctl") == b"world"' || fail "a node without partitions does not find the item"
	expect_equal "partitions of a node without weight" "$(ctl a partitions | awk '$2 == "n2"')" ""
	head -c 1048576 /dev/urandom >"$WORK/million"
	ctl a set million <"$WORK/million" >/dev/null
	in_net a /usr/bin/python3 -c 'import pymemcache, sys
client = pymemcache.Client(("127.0.0.1", 11211), default_noreply=False)
client.set("copy", client.get("million"))' || fail "a memcached client does not see a large value"
	ctl a get copy --raw | cmp - "$WORK/million" || fail "other bytes came back"
	[ "$(counter a memcached_get_hits)" = 2 ] || fail "get_hits: $(counter a memcached_get_hits)"
	expect_match "stats" "$(in_net a perl /usr/share/memcached/scripts/memcached-tool 127.0.0.1:11211 stats)" 'get_hits +2'
	expect_match "metrics" "$(in_net a curl -s http://127.0.0.1:7780/metrics)" 'godwit_memcached_get_hits_total 2'
}

test_clients_that_do_wrong_harm_nobody() {
	net_create a
	memcached_node 1 --set tcp.connections=20 --set tcp.unread_size=64K --set memcached.line_size=512
	in_net a /usr/bin/python3 "$HERE/memcached_limits.py" 127.0.0.1:11211 >"$WORK/limits" 2>&1 || fail "$(cat "$WORK/limits")"
	node_stop a/1
}

test_a_connection_ends_wherever_its_input_does() {
	net_create a
	memcached_node 1 --set resp.listen=6379
	in_net a /usr/bin/python3 "$HERE/cut_commands.py" 127.0.0.1 >"$WORK/cut" 2>&1 || fail "$(cat "$WORK/cut")"
	node_stop a/1
}

test_idle_connections_are_closed_and_a_busy_one_is_not() {
	net_create a
	memcached_node 1 --set tcp.idle_ms=2000
	in_net a /usr/bin/python3 "$HERE/memcached_limits.py" 127.0.0.1:11211 idle >"$WORK/limits" 2>&1 || fail "$(cat "$WORK/limits")"
	node_stop a/1
}

test_one_client_has_its_limits_on_a_small_node() {
	net_create a
	memcached_node 1 --set storage.memory=32M --set tcp.threads=1 --set tcp.unread_size=4M
	in_net a /usr/bin/python3 "$HERE/memcached_small_node.py" 127.0.0.1 >"$WORK/small" 2>&1 || fail "$(cat "$WORK/small")"
}

test_beyond_loopback_somebody_has_to_be_named() {
	net_create a
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" --check-config --set memcached.listen=0.0.0.0:11211)" 2
	expect_match "message" "$(cat "$WORK/output")" 'memcached.listen: expected loopback .* tcp.allow .* tcp.password_file'
	echo nobody >"$WORK/users"
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" --check-config --set memcached.listen=10.9.9.9:11211 \
		--set tcp.password_file="$WORK/users")" 1
	expect_match "messages" "$(cat "$WORK/output")" 'tcp.password_file: .*users:1: expected NAME:PASSWORD'
	expect_match "messages" "$(cat "$WORK/output")" 'memcached.listen: this machine does not have this address'
	printf 'user:secret\n' >"$WORK/users"
	chmod 600 "$WORK/users"
	memcached_node 1 --set "memcached.listen=0.0.0.0:11211,$WORK/memcached.sock" --set tcp.password_file="$WORK/users"
	expect_equal "answers" "$(in_net a /usr/bin/python3 -c 'import socket, sys
connection = socket.socket(socket.AF_UNIX)
connection.connect(sys.argv[1])
connection.sendall(b"get a\r\nset x 0 0 11\r\nuser secret\r\nget a\r\nquit\r\n")
print(connection.makefile().read().replace("\n", "|"))' "$WORK/memcached.sock")" 'CLIENT_ERROR unauthenticated|STORED|END|'
	# others than those named are refused
	node_stop a/1
	memcached_node 1 --set memcached.listen=0.0.0.0:11211 --set tcp.allow=10.1.0.0/16
	ip -n "$(net_name a)" address add 10.9.0.1/32 dev lo
	expect_equal "answer to a stranger" "$(in_net a /usr/bin/python3 -c 'import socket
connection = socket.create_connection(("10.9.0.1", 11211), 5, ("10.9.0.1", 0))
connection.settimeout(5)
try:
    connection.sendall(b"mn\r\n")
    print(connection.recv(100))
except ConnectionError:
    print(b"")')" "b''"
}

run_tests
