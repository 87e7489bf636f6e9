#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What an operator sees of nodes that run: times, slow requests, hot keys, memory, metrics.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

# load KEYS [ARGUMENT...]: a second of GETs.
load() {
	in_net a "$BUILD/godwit-bench" --server "$SERVER" --load "$1" --keys "$1" --rate 5000 --warmup 0 --duration 1 \
		--late-share 100 --loss-limit 100 --quiet "${@:2}" >"$WORK/bench" 2>&1 || fail "$(cat "$WORK/bench")"
}

# metric NAME-AND-LABELS: its value at node a.
metric() {
	in_net a curl -s -f http://127.0.0.1:7780/metrics | python3 "$TOP/tests/integration/exposition.py" "$1"
}

# slow_is_told TEXT: whether a row of the log of slow requests has it.
slow_is_told() {
	ctl a slow | grep -q -- "$1"
}

# more_gets COUNT: whether node a has executed more by now.
more_gets() {
	[ "$(counter a op_get)" -gt "$1" ]
}

test_keys_and_paths_cannot_steer_a_terminal_or_a_log() {
	net_create a
	node_start a
	ctl a set $'two\nlines\e[2J' value >/dev/null
	expect_equal "largest, through a pipe" "$(ctl a largest)" '       5B  two\x0alines\x1b[2J'
	in_net a curl -s -o /dev/null 'http://127.0.0.1:7780/v1/no"such"'
	wait_until 5 logged a 'refused status=404 path="-" method=GET client=127.0.0.1:[0-9]* user=-$'
}

is_advised_to_grow() {
	ctl a --wide cluster check --strict >"$WORK/output" 2>&1 && grep -q 'all workers of n1 are saturated: add a node' "$WORK/output"
}

# The node may use only one CPU, so another worker would not help. The worker polls, and so uses all of that CPU even without requests.
test_a_saturated_node_is_advised_to_grow_and_passes_the_strict_check() {
	local cpus
	build_target "${BUILD#"$TOP"/}/tests/bench/tcp_load"
	net_create a
	cpus=$(taskset -pc $$ | awk '{ print $NF }')
	taskset -pc "${cpus%%[-,]*}" $BASHPID >/dev/null
	socket_node 1 --set cluster.bootstrap=on --set data.workers=1 --set data.idle=spin --set resp.listen=6379 --set tcp.threads=0
	taskset -pc "$cpus" $BASHPID >/dev/null
	wait_until 10 logged a/1 'resp: clients can connect'
	expect_equal "saturated without requests" "$(metric 'godwit_worker_saturated{worker="0"}')" 0
	ip netns exec "$(net_name a)" "$BUILD/tests/bench/tcp_load" --server 127.0.0.1:6379 --clients 64 --depth 16 \
		--command $'EVAL for\ti=1,4000\tdo\tend\treturn\t1 0' 300 >"$WORK/load.log" 2>&1 &
	echo $! >>"$WORK/pids"
	wait_until 60 is_advised_to_grow
	expect_equal "saturated" "$(metric 'godwit_worker_saturated{worker="0"}')" 1
}

test_times_slow_requests_and_hot_keys() {
	SERVER=$NODE_ADDRESS
	net_create a
	node_start a
	expect_match "an idle node" "$(ctl a latency)" 'no requests; --total'
	load 1
	expect_match "times" "$(ctl a latency)" 'last [0-9]+s.*all +[0-9]+ +[0-9.]+(us|ms).*get +[0-9]+.*set +1 '
	wait_until 5 eval 'ctl a hot | grep -qE " 100.0% +[0-9]+ +godwit +[^ ]+$"'
	expect_equal "requests in the histogram" \
		"$(metric 'godwit_request_duration_seconds_count{operation="get"}')" "$(counter a op_get)"

	expect_match "the worker's load" "$(ctl a top --once)" 'WORKER +BUSY +OPS/S +BURST.godwit/0 +[0-9]+% '
	expect_match "its time" "$(metric 'godwit_worker_busy_seconds_total{worker="0"}')" '[1-9]'

	ctl a slow --limit 200ms --clear >"$WORK/output"
	expect_equal "log" "$(cat "$WORK/output")" "no request took 200ms or longer"
	ip netns exec "$(net_name a)" "$BUILD/godwit-bench" --server "$SERVER" --keys 1 --rate 500 --duration 60 --quiet \
		>"$WORK/bench" 2>&1 & # ended with the case
	echo $! >>"$WORK/pids"
	wait_until 10 more_gets "$(counter a op_get)"
	wait_until 10 eval 'in_net a curl -s http://127.0.0.1:7780/v1/history | grep -qE "latency_p99_ns.: ?[1-9]"'
	hold_worker a
	sleep 0.4
	release_worker
	wait_until 5 slow_is_told ' busy .* get  *k0'
	expect_match "pauses" "$(metric 'godwit_worker_pause_seconds_count')" '^[1-9]'
	[ "$(metric godwit_slow_requests_total)" -ge 1 ] || fail "slow requests are not counted"
	node_stop a
}

