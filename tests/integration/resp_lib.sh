# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes that serve Redis' clients on loopback, and clients that run through moves and a death. Over lib.sh.
# shellcheck source=tests/integration/cluster_lib.sh
. "$TOP/tests/integration/cluster_lib.sh"
# shellcheck source=tests/integration/memcached_lib.sh
. "$TOP/tests/integration/memcached_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$TOP/tests/integration/copies_lib.sh"

cli() {
	in_net a timeout 60 redis-cli "$@" 2>&1
}

# lone_node [ARGUMENT...]
lone_node() {
	node_start a/1 --set data.port.kind=socket --set resp.listen=6379 "$@"
	wait_until 10 logged a/1 'resp: clients can connect'
}

# resp_node NUMBER [ARGUMENT...]: a memcached_node that also listens at 127.0.0.NUMBER:6379.
resp_node() {
	memcached_node "$1" --set resp.listen="127.0.0.$1" "${@:2}"
	wait_until 10 logged "a/$1" 'resp: clients can connect'
}

# resp_cluster [ARGUMENT...]: makes the network, and three nodes with two copies.
resp_cluster() {
	net_create a
	resp_node 1 --set cluster.copies=2 "$@"
	resp_node 2 --set cluster.copies=2 --set tcp.threads=1 "$@"
	resp_node 3 --set cluster.copies=2 "$@"
	wait_until 20 has_share n3
	wait_until 60 is_safe
}

# slots_node NUMBER [ARGUMENT...]: a resp_node with two copies that serves cluster clients at 127.0.0.NUMBER:7379.
slots_node() {
	resp_node "$1" --set cluster.copies=2 --set resp.cluster_listen="127.0.0.$1:7379" "${@:2}"
}

is_safe() {
	has_copies a 2 && is_well a
}

# start_server NAME PORT COMMAND...: runs it in the background until the case ends.
start_server() {
	ip netns exec "$(net_name a)" "${@:3}" >"$WORK/$1.log" 2>&1 &
	echo $! >>"$WORK/pids"
	wait_until 10 in_net a nc -z 127.0.0.1 "$2"
}

# start_redis: starts Redis, or the program REDIS_SERVER, at port 6390.
start_redis() {
	start_server redis 6390 "${REDIS_SERVER:-redis-server}" --port 6390 --bind 127.0.0.1 --save '' --dir "$WORK"
}

# start_redis_member PORT: starts a node for a cluster of Redis, or of the program REDIS_SERVER.
start_redis_member() {
	start_server "redis$1" "$1" "${REDIS_SERVER:-redis-server}" --port "$1" --bind 127.0.0.1 --save '' --dir "$WORK" --dbfilename "$1.rdb" \
		--cluster-enabled yes --cluster-config-file "$1.conf" --cluster-allow-replica-migration no --cluster-node-timeout 1000 --repl-diskless-sync-delay 0
	echo $! >"$WORK/redis$1.pid"
}

# start_redis_cluster REPLICAS PORT...
start_redis_cluster() {
	local port ports=("${@:2}")
	for port in "${ports[@]}"; do
		start_redis_member "$port"
	done
	cli --cluster create "${ports[@]/#/127.0.0.1:}" --cluster-replicas "$1" --cluster-yes >"$WORK/output"
	for port in "${ports[@]}"; do
		wait_until 20 replies_with cluster_state:ok -p "$port" cluster info
	done
}

# compare_with_redis NODE PIPELINES: Redis runs at port 6390.
compare_with_redis() {
	in_net a python3 "$HERE/resp_same.py" 127.0.0.1:6390 "$1" "${SEED:-1}" "${PIPELINES:-$2}" >"$WORK/same" 2>&1 || fail "$(cat "$WORK/same")"
}

# replies_with REGEX ARGUMENT...: whether redis-cli prints that.
replies_with() {
	[[ $(cli "${@:2}") =~ $1 ]]
}

has_begun() {
	[ ! -e "$WORK/$1.code" ] || fail "$1 has ended: $(cat "$WORK/$1")"
	[ -e "$WORK/$1.ready" ]
}

# stop_clients CLIENT...: each does one more round, and must end well.
stop_clients() {
	local client
	touch "$WORK/stop"
	for client; do
		wait_until 60 test -s "$WORK/$client.code"
		expect_equal "exit code of $client, which said $(cat "$WORK/$client")" "$(cat "$WORK/$client.code")" 0
		echo "# $client: $(tail -n 1 "$WORK/$client")"
	done
}

# move_and_kill CLIENT...: while these run, partitions move, and then n3 is killed.
move_and_kill() {
	local client partition before
	for client; do
		wait_until 60 has_begun "$client"
	done
	before=$(moves_done)
	for partition in {0..23}; do
		ctl a migrate "$partition" "n$((partition % 3 + 1))" >>"$WORK/moves" 2>&1 || true # it may be there already
	done
	[ "$(moves_done)" -gt "$before" ] || fail "no partition moved: $(tail -5 "$WORK/moves")"
	wait_until 60 is_safe
	touch "$WORK/killed"
	node_kill a/3
	wait_until 60 has_lost_n3
	stop_clients "$@"
}

has_lost_n3() {
	[ "$(ctl a -o json partitions | fields owner state | sort -u | xargs)" = "n1 owned n2 owned" ] && has_copies a 2
}
