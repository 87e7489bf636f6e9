/* SPDX-License-Identifier: BSD-3-Clause */
/* A buffer for reading a file or a pipe, whose bytes the caller scans in place. */
#ifndef CONTROLPLANE_CTL_TEXT_INPUT_H
#define CONTROLPLANE_CTL_TEXT_INPUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define TEXT_INPUT_READ_SIZE 65536u
#define TEXT_INPUT_END (-1)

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
	uint8_t buffer[TEXT_INPUT_READ_SIZE];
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

#endif
