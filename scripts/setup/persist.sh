# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# Lets bound NICs and huge pages survive a reboot, with what Debian has for it: driverctl for drivers, tmpfiles.d for huge pages,
# modprobe.d for options of modules. What is so now will be so after each boot. Read by godwit-setup.

# keep_file TEXT FILE: FILE has TEXT afterwards, and nothing else; without TEXT there is no FILE.
keep_file() {
	if [ -n "$1" ]; then
		[ "$(read_file "$2")" != "$1" ] || return 0
		run mkdir -p "$(dirname "$2")"
		write_file "$1" "$2" && { [ $DRY_RUN = 1 ] || [ "$(read_file "$2")" = "$1" ]; } || die 1 "cannot write $2"
	elif [ -e "$2" ]; then
		run rm "$2" || die 1 "cannot remove $2"
	fi
}

# The lines of tmpfiles.d that reserve what is reserved now, page size by page size and node by node.
pages_at_boot() {
	local folder count
	for folder in "$SYSFS"/devices/system/node/node[0-9]*/hugepages/hugepages-*kB; do
		count=$(read_file "$folder/nr_hugepages")
		[ "${count:-0}" = 0 ] || echo "w! $folder/nr_hugepages - - - - $count"
	done
}

persist_nic() {
	local driver
	driver=$(driver_of "$1")
	if is_user_driver "$driver"; then
		keep_file "$driver" "$ETC/driverctl.d/pci-$1"
		[ $DRY_RUN = 1 ] || echo "at each boot: $1 is bound to $driver"
	elif is_user_driver "$(read_file "$ETC/driverctl.d/pci-$1")"; then
		keep_file "" "$ETC/driverctl.d/pci-$1"
		[ $DRY_RUN = 1 ] || echo "at each boot: $1 stays with the kernel"
	fi
}

persist_setup() {
	local nic pages options=""
	need_root
	for nic in $(nics); do
		! is_user_driver "$(driver_of "$nic")" || command -v "$DRIVERCTL" >/dev/null ||
			die 1 "driverctl binds NICs at boot, and is not installed: $(command -v dnf >/dev/null && echo dnf || echo apt-get) install driverctl"
	done
	for nic in $(nics); do
		persist_nic "$nic"
	done
	[ "$(read_file "$SYSFS/module/vfio/parameters/enable_unsafe_noiommu_mode")" != Y ] ||
		options="options vfio enable_unsafe_noiommu_mode=1"
	keep_file "$options" "$ETC/modprobe.d/godwit.conf"
	pages=$(pages_at_boot)
	keep_file "$pages" "$ETC/tmpfiles.d/godwit.conf"
	[ $DRY_RUN = 1 ] || [ -z "$pages" ] || echo "$pages" | awk '{
		split($2, part, "/"); gsub(/.*node\/node|\/hugepages.*/, "", $2)
		size = part[length(part) - 1]; sub("hugepages-", "", size)
		print "at each boot: " $7 " huge pages of " size " on NUMA node " $2 }'
}
