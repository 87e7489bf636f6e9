/* SPDX-License-Identifier: BSD-3-Clause */
/* Which user sends an HTTP request, and whether that user may. */
#ifndef CONTROLPLANE_ADMIN_ADMIN_ACCESS_H
#define CONTROLPLANE_ADMIN_ADMIN_ACCESS_H

#include "controlplane/admin/http/admin_http.h"
#include "dataplane/access/access_users.h"

/* Returns what follows 'scheme', in any case, in an Authorization header. Returns NULL if the header
 * is NULL or has another scheme.
 */
const char *admin_access_credentials(const char *authorization, const char *scheme);

/* Finds the user by "Bearer SECRET" or by Basic authentication; without that header, by the client's certificate. NULL: there is none.
 * Lines with the proof 'none', and passwords of tcp.password_file, do not count for HTTP.
 */
const struct user *admin_access_user(const struct users *users, const struct admin_call *call);

/* A route that is not known here needs 'read' for all keys if it is a GET, and 'admin' otherwise. So a new route is never open by mistake. */
bool admin_access_allows(const struct user *user, const struct admin_call *call);

#endif
