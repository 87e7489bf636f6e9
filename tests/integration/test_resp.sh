#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Redis' protocol, by Redis' own tools and beside Debian's own server. tests/clients/ has the client libraries.
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/resp_lib.sh
. "$(dirname "$0")/resp_lib.sh"

NODES=(127.0.0.{1,2,3}:6379)

# holds CHECK NODE...
holds() {
	in_net a python3 "$HERE/resp_checks.py" "$1" "$WORK" "${@:2}" >"$WORK/said" 2>&1 || fail "$(cat "$WORK/said")"
	sed 's/^/# /' "$WORK/said"
}

test_the_same_commands_get_the_same_replies() {
	net_create a
	lone_node --set data.workers=2 --set resp.several_keys=on
	start_redis
	compare_with_redis "${NODES[0]}" 300
	node_stop a/1
}

# REDIS_SERVER may name Valkey, which has the same Lua.
test_scripts_compute_the_same_numbers() {
	net_create a
	lone_node
	start_redis
	in_net a python3 "$HERE/resp_arithmetic.py" 127.0.0.1:6390 "${NODES[0]}" "${SEED:-1}" 4000 >"$WORK/same" 2>&1 || fail "$(cat "$WORK/same")"
	node_stop a/1
}

test_a_cluster_gives_the_same_replies() {
	resp_cluster --set resp.several_keys=on
	start_redis
	compare_with_redis "${NODES[1]}" 600
}

test_wait_counts_the_replicas_that_answer() {
	resp_cluster --set data.workers=4 --set storage.partitions=64 --set resp.several_keys=on
	expect_equal "replies" "$(printf 'MSET a 1 b 2 c 3\nWAIT 1 0\nWAIT 2 1000\n' | cli | xargs)" "OK 1 1"
	start_client wait python3 "$HERE/resp_checks.py" wait "$WORK" "${NODES[0]}"
	wait_until 10 test -e "$WORK/wait.ready"
	node_stop a/2
	resp_node 2 --set cluster.copies=2 --set data.workers=4 --set storage.partitions=64
	wait_until 20 has_share n2
	wait_until 60 is_safe
	node_kill a/3
	expect_equal "replicas after a death" "$(cli wait 0 1)" 0
	expect_equal "replicas after the repair" "$(cli wait 1 0)" 1
	touch "$WORK/stop"
	wait_until 60 test -s "$WORK/wait.code"
	expect_match "WAIT through a restart and a crash" "$(cat "$WORK/wait")" '^[0-9]+ writes$'
}

test_wait_follows_a_change_of_the_copies() {
	resp_cluster
	ctl a cluster copies 3 >/dev/null
	wait_until 60 replies_with 2 wait 2 100
	ctl a cluster copies 2 >/dev/null
	wait_until 60 replies_with 1 wait 2 100
}

test_wait_doubts_a_failover_with_asynchronous_replication() {
	resp_cluster --set cluster.acknowledge=local
	{
		seq -f 'SET k%g 1' 200
		wait_until 10 replies_with 1 exists k200
		node_signal a/3 KILL
		wait_until 60 replies_with 1 wait 1 100
		printf 'WAIT 1 0\nSET k 1\nWAIT 1 0\n'
	} | cli >"$WORK/said"
	node_reap a/3
	expect_equal "replies" "$(tail -3 "$WORK/said" | xargs)" "0 OK 1"
}

test_the_tools_of_redis_work() {
	net_create a
	node_start a --set data.port.kind=socket --set storage.mode=cache --set "resp.listen=6379,$WORK/r.sock"
	wait_until 10 logged a 'resp: clients can connect.*r.sock'
	expect_match "--pipe" "$(printf 'SET k%s hello\r\n' {1..500} | cli --pipe)" 'errors: 0, replies: 500'
	expect_equal "--scan" "$(cli -s "$WORK/r.sock" --scan --pattern 'k1??' | sort -u | wc -l)" 100
	expect_match "--bigkeys" "$(cli --bigkeys)" '500 strings with 2500 bytes'
	expect_match "--stat" "$(in_net a timeout 60 stdbuf -oL redis-cli --stat -i 0.05 | head -n 3)" $'\n500 '
	expect_equal "an item for other clients" "$(ctl a get k7)" hello
	expect_equal "GET" "$(cli -3 get k7)" hello
	expect_match "metrics" "$(in_net a curl -s http://127.0.0.1:7780/metrics)" 'godwit_resp_get_hits_total 1'
	expect_match "status" "$(ctl a -o json status)" '"resp": "127.0.0.1:6379,'
	expect_equal "benchmarks" "$(in_net a redis-benchmark -n 500 -t ping,set,get,incr,mset --csv 2>/dev/null | grep -c '^"[A-Z]')" 6
	expect_equal "increments" "$(cli get counter:__rand_int__)" 500
	expect_equal "the larger argument" "$(cli eval 'return math.max(ARGV[1], ARGV[2], 2)' 0 10 9)" 10
	expect_match "a list" "$(cli lpush a b c)" "unknown command 'lpush'.* no lists"
	node_stop a
}

