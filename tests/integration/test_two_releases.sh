#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes of the last release, built from git, form a cluster with nodes of this one.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/migration_lib.sh
. "$(dirname "$0")/migration_lib.sh"
# shellcheck source=tests/integration/release_lib.sh
. "$(dirname "$0")/release_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

PRODUCTION_SUBJECT=

test_redis_clients_reach_an_owner_of_the_last_release() {
	use_release "$LAST_RELEASE"
	net_create a
	GODWITD=$OLD_GODWITD socket_node 1 --set cluster.bootstrap=on
	socket_node 2 --set cluster.join=127.0.0.1:7800 --set cluster.weight=0 --set resp.listen=6379
	wait_until 20 logged a/2 'resp: clients can connect'
	wait_until 20 is_well a
	expect_match "replies" "$(printf 'SET k 1 EX 7200\nSET k 2 KEEPTTL GET\nGET k\nTTL k\nDBSIZE\n' | in_net a redis-cli | xargs)" \
		'^OK 1 2 7[0-9]{3} 1$'
}

# expect_program NODE FILE
expect_program() {
	[ "/proc/$(node_pid "$1")/exe" -ef "$2" ] || fail "$1 does not run $2"
}

# old_cluster [ARGUMENT...]: starts the cluster of docs/production.md with the last release and the files of its init, and stores values of all sizes.
old_cluster() {
	local node
	use_release "$LAST_RELEASE"
	GODWITD=$OLD_GODWITD PRODUCTION_DELAY_US=500 production_form "$@"
	for node in a b c; do
		expect_program $node "$OLD_GODWITD"
	done
	store_sizes a
}

# A cluster in which most nodes have lost their votes begins a new era.
expect_switched_without_loss() {
	local node
	wait_until 60 are_well a b c
	for node in a b c; do
		expect_program $node "$GODWITD"
		expect_equal "era at $node" "$(cluster_value $node table.era)" 1
		expect_equal "loss at $node" "$(cluster_value $node loss)" None
		! logged $node 'its votes\|as a new member' || fail "$node has discarded votes"
	done
	check_sizes b
}

busy_key_start() {
	ip netns exec "$(net_name hub)" python3 -B "$TOP/tests/integration/busy_counter.py" "$WORK/secrets" "$WORK/stop" 10.77.0.{1,2,3} >"$WORK/busy" 2>&1 &
	BUSY=$!
	echo $BUSY >>"$WORK/pids"
}

busy_key_end() {
	touch "$WORK/stop"
	wait "$BUSY" || fail "$(cat "$WORK/busy")"
	sed -i "/^$BUSY\$/d" "$WORK/pids"
	sed 's/^/# /' "$WORK/busy"
}

is_key_reserved() {
	has_counted a keys_reserved 1 || has_counted b keys_reserved 1 || has_counted c keys_reserved 1
}

# rolling_upgrade [ARGUMENT...]: upgrades c, b and a in turn. While a is old, a partition goes from it to the newest node and back.
rolling_upgrade() {
	local node
	old_cluster "$@"
	busy_key_start
	checked_load_start 3000
	for node in c b a; do
		wait_until 10 is_key_reserved
		node_stop $node
		! logged $node 'items are lost' || fail "$node lost items"
		production_start $node
		wait_until 40 has_share $node
		wait_until 40 are_well a b c
		[ $node != a ] || break
		check_sizes $node
		store_sizes $node
		move_first a
		move_first $node
		move_first a
	done
	move_first b
	wait_until 10 has_counted a datagrams_opened 1
	busy_key_end
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
	expect_switched_without_loss
}

test_a_rolling_upgrade_with_one_copy_loses_nothing() {
	PRODUCTION_SUBJECT="cluster.copies storage.snapshot"
	rolling_upgrade --set cluster.copies=1 --set storage.snapshot=none
	expect_equal "copies" "$(cluster_value a cluster.copies)" 1
}

