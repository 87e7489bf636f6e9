#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The status page in a headless Chromium, on the nodes' own networks.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$TOP/tests/integration/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$TOP/tests/integration/copies_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$TOP/tests/integration/production_lib.sh"
LOOK=$TOP/tests/monitoring/look_at_page.py

# look STORY [ARGUMENT...]: runs one story of look_at_page.py in network a. Pictures go to the build folder.
look() {
	mkdir -p "$BUILD/pictures"
	PICTURES=$BUILD/pictures in_net a python3 "$LOOK" "$@" >"$WORK/output" 2>&1 || fail "story $1"
}

# played OPTION...: a played node at 127.0.0.1:8080 of network a. A real node runs until the played one has fetched the page.
played() {
	node_start a
	ip netns exec "$(net_name a)" python3 "$TOP/tests/monitoring/played_node.py" 8080 "$@" & # no function in between, for its number
	echo $! >>"$WORK/pids"
	wait_until 10 in_net a curl -s -o /dev/null http://127.0.0.1:8080/
	node_stop a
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
	start_playground "$@"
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

test_an_outage_is_red_and_has_one_notice() {
	playground
	look outage "$GODWITCTL"
}

test_a_join_and_a_leave_are_work_and_no_trouble() {
	playground --set storage.partitions=256 --set migration.total_rate=1M
	look work "$GODWITCTL" "$BUILD/godwit-bench"
}

test_the_node_decides_what_is_work_and_what_is_trouble() {
	net_create a
	played
	look weights
}

test_only_stuck_and_slow_partitions_get_rows() {
	net_create a
	played --moves 4
	look slow_moves
}

test_a_join_without_items_has_a_bar() {
	net_create a
	played
	look empty_join
}

test_a_removed_secret_turns_the_page_red() {
	production_form --set admin.listen=127.0.0.1:7780
	ip netns exec "$(net_name hub)" "$BUILD/godwit-bench" --server 10.77.0.1 --admin 10.77.0.1:7781 --token-file "$WORK/secrets/app.secret" \
		--follow-map --load 100 --rate 500 --duration 120 --quiet >"$WORK/load.log" 2>&1 &
	echo $! >>"$WORK/pids"
	look removed_secret "$GODWITCTL" "$WORK/secrets"
}

test_a_tile_counts_the_writes_that_a_full_store_refuses() {
	playground --set storage.partitions=256 --set storage.memory=32M
	look full_store "$BUILD/godwit-bench"
}

test_a_flapping_node_is_on_the_page_and_in_the_metrics() {
	playground
	look flapping "$GODWITCTL"
}

test_the_plots_stay_behind_a_balancer() {
	net_create a
	played --balancer
	look balancer
}

test_a_link_outlives_the_node_of_the_page() {
	playground --set storage.eviction=on --set storage.memory=16M --set storage.snapshot=snapshot
	in_net a "$BUILD/godwit-bench" --load 50k --value-size 1000 --duration 0 --follow-map --quiet >"$WORK/load.log" 2>&1
	look own_death "$GODWITCTL"
}

test_the_figures_are_those_of_the_whole_cluster() {
	net_create a
	played
	look whole_cluster
}

test_a_silent_node_causes_no_warning_about_snapshots_that_are_off() {
	net_create a
	played --no-snapshots
	look no_snapshots
}

# The page's own node has the bus address 192.0.2.1. The data address of node N is 198.51.100.N.
test_links_lead_where_a_browser_can_go() {
	net_create a
	played --nodes 11 \
		--listen '[::]:7780 off [2001:db8::2]:7800' \
		--listen '0.0.0.0:7780 off [2001:db8::3]:7800' \
		--listen '127.0.0.1:7780 192.0.2.4:7781 192.0.2.4:7800' \
		--listen '[2001:db8::5]:7780 [::]:7781 192.0.2.5:7800' \
		--listen '[::1]:7786 off 192.0.2.1:7806' \
		--listen '0.0.0.0:7787 off 192.0.2.1:7807' \
		--listen '127.0.0.1:7780 off 192.0.2.8:7800' \
		--listen 'off off 192.0.2.9:7800' \
		--listen 'javascript:alert(1)//:80 user@192.0.2.10:7781 192.0.2.10:7800' \
		--listen '[::]:7780 off javascript:alert(1)//:80'
	look links 'No link to cache-8 (HTTP only on loopback), cache-9 (HTTP is off), cache-10 (address not known).' \
		'http://[2001:db8::2]:7780/' http://198.51.100.3:7780/ https://192.0.2.4:7781/ 'http://[2001:db8::5]:7780/' \
		'http://[::1]:7786/' http://127.0.0.1:7787/ http://198.51.100.11:7780/
}

# `make status-picture` makes the README's picture from the one that this case takes.
test_the_moves_of_a_playground_can_be_watched() {
	net_create a
	start_playground
	look playground_moves "$GODWITCTL"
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
