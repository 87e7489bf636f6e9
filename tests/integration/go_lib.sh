# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# What the cases with Go's client share. tests/go/main.go describes that program. The clusters need production_lib.sh.

GO_CLIENT=$BUILD/tests/go/go_client
GO_SERVERS=10.77.0.1,10.77.0.2,10.77.0.3

has_go() {
	[[ ${MAKEFLAGS:-} = *GO=* ]] || command -v go >/dev/null
}

build_go_client() {
	skip_when_sanitized
	has_go || skip "there is no Go: run 'scripts/install-deps go'"
	build_target "${GO_CLIENT#"$TOP"/}"
}

# client_start NAME COMMAND...: starts a program in the hub that takes orders, one in each line of its input.
client_start() {
	local orders
	mkfifo "$WORK/$1.orders"
	# A FIFO that nobody has open discards an order, so it is opened before the program begins.
	exec {orders}<>"$WORK/$1.orders"
	ip netns exec "$(net_name hub)" "${@:2}" <&"$orders" >"$WORK/$1.log" 2>&1 &
	exec {orders}<&-
	echo $! | tee "$WORK/$1.pid" >>"$WORK/pids"
}

# client_order NAME LINE [ANSWER]: waits for the answer, which is "done LINE" by default.
client_order() {
	echo "$2" 1<>"$WORK/$1.orders"
	wait_until 120 logged "$1" "^${3:-done $2}\$"
	! logged "$1" '^Traceback' || fail "$1 has failed at '$2'"
}

# count_through_faults WORKERS INCREMENTS VICTIM...: 1,000 goroutines increment counters while node d joins. Then each victim in turn
# is killed and started again, and the clients' link is overloaded. So many increments must be confirmed after each event.
count_through_faults() {
	local victim
	build_go_client
	# shellcheck disable=SC2034 # production_form reads it
	PRODUCTION_HOSTS=(a b c d)
	production_form --set data.workers="$1" --set node.memory_max=3G
	client_start go "$GO_CLIENT" counters $GO_SERVERS "$2"
	client_order go "at the start"
	production_start d
	wait_until 120 are_well a b c d
	wait_until 120 has_counted d op_increment 1000
	client_order go "d has joined"
	for victim in "${@:3}"; do
		wait_until 120 survive_a_failure a b c d
		node_kill "$victim"
		wait_until 60 is_seen_dead "$victim"
		client_order go "$victim is dead"
		in_net hub tc qdisc add dev data root tbf rate 500kbit burst 16k latency 1s
		client_order go "overload of the link without $victim"
		in_net hub tc qdisc delete dev data root
		client_order go "the link is free without $victim"
		[ "$victim" = "${*: -1}" ] || { production_start "$victim" && wait_until 120 are_well a b c d; }
	done
	client_order go end
	grep '^#' "$WORK/go.log"
}

# Node c is never a victim.
is_seen_dead() {
	[[ $(states_at c) = *"$1=dead"* ]]
}
