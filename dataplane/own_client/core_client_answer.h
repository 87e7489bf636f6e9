/* SPDX-License-Identifier: BSD-3-Clause */
/* How the node's own client ends questions. */
#ifndef DATAPLANE_OWN_CLIENT_CORE_CLIENT_ANSWER_H
#define DATAPLANE_OWN_CLIENT_CORE_CLIENT_ANSWER_H

#include "dataplane/own_client/core_client_parcel.h"

/* Ends the question, and tells its asker. */
void core_client_finish(struct core_client *client, struct core_question *question,
			enum core_outcome outcome);

/* A value is fetched in parts. If a datagram could have carried it, later replies leave room for such values. */
void core_client_note_value_size(struct core_client *client, uint32_t size);

#endif
