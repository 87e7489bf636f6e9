/* SPDX-License-Identifier: BSD-3-Clause */
/* Asks all servers of a list for their maps at once, and compares these. */
#include "controlplane/ctl/server_list.h"

#include <string.h>
#include <unistd.h>

#include "dataplane/client/godwit.h"

/* Servers that are down delay the check by no more than this. */
#define ANSWER_MS 200u
/* godwit_open() takes no longer list. */
#define COUNT_MAX 16u

static bool has_map(struct godwit *client)
{
	godwit_process(client);
	return godwit_node(client, 0, &(struct godwit_node){ 0 }) == GODWIT_OK;
}

static bool maps_overlap(const struct godwit *one, const struct godwit *other)
{
	char mine[GODWIT_ADDRESS_SIZE_MAX], theirs[GODWIT_ADDRESS_SIZE_MAX];

	for (uint32_t i = 0; godwit_address(one, i, mine, sizeof(mine)) == GODWIT_OK; i++) {
		for (uint32_t j = 0; godwit_address(other, j, theirs, sizeof(theirs)) == GODWIT_OK;
		     j++) {
			if (strcmp(mine, theirs) == 0)
				return true;
		}
	}
	return false;
}

static bool maps_differ(struct godwit *const *clients, size_t count)
{
	const uint64_t end_ms = command_steady_ms() + ANSWER_MS;
	const struct godwit *first = NULL;

	for (size_t answered = 0; answered < count && command_steady_ms() < end_ms;) {
		usleep(1000);
		answered = 0;
		for (size_t i = 0; i < count; i++) {
			if (!has_map(clients[i]))
				continue;
			answered++;
			first = first ?: clients[i];
			if (!maps_overlap(first, clients[i]))
				return true;
		}
	}
	return false;
}

enum ctl_exit server_list_check(struct ctl *ctl)
{
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	struct godwit *clients[COUNT_MAX];
	enum ctl_exit code = CTL_OK;
	size_t count = 0;

	if (!strchr(ctl->server, ',') || !ctl->command || ctl->command->effect == COMMAND_LOOKS)
		return CTL_OK;
	options.no_wait = true;
	for (const char *at = ctl->server; *at && count < COUNT_MAX; at += strspn(at, ", ")) {
		const size_t size = strcspn(at, ", ");
		char entry[sizeof(ctl->chosen_admin)];

		snprintf(entry, sizeof(entry), "%.*s", (int)size, at);
		at += size;
		count += godwit_open(&clients[count], entry, &options) == GODWIT_OK;
	}
	if (maps_differ(clients, count))
		code = command_fail(ctl, CTL_USAGE,
				    "nothing was done: the servers %s are not of the same cluster: "
				    "list only nodes of one cluster",
				    ctl->server);
	while (count > 0)
		godwit_close(clients[--count]);
	return code;
}
