#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# scripts/godwit-setup: huge pages, and NICs that are bound and given back, on a machine that is made up.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/setup_lib.sh
. "$(dirname "$0")/setup_lib.sh"

test_a_nic_is_bound_and_given_back() {
	machine
	routes "default via 10.0.0.1 dev bond0 proto dhcp"
	expect_equal "bind" "$("$SETUP" bind 0000:02:00.0)" "0000:02:00.0 bound to vfio-pci (was i40e)"
	expect_equal "driver" "$(driver 0000:02:00.0)" vfio-pci
	expect_match "calls" "$(cat "$WORK/calls")" 'modprobe vfio-pci'
	expect_match "again" "$("$SETUP" bind 0000:02:00.0)" 'bound to vfio-pci already'
	expect_equal "unbind" "$("$SETUP" unbind 0000:02:00.0)" "0000:02:00.0 given back to i40e"
	expect_equal "driver" "$(driver 0000:02:00.0)" i40e
	refused_after_calls
}

# What was unbound cannot be unbound again.
refused_after_calls() {
	: >"$WORK/calls"
	refused 1 "0000:02:00.0 is bound to 'i40e', not to vfio-pci" unbind 0000:02:00.0
}

test_unbinding_finds_the_driver_without_a_record() {
	machine
	"$SETUP" bind 0000:02:00.0 >/dev/null
	rm -r "$WORK/state"
	expect_equal "unbind" "$("$SETUP" unbind 0000:02:00.0)" "0000:02:00.0 given back to i40e"
	expect_match "calls" "$(cat "$WORK/calls")" 'modprobe -R pci:0000:02:00.0'
}

test_the_default_route_is_never_cut() {
	local route
	machine
	for route in "default via 10.0.0.1 dev eth0" "default dev bond0 scope link" \
		"default proto static metric 100 dev bond0.7" \
		"default table 7 nexthop via 10.0.0.1 dev eth9 weight 1 nexthop via 10.0.0.2 dev eth0"; do
		routes "$route"
		refused 1 '0000:01:00.0 carries the default route \(interface eth0\)' bind 0000:01:00.0
		expect_equal "driver" "$(driver 0000:01:00.0)" ixgbe
	done
	routes "default via 10.0.0.1 dev eth2"
	refused 1 '0000:03:00.0 carries the default route \(interface eth2\)' bind 0000:03:00.0
	tool ip "[ \"\$1\" != -6 ] || echo 'default via fe80::1 dev eth1 proto ra'"
	refused 1 '0000:02:00.0 carries the default route \(interface eth1\)' bind 0000:02:00.0
	refused 1 '0000:02:00.0 carries the default route' --dry-run bind 0000:02:00.0
	tool ip 'exit 1'
	refused 1 'cannot read the routes' bind 0000:02:00.0
}

test_what_is_no_nic_is_refused() {
	machine
	refused 1 'PCI device 0000:04:00.0 is not a network device' bind 0000:04:00.0
	refused 1 'no PCI device 0000:09:00.0' bind 0000:09:00.0
	refused 2 "expected a PCI address such as 0000:01:00.0, not 'eth1'" bind eth1
	refused 2 "expected a PCI address such as 0000:01:00.0, not ''" bind
	refused 2 "expected a PCI address .*, not '../../../etc'" bind ../../../etc
}

test_without_iommu_it_says_what_to_do() {
	machine
	rmdir "$SYS/kernel/iommu_groups/0"
	refused 1 'no IOMMU: switch it on' bind 0000:02:00.0
	"$SETUP" --no-iommu bind 0000:02:00.0 >/dev/null
	expect_equal "unsafe mode" \
		"$(cat "$SYS/module/vfio/parameters/enable_unsafe_noiommu_mode")" Y
	expect_equal "driver" "$(driver 0000:02:00.0)" vfio-pci
}

test_tools_that_fail_are_reported() {
	machine
	tool modprobe 'exit 1'
	refused 1 'cannot load the module vfio-pci' bind 0000:02:00.0
	tool modprobe ''
	tool devbind 'exit 1'
	expect_equal "exit code" "$(code_of "$SETUP" bind 0000:02:00.0)" 1
	expect_match "message" "$(cat "$WORK/output")" 'could not bind 0000:02:00.0'
}

# dpdk-devbind.py exits with 0 when it refuses.
test_what_was_not_bound_is_not_told_as_bound() {
	machine
	tool devbind 'echo "Warning: routing table indicates that interface is active. Not modifying" >&2'
	expect_equal "exit code" "$(code_of "$SETUP" bind 0000:02:00.0)" 1
	expect_match "message" "$(cat "$WORK/output")" "could not bind 0000:02:00.0 to vfio-pci, .*'i40e': Warning: routing table"
	tool devbind "rm $SYS/devices/pci0000:00/\$3/driver"
	expect_equal "exit code" "$(code_of "$SETUP" bind 0000:02:00.0)" 1
	expect_match "message" "$(cat "$WORK/output")" "its driver is 'none'"
}

