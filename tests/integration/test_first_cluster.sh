#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Three hosts run the package's single node, and then get the files of `godwitctl init`. The items reach that cluster, or their file is kept.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/release_lib.sh
. "$(dirname "$0")/release_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

LONG_KEY=$(printf 'k%.0s' {1..400})

# prepare: each host has init's files, and the empty snapshot of its single node.
prepare() {
	local node
	production_prepare
	for node in a b c; do
		single_start $node
		node_stop $node
	done
}

# single_start NODE [ARGUMENT...]: starts the package's node, with a port for Redis clients.
single_start() {
	# shellcheck disable=SC2034 # node_launch reads it
	local NODE_DEFAULTS=()
	node_start "$1" --config "$TOP/scripts/service/godwitd.yaml" --set storage.snapshot="$WORK/$1/snapshot" --set resp.listen=127.0.0.1 "${@:2}"
}

# single_ctl NODE ARGUMENT...
single_ctl() {
	in_net "$1" env -u GODWIT_ADMIN -u GODWIT_CA_FILE -u GODWIT_TOKEN_FILE "$GODWITCTL" --server 127.0.0.1 "${@:2}"
}

# single_fill NODE [ARGUMENT...]: its single node stores NODE-1 to NODE-500, and stops.
single_fill() {
	single_start "$@"
	seq 500 | sed "s/.*/{\"key\": \"$1-&\", \"value\": \"$1-&\"}/" | single_ctl "$1" import 2>"$WORK/output"
	node_stop "$1"
}

# count_of NODE: prints how many of the items that `single_fill` gave that node the cluster has.
count_of() {
	item a export 2>/dev/null | sort -u | grep -c "\"\($1-[0-9]*\)\".*\"\1\"" || true
}

# form PARTITIONS NODE...: starts the nodes one after the other. The strict check would report any item that was left out.
form() {
	local node
	for node in "${@:2}"; do
		production_start "$node"
	done
	await_check 60 a b c
	expect_equal "partitions" "$(ctl a -o json partitions | fields owner | wc -l)" "$1"
	expect_equal "files that were put aside" "$(find "$WORK" -name 'snapshot.2*')" ""
}

# redis NODE COMMAND...: as a standalone client of the cluster.
redis() {
	REDISCLI_AUTH=$LOGIN_SECRET in_net hub redis-cli -h "$(data_address "$1")" -p 6380 --tls --cacert "$GODWIT_CA_FILE" --user admin "${@:2}"
}

# The host with the items is the last of init's list, and starts last.
test_all_kinds_of_items_reach_the_cluster() {
	local version n ttl start=$SECONDS
	prepare
	single_fill c
	single_start c
	for n in {1..40}; do
		head -c 30000 /dev/urandom >"$WORK/large-$n"
		single_ctl c set "{tag}$n" - <"$WORK/large-$n" >/dev/null
	done
	in_net c redis-cli >"$WORK/output" <<-END
		set brief x ex 5000
		hset hash field value
		set $LONG_KEY long
		select 3
		set other third
	END
	version=$(single_ctl c set lock held | tr -dc 0-9)
	node_stop c
	form 256 a b c
	expect_equal "small items" "$(count_of c)" 500
	for n in {1..40}; do
		item a get "{tag}$n" --raw | cmp - "$WORK/large-$n" || fail "the large value $n differs"
	done
	ttl=$(redis a ttl brief)
	expect_at_most "TTL" "$ttl" 4999
	expect_at_most "seconds that the TTL has lost" $((5000 - ttl)) $((SECONDS - start + 1))
	expect_equal "hash" "$(redis b hget hash field)" value
	expect_equal "long key" "$(redis a get "$LONG_KEY")" long
	expect_equal "another database" "$(redis b -n 3 get other)" third
	[ "$(item a exists lock | tr -dc 0-9)" -gt "$version" ] || fail "the version has not grown"
}

