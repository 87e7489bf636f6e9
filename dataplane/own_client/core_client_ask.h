/* SPDX-License-Identifier: BSD-3-Clause */
/* How the node's own client puts questions into parcels. */
#ifndef DATAPLANE_OWN_CLIENT_CORE_CLIENT_ASK_H
#define DATAPLANE_OWN_CLIENT_CORE_CLIENT_ASK_H

#include "dataplane/own_client/core_client_parcel.h"

/* Nothing more is put into the parcel at 'index' of those being filled. */
void core_client_close_parcel(struct core_client *client, uint32_t index);

/* Gives a parcel that was never sent the newest sequence. The caller then sets its token. */
void core_client_renumber(struct core_client *client, struct core_parcel *parcel);
/* Adds the operation of a question to the parcel. */
void core_client_put_into(struct core_client *client, struct core_parcel *parcel,
			  struct core_question *question, const struct wire_request_op *op);

/* A parcel with room for the operation, or NULL. Full parcels to the same destination stay where they are until all are sent. */
struct core_parcel *core_client_parcel_for(struct core_client *client, uint32_t destination,
					   const struct wire_request_op *op);

/* Asks the operation in this parcel. False: the parcel has no room, or does not go to the worker that writes the partition. */
bool core_client_ask_in(struct core_client *client, struct core_parcel *parcel, uint32_t partition,
			struct core_question *question, const struct wire_request_op *op);

/* Asks the question again after 'delay_ms'. */
void core_client_ask_again(struct core_client *client, struct core_question *question,
			   uint64_t delay_ms);

/* For whom the operation is, by the routes of this turn. */
uint32_t core_client_destination(struct core_client *client, const struct wire_request_op *op);

/* A parcel for this operation alone, or NULL. */
struct core_parcel *core_client_open_alone(struct core_client *client, uint64_t token,
					   const struct wire_request_op *op);

#endif
