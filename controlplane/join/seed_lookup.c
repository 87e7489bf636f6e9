/* SPDX-License-Identifier: BSD-3-Clause */
/* getaddrinfo() in a thread for each round. */
#include "controlplane/join/seed_lookup.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/join/seeds.h"
#include "controlplane/util/timed_job.h"

/* The addresses of IPv4 come first, so there has to be room for those of all members. */
#define ADDRESSES_OF_NAME_MAX (NODE_COUNT_MAX + OPTION_ENDPOINT_COUNT_MAX)

/* A round looks all names up once. */
struct round {
	struct timed_job job;
	struct option_endpoints join;
	int family;                         /* of the node's own bus address */
	char failed[OPTION_HOST_SIZE + 64]; /* a name that is not known, and why; "" = none */
};

struct seed_lookup {
	const struct options *options;
	struct cluster *cluster;
	const struct log *log;
	struct event *timer;
	struct round *round; /* NULL = none is under way */
	struct option_endpoints told;
	bool has_failed; /* the last round did not resolve all names */
};

static void add_address(struct option_endpoints *join, struct node_address address)
{
	for (uint32_t i = 0; i < join->count; i++) {
		if (node_address_equals(&join->items[i], &address))
			return;
	}
	if (join->count == OPTION_ENDPOINT_COUNT_MAX)
		return;
	join->items[join->count++] = address;
	join->resolved_count++;
}

/* A node with addresses of both families must not count twice. Those of the other family count only if there are no others, so that
 * their node can say why it refuses.
 */
static void look_up(struct round *round, const struct option_host *host)
{
	struct node_address found[ADDRESSES_OF_NAME_MAX];
	const int count = node_address_look_up(host->name, found, ADDRESSES_OF_NAME_MAX);
	bool has_own = false;

	round->join.resolved_host_count += count > 0;
	if (count < 0)
		snprintf(round->failed, sizeof(round->failed), "%s: %s", host->name,
			 gai_strerror(count));
	for (int i = 0; i < count; i++)
		has_own |= node_address_family(&found[i]) == round->family;
	for (int i = 0; i < count; i++) {
		if (!has_own || node_address_family(&found[i]) == round->family)
			add_address(&round->join,
				    node_address_of_ip(found[i].ip, (uint16_t)host->port));
	}
}

static void run_round(void *argument)
{
	struct round *round = argument;

	for (uint32_t i = 0; i < round->join.host_count; i++)
		look_up(round, &round->join.hosts[i]);
}

/* NULL when there is no memory, or no thread. */
static struct round *begin_round(const struct options *options)
{
	const struct option_endpoints *join = &options->cluster_join;
	struct round *round = calloc(1, sizeof(*round));

	if (!round)
		return NULL;
	round->join = *join;
	round->family = node_address_family(&options->cluster_advertise);
	round->join.count -= join->resolved_count;
	round->join.resolved_count = round->join.resolved_host_count = 0;
	return timed_job_start(&round->job, run_round, free) ? round : NULL;
}

void seed_lookup_first(struct options *options, const struct log *log)
{
	struct round *round = options->cluster_join.host_count > 0 ? begin_round(options) : NULL;

	if (!round)
		return;
	if (timed_job_wait(&round->job, deadline_after_ms(SEED_LOOKUP_START_MS)))
		options->cluster_join = round->join;
	else
		log_warning(log, "cluster",
			    "could not resolve the names in cluster.join in time: the node starts "
			    "and keeps trying; check the name server");
	timed_job_release(&round->job);
}

/* ---- later rounds ---- */

/* The node's own address is left out, as at the start. */
static uint32_t seeds_of(const struct seed_lookup *lookup, const struct option_endpoints *join,
			 struct node_address *seeds)
{
	const struct node_address *self = &cluster_config_of(lookup->cluster)->self.control;
	uint32_t count = 0;

	for (uint32_t i = 0; i < join->count && count < GOSSIP_SEED_COUNT_MAX; i++) {
		seeds[count] = join->items[i];
		count += !node_address_equals(&seeds[count], self);
	}
	return count;
}

static void finish_round(struct seed_lookup *lookup)
{
	struct node_address seeds[GOSSIP_SEED_COUNT_MAX];
	struct round *round = lookup->round;

	if (!timed_job_wait(&round->job, deadline_after_ms(0)))
		return;
	if (round->failed[0] && !lookup->has_failed)
		log_info(lookup->log, "cluster",
			 "cannot resolve a name in cluster.join: the node keeps trying",
			 "reason=\"%s\"", round->failed);
	lookup->has_failed = round->failed[0] != '\0';
	if (memcmp(&round->join, &lookup->told, sizeof(lookup->told)) != 0) {
		lookup->told = round->join;
		cluster_offer_seeds(lookup->cluster, seeds, seeds_of(lookup, &round->join, seeds),
				    !lookup->has_failed);
	}
	timed_job_release(&round->job);
	lookup->round = NULL;
}

static void on_timer(evutil_socket_t fd, short events, void *context)
{
	struct seed_lookup *lookup = context;

	(void)fd;
	(void)events;
	if (lookup->round)
		finish_round(lookup);
	else if (cluster_needs_seeds(lookup->cluster))
		lookup->round = begin_round(lookup->options);
}

int seed_lookup_start(struct seed_lookup **lookup, const struct options *options,
		      struct event_base *base, struct cluster *cluster, const struct log *log)
{
	const struct timeval half = { SEED_LOOKUP_INTERVAL_MS / 2000, 0 };
	struct seed_lookup *new;

	*lookup = NULL;
	if (options->cluster_join.host_count == 0)
		return 0;
	new = calloc(1, sizeof(*new));
	if (!new)
		return -ENOMEM;
	new->options = options;
	new->cluster = cluster;
	new->log = log;
	new->told = options->cluster_join;
	new->timer = event_new(base, -1, EV_PERSIST, on_timer, new);
	if (!new->timer || event_add(new->timer, &half) != 0) {
		seed_lookup_stop(new);
		return -ENOMEM;
	}
	*lookup = new;
	return 0;
}

void seed_lookup_stop(struct seed_lookup *lookup)
{
	if (!lookup)
		return;
	if (lookup->timer)
		event_free(lookup->timer);
	if (lookup->round)
		timed_job_release(&lookup->round->job);
	free(lookup);
}
