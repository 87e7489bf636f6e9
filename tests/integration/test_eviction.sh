#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What full caches keep. Each node holds about 30,000 items.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

# cache_node NUMBER [ARGUMENT...]
cache_node() {
	socket_node "$1" --set storage.memory=32M --set storage.eviction=on --set data.idle=adaptive --set data.workers=1 \
		--set memcached.listen="127.0.0.$1:11211" "${@:2}"
	wait_until 10 logged "a/$1" 'memcached: clients can connect'
}

load() {
	in_net a python3 "$TOP/tests/integration/eviction_load.py" "$@"
}

test_threads_and_workers_hit_as_often_as_one_worker() {
	local shape hits one=
	net_create a
	for shape in 1/0 1/2 2/0 4/1; do
		cache_node 1 --set cluster.bootstrap=on --set data.workers="${shape%/*}" --set tcp.threads="${shape#*/}"
		hits=$(load hits)
		node_stop a/1
		rm "$WORK/a.1.log"
		echo "# workers/threads $shape: $hits hits of 10000"
		: "${one:=$hits}"
		[ "$hits" -gt 5000 ] && [ "$hits" -ge $((one - 50)) ] || fail "workers/threads $shape: $hits hits of 10000, one worker has $one"
	done
}

# is_settled NODE-COUNT COPIES: each node owns its share, and all copies are made.
is_settled() {
	local number
	in_net a "$GODWITCTL" --admin 127.0.0.1:7780 partitions >"$WORK/partitions" || return 1
	for number in $(seq "$1"); do
		[ "$(awk -v node="n$number" '$2 == node' "$WORK/partitions" | wc -l)" -ge $((64 / $1)) ] || return 1
	done
	[ "$2" = 1 ] || [ "$(grep -c " $2/$2 " "$WORK/partitions")" = 64 ] && ! grep -qw "n$(($1 + 1))" "$WORK/partitions"
}

# form NODE-COUNT COPIES [ARGUMENT...]
form() {
	local number
	net_create a
	cache_node 1 --set cluster.copies="$2" --set cluster.bootstrap=on "${@:3}"
	for number in $(seq 2 "$1"); do
		cache_node "$number" --set cluster.copies="$2" --set cluster.join=127.0.0.1:7800 "${@:3}"
	done
	wait_until 20 is_settled "$1" "$2"
}

expect_most() { # BEFORE AFTER
	echo "# items in use: $1 before, $2 after"
	[ "$1" -gt 10000 ] && [ $(($2 * 100)) -ge $(($1 * 95)) ] || fail "of $1 items in use, $2 are left"
}

test_the_node_that_stays_keeps_what_is_used() {
	local before
	form 2 1
	before=$(load fill 20000 70000)
	node_stop a/2
	wait_until 20 is_settled 1 1
	expect_most "$before" "$(load count 20000)"
}

# The others make new copies of two thirds of the partitions, and evict a third of all items for them.
test_full_backups_keep_what_is_used() {
	local before
	form 3 2
	before=$(load fill 15000 50000)
	node_stop a/3
	wait_until 40 is_settled 2 2
	expect_most "$before" "$(load count 15000)"
}

# After the stop, new items take the place of most that were never read.
test_a_backup_that_takes_over_knows_what_is_used() {
	local before
	form 2 2
	before=$(load fill 15000 40000)
	node_stop a/2
	wait_until 20 is_settled 1 1
	load flood 12000 >/dev/null
	expect_most "$before" "$(load count 15000)"
}

run_tests
