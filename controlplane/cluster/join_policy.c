/* SPDX-License-Identifier: BSD-3-Clause */
/* The judgement on refusals and silence. */
#include "controlplane/cluster/join_policy.h"

#include <stdio.h>
#include <string.h>

uint32_t join_policy_alone_ms(uint32_t probe_ms)
{
	uint32_t look_ms = JOIN_FOUND_ALONE_PROBES * probe_ms;

	if (look_ms < JOIN_FOUND_ALONE_MS_MIN)
		return JOIN_FOUND_ALONE_MS_MIN;
	return look_ms < JOIN_FOUND_ALONE_MS_MAX ? look_ms : JOIN_FOUND_ALONE_MS_MAX;
}

void join_policy_init(struct join_policy *policy, uint64_t self_id, bool may_found,
		      uint32_t look_ms, uint64_t now_ms)
{
	memset(policy, 0, sizeof(*policy));
	policy->self_id = self_id;
	policy->may_found = may_found;
	policy->found_at_ms = now_ms + look_ms;
}

enum join_verdict join_policy_tick(struct join_policy *policy, uint64_t now_ms)
{
	return policy->may_found && now_ms >= policy->found_at_ms ? JOIN_FOUND : JOIN_GO_ON;
}

/* A cluster that is remembered goes before a new one. Of two that may found one, the one with the smaller id does. */
void join_policy_meet(struct join_policy *policy, uint64_t now_ms, const struct bus_peer *peer)
{
	if (!policy->remembers &&
	    (peer->remembered != 0 || (peer->may_found && peer->id < policy->self_id)))
		policy->found_at_ms = now_ms + JOIN_DEFER_MS;
}

static enum join_verdict name_taken(struct join_policy *policy, uint64_t now_ms)
{
	policy->found_at_ms = now_ms + JOIN_DEFER_MS; /* there is a cluster */
	if (policy->name_taken_since_ms == 0)
		policy->name_taken_since_ms = now_ms;
	return now_ms - policy->name_taken_since_ms >= JOIN_NAME_TAKEN_MS ? JOIN_GIVE_UP
									  : JOIN_GO_ON;
}

static enum join_verdict judge_refusal(struct join_policy *policy, uint64_t now_ms,
				       const struct bus_close *close)
{
	switch (close->refusal) {
	case BUS_REFUSED_NOT_MEMBER:
		join_policy_meet(policy, now_ms, &close->peer);
		return join_policy_tick(policy, now_ms);
	case BUS_REFUSED_NAME:
	case BUS_REFUSED_DATA:
		return name_taken(policy, now_ms);
	case BUS_REFUSED_UNTRUSTED:
	case BUS_REFUSED_SERVICE:
	case BUS_REFUSED_CLUSTER:
	case BUS_REFUSED_PARTITIONS:
		return JOIN_GIVE_UP;
	default:
		return JOIN_GO_ON;
	}
}

enum join_verdict join_policy_failed(struct join_policy *policy, uint64_t now_ms,
				     const struct node_address *seed, const struct bus_close *close)
{
	char address[NODE_ADDRESS_TEXT_SIZE], text[BUS_CLOSE_TEXT_SIZE];

	snprintf(policy->reason, sizeof(policy->reason), "%s %s",
		 node_address_format(seed, address), bus_close_text(close, text));
	if (close->kind == BUS_CLOSE_REFUSED)
		return judge_refusal(policy, now_ms, close);
	if (close->kind == BUS_CLOSE_TOO_OLD)
		return JOIN_GIVE_UP;
	/* Garbage may come from anything that listens there; a wrong key or cluster says which. */
	if (close->kind == BUS_CLOSE_UNTRUSTED && close->result != BUS_TRUNCATED)
		return JOIN_GIVE_UP;
	return join_policy_tick(policy, now_ms);
}
