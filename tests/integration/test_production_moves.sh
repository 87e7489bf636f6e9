#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Partitions move in the cluster of `godwitctl init`, which has replicas, TLS and files of votes.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/migration_lib.sh
. "$(dirname "$0")/migration_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

PRODUCTION_SUBJECT=

# Prints the number, the owner and the replica of the partition that has the slot of the hash tag t.
find_filled() {
	ctl a -o json partitions | python3 -c 'import binascii, json, sys
rows = json.load(sys.stdin)["partitions"]
row = rows[binascii.crc_hqx(b"t", 0) % 16384 * len(rows) // 16384]
print(row["partition"], row["owner"], *row["backups"])'
}

# has_received NODE COUNT: whether the node has got more items of scans than that.
has_received() {
	[ "$(counter "$1" migration_records_received)" -gt "$2" ]
}

# is_held_by PARTITION OWNER REPLICA
is_held_by() {
	[ "$(find_filled)" = "$*" ]
}

# The keys share a hash tag, and so a partition. Its scan meets {t}first in its first batch, and {t}last after two minutes.
test_writes_before_and_behind_the_scan_are_at_the_target_after_a_swap() {
	local partition source replica target received shipped
	production_form
	await_check 60 a
	item a set '{t}first' old >/dev/null
	python3 -c 'import json
for i in range(8000):
    print(json.dumps({"key": "{t}%d" % i, "value": "x" * 1000}))' | item a import >"$WORK/output" 2>&1
	item a set '{t}last' old >/dev/null
	read -r partition source replica < <(find_filled)
	target=$(echo abc | tr -d "$source$replica")
	received=$(counter "$target" migration_records_received)
	shipped=$(counter "$source" migration_deltas_sent)
	ctl "$source" migrations rate 64K >/dev/null
	move "$partition" "$target"
	wait_until 10 has_received "$target" "$received"

	item a set '{t}last' new >/dev/null
	expect_equal "the source's last" "$(item "$source" get '{t}last')" new
	expect_equal "writes shipped" "$(counter "$source" migration_deltas_sent)" "$shipped"
	item a set '{t}first' new >/dev/null
	expect_equal "the source's first" "$(item "$source" get '{t}first')" new
	wait_until 5 counts "$source" migration_deltas_sent $((shipped + 1))
	is_phase "$source" "$partition source copying" || fail "it is $(jobs_at "$source")"

	let_go "$source"
	wait_until 20 is_held_by "$partition" "$target" "$source"
	wait_until 10 is_idle "$target"
	# The former replica has dropped its copy, so these values can come only from the target.
	node_kill "$source"
	expect_equal "the target's first" "$(item "$target" get '{t}first')" new
	expect_equal "the target's last" "$(item "$target" get '{t}last')" new
}

# Whether a, b, c and d each own a quarter of the partitions.
are_shares_even() {
	[[ $(ctl a -o json partitions | fields owner | sort | uniq -c | awk '{ print $1 }' | uniq -c) =~ ^\ *4\ [0-9]+$ ]]
}

# join_under_load [ARGUMENT...]
join_under_load() {
	local node
	PRODUCTION_HOSTS+=(d)
	production_form "$@"
	store_sizes a
	checked_load_start
	production_start d
	wait_until 90 are_shares_even
	wait_until 60 are_well a b c d
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' ok, 0 failed, 0 unknown, '
	check_sizes d
	for node in a b c d; do
		expect_equal "failovers at $node" "$(counter $node failovers)" 0
	done
}

test_a_node_joins_under_load_and_no_request_fails() {
	join_under_load
}

test_a_node_with_eight_workers_joins_under_load_and_no_request_fails() {
	join_under_load --set data.workers=8 --set node.memory_max=4G
}

# The benchmark gets a build folder of its own, so that it replaces no measured results. It leaves Valkey out if that is not installed.
test_the_benchmark_makes_all_changes_and_no_request_fails() {
	use_defaults_of_users
	build_target "${BUILD#"$TOP"/}/tests/bench/tcp_load"
	mkdir "$WORK/build"
	ln -s "$BUILD"/{godwitd,godwitctl,tests} "$WORK/build"
	TMPDIR=$WORK "$TOP/scripts/bench" --build "$WORK/build" --only changes --items 3000 --rounds 1 >"$WORK/output" 2>&1 || fail "scripts/bench"
	expect_equal "rows of the table" "$(grep -c '^| a ' "$WORK/output")" 4
}

run_tests
