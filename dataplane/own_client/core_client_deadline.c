/* SPDX-License-Identifier: BSD-3-Clause */
/* Is described by its header. */
#include "dataplane/own_client/core_client_deadline.h"

#include <sys/param.h>

/* Deadlines and changes of owners are looked at so often at least, and so many times within a limited wait. */
#define LOOK_MS 20u
#define LOOKS_PER_WAIT 16u

/* A datagram is repeated after three round trips, and its answer takes another one. */
#define GRACE_ROUND_TRIPS 4u

void core_client_set_wait(struct core_client *client, uint32_t wait_ms)
{
	assert(client->policy == PROXY_POLICY_PATIENT && wait_ms > 0);
	client->policy = PROXY_POLICY_LIMITED;
	client->wait_ms = wait_ms;
}

uint32_t core_client_look_ms(const struct core_client *client)
{
	return client->policy == PROXY_POLICY_LIMITED
		       ? MIN(client->wait_ms / LOOKS_PER_WAIT, LOOK_MS)
		       : LOOK_MS;
}

void core_client_extend_deadline(const struct core_client *client, struct core_question *question)
{
	if (is_put_off_by_reservation(question) && !(question->marks & CORE_MARK_MET_RESERVATION)) {
		question->marks |= CORE_MARK_MET_RESERVATION;
		if (wire_terms_reserve(question->parcel->terms) &&
		    question->policy == PROXY_POLICY_LIMITED && question->end_ms != 0)
			question->end_ms = core_client_now_ms(client) + CORE_CLIENT_DEADLINE_MS;
	}
	question->deadline_ms =
		MIN(core_client_now_ms(client) +
			    core_client_silence_ms(client, question,
						   core_client_partition_of(client, question)),
		    question->end_ms);
}

/* A limited wait is meant for a silent owner. If the owner answers this client's other large requests, the question was only lost among them.
 * It is then repeated until its 'end_ms', which is later than its deadline for the parts of an upload.
 */
static uint64_t extended_deadline_ms(const struct core_client *client,
				     const struct core_question *question)
{
	const uint32_t partition = core_client_partition_of(client, question);
	const struct core_window *window =
		&client->windows[route_of(client)->owners[partition] % WINDOWS_MAX];
	const uint64_t heard_until_ms =
		MIN(window->answered_ms + client->wait_ms, question->end_ms);

	if (question->policy != PROXY_POLICY_LIMITED)
		return question->deadline_ms;
	return MAX(question->deadline_ms, heard_until_ms) +
	       GRACE_ROUND_TRIPS * core_window_longest_ms(window, core_client_now_ms(client));
}

/* The deadline 0 says that the asker has given up. */
bool core_client_is_late(const struct core_client *client, const struct core_question *question,
			 uint64_t at_ms)
{
	const uint64_t deadline_ms = question->deadline_ms;

	return at_ms >= deadline_ms &&
	       (deadline_ms == 0 || at_ms >= extended_deadline_ms(client, question));
}

bool core_parcel_is_late(const struct core_client *client, const struct core_parcel *parcel,
			 uint64_t now_ms)
{
	const struct core_question *earliest = parcel->questions[0];

	for (uint32_t i = 1; earliest->policy == PROXY_POLICY_LIMITED && i < parcel->count; i++) {
		if (parcel->questions[i]->deadline_ms < earliest->deadline_ms)
			earliest = parcel->questions[i];
	}
	return core_client_is_late(client, earliest, now_ms);
}
