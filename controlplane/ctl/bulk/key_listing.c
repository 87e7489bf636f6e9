/* SPDX-License-Identifier: BSD-3-Clause */
/* GET /v1/keys, from one 'next' to the other. */
#include "controlplane/ctl/bulk/key_listing.h"

#include <event2/http.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/text/json_path.h"
#include "dataplane/client/godwit.h"

#define PATH_SIZE 1024u
/* For a partition that nobody serves. A failover takes less. */
#define WAIT_MS_MAX 30000u
/* After so long another member is asked, because this one may be cut off. */
#define TURN_MS 2000u
/* A page that has failed is asked for again after this time. */
static constexpr uint32_t PAUSE_MS = 200;

/* An empty shell variable must not select all keys, and an option that has lost its value to one
 * must not become a prefix that selects none.
 */
static enum ctl_exit read_prefix(struct ctl *ctl, int argc, char **argv, const char **prefix)
{
	const bool has_dashes = argc > 1 && strcmp(argv[1], "--") == 0;
	const int at = has_dashes ? 2 : 1;

	*prefix = argc > at ? argv[at] : "";
	if (!has_dashes && strncmp(*prefix, "--", 2) == 0)
		return command_usage(ctl,
				     "%s is no option of this command, or lacks its value; put a "
				     "prefix that looks like an option after '--'",
				     *prefix);
	if (argc > at + 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[at + 1]);
	if (argc > 1 && **prefix == '\0')
		return command_usage(ctl, "the prefix is empty; for all keys, leave it out");
	if (strlen(*prefix) > GODWIT_KEY_SIZE_MAX)
		return command_usage(ctl, "a key has at most %d bytes", GODWIT_KEY_SIZE_MAX);
	return CTL_OK;
}

void key_listing_explain_empty(struct ctl *ctl, int argc, char **argv)
{
	const char *prefix = argv[argc - 1], *wildcard = argc > 1 ? strpbrk(prefix, "*?[") : NULL;

	if (wildcard)
		command_fail(ctl, CTL_OK,
			     "no key begins with '%s'. This command takes a prefix and no pattern: "
			     "try '%.*s'",
			     prefix, (int)(wildcard - prefix), prefix);
}

enum ctl_exit key_listing_open(struct key_listing *listing, struct ctl *ctl, int argc, char **argv,
			       enum key_listing_form form)
{
	const char *prefix;
	const enum ctl_exit code = read_prefix(ctl, argc, argv, &prefix);

	*listing = (struct key_listing){ .ctl = ctl, .form = form };
	if (code != CTL_OK)
		return code;
	listing->prefix = evhttp_uriencode(prefix, -1, 0);
	return listing->prefix ? CTL_OK : command_fail(ctl, CTL_ERROR, "out of memory");
}

enum ctl_exit key_listing_open_all(struct key_listing *listing, struct owner_pages *owners,
				   enum key_listing_form form)
{
	*listing = (struct key_listing){ .ctl = owners->retry->ctl,
					 .retry = owners->retry,
					 .owners = owners,
					 .form = form,
					 .prefix = strdup("") };
	return listing->prefix ? CTL_OK : command_fail(listing->ctl, CTL_ERROR, "out of memory");
}

void key_listing_close(struct key_listing *listing)
{
	json_decref(listing->page);
	owner_search_destroy(listing->search);
	free(listing->prefix);
}

void key_listing_start_at(struct key_listing *listing, uint32_t partition)
{
	snprintf(listing->after, sizeof(listing->after), "%" PRIu32 ".0.0.0", partition);
}

static void path_of(const struct key_listing *listing, char path[PATH_SIZE])
{
	static const char *const forms[] = { [KEY_LISTING_KEYS] = "&packed=1",
					     [KEY_LISTING_COUNT] = "&packed=1&count=1",
					     [KEY_LISTING_VALUES] = "&values=1" };

	snprintf(path, PATH_SIZE, "/v1/keys?prefix=%s%s%s%s", listing->prefix, forms[listing->form],
		 listing->after[0] ? "&after=" : "", listing->after);
}

/* A place within a partition means nothing to another owner, or to one that has restarted. So the
 * partition is listed from its start. A count starts anew, because a page does not tell how much of
 * its sum is of which partition. Returns whether keys may come twice.
 */
static bool go_back(struct key_listing *listing)
{
	const char *slot = strchr(listing->after, '.');

	if (!slot || strtoul(slot + 1, nullptr, 10) == 0)
		return false;
	listing->has_restarted = listing->form == KEY_LISTING_COUNT;
	if (listing->has_restarted)
		listing->after[0] = '\0';
	else
		key_listing_start_at(listing, listing->partition);
	return true;
}

/* The search has taken the named node for its first member, and that may be another one now. */
static void forget_owners(struct key_listing *listing)
{
	owner_search_destroy(listing->search);
	listing->search = nullptr;
	listing->owners = nullptr;
	listing->has_searched = false;
}

/* Asks until the page comes. Only progress beyond the partition renews the patience, so a partition
 * whose second page always fails is not listed without end.
 */
static enum ctl_exit ask_again(struct key_listing *listing, const char *path)
{
	struct ctl *ctl = listing->ctl;
	enum ctl_exit code = CTL_OK;

