#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# godwitctl import --from copies real servers, and names all that it does not copy. REDIS_SERVER may name Valkey or another Redis.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/resp_lib.sh
. "$(dirname "$0")/resp_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"
# shellcheck source=tests/integration/backup_lib.sh
. "$(dirname "$0")/backup_lib.sh"

OLD=redis://127.0.0.1:6390

# start_old [ARGUMENT...]
start_old() {
	start_server redis 6390 "${REDIS_SERVER:-redis-server}" --port 6390 --bind 127.0.0.1 --save '' --dir "$WORK" "$@"
}

old() {
	cli -p 6390 "$@"
}

copy() {
	at 1 import --from "$@"
}

subscribe_to() {
	start_server "$1" 6390 redis-cli -p 6390 subscribe "$1"
	wait_until 10 grep -q "$1" "$WORK/$1.log"
}

from_redis() {
	in_net a /usr/bin/python3 "$TOP/docs/examples/from_redis.py" "$@"
}

with_python() {
	in_net a /usr/bin/python3 -c "import os, redis; old, new = redis.Redis('127.0.0.1', 6390), redis.Redis('127.0.0.1')
$1"
}

test_strings_and_hashes_arrive_as_they_are_and_go_back() {
	local compare='
keys = [b"", b"\xff\x01a", b"a\0 \r\n"] + [b"%d" % size for size in (0, 100, 1500, 10000, 1000000)]
assert None not in old.mget(keys) and old.mget(keys) == new.mget(keys) and new.ttl("100") == -1
assert old.hgetall("hash") == new.hgetall("hash") != {}
assert all(-2 <= old.pttl(key) - new.pttl(key) < 20000 and old.pttl(key) > 0 for key in ("hash", "brief"))'
	net_create a
	lone_node
	start_old
	with_python '
old.mset({key: os.urandom(9) for key in (b"", b"\xff\x01a", b"a\0 \r\n")} | {size: os.urandom(size) for size in (0, 100, 1500, 10000, 1000000)})
old.hset("hash", mapping={os.urandom(8): os.urandom(size) for size in range(999)} | {"": ""})
old.expire("hash", 10 ** 8), old.set("brief", 1, px=600500)'
	old -n 15 set "$(printf %0400d 1)" long >"$WORK/output"
	expect_outcome 0 '01 .database 15.: changed.*1 keys changed: the long name.*is complete: 11 items copied' copy $OLD
	with_python "$compare"
	expect_equal "a long key" "$(cli -n 15 get "$(printf %0400d 1)")" long
	expect_outcome 3 'this is Godwit' copy redis://127.0.0.1
	cli hset cart tea 1 >"$WORK/output"
	at 1 get cart | at 1 set lookalike - >"$WORK/output"
	expect_match "on a terminal" "$(in_net a script -qec "'$GODWITCTL' get cart; '$GODWITCTL' get lookalike" /dev/null </dev/null)" '^tea: 1..[$]3'
	cli del cart lookalike >"$WORK/output"
	old flushall >"$WORK/output"
	expect_outcome 0 '^database 15 has 1 keys, which this run does not copy.10 keys copied, 0 failed$' from_redis redis://127.0.0.1 $OLD
	with_python "old, new = new, old$compare"
}

test_tools_do_not_guess_the_end_of_a_long_key() {
	local key command
	key=a:$(printf %0300d 1)
	net_create a
	lone_node
	start_old
	old set "$key" old >"$WORK/output"
	expect_outcome 0 'stays, because the source may have it.*0 keys deleted' \
		from_redis $OLD redis://127.0.0.1 --prefix a: --delete-missing
	expect_equal "the key" "$(cli get "$key")" old
	expect_outcome 1 'does not store the whole name.*0 keys copied, 1 failed' from_redis redis://127.0.0.1 $OLD --replace
	expect_equal "keys of the old server" "$(old keys '*')" "$key"
	expect_outcome 2 'at most 215 bytes' from_redis redis://127.0.0.1 $OLD --prefix "${key:0:216}"
	expect_outcome 2 'at most 215 bytes' copy $OLD --prefix "${key:0:216}" --delete-missing
	expect_equal "a prefix within the stored bytes" "$(at 1 count "${key:0:217}")" 1
	expect_equal "a long prefix of other keys" "$(at 1 count "b${key:0:230}")" 0
	for command in keys count largest export; do
		expect_outcome 5 'prefix cannot be decided.*at most 217 bytes' at 1 "$command" "${key:0:218}"
	done
}

