/* SPDX-License-Identifier: BSD-3-Clause */
/* Asks for the same reports as a backup does, with less patience. */
#include "controlplane/ctl/bulk/owner_search.h"

#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/ctl/admin_client.h"

/* A member behind a firewall delays a listing by this time. */
static constexpr uint32_t SHORT_CUT_MS_MAX = 500;

static json_t *ask(struct owner_search *search, const char *path)
{
	return admin_ask_member(&search->ctl, nullptr, path, nullptr, &(int){});
}

/* Without TLS, nothing proves that a member's address leads to that member from here. The named
 * address may also be a tunnel that keeps the token off the network.
 */
static bool may_leave_named_address(const struct ctl *ctl)
{
	return admin_is_secure(ctl) || !ctl->token_file;
}

struct owner_search *owner_search_create(const struct ctl *ctl)
{
	struct owner_search *search =
		may_leave_named_address(ctl) ? calloc(1, sizeof(*search)) : nullptr;
	json_t *cluster, *overview;

	if (!search)
		return nullptr;
	search->ctl = *ctl;
	search->ctl.timeout_ms = MIN(ctl->timeout_ms, SHORT_CUT_MS_MAX);
	cluster = ask(search, "/v1/cluster");
	search->nodes = cluster ? ask(search, "/v1/nodes") : nullptr;
	overview = search->nodes ? ask(search, "/v1/overview") : nullptr;
	admin_retry_init(&search->members, &search->ctl, cluster, search->nodes, overview);
	search->pages.retry = &search->members;
	json_decref(cluster);
	json_decref(overview);
	if (search->members.member_count > 1)
		return search;
	owner_search_destroy(search);
	return nullptr;
}

void owner_search_destroy(struct owner_search *search)
{
	if (!search)
		return;
	owner_pages_fini(&search->pages);
	json_decref(search->nodes);
	free(search);
}
