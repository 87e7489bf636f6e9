#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The programs in BUILD/arm under $EMULATOR, beside those of this machine. `make check-arm` runs it.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/../integration/cluster_lib.sh"

# emulated PROGRAM: prints the name of a script that runs it.
emulated() {
	printf '#!/bin/sh\nexec %s "%s" "$@"\n' "${EMULATOR:?}" "$BUILD/arm/$1" >"$WORK/$1"
	chmod +x "$WORK/$1"
	echo "$WORK/$1"
}

items() {
	ctl a --server "$1" --admin "$1:7780" export 2>/dev/null | grep -o '"key": *"[^"]*", *"value": *"[^"]*"' | sort
}

# The index has to grow on the way. Keys of 9 to 16 bytes are hashed by AES.
test_items_pass_between_architectures_by_requests_snapshots_and_moves() {
	local arm before
	arm=$(emulated godwitd)
	net_create a
	GODWITD=$arm socket_node 1 --set cluster.bootstrap=on --set data.workers=1 --set storage.snapshot="$WORK/snapshot"
	wait_until 60 is_well a
	seq 100000 | sed 's/.*/{"key": "key:&", "value": "value of &"}/' | ctl a --server 127.0.0.1 import >"$WORK/output" 2>&1 ||
		fail "import: $(cat "$WORK/output")"
	expect_equal "value by Arm's godwitctl" "$(GODWITCTL=$(emulated godwitctl) ctl a --server 127.0.0.1 get key:99999)" "value of 99999"
	expect_match "status" "$(ctl a -o json status | tr -d ' \n')" '"slow_paths":\[\].*"index_grown":[1-9]'
	before=$(items 127.0.0.1)
	expect_equal "items" "$(wc -l <<<"$before")" 100000
	ctl a snapshot save >/dev/null
	expect_equal "items in Arm's snapshot" "$("$GODWITCTL" snapshot export "$WORK/snapshot" 2>/dev/null | wc -l)" 100000
	socket_node 2 --set cluster.join=127.0.0.1:7800
	wait_until 60 has_share n2
	wait_until 60 is_well a
	node_stop a/1
	[ "$(items 127.0.0.2)" = "$before" ] || fail "the items differ after their move"
	node_stop a/2
}

test_larger_pages_are_refused() {
	if $EMULATOR -p 65536 "$BUILD/arm/godwitd" --version 2>&1 | grep -qi deprecated; then
		skip "this qemu cannot change the size of pages"
	fi
	net_create a
	expect_equal "exit code" "$(code_of in_net a "$(EMULATOR="$EMULATOR -p 65536" emulated godwitd)" "${NODE_DEFAULTS[@]}" \
		--set data.address=127.0.0.1/8)" 1
	expect_match "message" "$(cat "$WORK/output")" 'pages of 64 KiB: boot one with pages of 4 KiB'
}

run_tests
