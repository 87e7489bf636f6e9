/* SPDX-License-Identifier: BSD-3-Clause */
/* The TCP front in the daemon: when and where its clients may connect. */
#ifndef CONTROLPLANE_DAEMON_FRONT_DAEMON_H
#define CONTROLPLANE_DAEMON_FRONT_DAEMON_H

#include <openssl/types.h>
#include <stddef.h>
#include <stdint.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/config/options.h"
#include "controlplane/util/log.h"
#include "dataplane/access/access_users.h"

struct front_daemon_options {
	const struct options *options;
	struct dataplane *dataplane;
	const struct cluster *cluster;
	const struct log *log;
	SSL_CTX *tls;              /* for the first clients; NULL: the node has no TLS */
	const struct users *users; /* likewise; NULL: nobody has to log in */
};

/* Clients can connect once this node is a member of its cluster, and all members understand what is needed.
 *
 * Thread safety: the control thread owns it.
 */
struct front_daemon;

/* Before the workers start. '*daemon' is NULL when the options do not ask for it. 0, or -errno after writing what failed and what to do into 'error'. */
int front_daemon_create(struct front_daemon **daemon, const struct front_daemon_options *options,
			char *error, size_t error_size);
/* When the workers have stopped. Accepts NULL. */
void front_daemon_destroy(struct front_daemon *daemon);

/* To be called with new routes and about once a second: lets clients connect when it is time, and logs what they were refused. Accepts NULL. */
void front_daemon_look(struct front_daemon *daemon);

/* Returns the commands that clients keep being refused. Accepts NULL. */
struct node_refusals front_daemon_refusals(const struct front_daemon *daemon);

/* Clients that connect from now on are judged by 'context', of which a reference is taken. Accepts NULL. */
void front_daemon_set_tls(struct front_daemon *daemon, SSL_CTX *context);

/* Copies 'users', by which all commands are judged from now on. 0, or -ENOMEM: nothing changed. Accepts NULL for either. */
int front_daemon_set_users(struct front_daemon *daemon, const struct users *users);

/* Accepts NULL, and then returns it. */
const struct front_node *front_daemon_node(const struct front_daemon *daemon);

/* These fill the values of memcached_counter_table and resp_counter_table. 'context' is the daemon; NULL: all are 0. */
void front_daemon_memcached_counters(const void *context, uint64_t *values);
void front_daemon_resp_counters(const void *context, uint64_t *values);

#endif
