#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A client's list names the three nodes of its cluster, and before them the host d, where a node of another cluster runs.
# That stranger would serve the client: it has the same certificate and users, and it admits clients in clear.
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

SERVERS=10.77.0.4,10.77.0.1,10.77.0.2,10.77.0.3

# form_cache: the key "own" marks the cluster.
form_cache() {
	skip_when_sanitized
	PRODUCTION_HOSTS=(a b c d)
	PRODUCTION_MODE=cache production_form --set data.workers=2
	ctl a set own yes >"$WORK/output"
}

# stranger_start [ARGUMENT...]
stranger_start() {
	node_start d --set data.port.kind=socket --set data.address=10.77.0.4/24 --set data.workers=2 "$@"
}

# python_start [ARGUMENT...]
python_start() {
	client_start python env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" \
		python3 -B "$TOP/tests/integration/stranger_client.py" "$SERVERS" "$@"
	client_order python own_cluster
}

# signal_cluster SIGNAL
signal_cluster() {
	local node
	for node in a b c; do
		node_signal $node "$1"
	done
}

test_a_client_ignores_a_stranger_that_starts_in_an_outage_and_finds_a_new_cache() {
	local node
	PRODUCTION_PLAIN=1 form_cache
	python_start
	signal_cluster STOP
	stranger_start
	client_order python outage
	signal_cluster CONT
	client_order python own_cluster
	wait_until 60 are_well a b c
	client_order python new_clients
	for node in a b c; do
		node_kill $node
		find "$WORK/$node" -mindepth 1 ! -name godwitd.yaml -delete
	done
	production_start a b c
	client_order python new_cluster
	expect_equal "sessions at the stranger" "$(counter d hellos_granted)" 0
}

test_clients_that_log_in_at_a_stranger_still_take_their_own_cluster() {
	form_cache
	"$GODWITCTL" host add "$WORK/secrets" 10.77.0.4 >"$WORK/output" 2>&1 || fail "host add"
	stranger_start --set 'admin.tls_listen=*:7781' --set tls.certificate_file="$WORK/secrets/node.pem" \
		--set tls.key_file="$WORK/secrets/node.key" --set users.file="$WORK/secrets/users"
	python_start "${SERVERS//,/:7781,}:7781" "$WORK/secrets"
	client_order python new_clients
	signal_cluster STOP
	client_order python outage
	signal_cluster CONT
	client_order python own_cluster
	expect_equal "sessions at the stranger" "$(counter d hellos_granted)" 0
}

run_tests
