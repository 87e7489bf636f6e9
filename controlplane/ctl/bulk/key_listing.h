/* SPDX-License-Identifier: BSD-3-Clause */
/* The keys of a cluster, in packed pages. They come from their owners where possible. */
#ifndef CONTROLPLANE_CTL_KEY_LISTING_H
#define CONTROLPLANE_CTL_KEY_LISTING_H

#include "controlplane/ctl/bulk/owner_search.h"

#define KEY_LISTING_DETAILS                                                                        \
	"The list is made while the cluster serves. Keys that are written or deleted meanwhile "   \
	"may be in it or not.\nA key may come twice if its partition moves to another node "       \
	"meanwhile.\n"

enum key_listing_form {
	KEY_LISTING_KEYS,
	KEY_LISTING_COUNT,
	/* Pages have the items' values where possible. */
	KEY_LISTING_VALUES,
};

struct key_listing {
	json_t *page;       /* the present one */
	uint32_t partition; /* that it is about, or that could not be listed */
	/* A count has begun anew with the present page, so the earlier pages are void. */
	bool has_restarted;

	/* Without this, only the named addresses are asked again, and only for --timeout. */
	struct admin_retry *retry;
	/* This is NULL until the members' addresses are known. */
	struct owner_pages *owners;
	/* Without 'retry', the first relayed page starts a search for those addresses. */
	struct owner_search *search;
	bool has_searched;
	struct ctl *ctl;
	enum key_listing_form form;
	char *prefix;   /* as it is in an address */
	char after[64]; /* where the next page begins; "" = at the first key */
	bool is_over;
	uint32_t waited_ms; /* for this page */
	bool has_begun;
	/* The first page from an owner has told this. */
	char cluster_id[32];
	/* Failures have taken this time, and the listing has not got beyond this partition since. */
	uint64_t stalled_ms;
	uint32_t stalled_partition;
};

/* The arguments are a prefix or nothing. Close it whatever the outcome is. */
enum ctl_exit key_listing_open(struct key_listing *listing, struct ctl *ctl, int argc, char **argv,
			       enum key_listing_form form);
/* Explains an empty result of these arguments to somebody who has given a pattern, as Redis takes. */
void key_listing_explain_empty(struct ctl *ctl, int argc, char **argv);
/* Opens a listing of all keys that outlasts failovers. It asks the members that 'owners' knows. */
enum ctl_exit key_listing_open_all(struct key_listing *listing, struct owner_pages *owners,
				   enum key_listing_form form);
void key_listing_close(struct key_listing *listing);

/* Leaves out the partitions before this one. */
void key_listing_start_at(struct key_listing *listing, uint32_t partition);

/* Gets the next page; false at the end, or after a failure, which 'code' tells. */
bool key_listing_next(struct key_listing *listing, enum ctl_exit *code);

/* Reports that the present page is damaged. */
enum ctl_exit key_listing_fail_to_read(const struct key_listing *listing);

#endif
