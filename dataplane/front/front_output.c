/* SPDX-License-Identifier: BSD-3-Clause */
/* Sends a large reply piece by piece. Bytes that the socket accepts at once are not copied, and the
 * rest never overfills the output.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/front/front_host.h"

#include <string.h>
#include <sys/param.h>

/* This many bytes of the output stay free for the protocol's line after a value. */
#define LINE_SIZE 16u

/* Removes the first 'size' bytes of the pieces. Returns how many bytes are left. */
static size_t skip(struct iovec *pieces, uint32_t count, size_t size)
{
	size_t left = 0;

	for (struct iovec *piece = pieces; piece < pieces + count; piece++) {
		size_t skipped = MIN(size, piece->iov_len);

		piece->iov_base = (uint8_t *)piece->iov_base + skipped;
		piece->iov_len -= skipped;
		size -= skipped;
		left += piece->iov_len;
	}
	return left;
}

static size_t room_of(const struct front_output *output)
{
	size_t end = MIN(output->size, FRONT_TRANSFER_OUTPUT_SIZE) - LINE_SIZE;

	return end - MIN(end, output->used);
}

bool front_large_send(struct front_output *output, struct iovec *pieces, uint32_t count,
		      uint32_t *sent, bool is_last)
{
	size_t left = skip(pieces, count, *sent);

	assert(count <= FRONT_PIECES_MAX);
	if (output->pass && (is_last || left > room_of(output))) {
		size_t passed = output->pass(output, pieces, count);

		left = skip(pieces, count, passed);
		*sent += (uint32_t)passed;
	}
	for (uint32_t i = 0; i < count && left > 0; i++) {
		size_t size = MIN(pieces[i].iov_len, room_of(output));

		memcpy(output->bytes + output->used, pieces[i].iov_base, size);
		output->used += size;
		*sent += (uint32_t)size;
		left -= size;
	}
	return left == 0;
}
