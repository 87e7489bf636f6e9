/* SPDX-License-Identifier: BSD-3-Clause */
/* Silence is noted for each partition, because a healthy owner also holds the replies of those partitions whose backup is silent. */
#include "dataplane/own_client/core_client_probe.h"

#include <errno.h>
#include <stdlib.h>

#include "dataplane/core/core_state.h"
#include "dataplane/own_client/core_client_ask.h"
#include "dataplane/own_client/core_client_deadline.h"

/* So many probes have a parcel each. Further ones share parcels, and are answered when all partitions in their parcel are. */
#define ALONE_MAX 64u

int core_client_limit_wait(struct core_client *client, uint32_t wait_ms)
{
	uint32_t count = client->world.shared->partition_count;

	client->probes = calloc(count, sizeof(*client->probes));
	client->probe_keys = calloc(count, sizeof(*client->probe_keys));
	if (!client->probes || !client->probe_keys)
		return -ENOMEM;
	wire_partition_keys(client->probe_keys, count, client->world.shared->has_slots);
	core_client_set_wait(client, wait_ms);
	return 0;
}

/* Without a parcel for its probe, the partition does not count as silent. */
static void begin_probe(struct core_client *client, uint32_t partition)
{
	const struct wire_request_op op = { .opcode = WIRE_EXISTS,
					    .key = client->probe_keys[partition],
					    .key_size = WIRE_PARTITION_KEY_SIZE };
	struct core_probe *probe = &client->probes[partition];

	probe->epoch = route_of(client)->epochs[partition];
	if (probe->question.parcel)
		return;
	probe->question.asker = client;
	if (client->probe_count < ALONE_MAX
		    ? core_client_ask_alone(client, &probe->question, &op, 0)
		    : core_client_ask(client,
				      core_key_hash(client->world.shared, op.key, op.key_size),
				      &probe->question, &op))
		client->probe_count++;
}

void core_client_note_silence(struct core_client *client, const struct core_question *question)
{
	const struct route_table *route = route_of(client);
	uint32_t partition = core_client_partition_of(client, question);
	uint16_t owner = route->owners[partition];

	if (!core_client_is_impatient(client, question, partition) || question->deadline_ms == 0)
		return;
	if (!question->parcel->is_sent) /* it has only waited in this node */
		return;
	if (question->marks & CORE_MARK_MET_RESERVATION)
		return;
	begin_probe(client, partition);
	/* An owner that puts a question off is alive, so its other partitions are not in doubt. */
	if (owner == route->self ||
	    (!question->parcel->is_unanswered && question->reply.status == WIRE_RETRY))
		return;
	for (uint32_t other = 0; other < route->partition_count; other++) {
		if (route->owners[other] == owner)
			begin_probe(client, other);
	}
}

/* A lost partition needs no probe, because its questions end at once anyway. */
uint8_t core_client_take_probe(struct core_client *client, struct core_question *question)
{
	if (question->outcome != CORE_ANSWERED &&
	    !route_of(client)->is_lost[core_client_partition_of(client, question)])
		return WIRE_EXISTS;
	core_question_end(client, question);
	client->probe_count--;
	return 0;
}
