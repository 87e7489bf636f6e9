/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps a worker's reservations of keys. Keys are told apart by 32 bits of their digest. A write of
 * another key with the same bits only waits without need.
 */
#include "dataplane/worker/request_reserve.h"

#include "dataplane/wire/wire_opcode.h"

static uint32_t digest_of(const struct core *core, uint32_t i)
{
	uint32_t digest;

	memcpy(&digest, &core->batch.keys.keys[i].digest, sizeof(digest));
	return digest;
}

static bool is_held(const struct core *core, const struct reservation *reservation)
{
	return core->now_ms < reservation->until_ms;
}

static bool is_named(const struct reservation *reservation, const struct packet_view *view)
{
	return reservation->options == (request_options(view) & ~WIRE_OPTIONS_ENDS);
}

bool request_awaits_reservation(const struct core *core, const struct packet_view *view,
				uint32_t slot)
{
	const struct reservation *reservation = &core->reservations.slots[slot];

	if (is_held(core, reservation))
		return !is_named(reservation, view);
	return wire_options_reserve(request_options(view)) &&
	       core->reservations.passes < reservation->free_at_pass;
}

uint32_t request_reserve(struct core *core, const struct request *request)
{
	const uint32_t digest = digest_of(core, request->op_first);
	const uint32_t slot = digest % RESERVATION_SLOTS, options = request_options(request->view);
	struct core_reservations *all = &core->reservations;
	struct reservation *reservation = &all->slots[slot];

	/* A repeated request neither prolongs its reservation, nor renews one that has ended. */
	if (is_named(reservation, request->view))
		return RESERVATION_NONE;
	if (request_awaits_reservation(core, request->view, slot))
		return slot;
	reservation->digest = digest;
	reservation->options = options;
	reservation->until_ms = core->now_ms + wire_options_reservation_ms(options);
	all->until_ms = RTE_MAX(all->until_ms, reservation->until_ms);
	core_count(&core->counters, COUNT_KEYS_RESERVED);
	return RESERVATION_NONE;
}

bool request_is_part_of_holder(const struct core *core, const struct request *request, uint32_t i)
{
	const uint32_t options = request_options(request->view);
	const struct reservation *reservation =
		&core->reservations.slots[digest_of(core, i) % RESERVATION_SLOTS];

	return options != 0 && options == wire_options_of_part(reservation->options);
}

void request_end_reservation(struct core *core, const struct request *request)
{
	struct core_reservations *all = &core->reservations;
	struct reservation *reservation =
		&all->slots[digest_of(core, request->op_first) % RESERVATION_SLOTS];

	if (!is_named(reservation, request->view))
		return;
	reservation->until_ms = 0;
	if (core->parking.count == 0)
		return;
	reservation->free_at_pass = all->passes + 1;
	all->has_passing = true;
}

bool request_free_reservations(struct core *core)
{
	bool has_passing = core->reservations.has_passing;

	core->reservations.has_passing = false;
	core->reservations.passes++;
	return has_passing;
}

uint32_t request_refuse_reserved(struct core *core, const struct request *request, uint32_t first,
				 uint32_t end)
{
	uint32_t awaited = RESERVATION_NONE;

	for (uint32_t i = first; i < end; i++) {
		const uint32_t digest = digest_of(core, i), slot = digest % RESERVATION_SLOTS;
		const struct reservation *reservation = &core->reservations.slots[slot];
		struct request_op *op = &core->batch.ops[i];
		const bool is_write = wire_opcode_rule(op->wire.opcode)->is_write;

		if (op->refusal != WIRE_OK || reservation->digest != digest ||
		    !is_held(core, reservation) || is_named(reservation, request->view))
			continue;
		if (awaited == RESERVATION_NONE && is_write)
			awaited = slot;
		/* A client's read must not overtake its write. A proxy marks such a read itself. */
		if (is_write || (awaited != RESERVATION_NONE &&
				 request->view->source_ipv4 != REQUEST_LOCAL_IPV4))
			op->refusal = REFUSAL_RESERVED;
	}
	return awaited;
}
