# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# Gives NICs to godwitd, and back to the kernel. Read by godwit-setup.

# Dies unless $1 is the address of a network device.
check_device() {
	local class
	[[ ${1:-} =~ ^[0-9a-fA-F]{4}:[0-9a-fA-F]{2}:[0-9a-fA-F]{2}\.[0-7]$ ]] ||
		die 2 "expected a PCI address such as 0000:01:00.0, not '${1:-}'"
	[ -d "$SYSFS/bus/pci/devices/$1" ] ||
		die 1 "no PCI device $1: 'godwit-setup status' lists the network devices"
	class=$(read_file "$SYSFS/bus/pci/devices/$1/class")
	[[ $class == 0x02* ]] || die 1 "PCI device $1 is not a network device (class $class)"
}

# Dies when the host needs the NIC $1.
check_not_needed() {
	local defaults carried used interface
	defaults=$(default_route_interfaces) || die 1 "cannot read the routes with '$IP': nothing was changed"
	carried=$(route_carried_by "$1" "$defaults" | head -n 1)
	[ -z "$carried" ] || die 1 "$1 carries the default route (interface $carried): taking it would \
cut this machine off; use another NIC, or move the route first"
	used=$("$IP" -4 route show | route_interfaces)
	for interface in $(interfaces_of "$1"); do
		! grep -qFx -e "$interface" <<<"$used" || die 1 "$1 is in use: its interface $interface has an address or \
a route; when nothing needs it any more, run 'ip address flush dev $interface' and try again"
	done
}

# Tells what else must leave the kernel before a program gets $1; dies when one of them cannot.
check_siblings() {
	local siblings sibling driver defaults
	siblings=$(siblings_in_use "$1")
	[ -n "$siblings" ] || return 0
	defaults=$(default_route_interfaces)
	while read -r sibling driver; do
		[ -z "$(route_carried_by "$sibling" "$defaults")" ] || die 1 "$1 shares its IOMMU group with $sibling, \
which carries the default route: a program gets both or none; use another NIC or another slot"
	done <<<"$siblings"
	while read -r sibling driver; do
		echo "godwit-setup: godwitd cannot use $1 until $sibling (driver $driver, same IOMMU group) is bound \
too: $DEVBIND -b vfio-pci $sibling" >&2
	done <<<"$siblings"
}

# Whether this kernel has vfio without an IOMMU. Debian's has not.
offers_no_iommu() {
	[ -d "$SYSFS/module/vfio/parameters" ] || "$MODINFO" -F parm vfio 2>/dev/null | grep -q '^enable_unsafe_noiommu_mode'
}

# Whether the NIC $1 lacks the legacy interrupt, as virtual functions do. uio_pci_generic has no other.
lacks_legacy_interrupt() {
	[ "$(read_file "$SYSFS/bus/pci/devices/$1/irq")" = 0 ]
}

# Loads the driver that hands the NIC $1 to a program, and sets USER_DRIVER to its name.
load_user_driver() {
	local unsafe=$SYSFS/module/vfio/parameters/enable_unsafe_noiommu_mode
	USER_DRIVER=vfio-pci
	has_iommu || [ $NO_IOMMU = 1 ] || die 1 "no IOMMU: switch it on in the firmware and with the kernel argument \
intel_iommu=on or amd_iommu=on; or, if the NIC may write to all memory, use --no-iommu"
	if has_iommu || offers_no_iommu; then
		run "$MODPROBE" vfio-pci || die 1 "cannot load the module vfio-pci: is it in this kernel?"
		has_iommu || write_file Y "$unsafe" || die 1 "cannot switch on vfio without IOMMU: $unsafe cannot be written"
	elif lacks_legacy_interrupt "$1" && "$MODINFO" -F name igb_uio 2>/dev/null | grep -qx igb_uio; then
		USER_DRIVER=igb_uio
		run "$MODPROBE" igb_uio || die 1 "cannot load the module igb_uio: dmesg may have the reason"
	else
		USER_DRIVER=uio_pci_generic
		run "$MODPROBE" uio_pci_generic ||
			die 1 "cannot load the module uio_pci_generic, and this kernel has no vfio without IOMMU"
	fi
}

