#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# godwitctl playground, run by an ordinary user in a network with loopback alone.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
USER_WORDS=(setpriv --reuid=nobody --regid=nogroup --clear-groups)

# The programs in a folder with an awkward name, which nobody can read.
prepare() {
	net_create a
	chmod 1777 "$WORK"
	BIN="$WORK/it's here"
	mkdir "$BIN"
	mkdir -m 1777 "$WORK/tmp"
	install "$GODWITD" "$GODWITCTL" "$BUILD/godwit-bench" "$BIN"
	export TMPDIR=$WORK/tmp
}

user() {
	in_net a "${USER_WORDS[@]}" "$@"
}

play() {
	user "$BIN/godwitctl" --timeout 10s "$@"
}

# launch NAME [ARGUMENT...]: a playground, which the functions for nodes know by that name.
launch() {
	: >"$(node_log "$1")"
	ip netns exec "$(net_name a)" "${USER_WORDS[@]}" "$BIN/godwitctl" playground "${@:2}" >"$(node_log "$1")" 2>&1 &
	echo $! >"$WORK/$1.pid"
	echo $! >>"$WORK/pids"
}

is_ready() {
	logged "$1" 'The playground is ready' && return 0
	! node_is_gone "$1" || fail "playground $1 has ended"
	return 1
}

start() {
	launch "$@"
	wait_until 30 is_ready "$1"
	! logged "$1" 'not every node' || fail "playground $1 has not settled"
}

is_all_gone() {
	[ -z "$(ip netns pids "$(net_name a)")$(ls -A "$WORK/tmp")" ]
}

# finish NAME SIGNAL
finish() {
	node_signal "$1" "$2"
	node_end "$1"
	expect_equal "exit code" "$NODE_CODE" 0
}

# listen tcp|udp ADDRESS PORT: another program has that port. Like nc, it would share a UDP port.
listen() {
	ip netns exec "$(net_name a)" python3 -c 'import signal, socket, sys
s = socket.socket(type=socket.SOCK_STREAM if sys.argv[1] == "tcp" else socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, sys.argv[1] == "udp")
s.bind((sys.argv[2], int(sys.argv[3])))
print("bound", flush=True)
signal.pause()' "$@" >"$WORK/bound.$3" &
	echo $! >>"$WORK/pids"
	wait_until 10 test -s "$WORK/bound.$3"
}

# has_copies N/N: all partitions.
has_copies() {
	[ "$(play partitions | grep -c " $1 ")" = 64 ]
}

# is_without NODE: no partition has a copy there.
is_without() {
	has_copies 2/2 && ! play partitions | grep -qw "$1"
}

memcached_version() {
	printf 'version\r\nquit\r\n' | in_net a nc "$1" "$2"
}

test_its_hints_work_and_nothing_is_left() {
	prepare
	start one
	expect_equal "check" "$(verdict a)" "all is well"
	has_copies 2/2 || fail "copies are missing"
	expect_match "page" "$(in_net a curl -s -H "Accept: text/html" "$(awk '$1 == "b" { print $2 }' "$(node_log one)")")" '<title>Godwit'
	expect_match "memcached" "$(memcached_version 127.0.0.3 11211)" '^VERSION'
	expect_equal "Redis' port" "$(in_net a redis-cli -u "$(grep -o 'redis://.*' "$(node_log one)")" ping)" PONG
	expect_match "MSET" "$(in_net a redis-cli mset a 1 b 2)" '^CROSSSLOT'
	expect_at_most "width" "$(grep -v "$WORK" "$(node_log one)" | wc -L)" 80
	# All but the last, which tells of the killed node.
	sed -n 's/^    //p' "$(node_log one)" | sed -e '$d' -e 's/--load 100k/--load 1k/' -e 's/playground move/& --rounds 1/' >"$WORK/commands"
	# shellcheck disable=SC2016 # the inner shell expands it
	echo 'kill -0 $! && kill $! && wait' >>"$WORK/commands"
	user bash -eux "$WORK/commands" >"$WORK/hints.log" 2>&1 || fail "a hint fails"
	expect_match "news" "$(cat "$(node_log one)")" \
		'node d has joined.*node c has ended with exit code 0.node c has joined.*node c was killed by signal 9'
	expect_equal "value" "$(play get greeting)" hello
	finish one INT
	is_all_gone || fail "left behind: $(ls -A "$WORK/tmp")"
}

