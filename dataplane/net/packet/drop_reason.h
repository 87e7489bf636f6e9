/* SPDX-License-Identifier: BSD-3-Clause */
/* Why a frame was dropped: one table, from which the enum, the counters and their help texts
 * come.
 */
#ifndef DATAPLANE_NET_DROP_REASON_H
#define DATAPLANE_NET_DROP_REASON_H

/* X(CONSTANT, name, help). A dropped frame has exactly one reason and increments exactly one
 * counter, called drop_<name>. In the order in which a frame is judged.
 */
#define DROP_REASONS(X)                                                                            \
	X(FRAME_SEGMENTED, frame_segmented, "a frame spread over several buffers")                 \
	X(FRAME_OVERSIZED, frame_oversized, "a frame larger than the MTU allows")                  \
	X(SHORT_FRAME, short_frame, "fewer bytes than the headers its type needs")                 \
	X(FOREIGN_MAC, foreign_mac, "Ethernet destination is another station or a group")          \
	X(BAD_SOURCE_MAC, bad_source_mac, "Ethernet source is a group address")                    \
	X(VLAN, vlan, "the frame is of another VLAN than data.vlan")                               \
	X(FOREIGN_ETHERTYPE, foreign_ethertype, "neither IPv4 nor ARP")                            \
	X(ARP_BAD, arp_bad, "ARP for other media, or neither request nor reply")                   \
	X(ARP_FOREIGN_ADDRESS, arp_foreign_address, "ARP for another host's address")              \
	X(IPV4_BAD_HEADER, ipv4_bad_header, "not IPv4 version 4, or a header under 20 bytes")      \
	X(IPV4_OPTIONS, ipv4_options, "IPv4 header with options")                                  \
	X(IPV4_BAD_LENGTH, ipv4_bad_length, "IPv4 length beyond the frame or below its header")    \
	X(IPV4_BAD_CHECKSUM, ipv4_bad_checksum, "IPv4 header checksum is wrong")                   \
	X(FOREIGN_ADDRESS, foreign_address, "IPv4 destination is not this node")                   \
	X(IPV4_BAD_SOURCE, ipv4_bad_source, "IPv4 source is not a host, or is this node")          \
	X(IPV6_BAD_SOURCE, ipv6_bad_source, "IPv6 source is link-local, or poses as a node")       \
	X(IPV4_FRAGMENT, ipv4_fragment, "a fragment; datagrams must fit the MTU")                  \
	X(FOREIGN_PROTOCOL, foreign_protocol, "neither UDP nor ICMP")                              \
	X(ICMP_SHORT, icmp_short, "ICMP message under 8 bytes")                                    \
	X(ICMP_BAD_CHECKSUM, icmp_bad_checksum, "ICMP checksum is wrong")                          \
	X(ICMP_NOT_ECHO, icmp_not_echo, "ICMP message other than an echo request")                 \
	X(UDP_BAD_LENGTH, udp_bad_length, "UDP length beyond the IPv4 payload or below 8")         \
	X(UDP_BAD_CHECKSUM, udp_bad_checksum, "UDP checksum is wrong")                             \
	X(UDP_FOREIGN_PORT, udp_foreign_port, "UDP destination port is not a worker's")            \
	X(UDP_NO_SOURCE_PORT, udp_no_source_port, "UDP source port 0 cannot be answered")          \
	X(WIRE_SHORT, wire_short, "fewer bytes than a datagram of its kind needs")                 \
	X(WIRE_BAD_MAGIC, wire_bad_magic, "not this protocol")                                     \
	X(WIRE_BAD_VERSION, wire_bad_version, "another version of this protocol")                  \
	X(WIRE_UNKNOWN_KIND, wire_unknown_kind, "a kind of datagram this version does not know")   \
	X(WIRE_BAD_OP_COUNT, wire_bad_op_count, "operations in a kind of datagram that has none")  \
	X(WIRE_UNEXPECTED_KIND, wire_unexpected_kind,                                              \
	  "a kind of datagram that nodes do not accept")                                           \
	X(ARP_UNASKED, arp_unasked, "an ARP reply from a host that was not asked")                 \
	X(NEED_HELLO_LIMITED, need_hello_limited, "no valid session, too many NEED_HELLOs sent")   \
	X(HELLO_NOT_ALLOWED, hello_not_allowed, "a HELLO of a host that data.allow refuses")        \
	X(HELLO_LIMITED, hello_limited, "a HELLO with a ticket while too many others came")        \
	X(SESSION_TABLE_FULL, session_table_full, "a HELLO while all sessions are in use")         \
	X(SESSION_OVER, session_over, "a GOODBYE for a session that has ended")                    \
	X(REPLAY_IN_PROGRESS, replay_in_progress, "a copy of a write that is being executed now")  \
	X(REPLAY_FORGOTTEN, replay_forgotten, "a copy of a write whose reply is no longer kept")   \
	X(REPLAY_EVICTED, replay_evicted, "a copy of a write forgotten for lack of memory")        \
	X(REPLAY_OLD, replay_old, "a write older than its session's replay window")                \
	X(FORWARD_FOREIGN, forward_foreign,                                                        \
	  "FORWARD or its reply, not from a node of the cluster")                                  \
	X(FORWARD_BAD, forward_bad, "FORWARD or its reply with something else in it")              \
	X(FORWARD_LATE, forward_late, "a second or outdated reply to a forwarded write")           \
	X(FORWARD_NO_PEER, forward_no_peer, "a copy of a write that was forwarded to a lost node") \
	X(FORWARD_NO_ROOM, forward_no_room, "a buffer without room for a FORWARD's headers")       \
	X(COPY_FOREIGN, copy_foreign, "COPY or COPIED, not from a node that is expected to send it") \
	X(COPY_BAD, copy_bad, "COPIED that makes no sense")                                        \
	X(SEGMENT_BAD, segment_bad, "an impossible, repeated or unexpected fragment")              \
	X(SEGMENT_MISSING, segment_missing, "a datagram of which a segment did not come")          \
	X(SEAL_FORGED, seal_forged, "a sealed datagram that no member or session has sealed")      \
	X(SEAL_STALE, seal_stale, "a sealed datagram that was held up for seconds, or replayed")   \
	X(SEAL_MISSING, seal_missing, "a datagram between nodes that must be sealed, and is not")  \
	X(SEAL_NO_KEY, seal_no_key, "a datagram to be sealed for a node or session that is gone")  \
	X(MAILBOX_FULL, mailbox_full, "a packet for another worker whose queue is full")           \
	X(LOCAL_FULL, local_full, "a reply for the control thread, whose queue is full")           \
	X(TX_FULL, tx_full, "a reply that the port had no room for")

enum [[nodiscard]] drop_reason {
	DROP_NONE, /* not dropped */
#define DROP_REASON_ENUM(constant, name, help) DROP_##constant,
	DROP_REASONS(DROP_REASON_ENUM)
#undef DROP_REASON_ENUM
	DROP_REASON_COUNT,
};

#endif
