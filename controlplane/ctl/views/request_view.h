/* SPDX-License-Identifier: BSD-3-Clause */
/* What nodes tell of their requests as text. */
#ifndef CONTROLPLANE_CTL_REQUEST_VIEW_H
#define CONTROLPLANE_CTL_REQUEST_VIEW_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

/* Print replies of GET /v1/latency, of its total or of lately; of GET /v1/slow; and of GET /v1/hot, 'count_max' keys of it. 0, or -ENOMEM. */
int request_view_times(const json_t *latency, bool is_total, FILE *out);
int request_view_slow(const json_t *slow, FILE *out);
int request_view_hot(const json_t *hot, size_t count_max, FILE *out);

/* A line for each of "nodes" that did not answer. */
void request_view_silent(const json_t *reply, FILE *out);

/* Prints the list 'order' of a reply of GET /v1/clients. 'is_wide' adds the column SECRET.
 * Returns 0, or -ENOMEM.
 */
int request_view_clients(const json_t *clients, const char *order, bool is_wide, FILE *out);

/* Prints the clients with an old secret from the same reply. Returns 0, or -ENOMEM. */
int request_view_old_secrets(const json_t *clients, FILE *out);

/* Returns the advice for one of the tags of /v1/tags, or NULL without memory. The caller frees it. */
char *request_view_tag_advice(const json_t *tag);

#endif
