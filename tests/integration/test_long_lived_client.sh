#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Clients that were given one address live through an overload, joins, new certificates, new passwords and the replacement of all hosts.
# history_client uses libgodwit, long_lived_client.py both Python clients, and tests/go/steady.go the Go package. They check every outcome.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"
# shellcheck source=tests/integration/go_lib.sh
. "$(dirname "$0")/go_lib.sh"

CLIENTS=(python go)

clients_start() {
	client_start python env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" \
		python3 -B "$TOP/tests/integration/long_lived_client.py" "$WORK/secrets"
	[[ ${CLIENTS[*]} != *go ]] || client_start go "$GO_CLIENT" steady 10.77.0.1
}

# order LINE
order() {
	local client
	for client in "${CLIENTS[@]}"; do
		client_order "$client" "$1"
	done
}

# overload CLIENT: the clients' link carries 4 Mbit/s meanwhile. The nodes' own traffic does not pass it.
overload() {
	in_net hub tc qdisc add dev data root tbf rate 4mbit burst 16k latency 1s
	client_order "$1" flood flooded
	in_net hub tc qdisc delete dev data root
	client_order "$1" check "done flood"
	grep '^#' "$WORK/$1.log"
}

# replace OLD NEW: as docs/operations.md says. All nodes get the new certificate.
replace() {
	"$GODWITCTL" host add "$WORK/secrets" "$(data_address "$2")" >"$WORK/output" 2>&1 || fail "host add"
	sed "$PRODUCTION_CHANGES; s,/etc/godwit,$WORK/secrets,; s,/var/lib/godwit,$WORK/$2," "$WORK/secrets/godwitd.yaml" >"$WORK/$2/godwitd.yaml"
	production_start "$2"
	await_check 120 "$2"
	order "$2 has joined"
	wait_until 60 ctl "$1" cluster leave >"$WORK/output" 2>&1
	node_end "$1"
	await_check 120 "$2"
	order "$1 has left"
}

# Each ticket is refused afterwards.
change_key() {
	local old new keys node
	old=$(cat "$WORK/secrets/cluster.key") new=$("$GODWITCTL" cluster key)
	for keys in "$old"$'\n'"$new" "$new"$'\n'"$old" "$new"; do
		echo "$keys" >"$WORK/secrets/cluster.key"
		for node in d e f; do
			ctl $node cluster reload-keys >"$WORK/output"
		done
	done
}

# The clients read the secret of app by a link into a folder, as from a volume of Kubernetes.
form_cluster() {
	skip_when_sanitized
	if has_go || [ -n "${FORBID_SKIPS:-}" ]; then
		build_go_client
	else
		echo "# There is no Go, so the Go package is left out."
		CLIENTS=(python)
	fi
	production_form --set data.workers=2
	mkdir -p "$WORK/volume/first"
	cp "$WORK/secrets/app.secret" "$WORK/volume/first/secret"
	ln -s first "$WORK/volume/data"
	ln -s data/secret "$WORK/volume/secret"
	export LOGIN_SECRET_FILE=$WORK/volume/secret
	unset LOGIN_ADMIN
}

# Each of these puts the file $WORK/new.secret in place.
by_rename() {
	mv "$WORK/new.secret" "$WORK/volume/data/secret"
}

by_link() {
	local old
	old=$(realpath "$WORK/volume/data")
	mkdir "$WORK/volume/second"
	mv "$WORK/new.secret" "$WORK/volume/second/secret"
	ln -s second "$WORK/volume/next"
	mv -T "$WORK/volume/next" "$WORK/volume/data"
	rm -r "$old"
}

# The clients see the empty file, and then half a secret.
by_redirection() {
	{
		sleep 2.5
		head -c 32 "$WORK/new.secret"
		sleep 2.5
		tail -c +33 "$WORK/new.secret"
	} >"$LOGIN_SECRET_FILE"
}

lists_old_secrets() {
	ctl a clients --old-secrets >"$WORK/output" 2>&1 && grep -Eq "$1" "$WORK/output"
}

add_secret() {
	"$GODWITCTL" user add "$WORK/secrets/users" app >"$WORK/new.secret" 2>"$WORK/output"
}

remove_old_secret() {
	"$GODWITCTL" user remove "$WORK/secrets/users" app --old-secrets
}

count_denials() {
	echo $(($(counter a status_denied) + $(counter b status_denied) + $(counter c status_denied)))
}

test_clients_follow_a_new_password() {
	local way node
	form_cluster
	LOAD_RATE=100 checked_load_start 3000
	clients_start
	# These are the steps of docs/operations.md. Each crowd leaves idle handles with the old secret.
	for way in by_rename by_link by_redirection; do
		order "crowd before the change $way"
		add_secret
		wait_until 20 lists_old_secrets ' data .* app +old '
		$way
		wait_until 15 lists_old_secrets '^no connection or session has'
		remove_old_secret
		wait_until 20 lists_old_secrets '^no node knows an old secret'
	done
	expect_equal "denials" "$(count_denials)" 0

	# The file changes before the nodes know its secret.
	add_secret
	by_rename
	order "crowd with an early secret"
	wait_until 20 lists_old_secrets '^no connection or session has'
	remove_old_secret

	# The old secret ends before the clients have seen the new one.
	add_secret
	wait_until 20 lists_old_secrets ' data .* app +old '
	remove_old_secret
	by_rename
	for node in a b c; do
		node_signal $node HUP
	done
	order "crowd after a hasty removal"
	(($(count_denials) > 0)) || fail "no client has met the removal"
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
}

test_clients_outlast_a_node_that_lacks_the_new_password() {
	form_cluster
	node_stop c
	cp "$WORK/secrets/users" "$WORK/c/users"
	sed -i "s,$WORK/secrets/users,$WORK/c/users," "$WORK/c/godwitd.yaml"
	production_start c
	await_check 120 c
	LOAD_RATE=100 checked_load_start 3000
	# A client can use the former secret only until its ticket expires, so these have the default lifetime.
	SHORT_LIFETIME_S=3600 clients_start
	order "crowd before the change"
	add_secret
	by_rename
	wait_until 20 logged c 'refused tickets'
	# The clients offer the new secret again each second.
	sleep 3
	order "crowd while c lacks the secret"
	cp "$WORK/secrets/users" "$WORK/c/users"
	wait_until 30 lists_old_secrets '^no connection or session has'
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
}

test_clients_outlive_an_overload_and_all_their_hosts() {
	local client
	PRODUCTION_HOSTS=(a b c d e f)
	form_cluster
	LOGIN_LIFETIME_S=6 LOAD_RATE=100 checked_load_start 3000
	clients_start
	order "crowd at the start"
	for client in "${CLIENTS[@]}"; do
		overload "$client"
	done
	replace a d
	# Another cluster with the same certificate and users takes the only address that the Python and Go clients were given.
	node_start a --set data.port.kind=socket --set data.address=10.77.0.1/24 --set data.workers=2 --set 'admin.tls_listen=*:7781' \
		--set tls.certificate_file="$WORK/secrets/node.pem" --set tls.key_file="$WORK/secrets/node.key" --set users.file="$WORK/secrets/users"
	order "crowd beside a stranger"
	replace b e
	replace c f
	change_key
	order "crowd at the new hosts"
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
	expect_equal "sessions at the stranger" "$(counter a hellos_granted)" 0
}

run_tests
