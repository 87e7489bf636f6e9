/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts the clients of all ports: their connections or sessions, their requests and their memory.
 *
 * A table has a fixed number of rows. When it is full, heavier clients displace the others. A few
 * rows stay with clients that have an old secret, so a table that was given such a client has one.
 */
#ifndef DATAPLANE_ACCESS_ACCESS_CENSUS_H
#define DATAPLANE_ACCESS_ACCESS_CENSUS_H

#include "dataplane/access/access_users.h"
#include "dataplane/wire/wire_node_address.h"

/* Says with which of its user's secrets a client has logged in. */
enum census_secret : uint8_t {
	/* The client has not logged in with a secret of users.file. */
	CENSUS_SECRET_NONE,
	CENSUS_SECRET_NEWEST,
	CENSUS_SECRET_OLD,
	/* The secret has been taken out of users.file, so the client is denied. */
	CENSUS_SECRET_REMOVED,
};

/* This sums up all connections or sessions that one machine has to one protocol as one user. Those
 * with an old secret of that user are summed up apart.
 */
struct census_client {
	/* This is the client's IP address, with the port of its heaviest connection. */
	struct node_address address;
	char user[USER_NAME_SIZE_MAX + 1];
	enum census_secret secret;
	/* The client has only sessions that were idle for so long that it has probably crashed. */
	bool is_silent;
	/* A full table has dropped some client near this row. The table sets it. */
	bool is_crowded;
	uint32_t connection_count;
	/* This constant string names the client's protocol. It is NULL in an unused row. */
	const char *protocol;
	/* This counts the client's requests. census_publish() turns it into requests per second. */
	uint64_t requests;
	uint64_t held_size;
	/* The client was last active so long ago. */
	uint64_t idle_ms;
	/* This is the weight of the client's heaviest connection. The table sets it. */
	uint64_t heaviest;
};

/* Gives the client the name and the kind of secret of 'user'. Accepts NULL. */
void census_client_set_user(struct census_client *client, const struct user *user);

/* A hash table of clients, whose rows are all zeros at first. Unused rows remain between the others.
 *
 * Thread safety: one thread at a time uses a table.
 */
struct census_table {
	struct census_client *rows;
	uint32_t row_count;
};

/* Adds a connection, a session or some requests to the row of their client. */
void census_table_add(struct census_table table, struct census_client part);

/* A server counts its clients period by period in a census, which has this many rows. */
constexpr uint32_t CENSUS_ROWS = 256;

/* Thread safety: one thread adds and publishes, and never waits for a reader. Any thread may read. */
struct census;

/* Creates an empty census of clients. Returns NULL if there is no memory. */
struct census *census_create(void);
/* Frees the census. Accepts NULL. */
void census_destroy(struct census *census);

void census_add(struct census *census, struct census_client part);
/* Publishes the clients that were counted in the 'ms' milliseconds before 'now_ms', and begins a new
 * count. If another thread is reading just now, the count is dropped.
 */
void census_publish(struct census *census, uint64_t now_ms, uint64_t ms);
/* Adds the last published clients to 'table'. Their idle times grow by the time since then. */
void census_read(struct census *census, uint64_t now_ms, struct census_table table);

#endif
