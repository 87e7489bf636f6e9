/* SPDX-License-Identifier: BSD-3-Clause */
/* Options of godwitctl to those of libgodwit. */
#include "controlplane/ctl/data_client.h"

#include <errno.h>
#include <string.h>

#include "controlplane/ctl/item_view.h"
#include "dataplane/client/client_default.h"
#include "dataplane/client/client_transfer.h"

/* Repetitions of what only waits in a queue would fill a slow network. */
#define BULK_RETRY_INTERVAL_MS 100u

/* A node that is still starting has no socket yet, so it is not known which of the two addresses it will have. */
static const char *seeds_of(const struct ctl *ctl)
{
	if (ctl->server_origin == CTL_BY_DEFAULT &&
	    strcmp(ctl->server, CLIENT_SERVER_ON_INTERFACE) == 0)
		return CLIENT_SERVER_ON_INTERFACE "," CLIENT_SERVER_ON_SOCKETS;
	return ctl->server;
}

static enum ctl_exit open_with(struct ctl *ctl, bool no_wait, uint32_t retry_interval_ms,
			       struct godwit **client)
{
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	const char *seeds = seeds_of(ctl);
	enum godwit_status status;

	options.no_wait = no_wait;
	options.retry_interval_ms = retry_interval_ms;
	options.connect_timeout_ms = ctl->timeout_ms;
	options.timeout_ms =
		ctl->timeout_ms < GODWIT_TIMEOUT_MS_MAX ? ctl->timeout_ms : GODWIT_TIMEOUT_MS_MAX;
	status = godwit_open(client, seeds, &options);
	if (status == GODWIT_OK && seeds != ctl->server)
		ctl->server = client_default_server();
	if (status == GODWIT_OK)
		return CTL_OK;
	if (status == GODWIT_INVALID_ARGUMENT)
		return command_fail(ctl, CTL_USAGE,
				    "--server %s: expected IPV4[:PORT], or a name that has an IPv4 "
				    "address",
				    ctl->server);
	if (status == GODWIT_SYSTEM_ERROR)
		return command_fail(ctl, CTL_ERROR, "%s: %s", godwit_status_text(status),
				    strerror(errno));
	return command_fail(ctl, item_view_exit(status), "%s: %s; is godwitd running there?%s",
			    seeds, godwit_status_text(status),
			    ctl->server_origin == CTL_BY_DEFAULT
				    ? " --server IPV4[:PORT] names another node"
				    : "");
}

enum ctl_exit data_client_open(struct ctl *ctl, bool no_wait, struct godwit **client)
{
	return open_with(ctl, no_wait, 0, client);
}

static enum ctl_exit open_cluster(struct ctl *ctl, uint32_t retry_interval_ms,
				  struct godwit **client)
{
	if (ctl->admin_origin > ctl->server_origin)
		return command_fail(ctl, CTL_USAGE,
				    "nothing was done: this command goes to the data port %s, not "
				    "to the admin address %s; name the data port with --server",
				    ctl->server, ctl->admin);
	return open_with(ctl, false, retry_interval_ms, client);
}

enum ctl_exit data_client_open_cluster(struct ctl *ctl, struct godwit **client)
{
	return open_cluster(ctl, 0, client);
}

enum ctl_exit data_client_open_bulk(struct ctl *ctl, struct godwit **client)
{
	enum ctl_exit code = open_cluster(ctl, BULK_RETRY_INTERVAL_MS, client);

	if (code == CTL_OK)
		client_transfer_follow_progress(*client);
	return code;
}