test_what_was_not_given_back_is_not_told_as_given_back() {
	machine
	"$SETUP" bind 0000:02:00.0 >/dev/null
	tool devbind ''
	expect_equal "exit code" "$(code_of "$SETUP" unbind 0000:02:00.0)" 1
	expect_match "message" "$(cat "$WORK/output")" "could not bind 0000:02:00.0 to i40e, its driver is 'vfio-pci'"
}

test_a_nic_in_use_is_not_taken() {
	machine
	tool ip "[ \"\$*\" != '-4 route show' ] || echo '10.1.0.0/16 dev eth1 proto kernel scope link src 10.1.0.5'"
	refused 1 '0000:02:00.0 is in use: .*ip address flush dev eth1' bind 0000:02:00.0
	refused 1 '0000:02:00.0 is in use' --dry-run bind 0000:02:00.0
	"$SETUP" bind 0000:01:00.0 >/dev/null
}

test_a_nic_that_a_process_has_open_is_not_given_back() {
	machine
	group 7 0000:02:00.0
	"$SETUP" bind 0000:02:00.0 >/dev/null
	mkdir -p "$WORK/proc/4711/fd"
	echo godwitd >"$WORK/proc/4711/comm"
	ln -s /dev/vfio/7 "$WORK/proc/4711/fd/9"
	: >"$WORK/calls"
	refused 1 '0000:02:00.0 is in use by process 4711 godwitd' unbind 0000:02:00.0
	expect_equal "driver" "$(driver 0000:02:00.0)" vfio-pci
	rm -r "$WORK/proc/4711"
	"$SETUP" unbind 0000:02:00.0 >/dev/null
}

test_nics_that_share_their_driver_are_not_bound() {
	machine
	device 0000:05:00.0 0x020000 mlx5_core eth5
	refused 1 '0000:05:00.0 needs no binding' bind 0000:05:00.0
}

test_other_devices_of_the_group_are_named() {
	machine
	group 7 0000:02:00.0 0000:04:00.0 0000:01:00.0
	"$SETUP" bind 0000:02:00.0 >"$WORK/output" 2>&1
	expect_match "output" "$(cat "$WORK/output")" 'until 0000:04:00.0 \(driver nvme, same IOMMU group\) is bound'
	rm -r "$SYS"
	machine
	group 7 0000:02:00.0 0000:04:00.0 0000:01:00.0
	routes "default via 10.0.0.1 dev eth0"
	refused 1 '0000:02:00.0 shares its IOMMU group with 0000:01:00.0, which carries the default route' bind 0000:02:00.0
}

# Debian's kernel has no vfio without IOMMU. vfio itself makes groups that are none.
test_without_vfio_for_it_another_driver_is_used() {
	machine
	rmdir "$SYS/kernel/iommu_groups/0"
	rm -r "$SYS/module/vfio"
	group 0 0000:01:00.0
	echo vfio-noiommu >"$SYS/kernel/iommu_groups/0/name"
	refused 1 'no IOMMU' bind 0000:02:00.0
	expect_match "dry run" "$("$SETUP" --dry-run --no-iommu bind 0000:02:00.0)" 'devbind -b uio_pci_generic 0000:02:00.0'
	expect_equal "bind" "$("$SETUP" --no-iommu bind 0000:02:00.0)" "0000:02:00.0 bound to uio_pci_generic (was i40e)"
	expect_match "status" "$("$SETUP" status)" 'IOMMU +off'
	expect_equal "unbind" "$("$SETUP" unbind 0000:02:00.0)" "0000:02:00.0 given back to i40e"
}

test_a_virtual_function_gets_a_driver_with_interrupts_if_there_is_one() {
	machine
	rmdir "$SYS/kernel/iommu_groups/0"
	rm -r "$SYS/module/vfio"
	echo 0 >"$SYS/bus/pci/devices/0000:02:00.0/irq"
	echo 11 >"$SYS/bus/pci/devices/0000:03:00.0/irq"
	expect_match "warning" "$("$SETUP" --no-iommu bind 0000:02:00.0 2>&1)" 'no interrupts from uio_pci_generic.*dpdk-kmods-dkms.*af_xdp'
	"$SETUP" unbind 0000:02:00.0 >/dev/null
	tool modinfo '[ "$*" != "-F name igb_uio" ] || echo igb_uio'
	expect_equal "bind" "$("$SETUP" --no-iommu bind 0000:02:00.0 2>&1)" "0000:02:00.0 bound to igb_uio (was i40e)"
	expect_equal "another card" "$("$SETUP" --no-iommu bind 0000:03:00.0 2>&1)" "0000:03:00.0 bound to uio_pci_generic (was virtio-pci)"
}

