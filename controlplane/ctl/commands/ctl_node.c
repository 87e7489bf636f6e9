/* SPDX-License-Identifier: BSD-3-Clause */
/* Commands that look at one node over its admin address. */
#include <string.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/command.h"
#include "controlplane/ctl/views/memory_view.h"
#include "controlplane/ctl/views/node_view.h"
#include "controlplane/ctl/views/request_view.h"

static enum ctl_exit run_status(struct ctl *ctl, int argc, char **argv)
{
	enum ctl_exit code;
	json_t *status;

	if (argc != 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[argc - 1]);
	code = admin_get(ctl, "/v1/status", &status);
	if (code != CTL_OK)
		return code;
	if (ctl->output == CTL_OUTPUT_JSON)
		code = command_print_json(ctl, status);
	else if (node_view_status(status, ctl->out) != 0)
		code = command_fail(ctl, CTL_ERROR, "out of memory");
	json_decref(status);
	return code;
}

static enum ctl_exit run_health(struct ctl *ctl, int argc, char **argv)
{
	const char *path = "/v1/health", *yes = "healthy";
	enum ctl_exit code;
	json_t *answer;

	if (command_take_word(&argc, argv, "--live")) {
		path = "/v1/live";
		yes = "live";
	} else if (command_take_word(&argc, argv, "--ready")) {
		path = "/v1/ready";
		yes = "ready";
	}
	if (argc > 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	code = admin_probe(ctl, path, &answer);
	if (code != CTL_OK)
		return code;
	if (ctl->output == CTL_OUTPUT_JSON)
		code = command_print_json(ctl, answer);
	else
		fprintf(ctl->out, "%s\n", yes);
	json_decref(answer);
	return code;
}

static enum ctl_exit run_counters(struct ctl *ctl, int argc, char **argv)
{
	bool all = argc == 2 && strcmp(argv[1], "--all") == 0;
	enum ctl_exit code;
	json_t *counters;

	if (argc > 1 + all)
		return command_usage(ctl, "unexpected argument '%s'", argv[argc - 1]);
	code = admin_get(ctl, "/v1/counters", &counters);
	if (code != CTL_OK)
		return code;
	if (ctl->output == CTL_OUTPUT_JSON)
		code = command_print_json(ctl, counters);
	else if (node_view_counters(counters, all, ctl->out) != 0)
		code = command_fail(ctl, CTL_ERROR, "out of memory");
	json_decref(counters);
	return code;
}

static enum ctl_exit run_memory(struct ctl *ctl, int argc, char **argv)
{
	bool by_partition = command_take_word(&argc, argv, "--partitions");
	enum ctl_exit code;
	json_t *memory;
	int result;

	if (argc > 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	code = admin_get(ctl, "/v1/memory", &memory);
	if (code != CTL_OK)
		return code;
	if (ctl->output == CTL_OUTPUT_JSON) {
		code = command_print_json(ctl, memory);
	} else {
		request_view_silent(memory, ctl->out);
		result = by_partition ? memory_view_partitions(memory, ctl->out)
				      : memory_view_nodes(memory, ctl->out);
		if (result != 0)
			code = command_fail(ctl, CTL_ERROR, "out of memory");
	}
	json_decref(memory);
	return code;
}

const struct command commands_node[] = {
	{ "status", "", "show a node: workers, memory, UDP sessions, port", NULL, run_status,
	  COMMAND_LOOKS },
	{ "health", "[--live | --ready]", "ask whether a node should get requests",
	  "Exits with 0 for yes, 1 for no, and 3 without an answer. It needs no token. --live asks "
	  "whether the node works at all, also while it loads, waits or stops. --ready asks "
	  "whether it has had its share and its replicas since its start, so that the next node "
	  "may be restarted.\n",
	  run_health, COMMAND_LOOKS },
	{ "counters", "[--all]", "show the counters of a node since its start",
	  "--all also shows counters that are zero.\n", run_counters, COMMAND_LOOKS },
	{ "memory", "[--partitions]", "show what the memory of each node is used for",
	  "DATA is keys and values, OVERHEAD what items take besides, FREE what is left of "
	  "storage.memory. INDEX grows with the\n"
	  "number of items. --partitions shows the items of each partition instead.\n",
	  run_memory, COMMAND_LOOKS },
	{ 0 },
};
