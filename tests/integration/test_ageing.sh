#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A node under node.memory_max is as good after floods, deletes and drifting items as at its start. AGEING_MIB sets that limit.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/resp_lib.sh
. "$(dirname "$0")/resp_lib.sh"

# age WORKERS store|cache|busy [ARGUMENT...]
age() {
	# shellcheck disable=SC2034 # node_launch reads it
	local NODE_DEFAULTS=() limit=${AGEING_MIB:-$((160 + 45 * $1))}
	net_create a
	lone_node --set node.memory_max="${limit}M" --set data.workers="$1" --set storage.slots=on "${@:3}"
	in_net a python3 -B "$TOP/tests/integration/ageing.py" "$(sed -n 's/.* ready .*memory_mib=\([0-9]*\).*/\1/p' "$(node_log a/1)")" "$2"
	# A sanitizer takes memory of its own.
	[ "$TIME_FACTOR" != 1 ] ||
		expect_at_most "most resident MiB" "$(awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$(node_pid a/1)/status")" "$limit"
}

test_a_store_with_one_worker() {
	age 1 store
}

test_a_store_with_four_workers() {
	age 4 store
}

# A cache measures its resident memory, and a sanitizer's would make it close the client's connection.
test_a_cache_with_one_worker() {
	skip_when_sanitized
	age 1 cache --set storage.mode=cache
}

test_a_cache_with_four_workers() {
	skip_when_sanitized
	age 4 cache --set storage.mode=cache
}

test_a_busy_worker_frees_expired_items() {
	age 1 busy
}

# has_keepalive PORT: ss shows the time until the first one, as in timer:(keepalive,3min19sec,0).
has_keepalive() {
	in_net a ss -Hnto state established "sport = :$1" | grep -qE 'keepalive,([1-3]min|[0-9.]+(sec|ms))'
}

test_idle_connections_get_keepalives_at_every_port() {
	local port
	net_create a
	resp_node 1
	for port in 6379 11211 7780 7800; do
		ip netns exec "$(net_name a)" bash -c "exec 3<>/dev/tcp/127.0.0.1/$port; exec cat <&3" >/dev/null &
		echo $! >>"$WORK/pids"
		wait_until 4 has_keepalive $port
	done
}

run_tests
