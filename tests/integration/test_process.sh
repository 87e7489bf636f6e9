#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The process among others: signals that anybody may send, and people and files that do not answer.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"

# serves NODE: whether the node still has what was stored, and its control thread answers.
serves() {
	[ "$(ctl "$1" get k)" = v ] && ctl "$1" status >/dev/null
}

test_no_signal_but_those_meant_for_it_ends_a_node() {
	local signal
	net_create a
	node_start a
	ctl a set k v >/dev/null
	for signal in HUP USR1 USR2 PIPE ALRM STKFLT CHLD CONT TSTP TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR $(seq 34 64); do
		node_signal a "$signal"
	done
	serves a || fail "the node does not serve any more"
	expect_match "log" "$(cat "$(node_log a)")" 'info secrets: SIGHUP: reading keys and token again'
	node_stop a
}

test_secrets_are_read_again_on_request() {
	local token=first-token-0123456789
	net_create a
	echo "$token" >"$WORK/token"
	node_start a --set "admin.token_file=$WORK/token"
	echo '# the second one' >"$WORK/token"
	expect_match "warning" "$(cat "$(node_log a)")" "warning admin: every user of this host can read the token: .*chmod o= '$WORK/token'"
	node_signal a HUP
	wait_until 5 logged a 'cannot use a file'
	expect_equal "exit code" "$(code_of ctl a --token-file <(echo $token) status)" 0
	echo second-token-0123456789 >>"$WORK/token"
	node_signal a HUP
	wait_until 5 eval '[ "$(code_of ctl a --token-file "$WORK/token" status)" = 0 ]'
	expect_equal "exit code with the old token" "$(code_of ctl a --token-file <(echo $token) status)" 5
	node_stop a
}

# A node whose log goes into a pipe that is full and that nobody reads. Repeated lines are limited, except on level debug, where a new
# cluster with copies logs a line for each partition. Those are twice as many as can wait.
test_a_log_that_nobody_reads_holds_up_nothing() {
	net_create a
	mkfifo "$WORK/pipe"
	exec 7<>"$WORK/pipe"
	ip netns exec "$(net_name a)" "$GODWITD" "${NODE_DEFAULTS[@]}" --set log.level=debug --set storage.partitions=512 \
		--set cluster.listen=127.0.0.1:7800 --set cluster.insecure_bus=on --set cluster.copies=2 2>"$WORK/pipe" 7>&- &
	echo $! >"$WORK/a.pid"
	echo $! >>"$WORK/pids"
	wait_until $READY_S_MAX eval '[ "$(counter a log_lines_lost 2>/dev/null)" = 0 ]'
	python3 -c 'import os, sys
pipe = os.open(sys.argv[1], os.O_WRONLY | os.O_NONBLOCK)
for size in 4096, 64, 1:
    try:
        while True: os.write(pipe, b"x" * size)
    except BlockingIOError: pass' "$WORK/pipe"
	ctl a cluster create >/dev/null
	wait_until 10 eval 'ctl a set k v >/dev/null 2>&1'
	wait_until 10 eval '[ "$(counter a log_lines_lost)" -gt 0 ]'
	serves a || fail "the node does not serve any more"
	cat <"$WORK/pipe" >"$WORK/read" 7>&- &
	echo $! >>"$WORK/pids"
	wait_until 10 grep -qsE 'warning log: log lines were lost: .* lost_since_start=[0-9]+' "$WORK/read"
	node_stop a
	exec 7>&-
}

test_secrets_that_do_not_come_stop_no_node() {
	local key
	net_create a
	key=$("$GODWITCTL" cluster key)
	mkfifo "$WORK/key"
	echo "$key" >"$WORK/key" &
	node_start a --set cluster.listen=127.0.0.1:7800 --set "cluster.key_file=$WORK/key" --set cluster.bootstrap=on
	wait_until 10 eval 'ctl a set k v >/dev/null 2>&1'
	expect_equal "exit code" "$(code_of ctl a cluster reload-keys)" 1
	serves a || fail "the node does not serve any more"
	node_stop a
}

# Containers start in any order: the name of a member may be unknown when a node starts, and have several addresses.
test_members_are_found_by_names_that_come_later() {
	local common=(--set cluster.insecure_bus=on)
	net_create a
	echo '127.0.0.1 localhost' >"$WORK/hosts"
	printf '#!/bin/sh\nmount --bind %s /etc/hosts && exec %s "$@"\n' "$WORK/hosts" "$GODWITD" >"$WORK/named"
	chmod +x "$WORK/named"
	GODWITD=$WORK/named
	node_start a/1 "${common[@]}" --set node.name=one --set cluster.listen=127.0.0.1:7801 --set admin.listen=127.0.0.1:7781 \
		--set data.port.device=godwit1 --set data.address=10.77.1.2/24 --set cluster.bootstrap=on
	node_start a/2 "${common[@]}" --set node.name=two --set cluster.listen=127.0.0.1:7802 --set admin.listen=127.0.0.1:7782 \
		--set data.port.device=godwit2 --set data.address=10.77.2.2/24 --set cluster.join=members.kv:7801
	wait_until 10 logged a/2 'cannot resolve a name in cluster.join'
	printf '127.0.0.9 members.kv\n127.0.0.1 members.kv\n' >>"$WORK/hosts"
	wait_until 20 logged a/2 'cluster: member'
	node_stop a/2
	node_stop a/1
}

test_too_few_files_are_told() {
	net_create a
	expect_equal "exit code" "$(ulimit -n 16; code_of in_net a "$GODWITD" "${NODE_DEFAULTS[@]}")" 1
	expect_match "message" "$(cat "$WORK/output")" 'may open only 16 files.*ulimit -n'
}

run_tests
