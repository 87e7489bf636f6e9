/* SPDX-License-Identifier: BSD-3-Clause */
/* Collects the clients of all ports of this node when somebody asks. A node may have millions of
 * sessions, so it reads them in slices, between which the event loop does its other work. All who ask
 * meanwhile share that walk.
 */
#ifndef CONTROLPLANE_ADMIN_CLIENT_SURVEY_H
#define CONTROLPLANE_ADMIN_CLIENT_SURVEY_H

#include "controlplane/admin/http/admin_http.h"
#include "controlplane/util/file_watch.h"
#include "controlplane/util/world.h"
#include "dataplane/inspect/inspect_clients.h"

struct front_node;

/* A survey tells at most so many clients apart. It has their rows only while it runs. */
constexpr uint32_t CLIENT_SURVEY_ROWS = 4096;

/* Holds what a node has found out about its clients. */
struct client_findings {
	/* These rows are all in use, and in any order. */
	struct census_client *clients;
	uint32_t count;
	/* A client that has been idle for longer may have lost its session. */
	uint64_t history_ms;
	/* This is NULL if the node has no users. */
	const struct users *users;
	/* All ports have known these users since before the node began to look. */
	bool is_settled;
	/* The node's file may have other users than these. */
	bool has_unread_users;
};

/* All of these outlive the survey. */
struct client_survey_options {
	struct event_base *base;
	const struct world *world;
	struct dataplane *dataplane;
	/* The control thread reads sessions as this reader. */
	struct reader *reader;
	/* This is NULL if no Redis or memcached port is open. */
	const struct front_node *front;
	/* This points to the HTTP server, or to NULL while there is none. */
	struct admin_http *const *http;
	/* The survey asks this watch about the file of the users, and then calls the function. */
	struct file_watch *files;
	bool (*has_unread_users)(const void *context);
	const void *context;
};

/* Thread safety: only the control thread uses it. */
struct client_survey;

/* Returns NULL without memory. */
struct client_survey *client_survey_create(const struct client_survey_options *options);
/* Tells all who wait that there are no findings. Accepts NULL. */
void client_survey_destroy(struct client_survey *survey);

/* Ends the period whose rates the next findings have. Call it once a second. Accepts NULL. */
void client_survey_end_period(struct client_survey *survey);

/* 'findings' are borrowed, and the callee may reorder their rows. They are NULL if the node lacks
 * memory or is stopping.
 */
typedef void client_survey_done_fn(void *context, const struct client_findings *findings);

/* Calls 'done' exactly once, perhaps before it returns. Accepts NULL for a survey that has ended. */
void client_survey_ask(struct client_survey *survey, client_survey_done_fn *done, void *context);

#endif
