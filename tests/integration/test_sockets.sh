#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes of ordinary users: no interface of their own, no rights, UDP sockets of this host.
#
#	+-- one network, loopback alone ------------------------------+
#	|  clients 127.0.0.1    nodes 127.0.0.1, 127.0.0.2, 127.0.0.3 |
#	+-------------------------------------------------------------+
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

# godwitd as nobody, who cannot read a checkout in root's folder.
as_nobody() {
	chmod 755 "$WORK"
	[ -e "$WORK/godwitd" ] || install "$GODWITD" "$WORK/godwitd"
	cat >"$WORK/as_nobody" <<-EOF
		#!/bin/sh
		exec setpriv --reuid=nobody --regid=nogroup --clear-groups "$WORK/godwitd" "\$@"
	EOF
	chmod 755 "$WORK/as_nobody"
	GODWITD=$WORK/as_nobody
}

test_without_a_configuration_an_ordinary_user_gets_a_node() {
	net_create a
	as_nobody
	node_start a
	expect_match "log" "$(cat "$(node_log a)")" 'uses UDP sockets of this host, .* reason="cannot create a tap interface'
	ctl a set greeting hello >"$WORK/output"
	expect_equal "value" "$(ctl a get greeting)" hello
	in_net a "$BUILD/godwit-bench" --load 20k --keys 20k --workload a --duration 1 --verify >"$WORK/bench" 2>&1 ||
		fail "$(cat "$WORK/bench")"
	expect_match "bench" "$(cat "$WORK/bench")" '0 wrong, 0 stale, 0 missing'
	node_stop a
}

# Each step takes the advice of the message before it.
test_the_hints_lead_to_a_second_node() {
	local address
	net_create a
	as_nobody
	node_start a
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" "${NODE_DEFAULTS[@]}" --set admin.listen=127.0.0.1:7781)" 1
	address=$(grep -o 'data.address=[0-9./]*' "$WORK/output" | tail -n 1)
	node_start a/second --set admin.listen=127.0.0.1:7781 --set "$address"
	expect_match "port" "$(ctl a --admin 127.0.0.1:7781 status)" '127.0.0.2 UDP 7700, port socket'
}

# The kernel counts each connection that a closed port has refused.
has_tried_the_admin_address() {
	[ "$(in_net a nstat -asz TcpAttemptFails | awk '/^Tcp/ { print $2 }')" -gt 0 ]
}

test_a_command_waits_for_a_node_that_has_no_socket_yet() {
	net_create a
	as_nobody
	ctl a --timeout 60s set greeting hello >"$WORK/output" 2>&1 &
	local command=$!
	wait_until 10 has_tried_the_admin_address
	node_start a
	wait $command || fail "the node was not found"
}

test_what_was_configured_is_not_replaced_by_sockets() {
	net_create a
	as_nobody
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" "${NODE_DEFAULTS[@]}" --set data.address=10.78.0.2/24)" 1
	expect_match "message" "$(cat "$WORK/output")" 'cannot create a tap interface.*data.port.kind=socket'
}

test_three_nodes_on_one_host_share_the_keys_while_clients_write() {
	net_create a
	as_nobody
	socket_node 1 --set cluster.bootstrap=on
	in_net a "$BUILD/godwit-bench" --server 127.0.0.1 --load 20k --keys 20k --workload a --rate 2000 --duration 8 \
		--verify >"$WORK/bench" 2>&1 &
	local bench=$!
	socket_node 2 --set cluster.join=127.0.0.1:7800
	socket_node 3 --set cluster.join=127.0.0.1:7800
	wait $bench || true # it may send late on a busy machine; what counts is what it read
	expect_match "bench" "$(cat "$WORK/bench")" '0 wrong, 0 stale, 0 missing'
	wait_until 20 has_share n3
	# one node passes on what others own
	ctl a -s 127.0.0.3 set greeting hello >"$WORK/output"
	expect_equal "value" "$(ctl a -s 127.0.0.2 get greeting)" hello
}

run_tests
