/* SPDX-License-Identifier: BSD-3-Clause */
/* The page that shows a cluster to people; scripts/make-page puts it together from the files in page/. */
#ifndef CONTROLPLANE_ADMIN_STATUS_PAGE_H
#define CONTROLPLANE_ADMIN_STATUS_PAGE_H

#include "controlplane/admin/http/admin_http.h"

/* For admin_http_set_page(). The page asks the node for what it shows, by the routes that are there for everybody. */
void status_page_reply(struct admin_reply *reply);

#endif
