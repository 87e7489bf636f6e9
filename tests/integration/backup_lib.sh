# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# These functions start single nodes, and hold a backup or a restore halfway, so that a case can break something meanwhile. They need cluster_lib.sh.

# single NUMBER [ARGUMENT...]: starts a node without a cluster at 127.0.0.NUMBER.
single() {
	node_start "a/$1" --set data.address="127.0.0.$1/8" --set admin.listen="127.0.0.$1:7780" "${@:2}"
}

# at NUMBER ARGUMENT...
at() {
	ctl a --server "127.0.0.$1" --admin "http://127.0.0.$1:7780" "${@:2}"
}

# expect_outcome CODE REGEX COMMAND...
expect_outcome() {
	expect_equal "exit code of ${*:3}" "$(code_of "${@:3}")" "$1"
	expect_match "output of ${*:3}" "$(cat "$WORK/output")" "$2"
}

# numbered_items COUNT: prints lines for an import. Each value has 1,000 bytes.
numbered_items() {
	seq "$1" | awk '{ printf "{\"key\":\"kept:%d\",\"value\":\"%01000d\"}\n", $1, $1 }'
}

# expect_numbered_items COUNT FILE: the backup or export has them all, each at least once.
expect_numbered_items() {
	grep '^{"key":"kept:' "$2" | sed 's/,"backup_check":[0-9]*//' | sort -u | cmp - <(numbered_items "$1" | sort) || fail "$2 lacks items"
}

# Passes 300 KB on, and the rest after let_pipe_go.
held_pipe() {
	head -c 300000
	touch "$WORK/is-held"
	while [ -e "$WORK/is-held" ]; do
		sleep 0.1
	done
	cat
}

# hold_backup COMMAND...: the command is godwitctl with its options. The backup goes to $WORK/backup.
hold_backup() {
	(set -o pipefail && "$@" backup - | held_pipe >"$WORK/backup") >"$WORK/held.log" 2>&1 &
	HELD=$!
	wait_until 20 test -e "$WORK/is-held"
}

# hold_restore COMMAND...: holds it while it stores the items of $WORK/backup.
hold_restore() {
	local library=$BUILD/tests/shapes/held_copy.so
	build_target "${library#"$TOP"/}"
	HELD_FILE=$WORK/is-held LD_PRELOAD="${LD_PRELOAD:-} $library" "$@" restore - < <(cat "$WORK/backup") >"$WORK/held.log" 2>&1 &
	HELD=$!
	wait_until 20 test -e "$WORK/is-held"
}

# hold_verification COMMAND...: holds a restore of $WORK/backup before it checks the room.
hold_verification() {
	(held_pipe <"$WORK/backup" | "$@" restore -) >"$WORK/held.log" 2>&1 &
	HELD=$!
	wait_until 20 test -e "$WORK/is-held"
}

let_pipe_go() {
	rm -f "$WORK/is-held"
}

# expect_held_to_end CODE REGEX
expect_held_to_end() {
	local code=0
	let_pipe_go
	wait "$HELD" || code=$?
	expect_match "messages" "$(cat "$WORK/held.log")" "$2"
	expect_equal "exit code" $code "$1"
}
