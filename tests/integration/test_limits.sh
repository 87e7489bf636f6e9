#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# One node on loopback, where its buffers, threads and limits meet.
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

# lone_node [ARGUMENT...]
lone_node() {
	socket_node 1 --set cluster.bootstrap=on --set data.workers=1 --set memcached.listen=127.0.0.1:11211 "$@"
	wait_until 10 logged a/1 'memcached: clients can connect'
}

# client CASE: of limits_client.py.
client() {
	in_net a env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" \
		/usr/bin/python3 -B "$TOP/tests/integration/limits_client.py" "$1" >"$WORK/client" 2>&1 || fail "$(cat "$WORK/client")"
}

test_a_memcached_thread_answers_a_get_of_thousands_of_keys() {
	net_create a
	lone_node --set tcp.threads=1
	client sparse_get
}

test_a_memcached_thread_reads_no_flushed_value() {
	net_create a
	lone_node --set tcp.threads=1
	client get_after_flush
}

test_an_idle_node_puts_off_no_part_of_a_large_value() {
	! nm -D "$BUILD/libgodwit.so" | grep -q __asan || skip "Python cannot load a library with a sanitizer"
	net_create a
	lone_node
	client large_writes
	expect_equal "answers RETRY" "$(counter a status_retry | sed 's/^0$//')" ""
}

test_four_workers_start_with_the_mtu_of_loopback() {
	net_create a
	lone_node --set data.workers=4
	client sparse_get
}

test_children_of_a_fork_in_c_have_sessions_of_their_own() {
	! nm -D "$BUILD/libgodwit.so" | grep -q __asan || skip "Python cannot load a library with a sanitizer"
	net_create a
	lone_node
	client fork_in_c
}

run_tests
