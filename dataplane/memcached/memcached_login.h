/* SPDX-License-Identifier: BSD-3-Clause */
/* Logs memcached's clients in, and checks their rights. A denied command is replaced by its error.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_LOGIN_H
#define DATAPLANE_MEMCACHED_MEMCACHED_LOGIN_H

#include "dataplane/memcached/memcached_state.h"

/* Judges a command by the session's user; 'command' becomes the answer, unless it is allowed.
 *
 * Without a user, in text a 'set' of any key with "name password" for its value logs in, and all
 * else but quit is refused. In binary all but SASL and version is refused, and ends the connection.
 * A client that has rights without a password can log in by its first 'set', too.
 */
void memcached_judge(struct memcached_session *session, const struct users *users,
		     struct memcached_command *command);

/* Carries out a MEMCACHED_SASL, which becomes its answer. The one mechanism is PLAIN. 'users' NULL:
 * nobody has to log in, and clients are told so.
 */
void memcached_sasl(struct memcached_session *session, const struct users *users,
		    struct memcached_command *command);

#endif
