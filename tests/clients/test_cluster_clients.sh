#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Redis' cluster clients with their defaults, while nodes join, stop and die. Each case prints the failed rounds of each client and event.
# One case runs them against Debian's Redis, or against the program REDIS_SERVER, for the table in docs/internals/tcp-ports.md.
# shellcheck source=tests/clients/clients_lib.sh
. "$(dirname "$0")/clients_lib.sh"

JOBS=$TOP/tests/clients/cluster
CLIENTS=()
# A client may use an old map for so many seconds after an event.
OLD_MAP_S=4

# start_job NAME COMMAND...
start_job() {
	start_client "$1.log" python3 "${JOBS}_drive.py" "$WORK" "$@" 2>/dev/null
	CLIENTS+=("$1")
}

# start_jobs SEEDS
start_jobs() {
	export SEEDS=$1
	if [ -z "${CA:-}" ]; then
		GOPATH=/usr/share/gocode GO111MODULE=off GOCACHE=$BUILD/clients/go go build -o "$WORK/go-redis" "$JOBS.go"
		start_job go-redis "$WORK/go-redis"
	fi
	start_job ioredis node "$JOBS.js" ioredis
	start_job node-redis node "$JOBS.js" node-redis
	start_job redis-py python3 "$JOBS.py"
	start_job redis-py-anew python3 "$JOBS.py" anew
	start_job php-redis php "$JOBS.php"
	start_job redis-rb ruby "$JOBS.rb"
	start_job redis-cli bash "$JOBS.sh"
}

# count EVENT: waits until all clients are over it. RESULTS then has " CLIENT=RESULT" for each.
count() {
	local client
	RESULTS=
	touch "$WORK/$1.over"
	for client in "${CLIENTS[@]}"; do
		wait_until 60 test -s "$WORK/$client.$1"
		RESULTS+=" $client=$(cat "$WORK/$client.$1")"
	done
	printf '# %-10s%s\n' "$1" "$RESULTS"
}

# ---- Godwit ----

forwards() {
	metrics_of 1 2 3 4 | grep ^godwit_forwards_sent_total
}

# A node that forwards has a client with an old map.
are_maps_fresh() {
	local before
	before=$(forwards) && sleep 1 && [ "$(forwards)" = "$before" ]
}

# survive EVENT REGEX: the result of each client must match.
survive() {
	local seconds=0
	count "$1"
	expect_match "failed rounds" "$RESULTS" "^( [a-z-]+$2)+$"
	# Only the watched seconds count, because reading the metrics can itself take seconds on a busy host.
	until are_maps_fresh; do
		expect_at_most "seconds with forwarded requests" $((++seconds)) $((OLD_MAP_S * TIME_FACTOR))
	done
	[ $seconds = 0 ] || echo "# requests were forwarded for $seconds s more"
}

# redis-py 4.3 asks the owner of slot 0 for the map, so the end of that node is its hardest case.
first_node() {
	ctl a partitions | awk '$1 == "0" { print substr($2, 2) }'
}

# ask_other_than NUMBER: godwitctl asks another node from now on.
ask_other_than() {
	export GODWIT_ADMIN=127.0.0.$(($1 % 4 + 1)):7781
}

is_without() {
	! ctl a partitions | grep -qw "n$1" && has_copies a 2
}

kill_member() {
	ask_other_than "$1"
	node_kill "a/$1"
	wait_until 60 is_without "$1"
}

# go_through_events PORT [FUNCTION]: the function starts the clients, in place of start_jobs.
go_through_events() {
	local number
	prefer_this_case
	join 1 2 3
	"${2:-start_jobs}" "127.0.0.1:$1,127.0.0.2:$1,127.0.0.3:$1"
	survive start =0
	join 4
	survive join =0
	number=$(first_node)
	ask_other_than "$number"
	node_stop "a/$number"
	# redis-rb 4 and php-redis 5 learn one slot from each redirection, so they still try the stopped node.
	survive stop '(=0|rb=1|p-redis=1)'
	join "$number"
	# php-redis 5 may have given that node up, and sends its transactions to no other.
	survive return '(=0|p-redis=1)'
	number=$(($(first_node) % 4 + 1))
	kill_member $number
	survive kill '=[0-9]{1,2}'
	join $number
	survive restart '(=0|p-redis=1)'
	kill_member "$(first_node)"
	# redis-py 4.3 then fails in its own code, as it does with Redis.
	survive kill-first '(=[0-9]{1,2}|py=stuck)'
}