# redis-benchmark fails at the first error or closed connection.
test_many_clients_with_large_values_wait_for_each_other() {
	prefer_this_case
	net_create a
	lone_node --set storage.mode=cache --set storage.memory=64M
	head -c 1000000 /dev/zero | cli -x set v >/dev/null
	in_net a timeout 60 redis-benchmark -q -c 10 -n 10 mget v v v v v v v v v v >"$WORK/output" 2>&1
	expect_equal "bytes" "$(cli mget v v v v v v v v v v absent v v v v v v v v v v | wc -c)" 20000021
	# About 40 values fit in transit. The load lasts longer than the 10 s for which a command may wait, so a client that starves fails.
	expect_equal "exit code of the writers" "$(code_of in_net a timeout 12 redis-benchmark -q -c 900 -n 100000000 -r 9999 -d 100000 -t set)" 124
	expect_at_most "commands that 900 clients need for two each" 1800 "$(counter a resp_commands)"
	expect_match "metrics" "$(in_net a curl -s http://127.0.0.1:7780/metrics)" 'godwit_resp_get_hits_total 120'
	node_stop a/1
}

test_options_decide_who_may_do_what() {
	net_create a
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" --check-config --set resp.listen=0.0.0.0)" 2
	expect_match "message" "$(cat "$WORK/output")" 'resp.listen: expected loopback .* tcp.allow'
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" --check-config --set resp.listen=6379 --set memcached.listen=6379)" 2
	ip -n "$(net_name a)" address add 10.9.0.1/24 dev lo
	lone_node --set resp.listen=0.0.0.0 --set tcp.allow=10.9.0.0/24
	expect_match "a script from elsewhere" "$(printf 'EVAL "return 7" 0\nQUIT\n' | in_net a nc -s 10.9.0.2 10.9.0.1 6379)" '^-NOPERM'
	expect_equal "a script from this host" "$(cli -h 10.9.0.1 eval 'return 7' 0)" 7
	expect_match "MSET in a store" "$(cli mset a 1 b 2)" 'CROSSSLOT .* resp.several_keys'
	node_stop a/1
	(umask 077 && echo default:secret >"$WORK/users")
	lone_node --set tcp.password_file="$WORK/users" --set resp.scripts=off
	expect_match "without a password" "$(cli get a)" NOAUTH
	expect_match "with one" "$(REDISCLI_AUTH=secret cli eval 'return 7' 0)" 'switched off by resp.scripts'
}

test_a_client_may_send_a_long_pipeline_before_it_reads() {
	net_create a
	lone_node --set storage.memory=1G
	holds long_pipeline "${NODES[0]}"
}

resident_kb() {
	awk '/^RssAnon/ { print $2 }' "/proc/$(node_pid a/1)/status"
}

# has_resident_at_most KB
has_resident_at_most() {
	(($(resident_kb) <= $1))
}

test_eight_workers_take_a_transaction_as_long_as_one_does() {
	local before
	net_create a
	lone_node --set storage.memory=1G --set data.workers=8 --set tcp.threads=0
	before=$(resident_kb)
	holds long_transactions "${NODES[0]}"
	# Heaps that kept what they had borrowed would take 240 MB.
	is_sanitized || wait_until 10 has_resident_at_most $((before + 120000))
}

test_a_pipeline_goes_on_when_room_returns() {
	net_create a
	lone_node --set storage.memory=1G --set data.workers=1 --set tcp.threads=0
	holds room_returns "${NODES[0]}"
}

