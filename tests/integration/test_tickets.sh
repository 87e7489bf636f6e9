#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Clients that log in over HTTPS and seal their datagrams: godwitctl, godwit-bench, Python and libgodwit.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/migration_lib.sh
. "$(dirname "$0")/migration_lib.sh"
# shellcheck source=tests/integration/capture_lib.sh
. "$(dirname "$0")/capture_lib.sh"

# make_files HOST...: sets FILES, and SECURE to the options of a node. The user "shop" may write its keys.
make_files() {
	FILES=$WORK/secrets
	"$GODWITCTL" secure init "$FILES" "$@" >"$WORK/output"
	"$GODWITCTL" user add "$FILES/users" shop write shop: "$LOAD_NAME" >"$FILES/shop.secret"
	SECURE=(--set tls.certificate_file="$FILES/node.pem" --set tls.key_file="$FILES/node.key" --set users.file="$FILES/users"
		--set admin.tls_listen=0.0.0.0:7781)
}

# lone_node [ARGUMENT...]: node a has no cluster key.
lone_node() {
	net_create a
	make_files 127.0.0.1
	export GODWIT_TOKEN_FILE=$FILES/admin.secret GODWIT_SERVER=127.0.0.1
	node_start a --set data.port.kind=socket --set data.workers=2 --set data.clear=refuse "${SECURE[@]}" "$@"
}

# as USER ARGUMENT...
as() {
	ctl a --admin 127.0.0.1:7781 --ca-file "$FILES/ca.pem" --token-file "$FILES/$1.secret" "${@:2}"
}

is_denied() {
	[ "$(code_of as "$@")" = 5 ] && grep -q denied "$WORK/output"
}

# post URL [ARGUMENT...]
post() {
	in_net a curl -sS --max-time 60 --cacert "$FILES/ca.pem" -H "Authorization: Bearer $(cat "$FILES/shop.secret")" \
		--json "${2:-}" "$1/v1/tickets"
}

test_a_login_needs_only_admin_addresses() {
	net_create a
	make_files 127.0.0.2
	GODWIT_TOKEN_FILE=$FILES/admin.secret socket_node 2 --set cluster.listen=none "${SECURE[@]}"
	as admin -a 127.0.0.2:7781 set shop:1 apples >/dev/null
	expect_equal "a user with a prefix" "$(as shop -a '127.0.0.9:7789, 127.0.0.2:7781,' get shop:1)" apples
}

test_godwitctl_has_its_users_rights() {
	lone_node --set tls.client_ca_file="$WORK/secrets/ca.pem" --set tls.client_certificates=optional --set memcached.tls_listen=127.0.0.1:11212
	as shop set shop:1 apples >/dev/null
	head -c 200000 /dev/urandom >"$WORK/large"
	as shop set shop:large - <"$WORK/large" >/dev/null
	as shop get shop:large --raw | cmp - "$WORK/large"
	as admin set bank:large - <"$WORK/large" >/dev/null
	is_denied shop get bank:large || fail "read a foreign key"
	is_denied shop set bank:large - <"$WORK/large" || fail "wrote a foreign key"
	is_denied shop flush || fail "flushed"
	wait_until 10 logged a 'warning data: refused operations for which users.file .* client=127.0.0.1'

	GODWIT_ADMIN=127.0.0.1:7781 GODWIT_CA_FILE=$FILES/ca.pem MALLOC_PERTURB_=165 ctl a export >"$WORK/items" 2>"$WORK/output"
	as admin flush >"$WORK/output"
	as admin import <"$WORK/items" >"$WORK/output" 2>&1
	expect_equal "after the import" "$(as shop get shop:1)" apples

	"$GODWITCTL" secure client "$FILES" ann >/dev/null
	"$GODWITCTL" user add "$FILES/users" ann read --certificate shop:
	by_certificate() { GODWIT_TOKEN_FILE='' ctl a -a 127.0.0.1:7781 --ca-file "$FILES/ca.pem" --cert-file "$FILES/client-ann.pem" "$@"; }
	wait_until 20 by_certificate get shop:1 &>"$WORK/output"
	expect_equal "a write of a reader" "$(code_of by_certificate delete shop:1)" 5

	# godwitctl reports a refusal when its time is over. It reports silence (3) if a busy machine has delayed the node for so long.
	local code
	is_answered() { code=$(code_of "$@" --timeout 500ms get shop:1) && [ "$code" != 3 ]; }
	wait_until 5 is_answered ctl a
	expect_equal "in clear" "$code" 5
	expect_match "message" "$(cat "$WORK/output")" 'refuses clients in clear'
	wait_until 5 is_answered as admin --clear-data
	expect_equal "--clear-data" "$code" 5
	expect_match "message" "$(cat "$WORK/output")" 'refuses clients in clear'
	expect_equal "sessions in clear" "$(counter a hellos_clear)" 0
	echo wrong >"$FILES/wrong.secret"
	expect_equal "a wrong secret" "$(code_of as wrong get shop:1)" 5
	expect_match "message" "$(cat "$WORK/output")" '127.0.0.1:7781 answered 401'
	expect_equal "an unknown authority" "$(code_of ctl a -a https://127.0.0.1:7781 get shop:1)" 3
	expect_match "message" "$(cat "$WORK/output")" 'issuer'
	expect_equal "another name" "$(code_of ctl a -a localhost:7781 --ca-file "$FILES/ca.pem" get shop:1)" 3
	expect_match "message" "$(cat "$WORK/output")" 'mismatch'

	expect_match "a ticket" "$(post https://127.0.0.1:7781)" '"lifetime_s": 3600,.*"ticket": "[0-9a-f]{202}"'
	expect_match "its cluster" "$(post https://127.0.0.1:7781)" '"cluster_id": "[0-9a-f]{16}",.*"logins": \['
	expect_match "too long" "$(post https://127.0.0.1:7781 '{"lifetime_s": 3601}')" '"code": 400'
	expect_match "without TLS" "$(post http://127.0.0.1:7780)" '"code": 403'
	! as admin cluster check --wide | grep 'data port' || fail "the data port is named as open"
	expect_match "listeners" "$(as admin -o json status)" '"memcached_tls": "[^"]*127.0.0.1:11212'
	node_stop a
}