test_what_does_not_fit_godwit_is_named() {
	local reason
	net_create a
	start_old --databases 32
	printf '%s\n' 'set good 1' 'lpush queue a' "hset wide $(seq -s ' ' 2002)" 'setrange huge 2000000 x' 'eval return 0' multi exec 'select 20' 'set far 1' | old >"$WORK/output"
	lone_node
	expect_outcome 1 'calls of lpush: Godwit lacks this.*eval: a script.*check has failed: 1 items would be copied' copy $OLD --check
	expect_match "the check" "$(cat "$WORK/output")" 'multi: .*none is atomic, even with one hash tag.*half done'
	expect_outcome 0 'lpush: .*keys that stay.*no certain obstacle.*test your .*lpush' copy $OLD --check --prefix good
	expect_equal "keys after a check" "$(at 1 keys)" ""
	expect_outcome 1 'is incomplete: 1 items copied.* 4 left out' copy $OLD
	for reason in 'queue: .*type list' 'wide: .*1000 fields' 'huge: .*value_size_max' 'far .database 20.: .*0 to 15'; do
		grep -q "$reason" "$WORK/output" || fail "no line says $reason"
	done
	expect_outcome 1 '"other_databases": \{[^}]*"20": 1' copy $OLD/0 -o json
	expect_outcome 1 'database 20 has 1 keys' from_redis $OLD redis://127.0.0.1
	node_stop a/1
	expect_outcome 1 'no cluster is named.* 4 left out' ctl a import --check --from $OLD
	old flushall >"$WORK/output"
	expect_outcome 1 'check has failed.* 0 left out' ctl a import --check --from $OLD
	printf '%s\n' 'config resetstat' 'publish news x' 'acl setuser blind on nopass ~* +@all -pubsub' | old >"$WORK/output"
	expect_outcome 1 'calls of publish.*check has failed' ctl a import --check --from $OLD
	expect_outcome 0 "may be Sentinel's" ctl a import --check --from redis://blind:x@127.0.0.1:6390
	subscribe_to __sentinel__:hello
	expect_outcome 0 'Sentinel.*no certain obstacle.*its use of .*publish' ctl a import --check --from $OLD
	subscribe_to news
	expect_outcome 1 'calls of subscribe.*check has failed' ctl a import --check --from $OLD
	old restore key 0 payload >"$WORK/output" || true
	expect_match "RESTORE" "$(ctl a import --check --from $OLD 2>&1)" 'calls of restore: '
}

# Debian 12's Redis has no such fields. Its hashes are then all copied, and test_source.c plays a server that has them.
test_an_expiring_field_never_becomes_permanent() {
	local expiring
	net_create a
	lone_node
	start_old
	old hset login user 1 code 2 >"$WORK/output"
	expiring=$(old hexpire login 600 fields 1 code | grep -cx 1 || true)
	expect_outcome "$expiring" " $expiring left out" copy $OLD
	expect_outcome "$expiring" " $expiring failed" from_redis $OLD redis://127.0.0.1
	expect_equal "keys" "$(cli dbsize)" $((1 - expiring))
}

test_a_second_pass_brings_changes_and_deletions() {
	net_create a
	lone_node
	start_old
	printf 'set %s 1 ex 600\n' same changed gone lasting | old >"$WORK/output"
	cli -n 2 set own 1 >"$WORK/output"
	expect_outcome 0 '^the import is complete: 4 items' copy $OLD/0
	printf '%s\n' 'set changed 2' 'del gone' 'persist lasting' 'set new 3' | old >"$WORK/output"
	expect_outcome 0 '3 keys kept.*complete: 1 items' copy $OLD/0 --keep
	expect_outcome 0 'gone: only the cluster.*would be deleted.*would be copied' copy $OLD/0 --check --delete-missing
	expect_equal "values" "$(cli mget changed gone | xargs)" "1 1"
	expect_outcome 0 'gone: only the cluster.*and stay.*4 overwritten' copy $OLD/0
	expect_outcome 0 '1 keys of the cluster.*were deleted' copy $OLD/0 --delete-missing
	old flushall >"$WORK/output"
	expect_outcome 5 'nothing was deleted' copy $OLD --delete-missing
	expect_equal "values" "$(cli mget same changed gone new | xargs) $(cli ttl lasting) $(cli -n 2 get own)" "1 2 3 -1 1"
}