test_rude_clients_harm_nobody() {
	prefer_this_case
	net_create a
	lone_node
	holds rude "${NODES[0]}"
	node_stop a/1
}

test_careless_clients_of_all_kinds_fail_no_other() {
	local kind
	prefer_this_case
	resp_cluster --set storage.memory=512M --set data.workers=1
	for kind in loops:10 loops_on_keys:10 comparisons:2 transactions:2 patterns:10 deaf:4 writers:200 \
		{stalled,stalled_memcached,stalled_steps,stalled_mget,trickling,slow,slow_memcached,unfinished,stalled_http,writers_http}:300; do
		expect_match "$kind" "$(in_net a env TIME_FACTOR="$TIME_FACTOR" python3 "$HERE/careless.py" "${kind%:*}" "${kind#*:}" $((3 * TIME_FACTOR)) 127.0.0.1)" '("failed": 0,.*){3}"refused": 0'
	done
	wait_until 10 logged a/1 'closed connections of slow clients.* client=127.0.0.1:[0-9]'
}

shows_client() {
	[[ $(ctl a clients "${@:2}" | sed -n 2p) =~ $1 ]]
}

shows_held_bytes() {
	[[ $(ctl a -o json clients) =~ \"by_memory\".*\"held_bytes\":\ $1, ]]
}

test_the_operator_sees_the_busiest_and_the_largest_client() {
	resp_cluster
	start_server busy 6379 redis-cli -h 127.0.0.2 -r -1 -i 0.01 get a
	start_server large 6379 bash -c 'exec 3<>/dev/tcp/127.0.0.3/11211 && printf "set a 0 0 900000\r\n" >&3 && exec sleep 100'
	wait_until 20 shows_client '^ *[1-9].* 1 +n2 +resp +127.0.0.1:[0-9]+ +-'
	# A node can count the connection before it has read the command. The block has the value, its line end, a head and room for a trailer.
	wait_until 20 shows_held_bytes $((900000 + 2 + 8 + 28))
	wait_until 20 shows_client ' 1 +n3 +memcached ' --memory
}

advises() {
	[[ $(ctl a cluster check --wide) =~ $1 ]]
}

test_the_check_names_commands_that_keep_being_refused() {
	net_create a
	resp_node 1
	resp_node 2 --set tcp.flush_all=off
	printf 'ZADD z 1 a\nMSET a 1 b 2\n%.0s' 1 2 3 | cli -h 127.0.0.2 >/dev/null
	head -c 1100000 /dev/zero | cli -r 3 -x hset h f >/dev/null
	printf '%s\r\n' flush_all{,,} quit | in_net a nc 127.0.0.2 11211 >/dev/null
	wait_until 30 advises "n2 keeps refusing 'zadd'[^']* no option helps"
	wait_until 30 advises "n2 keeps refusing 'mset'[^']* resp.several_keys"
	wait_until 30 advises "n2 keeps refusing 'flush_all'[^']* tcp.flush_all"
	wait_until 30 advises "n1 keeps refusing 'hset'[^']* storage.value_size_max"
}

answers_ping() {
	[ "$(cli -h "$1" ping)" = PONG ]
}

test_only_a_node_without_a_lease_sends_its_clients_away() {
	local port
	prefer_this_case
	resp_cluster
	for port in 6379 11211; do
		start_client $port bash -c "exec cat </dev/tcp/127.0.0.2/$port"
	done
	# The founder leads, so its pause causes an election and a failover.
	kill -STOP "$(node_pid a/1)"
	wait_until 60 in_net a redis-benchmark -q -h 127.0.0.2 -c 1 -n 200 -r 1000 -t set >/dev/null 2>&1
	[ ! -e "$WORK/6379.code" ] && [ ! -e "$WORK/11211.code" ] || fail "a healthy node has closed a connection"
	kill -STOP "$(node_pid a/3)"
	wait_until 30 test -e "$WORK/6379.code" -a -e "$WORK/11211.code"
	expect_match "a new client" "$(in_net a bash -c 'cat </dev/tcp/127.0.0.2/6379')" '^-CLUSTERDOWN .* another node'
	expect_match "a new client" "$(in_net a bash -c 'cat </dev/tcp/127.0.0.2/11211')" '^SERVER_ERROR .* another node'
	kill -CONT "$(node_pid a/1)" "$(node_pid a/3)"
	wait_until 60 answers_ping 127.0.0.2
}

test_a_node_without_a_data_network_sends_its_clients_away() {
	local number
	resp_cluster
	for number in 1 3; do
		start_client "at$number" bash -c "exec cat </dev/tcp/127.0.0.$number/6379"
	done
	in_net a ip -batch - <<<$'rule add pref 2 table local\nrule del pref 0\nrule add pref 1 to 127.0.0.3 dport 7700-7701 blackhole'
	wait_until 60 test -e "$WORK/at3.code"
	expect_match "health" "$(in_net a curl -s http://127.0.0.3:7780/v1/health)" 'does not serve'
	in_net a ip rule del pref 1
	wait_until 60 answers_ping 127.0.0.3
	[ ! -e "$WORK/at1.code" ] || fail "a healthy node has closed a connection"
}

test_limiters_locks_and_scans_hold_through_moves_and_a_death() {
	local check
	resp_cluster
	holds window "${NODES[@]}"
	for check in limiter lock scan; do
		start_client $check python3 "$HERE/resp_checks.py" $check "$WORK" "${NODES[@]}"
	done
	move_and_kill limiter lock scan
}

test_a_million_keys_are_flushed_and_others_stay() {
	resp_cluster --set storage.memory=256M --set data.workers=1
	holds flush "${NODES[@]}"
}

test_in_order_by_key_a_cache_packs_writes() {
	local datagrams
	prefer_this_case
	resp_cluster --set storage.mode=cache --set data.workers=1 --set tcp.threads=0 --set tcp.order=key
	wait_until 20 in_net a python3 "$HERE/resp_checks.py" pipeline "$WORK" "${NODES[0]}"
	datagrams=$(($(counter a forwards_sent) * 2 * 3000 / $(counter a resp_commands)))
	echo "# 3,000 SETs took $datagrams datagrams to their owners and back"
	expect_at_most "datagrams" $datagrams 300
}

test_a_cache_does_not_wait_for_a_frozen_node() {
	prefer_this_case
	resp_cluster --set storage.mode=cache --set data.workers=1 --set tcp.threads=0
	wait_until 20 in_net a python3 "$HERE/resp_checks.py" pipeline "$WORK" "${NODES[0]}"
	node_pid a/3 >"$WORK/victim"
	holds frozen "${NODES[0]}"
}

test_renames_of_a_busy_key_take_each_count_once() {
	resp_cluster --set resp.several_keys=on --set data.mtu=1500
	holds renames "${NODES[@]}"
}

test_a_full_store_shares_scripts_and_lists_none() {
	resp_cluster --set storage.memory=32M
	holds scripts_when_full "${NODES[@]}"
	expect_equal "listed keys" "$(ctl a keys | wc -l)" "$(cli dbsize)"
	expect_equal "exported items" "$(ctl a export | wc -l)" "$(cli dbsize)"
	expect_equal "counted items" "$(ctl a count)" "$(cli dbsize)"
	has_copies a 2 || fail "a replica was given up"
}

start_cache_with_snapshots() {
	local n
	for n in 1 2 3; do
		socket_node $n --set resp.listen=127.0.0.$n --set cluster.join=127.0.0.1:7800,127.0.0.2:7800,127.0.0.3:7800 --set cluster.expect=3 \
			--set cluster.copies=2 --set storage.mode=cache --set storage.memory=32M --set storage.snapshot="$WORK/$n.snapshot"
	done
	wait_until 60 is_placed
}

holders() {
	ctl a partitions | grep -ow 'n[1-3]' | xargs
}

is_placed() {
	has_share n1 && has_share n2 && has_share n3 && is_safe
}

test_a_full_cache_keeps_its_items_through_a_restart_of_all_nodes() {
	local before after n places
	net_create a
	start_cache_with_snapshots
	holds overfill "${NODES[@]}"
	wait_until 60 is_placed
	before=$(cli dbsize)
	places=$(holders)
	kill -TERM "$(node_pid a/1)" "$(node_pid a/2)" "$(node_pid a/3)"
	for n in 1 2 3; do
		node_end a/$n
	done
	start_cache_with_snapshots
	after=$(cli dbsize)
	echo "# $after of $before items are left"
	expect_equal "owners and replicas" "$(holders)" "$places"
	expect_at_most "items that were evicted for the reserve" $((before - after)) $((before / 16))
}

run_tests
