/* SPDX-License-Identifier: BSD-3-Clause */
/* How the node's own client learns that a partition is silent, and that it answers again. */
#ifndef DATAPLANE_OWN_CLIENT_CORE_CLIENT_PROBE_H
#define DATAPLANE_OWN_CLIENT_CORE_CLIENT_PROBE_H

#include "dataplane/own_client/core_client_parcel.h"

/* The question has ended without an answer. If it has waited for all of 'wait_ms', its partition counts as silent from now on. */
void core_client_note_silence(struct core_client *client, const struct core_question *question);

static inline bool core_client_is_probe(const struct core_client *client,
					const struct core_question *question)
{
	return client->probe_count > 0 && question->asker == client;
}

/* Takes the outcome of a probe, as a core_question_done does. */
uint8_t core_client_take_probe(struct core_client *client, struct core_question *question);

#endif