test_python_renews_tickets_forks_and_outlives_a_restart() {
	skip_when_sanitized
	lone_node
	in_net a env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" \
		python3 -B "$TOP/tests/integration/sealed_client.py" "$FILES" >"$WORK/python" 2>&1 &
	local client=$!
	echo $client >>"$WORK/pids"
	has_said() { grep -qs "$1\|Error" "$WORK/python"; }
	wait_until 60 has_said 'restart the node'
	node_stop a
	node_start a --set data.port.kind=socket --set data.workers=2 --set data.clear=refuse "${SECURE[@]}"
	touch "$FILES/restarted"
	wait_until 60 has_said 'remove the user'
	"$GODWITCTL" user remove "$FILES/users" shop
	wait $client || fail "$(cat "$WORK/python")"
	sed -i "/^$client\$/d" "$WORK/pids"
	node_stop a
}

# The node comes back without its HTTPS address, and refuses the old ticket.
test_an_import_names_a_login_that_has_failed() {
	lone_node
	as admin set shop:1 apples >/dev/null
	as admin export >"$WORK/items" 2>"$WORK/output"
	local before
	before=$(counter a hellos_granted)
	mkfifo "$WORK/input"
	as admin --timeout 1s import <"$WORK/input" >"$WORK/import" 2>&1 &
	local import=$!
	exec 9>"$WORK/input"
	has_session() { [ "$(counter a hellos_granted)" -gt "$before" ]; }
	wait_until 20 has_session
	node_stop a
	node_start a --set data.port.kind=socket --set data.workers=2 "${SECURE[@]}" --set admin.tls_listen=0.0.0.0:7782 9>&-
	cat "$WORK/items" >&9
	exec 9>&-
	! wait $import || fail "imported without a login"
	expect_match "message" "$(cat "$WORK/import")" 'the login has failed: no ticket from 127.0.0.1:7781'
	node_stop a
}

# sealed_client MODE
sealed_client() {
	in_net a env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" \
		python3 -B "$TOP/tests/integration/sealed_client.py" "$FILES" "$1"
}

# First HTTP in clear has port 7780. Then HTTPS has it, as in the chart.
test_a_login_without_a_port_reaches_both_usual_ones() {
	skip_when_sanitized
	lone_node
	sealed_client ports >"$WORK/output" 2>&1 || fail "port 7781"
	node_stop a
	GODWIT_CA_FILE=$FILES/ca.pem node_start a --set data.port.kind=socket "${SECURE[@]}" --set admin.listen=off --set admin.tls_listen=0.0.0.0:7780
	sealed_client ports >"$WORK/output" 2>&1 || fail "port 7780"
	node_stop a
}

test_a_login_without_a_port_names_the_one_that_answers() {
	skip_when_sanitized
	net_create a
	make_files 127.0.0.1
	sealed_client busy >"$WORK/output" 2>&1 || fail "the client"
}

test_a_login_finds_its_files_after_a_change_of_directory() {
	skip_when_sanitized
	lone_node
	sealed_client chdir >"$WORK/output" 2>&1 || fail "the client"
	node_stop a
}

