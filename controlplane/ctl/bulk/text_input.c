/* SPDX-License-Identifier: BSD-3-Clause */
/* Each read replaces the whole buffer, after the caller has taken all of it. */
#include "controlplane/ctl/bulk/text_input.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "controlplane/ctl/bulk/pipe_spool.h"

void text_input_init(struct text_input *input, int fd)
{
	input->at = input->end = input->buffer;
	input->error = 0;
	input->fd = fd;
	input->offset = -1;
	input->spool = NULL;
	input->is_over = false;
}

/* Whoever shares the descriptor may have made it non-blocking. */
static void read_more(struct text_input *input)
{
	struct pollfd ready = { .fd = input->fd, .events = POLLIN };
	const size_t room = sizeof(input->buffer);
	uint8_t *to = input->buffer;
	ssize_t got;

	do {
		if (input->spool)
			got = pipe_spool_read(input->spool, to, room);
		else if (input->offset < 0)
			got = read(input->fd, to, room);
		else
			got = pread(input->fd, to, room, input->offset);
	} while (got < 0 && errno == EAGAIN && poll(&ready, 1, -1) > 0);
	input->error = got < 0 ? errno : 0;
	input->is_over = got <= 0;
	input->at = to;
	input->end = got > 0 ? to + got : to;
	if (got > 0 && input->offset >= 0)
		input->offset += got;
}

bool text_input_fill(struct text_input *input)
{
	if (input->at == input->end && !input->is_over)
		read_more(input);
	return input->at < input->end;
}

bool text_input_is_dry(const struct text_input *input)
{
	struct pollfd ready = { .fd = input->fd, .events = POLLIN };

	return !input->is_over && poll(&ready, 1, 0) == 0;
}
