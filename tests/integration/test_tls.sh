#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# TLS on the TCP ports, with certificates of the openssl command and with the clients that people have.
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/resp_lib.sh
. "$(dirname "$0")/resp_lib.sh"
# shellcheck source=tests/integration/tls_lib.sh
. "$(dirname "$0")/tls_lib.sh"

# shows FILE PORT: whether a new connection to that port gets this certificate.
shows() {
	[ "$(in_net a openssl s_client -connect "127.0.0.1:$2" </dev/null 2>/dev/null | openssl x509)" = "$(cat "$1")" ]
}

test_every_tcp_port_speaks_tls() {
	prepare
	tls_node --set data.workers=2
	expect_equal "redis-cli" "$(tls_cli set greeting hello)" OK
	expect_equal "curl" "$(https /v1/items/greeting)" hello
	in_net a python3 "$HERE/tls_clients.py" values "$WORK" >"$WORK/output" 2>&1 || fail "values"
	head -c 2000000 /dev/zero >"$WORK/large"
	expect_match "too large a body" "$(https /v1/items/a -X PUT --data-binary "@$WORK/large")" '"code": 413'
	expect_match "godwitctl" "$(ctl a --ca-file "$WORK/ca.pem" -a https://127.0.0.1:7781 keys)" greeting

	expect_equal "an unknown authority" "$(code_of ctl a -a https://127.0.0.1:7781 status)" 3
	expect_match "message" "$(cat "$WORK/output")" 'no TLS with .* issuer'
	expect_equal "another name" "$(code_of ctl a --ca-file "$WORK/ca.pem" -a localhost:7781 status)" 3
	expect_match "message" "$(cat "$WORK/output")" 'ostname mismatch'
	expect_equal "a port in clear" "$(code_of ctl a --ca-file "$WORK/ca.pem" status)" 3
	expect_equal "a client in clear" "$(code_of in_net a redis-cli -p 6380 get greeting)" 1
	wait_until 5 logged a/1 'warning resp: TLS handshakes have failed count=1 client=127.0.0.1'
	expect_equal "failed handshakes" "$(counter a resp_tls_errors) $(counter a http_tls_errors)" "1 2"
	node_stop a/1
}

test_clients_need_a_certificate_if_the_node_says_so() {
	prepare
	sign ann
	certify stranger
	tls_node --set tls.client_ca_file="$WORK/ca.pem" --set admin.listen=off
	expect_equal "with one" "$(tls_cli --cert "$WORK/ann.pem" --key "$WORK/ann.key" ping)" PONG
	[ "$(tls_cli ping)" != PONG ] || fail "got in without a certificate"
	[ "$(tls_cli --cert "$WORK/stranger.pem" --key "$WORK/stranger.key" ping)" != PONG ] || fail "a stranger got in"
	export GODWIT_CA_FILE=$WORK/ca.pem GODWIT_ADMIN=127.0.0.1:7781
	expect_equal "godwitctl without one" "$(code_of ctl a status)" 3
	expect_match "message" "$(cat "$WORK/output")" 'cert-file'
	ctl a --cert-file "$WORK/ann.pem" --key-file "$WORK/ann.key" status >"$WORK/output"
	node_stop a/1
}

test_a_handshake_holds_up_no_worker() {
	prepare
	tls_node
	start_client client python3 "$HERE/tls_clients.py" held "$WORK"
	wait_until 10 test -e "$WORK/held.ready"
	mkfifo "$WORK/hold"
	python3 "$HERE/hold_thread.py" "$(node_pid a/1)" godwit-tls <"$WORK/hold" >"$WORK/holding" &
	echo $! >>"$WORK/pids"
	exec 8>"$WORK/hold"
	wait_until 10 grep -q holding "$WORK/holding"
	touch "$WORK/held"
	stop_clients client
}

test_changed_files_are_read_without_a_signal() {
	prepare
	mkdir "$WORK/first" "$WORK/second" "$WORK/third"
	cp "$WORK"/node.{pem,key} "$WORK/first"
	sign node
	cp "$WORK"/node.{pem,key} "$WORK/second"
	cp "$WORK/first/node.pem" "$WORK/second/node.key" "$WORK/third"
	echo the-first-token-of-two >"$WORK/first/token"
	echo the-second-token-of-two >"$WORK/second/token"
	ln -s first "$WORK/now"
	tls_node --set tls.certificate_file="$WORK/now/node.pem" --set tls.key_file="$WORK/now/node.key" --set admin.token_file="$WORK/now/token"
	ln -sfn second "$WORK/now"
	wait_until 10 shows "$WORK/second/node.pem" 6380
	wait_until 10 logged a/1 'uses a file that has changed kind=token'
	shows "$WORK/second/node.pem" 7781 || fail "HTTPS has the old certificate"
	expect_equal "the old token" "$(code_of ctl a --token-file "$WORK/first/token" status)" 5
	ln -sfn third "$WORK/now"
	wait_until 10 logged a/1 'cannot use a file.*tls.key_file.*does not belong'
	shows "$WORK/second/node.pem" 11212 || fail "a bad key has changed the certificate"
	ctl a --token-file "$WORK/second/token" status >"$WORK/output"
	node_stop a/1
}

test_a_cluster_goes_from_clear_to_tls_under_load() {
	local number
	prepare
	resp_cluster
	start_load 127.0.0.1 clear
	restart_each clear
	follow 127.0.0.1 tls
	sign node
	for number in 1 2 3; do
		wait_until 10 logged "a/$number" 'uses a file that has changed kind=certificates'
	done
	restart_each tls --set memcached.listen=off --set resp.listen=off
	stop_clients load
}

run_tests
