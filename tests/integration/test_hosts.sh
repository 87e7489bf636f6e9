#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# `godwitctl host remove` takes a host out of the files of init, and leaves files that a node accepts.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"

# options_of FOLDER
options_of() (
	use_defaults_of_users
	"$GODWITD" --print-config --config "$1/godwitd.yaml" --set data.address=::1 --set data.address_from_join=off
)

test_removing_a_host_keeps_other_names_and_options() {
	local files=$WORK/secrets
	"$GODWITCTL" init "$files" --cache --workers 3 fd00::{1,2,3,4,5} >"$WORK/output"
	"$GODWITCTL" secure init "$files" fd00::{1,2,3,4,5} balancer.example >"$WORK/output"
	sed -i 's/expect: 5/& # a note/' "$files/godwitd.yaml"
	"$GODWITCTL" host add "$files" fd00::6 >"$WORK/output"
	expect_match "steps" "$("$GODWITCTL" host remove "$files" fd00::6)" '^Removed fd00::6 .*secrets..This changes only.*The other nodes need no change'
	"$GODWITCTL" host remove "$files" fd00:0::1 >"$WORK/output"
	expect_match "steps below cluster.expect" "$("$GODWITCTL" host remove "$files" fd00::4)" 'Lowered cluster.expect to the 3 hosts'
	expect_match "names" "$(openssl x509 -in "$files/node.pem" -noout -ext subjectAltName | tail -n 1)" \
		'^ *IP Address:FD00[0:]*2, IP Address:FD00[0:]*3, IP Address:FD00[0:]*5, DNS:balancer.example$'
	expect_match "options" "$(options_of "$files")" "workers: 3.*'.fd00::2.:7800,.fd00::3.:7800,.fd00::5.:7800'"
	expect_equal "the line of cluster.expect" "$(grep expect: "$files/godwitd.yaml")" '  expect: 3 # a note'
	expect_equal "variables" "$(env -C "$files" sh -c '. ./godwitctl.env; printenv GODWIT_ADMIN GODWIT_SERVER' | xargs)" \
		'[fd00::2]:7781,[fd00::3]:7781,[fd00::5]:7781 [fd00::2]:7700,[fd00::3]:7700,[fd00::5]:7700'
	sed -i /votes_file/d "$files/godwitd.yaml"
	expect_match "steps without a file of votes" "$("$GODWITCTL" host remove "$files" fd00::5 2>&1)" 'two nodes cannot fail over.*the other nodes the new cluster.join and cluster.expect'
}

# expect_refusal CODE PATTERN ARGUMENT...
expect_refusal() {
	expect_equal "exit code for ${*:3}" "$(code_of "$GODWITCTL" host remove "${@:3}")" "$1"
	expect_match "message for ${*:3}" "$(cat "$WORK/output")" "$2"
}

test_a_refused_removal_changes_nothing() {
	local files=$WORK/secrets before
	"$GODWITCTL" init "$files" --store --copies 3 a b c >"$WORK/output"
	before=$(cat "$files"/*)
	expect_refusal 2 'expected the directory of init, and one host'
	expect_refusal 2 'expected the directory of init, and one host' "$files" a b
	expect_refusal 2 'without a port' "$files" a:7800
	expect_refusal 1 'd is not in cluster.join' "$files" d
	expect_refusal 1 'needs 3 hosts: add another one first' "$files" a
	expect_refusal 5 'name the directory that godwitctl init has filled' "$WORK" a
	expect_equal "files" "$(cat "$files"/*)" "$before"
}

run_tests
