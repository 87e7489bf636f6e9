/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides when the two addresses of a command line are compared, and compares them. */
#include "controlplane/ctl/bulk/same_cluster.h"

#include <string.h>
#include <sys/param.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/data_client.h"
#include "controlplane/ctl/bulk/key_listing.h"

/* An address that is down delays a command by no more than this. */
#define ANSWER_MS_MAX 1000u

/* The playground itself is not asked, because it may be suspended. */
static bool has_playground_at_defaults(void)
{
	FILE *sockets = fopen("/proc/net/unix", "re");
	struct sockaddr_un address;
	bool is_found = false;
	char line[256];

	if (!sockets)
		return false;
	client_playground_address(0, &address);
	while (!is_found && fgets(line, sizeof(line), sockets))
		is_found = strstr(line, address.sun_path + 1) != NULL;
	fclose(sockets);
	return is_found;
}

static bool may_mean_other_address(const struct ctl *ctl, enum ctl_use use)
{
	const enum ctl_origin used = use == CTL_USE_ADMIN ? ctl->admin_origin : ctl->server_origin;
	const enum ctl_origin other = use == CTL_USE_ADMIN ? ctl->server_origin : ctl->admin_origin;

	if (used == CTL_BY_OPTION && other != CTL_BY_OPTION)
		return false;
	if (use == CTL_USE_ALL_ITEMS)
		return true;
	if (other > used && (other == CTL_BY_OPTION || use == CTL_USE_ITEM ||
			     ctl->command->effect == COMMAND_CHANGES))
		return true;
	return used != other && has_playground_at_defaults();
}

static bool are_of_two_clusters(const struct ctl *ctl)
{
	struct ctl quiet = *ctl;
	struct godwit *client;
	json_t *nodes = NULL;
	bool are_two = false;

	quiet.check_addresses = NULL;
	quiet.security = NULL;
	quiet.timeout_ms = MIN(ctl->timeout_ms, ANSWER_MS_MAX);
	quiet.err = fopen("/dev/null", "we") ?: ctl->err;
	if (admin_get(&quiet, "/v1/nodes", &nodes) == CTL_OK &&
	    json_array_size(json_object_get(nodes, "nodes")) > 0 &&
	    data_client_open(&quiet, false, &client) == CTL_OK) {
		/* An empty map proves nothing. */
		are_two = godwit_node(client, 0, &(struct godwit_node){ 0 }) == GODWIT_OK &&
			  (key_listing_check_client(&quiet, client, nodes) != CTL_OK ||
			   data_client_has_namesake(&quiet, client));
		godwit_close(client);
	}
	data_client_forget_login(&quiet);
	json_decref(nodes);
	if (quiet.err != ctl->err)
		fclose(quiet.err);
	return are_two;
}

static const char *origin_text(enum ctl_origin origin, const char *variable, const char *option)
{
	if (origin == CTL_BY_DEFAULT)
		return "the default";
	return origin == CTL_BY_OPTION ? option : variable;
}

enum ctl_exit same_cluster_check(struct ctl *ctl, enum ctl_use use)
{
	const bool is_harmless = use != CTL_USE_ALL_ITEMS && ctl->command->effect == COMMAND_LOOKS;
	enum ctl_exit code = CTL_OK;

	if (!may_mean_other_address(ctl, use))
		return CTL_OK;
	if (are_of_two_clusters(ctl))
		code = command_fail(
			ctl, is_harmless ? CTL_OK : CTL_USAGE,
			"%s: the data port %s (%s) and the admin address %s (%s) are not of the "
			"same cluster, and this command goes to the %s: name the data port with "
			"--server and the admin address with --admin, or unset both",
			is_harmless ? "warning" : "nothing was done", ctl->server,
			origin_text(ctl->server_origin, "GODWIT_SERVER", "--server"), ctl->admin,
			origin_text(ctl->admin_origin, "GODWIT_ADMIN", "--admin"),
			use == CTL_USE_ADMIN ? "second" : "first");
	if (code == CTL_OK)
		ctl->check_addresses = NULL;
	return code;
}