test_a_virtual_function_of_azure_is_not_bound() {
	machine
	mkdir -p "$SYS/class/net/eth1/master/device"
	ln -s ../hv_netvsc "$SYS/class/net/eth1/master/device/driver"
	refused 1 '0000:02:00.0 is a virtual function of Azure' bind 0000:02:00.0
}

test_huge_pages_leave_memory_for_others() {
	machine
	refused 1 '1600 huge pages take 3200 MiB, but 3906 MiB of memory are available.*at most 1562' hugepages 1600
	refused 1 '99999999 huge pages take' --dry-run hugepages 99999999
	expect_equal "file" "$(cat "$SYS/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages")" 0
	echo 100 >"$SYS/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages"
	expect_match "more, as some are reserved" "$("$SETUP" hugepages 1600)" '1600 huge pages reserved'
}

test_huge_pages_of_one_numa_node() {
	machine
	node_pages 1 0
	"$SETUP" --node 1 hugepages 64 >/dev/null
	expect_equal "file" "$(cat "$SYS/devices/system/node/node1/hugepages/hugepages-2048kB/nr_hugepages")" 64
	refused 1 'no NUMA node 2' --node 2 hugepages 64
	refused 2 '--node: expected the number' --node one hugepages 64
}

test_a_dry_run_does_nothing() {
	machine
	local before
	before=$(find "$SYS" "$WORK/state" -printf '%p %l\n' 2>/dev/null | sort)
	expect_match "output" "$("$SETUP" --dry-run bind 0000:02:00.0)" \
		'would run: .*/devbind -b vfio-pci 0000:02:00.0'
	expect_match "output" "$("$SETUP" --dry-run hugepages 64)" 'would write: 64 to '
	expect_equal "files" "$(find "$SYS" "$WORK/state" -printf '%p %l\n' 2>/dev/null | sort)" \
		"$before"
	! grep -q '^devbind\|^modprobe' "$WORK/calls" || fail "a tool was called"
	expect_equal "huge pages" "$(cat "$SYS/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages")" 0
}

test_huge_pages_are_reserved() {
	machine
	expect_equal "output" "$("$SETUP" --size 2M hugepages 64)" "64 huge pages reserved, 0 free"
	expect_equal "file" "$(cat "$SYS/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages")" 64
	refused 2 "hugepages: expected a number, not 'many'" hugepages many
	refused 2 "hugepages: expected a number, not ''" hugepages
	refused 1 "this kernel has no huge pages of 1G" --size 1G hugepages 1
	refused 2 "--size: expected 2M or 1G, not '4M'" --size 4M hugepages 1
}

test_fewer_huge_pages_than_asked_for_are_told() {
	machine
	# A file that takes the number and gives back another, as the kernel does when memory is short.
	rm "$SYS/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages"
	mkfifo "$SYS/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages"
	{
		cat "$SYS/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages" >/dev/null
		echo 17 >"$SYS/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages"
	} &
	echo $! >>"$WORK/pids"
	refused 1 "the kernel reserved only 17 of 64 huge pages" hugepages 64
}

test_status_lists_pages_iommu_and_nics() {
	machine
	routes "default via 10.0.0.1 dev bond0.7"
	local status
	status=$("$SETUP" status)
	expect_match "status" "$status" 'huge pages +2048kB +0 reserved, 0 free'
	expect_match "status" "$status" 'IOMMU +on'
	expect_match "status" "$status" 'vfio-pci +not loaded'
	expect_match "status" "$status" 'NIC +0000:01:00.0 driver ixgbe +eth0 +carries the default route'
	expect_match "status" "$status" 'NIC +0000:03:00.0 driver virtio-pci +eth2'
	! grep -q 0000:04:00.0 <<<"$status" || fail "a disk is listed as NIC"
}

test_wrong_usage_is_told() {
	machine
	refused 2 "unknown command 'bnid'" bnid 0000:02:00.0
	refused 2 "unknown option '--force'" --force bind 0000:02:00.0
	refused 2 "unexpected argument '0000:01:00.0'" bind 0000:02:00.0 0000:01:00.0
	expect_equal "exit code without command" "$(code_of "$SETUP")" 2
	expect_match "help" "$("$SETUP" --help)" 'hugepages N'
	expect_equal "version" "$("$SETUP" -V)" "godwit-setup $(cat "$TOP/VERSION")"
}

run_tests
