/* SPDX-License-Identifier: BSD-3-Clause */
/* Calls recvmmsg(), and divides its messages into packets. */
#include "dataplane/wire/wire_udp_inbox.h"

#include <assert.h>
#include <netinet/udp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* A buffer holds one message of up to 64 KiB. The 512 extra bytes keep the beginnings of the
 * buffers in different sets of the CPU's cache.
 */
#define BUFFER_SIZE ((size_t)65536 + 512)

union control {
	char bytes[CMSG_SPACE(sizeof(int))];
	size_t align;
};

bool udp_inbox_init(struct udp_inbox *inbox)
{
	*inbox = (struct udp_inbox){ .buffers = malloc(UDP_INBOX_MESSAGES * BUFFER_SIZE) };
	return inbox->buffers != NULL;
}

void udp_inbox_fini(struct udp_inbox *inbox)
{
	free(inbox->buffers);
	inbox->buffers = NULL;
}

void udp_inbox_attach(struct udp_inbox *inbox, int fd)
{
	inbox->count = 0;
	(void)setsockopt(fd, SOL_UDP, UDP_GRO, &(int){ 1 }, sizeof(int));
}

static uint32_t packet_size_of(const struct mmsghdr *message)
{
	const struct cmsghdr *item = CMSG_FIRSTHDR(&message->msg_hdr);
	int size = 0;

	if (item && item->cmsg_level == SOL_UDP && item->cmsg_type == UDP_GRO)
		memcpy(&size, CMSG_DATA(item), sizeof(size));
	return size > 0 ? (uint32_t)size : message->msg_len;
}

/* Returns how many messages to receive next. After a long one that is only two, so that they are
 * still in the CPU's cache when they are read.
 */
static uint32_t count_to_fetch(const struct udp_inbox *inbox)
{
	for (uint32_t i = 0; i < inbox->count; i++) {
		if (inbox->messages[i].size > BUFFER_SIZE / 2)
			return 2;
	}
	return UDP_INBOX_MESSAGES;
}

void udp_inbox_fetch(struct udp_inbox *inbox, int fd)
{
	struct mmsghdr messages[UDP_INBOX_MESSAGES];
	union control controls[UDP_INBOX_MESSAGES];
	struct iovec vectors[UDP_INBOX_MESSAGES];
	uint32_t wanted;
	int count;

	if (udp_inbox_has_packets(inbox))
		return;
	wanted = count_to_fetch(inbox);
	for (uint32_t i = 0; i < wanted; i++) {
		vectors[i] = (struct iovec){ inbox->buffers + i * BUFFER_SIZE, BUFFER_SIZE };
		messages[i].msg_hdr =
			(struct msghdr){ .msg_name = &inbox->messages[i].from,
					 .msg_namelen = sizeof(union socket_name),
					 .msg_iov = &vectors[i],
					 .msg_iovlen = 1,
					 .msg_control = &controls[i],
					 .msg_controllen = sizeof(controls[i].bytes) };
	}
	count = recvmmsg(fd, messages, wanted, MSG_DONTWAIT, NULL);
	inbox->count = (uint32_t)MAX(count, 0);
	inbox->was_filled = inbox->count == wanted;
	inbox->next = inbox->offset = 0;
	for (uint32_t i = 0; i < inbox->count; i++) {
		inbox->messages[i].size = messages[i].msg_len;
		inbox->messages[i].packet_size = packet_size_of(&messages[i]);
	}
}

struct udp_packet udp_inbox_take(struct udp_inbox *inbox)
{
	const struct udp_message *message = &inbox->messages[inbox->next];
	struct udp_packet packet;

	assert(udp_inbox_has_packets(inbox));
	packet = (struct udp_packet){ &message->from,
				      inbox->buffers + inbox->next * BUFFER_SIZE + inbox->offset,
				      MIN(message->packet_size, message->size - inbox->offset) };
	inbox->offset += packet.size;
	if (inbox->offset == message->size) {
		inbox->next++;
		inbox->offset = 0;
	}
	return packet;
}

struct udp_series udp_inbox_rest(const struct udp_inbox *inbox)
{
	const struct udp_message *message = &inbox->messages[inbox->next];

	if (inbox->offset == 0)
		return (struct udp_series){ 0 };
	return (struct udp_series){ inbox->buffers + inbox->next * BUFFER_SIZE + inbox->offset,
				    message->size - inbox->offset, message->packet_size };
}

void udp_inbox_skip_rest(struct udp_inbox *inbox)
{
	assert(inbox->offset > 0);
	inbox->next++;
	inbox->offset = 0;
}
