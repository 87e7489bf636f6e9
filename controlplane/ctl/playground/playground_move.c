/* SPDX-License-Identifier: BSD-3-Clause */
/* A round chooses partitions, fills them, orders their moves, and sends load until they have arrived. */
#include "controlplane/ctl/playground/playground_move.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/playground/playground_site.h"
#include "controlplane/ctl/playground/skewed_load.h"
#include "controlplane/util/printable.h"
#include "dataplane/wire/wire_partition.h"

/* A partition gets 2 MiB, which take 8 s at this rate. */
#define KEY_COUNT 2048u
#define VALUE_SIZE 1024u
#define TTL_MS 180000u
#define RATE "256K"
/* The limit is renewed each second. It ends by itself, so no way of ending this command can leave it behind. */
#define RATE_FOR_MS 3000
#define CALM_LOOK_MS 100u
#define CALM_LOOKS_MAX 300u
#define ROUND_S_MAX 120u
#define IDLE_S_MAX 5u /* in which no move of the round runs, although one has not arrived */

struct move {
	uint32_t partition;
	const char *from;
	const char *to;
};

/* Its texts are borrowed from 'overview'. */
struct round {
	json_t *overview;
	uint32_t node_count;
	const json_t
		*nodes[PLAYGROUND_NODE_COUNT_MAX]; /* those of the overview that have answered */
	uint32_t move_count;
	struct move moves[PLAYGROUND_NODE_COUNT_MAX];
};

struct show {
	struct ctl *ctl;
	struct transfer *transfer;
	uint32_t partition_count;
	bool has_slots;
	uint32_t moved_count;
	struct skewed_load load;
	char keys[KEY_COUNT][24]; /* of the partition that is being filled */
	char value[VALUE_SIZE];
};

/* ---- choosing ---- */

/* A move to a backup copies nothing, so there would be nothing to watch. */
static bool would_copy(const json_t *partition, const struct move *move)
{
	const json_t *backup;
	size_t i;

	json_array_foreach(json_value_at(partition, "backups"), i, backup)
	{
		if (json_is_string(backup) && strcmp(json_string_value(backup), move->to) == 0)
			return false;
	}
	return strcmp(json_text_at(partition, "owner"), move->from) == 0 &&
	       strcmp(json_text_at(partition, "state"), "owned") == 0;
}

/* Each node gives a partition to the node 'step' places after it, so that the shares stay as they are. */
static void choose_with_step(struct round *round, const json_t *partitions, uint32_t step)
{
	round->move_count = 0;
	for (uint32_t i = 0; i < round->node_count; i++) {
		struct move move = {
			.from = json_text_at(round->nodes[i], "name"),
			.to = json_text_at(round->nodes[(i + step) % round->node_count], "name"),
		};

		while (move.partition < json_array_size(partitions) &&
		       !would_copy(json_array_get(partitions, move.partition), &move))
			move.partition++;
		if (move.partition < json_array_size(partitions))
			round->moves[round->move_count++] = move;
	}
}

static void choose(struct round *round, const json_t *partitions)
{
	const json_t *node;
	size_t i;

	json_array_foreach(json_value_at(round->overview, "nodes"), i, node)
	{
		if (json_is_null(json_value_at(node, "error")) &&
		    round->node_count < PLAYGROUND_NODE_COUNT_MAX)
			round->nodes[round->node_count++] = node;
	}
	for (uint32_t step = 1; step < round->node_count; step++) {
		struct round other = *round;

		choose_with_step(&other, partitions, step);
		if (other.move_count > round->move_count)
			*round = other;
	}
}

/* The caller releases round->overview, whatever the outcome is. */
static enum ctl_exit plan(struct show *show, struct round *round)
{
	enum ctl_exit code = admin_get(show->ctl, "/v1/overview", &round->overview);
	json_t *map;

