/* SPDX-License-Identifier: BSD-3-Clause */
/* The first two bytes tell the encoding: a byte order mark, or the zero beside a character of ASCII. */
#include "controlplane/ctl/bulk/text_input.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/ctl/bulk/pipe_spool.h"

/* In no text of UTF-8. */
#define BAD_BYTE 0xffu

void text_input_init(struct text_input *input, int fd)
{
	input->at = input->end = input->raw;
	input->error = 0;
	input->fd = fd;
	input->offset = -1;
	input->spool = NULL;
	input->is_over = false;
	input->encoding = TEXT_UNDECIDED;
	input->raw_size = 0;
}

uint8_t *text_utf8_write(uint8_t *at, uint32_t code)
{
	static const uint8_t leads[] = { 0, 0xc0, 0xe0, 0xf0 };
	int more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);

	*at++ = (uint8_t)(leads[more] | code >> 6 * more);
	while (more-- > 0)
		*at++ = (uint8_t)(0x80 | (code >> 6 * more & 0x3f));
	return at;
}

static enum text_encoding encoding_of(const uint8_t *start)
{
	if ((start[0] == 0xff && start[1] == 0xfe) || (start[0] != 0 && start[1] == 0))
		return TEXT_UTF16_LITTLE;
	if ((start[0] == 0xfe && start[1] == 0xff) || (start[0] == 0 && start[1] != 0))
		return TEXT_UTF16_BIG;
	return TEXT_UTF8;
}

static uint32_t unit_at(const struct text_input *input, size_t at)
{
	bool is_big = input->encoding == TEXT_UTF16_BIG;

	return (uint32_t)input->raw[at + !is_big] << 8 | input->raw[at + is_big];
}

/* A character that is not whole yet stays in 'raw'. */
static void convert(struct text_input *input)
{
	uint8_t *to = input->converted;
	size_t at = 0;

	for (; at + 2 <= input->raw_size; at += 2) {
		uint32_t code = unit_at(input, at);

		if (text_is_first_half(code) && at + 4 > input->raw_size)
			break;
		if (text_is_first_half(code) && text_is_second_half(unit_at(input, at + 2))) {
			at += 2;
			code = text_join_halves(code, unit_at(input, at));
		}
		to = text_utf8_write(to, code);
	}
	input->raw_size -= at;
	memmove(input->raw, input->raw + at, input->raw_size);
	if (input->is_over && input->raw_size > 0)
		*to++ = BAD_BYTE;
	input->at = input->converted;
	input->end = to;
}

/* Whoever shares the descriptor may have made it non-blocking. */
static void read_more(struct text_input *input)
{
	struct pollfd ready = { .fd = input->fd, .events = POLLIN };
	const size_t room = sizeof(input->raw) - input->raw_size;
	uint8_t *to = input->raw + input->raw_size;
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
	if (got > 0)
		input->raw_size += (size_t)got;
	if (got > 0 && input->offset >= 0)
		input->offset += got;
}

bool text_input_fill(struct text_input *input)
{
	while (input->at == input->end && !input->is_over) {
		read_more(input);
		if (input->encoding == TEXT_UNDECIDED && input->raw_size >= 2)
			input->encoding = encoding_of(input->raw);
		if (input->encoding > TEXT_UTF8) {
			convert(input);
		} else if (input->encoding == TEXT_UTF8 || input->is_over) {
			input->at = input->raw;
			input->end = input->raw + input->raw_size;
			input->raw_size = 0;
		}
	}
	return input->at < input->end;
}

bool text_input_is_dry(const struct text_input *input)
{
	struct pollfd ready = { .fd = input->fd, .events = POLLIN };

	return !input->is_over && poll(&ready, 1, 0) == 0;
}
