# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes that serve memcached's clients on loopback, and clients that run while partitions move. Over cluster_lib.sh.

# shellcheck disable=SC2034
HERE=$TOP/tests/integration

# memcached_node NUMBER [ARGUMENT...]: listens at 127.0.0.NUMBER:11211; the first one founds the cluster.
memcached_node() {
	local cluster=(--set cluster.bootstrap=on)
	[ "$1" = 1 ] || cluster=(--set cluster.join=127.0.0.1:7800)
	socket_node "$1" --set memcached.listen="127.0.0.$1:11211" "${cluster[@]}" "${@:2}"
	wait_until 10 logged "a/$1" 'memcached: clients can connect'
}

# say TEXT: the answers of 127.0.0.1:11211, without carriage returns.
say() {
	printf '%b\r\nquit\r\n' "$1" | in_net a nc 127.0.0.1 11211 | tr -d '\r'
}

# start_client NAME COMMAND...: in the background; $WORK/NAME.code gets its exit code.
start_client() {
	local name=$1
	shift
	(
		code=0
		in_net a "$@" >"$WORK/$name" 2>&1 || code=$?
		echo $code >"$WORK/$name.code"
	) &
}

moves_done() {
	cat "$WORK"/a.*.log | grep -c 'a partition was taken over' || true
}

# move_during PARTITIONS NODES CLIENT...: moves partitions around until these clients have ended, without an error.
move_during() {
	local client before partitions=$1 nodes=$2
	shift 2
	before=$(moves_done)
	move=${move:-0} # a second call goes on with other partitions
	for client in "$@"; do
		until [ -e "$WORK/$client.code" ]; do
			# it may be there already
			ctl a migrate $((move % partitions)) "n$(((move + move / partitions) % nodes + 1))" >>"$WORK/moves" 2>&1 || true
			move=$((move + 1))
		done
		expect_equal "exit code of $client, which said $(cat "$WORK/$client")" "$(cat "$WORK/$client.code")" 0
	done
	[ "$(moves_done)" -gt "$before" ] || fail "no partition moved: $(tail -5 "$WORK/moves")"
}
