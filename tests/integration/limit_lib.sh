# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# Runs and fills a single node under a limit that the kernel enforces. It needs group_lib.sh.

# limited_prepare [MIB]: makes the group of the node a, with that limit.
limited_prepare() {
	skip_when_sanitized
	LIMIT_MIB=${1:-} groups_create a
	net_create a
}

# limited_launch [ARGUMENT...]: the node has the default of storage.memory, and saves.
limited_launch() {
	# shellcheck disable=SC2034 # node_launch reads it
	local NODE_DEFAULTS=(--set data.port.kind=socket --set data.address=127.0.0.1/8 --set resp.listen=127.0.0.1:6379
		--set storage.snapshot="$WORK/items")
	GODWITD=$(in_group a) node_launch a "$@"
}

limited_start() {
	limited_launch "$@"
	wait_until "$READY_S_MAX" node_is_ready a
}

# keys COMMAND [ARGUMENT...]: runs limited_store.py, and sets KEYS to its count.
keys() {
	KEYS=$(in_net a python3 -B "$TOP/tests/integration/limited_store.py" "$WORK/keys" - 127.0.0.1 "$@" 2>"$WORK/output") || fail "keys $*"
	echo "# $*: $KEYS keys, $(resident_mib) MiB resident"
}

resident_mib() {
	awk '/^VmRSS/ { print int($2 / 1024) }' "/proc/$(node_pid a)/status"
}

cpu_ticks() {
	awk '{ print $14 + $15 }' "/proc/$(node_pid a)/stat"
}

# flood COUNT: writes so many counters, and prints whether one was refused.
flood() {
	in_net a "$BUILD/godwit-bench" --server 127.0.0.1 --load "$1" --value-size 8 --ops 32 --duration 0 --timeout 30s --allow-missing \
		>"$WORK/output" 2>&1 || true
	grep -q no_space "$WORK/output" && echo refused || echo accepted
}

# expect_full_at LIMIT WORDS: the node runs, its log names that limit, and the log and the check tell the operator to give it more WORDS.
expect_full_at() {
	kill -0 "$(node_pid a)" || fail "the node has ended"
	logged a "keeps within a limit.* limit=$1 " || fail "the log does not name the limit $1"
	wait_until 20 logged a "full: writes are refused; .*$2"
	expect_match "the check" "$(ctl a cluster check 2>&1 || true)" "is full: .*more $2"
}

show_memory_as() {
	sed "s/^MemTotal:.*/MemTotal: $(($1 * 1024)) kB/" /proc/meminfo >"$WORK/meminfo"
}

has_limit() {
	grep 'keeps within a limit' "$(node_log a)" | tail -n 1 | grep -q "limit=container limit_mib=$1 "
}

# has_free_mib MIB: so much of the items' memory is free.
has_free_mib() {
	[ "$(in_net a curl -sf --max-time 10 127.0.0.1:7780/metrics | awk '/^godwit_memory_bytes.*"free"/ { printf "%d\n", $2 / 2 ^ 20 }')" -ge "$1" ]
}