test_a_secret_file_causes_no_storm_of_logins_after_a_removal() {
	skip_when_sanitized
	lone_node
	sealed_client file 2>"$WORK/output" | { read -r _ && "$GODWITCTL" user remove "$FILES/users" shop; }
	expect_equal "exit code" "${PIPESTATUS[0]}" 0
	node_stop a
}

test_256_python_threads_share_one_login() {
	skip_when_sanitized
	lone_node
	sealed_client crowd >"$WORK/output" 2>&1 || fail "the crowd"
	node_stop a
}

test_godwit_bench_opens_1000_sealed_sessions() {
	lone_node
	ulimit -n 2048
	in_net a "$BUILD/godwit-bench" --admin 127.0.0.1:7781 --ca-file "$FILES/ca.pem" --sessions 500 --spread --load 2000 --verify \
		--mix get=1,set=1,increment=1 --outstanding 32 --warmup 0 --duration 500ms --timeout 20s --quiet >"$WORK/output" 2>&1 || fail "godwit-bench"
	wait_until 10 has_counted a hellos_granted 1000
	expect_equal "sessions in clear" "$(counter a hellos_clear)" 0
	node_stop a
}

# ---- clusters ----

# Nodes a, b and c with users. Commands still reach them over HTTP, with the secret of the user admin.
secure_cluster() {
	make_files 10.88.0.{1..3}
	export GODWIT_TOKEN_FILE=$FILES/admin.secret
	COPIES+=("${SECURE[@]}" "$@")
	copies_form a b c
}

# sealed_load_start LIFETIME_S
sealed_load_start() {
	LOGIN_ADMIN=10.88.0.3:7781,10.88.0.1:7781,10.88.0.2:7781 LOGIN_CA_FILE=$FILES/ca.pem LOGIN_SECRET=$(cat "$FILES/shop.secret") \
		LOGIN_LIFETIME_S=$1 checked_load_start 3000
}

has_arrived() {
	ctl a -o json partitions | fields partition owner state | grep -qx "0 $1 owned"
}

test_a_capture_of_a_sealed_client_a_move_and_a_failover_shows_no_key_or_value() {
	local target=a
	secure_cluster --set data.clear=refuse
	capture_start a b c
	sealed_load_start 6
	! has_arrived a || target=b
	ctl a migrate 0 $target --no-wait >/dev/null
	wait_until 40 has_arrived $target
	node_kill c
	wait_until 20 owns a c 0
	wait_until 60 has_copies a 2
	checked_load_end
	capture_end
	expect_captured client_sealed copy bus
	expect_nothing_readable
	expect_equal "of the client" "$(captured client_readable) $(captured client_clear)" "0 0"
}

test_the_same_capture_shows_a_client_in_clear() {
	secure_cluster --set data.clear=allow
	capture_start a
	checked_load_start 3000
	checked_load_end
	capture_end
	expect_captured client_readable client_clear
}

has_no_problem() {
	ctl a cluster check >/dev/null && ctl b cluster check >/dev/null && ctl c cluster check >/dev/null
}

# Waits until the load has a new ticket, and sessions with it at all nodes.
await_new_sessions() {
	local node
	for node in a b c; do
		wait_until 30 has_counted $node hellos_granted $(($(counter $node hellos_granted) + 2))
	done
}

test_a_cluster_comes_to_refuse_and_rotates_key_and_certificate_under_sealed_load() {
	local old new keys node
	secure_cluster --set data.clear=allow
	sealed_load_start 15
	ctl hub --server "$(data_address a)" set other 1 >/dev/null
	for node in a b c; do
		node_stop $node
		cluster_start $node "${COPIES[@]}" --set data.clear=refuse
		wait_until 60 has_share $node
		wait_until 60 has_no_problem
	done
	expect_equal "in clear" "$(code_of ctl hub --server "$(data_address a)" --timeout 500ms get other)" 5

	old=$(cat "$WORK/key") new=$("$GODWITCTL" cluster key)
	for keys in "$old"$'\n'"$new" "$new"$'\n'"$old" "$new"; do
		echo "$keys" >"$WORK/key"
		for node in a b c; do
			ctl $node cluster reload-keys >/dev/null
		done
		await_new_sessions
	done
	"$GODWITCTL" secure init "$FILES" 10.88.0.{1..3} >/dev/null
	for node in a b c; do
		wait_until 20 logged $node 'uses a file that has changed kind=certificates'
	done
	await_new_sessions
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
}

test_a_write_replayed_after_1_29_and_60_seconds_is_not_repeated() {
	skip_when_sanitized
	lone_node --set data.workers=1
	in_net a env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" \
		python3 -B "$TOP/tests/integration/sealed_client.py" "$FILES" replay >"$WORK/output" 2>&1 || fail "the replay"
	expect_equal "executed, and stale" "$(counter a op_increment) $(counter a drop_seal_stale)" "1 2"
	node_stop a
}

run_tests