test_the_first_host_brings_fewer_partitions_to_more_workers() {
	prepare
	single_fill a --set storage.partitions=16
	expect_match "the check of the configuration" "$(in_net a "$GODWITD" --check-config --config "$TOP/scripts/service/godwitd.yaml" \
		--set storage.snapshot="$WORK/a/snapshot" --set storage.slots=on 2>&1)" 'the start will rewrite this file'
	PRODUCTION_OPTIONS+=(--set data.workers=2)
	form 256 a c b
	expect_equal "items" "$(count_of a)" 500
}

test_the_second_host_brings_more_partitions_and_the_cluster_takes_them() {
	prepare
	single_fill b --set storage.partitions=512 --set data.workers=2
	form 512 c b a
	expect_equal "items" "$(count_of b)" 500
}

test_a_file_of_the_first_format_reaches_the_cluster() {
	prepare
	cp "$TOP/tests/integration/snapshots/772d6b6-alone.snapshot" "$WORK/b/snapshot"
	form 256 a b c
	expect_equal "items" "$(item a export 2>/dev/null | sort -u | grep -c '"key-\([0-9]*\)".*"old-\1"')" 20
}

test_a_file_with_slots_of_the_last_release_reaches_the_cluster() {
	prepare
	use_release "$LAST_RELEASE"
	GODWITD=$OLD_GODWITD single_fill a --set storage.slots=on
	form 256 b c a
	expect_equal "items" "$(count_of a)" 500
}

test_a_crash_after_the_conversion_loses_nothing() {
	prepare
	single_fill b
	production_start b
	logged b 'snapshot: loaded items=500 ' || fail "b has not loaded its items"
	node_kill b
	form 256 b a c
	expect_equal "items" "$(count_of b)" 500
}

has_kept_a_file() {
	compgen -G "$WORK/[abc]/snapshot.2*" >"$WORK/kept"
}

# expect_one_file_kept: a and c had items. Either creates the cluster, and the advice brings back those of the other.
expect_one_file_kept() {
	wait_until 60 has_kept_a_file
	wait_until 60 tells_only_loss a 'lost their items'
	expect_match "check" "$(ctl a cluster check | tr -s ' \n' ' ')" 'snapshot export FILE [|] godwitctl import --keep'
	expect_equal "items before the import" $(($(count_of a) + $(count_of c))) 500
	grep -q "import --keep.*$(cat "$WORK/kept")" "$(node_log a)" "$(node_log c)" || fail "no log names the file"
	"$GODWITCTL" snapshot export "$(cat "$WORK/kept")" 2>/dev/null | item a import --keep 2>"$WORK/output"
	expect_equal "items after the import" "$(count_of a) $(count_of c)" "500 500"
}

test_of_two_hosts_with_items_one_keeps_its_file() {
	prepare
	single_fill a
	single_fill c
	production_start a b c
	expect_one_file_kept
}

test_a_host_that_has_to_take_other_partitions_keeps_its_file() {
	prepare
	single_fill a --set storage.partitions=512
	single_fill c
	production_start a b c
	expect_one_file_kept
}

test_items_that_do_not_fit_wait_for_more_memory() {
	local n
	prepare
	single_fill a
	single_start a
	head -c 1000000 /dev/urandom >"$WORK/large"
	for n in {1..30}; do
		single_ctl a set "large-$n" - <"$WORK/large" >/dev/null
	done
	node_stop a
	PRODUCTION_OPTIONS+=(--set storage.memory=16M)
	production_launch a --set node.name=a
	node_end a
	expect_equal "exit code" "$NODE_CODE" 1
	logged a 'its items do not fit into .*storage.memory' || fail "the log does not say what to raise"
	PRODUCTION_OPTIONS+=(--set storage.memory=256M)
	form 256 a b c
	expect_equal "items" "$(count_of a)" 500
	item b get large-30 --raw | cmp - "$WORK/large" || fail "the large value differs"
}

run_tests