test_a_small_target_is_an_error() {
	net_create a
	lone_node --set storage.memory=16M --set storage.mode=cache
	single 2 --set storage.memory=16M
	start_old
	with_python 'old.mset({key: bytes(5000) for key in range(5000)})'
	expect_outcome 1 'do not fit.*check has failed' copy $OLD --check
	expect_outcome 5 'has evicted.*import has failed' copy $OLD
	expect_outcome 5 'do not fit.*has stored nothing' at 2 import --from $OLD
	expect_equal "keys" "$(at 2 keys)" ""
	expect_outcome 0 'complete: 2222 items copied, 0 overwritten' at 2 import --from $OLD --prefix 1 --prefix 2
	expect_outcome 0 'complete: 2222 items copied, 2222 overwritten' at 2 import --from $OLD --prefix 1 --prefix 2
	with_python 'old.mset({key: bytes(20000) for key in range(1000, 2000)})'
	expect_outcome 5 'do not fit.*has stored nothing' at 2 import --from $OLD --prefix 1
	expect_outcome 5 'memory is full.*import has failed' at 2 import --from $OLD --no-room-check
}

# A node announces its room once a second, so each command begins before that in most runs.
test_items_that_were_just_stored_take_room() {
	local number
	net_create a
	start_old
	with_python 'old.mset({key: bytes(5000) for key in range(1800)})'
	for number in 1 2 3; do single $number --set storage.memory=16M; done
	at 1 import --from $OLD >"$WORK/output" 2>&1
	at 1 backup "$WORK/backup" >"$WORK/output" 2>&1
	numbered_items 10000 >"$WORK/items"
	at 2 import <"$WORK/items" 2>"$WORK/output"
	expect_outcome 5 'do not fit.*has stored nothing' at 2 import --from $OLD
	at 3 import <"$WORK/items" 2>"$WORK/output"
	expect_outcome 5 'do not fit.*nothing was restored' at 3 restore "$WORK/backup"
}

test_only_keys_that_the_source_lacks_are_deleted() {
	net_create a
	lone_node --set memcached.listen=11211
	start_old
	printf '%s\n' 'set a:1 new' 'set a:secret new' 'lpush a:list x' 'set b:1 new' 'acl setuser copy on >word +@all ~a:[^s]*' | old >"$WORK/output"
	printf 'set %s own\n' a:secret a:list a:gone b:own | cli >"$WORK/output"
	expect_outcome 3 'this is Godwit' copy memcached://127.0.0.1 --delete-missing
	expect_outcome 2 'must not be empty' copy $OLD --prefix '' --delete-missing
	expect_outcome 0 'no pattern.* 0 items' copy $OLD --prefix 'a:*' --delete-missing
	expect_outcome 1 '1 keys of the cluster.*were deleted.* 2 left out' copy redis://copy:word@127.0.0.1:6390 --prefix a: --delete-missing
	expect_equal "keys" "$(at 1 keys | sort | xargs)" "a:1 a:list a:secret b:own"
	cli del a:list a:secret >"$WORK/output"
	expect_outcome 2 'needs a --prefix' from_redis redis://127.0.0.1 $OLD --delete-missing
	expect_outcome 0 "a:list' stays.*1 keys deleted" from_redis redis://127.0.0.1 $OLD --prefix a: --replace --delete-missing
	expect_equal "keys after the way back" "$(old keys '*' | sort | xargs)" "a:1 a:list b:1"
}

# hold_copy URL ARGUMENT...: the copy waits until its messages about the keys that it leaves out are read.
hold_copy() {
	(set -o pipefail && copy "$@" 2>&1 | held_pipe | tail -n 4) >"$WORK/held.log" &
	HELD=$!
	wait_until 20 test -e "$WORK/is-held"
}

