/* SPDX-License-Identifier: BSD-3-Clause */
/* Adds, removes and reorders the operations in a session's queue. */
#include "dataplane/client/client_queue.h"

#include <sys/param.h>

#include "dataplane/client/client.h"

/* Puts the operation before the late ones of a queue that has some. One that continues earlier work
 * also passes the timely ones, because it has no time to wait through so long a queue again.
 */
static void insert_before_late(struct client_session *session, struct client_operation *operation)
{
	struct client_operation *next = session->first_late;

	if (client_operation_continues(operation)) {
		next = TAILQ_FIRST(&session->queue);
		while (next != session->first_late && client_operation_continues(next))
			next = TAILQ_NEXT(next, list_link);
	}
	TAILQ_INSERT_BEFORE(next, operation, list_link);
}

void client_session_enqueue(struct godwit *client, struct client_session *session,
			    struct client_operation *operation)
{
	operation->session = session;
	if (session->first_late)
		insert_before_late(session, operation);
	else
		TAILQ_INSERT_TAIL(&session->queue, operation, list_link);
	session->queue_count++;
	session->queue_writes += operation->is_write;
	session->queue_bytes += operation->wire_size;
	if (client_operation_continues(operation))
		client_hold_end(&client->hold);
	client_session_start(client, session);
}

void client_session_enqueue_first(struct godwit *client, struct client_session *session,
				  struct client_operation *operation)
{
	client_session_enqueue(client, session, operation);
	TAILQ_REMOVE(&session->queue, operation, list_link);
	TAILQ_INSERT_HEAD(&session->queue, operation, list_link);
}

void client_session_unqueue(struct client_session *session, struct client_operation *operation)
{
	if (operation == session->first_late)
		session->first_late = TAILQ_NEXT(operation, list_link);
	TAILQ_REMOVE(&session->queue, operation, list_link);
	session->queue_count--;
	session->queue_writes -= operation->is_write;
	session->queue_bytes -= operation->wire_size;
	operation->session = NULL;
}

void client_queue_put_late_behind(const struct godwit *client, struct client_session *session,
				  struct client_demand timely)
{
	struct client_operation *const earlier = session->first_late;
	struct client_operation *first;

	while ((first = TAILQ_FIRST(&session->queue)) != session->first_late &&
	       !client_has_time(client, first, timely) && !client_operation_continues(first)) {
		TAILQ_REMOVE(&session->queue, first, list_link);
		if (earlier)
			TAILQ_INSERT_BEFORE(earlier, first, list_link);
		else
			TAILQ_INSERT_TAIL(&session->queue, first, list_link);
		if (session->first_late == earlier)
			session->first_late = first;
	}
}

void client_queue_put_first(struct client_session *session, bool is_write)
{
	const uint32_t count =
		is_write ? session->queue_writes : session->queue_count - session->queue_writes;
	const struct client_operation *const first = TAILQ_FIRST(&session->queue);
	struct client_operation *other = nullptr, *next = TAILQ_FIRST(&session->queue);

	for (uint32_t moved = 0;
	     next != session->first_late && moved < MIN(count, WIRE_OP_COUNT_MAX);) {
		struct client_operation *operation = next;

		next = TAILQ_NEXT(operation, list_link);
		moved += operation->is_write == is_write;
		if (operation->is_write != is_write && !other) {
			other = operation;
			if (other->deadline_us < first->deadline_us)
				return;
		} else if (operation->is_write == is_write && other &&
			   !(is_write && operation->transfer)) {
			TAILQ_REMOVE(&session->queue, operation, list_link);
			TAILQ_INSERT_BEFORE(other, operation, list_link);
		}
	}
}
