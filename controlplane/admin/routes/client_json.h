/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes the clients of a node as JSON, and merges the lists of several nodes. */
#ifndef CONTROLPLANE_ADMIN_CLIENT_JSON_H
#define CONTROLPLANE_ADMIN_CLIENT_JSON_H

#include <jansson.h>

#include "controlplane/admin/client_survey.h"

/* A list of clients has at most so many rows, unless all are asked for. */
constexpr uint32_t CLIENT_ROWS_DEFAULT = 20;

/* Returns the lists "clients", "with_old_secret" and "silent_with_old_secret" with their full counts,
 * and "history_s", "old_secret_count" and "old_secret_users"; or NULL without memory. The counts are
 * too low if "has_dropped_clients" is true. "clients" has the first 'rows_max' by requests and by
 * memory. The call reorders the findings' rows.
 */
json_t *clients_json(const struct client_findings *findings, uint32_t rows_max);

/* Returns the same for clients_merge_json(), which also needs "is_settled", "has_unread_users" and
 * "users_digest". Only members may see it, because a reader could test guesses of a secret by that
 * digest.
 */
json_t *clients_member_json(const struct client_findings *findings, uint32_t rows_max);

/* Merges the answers of admin_gather(), or returns NULL without memory. "clients" becomes the lists
 * "by_requests" and "by_memory", and each list has at most 'rows_max' rows. "secrets_unchecked" names
 * the nodes that may overlook an old secret, and "gap" in their rows of "nodes" says why.
 */
json_t *clients_merge_json(const json_t *answers, uint32_t rows_max);

#endif
