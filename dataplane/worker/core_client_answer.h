/* SPDX-License-Identifier: BSD-3-Clause */
/* How the node's own client ends questions. */
#ifndef DATAPLANE_WORKER_CORE_CLIENT_ANSWER_H
#define DATAPLANE_WORKER_CORE_CLIENT_ANSWER_H

#include "dataplane/worker/core_client_parcel.h"

/* Asks the question again after 'wait_ms'. */
void core_client_ask_again(struct core_client *client, struct core_question *question,
			   uint64_t wait_ms);

/* Ends the question, and tells its asker. */
void core_client_finish(struct core_client *client, struct core_question *question,
			enum core_outcome outcome);

#endif
