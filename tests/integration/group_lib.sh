# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# Runs nodes in control groups of version 1 or 2, whose limit of memory the kernel enforces, and sends crowds to them.
# The functions from member_launch on need production_lib.sh.

HELPER=$TOP/tests/integration/crowded_cache.py

# groups_create NODE...: makes a control group for each node, as $GROUP/NODE. It gets a limit of LIMIT_MIB, if that is set.
groups_create() {
	local own node
	own=$(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup)
	GROUP=/sys/fs/cgroup${own:+/memory$own}/godwit-test-$BASHPID
	mkdir "$GROUP" 2>/dev/null || skip "cannot make a control group"
	trap 'case_clean; find "$GROUP" -depth -type d -exec rmdir {} +' EXIT
	[ -n "$own" ] || echo +memory >"$GROUP/cgroup.subtree_control" || skip "cannot limit the memory of a control group"
	for node in "$@"; do
		mkdir "$GROUP/$node"
		[ -z "${LIMIT_MIB:-}" ] || group_limit "$node" "$LIMIT_MIB" || skip "cannot limit the memory of a control group"
	done
}

# group_limit NODE MIB: the node . stands for the group above all others.
group_limit() {
	if [ -e "$GROUP/$1/memory.max" ]; then
		echo "$2M" >"$GROUP/$1/memory.max"
	else
		# Version 1 counts sockets only if they have a limit.
		echo "$2M" | tee "$GROUP/$1"/memory.{,kmem.tcp.}limit_in_bytes >/dev/null
	fi
}

# groups_watch NODE...: from now on $WORK/peak has the most MiB that one of their groups could not have reclaimed.
groups_watch() {
	python3 -B "$HELPER" watch "$WORK/peak" "${@/#/$GROUP/}" &
	echo $! >>"$WORK/pids"
}

# in_group NODE: prints a program that runs $GODWITD in that node's group. `ip netns exec` hides the control groups, so it returns
# to the mounts of this shell. If $WORK/meminfo exists, the node sees that file as /proc/meminfo.
in_group() {
	cat >"$WORK/in-group-$1" <<-END
		#!/bin/sh
		[ "\$1" = inside ] || exec nsenter --mount=/proc/$$/ns/mnt unshare --mount "\$0" inside "\$@"
		shift
		[ ! -e "$WORK/meminfo" ] || mount --bind "$WORK/meminfo" /proc/meminfo
		echo \$\$ >"$GROUP/$1/cgroup.procs" && exec "$(realpath "$GODWITD")" "\$@"
	END
	chmod +x "$WORK/in-group-$1"
	echo "$WORK/in-group-$1"
}

# member_launch NODE [ARGUMENT...]
member_launch() {
	GODWITD=$(in_group "$1") production_launch "$1" --set node.name="$1" "${@:2}"
}

# metric NAME: prints its sum at the node a.
metric() {
	api a GET /metrics | awk -v name="godwit_$1" '$1 == name || index($1, name "{") == 1 { sum += $2 } END { printf "%.0f\n", sum }'
}

data_mib() {
	echo $(($(metric item_bytes) >> 20))
}

# crowd KIND COUNT: those clients of careless.py come to the node a. On a busy machine they need several runs to connect so often.
crowd() {
	local connected=0 count
	# The file of `godwitctl init` opens the memcached port only for a cache.
	[ "${PRODUCTION_MODE:-store}" = cache ] || local -x WITHOUT_MEMCACHED=1
	while [ $connected -lt "$2" ]; do
		in_net hub python3 -B "$TOP/tests/integration/careless.py" "$1" "$2" 2 10.77.0.1 "$WORK/secrets" >"$WORK/output" 2>&1 || fail "careless.py $*"
		echo "# $*: peak $(cat "$WORK/peak") MiB, $(cat "$WORK/output")"
		cat "$WORK/output" >>"$WORK/crowds"
		count=$(grep -oP '"connected": \K[0-9]+' "$WORK/output")
		expect_at_most "clients that have connected in one run" $(($2 / 10)) "$count"
		connected=$((connected + count))
	done
}

# expect_probes_served [REASON...]: beside the crowds since the last call, requests of careless.py's well-behaved clients have failed
# only for these reasons.
expect_probes_served() {
	local others
	others=$(jq -sc --args '[.[] | .small, .http, .medium | .reasons | keys[]] - $ARGS.positional | unique' "$@" <"$WORK/crowds")
	rm "$WORK/crowds"
	expect_equal "reasons for which well-behaved clients have failed" "$others" '[]'
}

# burst COUNT [VALUE-SIZE GETS]
burst() {
	in_net hub python3 -B "$HELPER" burst "$WORK/secrets" 10.77.0.1 "$1" "${2:-1000}" "${3:-10000}" >"$WORK/output" 2>&1 || fail "burst $1"
	echo "# burst $1: peak $(cat "$WORK/peak") MiB, data $(data_mib) MiB, $(cat "$WORK/output")"
}

# hog MIB [MIB-PER-S]: another process takes so much memory in the group of the node a, which hears nothing of it.
hog() {
	: >"$WORK/hog"
	(echo $BASHPID >"$GROUP/a/cgroup.procs" && exec python3 -B "$HELPER" hog "$1" "${2:-50}" >"$WORK/hog" 2>&1) &
	echo $! >>"$WORK/pids"
	wait_until 30 grep -qs taken "$WORK/hog"
}

# expect_no_kill NODE...
expect_no_kill() {
	local node
	for node in "$@"; do
		kill -0 "$(node_pid "$node")" || fail "$node has ended"
	done
	echo "# the peak of a group was $(cat "$WORK/peak") of $LIMIT_MIB MiB; connections were delayed $(metric resp_memory_delays_total) times"
	expect_at_most "the peak of a group in MiB" "$(cat "$WORK/peak")" "$LIMIT_MIB"
}