	if (code == CTL_OK)
		code = admin_get(show->ctl, "/v1/partitions", &map);
	if (code != CTL_OK)
		return code;
	show->partition_count = (uint32_t)json_array_size(json_value_at(map, "partitions"));
	choose(round, json_value_at(map, "partitions"));
	json_decref(map);
	if (round->move_count > 0)
		return CTL_OK;
	return command_fail(show->ctl, CTL_NO,
			    "every node has a copy of every partition, so a move would copy "
			    "nothing: godwitctl playground add starts another node");
}

/* ---- filling ---- */

static bool describe(void *context, size_t i, struct godwit_operation *operation,
		     size_t *reply_size)
{
	const struct show *show = context;

	*reply_size = 0;
	operation->opcode = GODWIT_OP_SET;
	operation->key = show->keys[i];
	operation->key_size = strlen(show->keys[i]);
	operation->value = show->value;
	operation->value_size = VALUE_SIZE;
	operation->ttl_ms = TTL_MS;
	return true;
}

static void ignore(void *context, size_t i, const struct godwit_result *result)
{
	(void)context;
	(void)i;
	(void)result;
}

/* A partition always gets the same keys, so filling it again takes no more memory. */
static enum ctl_exit fill(struct show *show, uint32_t partition)
{
	const struct transfer_job job = { KEY_COUNT, show, describe, ignore };
	const char *failed;

	for (uint32_t i = 0, number = 0; i < KEY_COUNT; number++) {
		char *key = show->keys[i];

		snprintf(key, sizeof(show->keys[i]), "move:%u", number);
		i += wire_place_key(key, strlen(key), show->partition_count, show->has_slots) ==
		     partition;
	}
	if (transfer_run(show->transfer, &job) || show->transfer->status == GODWIT_OK)
		return CTL_OK;
	failed = show->keys[show->transfer->failed];
	return transfer_complain(show->transfer, "", (const uint8_t *)failed, strlen(failed));
}

/* ---- moving ---- */

static enum ctl_exit limit_rate(const struct show *show, const struct round *round)
{
	const char *field = admin_is_secure(show->ctl) ? "admin_tls_listen" : "admin_listen";
	enum ctl_exit code = CTL_OK;

	for (uint32_t i = 0; i < round->node_count && code == CTL_OK; i++) {
		struct ctl there = *show->ctl;

		there.admin = json_text_at(round->nodes[i], field);
		code = admin_order(&there, "/v1/migrations/rate",
				   json_pack("{ss si}", "rate", RATE, "for_ms", RATE_FOR_MS));
	}
	return code;
}

static enum ctl_exit begin(struct show *show, const struct round *round)
{
	enum ctl_exit code = CTL_OK;

	for (uint32_t i = 0; i < round->move_count && code == CTL_OK; i++)
		code = fill(show, round->moves[i].partition);
	if (code != CTL_OK || command_is_interrupted())
		return code;
	code = limit_rate(show, round);
	for (uint32_t i = 0; i < round->move_count && code == CTL_OK; i++) {
		const struct move *move = &round->moves[i];

		code = admin_order(
			show->ctl, "/v1/migrations",
			json_pack("{si ss}", "partition", move->partition, "node", move->to));
		if (code == CTL_OK)
			printable_line(show->ctl->out, "partition %u moves from %s to %s",
				       move->partition, move->from, move->to);
	}
	fflush(show->ctl->out);
	return code;
}

/* Takes the moves that have arrived out of 'round'. '*is_moving' tells whether one of the others runs. */
static enum ctl_exit look(struct show *show, struct round *round, bool *is_moving)
{
	json_t *map;
	enum ctl_exit code = admin_get(show->ctl, "/v1/partitions", &map);
	uint32_t left = 0;

