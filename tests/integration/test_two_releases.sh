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

test_redis_clients_reach_an_owner_of_the_last_release() {
	use_release "$LAST_RELEASE"
	net_create a
	GODWITD=$OLD_GODWITD socket_node 1 --set cluster.bootstrap=on
	socket_node 2 --set cluster.join=127.0.0.1:7800 --set cluster.weight=0 --set resp.listen=6379
	wait_until 20 logged a/2 'resp: clients can connect'
	wait_until 20 is_well a
	expect_match "replies" "$(printf 'SET k 1 EX 7200\nSET k 2 KEEPTTL GET\nGET k\nTTL k\nDBSIZE\n' | in_net a redis-cli | xargs)" \
		'^OK 1 2 7[0-9]{3} ERR .* finish the upgrade'
}

# rolling_upgrade COPIES [ARGUMENT...]: upgrades c, b and a in turn. Nodes of both releases get the arguments.
# While a is old, a partition goes from it to the newest node and back. In the end the cluster has switched to its table.
rolling_upgrade() {
	local node
	use_release "$LAST_RELEASE"
	COPIES+=(--set cluster.copies="$1" "${@:2}")
	GODWITD=$OLD_GODWITD copies_form a b c
	checked_load_start 3000
	for node in c b a; do
		[ "/proc/$(node_pid $node)/exe" -ef "$OLD_GODWITD" ] || fail "$node does not run the old release"
		node_stop $node
		! logged $node 'items are lost' || fail "$node lost items"
		cluster_start $node "${COPIES[@]}"
		wait_until 40 has_share $node
		wait_until 40 are_well a b c
		[ $node != a ] || break
		move_first a
		move_first $node
		move_first a
	done
	for node in a b c; do
		wait_until 40 cluster_value_is $node table.era 1
	done
	move_first b
	wait_until 10 has_counted a datagrams_opened 1
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
}

# With migration.threads, nodes of 0.2.0 try to open further bus channels, which this release refuses.
test_a_rolling_upgrade_with_one_copy_loses_nothing() {
	rolling_upgrade 1 --set migration.threads=2
}

test_a_rolling_upgrade_with_two_copies_loses_nothing() {
	rolling_upgrade 2
}

test_a_rolling_upgrade_with_three_copies_and_disks_loses_nothing() {
	HAS_DISKS=1 rolling_upgrade 3
	node_stop c
	GODWITD=$OLD_GODWITD cluster_launch c
	node_end c
	[ "$NODE_CODE" != 0 ] || fail "c has exited with code 0"
	logged c 'c runs release 0.2.0, and all members run a later one' || fail "c does not say why it cannot join"
}

# All nodes are stopped, and begin from the snapshots of the last release.
test_snapshots_of_the_last_release_open_whole() {
	local node
	use_release "$LAST_RELEASE"
	COPIES+=(--set cluster.handover_ms=0)
	HAS_DISKS=1 GODWITD=$OLD_GODWITD copies_form a b c
	fill a 200
	kill -TERM "$(node_pid a)" "$(node_pid b)" "$(node_pid c)"
	for node in a b c; do
		node_end $node
	done
	for node in a b c; do
		HAS_DISKS=1 cluster_launch $node "${COPIES[@]}"
	done
	wait_until 60 cluster_value_is a table.era 1
	wait_until 40 are_well a b c
	check_items b 200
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

run_tests
