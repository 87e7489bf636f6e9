/* SPDX-License-Identifier: BSD-3-Clause */
/* The keys of a cluster, page by page from its admin address. */
#ifndef CONTROLPLANE_CTL_KEY_LISTING_H
#define CONTROLPLANE_CTL_KEY_LISTING_H

#include "controlplane/ctl/bulk/owner_pages.h"

#define KEY_LISTING_DETAILS                                                                        \
	"The list is made while the cluster serves. Keys that are written or deleted meanwhile "   \
	"may be in it or not.\nA key may come twice if its partition moves to another node "       \
	"meanwhile.\n"

enum key_listing_form {
	KEY_LISTING_KEYS,
	KEY_LISTING_COUNT,
	KEY_LISTING_PACKED,
};

struct key_listing {
	json_t *page;       /* the present one */
	uint32_t partition; /* that it is about, or that could not be listed */

	struct admin_retry *retry; /* NULL = the first failure ends the list */
	/* The caller may set this for a list of all keys. Pages then have values where possible. */
	struct owner_pages *owners;
	struct ctl *ctl;
	enum key_listing_form form;
	char *prefix;   /* as it is in an address */
	char after[64]; /* where the next page begins; "" = at the first key */
	bool is_over;
	uint32_t waited_ms; /* for this page */
};

/* The arguments are a prefix or nothing. Close it whatever the outcome is. */
enum ctl_exit key_listing_open(struct key_listing *listing, struct ctl *ctl, int argc, char **argv,
			       enum key_listing_form form);
/* Explains an empty result of these arguments to somebody who has given a pattern, as Redis takes. */
void key_listing_explain_empty(struct ctl *ctl, int argc, char **argv);
/* Opens a listing of all keys, packed, and through failovers. */
enum ctl_exit key_listing_open_all(struct key_listing *listing, struct admin_retry *retry);
void key_listing_close(struct key_listing *listing);

/* Leaves out the partitions before this one. */
void key_listing_start_at(struct key_listing *listing, uint32_t partition);

/* Gets the next page; false at the end, or after a failure, which 'code' tells. */
bool key_listing_next(struct key_listing *listing, enum ctl_exit *code);

#endif
