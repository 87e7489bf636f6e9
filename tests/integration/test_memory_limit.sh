#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A single node stays within the memory that the kernel lets it have. tests/vm/test_memory.sh has more for version 2 of control groups.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/group_lib.sh
. "$(dirname "$0")/group_lib.sh"
# shellcheck source=tests/integration/limit_lib.sh
. "$(dirname "$0")/limit_lib.sh"

# The items alone would fit, but not with their index.
test_a_store_of_counters_refuses_before_the_kernel_kills_it() {
	local items
	limited_prepare 160
	limited_start --set storage.memory=128M
	keys fill 1000 10000
	expect_equal "counters" "$(flood 4M)" refused
	expect_full_at container "memory in its container"
	keys overwrite
	items=$(ctl a count)
	expect_at_most "items of a full store" 700000 "$items"
	node_stop a
	limited_start --set storage.memory=128M
	expect_equal "items" "$(ctl a count)" "$items"
	keys verify
}

test_a_store_follows_a_limit_down_and_up() {
	local held
	limited_prepare 384
	limited_start --set node.memory_max=auto
	group_limit a 160
	wait_until 20 has_limit 152
	keys fill 4000
	held=$KEYS
	expect_at_most "keys" 16000 "$held"
	expect_full_at container "memory in its container"
	group_limit a 256
	wait_until 20 has_limit 243
	wait_until 20 has_free_mib 64
	keys fill 4000
	expect_at_most "further keys" $((held / 2)) "$KEYS"
	keys verify
}

# The new limit leaves the items less than they have.
test_a_store_beyond_a_lowered_limit_keeps_its_items_and_serves() {
	local limit ticks
	limited_prepare 384
	limited_start
	keys fill 4000 40000
	limit=$(($(resident_mib) + 10))
	group_limit a $limit
	wait_until 20 has_limit $((limit * 95 / 100))
	keys fill 4000
	expect_at_most "new keys" "$KEYS" 1000
	keys overwrite
	keys overwrite
	keys verify
	ticks=$(cpu_ticks)
	sleep 2
	expect_at_most "ticks of CPU in two idle seconds" $(($(cpu_ticks) - ticks)) 40
	keys delete
	keys fill 4000
	expect_at_most "new keys after the deletes" 4000 "$KEYS"
	keys verify
}

# flood_http KIND COUNT: those clients of careless.py come to the node, whose HTTP then has to refuse or close some of them.
flood_http() {
	in_net a env WITHOUT_MEMCACHED=1 python3 -B "$TOP/tests/integration/careless.py" "$1" "$2" 2 127.0.0.1 >"$WORK/output" 2>&1 || fail "careless.py $*"
	echo "# $*: $(cat "$WORK/output")"
	kill -0 "$(node_pid a)" || fail "the node has ended"
	cat "$WORK/output" >>"$WORK/crowds"
}

# The node has no limit at its start, so the pools of HTTP have their full 128 MiB.
test_a_full_store_survives_floods_on_http_under_a_limit_that_it_gets_later() {
	limited_prepare
	limited_start
	flood_http uploads 1 # The crowd's keys are written while there is room.
	group_limit a 160
	wait_until 20 has_limit 152
	keys fill 4000
	flood_http uploads 100
	flood_http unfinished_heads 4000
	expect_probes_served full late
	keys overwrite
	keys verify
}

test_a_cache_follows_a_limit_that_it_gets_later() {
	limited_prepare
	limited_start --set storage.mode=cache --set storage.snapshot=none
	group_limit a 128
	wait_until 20 has_limit 121
	keys fill 4000 50000
	expect_at_most "keys" 50000 "$KEYS"
	expect_at_most "items" 10000 "$(ctl a count)"
}

test_no_option_lifts_the_limit_of_a_slice() {
	local value
	limited_prepare
	group_limit . 128
	for value in none 1G; do
		limited_start --set node.memory_max=$value --set storage.snapshot=none
		keys fill 4000
		expect_at_most "keys" 12000 "$KEYS"
		expect_full_at container "memory in its container"
		node_stop a
	done
}

test_a_store_keeps_within_the_memory_of_its_machine() {
	limited_prepare
	show_memory_as 256
	limited_start
	keys fill 4000
	expect_at_most "keys" 25000 "$KEYS"
	expect_at_most "resident MiB" "$(resident_mib)" 243
	expect_full_at machine "memory in its machine"
}

test_a_save_into_memory_does_not_get_a_full_store_killed() {
	local folder
	limited_prepare 192
	[ "$(stat -f -c %T /dev/shm)" = tmpfs ] && [ "$(df -m --output=avail /dev/shm | tail -n 1)" -gt 192 ] || skip "/dev/shm is no large tmpfs"
	folder=$(mktemp -d -p /dev/shm)
	limited_start --set storage.snapshot="$folder/items"
	keys fill 4000
	ctl a snapshot save >"$WORK/output" 2>&1 || true
	rm -r "$folder"
	logged a 'cannot save.*put the directory on a disk' || fail "the log does not name the cause"
	keys verify
	node_kill a
}

# LXC shows the limit as the memory of the machine.
test_a_limit_that_equals_the_machine_counts() {
	limited_prepare 2048
	show_memory_as 2048
	limited_start --set node.memory_max=auto
	expect_match "log" "$(cat "$(node_log a)")" 'limit=container limit_mib=1945 items_mib=1[78][0-9][0-9] '
}

run_tests
