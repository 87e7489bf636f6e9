#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What a node does at the limits of its pools, and what it tells the operator.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"

NODE_DEFAULTS=(--set data.port.kind=socket --set data.address=127.0.0.1/8 --set data.idle=adaptive --set storage.huge_pages=off)

# write_steadily WRITERS SECONDS WRITES
write_steadily() {
	in_net a env LD_LIBRARY_PATH="$BUILD" "$BUILD/tests/integration/steady_writers" 127.0.0.1 "$@" >"$WORK/output" 2>&1 || fail "$(cat "$WORK/output")"
	sed 's/^/# /' "$WORK/output"
	expect_equal "writes that were put off" "$(counter a status_retry)" 0
}

test_steady_writers_share_the_memory_for_replies() {
	net_create a
	node_start a --set node.memory_max=128M
	write_steadily 3000 0 40
	expect_match "reused blocks" "$(counter a replay_evictions)" '^[1-9]'
	expect_match "check" "$(ctl a cluster check --strict)" 'all is well'
	node_stop a
}

# WRITERS_SECONDS=120 makes a long run. WRITERS_LIMIT=none makes it without a limit on memory.
test_a_node_serves_16000_steady_writers() {
	[ "$(ulimit -Hn)" -gt 16100 ] || skip "each writer needs a socket: raise ulimit -Hn"
	net_create a
	node_start a --set node.memory_max="${WRITERS_LIMIT:-256M}"
	write_steadily 16000 "${WRITERS_SECONDS:-5}" 10
	echo "# $(grep VmHWM "/proc/$(node_pid a)/status")"
	node_stop a
}

test_a_node_says_at_its_start_that_fewer_sessions_can_write() {
	net_create a
	node_start a --set node.memory_max=256M --set data.sessions=200000
	logged a 'warning sessions: node.memory_max .* writers_per_worker=[0-9]* data.sessions=200000' || fail "no warning"
	node_stop a
}

# check_says REGEX [ARGUMENT...]: of godwitctl.
check_says() {
	[[ $(ctl a "${@:2}" cluster check 2>&1) =~ $1 ]]
}

# is_told COUNTER [ARGUMENT...]: whether `cluster check` says that n1 has reached that limit.
is_told() {
	check_says "n1 recently reached a limit \([a-z]+, counter $1\)" "${@:2}"
}

# hold PORT COUNT: opens so many connections, and keeps them until release.
hold() {
	ip netns exec "$(net_name a)" python3 -c 'import signal, socket, sys
held = [socket.create_connection(("127.0.0.1", int(sys.argv[1]))) for _ in range(int(sys.argv[2]))]
signal.pause()' "$@" &
	HOLDER=$!
	echo $HOLDER >>"$WORK/pids"
}

release() {
	kill "$HOLDER"
	wait "$HOLDER" || true
	sed -i "/^$HOLDER\$/d" "$WORK/pids"
}

# ask_while_stopped COUNT PID: asks n1 for so many overviews at once while that process stands still, and prints the answers.
ask_while_stopped() {
	in_net a python3 -c 'import http.client, os, signal, sys
clients = [http.client.HTTPConnection("127.0.0.1", 7780, timeout=30) for _ in range(int(sys.argv[1]))]
for client in clients:
    client.connect()
os.kill(int(sys.argv[2]), signal.SIGSTOP)
for client in clients:
    client.request("GET", "/v1/overview")
answers = [client.getresponse().read() for client in clients]
os.kill(int(sys.argv[2]), signal.SIGCONT)
print(answers)' "$@"
}

gathers_overview() {
	[ "$(in_net a curl -s http://127.0.0.1:7780/v1/overview | grep -o '"error": *null' | wc -l)" = 2 ]
}

memcached_answers() {
	[[ $(printf 'version\r\nquit\r\n' | in_net a nc 127.0.0.1 11211) == VERSION* ]]
}

refusals_are_reported() {
	! memcached_answers && logged a/1 'many requests fail or wait'
}

test_full_connections_and_relays_are_advice_at_every_member_and_it_ends() {
	local name names=(memcached_connections_full bus_relays_full http_connections_full)
	net_create a
	socket_node 1 --set cluster.bootstrap=on --set memcached.listen=127.0.0.1:11211 --set tcp.connections=4
	socket_node 2 --set cluster.join=127.0.0.1:7800
	wait_until 20 has_share n2
	wait_until 20 is_well a

	hold 11211 8
	wait_until 5 has_counted a memcached_connections_full 4
	wait_until 20 refusals_are_reported
	release
	wait_until 5 memcached_answers
	wait_until 20 logged a/1 'requests no longer fail or wait'

	ask_while_stopped 200 "$(node_pid a/2)" >"$WORK/answers"
	grep -q 'too many requests are under way' "$WORK/answers" || fail "no request was refused"
	wait_until 10 has_counted a bus_relays_full 1
	wait_until 10 gathers_overview

	prlimit --pid "$(node_pid a/1)" --nofile=200:
	hold 7780 200
	wait_until 5 logged a/1 'admin: .*all file descriptors are in use'
	release
	wait_until 5 has_counted a http_connections_full 1

	for name in "${names[@]}"; do
		wait_until 5 is_told "$name" --admin 127.0.0.2:7780
	done
	wait_until 5 check_says 'reached a limit.*all is well'
	expect_equal "exit code of a strict check" "$(code_of ctl a cluster check --strict)" 0
	wait_until 40 eval '[ "$(verdict a --admin 127.0.0.2:7780)" = "all is well" ]'
}

