#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Runs in the emulated machine, because not every host has huge pages and version 2 of control groups: a node under limits of memory.
# Its arguments name the cases; without any it runs all.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"
# shellcheck source=tests/integration/group_lib.sh
. "$(dirname "$0")/../integration/group_lib.sh"
# shellcheck source=tests/integration/limit_lib.sh
. "$(dirname "$0")/../integration/limit_lib.sh"

READY_S_MAX=300
# shellcheck disable=SC2034 # lib.sh reads it
CASES=$*

# The machine has no nm, and its programs are built without a sanitizer.
is_sanitized() {
	false
}

# use_huge_pages COUNT [MOUNT-OPTION]
use_huge_pages() {
	echo "$1" >/proc/sys/vm/nr_hugepages
	busybox mount -o "remount${2:+,$2}" -t cgroup2 none /sys/fs/cgroup ||
		skip "Linux counts huge pages from version 6.7 on: name such a kernel in VM_KERNEL"
	expect_equal "options that count huge pages" "$(grep -c memory_hugetlb_accounting /proc/mounts)" $(($# - 1))
}

# The snapshot is on the disk, so the group is charged for no more than its cached pages.
test_a_full_store_saves_and_loads_under_a_lowered_limit() {
	local disk=(--set storage.snapshot=/root/items)
	use_huge_pages 0
	limited_prepare 384
	limited_start --set node.memory_max=auto "${disk[@]}"
	group_limit a 128
	wait_until 60 has_limit 121
	keys fill 8000
	expect_at_most "keys" 5000 "$KEYS"
	expect_full_at container "memory in its container"
	keys overwrite
	node_stop a
	limited_start "${disk[@]}"
	keys verify
}

test_a_cache_stays_below_the_limit_that_would_throttle_it() {
	use_huge_pages 0
	limited_prepare
	limited_start --set storage.mode=cache --set storage.snapshot=none
	echo 96M >"$GROUP/a/memory.high"
	wait_until 60 has_limit 91
	keys fill 8000 15000
	expect_at_most "keys" 15000 "$KEYS"
	expect_at_most "MiB of the group" $(($(cat "$GROUP/a/memory.peak") >> 20)) 95
}

test_huge_pages_that_count_must_fit_the_limit() {
	use_huge_pages 200 memory_hugetlb_accounting
	limited_prepare 128
	limited_launch --set storage.huge_pages=on --set storage.memory=256M
	wait_until "$READY_S_MAX" node_is_gone a
	logged a 'counts huge pages against the memory limit .* 128 MiB' || fail "the log does not name the limit"
}

test_a_store_on_huge_pages_that_count_follows_a_lowered_limit() {
	use_huge_pages 200 memory_hugetlb_accounting
	limited_prepare 512
	limited_start --set storage.huge_pages=on --set storage.memory=256M --set storage.snapshot=none
	group_limit a 160
	wait_until 60 has_limit 152
	keys fill 20000
	expect_at_most "keys" 2000 "$KEYS"
	expect_full_at container "memory in its container"
	keys verify
}

# The group has room for the index of only a part of the counters that the pages hold.
test_the_index_of_a_store_on_free_huge_pages_keeps_the_limit() {
	use_huge_pages 200
	limited_prepare 72
	limited_start --set storage.huge_pages=on --set storage.memory=256M --set storage.snapshot=none
	keys fill 20000 5000
	expect_at_most "keys" 5000 "$KEYS"
	expect_equal "counters" "$(flood 3M)" refused
	echo "# $(ctl a count) items, and the group has had $(($(cat "$GROUP/a/memory.peak") >> 20)) MiB"
	expect_full_at container "memory in its container"
}

mount -t cgroup2 none /sys/fs/cgroup
echo +memory >/sys/fs/cgroup/cgroup.subtree_control
run_tests
