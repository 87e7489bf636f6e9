#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The fence keeps its command from the machine, and leaves nothing behind.
# shellcheck source=tests/containers/lib.sh
. "$(dirname "$0")/lib.sh"
FENCE=$TOP/tests/containers/fence

test_the_fence_has_no_way_out_and_no_setting_to_change() {
	local file
	expect_equal "interfaces that are up" "$("$FENCE" ip -oneline link show up | awk '{ print $2 }')" lo:
	expect_equal "routes" "$("$FENCE" sh -c 'ip route; ip -6 route | grep -v "^::1 "' || true)" ""
	for file in /proc/sys/vm/overcommit_memory /sys/module /etc; do
		expect_match "mount of $file" "$("$FENCE" findmnt --noheadings --output VFS-OPTIONS --target $file | tail -n 1)" '^ro'
	done
	expect_equal "exit code" "$(code_of "$FENCE" sh -c 'exit 7')" 7
}

test_a_folder_that_the_fence_hides_is_explained() {
	local folder code
	folder=$(mktemp -d /var/tmp/godwit-hidden-XXXXXX)
	code=$(cd "$folder" && code_of "$FENCE" true)
	rmdir "$folder"
	expect_equal "exit code" "$code" 1
	expect_match "message" "$(cat "$WORK/output")" 'move the checkout'
}

has_started() {
	compgen -G "$WORK/godwit-fence-*/started" >/dev/null
}

# A control group can be removed only when all its processes have ended.
test_an_interrupted_fence_leaves_nothing() {
	local signal fence group groups
	for signal in TERM KILL; do
		# shellcheck disable=SC2016 # the fence sets it
		TMPDIR=$WORK "$FENCE" sh -c 'setsid sleep 600 & touch "$SITE/started"; wait' &
		fence=$!
		echo $fence >>"$WORK/pids"
		wait_until 10 has_started
		groups=$(cat "$WORK"/godwit-fence-*/groups)
		[ -d "$(head -n 1 <<<"$groups")" ] || fail "the fence has no control group"
		kill -s $signal $fence
		wait $fence 2>/dev/null || true
		sed -i "/^$fence\$/d" "$WORK/pids"
		# After SIGKILL, the next fence removes what is left.
		[ $signal = TERM ] || TMPDIR=$WORK "$FENCE" true
		for group in $groups; do
			[ ! -e "$group" ] || fail "$group is left after SIG$signal"
		done
		expect_equal "folders after SIG$signal" "$(find "$WORK" -name 'godwit-fence-*')" ""
	done
}

run_tests
