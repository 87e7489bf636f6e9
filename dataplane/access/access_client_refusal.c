/* SPDX-License-Identifier: BSD-3-Clause */
/* Passes refusals and flushes from the cores to the control thread. A note is a sequence lock with
 * two counters, so that no core waits for the reader.
 */
#include "dataplane/access/access_client_refusal.h"

#include <rte_atomic.h>

#define SAME_FLUSH_MS 1000u

static const char *name_of(const struct user *user)
{
	if (!user)
		return "";
	return user->name[0] ? user->name : "(password_file)";
}

void client_refusal_note_by(struct client_refusal *refusal, struct node_address client,
			    const char *answer, const struct user *user, const char *command)
{
	const char *name = name_of(user);

	__atomic_store_n(&refusal->begun, refusal->count + 1, __ATOMIC_RELAXED);
	rte_smp_wmb();
	address_cell_write(&refusal->client, client);
	__atomic_store_n(&refusal->answer, answer, __ATOMIC_RELAXED);
	__atomic_store_n(&refusal->command_count,
			 refusal->command == command ? refusal->command_count + 1 : 1,
			 __ATOMIC_RELAXED);
	__atomic_store_n(&refusal->command, command, __ATOMIC_RELAXED);
	for (size_t i = 0; i < sizeof(refusal->user) && (i == 0 || name[i - 1]); i++)
		__atomic_store_n(&refusal->user[i], name[i], __ATOMIC_RELAXED);
	__atomic_store_n(&refusal->count, refusal->count + 1, __ATOMIC_RELEASE);
}

/* Copies a core's record of refusals. Returns false if the core wrote meanwhile, which spoils the
 * copy.
 */
static bool read_note(const struct client_refusal *refusal, struct client_refusal *copy)
{
	copy->count = __atomic_load_n(&refusal->count, __ATOMIC_ACQUIRE);
	address_cell_write(&copy->client, address_cell_read(&refusal->client));
	copy->answer = __atomic_load_n(&refusal->answer, __ATOMIC_RELAXED);
	copy->command_count = __atomic_load_n(&refusal->command_count, __ATOMIC_RELAXED);
	copy->command = __atomic_load_n(&refusal->command, __ATOMIC_RELAXED);
	for (size_t i = 0; i < sizeof(copy->user); i++)
		copy->user[i] = __atomic_load_n(&refusal->user[i], __ATOMIC_RELAXED);
	rte_smp_rmb();
	copy->begun = __atomic_load_n(&refusal->begun, __ATOMIC_RELAXED);
	return copy->begun == copy->count;
}

void client_refusal_gather(struct client_refusal *news, const struct client_refusal *refusal,
			   uint64_t *seen)
{
	const uint64_t gathered = news->count;
	struct client_refusal copy;

	if (__atomic_load_n(&refusal->count, __ATOMIC_RELAXED) == *seen)
		return;
	for (uint32_t i = 0; i < ADDRESS_CELL_TRIES; i++) {
		if (!read_note(refusal, &copy))
			continue;
		if (copy.command_count > copy.count - *seen)
			copy.command_count = copy.count - *seen;
		if (news->command == copy.command)
			copy.command_count += news->command_count;
		*news = copy;
		news->count = gathered + copy.count - *seen;
		*seen = copy.count;
		return;
	}
}

void client_flushes_note(struct client_flushes *flushes, struct node_address client,
			 const char *port, const struct user *user, const char *command,
			 uint64_t now_ms)
{
	const struct client_refusal *last = &flushes->notes[flushes->last];
	const struct node_address last_client = address_cell_read(&last->client);

	if (now_ms < flushes->last_ms + SAME_FLUSH_MS && last->command == command &&
	    node_address_equals(&client, &last_client) &&
	    strncmp(last->user, name_of(user), sizeof(last->user)) == 0)
		return;
	flushes->last = (flushes->last + 1) % CLIENT_FLUSHES_MAX;
	flushes->last_ms = now_ms;
	client_refusal_note_by(&flushes->notes[flushes->last], client, port, user, command);
}

bool client_flushes_take(struct client_flushes *flushes, struct client_refusal *flush)
{
	*flush = (struct client_refusal){ 0 };
	for (uint32_t i = 0; i < CLIENT_FLUSHES_MAX && flush->count == 0; i++)
		client_refusal_gather(flush, &flushes->notes[i], &flushes->seen[i]);
	return flush->count > 0;
}
