/* SPDX-License-Identifier: BSD-3-Clause */
/* A file or pipe as bytes of UTF-8, also if it is in UTF-16, as Windows PowerShell writes it. */
#ifndef CONTROLPLANE_CTL_TEXT_INPUT_H
#define CONTROLPLANE_CTL_TEXT_INPUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define TEXT_INPUT_READ_SIZE 65536u
#define TEXT_INPUT_END (-1)

enum text_encoding {
	TEXT_UNDECIDED,
	TEXT_UTF8,
	TEXT_UTF16_LITTLE,
	TEXT_UTF16_BIG,
};

/* A byte order mark is part of the text. Nothing is checked: what is not UTF-16 becomes what is not UTF-8. */
struct text_input {
	const uint8_t *at; /* the bytes that are ready; the caller moves it */
	const uint8_t *end;
	int error; /* why the text has ended: an errno, or 0 at its real end */

	int fd;
	/* The next read is at this offset. It is negative at first, which means the descriptor's. */
	off_t offset;
	/* Unless this is NULL, 'fd' is a pipe that is read through it. */
	struct pipe_spool *spool;
	bool is_over;
	enum text_encoding encoding;
	size_t raw_size; /* read, and not ready yet */
	uint8_t raw[TEXT_INPUT_READ_SIZE];
	uint8_t converted[TEXT_INPUT_READ_SIZE / 2 * 3 + 1];
};

void text_input_init(struct text_input *input, int fd);

/* Waits for more, when all that was ready is taken. False at the end, and when a signal was caught. */
bool text_input_fill(struct text_input *input);

/* Whether text_input_fill() would have to wait. */
bool text_input_is_dry(const struct text_input *input);

/* The next byte, which is not taken, or TEXT_INPUT_END. */
static inline int text_input_peek(struct text_input *input)
{
	return input->at < input->end || text_input_fill(input) ? *input->at : TEXT_INPUT_END;
}

/* Writes a character, which takes up to 4 bytes, and returns its end. */
uint8_t *text_utf8_write(uint8_t *at, uint32_t code);

/* UTF-16 and JSON write a character beyond 16 bits as two halves. */
static inline bool text_is_first_half(uint32_t unit)
{
	return unit >> 10 == 0xd800 >> 10;
}

static inline bool text_is_second_half(uint32_t unit)
{
	return unit >> 10 == 0xdc00 >> 10;
}

static inline uint32_t text_join_halves(uint32_t first, uint32_t second)
{
	return 0x10000 + ((first & 0x3ff) << 10) + (second & 0x3ff);
}

#endif
