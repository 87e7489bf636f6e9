/* SPDX-License-Identifier: BSD-3-Clause */
/* Uses only the generated decoder, so that godwitctl can link it without the code of gossip. */
#include "controlplane/membership/state_sender.h"

#include <stdio.h>
#include <string.h>

#include "controlplane/membership/cluster.pb-c.h"
#include "controlplane/util/printable.h"
#include "controlplane/util/proto_budget.h"

#define BUDGET_SIZE (64u << 20)

const char *state_sender_name(const uint8_t *bytes, size_t size, char name[NODE_NAME_SIZE])
{
	struct proto_budget budget;
	Godwit__ClusterState *state;

	name[0] = '\0';
	proto_budget_init(&budget, BUDGET_SIZE);
	state = godwit__cluster_state__unpack(&budget.allocator, size, bytes);
	for (size_t i = 0; state && i < state->n_records && !name[0]; i++) {
		Godwit__NodeRecord *record = godwit__node_record__unpack(
			&budget.allocator, state->records[i].len, state->records[i].data);

		if (record && record->id == state->sender)
			snprintf(name, NODE_NAME_SIZE, "%s", record->name);
		godwit__node_record__free_unpacked(record, NULL);
	}
	godwit__cluster_state__free_unpacked(state, NULL);
	return name[0] && printable_is_text(name, strlen(name), "") ? name : NULL;
}

uint64_t state_sender_cluster(const uint8_t *bytes, size_t size)
{
	struct proto_budget budget;
	Godwit__ClusterState *state;
	uint64_t id;

	proto_budget_init(&budget, BUDGET_SIZE);
	state = godwit__cluster_state__unpack(&budget.allocator, size, bytes);
	id = state ? state->cluster : 0;
	godwit__cluster_state__free_unpacked(state, NULL);
	return id;
}
