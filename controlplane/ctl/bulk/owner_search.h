/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the members' admin addresses for a listing that knows only one of them. A failure is silent,
 * because the member that was named can relay every page.
 */
#ifndef CONTROLPLANE_CTL_OWNER_SEARCH_H
#define CONTROLPLANE_CTL_OWNER_SEARCH_H

#include "controlplane/ctl/bulk/owner_pages.h"

struct owner_search {
	/* This is the result, which the other fields serve. */
	struct owner_pages pages;
	struct admin_retry members;
	/* This copy has a short timeout. */
	struct ctl ctl;
	json_t *nodes;
};

/* Asks ctl->admin, which has answered before. Returns nullptr if no owner can or may be asked. */
struct owner_search *owner_search_create(const struct ctl *ctl);
/* Accepts nullptr. */
void owner_search_destroy(struct owner_search *search);

#endif
