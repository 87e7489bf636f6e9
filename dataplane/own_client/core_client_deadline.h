/* SPDX-License-Identifier: BSD-3-Clause */
/* Is described by its header. */
#ifndef DATAPLANE_OWN_CLIENT_CORE_CLIENT_DEADLINE_H
#define DATAPLANE_OWN_CLIENT_CORE_CLIENT_DEADLINE_H

#include "dataplane/core/request_local.h"
#include "dataplane/own_client/core_client_parcel.h"
#include "dataplane/wire/wire_opcode.h"

/* Whether tcp.wait_ms applies to the request. It does not if this node can answer by itself. */
static inline bool core_client_is_impatient(const struct core_client *client,
					    const struct core_question *question,
					    uint32_t partition)
{
	const struct route_table *route = route_of(client);

	return question->policy == PROXY_POLICY_LIMITED &&
	       (route->keeps_copies || route->access[partition] != ROUTE_SERVED);
}

/* Returns how long the request waits without hearing from its key's owner. */
static inline uint32_t core_client_silence_ms(const struct core_client *client,
					      const struct core_question *question,
					      uint32_t partition)
{
	if (core_client_is_impatient(client, question, partition))
		return client->wait_ms;
	return route_of(client)->keeps_copies ? REQUEST_LOCAL_FAILOVER_MS : CORE_CLIENT_SILENCE_MS;
}

/* Gives a new request its policy and its deadlines. An owner accepts only a few uploads at a time,
 * so it may put off the part of a large value for longer than tcp.wait_ms.
 */
static inline void core_client_begin_time(const struct core_client *client,
					  struct core_question *question, uint8_t opcode,
					  uint32_t partition)
{
	const uint64_t now_ms = *client->world.now_ms;
	bool is_brief;

	question->policy = client->policy;
	is_brief =
		question->policy == PROXY_POLICY_CONTROL ||
		(core_client_is_impatient(client, question, partition) && opcode != WIRE_PUT_PART);
	question->is_write = wire_opcode_rule(opcode)->is_write;
	question->marks = 0;
	question->deadline_ms = now_ms + core_client_silence_ms(client, question, partition);
	question->end_ms = is_brief ? question->deadline_ms : now_ms + CORE_CLIENT_DEADLINE_MS;
}

/* Gives all later requests PROXY_POLICY_LIMITED. */
void core_client_set_wait(struct core_client *client, uint32_t wait_ms);

/* Returns the longest time that may pass between two checks of the deadlines. */
uint32_t core_client_look_ms(const struct core_client *client);

/* Whether the question's time is over at 'at_ms'. A limited wait is longer while large values queue on the way to the owner. */
bool core_client_is_late(const struct core_client *client, const struct core_question *question,
			 uint64_t at_ms);

/* Its owner lives, and puts it off. Those who reserve a key take turns as uploads do, so they may exceed a limited wait. */
void core_client_extend_deadline(const struct core_client *client, struct core_question *question);

/* Under a limited wait, a question that was asked again must not get the time of a newer one in its parcel. */
bool core_parcel_is_late(const struct core_client *client, const struct core_parcel *parcel,
			 uint64_t now_ms);

#endif
