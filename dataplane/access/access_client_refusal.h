/* SPDX-License-Identifier: BSD-3-Clause */
/* What was refused to whom, and who has asked for a flush: cores note it, and the control thread
 * logs it.
 */
#ifndef DATAPLANE_ACCESS_ACCESS_CLIENT_REFUSAL_H
#define DATAPLANE_ACCESS_ACCESS_CLIENT_REFUSAL_H

#include <stdint.h>

#include "dataplane/access/access_users.h"
#include "dataplane/wire/wire_node_address.h"

/* An address that one thread writes while others read it. All zero: none.
 *
 * It is too long for one atomic store, so the word of the port also has a hash of the other two, by
 * which a reader knows a mixture.
 */
struct address_cell {
	uint64_t ip[2];
	uint64_t port_and_check;
};

#define ADDRESS_CELL_TRIES 64u

static inline uint64_t address_cell_check(const uint64_t ip[2])
{
	const uint64_t odd = UINT64_C(0x9e3779b97f4a7c15);
	const uint64_t mixed = ip[0] * odd;

	return ((mixed ^ mixed >> 32) + ip[1]) * odd & ~(uint64_t)UINT16_MAX;
}

static inline void address_cell_write(struct address_cell *cell, struct node_address address)
{
	uint64_t ip[2];

	memcpy(ip, address.ip, sizeof(ip));
	__atomic_store_n(&cell->ip[0], ip[0], __ATOMIC_RELAXED);
	__atomic_store_n(&cell->ip[1], ip[1], __ATOMIC_RELAXED);
	__atomic_store_n(&cell->port_and_check, address_cell_check(ip) | address.port,
			 __ATOMIC_RELAXED);
}

/* Returns the cell's address, or NODE_ADDRESS_NONE if the writer has stopped in the middle of a
 * write.
 */
static inline struct node_address address_cell_read(const struct address_cell *cell)
{
	for (uint32_t i = 0; i < ADDRESS_CELL_TRIES; i++) {
		const uint64_t ip[2] = { __atomic_load_n(&cell->ip[0], __ATOMIC_RELAXED),
					 __atomic_load_n(&cell->ip[1], __ATOMIC_RELAXED) };
		const uint64_t port = __atomic_load_n(&cell->port_and_check, __ATOMIC_RELAXED) ^
				      address_cell_check(ip);

		if (port <= UINT16_MAX)
			return node_address_of_ip((const uint8_t *)ip, (uint16_t)port);
	}
	return NODE_ADDRESS_NONE;
}

/* What the data port refuses to its clients. */
enum core_refusal_kind {
	CORE_REFUSAL_CLEAR,
	CORE_REFUSAL_STRANGER,
	CORE_REFUSAL_TICKET,
	CORE_REFUSAL_DENIED,
	CORE_REFUSAL_REMOVED,
	CORE_REFUSAL_SLOTS,
	CORE_REFUSAL_KINDS,
};

/* Counts the refusals of one kind, and describes the last. It holds no byte that a client has sent:
 * a line that is refused may be a password.
 *
 * Thread safety: one core writes; any thread reads by client_refusal_gather(). 'begun' is ahead of
 * 'count' while the core writes, so a reader never pairs one client's address with another's user.
 */
struct client_refusal {
	uint64_t count;
	uint64_t begun;
	/* This counts how often in a row the last refused command was refused. */
	uint64_t command_count;
	struct address_cell client;
	/* This string constant is the answer to the last refused client. It may end with a line
	 * break.
	 */
	const char *answer;
	/* This string constant names the last refused command. It is NULL if that is not known. */
	const char *command;
	/* This names the last refused user, or is empty. It ends with a zero unless it fills the
	 * array.
	 */
	char user[USER_NAME_SIZE_MAX];
};

/* Counts a refusal, and records its details for the log. 'user' and 'command' may be NULL. */
void client_refusal_note_by(struct client_refusal *refusal, struct node_address client,
			    const char *answer, const struct user *user, const char *command);

static inline void client_refusal_note(struct client_refusal *refusal, struct node_address client,
				       const char *answer)
{
	client_refusal_note_by(refusal, client, answer, NULL, NULL);
}

/* Adds to 'news' the refusals that one core has noted since its count was '*seen', and updates
 * '*seen'. If the core keeps writing meanwhile, they are left for the next call.
 */
void client_refusal_gather(struct client_refusal *news, const struct client_refusal *refusal,
			   uint64_t *seen);

#define CLIENT_FLUSHES_MAX 8u

/* The last flushes that one core was asked for. In each note, 'answer' is the port's name in the
 * log.
 */
struct client_flushes {
	struct client_refusal notes[CLIENT_FLUSHES_MAX];
	/* This indexes the newest note. Only the core uses it and 'last_ms'. */
	uint32_t last;
	uint64_t last_ms;
	/* For each note of a flush, this is the note's count when the control thread last read it.
	 */
	uint64_t seen[CLIENT_FLUSHES_MAX];
};

/* Records for the log that a client has asked for a flush. Repetitions within a second are skipped,
 * because the data port gets one request for each partition.
 */
void client_flushes_note(struct client_flushes *flushes, struct node_address client,
			 const char *port, const struct user *user, const char *command,
			 uint64_t now_ms);
/* Copies an unread note of a flush to '*flush', or returns false if there is none. flush->count
 * includes the unread flushes that the note has overwritten.
 */
bool client_flushes_take(struct client_flushes *flushes, struct client_refusal *flush);

#endif
