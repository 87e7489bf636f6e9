#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# scripts/godwit-setup doctor and persist on a machine that is made up.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/setup_lib.sh
. "$(dirname "$0")/setup_lib.sh"

# doctor CODE: its output in $DOCTOR.
doctor() {
	expect_equal "exit code of doctor" "$(code_of "$SETUP" doctor)" "$1"
	DOCTOR=$(cat "$WORK/output")
}

test_a_machine_that_is_ready() {
	machine
	node_pages 0 600
	echo 600 >"$SYS/kernel/mm/hugepages/hugepages-2048kB/free_hugepages"
	doctor 0
	expect_match "doctor" "$DOCTOR" 'ok +huge pages +1200 MiB are free'
	expect_match "doctor" "$DOCTOR" 'ok +IOMMU +on'
	expect_match "doctor" "$DOCTOR" '0000:02:00.0 +driver i40e, eth1'
	! grep -q '^must' <<<"$DOCTOR" || fail "it finds something to do"
}

test_each_finding_has_its_command() {
	machine
	rmdir "$SYS/kernel/iommu_groups/0"
	node_pages 0 0
	mkdir -p "$SYS/devices/system/cpu/cpu0/cpufreq"
	echo powersave >"$SYS/devices/system/cpu/cpu0/cpufreq/scaling_governor"
	doctor 1
	expect_match "doctor" "$DOCTOR" 'may +CPUs +2, governor powersave.*
 +\$ echo performance \| tee '
	expect_match "doctor" "$DOCTOR" 'must +huge pages +none is free.*
 +\$ .*godwit-setup --size 2M hugepages 558'
	expect_match "doctor" "$DOCTOR" 'must +IOMMU +off.*
 +\$ echo .*intel_iommu=on.*update-grub && reboot'
	echo "quiet intel_iommu=on" >"$WORK/proc/cmdline"
	doctor 1
	expect_match "doctor" "$DOCTOR" 'must +IOMMU +off, although .* firmware'
}

test_the_cpu_to_isolate_is_beside_the_card() {
	machine
	printf 'processor : %s\n' {0..7} >"$WORK/proc/cpuinfo"
	echo 2-3,6-7 >"$SYS/bus/pci/devices/0000:01:00.0/local_cpulist"
	echo 0-1,4-5 >"$SYS/bus/pci/devices/0000:02:00.0/local_cpulist"
	"$WORK/devbind" -b vfio-pci 0000:02:00.0
	doctor 1
	expect_match "doctor" "$DOCTOR" 'beside 0000:02:00.0.*isolcpus=5 '
}

test_the_service_gets_the_rights_for_a_nic() {
	local folder=$WORK/etc/systemd/system/godwitd.service.d
	machine
	mkdir -p "$folder" "$WORK/etc/godwit"
	touch "$WORK/etc/godwit/godwitd.yaml"
	printf '[Service]\nUser=root\n' >"$folder/nic.conf"
	doctor 1
	expect_match "doctor" "$DOCTOR" 'may +service +godwitd.service lacks the rights'
	eval "$(sed -n 's/^ *\$ \(install .*\) && systemctl daemon-reload$/\1/p' <<<"$DOCTOR")"
	doctor 1
	! grep -q 'godwitd.service' <<<"$DOCTOR" || fail "the command did not help"
}

test_a_small_machine_is_told_what_fits() {
	machine
	printf 'MemAvailable: 1000000 kB\nHugepagesize: 2048 kB\n' >"$WORK/proc/meminfo"
	doctor 1
	expect_match "doctor" "$DOCTOR" 'memory for 390 of 2 MiB: storage.memory can be 689 MiB'
}

test_nics_are_looked_at() {
	machine
	node_pages 0 600
	node_pages 1 0
	echo 600 >"$SYS/kernel/mm/hugepages/hugepages-2048kB/free_hugepages"
	device 0000:05:00.0 0x020000 ice eth5
	echo 0x8086 >"$SYS/bus/pci/devices/0000:05:00.0/vendor"
	echo 0x1592 >"$SYS/bus/pci/devices/0000:05:00.0/device"
	echo 1 >"$SYS/bus/pci/devices/0000:05:00.0/numa_node"
	echo 9000 >"$SYS/class/net/eth5/mtu"
	tool ethtool 'printf "Pre-set maximums:\nRX: 4096\nCombined: 16\nCurrent:\nRX: 512\nCombined: 2\n"'
	group 7 0000:05:00.0 0000:04:00.0
	doctor 1
	expect_match "doctor" "$DOCTOR" '0000:05:00.0 +driver ice, NUMA node 1, eth5, MTU 9000, up to 16 queues, rings up to 4096'
	expect_match "doctor" "$DOCTOR" 'must +0000:05:00.0 +0000:04:00.0 \(driver nvme\) is in the same IOMMU group'
	expect_match "doctor" "$DOCTOR" 'may +0000:05:00.0 +its NUMA node 1 has no free huge pages
 +\$ .*--node 1 --size 2M hugepages 558'
	expect_match "doctor" "$DOCTOR" 'must +0000:05:00.0 +the firmware package'
	"$SETUP" bind 0000:05:00.0 >/dev/null 2>&1
	doctor 1
	expect_match "a bound card" "$DOCTOR" 'must +0000:05:00.0 +its NUMA node 1 has no free huge pages'
}

