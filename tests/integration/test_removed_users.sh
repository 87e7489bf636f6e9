#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A client whose secret was removed raises the finding requests_failing at every port, and nobody else does.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/migration_lib.sh
. "$(dirname "$0")/migration_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

PROTOCOLS=(redis memcached sasl http data)

# client_start PROTOCOL SECRET KEY: the user web reads the key until clients_stop. Its output is PROTOCOL.said.
client_start() {
	: >"$WORK/$1.said"
	ip netns exec "$(net_name hub)" env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" \
		python3 -B "$TOP/tests/integration/removed_clients.py" "$WORK/secrets" "$1" web "$2" "$3" >"$WORK/$1.said" 2>&1 &
	CLIENTS+=($!)
	echo $! >>"$WORK/pids"
}

clients_stop() {
	kill "${CLIENTS[@]}"
	wait "${CLIENTS[@]}" || true
	CLIENTS=()
}

# has_said PROTOCOL served|denied COUNT
has_said() {
	! grep -vx "served\|denied" "$WORK/$1.said" || fail "the client of $1 has ended"
	[ "$(grep -cx "$2" "$WORK/$1.said")" -ge "$3" ]
}

# clients_run SECRET KEY served|denied COUNT: starts a client of each protocol, and waits until each has had so many such attempts.
clients_run() {
	local protocol
	for protocol in "${PROTOCOLS[@]}"; do
		client_start "$protocol" "$1" "$2"
	done
	for protocol in "${PROTOCOLS[@]}"; do
		wait_until 60 has_said "$protocol" "$3" "$4"
	done
}

# A sanitized library does not load into Python. The store of init has no memcached port.
form_cluster() {
	skip_when_sanitized
	PRODUCTION_SUBJECT=memcached.tls_listen production_form --set 'memcached.tls_listen=*:11212'
}

denials() {
	echo $(($(counter a removed_user_denials) + $(counter a http_removed_user_denials)))
}

has_more_denials_than() {
	[ "$(denials)" -gt "$1" ]
}

# reports_lockout NODE: whether the check there says that node a denies such clients.
reports_lockout() {
	! ctl "$1" cluster check --wide >"$WORK/output" && grep -Eq 'whose secret or user was removed are denied( at [bc],)* at a' "$WORK/output"
}

has_read_users() {
	[ "$(grep -c 'uses a file that has changed kind=users' "$(node_log a)")" -ge "$1" ]
}

test_a_removed_secret_fails_the_check_until_it_is_put_back() {
	local secrets=$WORK/secrets
	form_cluster
	cp "$secrets/users" "$secrets/kept"
	client_start data "$(cat "$secrets/web.secret")" session:1
	wait_until 30 has_said data served 1
	"$GODWITCTL" user remove "$secrets/users" web >"$WORK/output"
	wait_until 30 reports_lockout b
	! grep 'check the network' "$WORK/output" || fail "the finding blames the network"
	expect_match "the metric of the alert" "$(api a GET /metrics)" 'godwit_requests_failing\{from="a",to="a"\} 1'
	expect_match "the figure of the status page" "$(api a GET /v1/overview/local)" '"failed": [1-9]'
	logged a 'denied clients whose secret or user was removed.* client=10.77.0.254.* user=web' || fail "the log names no client"
	# The client goes on for longer than a report outlasts its last denial.
	wait_until 60 has_said data denied 250
	reports_lockout a || fail "the finding has ended while the client is denied"
	! logged a 'no longer denies' || fail "the finding had a gap"
	cp "$secrets/kept" "$secrets/users"
	await_check 40 a b c
}

# All clients are admitted first. After the removal each one starts again alone, so that the count is its own.
test_each_port_counts_a_removed_secret() {
	local secrets=$WORK/secrets protocol before
	form_cluster
	clients_run "$(cat "$secrets/web.secret")" session:1 served 1
	"$GODWITCTL" user remove "$secrets/users" web >"$WORK/output"
	wait_until 30 reports_lockout a
	clients_stop
	for protocol in "${PROTOCOLS[@]}"; do
		has_said "$protocol" denied 1 || fail "$protocol was not denied"
		before=$(denials)
		client_start "$protocol" "$(cat "$secrets/web.secret")" session:1
		wait_until 20 has_more_denials_than $((before + 2))
		clients_stop
	done
	for protocol in resp memcached; do
		logged a "$protocol: denied clients whose secret or user was removed.* user=web" || fail "the log of $protocol names no user"
	done
	logged a 'refused status=401 .* user=web' || fail "the log of HTTP names no user"
}

test_a_removed_certificate_counts() {
	local secrets=$WORK/secrets
	production_prepare --set tls.client_ca_file="$secrets/ca.pem" --set tls.client_certificates=optional
	"$GODWITCTL" secure client "$secrets" ann >"$WORK/output"
	"$GODWITCTL" secure client "$secrets" bob >"$WORK/output"
	"$GODWITCTL" user add "$secrets/users" ann read --all-keys --certificate
	production_start a b c
	wait_until 60 are_well a b c
	"$GODWITCTL" user remove "$secrets/users" ann >"$WORK/output"
	wait_until 20 has_read_users 1
	ask_as() {
		local files=(--cacert "$secrets/ca.pem" --cert "$secrets/client-$1.pem" --key "$secrets/client-$1.pem")
		expect_match "Redis" "$(in_net a timeout 60 redis-cli --tls "${files[@]}" -p 6380 get key)" NOAUTH
		expect_match "HTTP" "$(in_net a curl -s -m 60 "${files[@]}" https://127.0.0.1:7781/v1/status)" '"code": 401'
	}
	ask_as bob
	expect_equal "denials of a name that never was a user" "$(denials)" 0
	ask_as ann
	expect_equal "denials" "$(counter a removed_user_denials) $(counter a http_removed_user_denials)" "1 1"
}

# The node remembers a removed secret while the strangers and the greedy user try.
test_an_orderly_change_strangers_and_foreign_keys_do_not_count() {
	local secrets=$WORK/secrets new
	form_cluster
	clients_run "$(cat "$secrets/web.secret")" session:1 served 1
	new=$("$GODWITCTL" user add "$secrets/users" web write session: 2>"$WORK/output")
	wait_until 20 has_read_users 1
	clients_stop
	clients_run "$new" session:1 served 1
	"$GODWITCTL" user remove "$secrets/users" web --old-secrets >"$WORK/output"
	wait_until 20 has_read_users 2
	clients_stop
	clients_run "wrong-$new" session:1 denied 3
	clients_stop
	PROTOCOLS=(redis memcached http data)
	clients_run "$new" bank:1 denied 80
	expect_equal "denials" "$(denials)" 0
	passes_the_check a || fail "$(cat "$WORK/check.log")"
}

run_tests