	if (listing->partition > listing->stalled_partition) {
		listing->stalled_partition = listing->partition;
		listing->stalled_ms = 0;
	}
	if (listing->stalled_ms >= ctl->timeout_ms)
		return command_fail(ctl, CTL_ERROR,
				    "partition %" PRIu32
				    " fails again and again: godwitctl cluster "
				    "check says what to do",
				    listing->partition);
	while (code == CTL_OK && !listing->page) {
		if (command_is_interrupted())
			return command_fail(ctl, CTL_ERROR, "interrupted by a signal");
		ctl->pause(ctl, PAUSE_MS);
		listing->stalled_ms += PAUSE_MS;
		const uint64_t asked_ms = command_steady_ms();

		code = admin_choose_again(ctl);
		if (code == CTL_OK && listing->stalled_ms >= ctl->timeout_ms)
			code = admin_get(ctl, path, &listing->page);
		else if (code == CTL_OK)
			code = admin_get_if_available(ctl, path, true, &listing->page);
		listing->stalled_ms += command_steady_ms() - asked_ms;
	}
	return code;
}

static enum ctl_exit outlast_failover(struct key_listing *listing)
{
	const bool may_repeat = go_back(listing);
	char path[PATH_SIZE];
	enum ctl_exit code;

	forget_owners(listing);
	path_of(listing, path);
	code = ask_again(listing, path);
	if (code == CTL_OK && listing->has_begun && listing->form != KEY_LISTING_COUNT)
		command_fail(listing->ctl, CTL_OK,
			     "warning: the listing goes on after a failure at partition %" PRIu32
			     "%s; godwitctl cluster check says whether the cluster has lost items",
			     listing->partition,
			     may_repeat ? ", whose keys are read again and may come twice" : "");
	return code;
}

/* A node that has restarted, or another address of a list, may belong to another cluster. */
static enum ctl_exit check_cluster(struct key_listing *listing)
{
	const char *id = json_string_value(json_object_get(listing->page, "cluster_id"));

	if (id && !listing->cluster_id[0])
		snprintf(listing->cluster_id, sizeof(listing->cluster_id), "%s", id);
	if (!id || strcmp(id, listing->cluster_id) == 0)
		return CTL_OK;
	return command_fail(listing->ctl, CTL_ERROR, "%s now belongs to another cluster",
			    listing->ctl->admin);
}

static enum ctl_exit get_page(struct key_listing *listing)
{
	char path[PATH_SIZE];
	enum ctl_exit code;

	path_of(listing, path);
	if (listing->owners)
		listing->page = owner_pages_get(listing->owners, listing->partition, path);
	if (listing->page)
		return CTL_OK;
	if (listing->retry)
		return admin_retry_get(listing->retry, path, &listing->page);
	code = admin_get_if_available(listing->ctl, path, listing->has_begun, &listing->page);
	if (code == CTL_OK && !listing->page)
		code = outlast_failover(listing);
	return code == CTL_OK ? check_cluster(listing) : code;
}

/* Only the owner adds its cluster's id to a page, so a node that owns all is asked nothing else. */
static void search_owners_if_relayed(struct key_listing *listing)
{
	if (listing->owners || listing->has_searched || listing->is_over ||
	    json_object_get(listing->page, "cluster_id"))
		return;
	listing->has_searched = true;
	listing->search = owner_search_create(listing->ctl);
	listing->owners = listing->search ? &listing->search->pages : NULL;
}

/* A relayed page has no values, and may cover many partitions. So it is asked for again as soon as the
 * owners are known.
 */
static enum ctl_exit get_page_with_values(struct key_listing *listing)
{
	search_owners_if_relayed(listing);
	if (!listing->search)
		return CTL_OK;
	json_decref(listing->page);
	listing->page = nullptr;
	return get_page(listing);
}

static enum ctl_exit wait_if_asked(struct key_listing *listing)
{
	uint32_t wait_ms =
		(uint32_t)MIN(json_integer_at(listing->page, "retry_after_ms"), WAIT_MS_MAX);
	struct ctl *ctl = listing->ctl;

	listing->waited_ms = wait_ms ? listing->waited_ms + wait_ms : 0;
	if (listing->waited_ms > WAIT_MS_MAX)
		return command_fail(ctl, CTL_ERROR,
				    "no node has served partition %" PRIu32
				    " for %u s: godwitctl cluster check says what to do",
				    listing->partition, WAIT_MS_MAX / 1000);
	if (wait_ms)
		ctl->pause(ctl, wait_ms);
	if (wait_ms && listing->retry && listing->waited_ms % TURN_MS < wait_ms)
		admin_retry_turn(listing->retry);
	return CTL_OK;
}

bool key_listing_next(struct key_listing *listing, enum ctl_exit *code)
{
	const char *next;

	if (*code == CTL_OK && listing->page)
		search_owners_if_relayed(listing);
	json_decref(listing->page);
	listing->page = NULL;
	if (*code != CTL_OK || listing->is_over)
		return false;
	listing->partition = (uint32_t)strtoul(listing->after, NULL, 10);
	listing->has_restarted = false;
	*code = get_page(listing);
	if (*code == CTL_OK && listing->form == KEY_LISTING_VALUES && !listing->has_searched)
		*code = get_page_with_values(listing);
	if (*code != CTL_OK)
		return false;
	listing->has_begun = true;
	next = json_string_value(json_object_get(listing->page, "next"));
	listing->is_over = !next;
	snprintf(listing->after, sizeof(listing->after), "%s", next ? next : "");
	*code = wait_if_asked(listing);
	return *code == CTL_OK;
}

enum ctl_exit key_listing_fail_to_read(const struct key_listing *listing)
{
	return command_fail(listing->ctl, CTL_ERROR, "the list of keys from %s cannot be read",
			    listing->ctl->admin);
}
