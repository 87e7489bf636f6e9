/* SPDX-License-Identifier: BSD-3-Clause */
/* getaddrinfo() in a thread for each round. */
#include "controlplane/join/seed_lookup.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/config/options_machine.h"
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
	/* The round also looks for this host's entry, which is then in 'own'. */
	bool seeks_own_entry;
	struct own_entry own;
};

struct seed_lookup {
	struct seed_lookup_options given;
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
static void look_up(struct round *round, const struct option_host *host, struct name_answer *answer)
{
	struct node_address found[ADDRESSES_OF_NAME_MAX];
	const int count = node_address_look_up(host->name, found, ADDRESSES_OF_NAME_MAX);
	bool has_own = false;

	answer->count = MIN(count, (int)OPTION_ENDPOINT_COUNT_MAX);
	memcpy(answer->addresses, found, (size_t)MAX(answer->count, 0) * sizeof(*found));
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
	struct name_answer answers[OPTION_ENDPOINT_COUNT_MAX];

	for (uint32_t i = 0; i < round->join.host_count; i++)
		look_up(round, &round->join.hosts[i], &answers[i]);
	if (round->seeks_own_entry)
		round->own = options_find_own_entry(&round->join, answers);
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
	round->seeks_own_entry = options->seeks_own_entry;
	round->join.count -= join->resolved_count;
	round->join.resolved_count = round->join.resolved_host_count = 0;
	return timed_job_start(&round->job, run_round, free) ? round : NULL;
}

/* Takes over what the round has found about this host. Returns none, or the right data.address if
 * the node has another.
 */
static struct node_address take_own_entry(struct options *options, const struct round *round,
					  const struct log *log)
{
	const struct own_entry *own = &round->own;
	char host[NODE_ADDRESS_TEXT_SIZE];
	bool is_wrong;

	if (!round->seeks_own_entry)
		return NODE_ADDRESS_NONE;
	is_wrong = options_take_own_entry(options, own);
	if (!options->seeks_own_entry)
		log_info(log, "cluster", "cluster.join now tells what it can about this host",
			 "name=%s address=%s", own->name[0] ? own->name : "none",
			 node_address_is_none(&own->address.host)
				 ? "none"
				 : node_address_format_host(&own->address.host, host));
	return is_wrong ? own->address.host : NODE_ADDRESS_NONE;
}

struct node_address seed_lookup_first(struct options *options, const struct log *log)
{
	struct round *round = options->cluster_join.host_count > 0 ? begin_round(options) : NULL;
	struct node_address address = NODE_ADDRESS_NONE;

	if (!round)
		return address;
	if (timed_job_wait(&round->job, deadline_after_ms(SEED_LOOKUP_START_MS))) {
		options->cluster_join = round->join;
		address = take_own_entry(options, round, log);
	} else {
		log_warning(log, "cluster",
			    "could not resolve the names in cluster.join in time: the node starts "
			    "and keeps trying; check the name server");
	}
	timed_job_release(&round->job);
	return address;
}

/* ---- later rounds ---- */

/* The node's own address is left out, as at the start. */
static uint32_t seeds_of(const struct seed_lookup *lookup, const struct option_endpoints *join,
			 struct node_address *seeds)
{
	const struct node_address *self = &cluster_config_of(lookup->given.cluster)->self.control;
	uint32_t count = 0;

	for (uint32_t i = 0; i < join->count && count < GOSSIP_SEED_COUNT_MAX; i++) {
		seeds[count] = join->items[i];
		count += !node_address_equals(&seeds[count], self);
	}
	return count;
}

/* Announces this host's name if the round has found it. Returns false if the node starts anew with
 * another address. One that has served does not, because it may hold the only copy of some items.
 */
static bool follow_own_entry(const struct seed_lookup *lookup)
{
	const struct seed_lookup_options *given = &lookup->given;
	const struct node_address address =
		take_own_entry(given->options, lookup->round, given->log);
	char host[NODE_ADDRESS_TEXT_SIZE];

	if (lookup->round->own.name[0])
		cluster_announce_endpoints(given->cluster, given->options->resp_cluster_endpoints);
	if (node_address_is_none(&address))
		return true;
	if (cluster_phase(given->cluster) < CLUSTER_MEMBER ||
	    !cluster_has_had_lease(given->cluster)) {
		given->start_anew(given->context, address);
		return false;
	}
	log_warning(given->log, "cluster",
		    "this node serves at another data.address than its entry of cluster.join has, "
		    "because DNS did not answer at its start: restart it to use that address",
		    "address=%s", node_address_format_host(&address, host));
	return true;
}

static void finish_round(struct seed_lookup *lookup)
{
	struct node_address seeds[GOSSIP_SEED_COUNT_MAX];
	struct round *round = lookup->round;

	if (!timed_job_wait(&round->job, deadline_after_ms(0)))
		return;
	if (round->failed[0] && !lookup->has_failed)
		log_info(lookup->given.log, "cluster",
			 "cannot resolve a name in cluster.join: the node keeps trying",
			 "reason=\"%s\"", round->failed);
	lookup->has_failed = round->failed[0] != '\0';
	if (follow_own_entry(lookup) &&
	    memcmp(&round->join, &lookup->told, sizeof(lookup->told)) != 0) {
		lookup->told = round->join;
		cluster_offer_seeds(lookup->given.cluster, seeds,
				    seeds_of(lookup, &round->join, seeds), !lookup->has_failed);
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
	else if (cluster_needs_seeds(lookup->given.cluster) ||
		 lookup->given.options->seeks_own_entry)
		lookup->round = begin_round(lookup->given.options);
}

int seed_lookup_start(struct seed_lookup **lookup, const struct seed_lookup_options *given)
{
	const struct timeval half = { SEED_LOOKUP_INTERVAL_MS / 2000, 0 };
	struct seed_lookup *new;

	*lookup = NULL;
	if (given->options->cluster_join.host_count == 0)
		return 0;
	new = calloc(1, sizeof(*new));
	if (!new)
		return -ENOMEM;
	new->given = *given;
	new->told = given->options->cluster_join;
	new->timer = event_new(given->base, -1, EV_PERSIST, on_timer, new);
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
