#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes as a container runtime starts them: with equal options from the environment, in a control group, as process 1, and probed.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

# pods_create NODE...: networks with a default route, and the options that all pods share.
pods_create() {
	local node
	cluster_net_create "$@"
	for node in "$@"; do
		ip -n "$(net_name "$node")" route add default via 10.88.0.254
	done
	(umask 077 && echo a-token-for-this-test >"$WORK/token")
	export GODWIT_TOKEN_FILE=$WORK/token GODWITD_ADMIN_TOKEN_FILE=$WORK/token GODWITD_ADMIN_LISTEN='*:7780' \
		GODWITD_NODE_NAME=auto GODWITD_DATA_ADDRESS=auto GODWITD_STORAGE_PARTITIONS=16 \
		GODWITD_CLUSTER_LISTEN='*:7800' GODWITD_CLUSTER_KEY_FILE=$WORK/key GODWITD_CLUSTER_EXPECT=3 \
		GODWITD_CLUSTER_JOIN=10.88.0.1:7800,10.88.0.2:7800,10.88.0.3:7800 GODWITD_CLUSTER_COPIES=2 GODWITD_CLUSTER_PROBE_MS=250
}

# pod_launch NODE [ARGUMENT...]: its host name is $POD_PREFIX and NODE.
pod_launch() {
	printf '#!/bin/sh\nexec unshare --uts sh -c '\''echo %s >/proc/sys/kernel/hostname && exec "$@"'\'' sh "%s" "$@"\n' \
		"${POD_PREFIX:-}$1" "$GODWITD" >"$WORK/pod-$1"
	chmod +x "$WORK/pod-$1"
	GODWITD=$WORK/pod-$1 node_launch "$@"
}

test_equal_options_make_one_cluster() {
	local node
	pods_create a b c
	for node in a b c; do
		pod_launch $node
	done
	wait_until 60 sees_states c "a=alive b=alive c=alive "
	wait_until 30 sees_all_served b
	expect_match "address" "$(cat "$(node_log b)")" 'ready name=b .* address=10.88.0.2 '
	ctl hub --server 10.88.0.2 --clear-data set key value >/dev/null
	expect_equal "value" "$(ctl hub --server 10.88.0.3 --clear-data get key)" value
}

test_an_address_that_cannot_be_chosen_is_explained() {
	cluster_net_create a
	ip -n "$(net_name a)" address add 10.77.0.1/24 dev data
	expect_equal "exit code" "$(GODWITD_DATA_ADDRESS=auto code_of in_net a "$GODWITD" --check-config)" 1
	expect_match "message" "$(cat "$WORK/output")" '^GODWITD_DATA_ADDRESS: data.address: auto cannot choose, because both control and data'
}

test_af_packet_takes_the_address_of_its_interface() {
	cluster_net_create a
	ip -n "$(net_name a)" address add 10.77.0.1/24 dev data
	node_start a --set data.port.kind=af_packet --set data.address=data
	in_net hub "$BUILD/godwit-bench" --server 10.77.0.1 --load 2000 --duration 0 >"$WORK/output" 2>&1 || fail "load"
	expect_equal "items" "$(ctl a count)" 2000
	! logged a ' warning port' || fail "the node warns of its address"
	node_stop a
}

# ---- memory ----

# `ip netns exec` hides the control groups, so the node enters its network by nsenter.
test_a_member_in_a_small_container_survives_tiny_items() {
	local own file=memory.max
	skip_when_sanitized
	own=$(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup)
	GROUP=/sys/fs/cgroup${own:+/memory$own}/godwit-test-$$
	[ -z "$own" ] || file=memory.limit_in_bytes
	mkdir "$GROUP" 2>/dev/null || skip "cannot make a control group"
	trap 'case_clean; rmdir "$GROUP"' EXIT
	echo 256M >"$GROUP/$file" || skip "cannot limit the memory of a control group"
	net_create a
	(echo $BASHPID >"$GROUP/cgroup.procs" && exec nsenter --net="/run/netns/$(net_name a)" "$GODWITD" --set node.memory_max=auto \
		--set data.address=127.0.0.1 --set storage.mode=cache --set storage.huge_pages=off --set memcached.listen=11211 --set resp.listen=6379 \
		--set cluster.listen=127.0.0.1:7800 --set cluster.insecure_bus=on --set cluster.copies=2) >"$(node_log a)" 2>&1 &
	echo $! | tee "$WORK/a.pid" >>"$WORK/pids"
	wait_until $READY_S_MAX node_is_ready a
	expect_match "log" "$(cat "$(node_log a)")" 'limit_mib=243 .* migration_jobs=4'
	sed -n 's/.* ready .*\(memory_mib=[0-9]*\).*/# \1/p' "$(node_log a)"
	ctl a cluster create >/dev/null
	wait_until 30 ctl a health --ready >/dev/null 2>&1
	in_net a "$BUILD/godwit-bench" --server 127.0.0.1 --load 5M --value-size 8 --ops 32 --duration 0 --retries 20 --quiet >"$WORK/output" 2>&1 || fail "load"
	expect_match "metrics" "$(in_net a curl -s http://127.0.0.1:7780/metrics)" 'godwit_evicted_total\{worker="0"\} [1-9].*godwit_cpu_throttled_seconds_total [0-9]'
	node_stop a
}

# ---- probes ----

# probe NODE live|health|ready: the status that a kubelet gets, from another host and without a token.
probe() {
	in_net hub curl -s -m 10 -o /dev/null -w '%{http_code}' "http://$(control_address "$1"):7780/v1/$2"
}

# probes_say NODE "LIVE HEALTH READY"
probes_say() {
	[ "$(probe "$1" live) $(probe "$1" health) $(probe "$1" ready)" = "$2" ]
}