test_commands_find_it_without_its_first_node() {
	build_target examples
	prepare
	start one
	expect_match "example" "$(in_net a env LD_LIBRARY_PATH="$BUILD/stage/usr/local/lib" "$BUILD/examples/hello")" 'user:7 is Ada'
	ip netns exec "$(net_name a)" "${USER_WORDS[@]}" python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' "$BIN/godwitctl" top \
		</dev/null >"$WORK/top" &
	echo $! >>"$WORK/pids"
	wait_until 10 grep -qs '3 alive' "$WORK/top"
	expect_equal "kill" "$(play playground kill a)" "node a was killed by signal 9"
	wait_until 10 grep -q 'took over 22 partitions from a' "$WORK/top"
	expect_equal "value" "$(play get user:7)" "Ada Lovelace"
	expect_match "node" "$(play status)" '^node +b,'
	wait_until 30 is_without a
	expect_match "load" "$(user "$BIN/godwit-bench" --load 1k --duration 0 2>&1)" 'loaded 1000 keys'
	expect_equal "a second kill" "$(code_of play playground kill a)" 1
	expect_match "hint" "$(cat "$WORK/output")" 'godwitctl playground add a starts it'
	expect_equal "a node that runs" "$(code_of play playground add b)" 1
	expect_equal "another user's command" "$(code_of ctl a playground kill b)" 3
	expect_match "back" "$(play playground add a)" '^node a has joined'
	wait_until 30 play cluster check >/dev/null
	expect_equal "value" "$(play get user:7)" "Ada Lovelace"
}

# expect_table COMMAND...: each of its tables fits a terminal, and awk can cut it.
expect_table() {
	play "$@" >"$WORK/output"
	expect_at_most "width of $*" "$(wc -L <"$WORK/output")" 80
	awk '/^ *[A-Z][-A-Z]+  / { fields = NF; is_text = $NF ~ /^(NOTE|ENDED|KEY|FILE)$/; tables++ } NF == 0 { fields = 0 }
		fields && NF != fields && !(is_text && NF > fields) { exit 1 } END { if (!tables) exit 1 }' "$WORK/output" || fail "columns of $*"
}

says() { # says PATTERN COMMAND...
	play "${@:2}" | grep -E -- "$1" >/dev/null
}

test_after_a_kill_the_terminal_tells_the_truth() {
	local command
	prepare
	start one --set migration.rate=64K --set migration.jobs=1
	play slow --limit 1us >/dev/null
	user "$BIN/godwit-bench" --load 20k --value-size 1000 --duration 0 --follow-map --quiet >"$WORK/load.log" 2>&1
	expect_match "before" "$(play top)" ' 20.0K items, '
	play playground kill c >/dev/null
	expect_match "at once" "$(play top)" ' 20.0K items, '
	wait_until 30 says '^c +dead +[0-9.:]+ +0( +-){5}$' nodes
	wait_until 10 says ' took over 21 partitions from c$' top
	wait_until 10 says 'new replica' migrations
	expect_match "after" "$(play top)" ' 20.0K items, .*fewer than 2 copies: [0-9]+ partitions.*c +dead +0( +-){8}'
	for command in nodes top partitions migrations memory "memory --partitions" "latency --total" slow "snapshot status"; do
		# shellcheck disable=SC2086 # its words
		expect_table $command
	done
}