# expect_one_copy: for longer than a leader takes to raise the number, no node reports anything, or has another number.
expect_one_copy() {
	local node
	wait_until 60 are_well a b c
	sleep 3
	for node in a b c; do
		expect_equal "copies at $node" "$(cluster_value $node cluster.copies)" 1
	done
	wait_until 10 are_well a b c
}

# old_store_with_one_copy SCRIPT: the last release runs on the file of its init, without cluster.copies.
# sed also changes the file by the script, in which DISK stands for the node's folder.
old_store_with_one_copy() {
	local node
	PRODUCTION_SUBJECT="cluster.copies storage.snapshot cluster.votes_file"
	use_release "$LAST_RELEASE"
	production_prepare
	for node in a b c; do
		sed -i -E "/^  copies:/d; ${1//DISK/$WORK/$node}" "$WORK/$node/godwitd.yaml"
	done
	GODWITD=$OLD_GODWITD production_start a b c
	wait_until 60 are_well a b c
	store_sizes a
}

# The files name neither copies nor a snapshot, so the nodes begin to save as they are upgraded.
test_a_store_with_the_old_defaults_keeps_one_copy_and_begins_to_save() {
	local node
	old_store_with_one_copy '/^  snapshot:/d'
	checked_load_start 3000
	for node in c b a; do
		node_stop $node
		production_start $node
		wait_until 40 has_share $node
		expect_one_copy
	done
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
	stop_at_once
	production_start a b c
	expect_one_copy
	check_sizes b
}

# One node stays old at first, so that both releases start from their files.
test_a_stopped_store_with_one_copy_keeps_that_number() {
	old_store_with_one_copy ''
	stop_at_once
	GODWITD=$OLD_GODWITD production_launch a --set node.name=a
	production_start b c
	expect_one_copy
	stop_at_once
	production_start a b c
	expect_one_copy
	check_sizes b
}

test_a_stopped_store_that_names_one_copy_keeps_that_number() {
	PRODUCTION_OPTIONS+=(--set cluster.copies=1)
	test_a_stopped_store_with_one_copy_keeps_that_number
}

test_a_store_with_only_files_of_votes_keeps_one_copy() {
	local node cluster
	old_store_with_one_copy '/^  snapshot:/d; s,^  key_file: .*/cluster.key,&\n  votes_file: DISK/votes,'
	cluster=$(cluster_value a cluster.id)
	for node in a b c; do node_kill $node; done
	production_start a b c
	accept_loss a
	expect_one_copy
	expect_equal "the cluster" "$(cluster_value a cluster.id)" "$cluster"
}

test_a_rolling_upgrade_with_two_copies_loses_nothing() {
	rolling_upgrade
}

test_a_rolling_upgrade_with_four_workers_loses_nothing() {
	rolling_upgrade --set data.workers=4 --set node.memory_max=2G
}

# In the end one node goes back, so the last release has to read the files of this one.
test_a_rolling_upgrade_with_three_copies_and_disks_loses_nothing() {
	PRODUCTION_SUBJECT=cluster.copies
	rolling_upgrade --set cluster.copies=3
	node_stop c
	GODWITD=$OLD_GODWITD production_start c
	wait_until 40 has_share c
	wait_until 40 are_well a b c
	! logged c 'its votes\|as a new member' || fail "c has discarded votes"
	check_sizes c
}

all_items() {
	item a export 2>"$WORK/output" | LC_ALL=C sort
}