test_metrics_are_as_prometheus_wants_them() {
	SERVER=$NODE_ADDRESS
	net_create a
	node_start a
	load 1000 --mix get=3,set=1
	in_net a curl -s -f http://127.0.0.1:7780/metrics >"$WORK/metrics"
	python3 "$TOP/tests/integration/exposition.py" <"$WORK/metrics" || fail "the page is wrong"
	if command -v promtool >/dev/null; then
		promtool check metrics <"$WORK/metrics" >"$WORK/output" 2>&1 || fail "$(cat "$WORK/output")"
	fi
	expect_equal "items" "$(metric 'godwit_items{worker="0"}')" 1000
	expect_equal "a link that is up" "$(metric 'godwit_port_link{state="up"}')" 1
	in_net a ip link set godwit0 down
	expect_equal "a link that is down" "$(metric 'godwit_port_link{state="down"}')$(metric godwit_port_up)" 10
	node_stop a
}

# The node is in no cluster, so that it has a problem to tell.
test_dashboard_alerts_and_runbook_use_names_that_exist() {
	local name files=("$TOP"/scripts/monitoring/{dashboard.json,alerts.yaml} "$TOP/docs/reference/monitoring.md")
	net_create a
	socket_node 1 --set storage.snapshot="$WORK/snapshot" --set resp.listen=6379 --set memcached.listen=11211
	expect_equal "its problem" "$(metric 'godwit_problem{kind="no_cluster"}')" 1
	in_net a curl -s -f http://127.0.0.1:7780/metrics >"$WORK/metrics"
	python3 "$TOP/tests/integration/exposition.py" <"$WORK/metrics" || fail "the page is wrong"
	while read -r name; do
		grep -qw "$name" "$WORK/metrics" || fail "there is no metric $name"
	done < <(grep -oh 'godwit_[a-z_]*' "${files[@]}" | sort -u)
	while read -r name; do
		grep -qF "\"$name\"" "$WORK/metrics" "$TOP"/controlplane/{cluster,health}/*.c || fail "no label has the value $name"
	done < <(grep -ohP '(kind|reason|result|role|status)[=!]~?\\?"\K[a-z_|]+' "${files[@]}" | tr '|' '\n' | sort -u)
	while read -r name; do
		grep -qw "$name" "${files[0]}" || fail "an alert uses $name, and no panel shows it"
	done < <(grep -o 'godwit_[a-z_]*' "${files[1]}")
	expect_equal "panels with a description" "$(grep -c '"description"' "${files[0]}")" "$(grep -c '"gridPos"' "${files[0]}")"
	expect_equal "sections of the runbook" "$(sed -n '/^## Alerts/,/^## /s/^### //p' "$TOP/docs/operations.md")" "$(sed -n 's/.*- alert: //p' "${files[1]}")"
}

# Whether the moves are over: a partition takes memory at both nodes until its source has dropped it.
each_stores_half() {
	[ "$(ctl a memory --partitions | awk '{ count[$2]++ } END { print count["n1"], count["n2"] }')" = "32 32" ]
}

test_one_node_tells_of_all() {
	SERVER=127.0.0.1
	net_create a
	socket_node 1 --set cluster.bootstrap=on
	wait_until $READY_S_MAX logged a/1 'cluster: member '
	load 20000
	socket_node 2 --set cluster.join=127.0.0.1:7800
	wait_until 30 each_stores_half
	ctl a top >"$WORK/top"
	expect_match "top" "$(cat "$WORK/top")" 'godwit: 2 alive.*n1 +alive +[0-9]+ .*n2 +alive +[0-9]+ '
	expect_match "memory" "$(ctl a memory)" 'n1 +.*n2 +.*all '
	expect_equal "items by partition" \
		"$(ctl a memory --partitions | awk 'NR > 1 { sum += $3 } END { print sum }')" 20000
	expect_equal "partitions" "$(ctl a memory --partitions | awk 'NR > 1' | wc -l)" 64
	ctl a slow --limit 3s >/dev/null
	expect_match "the limit at the other node" "$(ctl a --admin 127.0.0.2 -o json slow)" '"limit_us": 3000000'
	expect_match "moves" "$(metric godwit_migrations_out_done_total)" '^[1-9]'
}

# sum_is METRIC NUMBER: over the three nodes of a playground.
sum_is() {
	[ "$(in_net a curl -s http://127.0.0.{1,2,3}:7780/metrics | awk "/^$1[ {]/"' { sum += $2 } END { print sum }')" = "$2" ]
}

test_the_dashboard_counts_each_key_and_each_write_once() {
	net_create a
	start_playground --set storage.memory=32M
	seq -f 'set key:%g value' 100 | in_net a redis-cli >"$WORK/output"
	wait_until 20 sum_is godwit_items 200
	wait_until 20 sum_is "$(grep -oP '"Items", "expr": "sum\(\K\w+' "$TOP/scripts/monitoring/dashboard.json")" 100
	wait_until 20 sum_is godwit_operations_total 100
}

run_tests
