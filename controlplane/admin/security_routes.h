/* SPDX-License-Identifier: BSD-3-Clause */
/* /v1/security: which ports are open or in clear, and which secrets need the operator. /v1/tickets: logins for the data port. */
#ifndef CONTROLPLANE_ADMIN_SECURITY_ROUTES_H
#define CONTROLPLANE_ADMIN_SECURITY_ROUTES_H

#include "controlplane/admin/inspection.h"
#include "controlplane/config/options.h"
#include "dataplane/access/users.h"

/* A certificate that expires within so many days is reported. */
#define SECURITY_EXPIRY_DAYS 30
#define SECURITY_PROBLEMS_MAX 4u

/* How a node is at one moment. All is borrowed. */
struct security_facts {
	const struct options *options;
	const struct users *users; /* NULL = there are none */
	int64_t now_s;
	int64_t expiry_s; /* of its certificate; 0 = it has none */
	const char
		*problems[SECURITY_PROBLEMS_MAX]; /* why files were not taken; NULL or "" = none */
};

/* Returns [{"kind", "text"}]. The kinds are port_open, port_clear, certificate_expires and secret_file_unusable. */
json_t *security_findings(const struct security_facts *facts);

/* The context of both tables. */
struct security_routes {
	struct inspection *inspection;
	void (*read_facts)(const void *context, struct security_facts *facts);
	const void *context;
};

/* For the operator, and for other members. */
extern const struct admin_route security_routes[];
extern const struct admin_route security_relay_routes[];

#endif
