#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Clients that were given one address live through an overload, joins, new certificates and the replacement of all hosts.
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
	[[ ${CLIENTS[*]} != *go ]] || client_start go env LOGIN_ADMIN=10.77.0.1:7781 "$GO_CLIENT" steady 10.77.0.1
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

test_clients_outlive_an_overload_and_all_their_hosts() {
	local client
	skip_when_sanitized
	if has_go || [ -n "${FORBID_SKIPS:-}" ]; then
		build_go_client
	else
		echo "# There is no Go, so the Go package is left out."
		CLIENTS=(python)
	fi
	PRODUCTION_HOSTS=(a b c d e f)
	production_form --set data.workers=2
	LOGIN_ADMIN=10.77.0.1:7781 LOGIN_LIFETIME_S=6 LOAD_RATE=100 checked_load_start 3000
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
