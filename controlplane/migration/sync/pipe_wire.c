/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads exactly one frame at a time, so that each lands in the buffer in which it is used. */
#include "controlplane/migration/sync/pipe_wire.h"

#include <assert.h>

#include "dataplane/wire/wire_codec.h"

#define AT_KIND 4u

static struct bus_cipher_message describe_frame(const struct pipe_wire *wire, const uint8_t *header,
						uint8_t *nonce, bool is_sent)
{
	wire_put_u64(nonce, is_sent ? wire->frames_out : wire->frames_in);
	nonce[sizeof(uint64_t)] = is_sent == wire->is_opener;
	return (struct bus_cipher_message){ wire->key, nonce, header, PIPE_HEADER_SIZE };
}

void pipe_wire_send(struct pipe_wire *wire, enum pipe_frame_kind kind, uint8_t *bytes,
		    size_t payload_size)
{
	uint8_t nonce[BUS_CIPHER_NONCE_SIZE] = { 0 }, *payload = bytes + PIPE_HEADER_SIZE;
	const struct bus_cipher_message message = describe_frame(wire, bytes, nonce, true);

	assert(wire->unsent_size == 0);
	wire_put_u32(bytes, (uint32_t)payload_size);
	bytes[AT_KIND] = (uint8_t)kind;
	bus_cipher_seal(wire->cipher, &message, payload, payload_size, payload);
	wire->frames_out++;
	wire->unsent = bytes;
	wire->unsent_size = payload_size + PIPE_OVERHEAD;
	pipe_wire_flush(wire);
}

/* Only a read breaks the wire, because the other end's last frame may say why it has ended. */
void pipe_wire_flush(struct pipe_wire *wire)
{
	ssize_t count;

	if (wire->unsent_size == 0)
		return;
	count = wire->stream.write(wire->stream.context, wire->unsent, wire->unsent_size);
	if (count < 0) {
		wire->unsent_size = 0;
		return;
	}
	wire->unsent += count;
	wire->unsent_size -= (size_t)count;
	wire->bytes_out += (size_t)count;
}

static bool receive_up_to(struct pipe_wire *wire, uint8_t *bytes, size_t size)
{
	ssize_t count;

	if (wire->received >= size)
		return true;
	count = wire->stream.read(wire->stream.context, bytes + wire->received,
				  size - wire->received);
	wire->is_broken = count < 0;
	if (count > 0) {
		wire->received += (size_t)count;
		wire->bytes_in += (size_t)count;
	}
	wire->is_dry = wire->received < size;
	return !wire->is_dry;
}

bool pipe_wire_receive(struct pipe_wire *wire, uint8_t *bytes, size_t size_max,
		       struct pipe_frame *frame)
{
	uint8_t nonce[BUS_CIPHER_NONCE_SIZE] = { 0 }, *payload = bytes + PIPE_HEADER_SIZE;
	const struct bus_cipher_message message = describe_frame(wire, bytes, nonce, false);
	size_t size;

	if (wire->is_broken || !receive_up_to(wire, bytes, PIPE_HEADER_SIZE))
		return false;
	size = wire_get_u32(bytes);
	if (size + PIPE_OVERHEAD > size_max)
		pipe_wire_refuse(wire);
	if (wire->is_broken || !receive_up_to(wire, bytes, size + PIPE_OVERHEAD))
		return false;
	if (!bus_cipher_open(wire->cipher, &message, payload, size, payload)) {
		pipe_wire_refuse(wire);
		return false;
	}
	wire->frames_in++;
	wire->received = 0;
	*frame = (struct pipe_frame){ (enum pipe_frame_kind)bytes[AT_KIND], payload, size };
	return true;
}