	if (code != CTL_OK)
		return code;
	for (uint32_t i = 0; i < round->move_count; i++) {
		const struct move move = round->moves[i];
		const json_t *entry =
			json_array_get(json_value_at(map, "partitions"), move.partition);

		if (strcmp(json_text_at(entry, "owner"), move.to) == 0) {
			show->moved_count++;
			continue;
		}
		*is_moving |= strcmp(json_text_at(entry, "importer"), move.to) == 0;
		round->moves[left++] = move;
	}
	round->move_count = left;
	json_decref(map);
	return CTL_OK;
}

static enum ctl_exit send_until_arrived(struct show *show, struct round *round)
{
	for (uint32_t second = 0, idle_s = 0; second < ROUND_S_MAX && idle_s < IDLE_S_MAX;
	     second++) {
		enum ctl_exit code = skewed_load_send(&show->load, show->transfer);
		bool is_moving = false;

		if (code != CTL_OK || command_is_interrupted())
			return code;
		code = look(show, round, &is_moving);
		if (code != CTL_OK || round->move_count == 0)
			return code;
		code = limit_rate(show, round);
		if (code != CTL_OK)
			return code;
		idle_s = is_moving ? 0 : idle_s + 1;
	}
	return command_fail(show->ctl, CTL_NO,
			    "partition %u has not arrived at %s: godwitctl migrations says why",
			    round->moves[0].partition, round->moves[0].to);
}

/* Nodes refuse moves by hand while they rebalance, as after a join or a skewed load. If that lasts too long, their refusal says so. */
static enum ctl_exit wait_for_other_moves(struct ctl *ctl)
{
	bool is_busy = true;

	for (uint32_t i = 0; is_busy && i < CALM_LOOKS_MAX && !command_is_interrupted(); i++) {
		json_t *list;
		enum ctl_exit code = admin_get(ctl, "/v1/migrations", &list);

		if (code != CTL_OK)
			return code;
		is_busy = json_array_size(json_value_at(list, "jobs")) > 0 ||
			  json_integer_at(list, "rebalance.moves_left") > 0;
		json_decref(list);
		if (is_busy)
			ctl->pause(ctl, CALM_LOOK_MS);
	}
	return CTL_OK;
}

static enum ctl_exit run_round(struct show *show, bool is_first)
{
	struct round round = { 0 };
	struct ctl *ctl = show->ctl;
	enum ctl_exit code = wait_for_other_moves(ctl);

	if (code == CTL_OK)
		code = plan(show, &round);
	if (code == CTL_OK && is_first)
		fprintf(ctl->out, "Watch the moves at %s://%s/. Ctrl-C ends the command.\n\n",
			admin_is_secure(ctl) ? "https" : "http", ctl->admin);
	if (code == CTL_OK)
		code = begin(show, &round);
	if (code == CTL_OK)
		code = send_until_arrived(show, &round);
	json_decref(round.overview);
	return code;
}

static enum ctl_exit run(struct show *show, uint32_t round_count)
{
	enum ctl_exit code = skewed_load_ask_slots(show->ctl, &show->has_slots);

	for (uint32_t i = 0; i < round_count && code == CTL_OK && !command_is_interrupted(); i++)
		code = run_round(show, i == 0);
	if (code == CTL_OK)
		fprintf(show->ctl->out,
			"\n%u partition%s moved during %" PRIu64
			" operations, and every value was right.\n",
			show->moved_count, show->moved_count == 1 ? "" : "s",
			show->load.operation_count);
	fflush(show->ctl->out);
	return code;
}

enum ctl_exit playground_move(struct ctl *ctl, uint32_t round_count)
{
	struct show *show = calloc(1, sizeof(*show));
	enum ctl_exit code;

	if (!show)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	show->ctl = ctl;
	memset(show->value, '.', sizeof(show->value));
	skewed_load_init(&show->load, NULL, false, NULL);
	show->transfer = transfer_open(ctl, &code);
	if (show->transfer) {
		code = run(show, round_count);
		transfer_close(show->transfer);
	}
	free(show);
	return code;
}
