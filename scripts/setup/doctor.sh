# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# What of this machine keeps godwitd from polling a NIC, or slows it down, each with the command that mends it. Changes nothing.
# Read by godwit-setup.

FINDINGS=0

# What godwitd needs with its default configuration: 1 GiB of storage.memory, 64 MiB, and 27 MiB for a worker.
NODE_MIB_DEFAULT=1115

# report MARK TOPIC TEXT
report() {
	printf '%-5s %-15s %s\n' "$1" "$2" "$3"
}

# advise MARK TOPIC TEXT COMMAND: MARK is `must`, when godwitd cannot work without, or `may`, when it would be faster.
advise() {
	report "$1" "$2" "$3"
	printf '%21s %s\n' '$' "$4"
	[ "$1" = may ] || FINDINGS=$((FINDINGS + 1))
}

# The command that adds arguments to the kernel's command line, by grubby on Fedora and RHEL.
kernel_argument() {
	if command -v grubby >/dev/null; then
		echo "grubby --update-kernel=ALL --args='$1' && reboot"
		return
	fi
	echo "echo 'GRUB_CMDLINE_LINUX=\"\$GRUB_CMDLINE_LINUX $1\"' >>/etc/default/grub.d/godwit.cfg && update-grub && reboot"
}

has_kernel_argument() {
	[[ " $(read_file "$PROC/cmdline") " == *" $1"* ]]
}

# Prints the NIC that a node most likely uses: a bound one, or else one that is up, if possible without a default route.
likeliest_nic() {
	local nic rank
	for nic in $(nics); do
		rank=2
		[ -n "$(route_carried_by "$nic" "$DEFAULT_ROUTES")" ] || rank=1
		! grep -qsx down "$SYSFS/bus/pci/devices/$nic"/net/*/operstate || rank=3
		! is_user_driver "$(driver_of "$nic")" || rank=0
		echo "$rank $nic"
	done | sort | awk 'NR == 1 { print $2 }'
}

check_cpus() {
	local online governors last nic near
	online=$(grep -c '^processor' "$PROC/cpuinfo")
	nic=$(likeliest_nic)
	near=$(read_file "$SYSFS/bus/pci/devices/$nic/local_cpulist")
	last=${near##*[,-]}
	last=${last:-$((online - 1))}
	governors=$(cat "$SYSFS"/devices/system/cpu/cpu[0-9]*/cpufreq/scaling_governor 2>/dev/null | sort -u | paste -sd ' ')
	case $governors in
	"" | performance) report ok CPUs "$online${governors:+, governor $governors}" ;;
	*) advise may CPUs "$online, governor $governors: a worker that waits for packets is clocked down" \
		"echo performance | tee $SYSFS/devices/system/cpu/cpu*/cpufreq/scaling_governor" ;;
	esac
	if has_kernel_argument isolcpus=; then
		report ok "kernel" "$(grep -o 'isolcpus=[^ ]*' "$PROC/cmdline") keeps other programs off these CPUs"
	elif [ "$online" -ge 4 ]; then
		advise may "kernel" "no CPU is kept free for workers that spin (one worker: CPU $last${near:+; CPUs $near are beside $nic})" \
			"$(kernel_argument "isolcpus=$last nohz_full=$last")"
	fi
}

# The NUMA nodes that have memory, by number.
numa_nodes() {
	local folder
	for folder in "$SYSFS"/devices/system/node/node[0-9]*; do
		[ ! -d "$folder/hugepages" ] || echo "${folder##*/node}"
	done
}

