#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# One file of users for all TCP ports.
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/resp_lib.sh
. "$(dirname "$0")/resp_lib.sh"
# shellcheck source=tests/integration/tls_lib.sh
. "$(dirname "$0")/tls_lib.sh"

# proof SECRET
proof() {
	echo "sha256:$(printf %s "$1" | sha256sum | cut -d ' ' -f 1)"
}

# status_of PATH [ARGUMENT...]
status_of() {
	https "$@" -o /dev/null -w '%{http_code}'
}

test_one_file_guards_all_ports() {
	local ann=(--cert "$WORK/ann.pem" --key "$WORK/ann.key")
	prepare
	sign ann
	printf '%s\n' "app write $(proof one) app:" "prometheus read $(proof two)" "ann read certificate *" >"$WORK/users"
	echo old:word >"$WORK/passwords"
	echo the-token-of-this-node >"$WORK/token"
	export GODWIT_TOKEN_FILE=$WORK/token
	tls_node --set users.file="$WORK/users" --set tcp.password_file="$WORK/passwords" --set admin.token_file="$WORK/token" \
		--set tls.client_ca_file="$WORK/ca.pem" --set tls.client_certificates=optional --set memcached.listen=11211
	expect_match "without a login" "$(tls_cli get app:1)" NOAUTH
	expect_equal "its key" "$(REDISCLI_AUTH=one tls_cli --user app set app:1 x)" OK
	expect_match "another key" "$(REDISCLI_AUTH=one tls_cli get b)" NOPERM
	expect_equal "the password file" "$(REDISCLI_AUTH=word tls_cli --user old set b y)" OK
	expect_equal "a certificate" "$(tls_cli "${ann[@]}" get b) $(https /v1/items/b "${ann[@]}")" "y y"
	expect_equal "memcached" "$(say 'set x 0 0 7\r\napp one\r\nmg app:1 v\r\nmg b v' | xargs)" "STORED VA 1 x CLIENT_ERROR permission denied"
	expect_equal "HTTP" "$(status_of /metrics -u prometheus:two) $(status_of /v1/items/b -u prometheus:two) $(status_of /metrics -u old:word)" "200 403 401"
	expect_equal "counters" "$(counter a resp_denied) $(counter a memcached_denied) $(counter a http_denied) $(counter a http_auth_errors)" "1 1 1 1"
	wait_until 5 logged a/1 'warning resp: refused commands for which users.file .* count=1 client=127.0.0.1'

	start_load 127.0.0.1 tls one
	echo "app write one app:" >"$WORK/users"
	wait_until 10 logged a/1 'cannot use a file.*users:1: expected sha256:'
	has_followed
	echo "app write $(proof three) app:" >"$WORK/users"
	wait_until 10 test -s "$WORK/load.code"
	expect_match "the end of the old secret's connection" "$(cat "$WORK/load")" 'Authentication|unauthenticated'
	expect_equal "the new secret" "$(https /v1/items/app:1 -H 'Authorization: Bearer three')" x
	node_stop a/1
}

