#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The CPU time that godwitctl and a node take together to export and import small items: keys of 16 bytes, values of 32, and every fourth
# with a time to live. As root, after `make`. The file goes to $TMPDIR.
#
#	ITEMS    numbers of items, one run for each (1000000)
#	OLD      the build folder of another release, which is measured with the first number
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"

node_seconds() {
	awk -v hz="$(getconf CLK_TCK)" '{ print ($14 + $15) / hz }' "/proc/$(node_pid a)/stat"
}

# measure LABEL COMMAND: the report goes to descriptor 3.
measure() {
	local before TIMEFORMAT='%U %S %R'
	before=$(node_seconds)
	{ time ctl a --server 127.0.0.1 "$2" 2>"$WORK/output"; } 2>"$WORK/time" || fail "$2"
	expect_equal "said" "$(cat "$WORK/output")" "$COUNT items $2ed"
	awk -v label="$1 $2 of $COUNT" -v before="$before" -v after="$(node_seconds)" '{
		printf "%-26s %6.2f s of CPU (godwitctl %.2f, node %.2f) in %.1f s\n", label, $1 + $2 + after - before, $1 + $2, after - before, $3
	}' "$WORK/time" >&3
}

lines() {
	awk -v count="$COUNT" 'BEGIN { for (i = 0; i < count; i++)
		printf "{\"key\":\"user:%011d\",%s\"value\":\"%032d\"}\n", i, i % 4 ? "" : "\"ttl_ms\":86400000,", i }'
}

start() {
	node_start a --set data.port.kind=socket --set data.address=127.0.0.1/8 --set storage.memory=$((64 + COUNT / 10000))M
}

# run LABEL BUILD: what the release has exported is imported into an empty node.
run() {
	GODWITD=$2/godwitd GODWITCTL=$2/godwitctl
	start
	lines | in_net a "$BUILD/godwitctl" --server 127.0.0.1 --timeout 5s import 2>"$WORK/output" || fail "filling the node"
	measure "$1" export >"$WORK/items"
	node_stop a
	start
	measure "$1" import <"$WORK/items"
	expect_equal "items" "$(ctl a count)" "$COUNT"
	node_stop a
}

test_export_and_import() {
	local old=${OLD:-}
	exec 3>&1
	net_create a
	for COUNT in ${ITEMS:-1000000}; do
		[ -z "$old" ] || run old "$old"
		old=
		run new "$BUILD"
	done
}

run_tests