# The keys late* appear behind the lists of both servers.
test_a_broken_connection_and_a_partial_list_delete_nothing() {
	net_create a
	lone_node
	start_old
	start_server memcached 11211 memcached -u nobody -l 127.0.0.1
	with_python 'old.eval("for n = 1, 3000 do redis.call(\"lpush\", ARGV[1] .. n, 1) redis.call(\"set\", n, n) end", 0, "x" * 200)'
	printf '%s\n' 'set late1 old' 'set gone old' 'select 3' 'set late2 old' | cli >"$WORK/output"
	hold_copy memcached://127.0.0.1 --from $OLD --delete-missing
	printf 'set late1 0 0 3\r\nnew\r\nquit\r\n' | in_net a nc 127.0.0.1 11211 >"$WORK/output"
	old -n 3 set late2 new >"$WORK/output"
	expect_equal "closed connections" "$(old client kill type normal)" 1
	expect_held_to_end 1 '1 keys of the cluster.*were deleted.* 3002 items copied.* 3000 left out'
	expect_equal "values" "$(cli get late1) $(cli -n 3 get late2) $(cli exists gone)" "new new 0"
}

has_hidden_login() {
	grep -qaF "redis://*********@127.0.0.1" "/proc/$1/cmdline"
}

test_a_password_is_not_shown() {
	local words old_pid ctl_pid script_pid url=redis://:se@same1@127.0.0.1:6390
	net_create a
	for words in "import $url" "import --form=$url" "import --from $OLD $url" "$url" "restore $url" "--admin $url/0 status" "import :se@same1@host"; do
		# shellcheck disable=SC2086
		expect_match "exit code of $words" "$(code_of ctl a $words)" '[25]'
		expect_equal "passwords in the output of $words" "$(grep -c same1 "$WORK/output")" 0
	done
	expect_outcome 2 'arguments: redis://\*+@127' from_redis $OLD $OLD $url
	start_old --requirepass se@same1
	old_pid=$!
	kill -STOP $old_pid
	ip netns exec "$(net_name a)" "$GODWITCTL" import --check --from=$url >"$WORK/output" 2>&1 &
	ctl_pid=$!
	ip netns exec "$(net_name a)" /usr/bin/python3 "$TOP/docs/examples/from_redis.py" $url $url/1 >"$WORK/script.log" &
	script_pid=$!
	wait_until 10 has_hidden_login $ctl_pid
	wait_until 10 has_hidden_login $script_pid
	# A suspended import goes on too.
	kill -STOP $ctl_pid
	wait_until 10 grep -q stopped /proc/$ctl_pid/status
	kill -CONT $ctl_pid $old_pid
	wait $ctl_pid
	wait $script_pid
}

make_source_secrets() {
	TLS=$WORK/source
	"$GODWITCTL" secure init "$TLS" 127.0.0.1 >"$WORK/output"
	echo '#p@ss:/%' >"$WORK/password"
	LOGIN=(--from-ca-file "$TLS/ca.pem" --from-password-file "$WORK/password")
}

