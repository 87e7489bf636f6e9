/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the owner in the map, and limits the time that is lost on members which give no pages, such
 * as those behind a firewall.
 */
#include "controlplane/ctl/bulk/owner_pages.h"

#include <string.h>

#include "controlplane/ctl/text/json_path.h"

/* After a failure, a member rests for this time, and for a multiple of what the failure took. */
#define REST_MS 1000u
#define REST_FACTOR 20u

/* Returns the owner's index among the members, or their count if it has no admin address. */
static uint32_t find_owner(struct owner_pages *pages, uint32_t partition)
{
	struct admin_retry *retry = pages->retry;
	uint32_t index = 0;
	const char *name;

	if (!pages->map)
		pages->map = admin_retry_ask(retry, retry->turn, "/v1/partitions");
	name = json_text_at(json_array_get(json_value_at(pages->map, "partitions"), partition),
			    "owner");
	while (index < retry->member_count && strcmp(retry->members[index].name, name) != 0)
		index++;
	return index;
}

/* Only the owner adds its cluster's id, and it asks for a wait unless it serves the partition. An
 * address may lead to another cluster.
 */
static bool is_from_owner(const struct owner_pages *pages, const json_t *page)
{
	return page && !json_value_at(page, "retry_after_ms") &&
	       strcmp(json_text_at(page, "cluster_id"), pages->retry->cluster_id) == 0;
}

json_t *owner_pages_get(struct owner_pages *pages, uint32_t partition, const char *path)
{
	struct admin_retry *retry = pages->retry;
	const uint32_t index = find_owner(pages, partition);
	const uint64_t asked_ms = command_steady_ms();
	json_t *page;

	if (index == retry->member_count || asked_ms < pages->rest_ends_ms[index] ||
	    (!pages->is_proven[index] && index != retry->turn && asked_ms < pages->try_at_ms))
		return NULL;
	page = admin_retry_ask(retry, index, path);
	pages->is_proven[index] = is_from_owner(pages, page);
	if (pages->is_proven[index])
		return page;
	json_decref(page);
	json_decref(pages->map);
	pages->map = NULL;
	pages->try_at_ms = asked_ms + REST_FACTOR * (command_steady_ms() - asked_ms);
	pages->rest_ends_ms[index] = pages->try_at_ms + REST_MS;
	return NULL;
}

void owner_pages_fini(struct owner_pages *pages)
{
	json_decref(pages->map);
}
