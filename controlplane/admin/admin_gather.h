/* SPDX-License-Identifier: BSD-3-Clause */
/* One request to all living members, whose answers make one reply. */
#ifndef CONTROLPLANE_ADMIN_ADMIN_GATHER_H
#define CONTROLPLANE_ADMIN_ADMIN_GATHER_H

#include "controlplane/admin/admin_relay.h"
#include "controlplane/membership/membership.h"

struct admin_question {
	struct admin_relay *relay; /* NULL: there is nobody else to ask */
	const struct membership *members;
	enum admin_method method;
	const char *path;   /* a constant */
	const json_t *body; /* borrowed; NULL = none */
	/* Makes the reply when all have answered. 'answers' is [{"name", "body"} or {"name", "error"}], this node's first. */
	void (*finish)(void *context, json_t *answers, struct admin_reply *reply);
	bool is_sent_by_finish; /* 'finish' sees to it that admin_reply_finish() is called. */
	void *context;
};

/* Asks all other living members; what 'own' (taken) says is this node's answer. */
void admin_gather(const struct admin_question *question, json_t *own, struct admin_reply *reply);

/* Returns a field of the body of one of the 'answers', or nullptr if it has none. */
static inline json_t *admin_gather_field(const json_t *answer, const char *name)
{
	return json_object_get(json_object_get(answer, "body"), name);
}

#endif