# The user has the rights that the manual names, and the servers demand a client certificate.
test_a_secure_cluster_is_copied_into_a_secure_cluster() {
	local port rights tls url=rediss://copy@127.0.0.1:7001
	production_form
	make_source_secrets
	openssl req -x509 -newkey ed25519 -nodes -subj /CN=copy -keyout "$TLS/client.key" -out "$TLS/client.pem" 2>"$WORK/output"
	cat "$TLS"/{ca,client}.pem >"$TLS/both.pem"
	read -ra rights < <(grep -oP '`\K~\* \+[^`]*' "$TOP/docs/coming-from.md")
	tls=(--tls --cacert "$TLS/ca.pem" --cert "$TLS/client.pem" --key "$TLS/client.key" -a root --no-auth-warning)
	for port in 7001 7002 7003; do
		start_server "redis$port" $port "${REDIS_SERVER:-redis-server}" --port 0 --tls-port $port --bind 127.0.0.1 --save '' --dir "$WORK" \
			--tls-cert-file "$TLS/node.pem" --tls-key-file "$TLS/node.key" --tls-ca-cert-file "$TLS/both.pem" --tls-cluster yes --requirepass root \
			--tls-client-cert-file "$TLS/client.pem" --tls-client-key-file "$TLS/client.key" --cluster-enabled yes --cluster-config-file $port.conf
		cli "${tls[@]}" -p $port acl setuser copy on '>#p@ss:/%' "${rights[@]}" >"$WORK/output"
	done
	cli "${tls[@]}" --cluster create 127.0.0.1:700{1,2,3} --cluster-yes >"$WORK/output"
	for port in 7001 7002 7003; do
		wait_until 20 replies_with cluster_state:ok "${tls[@]}" -p $port cluster info
	done
	printf 'hset key%s f v\n' {1..30} | cli "${tls[@]}" -c -p 7001 >"$WORK/output"
	export GODWIT_SERVER=10.77.0.1
	expect_outcome 3 'not trusted.*--from-ca-file' ctl a import --from $url
	expect_outcome 3 'for another host' ctl a import --from rediss://localhost:7001 "${LOGIN[@]}"
	expect_outcome 3 'demands --from-cert-file' ctl a import --from $url "${LOGIN[@]}"
	expect_outcome 3 "URL's scheme" ctl a import --from redis://127.0.0.1:7001
	LOGIN+=(--from-cert-file "$TLS/client.pem" --from-key-file "$TLS/client.key")
	expect_outcome 0 '30 items' ctl a import --check --from rediss://copy@localhost:7001 --from-any-name "${LOGIN[@]}"
	expect_outcome 3 'not trusted' ctl a import --from $url --from-any-name --from-ca-file "$TLS/client.pem"
	expect_outcome 2 'needs --from-ca-file' ctl a import --from $url --from-any-name
	expect_outcome 3 WRONGPASS ctl a import --from rediss://copy:wrong@127.0.0.1:7001 "${LOGIN[@]}"
	expect_outcome 0 'check has passed: 30 items' ctl a import --check --from $url "${LOGIN[@]}"
	expect_outcome 0 'is complete: 30 items' ctl a import --from $url "${LOGIN[@]}"
	expect_equal "items" "$(item b count)" 30
}

# As in a private network, the address of 7002 serves only the cluster's bus.
test_a_cluster_is_reached_by_the_names_that_it_announces() {
	net_create a
	lone_node
	start_redis_cluster 0 7001 7002 7003
	printf 'set key%s v\n' {1..30} | cli -c -p 7001 >"$WORK/output"
	cli -p 7002 config set bind '127.0.0.1 127.0.0.2' >"$WORK/output"
	cli -p 7002 config set cluster-announce-hostname 127.0.0.2 >"$WORK/output"
	wait_until 20 replies_with ,127.0.0.2 -p 7001 cluster nodes
	in_net a nft 'add table ip wall; add chain ip wall in { type filter hook input priority 0; }'
	in_net a nft 'add rule ip wall in ip daddr 127.0.0.1 tcp dport 7002 drop'
	expect_outcome 0 'is complete: 30 items' copy redis://127.0.0.1:7001 --timeout 2s
}

# hold_cluster_copy REPLICAS PORT...: the copy has scanned 7001, and waits at 7002 until its messages about lists are read.
hold_cluster_copy() {
	net_create a
	lone_node
	start_redis_cluster "$@"
	with_python '
pipe = redis.RedisCluster("127.0.0.1", 7001).pipeline()
for number in range(3000):
    pipe.set(f"key{number}", number).set(f"{{a}}{number}", number).set(f"{{c}}{number}", number).lpush(f"{{c}}{number:0200}", 1)
pipe.execute()'
	printf 'set gone%s x\n' {1..20} | cli >"$WORK/output"
	hold_copy redis://127.0.0.1:7001 --delete-missing
}