# command_register ADDRESS OCTAL: as the kernel shows it, behind the numbers of vendor and device.
command_register() {
	printf '\x86\x80\x01\x00'"\\$2"'\x00' >"$SYS/bus/pci/devices/$1/config"
}

test_a_nic_that_may_still_write_to_memory_is_found() {
	machine
	rmdir "$SYS/kernel/iommu_groups/0"
	"$SETUP" --no-iommu bind 0000:02:00.0 >/dev/null
	command_register 0000:02:00.0 006
	doctor 1
	expect_match "doctor" "$DOCTOR" 'must +0000:02:00.0 +no program uses it, .* may still write to memory.*
 +\$ setpci -s 0000:02:00.0 COMMAND=0:4'
	command_register 0000:02:00.0 002
	doctor 1
	[[ $DOCTOR != *"still write"* ]] || fail "a NIC that was stopped is reported"
	# a program has it open
	command_register 0000:02:00.0 006
	mkdir -p "$SYS/bus/pci/devices/0000:02:00.0/uio/uio0" "$WORK/proc/77/fd"
	ln -s /dev/uio0 "$WORK/proc/77/fd/5"
	doctor 1
	[[ $DOCTOR != *"still write"* ]] || fail "a NIC in use is reported"
}

test_what_is_so_survives_a_reboot() {
	machine
	node_pages 0 64
	node_pages 1 0
	"$SETUP" bind 0000:02:00.0 >/dev/null
	expect_match "doctor" "$("$SETUP" doctor)" '0000:02:00.0 +it is bound until the next boot only'
	expect_match "dry run" "$("$SETUP" --dry-run persist)" 'would write: vfio-pci to .*/driverctl.d/pci-0000:02:00.0'
	[ -z "$(find "$WORK/etc" -type f)" ] || fail "a dry run wrote files"
	expect_equal "output" "$("$SETUP" persist)" "at each boot: 0000:02:00.0 is bound to vfio-pci
at each boot: 64 huge pages of 2048kB on NUMA node 0"
	expect_equal "driver" "$(cat "$WORK/etc/driverctl.d/pci-0000:02:00.0")" vfio-pci
	expect_equal "pages" "$(cat "$WORK/etc/tmpfiles.d/godwit.conf")" \
		"w! $SYS/devices/system/node/node0/hugepages/hugepages-2048kB/nr_hugepages - - - - 64"
	expect_match "unbind" "$("$SETUP" unbind 0000:02:00.0)" "at the next boot it is bound again, unless you run 'godwit-setup persist'"
	node_pages 0 0
	"$SETUP" persist >/dev/null
	[ -z "$(find "$WORK/etc" -type f)" ] || fail "files are left: $(find "$WORK/etc" -type f)"
}

test_drivers_of_others_are_left_alone() {
	machine
	mkdir -p "$WORK/etc/driverctl.d"
	echo pci-stub >"$WORK/etc/driverctl.d/pci-0000:01:00.0"
	echo vfio-pci >"$WORK/etc/driverctl.d/pci-0000:04:00.0"
	"$SETUP" persist >/dev/null
	expect_equal "files" "$(find "$WORK/etc" -type f | wc -l)" 2
}

test_persist_needs_driverctl() {
	machine
	"$SETUP" bind 0000:02:00.0 >/dev/null
	export GODWIT_DRIVERCTL=$WORK/none
	refused_alone 1 'driverctl binds NICs at boot, and is not installed: apt-get install driverctl' persist
	[ -z "$(find "$WORK/etc" -type f)" ] || fail "it wrote files"
}

# As refused, after a device was touched.
refused_alone() {
	: >"$WORK/calls"
	refused "$@"
}

run_tests