test_godwitctl_makes_the_files_and_checks_them() {
	local secret kept
	net_create a
	ctl a secure init "$WORK" 127.0.0.1 >"$WORK/output"
	expect_match "hosts" "$(cat "$WORK/output")" 'names only these hosts: 127.0.0.1'
	expect_match "a new CA" "$(cat "$WORK/output")" '^Created a NEW CA.*NOT A RENEWAL'
	expect_match "a wrong file" "$(ctl a user add "$WORK/user" app write app: 2>&1)" 'is a new file with only this user'
	expect_match "files of a running cluster" "$(cat "$WORK/output")" 'keep its cluster.key.*keep its files users and admin.secret'
	expect_equal "modes" "$(cd "$WORK" && stat -c %a ca.key node.key cluster.key users admin.secret | sort -u)" 600
	openssl verify -x509_strict -purpose sslserver -CAfile "$WORK/ca.pem" "$WORK/node.pem" >"$WORK/output"
	secret=$(ctl a user add "$WORK/users" app write app:)
	ctl a user add "$WORK/users" ann read --all-keys --certificate
	expect_match "a second line" "$(ctl a user add "$WORK/users" app write app: 2>&1)" 'app exists, and its earlier lines stay valid'
	ctl a secure client "$WORK" ann >"$WORK/output"
	kept=$(cat "$WORK"/{ca.pem,cluster.key,users})
	expect_equal "a pattern" "$(code_of ctl a user add "$WORK/users" bob write 'b:*')" 2
	expect_equal "an unknown user" "$(code_of ctl a user remove "$WORK/users" ap)" 1
	tls_node --set users.file="$WORK/users" --set tls.client_ca_file="$WORK/ca.pem" --set tls.client_certificates=optional --set admin.listen=off
	export GODWIT_CA_FILE=$WORK/ca.pem GODWIT_ADMIN=127.0.0.1:7781
	expect_equal "the new user" "$(REDISCLI_AUTH=$secret tls_cli set app:1 x)" OK
	expect_equal "the client's certificate" "$(ctl a --cert-file "$WORK/client-ann.pem" keys)" app:1
	export GODWIT_TOKEN_FILE=$WORK/admin.secret
	expect_equal "check" "$(verdict a)" "all is well"
	expect_equal "advice" "$(ctl a cluster check --wide --strict | grep -c ^advice)" 0
	sign node -days 5
	wait_until 10 logged a/1 'uses a file that has changed kind=certificates'
	expect_equal "exit code" "$(code_of ctl a cluster check --strict)" 0
	expect_match "check" "$(cat "$WORK/output")" 'godwit: a certificate in .*node.pem expires at'
	ctl a secure init "$WORK" 127.0.0.1 >"$WORK/output"
	expect_match "a renewal" "$(cat "$WORK/output")" '^Kept the CA.*Clients need no change.$'
	expect_equal "what a renewal keeps" "$(cat "$WORK"/{ca.pem,cluster.key,users})" "$kept"
	wait_until 10 is_well a
	ctl a user remove "$WORK/users" app
	wait_until 10 logged a/1 'uses a file that has changed kind=users'
	expect_match "the removed user" "$(REDISCLI_AUTH=$secret tls_cli get app:1)" WRONGPASS
	node_stop a/1
	tls_node --set users.file="$WORK/users" --set admin.listen=off --set data.clear=allow
	expect_match "ports" "$(ctl a cluster check --wide --strict | grep ^advice)" '^advice +godwit: the UDP data port 127.0.0.1:7700 is open[a-zA-Z,: ]* data.clear to refuse$'
	node_stop a/1
}

test_a_second_secret_has_the_right_and_the_keys_of_the_first() {
	local users=$WORK/users before grant
	"$GODWITCTL" user add "$users" webshop admin >"$WORK/output" 2>&1
	printf 'web\twrite  certificate\tcart: a%%20b\r\n' >>"$users"
	before=$(cat "$users")
	for grant in admin read 'read cart: a%20b' 'write cart:' 'write cart: a%20b c' 'write --all-keys' --all-keys; do
		# shellcheck disable=SC2086 # The grant has several words.
		expect_equal "exit code of $grant" "$(code_of "$GODWITCTL" user add "$users" web $grant)" 2
		expect_match "the refusal of $grant" "$(cat "$WORK/output")" "^[^:]*: web exists with 'write.*cart: a%20b'.* leave the right and the keys out"
	done
	expect_match "a new user without a right" "$("$GODWITCTL" user add "$users" we 2>&1)" 'there is no user we yet'
	expect_equal "the file after the refusals" "$(cat "$users")" "$before"
	for grant in '' write 'write a%20b c%61rt:'; do
		# shellcheck disable=SC2086
		expect_match "the secret of '$grant'" "$("$GODWITCTL" user add "$users" web $grant 2>"$WORK/output")" '^[0-9a-f]{64}$'
		! grep -q 'has no keys' "$WORK/output" || fail "a warning about the keys"
	done
	expect_equal "the lines" "$(tail -n 3 "$users" | awk '{ $3 = "-"; print }' | paste -sd,)" \
		'web write - cart: a%20b,web write - cart: a%20b,web write - a%20b c%61rt:'
}

# shows_secrets "SECRET..." [OPTION]: compares the column SECRET of `clients`.
shows_secrets() {
	[ "$(ctl a clients "${2:---wide}" | awk '$7 == "app" { print $8 }' | sort | xargs)" = "$1" ]
}

