/* SPDX-License-Identifier: BSD-3-Clause */
/* One event for SIGHUP. */
#include "controlplane/secrets_reload.h"

#include <errno.h>
#include <signal.h>

static void report(const struct secrets_reload *reload, int result, const char *error)
{
	if (result != 0)
		log_warning(reload->log, "secrets",
			    "cannot use a file: the node keeps the keys, the token and the users "
			    "that it has",
			    "reason=\"%s\"", error);
}

static void on_hangup(evutil_socket_t signal, short events, void *context)
{
	const struct secrets_reload *reload = context;
	char error[CLUSTER_ERROR_SIZE] = "";

	(void)signal;
	(void)events;
	log_info(reload->log, "secrets", "SIGHUP: reading keys and token again");
	if (cluster_config_of(reload->cluster)->key_file[0])
		report(reload, cluster_reload_keys(reload->cluster, error), error);
	if (reload->admin)
		report(reload, admin_http_reload_token(reload->admin, error, sizeof(error)), error);
	report(reload, front_daemon_reload_users(reload->front, error, sizeof(error)), error);
}

int secrets_reload_start(struct secrets_reload *reload, struct event_base *base)
{
	reload->event = evsignal_new(base, SIGHUP, on_hangup, reload);
	if (reload->event && evsignal_add(reload->event, NULL) == 0)
		return 0;
	secrets_reload_stop(reload);
	return -ENOMEM;
}

void secrets_reload_stop(struct secrets_reload *reload)
{
	if (reload->event)
		event_free(reload->event);
	reload->event = NULL;
}
