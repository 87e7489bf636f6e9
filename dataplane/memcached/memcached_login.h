/* SPDX-License-Identifier: BSD-3-Clause */
/* Clients that have to log in first. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_LOGIN_H
#define DATAPLANE_MEMCACHED_MEMCACHED_LOGIN_H

#include "dataplane/memcached/memcached_session.h"

/* Judges a command of a client that is not known yet; 'command' becomes the answer, unless it is allowed. In text a 'set' of any key with
 * "name password" for its value logs in, and all else but quit is refused. In binary all but SASL and version is refused, and ends the connection.
 */
void memcached_log_in(struct memcached_session *session, const struct front_users *users,
		      struct memcached_command *command);

/* Carries out a MEMCACHED_SASL, which becomes its answer. The one mechanism is PLAIN. 'users' NULL: nobody has to log in, and clients are told so. */
void memcached_sasl(struct memcached_session *session, const struct front_users *users,
		    struct memcached_command *command);

#endif