test_a_skewed_load_is_levelled() {
	prepare
	start one
	play playground skew b >"$WORK/output" 2>&1 || fail "skew"
	expect_match "shares" "$(cat "$WORK/output")" ' b [67][0-9]%.* b [234][0-9]%.*The load is level. [0-9]+ operations, and every value was right'
}

# skew: in the background, until node a is seen to be busy. The functions for nodes know it by that name.
skew() {
	launch skew skew a
	wait_until 30 logged skew ' a [67][0-9]%'
}

test_a_skewed_load_is_levelled_on_request() {
	prepare
	start one --set cluster.balance=count
	skew
	wait_until 30 says ' [1-9][0-9]+ +[0-9.]+(Ki)?B$' partitions --of a
	wait_until 30 says 'changes places with its replica' rebalance --by load --dry-run
	expect_table rebalance --by load
	expect_match "rebalance" "$(cat "$WORK/output")" 'worker 0 of a has .*rebalanced: [0-9]+ partitions have moved'
	wait_until 30 logged skew ' a [234][0-9]%'
}

test_a_skewed_load_ends_on_a_signal_or_a_wrong_value() {
	prepare
	start one --nodes 2 --set cluster.balance=count
	refused 1 'node c must own some partitions' skew c
	GODWIT_SERVER=127.0.0.1:9 skew
	node_signal skew TERM
	node_end skew
	logged skew '^[0-9]* operations, and every value was right' || fail "no last line"
	skew
	printf 'flush_all\r\nquit\r\n' | in_net a nc 127.0.0.1 11211 >/dev/null
	node_end skew
	expect_equal "exit code" "$NODE_CODE" 5
	logged skew 'does not have the value that was written last' || fail "no reason"
}

