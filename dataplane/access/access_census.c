/* SPDX-License-Identifier: BSD-3-Clause */
/* Merges connections and sessions into one row for each client. A census has two small tables: its
 * thread fills one while any thread reads the other.
 */
#include "dataplane/access/access_census.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "dataplane/wire/wire_partition.h"

static constexpr uint32_t PROBES_MAX = 16;
/* When clients are ranked, so many bytes of memory count as much as one request. */
static constexpr uint32_t REQUEST_WEIGHT = 1024;

struct census {
	/* This lock protects 'shown', 'shown_ms' and tables[shown], which other threads read. */
	pthread_mutex_t lock;
	bool shown;
	uint64_t shown_ms;
	struct census_client tables[2][CENSUS_ROWS];
};

void census_client_set_user(struct census_client *client, const struct user *user)
{
	if (user)
		memcpy(client->user, user->name, sizeof(client->user));
	if (user && user->proof.kind == USER_BY_SECRET)
		client->secret = user->has_old_secret ? CENSUS_SECRET_OLD : CENSUS_SECRET_NEWEST;
}

/* ---- tables ---- */

static uint64_t weight_of(const struct census_client *client)
{
	return client->requests * REQUEST_WEIGHT + client->held_size;
}

/* Returns how much the client matters to an operator who wants to remove the old secrets. */
static uint32_t urgency_of(const struct census_client *client)
{
	if (client->secret < CENSUS_SECRET_OLD)
		return 0;
	return client->is_silent ? 1 : 2;
}

static bool is_same(const struct census_client *a, const struct census_client *b)
{
	return a->protocol == b->protocol && node_address_same_host(&a->address, &b->address) &&
	       a->secret == b->secret && strcmp(a->user, b->user) == 0;
}

static void add_up(struct census_client *row, const struct census_client *client)
{
	row->connection_count += client->connection_count;
	row->requests += client->requests;
	row->held_size += client->held_size;
	row->idle_ms = MIN(row->idle_ms, client->idle_ms);
	row->is_silent &= client->is_silent;
	row->is_crowded |= client->is_crowded;
	if (client->heaviest > row->heaviest) {
		row->heaviest = client->heaviest;
		row->address = client->address;
	}
}

/* Puts the client into the lightest of its 'rows', which are all taken, if that one weighs less. The
 * most urgent of them is reserved, and a client that is still more urgent always gets a row.
 */
static void displace(struct census_client *rows[PROBES_MAX], const struct census_client *client)
{
	struct census_client *lightest = nullptr;
	const struct census_client *reserved = nullptr;
	uint32_t urgency = 0;

	for (uint32_t i = 0; i < PROBES_MAX; i++) {
		if (urgency_of(rows[i]) > urgency) {
			reserved = rows[i];
			urgency = urgency_of(reserved);
		}
	}
	for (uint32_t i = 0; i < PROBES_MAX; i++) {
		if (rows[i] != reserved && (!lightest || weight_of(rows[i]) < weight_of(lightest)))
			lightest = rows[i];
	}
	if (weight_of(lightest) < weight_of(client) || urgency_of(client) > urgency)
		*lightest = *client;
	lightest->is_crowded = true;
}

static void merge(struct census_table table, const struct census_client *client)
{
	const uint32_t hash = wire_key_hash(client->address.ip, sizeof(client->address.ip)) +
			      wire_key_hash(client->user, (uint32_t)strlen(client->user));
	struct census_client *rows[PROBES_MAX];

	for (uint32_t i = 0; i < PROBES_MAX; i++) {
		rows[i] = &table.rows[(hash + i) % table.row_count];
		if (!rows[i]->protocol) {
			*rows[i] = *client;
			return;
		}
		if (is_same(rows[i], client)) {
			add_up(rows[i], client);
			return;
		}
	}
	displace(rows, client);
}

void census_table_add(struct census_table table, struct census_client part)
{
	part.heaviest = weight_of(&part);
	merge(table, &part);
}

/* ---- a server's census ---- */

struct census *census_create(void)
{
	struct census *census = calloc(1, sizeof(*census));

	if (census)
		pthread_mutex_init(&census->lock, nullptr);
	return census;
}

void census_destroy(struct census *census)
{
	if (census)
		pthread_mutex_destroy(&census->lock);
	free(census);
}

void census_add(struct census *census, struct census_client part)
{
	census_table_add((struct census_table){ census->tables[!census->shown], CENSUS_ROWS },
			 part);
}

void census_publish(struct census *census, uint64_t now_ms, uint64_t ms)
{
	struct census_client *table = census->tables[!census->shown];

	for (uint32_t i = 0; i < CENSUS_ROWS; i++) {
		if (table[i].protocol)
			table[i].requests = (table[i].requests * 1000 + ms / 2) / ms;
	}
	if (pthread_mutex_trylock(&census->lock) == 0) {
		census->shown = !census->shown;
		census->shown_ms = now_ms;
		pthread_mutex_unlock(&census->lock);
	}
	for (uint32_t i = 0; i < CENSUS_ROWS; i++)
		census->tables[!census->shown][i].protocol = nullptr;
}

void census_read(struct census *census, uint64_t now_ms, struct census_table table)
{
	pthread_mutex_lock(&census->lock);
	for (uint32_t i = 0; i < CENSUS_ROWS; i++) {
		struct census_client client = census->tables[census->shown][i];

		/* The reader's clock may be a little behind that of the census. */
		client.idle_ms += now_ms - MIN(census->shown_ms, now_ms);
		if (client.protocol)
			merge(table, &client);
	}
	pthread_mutex_unlock(&census->lock);
}