# stopped_upgrade FUNCTION: the function stops all nodes of the last release. Those of this one then start from their files.
stopped_upgrade() {
	old_cluster
	seq 3000 | sed 's/.*/{"key": "key-&", "value": "value-&"}/' | item a import >"$WORK/output" 2>&1
	all_items >"$WORK/before"
	expect_equal "items" "$(grep -c '"key"' "$WORK/before")" $((3000 + ${#VALUE_SIZES[@]}))
	"$1"
	production_start a b c
	expect_switched_without_loss
	all_items | cmp - "$WORK/before" || fail "the items have changed"
}

stop_in_turn() {
	node_stop c
	node_stop b
	node_stop a
}

test_a_cluster_that_was_stopped_in_turn_keeps_items_and_votes() {
	stopped_upgrade stop_in_turn
}

test_a_cluster_that_was_stopped_at_once_keeps_items_and_votes() {
	stopped_upgrade stop_at_once
}

test_a_stopped_cluster_can_skip_a_release() {
	LAST_RELEASE=127c450c stopped_upgrade stop_at_once
}

# expect_partitions COUNT NODE...
expect_partitions() {
	local node
	wait_until 60 are_well "${@:2}"
	for node in "${@:2}"; do
		expect_equal "partitions at $node" "$(cluster_value "$node" cluster.partitions)" "$1"
	done
}

# install_config NODE: gives the node the present file of $WORK/secrets.
install_config() {
	sed "s,/etc/godwit,$WORK/secrets,; s,/var/lib/godwit,$WORK/$1," "$WORK/secrets/godwitd.yaml" >"$WORK/$1/godwitd.yaml"
}

init_again() {
	rm "$WORK/secrets/godwitd.yaml"
	"$GODWITCTL" init "$WORK/secrets" --store 10.77.0.{1,2,3} >"$WORK/output"
	"$GODWITCTL" secure init "$WORK/secrets" 10.77.0.{1,2,3} 127.0.0.1 >"$WORK/output"
}

# The files of `godwitctl init` had no storage.partitions_min before 0.7.0, so many clusters have 64 partitions.
old_small_cluster() {
	use_release "$LAST_RELEASE"
	PRODUCTION_DELAY_US=500 production_prepare
	sed -i /partitions_min/d "$WORK"/{secrets,a,b,c}/godwitd.yaml
	GODWITD=$OLD_GODWITD production_start a b c
	expect_partitions 64 a b c
	store_sizes a
}

test_an_old_cache_keeps_its_partitions_with_its_files_and_an_added_host() {
	local node
	PRODUCTION_HOSTS+=(d)
	PRODUCTION_MODE=cache old_small_cluster
	"$GODWITCTL" host add "$WORK/secrets" 10.77.0.4 >"$WORK/output"
	install_config d
	production_start d
	expect_partitions 64 a b c d
	for node in a b c d; do node_kill $node; done
	production_start a b c d
	expect_partitions 64 a b c d
}

# Pods with a new minimum are in the same situation. First c joins old members with an empty disk. Then all nodes start together, and c has an empty disk again.
test_an_old_store_keeps_its_partitions_with_the_files_of_a_new_init() {
	local node
	old_small_cluster
	init_again
	node_stop c
	rm "$WORK"/c/snapshot*
	for node in a b c; do install_config $node; done
	production_start c
	expect_partitions 64 a b c
	stop_in_turn
	rm "$WORK"/c/snapshot*
	production_start a b c
	expect_partitions 64 a b c
	check_sizes b
}

test_the_backup_and_snapshots_of_an_old_cluster_fill_one_with_more_partitions() {
	local node
	old_small_cluster
	seq 3000 | sed 's/.*/{"key": "key-&", "value": "value-&"}/' | item a import >"$WORK/output" 2>&1
	all_items >"$WORK/before"
	expect_equal "items" "$(grep -c '"key"' "$WORK/before")" $((3000 + ${#VALUE_SIZES[@]}))
	GODWITCTL=${OLD_GODWITD%/*}/godwitctl item a backup "$WORK/backup" >"$WORK/output" 2>&1
	wait_until 30 ctl a snapshot save >"$WORK/output" 2>&1
	init_again
	for node in a b c; do cp "$WORK/$node/snapshot" "$WORK/$node.old"; done
	for node in a b c; do
		node_kill $node
		rm "$WORK/$node"/snapshot*
		install_config $node
	done
	production_start a b c
	expect_partitions 256 a b c
	item a restore "$WORK/backup" >"$WORK/output" 2>&1
	all_items | cmp - "$WORK/before" || fail "the backup has given other items"
	item a flush >"$WORK/output"
	expect_equal "items after the flush" "$(item a count)" 0
	"$GODWITCTL" snapshot export "$WORK"/{a,b,c}.old 2>"$WORK/output" | item a import >"$WORK/imported" 2>&1
	all_items | cmp - "$WORK/before" || fail "the snapshots have given other items"
}

# These are the steps for a downgrade in docs/reference/upgrading.md.
test_a_cluster_of_init_downgrades_under_load() {
	local node
	PRODUCTION_TRUST=10.77.0.0/24 PRODUCTION_DELAY_US=500 production_form
	store_sizes a
	use_release "$LAST_RELEASE"
	checked_load_start 3000
	for node in c b a; do
		node_stop $node
		GODWITD=$OLD_GODWITD production_start $node
		wait_until 40 has_share $node
		wait_until 40 are_well a b c
		expect_equal "a write without a login at $node" "$(in_net hub redis-cli -h "$(data_address $node)" set guest 1)" OK
	done
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
	GODWITD=$OLD_GODWITD expect_switched_without_loss
}

test_a_cache_of_init_downgrades_under_load() {
	local node
	PRODUCTION_MODE=cache production_form
	store_sizes a
	use_release "$LAST_RELEASE"
	checked_load_start 3000
	sed -i 's/order: memcached_key/order: key/' "$WORK"/{secrets,a,b,c}/godwitd.yaml
	for node in c b a; do
		node_stop $node
		GODWITD=$OLD_GODWITD production_start $node
		wait_until 40 has_share $node
		wait_until 40 are_well a b c
	done
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
	GODWITD=$OLD_GODWITD expect_switched_without_loss
}

test_the_snapshot_of_a_single_node_of_the_last_release_opens_whole() {
	use_release "$LAST_RELEASE"
	net_create a
	GODWITD=$OLD_GODWITD node_start a --set data.address=127.0.0.1/8 --set storage.snapshot="$WORK/items"
	ctl a --server 127.0.0.1 set kept value >/dev/null
	ctl a --server 127.0.0.1 set large "$(printf '%020000d' 7)" >/dev/null
	node_stop a
	node_start a --set data.address=127.0.0.1/8 --set storage.snapshot="$WORK/items"
	expect_equal "small value" "$(ctl a --server 127.0.0.1 get kept)" value
	expect_equal "large value" "$(ctl a --server 127.0.0.1 get large)" "$(printf '%020000d' 7)"
}

test_a_larger_node_takes_the_partitions_and_copies_of_the_last_release() {
	local options=(--set cluster.copies=2 --set cluster.handover_ms=0)
	use_release "$LAST_RELEASE"
	net_create a
	GODWITD=$OLD_GODWITD socket_node 1 "${options[@]}" --set cluster.bootstrap=on
	socket_node 2 "${options[@]}" --set cluster.join=127.0.0.1:7800 --set data.workers=5
	wait_until 60 has_share n2
	wait_until 60 has_copies a 2
	logged a/2 'cluster: member .* partitions=64$' || fail "n2 has another number of partitions"
}

test_the_least_memory_limit_of_the_last_release_suffices() {
	local port least options
	use_release "$LAST_RELEASE"
	net_create a
	for port in resp.listen=127.0.0.1:6379 memcached.listen=127.0.0.1:11211 cluster.listen=127.0.0.1:7790; do
		options=(--check-config --set data.port.kind=socket --set "$port" --set tcp.connections=50000)
		[[ $port != cluster.* ]] || options+=(--set cluster.insecure_bus=on --set data.address=127.0.0.1)
		least=$(in_net a "$OLD_GODWITD" "${options[@]}" --set node.memory_max=20M 2>&1 | grep -oP 'at least \K[0-9]+M' || true)
		in_net a "$GODWITD" "${options[@]}" --set node.memory_max="$least" >"$WORK/output" 2>&1 || fail "$least is refused with $port"
	done
}

run_tests