# leave_writers COUNT: so many clients, each at a loopback address of its own, write once and end without a GOODBYE. It fails if the last
# cannot write. All greet first, and most do not wait for their answer, so that even a busy machine gets the writes done in 30 s.
leave_writers() {
	in_net a env PYTHONPATH="$TOP/tests/integration" python3 -B -c 'import random, socket, sys, wire
def client_at(host):
    client = wire.Client("127.0.0.1", timeout=1)
    client.socket.bind((socket.inet_ntoa(host.to_bytes(4, "big")), 5000))
    return client
sessions = []
for host in random.sample(range(0x7f010000, 0x7fff0000), int(sys.argv[1])):
    client = client_at(host).open()
    client.socket.close()
    sessions.append((host, client.session, client.token))
while sessions:
    host, session, token = sessions.pop()
    client = client_at(host)
    client.session, client.token = session, token
    if len(sessions) % 64:
        client.send(client.request(wire.operation("SET", b"key", b"value")))
    else:
        assert client.do("SET", b"key", b"value").status == "OK"' "$1" >"$WORK/output" 2>&1
}

test_the_sessions_of_clients_that_vanished_serve_new_ones() {
	net_create a
	node_start a --set data.sessions=16
	leave_writers 16 || fail "16 clients cannot write"
	! leave_writers 1 || fail "17 clients have a session"
	wait_until 5 has_counted a drop_session_table_full 1
	wait_until 5 check_says 'refuses new clients: all its sessions are in use'
	wait_until 40 leave_writers 1
}

test_the_replay_windows_of_clients_that_vanished_serve_new_ones() {
	local writers
	net_create a
	node_start a --set node.name=n1 --set node.memory_max=80M --set data.sessions=50000
	writers=$(sed -n 's/.* writers_per_worker=\([0-9]*\) .*/\1/p' "$(node_log a)")
	! leave_writers $((writers + 64)) || fail "more than $writers clients have written"
	wait_until 5 is_told replay_windows_full
	logged a 'warning sessions: too many have written' || fail "the log does not warn"
	wait_until 40 leave_writers 1
}

# The one worker of n1 owns all partitions, and their backups are at 70 workers.
test_a_worker_has_streams_to_all_workers_of_larger_nodes() {
	local n options=(--set cluster.copies=3 --set cluster.auto_rebalance=off --set cluster.handover_ms=0)
	prefer_this_case # A node that starts anew has 5 s to end its 35 workers, however few CPUs they share.
	net_create a
	socket_node 1 "${options[@]}" --set cluster.bootstrap=on --set data.workers=1
	for n in 2 3; do
		socket_node $n "${options[@]}" --set cluster.join=127.0.0.1:7800 --set data.workers=35
	done
	wait_until 60 has_copies a 3
	for n in $(seq 20); do
		wait_until 20 ctl a set "key$n" value >/dev/null
	done
}

# failed_loads: the times of n1's attempts, in milliseconds.
failed_loads() {
	grep 'has no memory for partitions whose newest items' "$(node_log a/1)" | cut -d' ' -f1 | date -f - +%s%3N
}

has_failed_to_load() {
	[ "$(failed_loads | wc -l)" -ge "$1" ]
}

# n2 cannot save the partitions that move to it. So only the file of n1 has them, and n1 comes back with too little memory.
test_a_load_that_finds_no_memory_backs_off() {
	local at waiting both=(--set data.workers=1 --set cluster.auto_rebalance=off)
	local first=("${both[@]}" --set cluster.bootstrap=on --set storage.snapshot="$WORK/n1.snapshot")
	local second=("${both[@]}" --set cluster.join=127.0.0.1:7800 --set storage.snapshot="$WORK/disk/n2.snapshot")
	net_create a
	mkdir "$WORK/disk"
	socket_node 1 "${first[@]}"
	socket_node 2 "${second[@]}"
	wait_until 20 owns a n1 64
	in_net a "$BUILD/godwit-bench" --server 127.0.0.1 --load 40k --value-size 1000 --duration 0 >"$WORK/output" 2>&1 || fail "the items were not stored"
	wait_until 20 sees_states a "n1=alive n2=alive "
	ctl a snapshot save >/dev/null
	cp -r "$WORK/disk" "$WORK/saved"
	rm -r "$WORK/disk"
	ctl a rebalance >/dev/null
	wait_until 20 owns a n2 32
	ctl a snapshot save >/dev/null 2>&1 || true # it fails at n2
	node_kill a/2
	node_kill a/1
	mv "$WORK/saved" "$WORK/disk"
	socket_node 1 "${first[@]}" --set storage.memory=32M
	socket_node 2 "${second[@]}"
	wait_until 30 has_failed_to_load 3
	mapfile -t at < <(failed_loads)
	[ $((at[2] - at[1])) -ge 10000 ] || fail "the second pause took only $((at[2] - at[1])) ms"
	# Which partitions have fitted depends on the order in which n2 gave them back.
	waiting=$(ctl a -o json partitions | fields partition state | awk '$2 != "owned" { last = $1 } END { print last }')
	ctl a partition claim "$waiting" --accept-data-loss >/dev/null
	wait_until 5 logged a/1 'loaded former partitions.* partitions=1$'
	! has_failed_to_load 4 || fail "the claim has waited for the end of the pause"
}

run_tests