knows_old_secrets() {
	local reply
	reply=$(ctl a -o json clients)
	[[ $reply =~ \"old_secret_count\":\ $1 && $reply == *'"secrets_unchecked": []'* ]]
}

# connect_idly NAME SECRET: logs in as the user app, and sends nothing more.
connect_idly() {
	start_server "$1" 11211 bash -c "exec 3<>/dev/tcp/127.0.0.1/11211 && printf 'set x 0 0 68\r\napp $2\r\n' >&3 && exec sleep 100"
}

test_a_password_changes_while_clients_shows_who_has_the_old_one() {
	local old new others
	net_create a
	ctl a secure init "$WORK" 127.0.0.1 >"$WORK/output"
	old=$(ctl a user add "$WORK/users" app write app:)
	ctl a user add "$WORK/users" app write app: --certificate 2>"$WORK/output"
	ctl a user add "$WORK/users" admin admin >"$WORK/admin-new.secret" 2>"$WORK/output"
	others=$(grep -v '^app write sha256' "$WORK/users")
	expect_equal "exit code without an old secret" "$(code_of ctl a user remove "$WORK/users" app --old-secrets)" 1
	tls_node --set users.file="$WORK/users" --set memcached.listen=11211 --set admin.listen=off
	export GODWIT_CA_FILE=$WORK/ca.pem GODWIT_ADMIN=127.0.0.1:7781 GODWIT_TOKEN_FILE=$WORK/admin.secret
	expect_match "godwitctl's own secret" "$(ctl a clients --old-secrets)" ' http .* admin +old '
	export GODWIT_TOKEN_FILE=$WORK/admin-new.secret
	connect_idly first "$old"
	wait_until 10 shows_secrets newest
	sleep 3 # The node stops counting its clients when they have been idle for two seconds.

	new=$(ctl a user add "$WORK/users" app write app: 2>"$WORK/output")
	wait_until 15 knows_old_secrets 2
	shows_secrets old || fail "the node knows the old secret, but overlooks its client"
	connect_idly second "$new"
	wait_until 10 shows_secrets "newest old"
	shows_secrets old --old-secrets || fail "the list of old secrets: $(ctl a clients --old-secrets)"

	ctl a user remove "$WORK/users" app --old-secrets
	wait_until 10 shows_secrets newest
	wait_until 15 knows_old_secrets 1
	expect_match "the empty list" "$(ctl a clients --old-secrets)" '^no connection'
	expect_match "both secrets" "$(REDISCLI_AUTH=$old tls_cli set app:1 x 2>&1) $(REDISCLI_AUTH=$new tls_cli set app:1 x)" 'WRONGPASS.* OK$'
	expect_equal "the other lines" "$(grep -v '^app write sha256' "$WORK/users")" "$others"
}

test_every_route_keeps_to_the_table_of_rights() {
	net_create a
	printf '%s\n' "metrics read $(proof metrics)" "some-read read $(proof some-read) a" "some-write write $(proof some-write) a" \
		"read read $(proof read) *" "write write $(proof write) *" "admin admin $(proof admin) *" >"$WORK/users"
	echo admin >"$WORK/token"
	export GODWIT_TOKEN_FILE=$WORK/token
	lone_node --set users.file="$WORK/users"
	in_net a python3 "$HERE/route_rights.py" "$TOP"
}

test_the_log_names_who_and_what_but_no_key() {
	local port client='client=127.0.0.1:[0-9]*'
	prepare
	printf '%s\n' "app write $(proof one) app:" "nightly admin $(proof two) *" >"$WORK/users"
	echo one >"$WORK/app"
	echo two >"$WORK/nightly"
	tls_node --set users.file="$WORK/users" --set memcached.listen=11211 --set data.workers=2
	export GODWIT_CA_FILE=$WORK/ca.pem GODWIT_ADMIN=127.0.0.1:7781
	expect_match "Redis" "$(REDISCLI_AUTH=one tls_cli get 4f9a17c2) $(REDISCLI_AUTH=two tls_cli flushall)" 'NOPERM.*OK'
	expect_match "memcached" "$(say 'set x 0 0 7\r\napp one\r\nget 4f9a17c2') $(say 'set x 0 0 11\r\nnightly two\r\nflush_all')" 'denied.*OK'
	expect_match "data" "$(ctl a --token-file "$WORK/app" get 4f9a17c2 2>&1)" denied
	ctl a --token-file "$WORK/nightly" flush >"$WORK/output"
	for port in resp memcached data; do
		wait_until 5 logged a/1 "$port: refused .* $client .* user=app command=get"
		wait_until 5 logged a/1 "$port: a client has asked for a flush user=nightly $client command=flush"
	done
	expect_equal "HTTP" "$(status_of /v1/items/4f9a17c2 -u app:one) $(status_of /v1/flush -u nightly:two --json '{"delay_ms":1}')" "403 200"
	wait_until 5 logged a/1 "admin: refused status=403 .* $client user=app"
	wait_until 5 logged a/1 "admin: a client has given a command $client user=nightly .*/v1/flush.*delay_ms.:1"
	! logged a/1 4f9a17c2 || fail "the log has a key"
	node_stop a/1
}

# careless memory|many|storm [ARGUMENT...]: runs those clients of http_careless.py at a node with a limit of memory.
careless() {
	prepare
	echo "app write $(proof one) *" >"$WORK/users"
	tls_options 1
	NODE_DEFAULTS=(--set data.idle=adaptive) # The limit decides how much memory the items get.
	node_start a/1 --set data.port.kind=socket "${TLS_OPTIONS[@]}" --set memcached.tls_listen=off --set resp.tls_listen=off \
		--set users.file="$WORK/users" --set node.memory_max=128M --set storage.mode=cache --set storage.huge_pages=off "${@:2}"
	in_net a python3 "$HERE/http_careless.py" "$1" "$WORK" "$(node_pid a/1)" >"$WORK/output" 2>&1 || fail "$(cat "$WORK/output")"
	sed 's/^/# /' "$WORK/output"
	node_stop a/1
}

test_careless_http_clients_stay_within_the_limit() {
	skip_when_sanitized
	careless memory
}

test_distant_probes_pass_a_crowd_that_reads_nothing() {
	careless crowd
}

test_a_large_limit_has_room_for_many_https_connections() {
	careless many --set node.memory_max=972M --set storage.mode=store
}

test_probes_pass_a_storm_of_handshakes() {
	careless storm
}

test_users_that_differ_fail_the_check() {
	net_create a
	printf '%s\n' "app write $(proof one) a: b:" "root admin $(proof two) *" >"$WORK/users1"
	printf '%s\n' "root admin $(proof two) *" "# The order does not count." "app write $(proof one) b: a:" >"$WORK/users2"
	echo two >"$WORK/token"
	export GODWIT_TOKEN_FILE=$WORK/token
	socket_node 1 --set cluster.bootstrap=on --set users.file="$WORK/users1"
	socket_node 2 --set cluster.join=127.0.0.1:7800 --set users.file="$WORK/users2"
	wait_until 30 logged a/2 'cluster: member '
	wait_until 60 is_well a
	sed -i 's/ b:$//' "$WORK/users1"
	wait_until 10 logged a/1 'uses a file that has changed kind=users'
	expect_equal "exit code" "$(code_of ctl a cluster check)" 1
	expect_match "check" "$(cat "$WORK/output")" 'problem +n2: its users differ from those of n1'
	wait_until 60 ctl a cluster check --accept-mixed-settings >"$WORK/output"
	[[ $(in_net a curl -sf -u root:two http://127.0.0.1:7780/v1/security{,/local}) != *digest* ]] || fail "a client can read the digest"
}

test_a_cluster_gets_users_under_load() {
	prepare
	printf '%s\n' "all write none *" "app write $(proof one) app:" "root admin $(proof two) *" >"$WORK/users"
	echo two >"$WORK/token"
	export GODWIT_TOKEN_FILE=$WORK/token
	resp_cluster
	start_load 127.0.0.1 clear
	restart_each clear --set users.file="$WORK/users"
	follow 127.0.0.1 tls one
	sed -i 1d "$WORK/users"
	wait_until 10 logged a/1 'uses a file that has changed kind=users'
	expect_match "without a login" "$(tls_cli get app:count)" NOAUTH
	stop_clients load
}

run_tests