check_pages() {
	local folder node size free=0 wanted affordable
	for folder in "$SYSFS"/devices/system/node/node[0-9]*/hugepages/hugepages-*kB; do
		[ -d "$folder" ] || continue
		node=${folder%/hugepages/*}
		size=${folder##*/hugepages-}
		report "" "huge pages" "$((${size%kB} / 1024)) MiB, NUMA node ${node##*/node}: \
$(read_file "$folder/nr_hugepages") reserved, $(read_file "$folder/free_hugepages") free"
	done
	for folder in "$SYSFS"/kernel/mm/hugepages/hugepages-*kB; do
		size=${folder##*/hugepages-}
		free=$((free + $(read_file "$folder/free_hugepages" || echo 0) * ${size%kB} / 1024))
	done
	wanted=$((NODE_MIB_DEFAULT / 2 + 1))
	affordable=$(pages_affordable 2048 0)
	if [ $free -gt 0 ]; then
		report ok "huge pages" "$free MiB are free; a node needs storage.memory, 64 MiB, and 27 MiB for each worker"
	elif [ "$affordable" -ge $wanted ]; then
		advise must "huge pages" "none is free; with storage.memory=1G a node needs $wanted of 2 MiB" \
			"$ME --size 2M hugepages $wanted"
	else
		advise must "huge pages" "none is free, and there is memory for $affordable of 2 MiB: storage.memory can be \
$((affordable * 2 - 91)) MiB" "$ME --size 2M hugepages $affordable"
	fi
}

check_iommu() {
	local argument=intel_iommu=on
	! grep -q AuthenticAMD "$PROC/cpuinfo" || argument=amd_iommu=on
	if has_iommu; then
		report ok IOMMU "on"
	elif grep -q '^CPU implementer' "$PROC/cpuinfo"; then # Arm: no argument of the kernel switches it on
		advise must IOMMU "off: switch on the SMMU in the firmware, or bind without" "$ME --no-iommu bind PCI"
	elif has_kernel_argument $argument; then
		advise must IOMMU "off, although the kernel is told $argument: switch on VT-d or AMD-Vi in the firmware, or \
the IOMMU in the settings of the virtual machine; or bind without" "$ME --no-iommu bind PCI"
	else
		advise must IOMMU "off; a virtual machine may have none: there, bind with --no-iommu" "$(kernel_argument $argument)"
	fi
}

# ethtool_max OPTION NAME INTERFACE: the first number of that name that `ethtool OPTION` prints, which is the largest possible one.
ethtool_max() {
	"$ETHTOOL" "$1" "$3" 2>/dev/null | awk -v name="$2:" '$1 == name { print $2; exit }'
}

# What the kernel's driver tells about an interface; a bound NIC has none.
describe_interface() {
	local queues ring
	queues=$(ethtool_max -l Combined "$1")
	ring=$(ethtool_max -g RX "$1")
	echo ", $1, MTU $(read_file "$SYSFS/class/net/$1/mtu")${queues:+, up to $queues queues}${ring:+, rings up to $ring}"
}

check_nic() {
	local driver node interface text sibling sibling_driver
	driver=$(driver_of "$1")
	node=$(read_file "$SYSFS/bus/pci/devices/$1/numa_node")
	text="driver $driver"
	[ "${node:--1}" = -1 ] || text="$text, NUMA node $node"
	for interface in $(interfaces_of "$1"); do
		text="$text$(describe_interface "$interface")"
	done
	[ -z "$(route_carried_by "$1" "$DEFAULT_ROUTES")" ] || text="$text, carries the default route: not for binding, but af_xdp can share it"
	report "" "$1" "$text"
	siblings_in_use "$1" | while read -r sibling sibling_driver; do
		advise must "$1" "$sibling (driver $sibling_driver) is in the same IOMMU group: programs get both or none" \
			"$DEVBIND -b vfio-pci $sibling"
	done
	check_nic_pages "$1" "${node:--1}"
	check_firmware "$1"
	check_persistence "$1" "$driver"
	check_writing "$1" "$driver"
}

# A NIC's packet buffers need huge pages on its own NUMA node. That is only advice for a NIC that no node is likely to use.
check_nic_pages() {
	local folder mark=may
	[ "$2" != -1 ] && [ "$(numa_nodes | wc -l)" -gt 1 ] || return 0
	for folder in "$SYSFS/devices/system/node/node$2"/hugepages/hugepages-*kB; do
		[ "$(read_file "$folder/free_hugepages")" = 0 ] || return 0
	done
	if is_user_driver "$(driver_of "$1")" || [ "$1" = "$(likeliest_nic)" ]; then
		mark=must
	fi
	advise $mark "$1" "its NUMA node $2 has no free huge pages" \
		"$ME --node $2 --size 2M hugepages $((NODE_MIB_DEFAULT / 2 + 1))"
}

# Without its firmware package an Intel E810 has one queue, and DPDK refuses it.
check_firmware() {
	local device=$SYSFS/bus/pci/devices/$1
	[ "$(read_file "$device/vendor")" = 0x8086 ] || return 0
	[[ $(read_file "$device/device") =~ ^0x(159[1-9ab]|188[a-e]|189[0-9a-e])$ ]] || return 0
	[ ! -e "$FIRMWARE/intel/ice/ddp/ice.pkg" ] && [ ! -e "$FIRMWARE/updates/intel/ice/ddp/ice.pkg" ] || return 0
	advise must "$1" "the firmware package of this Intel E800 is missing (Debian's non-free-firmware)" \
		"apt-get install firmware-misc-nonfree"
}

check_persistence() {
	is_user_driver "$2" && [ "$(read_file "$ETC/driverctl.d/pci-$1")" != "$2" ] || return 0
	advise may "$1" "it is bound until the next boot only" "$ME persist"
}

# A program that ended without stopping its NIC: the kernel stops it then, but kernels and drivers of others may not.
check_writing() {
	is_user_driver "$2" && ! has_iommu && is_bus_master "$1" && [ -z "$(users_of "$1")" ] || return 0
	advise must "$1" "no program uses it, and without an IOMMU it may still write to memory that is others' now" \
		"setpci -s $1 COMMAND=0:4"
}

# The service opens a card only with the capabilities of godwitd-nic.conf. Earlier copies of that file make it run as root, which
# cannot read the secrets of the user godwit.
check_service() {
	local folder=$ETC/systemd/system/godwitd.service.d
	[ -e "$ETC/godwit/godwitd.yaml" ] || return 0
	! grep -qs '^AmbientCapabilities=.*CAP_DAC_OVERRIDE' "$folder"/*.conf || return 0
	advise may service "godwitd.service lacks the rights for a NIC, or has them from an earlier godwitd-nic.conf" \
		"install -D -m 644 $NIC_CONF $folder/nic.conf && systemctl daemon-reload"
}

run_doctor() {
	local nic
	DEFAULT_ROUTES=$(default_route_interfaces) || die 1 "cannot read the routes with '$IP'"
	check_cpus
	check_pages
	check_iommu
	check_service
	for nic in $(nics); do
		check_nic "$nic"
	done
	[ -n "$(nics)" ] || report "" NICs "there is no PCI network device: godwitd can use tap, af_packet, af_xdp or memif"
	[ $FINDINGS = 0 ] || return 1
}
