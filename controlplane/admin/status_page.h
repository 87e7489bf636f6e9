/* SPDX-License-Identifier: BSD-3-Clause */
/* The page that shows a cluster to people. The files in page/ are part of the program, and a browser gets them as one document. */
#ifndef CONTROLPLANE_ADMIN_STATUS_PAGE_H
#define CONTROLPLANE_ADMIN_STATUS_PAGE_H

#include "controlplane/admin/http/admin_http.h"

/* The document and its Content-Security-Policy. Neither changes after status_page_create(). */
struct status_page;

/* Returns NULL without memory. */
struct status_page *status_page_create(void);

/* Replies refer to the page's bytes, so destroy the server first. */
void status_page_destroy(struct status_page *page);

/* For admin_http_set_page(), with a struct status_page as the context. The page asks the node for what it shows, by the routes that are
 * there for everybody.
 */
void status_page_reply(void *context, struct admin_reply *reply);

#endif
