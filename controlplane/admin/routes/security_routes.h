/* SPDX-License-Identifier: BSD-3-Clause */
/* /v1/security: which ports are open or in clear, and which secrets need the operator. /v1/tickets: logins for the data port. */
#ifndef CONTROLPLANE_ADMIN_SECURITY_ROUTES_H
#define CONTROLPLANE_ADMIN_SECURITY_ROUTES_H

#include "controlplane/admin/routes/inspection.h"
#include "controlplane/admin/metrics_text.h"
#include "controlplane/config/options.h"
#include "controlplane/util/tls_context.h"
#include "dataplane/access/access_users.h"

/* A certificate that expires within so many days is reported. */
#define SECURITY_EXPIRY_DAYS 30
#define SECURITY_PROBLEMS_MAX 4u

/* How a node is at one moment. All is borrowed. */
struct security_facts {
	const struct options *options;
	const struct users *users; /* NULL = there are none */
	SSL_CTX *tls;              /* NULL = it has no certificate */
	int64_t now_s;
	int64_t expiry_s; /* of its certificate; 0 = it has none */
	int64_t begin_s;
	int64_t authority_expiry_s; /* see tls_context_authority_expiry_s() */
	const char
		*problems[SECURITY_PROBLEMS_MAX]; /* why files were not taken; NULL or "" = none */
};

/* Returns [{"kind", "text"}], with "is_problem": true for those that fail the check. The kinds are port_open, port_clear,
 * certificate_expires, certificate_early and secret_file_unusable.
 */
json_t *security_findings(const struct security_facts *facts);

/* Adds the finding users_differ to each of the reports in 'nodes' whose "users_digest" is not the most frequent one. It removes the digests,
 * by which a reader could test guesses of another user's secret.
 */
void security_compare_users(json_t *nodes);

/* The context of both tables. */
struct security_routes {
	struct inspection *inspection;
	void (*read_facts)(const void *context, struct security_facts *facts);
	const void *context;
};

void security_metrics_write(const struct security_routes *routes, struct metrics_text *text);

/* For the operator, and for other members. */
extern const struct admin_route security_routes[];
extern const struct admin_route security_relay_routes[];

#endif
