/* SPDX-License-Identifier: BSD-3-Clause */
/* A second of load, a look at what the nodes have measured, and so on. */
#include "controlplane/ctl/playground/playground_skew.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/global_options.h"
#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/playground/playground_node.h"
#include "controlplane/util/printable.h"
#include "controlplane/ctl/playground/skewed_load.h"

#define RUN_S_MAX 120u
/* The load is level when no node has more than this times the mean, for so many seconds in a row. */
#define LEVEL_RATIO 1.25
#define LEVEL_S 5u
#define FIRST_LOOK_S 2u /* before that, not every node has measured a second of this load */
#define STATE_SIZE 256u

static const json_t *find_node(const json_t *nodes, char name)
{
	const json_t *node;
	size_t i;

	json_array_foreach(nodes, i, node)
	{
		if (json_text_at(node, "name")[0] == name)
			return node;
	}
	return NULL;
}

/* Prints one line about the reply of GET /v1/load, which may be NULL. Whether the load is level. */
static bool print_shares(const json_t *reply, uint32_t second, FILE *out)
{
	const json_t *nodes = json_value_at(reply, "nodes"), *node;
	bool is_level = true;
	double sum = 0;
	size_t i;

	json_array_foreach(nodes, i, node)
	{
		sum += json_number_at(node, "load");
	}
	fprintf(out, "%3us", second);
	if (sum <= 0) {
		fputs("  the load is not known\n", out);
		return false;
	}
	for (uint32_t number = 0; number < PLAYGROUND_NODE_COUNT_MAX; number++) {
		double share;

		node = find_node(nodes, playground_node_name(number));
		if (!node)
			continue;
		share = json_number_at(node, "load") / sum;
		fprintf(out, "  %c %2.0f%%", playground_node_name(number), 100 * share);
		is_level &= share * (double)json_array_size(nodes) <= LEVEL_RATIO;
	}
	fputc('\n', out);
	return is_level;
}

/* 'state' is what the planner said last; it is printed when it changes. */
static bool look(struct ctl *ctl, uint32_t second, char state[STATE_SIZE])
{
	json_t *reply = NULL;
	bool is_level;

	if (admin_get_quietly(ctl, "/v1/load", &reply) == CTL_UNREACHABLE)
		global_options_follow_playground(ctl);
	if (reply && strcmp(state, json_text_at(reply, "state")) != 0) {
		snprintf(state, STATE_SIZE, "%s", json_text_at(reply, "state"));
		printable_line(ctl->out, "%s:", state);
	}
	is_level = print_shares(reply, second, ctl->out);
	fflush(ctl->out);
	json_decref(reply);
	return is_level;
}

static enum ctl_exit send_until_level(struct skewed_load *load, struct transfer *transfer)
{
	struct ctl *ctl = transfer->ctl;
	char state[STATE_SIZE] = "";
	uint32_t level_s = 0;

	for (uint32_t second = 1; second <= RUN_S_MAX && level_s < LEVEL_S; second++) {
		enum ctl_exit code = skewed_load_send(load, transfer);

		if (code != CTL_OK)
			return code;
		if (command_is_interrupted())
			break;
		if (second >= FIRST_LOOK_S)
			level_s = look(ctl, second, state) ? level_s + 1 : 0;
	}
	fprintf(ctl->out, "\n%s%" PRIu64 " operations, and every value was right.\n",
		level_s == LEVEL_S ? "The load is level. " : "", load->operation_count);
	fflush(ctl->out);
	if (level_s == LEVEL_S || command_is_interrupted())
		return CTL_OK;
	return command_fail(ctl, CTL_NO, "the load is not level after %u s", RUN_S_MAX);
}

static enum ctl_exit run(struct ctl *ctl, struct skewed_load *load, const json_t *partitions,
			 const char *node)
{
	struct transfer *transfer;
	bool has_slots = false;
	enum ctl_exit code = skewed_load_ask_slots(ctl, &has_slots);

	if (code != CTL_OK)
		return code;
	if (!node)
		node = json_text_at(json_array_get(partitions, 0), "owner");
	if (!skewed_load_init(load, partitions, has_slots, node))
		return command_fail(
			ctl, CTL_NO,
			"node %s must own some partitions, but not all: godwitctl nodes "
			"lists the nodes, godwitctl playground add starts another",
			node);
	transfer = transfer_open(ctl, &code);
	if (!transfer)
		return code;
	printable_line(ctl->out, "Sending %u operations a second, %u%% to partitions of node %s.",
		       SKEWED_LOAD_KEY_COUNT, SKEWED_LOAD_HOT_PERCENT, node);
	fprintf(ctl->out, "Watch them spread at %s://%s/. Ctrl-C ends the load.\n\n",
		admin_is_secure(ctl) ? "https" : "http", ctl->admin);
	code = send_until_level(load, transfer);
	transfer_close(transfer);
	return code;
}

enum ctl_exit playground_skew(struct ctl *ctl, const char *node)
{
	struct skewed_load *load = malloc(sizeof(*load));
	json_t *map = NULL;
	enum ctl_exit code;

	if (!load)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	code = admin_get(ctl, "/v1/partitions", &map);
	if (code == CTL_OK)
		code = run(ctl, load, json_value_at(map, "partitions"), node);
	json_decref(map);
	free(load);
	return code;
}
