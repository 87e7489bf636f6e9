/* SPDX-License-Identifier: BSD-3-Clause */
/* A running node reads its files with secrets again when they change, and at SIGHUP. */
#ifndef CONTROLPLANE_DAEMON_SECRETS_RELOAD_H
#define CONTROLPLANE_DAEMON_SECRETS_RELOAD_H

#include <event2/event.h>

#include "controlplane/admin/http/admin_http.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/daemon/front_daemon.h"
#include "controlplane/util/file_watch.h"
#include "controlplane/util/refusal_log.h"
#include "dataplane/access/access_client_refusal.h"

/* The files of one kind are read together. */
enum secret_kind {
	SECRET_KEYS,
	SECRET_TOKEN,
	SECRET_USERS,
	SECRET_TLS,
	SECRET_KINDS,
};

/* These are the reasons to read the files of a kind. */
enum secret_cause {
	SECRET_UNWANTED,
	SECRET_RETRIED,
	SECRET_CHANGED,
	SECRET_ORDERED, /* by SIGHUP */
};

/* Thread safety: the control thread owns it. */
struct secrets_reload {
	/* Borrowed; the caller sets these before secrets_reload_open(): */
	const struct options *options;
	const struct log *log;
	/* and these before secrets_reload_start(): */
	struct cluster *cluster;
	struct dataplane *dataplane;
	struct admin_http *admin;   /* NULL = off */
	struct front_daemon *front; /* likewise */

	SSL_CTX *tls;                /* NULL = the node has no TLS */
	struct users *users;         /* of both files; NULL = there are none */
	struct bus_keys ticket_keys; /* that the data plane has */
	struct bus_keys read_keys;   /* in force when their file was last read */
	struct refusal_log refusals[CORE_REFUSAL_KINDS]; /* of the data port */
	struct file_watch *watch;
	struct event *event;
	/* These kinds are read next, and these are being read while 'timer' is set. */
	enum secret_cause wanted[SECRET_KINDS];
	enum secret_cause reading[SECRET_KINDS];
	struct event *timer;
	char problems[SECRET_KINDS][CLUSTER_ERROR_SIZE]; /* why the last reading failed; or "" */
	uint32_t looks[SECRET_KINDS]; /* since the files of that kind have changed, or SIGHUP */
	bool has_hung[SECRET_KINDS];  /* the last reading; each such one leaves a thread behind */
	int64_t tls_begin_s; /* when the certificate that was too early becomes valid; or 0 */
};

/* Begins to watch the files, so it comes before any of them is read. Reads those that several ports share. 0, or -errno after writing
 * what is wrong into 'error', which has CLUSTER_ERROR_SIZE bytes.
 */
int secrets_reload_open(struct secrets_reload *reload, char *error);
void secrets_reload_close(struct secrets_reload *reload);

/* Lets 'admin' judge by the users, unless they all come from tcp.password_file, which is not for HTTP. Accepts NULL. */
void secrets_reload_give_users(const struct secrets_reload *reload, struct admin_http *admin);

/* Gives the data plane the users and the cluster's keys, if those have changed since it got them, or with 'is_first'. 0 or -ENOMEM. */
int secrets_reload_give_keys(struct secrets_reload *reload, bool is_first);

/* From here on each SIGHUP reads all files again, and logs what came of it; a file that cannot be used changes nothing. 0 or -ENOMEM. */
int secrets_reload_start(struct secrets_reload *reload, struct event_base *base);
/* SIGHUP does again what it did before. Accepts one that is all zeros. */
void secrets_reload_stop(struct secrets_reload *reload);

/* To be called about once a second: does the same for the files that have changed, and logs whom the data port has refused, and who has asked for flushes. Does nothing unless it is started. */
void secrets_reload_look(struct secrets_reload *reload);

/* Returns whether the users on disk may differ from those in force, as of the last file_watch_ask(). */
bool secrets_reload_has_unread_users(const struct secrets_reload *reload);

#endif