test_cluster_clients_work_through_a_join_a_stop_and_a_kill() {
	init_files --store
	open_in_clear resp.cluster_listen 7379
	go_through_events 7379
}

test_they_do_so_with_tls_and_a_login() {
	init_files --store
	SECRET=$("$GODWITCTL" user add "$WORK/secrets/users" web write app: 2>"$WORK/output") LOGIN=web
	go_through_events 7380
}

start_glide() {
	SEEDS=$1 start_job glide node "$JOBS.js" glide
}

# GLIDE reads the map at most every 15 to 30 s, and nodes forward its transactions meanwhile. It runs alone, so that it hides no other
# client's old map.
test_glide_does_so_with_tls_and_a_login() {
	OLD_MAP_S=30
	init_files --store
	SECRET=$("$GODWITCTL" user add "$WORK/secrets/users" web write app: 2>"$WORK/output") LOGIN=web
	go_through_events 7380 start_glide
}

# The client has no time-outs, and is never made anew.
test_a_php_worker_outlives_the_restart_of_a_node() {
	init_files --store
	join 1 2 3
	SEEDS=127.0.0.1:7380 start_job php-redis php "$JOBS.php" plain
	count start
	node_stop a/2
	count stop
	join 2
	count return
	expect_equal "failed rounds" "$(cat "$WORK"/php-redis.{start,stop,return})" 000
}

test_php_learns_at_once_that_its_transaction_has_failed() {
	net_create a
	lone_node --set storage.memory=32M --set resp.cluster_listen=7379
	expect_match "results" "$(in_net a timeout 30 php "${JOBS}_refusals.php" 2>&1)" '^.true. 1 .false. 2 (exception 2 ){5}$'
}

test_redis_py_finds_the_key_of_a_read_only_script() {
	net_create a
	lone_node --set resp.cluster_listen=7379
	expect_equal "result" "$(in_net a timeout 30 python3 -c 'import redis
client = redis.RedisCluster("127.0.0.1", 7379)
client.set("k", 7)
print(int(client.evalsha_ro(client.script_load("return redis.call(ARGV[1], KEYS[1])"), 1, "k", "get")))' 2>&1)" 7
}

# ---- the same events in Redis ----

# replica_of PORT
replica_of() {
	cli -p "$1" role | sed -n 4p
}

# end_primary PORT TERM|KILL: with TERM, its replica takes over first, and clients get as much time as Godwit gives them.
end_primary() {
	wait_until 30 replies_with state=online -p "$1" info replication
	SUCCESSOR=$(replica_of "$1")
	if [ "$2" = TERM ]; then
		cli -p "$SUCCESSOR" cluster failover >"$WORK/output"
		wait_until 30 replies_with ^master -p "$SUCCESSOR" role
		sleep 5
	fi
	node_signal "redis$1" "$2"
	node_reap "redis$1"
	wait_until 30 replies_with ^master -p "$SUCCESSOR" role
}

test_the_same_events_in_a_cluster_of_redis() {
	local first port
	prefer_this_case
	net_create a
	start_redis_cluster 1 {7001..7006}
	start_jobs 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003
	count start
	expect_match "failed rounds" "$RESULTS" '^( [a-z-]+=0)+$'
	start_redis_member 7007
	cli --cluster add-node 127.0.0.1:7007 127.0.0.1:7001 >"$WORK/output"
	for port in {7001..7007}; do
		wait_until 30 replies_with 'cluster_state:ok.*known_nodes:7' -p "$port" cluster info
	done
	in_net a redis-cli --cluster reshard 127.0.0.1:7001 --cluster-from "$(cli -p 7003 cluster myid)" --cluster-to "$(cli -p 7007 cluster myid)" \
		--cluster-slots 1024 --cluster-yes >"$WORK/output"
	count join
	end_primary 7001 TERM
	first=$SUCCESSOR
	count stop
	start_redis_member 7001
	count return
	end_primary 7002 KILL
	count kill
	start_redis_member 7002
	count restart
	end_primary "$first" KILL
	count kill-first
}

run_tests
