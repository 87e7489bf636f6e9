/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets Linux cut one message of a UDP socket into a series of packets (UDP_SEGMENT). The functions
 * touch only their arguments, so any thread may call them.
 */
#ifndef DATAPLANE_WIRE_WIRE_UDP_SERIES_H
#define DATAPLANE_WIRE_WIRE_UDP_SERIES_H

#include <netinet/udp.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>

/* Every kernel with UDP_SEGMENT takes a message of this many packets and bytes. */
#define UDP_SERIES_PACKETS_MAX 64u
#define UDP_SERIES_SIZE_MAX 65000u

struct udp_series_control {
	_Alignas(struct cmsghdr) uint8_t bytes[CMSG_SPACE(sizeof(uint16_t))];
};

/* Tells Linux to cut 'message' into packets of 'size' bytes, of which the last may be shorter.
 * 'control' must outlive the message.
 */
static inline void udp_series_cut(struct msghdr *message, struct udp_series_control *control,
				  uint16_t size)
{
	const struct cmsghdr head = { .cmsg_len = CMSG_LEN(sizeof(size)),
				      .cmsg_level = SOL_UDP,
				      .cmsg_type = UDP_SEGMENT };

	message->msg_control = memset(control, 0, sizeof(*control));
	message->msg_controllen = sizeof(*control);
	memcpy(control->bytes, &head, sizeof(head));
	memcpy(control->bytes + CMSG_LEN(0), &size, sizeof(size));
}

#endif
