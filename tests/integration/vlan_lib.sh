# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# Sends frames with VLAN tags, also where the kernel has no VLAN interfaces.

# ask_arp_in_vlans NETWORK INTERFACE ADDRESS: sends ARP requests without a tag, in VLAN 8 and in VLAN 7. Prints the tag of the first answer,
# and the number of the request that it answers.
ask_arp_in_vlans() {
	in_net "$1" python3 - "$2" "$3" <<-'END'
		import socket, struct, sys
		SOL_PACKET, PACKET_AUXDATA, ALL = 263, 8, 3
		raw = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
		raw.setsockopt(SOL_PACKET, PACKET_AUXDATA, 1)
		raw.settimeout(60)
		raw.bind((sys.argv[1], ALL))
		mac = raw.getsockname()[4]
		for number, tag in enumerate(("", "8100 0008", "8100 a007"), 1):
		    raw.send(b"\xff" * 6 + mac + bytes.fromhex(tag + "0806 0001 0800 0604 0001") + mac + bytes([10, 78, 1, number]) +
		             bytes(6) + socket.inet_aton(sys.argv[2]))
		frame = b""
		while frame[20:22] != b"\0\2":
		    frame, notes, _, _ = raw.recvmsg(100, 100)
		print("vlan", struct.unpack_from("H", notes[0][2], 16)[0], "request", frame[41])
	END
}
