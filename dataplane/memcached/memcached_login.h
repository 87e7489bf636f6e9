/* SPDX-License-Identifier: BSD-3-Clause */
/* Logs memcached's clients in, and checks their rights. A denied command is replaced by its error.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_LOGIN_H
#define DATAPLANE_MEMCACHED_MEMCACHED_LOGIN_H

#include "dataplane/memcached/memcached_state.h"

/* Checks the client's right to run 'command', and turns a denied one into its error reply. Before a
 * login, the text protocol allows only quit, and a set of the value "name password", which logs in.
 * The binary protocol allows only SASL and version, and otherwise closes the connection. A client
 * that has rights without a password can log in by its first set, too.
 */
void memcached_judge(struct memcached_session *session, const struct users *users,
		     struct memcached_command *command);

/* Carries out a SASL request, and turns 'command' into its reply. The only mechanism is PLAIN. If
 * 'users' is NULL, nobody has to log in, and the reply is "Unknown command".
 */
void memcached_sasl(struct memcached_session *session, const struct users *users,
		    struct memcached_command *command);

#endif
