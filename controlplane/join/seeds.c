/* SPDX-License-Identifier: BSD-3-Clause */
/* Takes new seeds, and lets a member that misses others call them. */
#include "controlplane/join/seeds.h"

#include <assert.h>
#include <string.h>

#include "controlplane/bus/bus_close.h"
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/cluster_joining.h"
#include "controlplane/join/join_state.h"
#include "controlplane/membership/gossip_message.h"

/* A member that misses others calls one seed at this interval. */
#define SEED_CALL_MS 1000u
/* A member pauses for this long after it has called all seeds. One that continues the cluster of
 * its files, and cannot serve yet, does not pause.
 */
#define SEED_ROUND_MS 8000u
/* DNS caches may give a name's former address, or none, for this long after a member has moved. */
#define NAME_LAG_MS 60000u

static void reset_watch(struct cluster *cluster)
{
	join_of(cluster)->seed_watch =
		(struct seed_watch){ .instances = membership_instances(cluster_members(cluster)),
				     .since_ms = cluster_now(cluster) };
}

void cluster_offer_seeds(struct cluster *cluster, const struct node_address *seeds,
			 uint32_t seed_count, bool are_all)
{
	struct join *join = join_of(cluster);
	char error[CLUSTER_ERROR_SIZE];

	assert(seed_count <= GOSSIP_SEED_COUNT_MAX);
	join->lacks_seeds = !are_all;
	reset_watch(cluster);
	/* The look-up has found nothing, but the earlier seeds may still be right. */
	if (seed_count == 0 && (!are_all || cluster_config_of(cluster)->expected == 0))
		return;
	if (cluster_is_in(cluster, CLUSTER_WAITING)) {
		cluster_join(cluster, seeds, seed_count, error);
		join->has_operator_seeds = false;
		return;
	}
	memcpy(join->seeds, seeds, seed_count * sizeof(*seeds));
	join->seed_count = seed_count;
	join->learned_count = 0;
	join->seed_at_ms = 0;
	if (cluster_is_in(cluster, CLUSTER_JOINING))
		cluster_ask_seeds(cluster);
}

/* Returns the member at 'address', or NULL. One that has gone for good counts only if no other has taken its address. */
static const struct member *find_member_at(const struct cluster *cluster,
					   const struct node_address *address)
{
	const struct membership *members = cluster_members(cluster);
	const struct member *found = NULL;

	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);

		if (member && node_address_equals(&member->node.control, address) &&
		    (!found || member_may_serve_again(member)))
			found = member;
	}
	return found;
}

/* ---- seeds that are no members ---- */

static bool needs_every_seed(const struct cluster *cluster)
{
	return cluster_config_of(cluster)->expected > 0 && cluster_is_in(cluster, CLUSTER_MEMBER) &&
	       !cluster_saves_votes(cluster) && !cluster_config_of(cluster)->has_snapshots &&
	       !join_of(cluster)->has_operator_seeds;
}

/* Whether nothing shows that the seed at 'index' is a member. A member may have further addresses
 * than the one in its record, so an answer counts too. Seeds that cluster.join lacks do not matter.
 */
static bool is_in_doubt(const struct cluster *cluster, uint32_t index)
{
	const struct join *join = join_of(cluster);
	const struct member *member = find_member_at(cluster, &join->seeds[index]);

	if (index + join->learned_count >= join->seed_count)
		return false;
	return member ? !member_may_serve_again(member)
		      : join->seed_watch.calls[index] != SEED_ANSWERED;
}

static bool may_have_stray_seed(const struct cluster *cluster)
{
	if (!needs_every_seed(cluster))
		return false;
	for (uint32_t i = 0; i < join_of(cluster)->seed_count; i++) {
		if (is_in_doubt(cluster, i))
			return true;
	}
	return join_of(cluster)->lacks_seeds;
}

void cluster_note_seed_call(struct cluster *cluster, const struct node_address *to,
			    const struct bus_close *close)
{
	struct join *join = join_of(cluster);
	const bool is_member =
		!close || (close->kind == BUS_CLOSE_REFUSED && close->refusal == BUS_REFUSED_SELF);

	for (uint32_t i = 0; i < join->seed_count; i++) {
		if (node_address_equals(&join->seeds[i], to))
			join->seed_watch.calls[i] = is_member ? SEED_ANSWERED : SEED_SILENT;
	}
}

bool cluster_find_stray_seed(const struct cluster *cluster, struct node_address *seed)
{
	const struct join *join = join_of(cluster);
	const bool are_current = !cluster_config_of(cluster)->has_seed_names ||
				 cluster_now(cluster) >= join->seed_watch.since_ms + NAME_LAG_MS;

	if (!needs_every_seed(cluster))
		return false;
	for (uint32_t i = 0; i < join->seed_count; i++) {
		*seed = join->seeds[i];
		if (is_in_doubt(cluster, i) &&
		    (find_member_at(cluster, seed) ||
		     (are_current && join->seed_watch.calls[i] == SEED_SILENT)))
			return true;
	}
	*seed = (struct node_address){ 0 };
	return join->lacks_seeds && are_current;
}

/* ---- calling the seeds ---- */

static bool is_missed(const struct member *member)
{
	return member_is_absent(member) && member_may_serve_again(member);
}

bool cluster_needs_seeds(const struct cluster *cluster)
{
	const struct membership *members = cluster_members(cluster);

	if (cluster_phase(cluster) < CLUSTER_MEMBER || join_of(cluster)->is_resumed ||
	    membership_live_count(members) == 1)
		return true;
	for (uint32_t i = 1; i < membership_index_end(members); i++) {
		if (is_missed(membership_at(members, i)))
			return true;
	}
	return may_have_stray_seed(cluster);
}

/* A seed at a known member's address is skipped, because gossip calls it anyway. A node that
 * continues its cluster calls every seed, because the addresses in its files may be outdated.
 */
void cluster_tick_seeds(struct cluster *cluster)
{
	struct join *join = join_of(cluster);
	const struct node_address *seed;

	join->is_resumed &= !cluster_has_had_lease(cluster);
	if (needs_every_seed(cluster) &&
	    join->seed_watch.instances != membership_instances(cluster_members(cluster)))
		reset_watch(cluster);
	if (join->seed_count == 0 || cluster_now(cluster) < join->seed_at_ms ||
	    !cluster_needs_seeds(cluster))
		return;
	seed = &join->seeds[join->seed_next++ % join->seed_count];
	join->seed_at_ms =
		cluster_now(cluster) + (join->is_resumed || join->seed_next % join->seed_count != 0
						? SEED_CALL_MS
						: SEED_ROUND_MS);
	if (join->is_resumed || !find_member_at(cluster, seed))
		cluster_exchange(
			cluster, seed, GOSSIP_SCOPE_ALL,
			(struct cluster_exchange_purpose){ .kind = CLUSTER_EXCHANGE_GOSSIP });
}

void cluster_ask_neighbours(struct cluster *cluster, const struct node_address *neighbours,
			    uint32_t count)
{
	for (uint32_t i = 0; i < count; i += GOSSIP_SEND_COUNT_MAX) {
		uint32_t left = count - i;

		if (!cluster_is_in(cluster, CLUSTER_JOINING) || join_of(cluster)->seed_count > 0)
			return;
		cluster_run(cluster, &(struct gossip_event){
					     .kind = GOSSIP_ASK_FOR_CALLS,
					     .seeds = neighbours + i,
					     .seed_count = left < GOSSIP_SEND_COUNT_MAX
								   ? left
								   : GOSSIP_SEND_COUNT_MAX });
	}
}
