#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# godwitctl clients lists the clients of the data port and of HTTP, and gives no all-clear that a member cannot vouch for.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/migration_lib.sh
. "$(dirname "$0")/migration_lib.sh"
# shellcheck source=tests/integration/release_lib.sh
. "$(dirname "$0")/release_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

# load_start NETWORK ARGUMENT...: godwit-bench sends 500 GETs a second until it gets a signal. LOAD is its process.
load_start() {
	ip netns exec "$(net_name "$1")" "$BUILD/godwit-bench" --load 100 --rate 500 --duration 300 --spread --timeout 10s --retries 5 \
		--quiet "${@:2}" >"$WORK/load.log" 2>&1 &
	LOAD=$!
	echo $LOAD >>"$WORK/pids"
}

# lists REGEX [OPTION...]: whether a line of the list at a matches.
lists() {
	ctl a clients "${@:2}" >"$WORK/output" 2>&1 && grep -Eq "$1" "$WORK/output"
}

lacks_data_port() {
	lists ' http ' --all && ! grep -q ' data ' "$WORK/output"
}

# cannot_tell REGEX
cannot_tell() {
	[ "$(code_of ctl a clients --old-secrets)" = 5 ] && grep -Eq "cannot tell who has an old secret, because $1" "$WORK/output"
}

# expect_clients_at ADDRESS REGEX_OF_THE_HOST
expect_clients_at() {
	net_create a
	node_start a --set data.port.kind=socket --set data.workers=8 --set data.address="$1"
	load_start a --server "$1" --sessions 3
	wait_until 20 lists "^ *[3-7][0-9]{2} .* 24 .* data +$2:[0-9]+ +- +[01]s$"
	ctl a --server "$1" set key value >"$WORK/output"
	kill -TERM "$LOAD"
	# Both programs say good-bye.
	wait_until 20 lacks_data_port
	node_stop a
}

test_the_sessions_of_eight_workers_make_one_row() {
	expect_clients_at 127.0.0.1 '127\.0\.0\.1'
}

test_a_client_of_ipv6_has_its_address() {
	expect_clients_at ::1 '\[::1\]'
}

# The load goes to b alone, which forwards two thirds of it. The nodes share one file of users.
test_a_password_changes_under_clients_of_the_data_port() {
	local secrets=$WORK/secrets
	PRODUCTION_SUBJECT='' production_form
	load_start hub --server 10.77.0.2 --admin 10.77.0.2:7781 --token-file "$secrets/app.secret"
	wait_until 30 lists '^ *[3-7][0-9]{2} .* b +data +10\.77\.0\.254:[0-9]+ +app +newest +[01]s$' --wide
	expect_equal "rows of the data port" "$(grep -c ' data ' "$WORK/output")" 1
	lists '^no connection or session has' --old-secrets || fail "no all-clear before the change"

	"$GODWITCTL" user add "$secrets/users" app write --all-keys >"$secrets/new.secret" 2>"$WORK/output"
	! lists '^no connection' --old-secrets || fail "an all-clear before the nodes have read the file"
	wait_until 20 lists ' b +data +10\.77\.0\.254:[0-9]+ +app +old ' --old-secrets
	kill -KILL "$LOAD"
	wait_until 20 lists '^ *0 .* app +old +([3-9]|[1-5][0-9])s$' --old-secrets

	"$GODWITCTL" user remove "$secrets/users" app --old-secrets >"$WORK/output"
	wait_until 20 lists ' data .* \(removed\) +removed ' --old-secrets
	! lists '^no connection' --old-secrets || fail "an all-clear beside a client whose secret was removed"
	lists ' data .* \(removed\) ' || fail "the crashed client has lost its row"
}

# One edit removes the first secret of web and adds a third one, so both files have one old secret.
test_a_member_with_other_old_secrets_prevents_the_all_clear() {
	local secrets=$WORK/secrets
	production_prepare
	"$GODWITCTL" user add "$secrets/users" web write session: >"$WORK/output" 2>&1
	cp "$secrets/users" "$secrets/users-c"
	production_start a b
	production_launch c --set node.name=c --set users.file="$secrets/users-c"
	wait_until 60 are_well a b c
	wait_until 20 lists '^the nodes know an old secret of the user web$' --old-secrets

	cp "$secrets/users" "$secrets/next"
	"$GODWITCTL" user remove "$secrets/next" web --old-secrets >"$WORK/output" 2>&1
	"$GODWITCTL" user add "$secrets/next" web write session: >"$WORK/output" 2>&1
	cp "$secrets/next" "$secrets/next-c"
	mv "$secrets/next" "$secrets/users"
	wait_until 20 cannot_tell 'node a has just read its users'
	wait_until 20 cannot_tell 'node c has other users.* ask again in a few seconds'
	expect_equal "digests for readers" "$(api a GET /v1/clients/local | grep -Eo 'history_s|users_digest')" history_s
	mv "$secrets/next-c" "$secrets/users-c"
	wait_until 20 lists '^no connection' --old-secrets
}

test_a_member_that_is_down_prevents_the_all_clear() {
	PRODUCTION_SUBJECT='' production_form
	node_stop c
	cannot_tell 'node c does not answer' || fail "an all-clear without the stopped member"
	production_start c
	wait_until 60 are_well a b c
	lists '^no connection' --old-secrets || fail "no all-clear with all members"

	fault c data-both on
	wait_until 30 sees_states a "a=alive b=alive c=dead "
	cannot_tell 'node c does not answer' || fail "an all-clear without the member that is cut off"
	lists '^no answer from c: it is down or cut off' || fail "the list does not name that member"
}

test_a_member_of_the_last_release_prevents_the_all_clear() {
	use_release "$LAST_RELEASE"
	net_create a
	GODWITD=$OLD_GODWITD socket_node 1 --set cluster.bootstrap=on
	socket_node 2 --set cluster.join=127.0.0.1:7800
	wait_until 20 is_well a
	cannot_tell 'this node is of release 0.7.0' || fail "an all-clear from the former release"
	export GODWIT_ADMIN=127.0.0.2:7780
	wait_until 20 cannot_tell 'node n1 is of release 0.7.0'
	lists '^node n1 is of release 0.7.0' --all || fail "the list does not name that member"
	expect_equal "exit code of the former godwitctl" "$(GODWITCTL=${OLD_GODWITD%/*}/godwitctl code_of ctl a clients --old-secrets)" 5
}

test_ten_thousand_sessions_behind_af_xdp_are_listed() {
	net_create a
	net_create hub
	link_create a eth0 hub eth0 8
	in_net hub ethtool -K eth0 tx off >"$WORK/output"
	in_net a ip address add 10.77.0.1/24 dev eth0
	in_net hub ip address add 10.77.0.254/24 dev eth0
	node_launch a --set data.port.kind=af_xdp --set data.address=10.77.0.1 --set data.workers=8
	wait_until "$READY_S_MAX" xdp_node_is_ready a
	ulimit -n 11000 || skip "this process may not open 11,000 files"
	load_start hub --server 10.77.0.1 --workers 10 --sessions 125 --take-turns
	wait_until 60 lists ' 10000 .* data +10\.77\.0\.254:' --memory
}

run_tests
