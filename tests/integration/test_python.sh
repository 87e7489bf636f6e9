#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The Python client, installed as docs/reference/python.md says, against nodes on sockets of this host. What each case does is in python_client.py.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

# install_package: into $WORK/env, from a git URL of this tree and without a registry.
install_package() {
	local git=(git --git-dir "$WORK/godwit.git" --work-tree "$TOP" -C "$TOP" -c user.name=test -c user.email=test@localhost)
	git init -q --bare "$WORK/godwit.git"
	"${git[@]}" add Makefile VERSION LICENSE scripts storage dataplane controlplane tests
	"${git[@]}" commit -qm tree
	python3 -m venv "$WORK/env" >"$WORK/output" 2>&1 || fail "python3 -m venv"
	env PIP_NO_INDEX=1 BUILD=build OPT=-O0 "$WORK/env/bin/pip" install "git+file://$WORK/godwit.git#subdirectory=dataplane/client/python" \
		>"$WORK/output" 2>&1 || fail "pip install"
}

# python_client CASE [ARGUMENT...]: with the package and the library of this tree.
python_client() {
	in_net a env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" \
		timeout 60 python3 "$TOP/tests/integration/python_client.py" "$@"
}

test_the_page_about_python() {
	skip_when_sanitized
	install_package
	expect_equal "py.typed and LICENSE" "$(find "$WORK/env" -path '*/site-packages/godwit*' \( -name py.typed -o -name LICENSE \) | wc -l)" 2
	net_create a
	lone_node
	PATH=$WORK/env/bin:$PATH run_page reference/python.md
	expect_match "expiry after hello.py" "$(in_net a "$GODWITCTL" ttl user:7)" '^[0-9]+ms$'
	node_stop a
}

# lone_node: on sockets of network a.
lone_node() {
	node_start a --set data.port.kind=socket --set data.address=127.0.0.1/8 --set data.workers=2
}

# expect_every_call [with_asyncio]
expect_every_call() {
	local case
	skip_when_sanitized
	net_create a
	lone_node
	for case in operations memcached_operations versions_and_expiry batches slips; do
		python_client "$@" $case 127.0.0.1 >"$WORK/output" 2>&1 || fail "$case"
	done
	node_stop a
}

test_every_call_and_its_results() {
	expect_every_call
}

test_every_call_gives_the_same_with_asyncio() {
	expect_every_call with_asyncio
}

test_calls_for_asyncio_are_coroutines_and_futures() {
	skip_when_sanitized
	net_create a
	lone_node
	python_client coroutines_and_futures 127.0.0.1 >"$WORK/output" 2>&1 || fail "a call was refused"
}

test_asyncio_withdraws_cancelled_calls() {
	skip_when_sanitized
	net_create a
	lone_node
	python_client cancellations 127.0.0.1 "$(node_pid a)" >"$WORK/output" 2>&1 || fail "a cancelled call went on"
	node_stop a
}

test_nothing_fails_while_partitions_move() {
	local client
	skip_when_sanitized
	net_create a
	socket_node 1 --set cluster.bootstrap=on
	wait_until 10 logged a/1 'cluster: member '
	python_client moving 127.0.0.1 "$WORK/stop" >"$WORK/load" 2>&1 &
	client=$!
	socket_node 2 --set cluster.join=127.0.0.1:7800
	wait_until 20 has_share n2
	# it hands its partitions back
	node_stop a/2
	touch "$WORK/stop"
	wait $client || fail "moving: $(cat "$WORK/load")"
	expect_match "load" "$(sort "$WORK/load")" '^child: [0-9]+ turns of 3 threads.*parent: [0-9]+ turns of 3 threads, [1-9]'
	node_stop a/1
}

test_the_same_client_goes_on_when_its_node_restarts() {
	local client
	skip_when_sanitized
	net_create a
	lone_node
	python_client restart 127.0.0.1 "$WORK/ready" >"$WORK/client" 2>&1 &
	client=$!
	wait_until 20 test -e "$WORK/ready"
	node_kill a
	sleep 0.5
	lone_node
	wait $client || fail "restart: $(cat "$WORK/client")"
	node_stop a
}

run_tests