# moves_fast: partition 63, which has 2 MiB, goes to a node without a copy in less than half of the 8 s that the limit would allow.
moves_fast() {
	local node
	node=$(play -o json partitions | python3 -c 'import json, sys
entry = json.load(sys.stdin)["partitions"][63]
print(min(set("abc") - {entry["owner"], *entry["backups"]}))')
	play -o json migrate 63 "$node" | python3 -c 'import json, sys
move = json.load(sys.stdin)
sys.exit(move["bytes"] < 1500000 or move["took_ms"] > 4000)'
}

test_slow_moves_leave_no_limit_behind() {
	prepare
	start one --nodes 2 --set cluster.balance=count
	refused 1 'playground add starts another node' move
	play playground add >/dev/null
	wait_until 30 says '^c +alive +[0-9.:]+ +21 ' nodes
	user "$BIN/godwit-bench" --load 32k --value-size 4000 --duration 0 --follow-map --quiet >"$WORK/load.log" 2>&1
	launch move move
	wait_until 60 says ' 2[0-9]{2}(\.[0-9])? ?KiB/s' migrations
	node_kill move
	wait_until 30 says '"jobs": \[\]' -o json migrations
	wait_until 30 moves_fast
}

test_two_at_once_are_two_clusters() {
	local first=one second=two
	prepare
	launch one --nodes 1
	launch two --nodes 1
	wait_until 30 is_ready one
	wait_until 30 is_ready two
	logged two 'export GODWIT_SERVER' || { first=two second=one; }
	play set whose first >/dev/null
	(
		eval "$(grep 'export GODWIT_SERVER' "$(node_log $second)")"
		expect_equal "the other's key" "$(code_of play get whose)" 1
		expect_match "its new node" "$(play playground add)" 'node b has joined: http://127.0.1.2:7780/'
	)
	! logged $first 'node b' || fail "the first playground has got the node"
	finish $second TERM
	expect_equal "value" "$(play get whose)" first
	finish $first HUP
	is_all_gone || fail "left behind: $(ls -A "$WORK/tmp")"
}

test_a_secure_playground_needs_tls_and_a_user() {
	prepare
	start one --secure --nodes 2 --copies 1
	expect_equal "in clear" "$(code_of play nodes)" 3
	eval "$(grep -E '^    (files=|export (GODWIT|REDISCLI))' "$(node_log one)")"
	expect_equal "without a secret" "$(GODWIT_TOKEN_FILE='' code_of play nodes)" 5
	expect_equal "its command" "$(user bash -c "$(grep '^    redis-cli' "$(node_log one)")")" PONG
	expect_equal "open ports" "$(play cluster check --wide | grep -o '[ab]: .* is open' | sort | xargs)" ""
	play set greeting hello >/dev/null
	expect_equal "an item" "$(play get greeting)" hello
	expect_match "moves" "$(play playground move --rounds 1)" '2 partitions moved'
	expect_equal "an item without a login" "$(GODWIT_TOKEN_FILE='' code_of play --timeout 500ms get greeting)" 5
	finish one TERM
}

test_cluster_clients_get_a_port_on_request() {
	prepare
	start one --nodes 1
	expect_match "without the option" "$(play -o json cluster status)" '"slots": false'
	finish one TERM
	listen tcp 0.0.0.0 7379
	start two --slots --secure --nodes 2 --copies 1
	eval "$(grep -E '^    (files=|export (GODWIT|REDISCLI))' "$(node_log two)")"
	expect_match "status" "$(play -o json status)" '"resp_cluster_tls": "127.0.0.1:7380"'
	expect_equal "its command" "$(user bash -c "$(grep '^    redis-cli -c' "$(node_log two)")")" 1
	expect_match "the other node" "$(user redis-cli --tls --cacert "$GODWIT_CA_FILE" -p 7380 cluster nodes)" ' 127.0.0.2:7380@'
	expect_at_most "width" "$(grep -v "$WORK" "$(node_log two)" | wc -L)" 80
}

test_its_loads_find_their_partitions_by_slots() {
	prepare
	start one --slots --set cluster.balance=count
	expect_equal "its command" "$(user bash -c "$(grep '^    redis-cli -c' "$(node_log one)")")" 1
	skew
	node_kill skew
	expect_match "moves" "$(play playground move --rounds 1)" '3 partitions moved'
	wait_until 20 says ' 2\.[0-9]MiB' memory --partitions
}

test_ports_in_use_are_avoided() {
	prepare
	listen tcp 0.0.0.0 11211
	listen udp 0.0.0.0 7800
	start one --nodes 2 --copies 1
	expect_match "memcached" "$(memcached_version 127.0.0.2 11212)" '^VERSION'
	expect_match "bus" "$(play cluster status)" 'bus 127.0.0.1:7801'
	finish one INT

	node_start a/real
	ctl a set whose real >/dev/null
	start two --nodes 1
	logged two 'export GODWIT_SERVER=127.0.1.1:7700 GODWIT_ADMIN=127.0.1.1:7780' || fail "no way to the playground"
	expect_equal "without options" "$(play get whose)" real
	expect_match "without options" "$(play status)" '^node +godwit,'
}

# width_on_terminal COMMAND...: of its longest line there.
width_on_terminal() {
	user python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' sh -c 'stty cols 60; "$@"' sh "$BIN/godwitctl" "$@" </dev/null | tr -d '\r' |
		sed '/^$/,$d' | wc -L
}

test_two_nodes_beside_a_taken_data_port_tell_the_truth() {
	local command
	prepare
	listen udp 127.0.0.1 7700
	start one --nodes 2
	logged one 'kill b .*needs a third node' || fail "it promises a failover"
	eval "$(grep 'export GODWIT_SERVER=127.0.1.1:7700' "$(node_log one)")"
	play set greeting hello >/dev/null
	for command in status "cluster status" "cluster check"; do
		# shellcheck disable=SC2086 # its words
		expect_match "width of $command" "$(width_on_terminal $command)" '^(5[0-9]|60)$'
	done
	play playground kill a >/dev/null
	play playground kill b >/dev/null
	expect_match "alone" "$(play playground add)" '^node c began a new, empty cluster'
}

test_a_node_without_the_usual_admin_port_keeps_its_commands() {
	prepare
	node_start a/real --set admin.listen=off
	ctl a set whose real >/dev/null
	start one --nodes 1
	logged one 'export GODWIT_SERVER=127.0.1.1:7700' || fail "no way to the playground"
	expect_at_most "width" "$(grep -v "$WORK" "$(node_log one)" | wc -L)" 80
	expect_equal "without options" "$(play get whose)" real
}

test_a_variable_names_its_node_beside_a_playground() {
	local variable
	prepare
	node_start a/real --set data.port.kind=socket --set data.address=127.0.5.1 --set admin.listen=127.0.5.1:7780
	ctl a --server 127.0.5.1 set whose real >/dev/null
	GODWIT_SERVER=127.0.5.1 start one --nodes 1
	for variable in GODWIT_SERVER GODWIT_ADMIN; do
		export "$variable=127.0.5.1"
		expect_equal "the item by $variable" "$(play get whose)" real
		expect_match "the node by $variable" "$(play status)" '127.0.5.1 UDP'
		expect_equal "a change of the playground with $variable" "$(code_of play playground kill a)" 3
		unset "$variable"
	done
	expect_equal "the item in the playground" "$(code_of play get whose)" 1
}

# callers: connections that wait for the playground to accept them.
callers() {
	in_net a ss -Hxl | awk '/@godwit-playground-0/ { print $3 }'
}

test_a_suspended_playground_holds_up_no_command_that_names_its_node() {
	prepare
	start one --nodes 1
	node_signal one STOP
	play --version >/dev/null
	play --server 127.0.0.1 ping >/dev/null
	GODWIT_ADMIN=127.0.0.1 play status >/dev/null
	expect_equal "commands that asked it" "$(callers)" 0
	play ping >/dev/null
	expect_equal "commands that asked it" "$(callers)" 1
}

test_after_kill_9_nothing_is_left_and_it_starts_again() {
	prepare
	start one --nodes 4 --copies 3
	has_copies 3/3 || fail "copies are missing"
	node_kill one
	wait_until 10 is_all_gone
	start two --nodes 1
	logged two 'http://127.0.0.1:7780/' || fail "the usual addresses are not free"
}

# refused CODE MESSAGE ARGUMENT...
refused() {
	expect_equal "exit code of ${*:3}" "$(code_of play playground "${@:3}")" "$1"
	expect_match "message of ${*:3}" "$(cat "$WORK/output")" "$2"
}

test_what_cannot_start_says_why() {
	prepare
	refused 2 'expected 1 to 9' --nodes 10
	refused 2 'expected 1 to 9' --nodes ''
	refused 2 'expected 1, 2 or 3' --copies 0
	refused 2 'use --nodes 3' --nodes 2 --copies 3
	refused 2 'sets this option itself' --set admin.listen=off
	refused 2 'use --slots' --set resp.cluster_listen=7379
	refused 2 "unexpected argument '--nodes'" --nodes
	refused 2 'a to i' kill
	refused 2 'a to i' add j
	refused 2 'at most the name of a node' skew a b
	refused 2 'expected 1 to 9' move --rounds 0
	refused 3 'start one with godwitctl playground' move
	refused 3 'start one with godwitctl playground' skew
	refused 3 'start one with godwitctl playground' add
	refused 5 'node a has ended with exit code 2.*storage.memory' --set storage.memory=much
	TMPDIR=$WORK/none refused 5 'set TMPDIR'
	if ! user sh -c 'command -v godwitd' >/dev/null; then
		chmod 700 "$BIN/godwitd"
		refused 5 'cannot run godwitd.*Permission denied'
		mv "$BIN/godwitd" "$BIN/other"
		refused 5 'cannot run godwitd.*install the package godwit'
	fi
	is_all_gone || fail "left behind: $(ls -A "$WORK/tmp")"
}

run_tests