pods_are_ready() {
	local node
	for node in "$@"; do
		[ "$(probe "$node" ready)" = 200 ] || return 1
	done
}

# expect_share NODE: it owns a third of 16 partitions, and each partition has a backup.
expect_share() {
	expect_match "share and missing copies of $1" "$(ctl "$1" -o json partitions | python3 -c 'import json, sys
rows = json.load(sys.stdin)["partitions"]
print(sum(row["owner"] == sys.argv[1] for row in rows), sum(not row["backups"] for row in rows))' "${POD_PREFIX:-}$1")" '^[56] 0$'
}

test_readiness_paces_a_rolling_restart() {
	local node POD_PREFIX
	POD_PREFIX=$(printf 'n%061d' 0) # names of 63 characters
	pods_create a b c d
	pod_launch a
	wait_until $READY_S_MAX probes_say a "200 503 503"
	! logged a 'admin: refused' || fail "a probe is logged as a refusal"
	pod_launch b
	pod_launch c
	wait_until 60 pods_are_ready a b c
	for node in a b; do
		node_stop $node
		pods_are_ready c || fail "c is not ready while $node is away"
		pod_launch $node
		wait_until 60 pods_are_ready $node
		expect_share $node
	done
	pod_launch d --set cluster.weight=0
	wait_until 60 pods_are_ready d
	node_kill c
	wait_until 60 eval '[[ $(states_at a) == *c=dead* ]]'
	wait_until 30 pods_are_ready a b d
}

test_a_node_becomes_ready_while_another_stays_away() {
	local node
	pods_create a b c
	for node in a b c; do
		pod_launch $node
	done
	wait_until 60 pods_are_ready a b c
	node_stop c
	node_stop b
	pod_launch b
	wait_until 60 pods_are_ready a b
}

test_nodes_without_a_share_become_ready() {
	local node
	pods_create a b c
	export GODWITD_CLUSTER_AUTO_REBALANCE=off
	for node in a b c; do
		pod_launch $node
	done
	wait_until 60 pods_are_ready a b c
	expect_match "owners" "$(ctl a -o json partitions | fields owner | sort -u | xargs)" '^[abc]$'
}

test_more_nodes_than_partitions_become_ready() {
	local node
	pods_create a b c
	for node in a b c; do
		pod_launch $node --set storage.partitions=1
	done
	wait_until 60 pods_are_ready a b c
}

test_a_node_that_lacks_most_partitions_is_not_healthy() {
	local node
	pods_create a b c
	export GODWITD_CLUSTER_COPIES=1 GODWITD_CLUSTER_HANDOVER_MS=0
	for node in a b c; do
		pod_launch $node --set storage.snapshot="$WORK/$node.snapshot"
	done
	wait_until 60 pods_are_ready a b c
	node_stop c
	node_stop b
	wait_until 30 probes_say a "200 503 200"
}

# A key that comes through a FIFO holds the start up, and a folder that is gone the last save.
test_a_node_is_live_while_it_is_busy_with_its_snapshot() {
	local secure=(--admin https://127.0.0.1:7781 --ca-file "$WORK/ca.pem") options
	pods_create a
	mkdir "$WORK/disk"
	ctl a secure init "$WORK" 127.0.0.1 >"$WORK/output"
	options=(--set storage.snapshot="$WORK/disk/snapshot" --set cluster.expect=1 --set cluster.join=10.88.0.1:7800 --set cluster.copies=1
		--set users.file="$WORK/users" --set admin.tls_listen='*:7781' --set tls.certificate_file="$WORK/node.pem" --set tls.key_file="$WORK/node.key")
	pod_launch a "${options[@]}"
	wait_until 60 pods_are_ready a
	expect_equal "by HTTPS" "$(GODWIT_TOKEN_FILE=/none ctl a "${secure[@]}" health --ready)" ready
	node_stop a
	mkfifo "$WORK/slow"
	pod_launch a "${options[@]}" --set cluster.key_file="$WORK/slow"
	wait_until $READY_S_MAX probes_say a "200 503 503"
	expect_equal "by HTTPS" "$(ctl a "${secure[@]}" health --live)" live
	expect_equal "exit code of health" "$(code_of ctl a health)" 1
	expect_equal "exit code of status" "$(code_of ctl a status)" 3
	cat "$WORK/key" >"$WORK/slow"
	wait_until 60 pods_are_ready a
	rm -r "$WORK/disk"
	node_signal a TERM
	wait_until 30 logged a 'waits with its exit'
	probes_say a "200 503 503" || fail "the probes of a node that saves"
	! logged a 'admin: refused' || fail "a probe is logged as a refusal"
}

# ---- process 1 ----

# Before it has a log, the node waits for the FIFO that is its configuration.
test_signals_end_process_1() {
	local signal code pid
	net_create a
	mkfifo "$WORK/never"
	ulimit -c 0
	printf '#!/bin/sh\nexec env --default-signal unshare --pid --fork --kill-child "%s" "$@"\n' "$GODWITD" >"$WORK/init"
	chmod +x "$WORK/init"
	for signal in QUIT:131 ABRT:134 early:143; do
		code=${signal#*:}
		if [ "$signal" = early:143 ]; then
			GODWITD=$WORK/init node_launch a --config "$WORK/never"
			exec 7>"$WORK/never"
		else
			GODWITD=$WORK/init node_start a --set data.port.kind=socket
		fi
		pid=$(pgrep -P "$(node_pid a)")
		kill -n $((code - 128)) "$pid"
		node_end a
		expect_equal "exit code after ${signal%:*}" "$NODE_CODE" "$code"
	done
}

run_tests
