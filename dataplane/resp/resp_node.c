/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds what all clients of Redis' protocol at a node share: settings, scripts and the names of
 * counters. A script that one connection has loaded must be known on all others, whichever thread
 * serves them.
 *
 * Any thread may call it. A mutex protects the scripts.
 */
#include "dataplane/resp/resp_node.h"

#include <ctype.h>
#include <openssl/sha.h>
#include <sodium/utils.h>
#include <stdlib.h>
#include <string.h>

static_assert(RESP_COUNTER_COUNT <= FRONT_COUNTERS_MAX, "they fit");

static const struct counter_row rows[RESP_COUNTER_COUNT] = {
#define COUNTER_ROW(constant, name, help)                                                          \
	{ "resp_" #name, RESP_COUNT_##constant * sizeof(uint64_t), help },
	RESP_COUNTERS(COUNTER_ROW)
#undef COUNTER_ROW
};

const struct counter_table resp_counter_table = { rows, RESP_COUNTER_COUNT };

struct resp_node *resp_node_create(const struct resp_settings *settings)
{
	struct resp_node *node = calloc(1, sizeof(*node));

	if (!node)
		return NULL;
	node->settings = *settings;
	pthread_mutex_init(&node->lock, NULL);
	/* OpenSSL reads its configuration at its first use, which is not to happen in a worker. */
	resp_digest_of((struct resp_word){ (const uint8_t *)"", 0 });
	return node;
}

void resp_node_destroy(struct resp_node *node)
{
	if (!node)
		return;
	resp_node_flush_scripts(node, 0);
	pthread_mutex_destroy(&node->lock);
	free(node);
}

struct resp_digest resp_digest_of(struct resp_word source)
{
	struct resp_digest digest = { { 0 } };
	uint8_t bytes[SHA_DIGEST_LENGTH];

	if (SHA1(source.at, source.size, bytes))
		sodium_bin2hex(digest.text, sizeof(digest.text), bytes, sizeof(bytes));
	return digest;
}

struct resp_digest resp_digest_read(struct resp_word word)
{
	struct resp_digest digest = { { 0 } };

	for (uint32_t i = 0; word.size == sizeof(digest.text) - 1 && i < word.size; i++)
		digest.text[i] = (char)tolower(word.at[i]);
	return digest;
}

static struct resp_source *find(struct resp_node *node, const struct resp_digest *digest)
{
	for (uint32_t i = 0; i < node->script_count; i++) {
		if (memcmp(node->scripts[i].digest.text, digest->text, sizeof(digest->text)) == 0)
			return &node->scripts[i];
	}
	return NULL;
}

static uint64_t beginning_of(const struct resp_digest *digest)
{
	uint64_t beginning;

	memcpy(&beginning, digest->text, sizeof(beginning));
	return beginning;
}

bool resp_node_may_have_script(const struct resp_node *node, const struct resp_digest *digest)
{
	for (uint32_t i = 0; i < RESP_SCRIPTS_MAX; i++) {
		if (__atomic_load_n(&node->beginnings[i], __ATOMIC_RELAXED) == beginning_of(digest))
			return true;
	}
	return false;
}

static bool add(struct resp_node *node, const struct resp_digest *digest, struct resp_word source)
{
	uint8_t *bytes = malloc((size_t)source.size + 1);
	struct resp_source *place = &node->scripts[node->oldest];

	if (!bytes)
		return false;
	if (node->script_count == RESP_SCRIPTS_MAX)
		free(place->bytes);
	else
		node->script_count++;
	__atomic_store_n(&node->beginnings[node->oldest], beginning_of(digest), __ATOMIC_RELAXED);
	node->oldest = (node->oldest + 1) % RESP_SCRIPTS_MAX;
	memcpy(bytes, source.at, source.size);
	place->digest = *digest;
	place->size = source.size;
	place->bytes = bytes;
	return true;
}

bool resp_node_add_script(struct resp_node *node, const struct resp_digest *digest,
			  struct resp_word source)
{
	bool is_known;

	pthread_mutex_lock(&node->lock);
	is_known = find(node, digest) || add(node, digest, source);
	pthread_mutex_unlock(&node->lock);
	return is_known;
}

int32_t resp_node_find_script(struct resp_node *node, const struct resp_digest *digest,
			      uint8_t *source)
{
	const struct resp_source *found;
	int32_t size;

	pthread_mutex_lock(&node->lock);
	found = find(node, digest);
	size = found ? (int32_t)found->size : -1;
	if (found && source)
		memcpy(source, found->bytes, found->size);
	pthread_mutex_unlock(&node->lock);
	return size;
}

void resp_node_flush_scripts(struct resp_node *node, uint64_t now_ms)
{
	pthread_mutex_lock(&node->lock);
	while (node->script_count > 0) {
		free(node->scripts[--node->script_count].bytes);
		__atomic_store_n(&node->beginnings[node->script_count], 0, __ATOMIC_RELAXED);
	}
	__atomic_store_n(&node->flushed_ms, now_ms, __ATOMIC_RELAXED);
	node->oldest = 0;
	__atomic_add_fetch(&node->flushes, 1, __ATOMIC_RELAXED);
	pthread_mutex_unlock(&node->lock);
}
