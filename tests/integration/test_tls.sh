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
	printf 'GET /v1/live HTTP/1.0\r\n\r\n' | in_net a timeout 60 openssl s_client -quiet -connect 127.0.0.1:7781 >"$WORK/output" 2>&1 ||
		fail "HTTPS ends without close_notify"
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

# expect_no_wait MESSAGE OPTION...: the check gives up at once, with that message.
expect_no_wait() {
	expect_equal "exit code with ${*:2}" "$(code_of in_net a timeout 20 "$GODWITCTL" "${@:2}" cluster check --wait 1h)" 3
	expect_match "its message" "$(cat "$WORK/output")" "$1"
}

test_the_check_does_not_wait_with_a_wrong_or_missing_ca() {
	net_create a
	"$GODWITCTL" secure init "$WORK/own" 127.0.0.1 >/dev/null
	"$GODWITCTL" secure init "$WORK/other" 127.0.0.1 >/dev/null
	ctl a --server 127.0.0.1 --ca-file "$WORK/own/ca.pem" cluster check --wait 1m >"$WORK/verdict" 2>&1 &
	local waiting=$!
	wait_until 10 grep -q 'cannot reach' "$WORK/verdict"
	expect_equal "exit code without a node" "$(code_of ctl a cluster check --wait 1s)" 3
	expect_match "its message" "$(cat "$WORK/output")" 'does not answer after 1s'
	node_launch a/1 --set data.port.kind=socket --set admin.listen=off --set admin.tls_listen=127.0.0.1:7781 \
		--set tls.certificate_file="$WORK/own/node.pem" --set tls.key_file="$WORK/own/node.key"
	wait $waiting || fail "the wait with the right CA: $(cat "$WORK/verdict")"
	expect_no_wait 'give --ca-file' --admin 127.0.0.1:7781
	expect_no_wait 'uses HTTPS on port 7781' --server 127.0.0.1
	expect_no_wait 'no TLS with 127.0.0.1:7781' --server 127.0.0.1 --ca-file "$WORK/other/ca.pem"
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

test_an_issuing_authority_is_trusted_without_its_root() {
	local name
	prepare
	for name in theirs ours; do
		certify $name -CA "$WORK/ca.pem" -CAkey "$WORK/ca.key"
		certify app -CA "$WORK/$name.pem" -CAkey "$WORK/$name.key" -subj /O=shop -addext subjectAltName=DNS:ann,URI:spiffe://shop/app
		cat "$WORK/app.pem" "$WORK/$name.pem" "$WORK/app.key" >"$WORK/$name.all"
	done
	certify ann -CA "$WORK/ours.pem" -CAkey "$WORK/ours.key" -subj /O=shop -addext subjectAltName=DNS:ann
	sign node -CA "$WORK/ours.pem" -CAkey "$WORK/ours.key"
	cat "$WORK/ours.pem" >>"$WORK/node.pem"
	echo 'ann admin certificate *' >"$WORK/users"
	ctl a user add "$WORK/users" app write --all-keys --alternative-name spiffe://shop/app
	tls_node --set tls.client_ca_file="$WORK/ours.pem" --set users.file="$WORK/users" --set data.clear=refuse
	ctl a --ca-file "$WORK/ours.pem" --cert-file "$WORK/ours.all" -a 127.0.0.1:7781 set greeting hello >"$WORK/output"
	expect_equal "our client" "$(tls_cli --cert "$WORK/ours.all" --key "$WORK/ours.all" get greeting)" hello
	expect_match "a DNS name is no common name" "$(tls_cli --cert "$WORK/ann.pem" --key "$WORK/ann.key" get greeting)" NOAUTH
	[ "$(tls_cli --cert "$WORK/theirs.all" --key "$WORK/theirs.all" get greeting)" != hello ] || fail "a sibling authority's client got in"
	wait_until 5 logged a/1 'TLS handshakes have failed .*unable to get local issuer'
	expect_match "names" "$(in_net a openssl s_client -connect 127.0.0.1:6380 </dev/null 2>&1)" 'client certificate CA names.CN ?= ?ours'
	node_stop a/1
}

test_tls_1_2_is_admitted_by_an_option() {
	prepare
	tls_node
	expect_equal "by default" "$(code_of https /v1/live --tls-max 1.2)" 35
	node_stop a/1
	tls_node --set tls.version_min=1.2
	expect_match "HTTPS" "$(https /v1/live --tls-max 1.2)" true
	expect_equal "an old cipher" "$(code_of https /v1/live --tls-max 1.2 --ciphers ECDHE-ECDSA-AES128-SHA)" 35
	expect_match "Redis" "$(printf 'PING\r\nQUIT\r\n' | in_net a timeout 60 openssl s_client -quiet -tls1_2 -connect 127.0.0.1:6380 2>&1)" PONG
	node_stop a/1
}

test_the_first_command_waits_for_no_acknowledgement() {
	prepare
	tls_node
	in_net a python3 "$HERE/tls_clients.py" acknowledged "$WORK" >"$WORK/output" 2>&1 || fail "$(cat "$WORK/output")"
	node_stop a/1
}

# redate NAME BEGIN END: the authority signs that certificate again, for a time that is given in seconds from now.
redate() (
	cd "$WORK" || exit
	: >index
	printf '%s\n' '[ca]' default_ca=ca database=index new_certs_dir=. rand_serial=yes default_md=sha256 policy=names '[names]' commonName=supplied >ca.cnf
	openssl req -new -key "$1.key" -subj "/CN=$1" -out request
	openssl ca -batch -notext -config ca.cnf -cert ca.pem -keyfile ca.key -in request -out "$1.pem" \
		-startdate "$(date -ud "$2 seconds" +%Y%m%d%H%M%SZ)" -enddate "$(date -ud "$3 seconds" +%Y%m%d%H%M%SZ)" 2>output
)

has_metric() {
	[[ $(in_net a curl -s -H "Authorization: Bearer $(cat "$WORK/token")" http://127.0.0.1:7780/metrics) =~ $1 ]]
}

test_expiry_is_seen_and_an_early_renewal_is_taken() {
	prepare
	certify old
	redate old -600 -60
	redate node -600 -60
	cat "$WORK"/{ca,old}.pem >"$WORK/authorities.pem"
	# Client certificates close HTTP without a login, and HTTPS fails with an expired certificate.
	echo 0123456789abcdef0123456789abcdef >"$WORK/token"
	export GODWIT_TOKEN_FILE=$WORK/token
	tls_node --set tls.client_ca_file="$WORK/authorities.pem" --set admin.token_file="$WORK/token"
	has_metric 'left_seconds.file="tls.certificate_file". -.*left_seconds.file="tls.client_ca_file". -' || fail "no metric tells of the expiry"
	expect_equal "exit code" "$(code_of ctl a cluster check)" 1
	expect_match "check" "$(cat "$WORK/output")" 'problem .*node.pem has expired.*problem .*authorities.pem has expired'
	redate node 12 8640000
	cp "$WORK/node.pem" "$WORK/renewed.pem"
	cat "$WORK/old.pem" >>"$WORK/node.pem"
	certify old
	cat "$WORK/old.pem" >>"$WORK/authorities.pem"
	wait_until 10 has_metric 'files_unusable 1'
	wait_until 22 shows "$WORK/renewed.pem" 6380
	has_metric 'files_unusable 0' || fail "the file still counts as unusable"
	expect_equal "check" "$(verdict a --strict)" "all is well"
	node_stop a/1
}

test_a_certificate_that_drops_a_name_is_logged() {
	net_create a
	"$BUILD/godwitctl" secure init "$WORK/first" 127.0.0.1 old.example >/dev/null
	"$BUILD/godwitctl" secure init "$WORK/second" 127.0.0.1 new.example >/dev/null
	node_start a/1 --set data.port.kind=socket --set resp.tls_listen=6380 \
		--set tls.certificate_file="$WORK/first/node.pem" --set tls.key_file="$WORK/first/node.key"
	echo >>"$WORK/first/node.pem"
	wait_until 20 logged a/1 'has changed kind=certificates'
	! logged a/1 'lacks a name' || fail "the same names draw a warning"
	! logged a/1 'another CA' || fail "the same CA draws a warning"
	cp "$WORK"/second/node.{pem,key} "$WORK/first"
	wait_until 20 logged a/1 'lacks a name'
	wait_until 20 logged a/1 'another CA'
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

test_replies_stay_whole_when_shared_writes_fall_short() {
	local mode clients=(python3 "$HERE/slow_readers.py" 127.0.0.1) uses
	prepare
	for mode in auto off; do
		tls_node --set resp.listen=6379 --set tcp.io_uring=$mode
		expect_equal "clients with all their replies, by $mode" "$(in_net a "${clients[@]}" 6379)" 60
		expect_equal "the same with TLS" "$(in_net a "${clients[@]}" 6380 "$WORK/ca.pem")" 60
		uses=$(find "/proc/$(node_pid a/1)/fd" -lname '*io_uring*' -printf on -quit)
		uses=${uses:-${mode/auto/unavailable}}
		expect_match "status" "$(ctl a status)" "uses +cipher [a-z-]+, index packed, io_uring $uses"
		logged a/1 "node: uses cipher=.* index=packed io_uring=$uses" || fail "the log does not say what the node uses"
		node_kill a/1
	done
}

run_tests