# rebind PCI DRIVER: whether the device has that driver afterwards; REASON = what the tool said. The tool exits with 0 also
# when it refuses.
rebind() {
	if [ $DRY_RUN = 1 ]; then
		run "$DEVBIND" -b "$2" "$1"
		return 0
	fi
	REASON=$("$DEVBIND" -b "$2" "$1" 2>&1 | tr '\n' ' ')
	[ "$(driver_of "$1")" = "$2" ]
}

# Dies if $1 is a virtual function behind the synthetic interface of Azure or Hyper-V.
check_not_under_netvsc() {
	[[ $(readlink "$SYSFS/bus/pci/devices/$1"/net/*/master/device/driver) != *hv_netvsc ]] || die 1 "$1 is a virtual \
function of Azure or Hyper-V, which gets only part of the traffic: bind nothing, and set data.port.kind=af_xdp and data.port.xdp=generic"
}

# Only the NIC's driver in godwitd can tell whether it works without interrupts.
warn_of_missing_interrupts() {
	[ "$USER_DRIVER" = uio_pci_generic ] && lacks_legacy_interrupt "$1" || return 0
	echo "godwit-setup: $1 gets no interrupts from uio_pci_generic, so godwitd may refuse it: install dpdk-kmods-dkms, then unbind \
and bind it again; data.port.kind=af_xdp needs no binding" >&2
}

bind_device() {
	local driver
	check_device "${1:-}"
	need_root
	driver=$(driver_of "$1")
	if is_user_driver "$driver"; then
		echo "$1 is bound to $driver already"
		return 0
	fi
	check_not_under_netvsc "$1"
	! is_shared_driver "$driver" || die 1 "$1 needs no binding: godwitd uses it together with its kernel driver, \
$driver; start it with --set data.port.kind=pci --set data.port.device=$1"
	check_not_needed "$1"
	load_user_driver "$1"
	warn_of_missing_interrupts "$1"
	check_siblings "$1"
	run mkdir -p "$STATE"
	write_file "$driver" "$STATE/$1.driver" || die 1 "cannot write $STATE/$1.driver"
	rebind "$1" "$USER_DRIVER" || die 1 "$DEVBIND could not bind $1 to $USER_DRIVER, its driver is \
'$(driver_of "$1")': ${REASON:-it gave no reason; dmesg may have one}"
	[ $DRY_RUN = 1 ] || echo "$1 bound to $USER_DRIVER (was $driver)"
}

# The driver that $1 had before, or that the kernel would choose.
kernel_driver_of() {
	local driver
	driver=$(read_file "$STATE/$1.driver")
	case $driver in
	"" | none) "$MODPROBE" -R "$(read_file "$SYSFS/bus/pci/devices/$1/modalias")" 2>/dev/null | head -n 1 ;;
	*) echo "$driver" ;;
	esac
}

unbind_device() {
	local driver users
	check_device "${1:-}"
	need_root
	driver=$(driver_of "$1")
	[ "$driver" = none ] || is_user_driver "$driver" ||
		die 1 "$1 is bound to '$driver', not to vfio-pci: there is nothing to unbind"
	users=$(users_of "$1" | paste -sd ,)
	[ -z "$users" ] || die 1 "$1 is in use by process ${users//,/, }: end it first"
	driver=$(kernel_driver_of "$1")
	[ -n "$driver" ] || die 1 "cannot find the driver that $1 had before: name it with $DEVBIND -b DRIVER $1"
	run "$MODPROBE" "$driver" # may be gone since; what matters is seen next
	# driverctl leaves one at boot, which keeps the kernel's driver away
	[ ! -e "$SYSFS/bus/pci/devices/$1/driver_override" ] || write_file "" "$SYSFS/bus/pci/devices/$1/driver_override"
	rebind "$1" "$driver" || die 1 "$DEVBIND could not bind $1 to $driver, its driver is \
'$(driver_of "$1")': ${REASON:-it gave no reason; dmesg may have one}"
	run rm -f "$STATE/$1.driver"
	[ $DRY_RUN = 1 ] || echo "$1 given back to $driver"
	[ ! -e "$ETC/driverctl.d/pci-$1" ] || echo "at the next boot it is bound again, unless you run 'godwit-setup persist' now"
}
