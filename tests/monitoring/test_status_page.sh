#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The status page in a headless Chromium, on the nodes' own networks.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$TOP/tests/integration/cluster_lib.sh"
LOOK=$TOP/tests/monitoring/look_at_page.py

# look STORY [ARGUMENT...]: runs one story of look_at_page.py in network a. Pictures go to the build folder.
look() {
	mkdir -p "$BUILD/pictures"
	PICTURES=$BUILD/pictures in_net a python3 "$LOOK" "$@" >"$WORK/output" 2>&1 || fail "story $1"
}

# played OPTION...: a played node at 127.0.0.1:8080 of network a.
played() {
	ip netns exec "$(net_name a)" python3 "$TOP/tests/monitoring/played_node.py" 8080 "$@" & # no function in between, for its number
	echo $! >>"$WORK/pids"
	wait_until 10 in_net a curl -s -o /dev/null http://127.0.0.1:8080/
}

# Three nodes under load, with 50 MB of data; each partition is on its way for some seconds.
test_a_partition_moves_and_the_page_shows_it() {
	NODE_DEFAULTS+=(--set migration.rate=128K)
	cluster_net_create a b c
	cluster_form a b c
	ctl a rebalance >/dev/null
	wait_until 30 owns a b 21
	wait_until 30 owns a c 21
	wait_until 30 is_well a
	in_net hub "$BUILD/godwit-bench" --server "$(data_address a)" --follow-map --load 50k --keys 50k --value-size 1000 --workload b \
		--rate 3000 --duration 60 --retries 20 --quiet >"$WORK/load.log" 2>&1 &
	echo $! >>"$WORK/pids"
	wait_until 30 grows_to a 16000
	look moves
}

# grows_to NODE ITEMS
grows_to() {
	[ "$(ctl "$1" -o json status | python3 -c 'import json, sys; print(json.load(sys.stdin)["items"]["count"])')" -ge "$2" ]
}

test_backups_are_shown() {
	cluster_net_create a b
	cluster_form a b
	look backups
}

# playground ARGUMENT...: in network a, with 20,000 keys.
playground() {
	net_create a
	TMPDIR=$WORK ip netns exec "$(net_name a)" "$GODWITCTL" playground "$@" >"$WORK/playground.log" 2>&1 &
	echo $! >>"$WORK/pids"
	wait_until 30 grep -qs 'is ready' "$WORK/playground.log"
	in_net a "$BUILD/godwit-bench" --load 20k --value-size 1000 --duration 0 --follow-map --quiet >"$WORK/load.log" 2>&1
}

test_after_a_kill_the_page_tells_the_truth() {
	playground --set migration.rate=64K --set migration.jobs=2
	look kill "$GODWITCTL"
}

test_lost_partitions_are_not_counted() {
	playground --nodes 4 --copies 1
	look loss "$GODWITCTL"
}

test_a_skewed_load_is_seen_to_spread() {
	playground
	look skew "$GODWITCTL"
}

test_the_load_is_shown_while_it_is_known() {
	net_create a
	played --loads 3
	look load
}

test_the_load_of_one_partition_fits() {
	net_create a
	played --nodes 1 --partitions 1
	look load_fits 1 1
}

test_the_load_of_many_nodes_and_partitions_fits() {
	net_create a
	played --nodes 40 --partitions 4096
	look load_fits 10 650
}

test_names_stay_text() {
	net_create a
	played --name '<img src=x onerror=alert(1)>' --problem '<script>document.title = '"'"'bad'"'"'</script>' --nodes 2 --moves 1
	look names
	node_start a --set cluster.name='<b onclick=x>R&D</b>'
	look cluster_name
}

test_the_keyboard_reaches_everything() {
	net_create a
	played --nodes 9 --partitions 256 --moves 2
	look keyboard
}

test_a_token_is_asked_for() {
	net_create a
	played --token 0123456789abcdef
	look token
}

test_a_silent_node_is_told() {
	net_create a
	played
	look silence "$(tail -n 1 "$WORK/pids")"
}

run_tests
