/* SPDX-License-Identifier: BSD-3-Clause */
/* Some members are asked at a time, the others as those answer. */
#include "controlplane/admin/admin_gather.h"

#include <stdlib.h>
#include <string.h>

#include "controlplane/cluster/contract.h"

/* Nodes asked at once; the relay has room for other requests meanwhile. */
#define GATHERED_AT_ONCE (ADMIN_RELAY_COUNT_MAX / 2)

/* Answers of several nodes on their way into one reply. */
struct gathering {
	struct admin_question question;
	struct admin_reply *reply;
	json_t *answers;
	uint32_t next;    /* index of the member to ask next */
	uint32_t waiting; /* for so many answers */
	bool is_asking;
	/* So many nodes must be in 'answers'. Without memory, a failure could be missing there. */
	uint32_t node_count;
};

/* Of one of its nodes. */
struct gathered {
	struct gathering *gathering;
	char name[NODE_NAME_SIZE];
};

static void ask_more(struct gathering *gathering);

static void on_answer(void *context, int status, const json_t *body)
{
	struct gathered *gathered = context;
	struct gathering *gathering = gathered->gathering;
	const char *error =
		json_string_value(json_object_get(json_object_get(body, "error"), "message"));
	json_t *answer;

	if (status < 400)
		answer = json_pack("{ss sO}", "name", gathered->name, "body", body);
	else
		answer = json_pack("{ss ss}", "name", gathered->name, "error",
				   error ? error : "no reason given");
	json_array_append_new(gathering->answers, answer);
	free(gathered);
	gathering->waiting--;
	ask_more(gathering);
}

static void ask_one(struct gathering *gathering, const struct node *node)
{
	struct gathered *gathered = calloc(1, sizeof(*gathered));

	gathering->node_count++;
	if (!gathered)
		return;
	gathered->gathering = gathering;
	strcpy(gathered->name, node->name);
	gathering->waiting++;
	admin_relay_ask(gathering->question.relay, node, gathering->question.method,
			gathering->question.path, gathering->question.body, on_answer, gathered);
}

/* Asks the next ones, some at a time, and finishes when all have answered. An answer may come at once. */
static void ask_more(struct gathering *gathering)
{
	const struct membership *membership = gathering->question.members;
	bool is_whole;

	if (gathering->is_asking)
		return;
	gathering->is_asking = true;
	while (gathering->question.relay && gathering->waiting < GATHERED_AT_ONCE &&
	       gathering->next < membership_index_end(membership)) {
		const struct member *member = membership_at(membership, gathering->next++);

		if (member_is_present(member))
			ask_one(gathering, &member->node);
	}
	gathering->is_asking = false;
	if (gathering->waiting > 0)
		return;
	is_whole = json_array_size(gathering->answers) == gathering->node_count;
	if (is_whole)
		gathering->question.finish(gathering->question.context, gathering->answers,
					   gathering->reply);
	else
		admin_reply_error(gathering->reply, 500, "out of memory");
	if (!is_whole || !gathering->question.is_sent_by_finish)
		admin_reply_finish(gathering->reply);
	json_decref(gathering->answers);
	json_decref((json_t *)(uintptr_t)gathering->question.body);
	free(gathering);
}

void admin_gather(const struct admin_question *question, json_t *own, struct admin_reply *reply)
{
	struct gathering *gathering = calloc(1, sizeof(*gathering));

	if (!gathering) {
		json_decref(own);
		admin_reply_error(reply, 500, "out of memory");
		return;
	}
	*gathering = (struct gathering){
		.question = *question, .reply = reply, .answers = json_array(), .next = 1
	};
	gathering->node_count = 1;
	json_array_append_new(gathering->answers,
			      json_pack("{ss so}", "name", membership_self(question->members)->name,
					"body", own));
	json_incref((json_t *)(uintptr_t)question->body);
	reply->is_deferred = true;
	ask_more(gathering);
}