# The slot of {a} moves whole to the server that was scanned, and that of {c} stays half moved.
test_keys_that_move_behind_the_scan_arrive() {
	hold_cluster_copy 0 7001 7002 7003
	with_python '
to = redis.Redis("127.0.0.1", 7001).execute_command
for port, slot, count in (7003, 15495, 9000), (7002, 7365, 3000):
    at = redis.Redis("127.0.0.1", port).execute_command
    to("CLUSTER", "SETSLOT", slot, "IMPORTING", at("CLUSTER", "MYID"))
    at("CLUSTER", "SETSLOT", slot, "MIGRATING", to("CLUSTER", "MYID"))
    at("MIGRATE", "127.0.0.1", 7001, "", 0, 20000, "KEYS", *at("CLUSTER", "GETKEYSINSLOT", slot, count))
    for server in (to, at) if port == 7003 else ():
        server("CLUSTER", "SETSLOT", slot, "NODE", to("CLUSTER", "MYID"))'
	expect_held_to_end 1 ' 9000 items copied.* 3000 left out'
	expect_equal "keys" "$(cli dbsize)" 9000
	expect_outcome 1 'slots have moved' from_redis redis://127.0.0.1:7001 redis://127.0.0.1
}

test_a_copy_outlasts_a_failover_of_its_source() {
	hold_cluster_copy 1 700{1..6}
	expect_equal "replicas in step" "$(printf 'set {c}0 0\nwait 1 30000\n' | cli -p 7002 | xargs)" "OK 1"
	kill -KILL "$(cat "$WORK/redis7002.pid")"
	expect_held_to_end 1 ' 9000 items copied.* 3000 left out'
	expect_equal "keys" "$(cli dbsize)" 9000
}

test_memcached_is_copied_with_flags_and_times() {
	local url=memcacheds://copy@127.0.0.1:11212
	net_create a
	lone_node
	make_source_secrets
	echo "copy:$(cat "$WORK/password")" >"$WORK/users"
	start_server plain 11211 memcached -u root -l 127.0.0.1 -I 4m
	start_server secure 11212 memcached -u root -l 127.0.0.1 -p 11212 -Z -o "ssl_chain_cert=$TLS/node.pem,ssl_key=$TLS/node.key" -Y "$WORK/users"
	{
		printf 'set k%s 4294967295 7200 3 noreply\r\na\0b\r\n' {1..5000}
		printf 'ms IAAK 1 b\r\nx\r\nset %%41+ä 0 0 0\r\n\r\nset huge 0 0 2000000\r\n%02000000d\r\nset large 0 0 1000000\r\n%01000000d\r\nquit\r\n' 1 2
	} | in_net a nc 127.0.0.1 11211 >"$WORK/output"
	printf 'set login 0 0 13\r\ncopy #p@ss:/%%\r\nset secure 0 0 1\r\ns\r\nquit\r\n' | in_net a openssl s_client -quiet -connect 127.0.0.1:11212 >"$WORK/output" 2>&1 || true
	expect_outcome 1 'huge: left out.* 5003 items copied' copy memcached://needless:login@127.0.0.1
	expect_match "an item" "$(at 1 export k5000 2>&1)" '"ttl_ms":71[0-9]{5},"flags":4294967295,"value_base64":"YQBi"'
	expect_equal "other items" "$(echo 'get " \x00\n"' | cli) $(cli exists %41+ä) $(cli strlen large) $(cli ttl large)" "x 1 1000000 -1"
	expect_outcome 1 '5003 keys left out: an earlier --from' copy memcached://127.0.0.1 --from memcached://localhost
	expect_outcome 3 'the password in' copy $url "${LOGIN[@]:0:2}"
	expect_outcome 0 'is complete: 1 items' copy $url "${LOGIN[@]}"
	expect_outcome 3 'cannot connect' copy memcached://127.0.0.1:11213
	expect_outcome 3 'does not answer as Valkey' copy redis://127.0.0.1:11211
	expect_outcome 3 'port of a memcached' copy memcached://127.0.0.1:6379
	start_server closed 11213 memcached -u root -l 127.0.0.1 -p 11213 -X
	expect_outcome 5 'without -X' copy memcached://127.0.0.1:11213
}

test_the_page() {
	net_create a
	lone_node
	start_old
	start_server memcached 11211 memcached -u nobody -l 127.0.0.1
	printf 'set page 0 0 1\r\nx\r\nquit\r\n' | in_net a nc 127.0.0.1 11211 >"$WORK/output"
	{ printf 'set session:%s x ex 7200\n' {1..250} && echo lpush jobs x; } | old >"$WORK/output"
	ln -s "$TOP/docs" "$WORK"
	run_page coming-from.md
}

run_tests
