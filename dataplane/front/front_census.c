/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts once a second which clients of a front send the most requests and hold the most memory. It
 * has two small hash tables, so that counting never waits for a reader.
 *
 * The front's thread fills one table while any thread reads the other.
 */
#include "dataplane/front/front_census.h"

#include <pthread.h>
#include <stdlib.h>

#include "dataplane/wire/wire_partition.h"

#define PROBES_MAX 16u
/* When clients are ranked, so many bytes of memory count as much as one request. */
#define REQUEST_WEIGHT 1024u

struct front_census {
	/* This lock protects 'shown', and tables[shown], which other threads read. */
	pthread_mutex_t lock;
	bool shown;
	struct front_client tables[2][FRONT_CENSUS_CLIENTS];
};

struct front_census *front_census_create(void)
{
	struct front_census *census = calloc(1, sizeof(*census));

	if (census)
		pthread_mutex_init(&census->lock, NULL);
	return census;
}

void front_census_destroy(struct front_census *census)
{
	if (census)
		pthread_mutex_destroy(&census->lock);
	free(census);
}

static uint64_t weight_of(const struct front_client *client)
{
	return client->requests * REQUEST_WEIGHT + client->held_size;
}

static bool is_same(const struct front_client *a, const struct front_client *b)
{
	return a->protocol == b->protocol && node_address_same_host(&a->address, &b->address) &&
	       a->secret == b->secret && strcmp(a->user, b->user) == 0;
}

static void add_up(struct front_client *row, const struct front_client *client)
{
	row->connection_count += client->connection_count;
	row->requests += client->requests;
	row->held_size += client->held_size;
	if (client->heaviest > row->heaviest) {
		row->heaviest = client->heaviest;
		row->address = client->address;
	}
}

/* If the client's rows are all taken, it displaces the lightest one that weighs less. One of these
 * rows is reserved for an old secret, so that the table has such a client whenever there is one.
 */
static void merge(struct front_client *table, const struct front_client *client)
{
	const uint32_t hash = wire_key_hash(client->address.ip, sizeof(client->address.ip)) +
			      wire_key_hash(client->user, (uint32_t)strlen(client->user));
	struct front_client *lightest = NULL;
	bool has_old = false;

	for (uint32_t i = 0; i < PROBES_MAX; i++) {
		struct front_client *row = &table[(hash + i) % FRONT_CENSUS_CLIENTS];

		if (!row->protocol) {
			*row = *client;
			return;
		}
		if (is_same(row, client)) {
			add_up(row, client);
			return;
		}
		if (row->secret == FRONT_SECRET_OLD && !has_old)
			has_old = true;
		else if (!lightest || weight_of(row) < weight_of(lightest))
			lightest = row;
	}
	if (weight_of(lightest) < weight_of(client) ||
	    (client->secret == FRONT_SECRET_OLD && !has_old))
		*lightest = *client;
}

void front_census_add(struct front_census *census, struct front_client connection)
{
	connection.heaviest = weight_of(&connection);
	merge(census->tables[!census->shown], &connection);
}

void front_census_publish(struct front_census *census, uint64_t ms)
{
	struct front_client *table = census->tables[!census->shown];

	for (uint32_t i = 0; i < FRONT_CENSUS_CLIENTS; i++) {
		if (table[i].protocol)
			table[i].requests = (table[i].requests * 1000 + ms / 2) / ms;
	}
	if (pthread_mutex_trylock(&census->lock) == 0) {
		census->shown = !census->shown;
		pthread_mutex_unlock(&census->lock);
	}
	for (uint32_t i = 0; i < FRONT_CENSUS_CLIENTS; i++)
		census->tables[!census->shown][i].protocol = NULL;
}

void front_census_read(struct front_census *census,
		       struct front_client clients[FRONT_CENSUS_CLIENTS])
{
	pthread_mutex_lock(&census->lock);
	for (uint32_t i = 0; i < FRONT_CENSUS_CLIENTS; i++) {
		if (census->tables[census->shown][i].protocol)
			merge(clients, &census->tables[census->shown][i]);
	}
	pthread_mutex_unlock(&census->lock);
}
