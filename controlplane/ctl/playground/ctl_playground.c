/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitctl playground, and the commands that change a playground that runs. */
#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/data_client.h"
#include "controlplane/ctl/playground/playground.h"
#include "controlplane/ctl/playground/playground_move.h"
#include "controlplane/ctl/playground/playground_skew.h"
#include "controlplane/util/printable.h"

#define NODE_COUNT_DEFAULT 3u
#define COPIES_DEFAULT 2u
#define COPIES_MAX 3u
#define ROUND_COUNT_DEFAULT 4u
#define ROUND_COUNT_MAX 9u
#define WAIT_S_MAX (2 * PLAYGROUND_START_S_MAX) /* a stop hands over for 60 s at most */

/* One digit from 1 to 'max'. */
static bool read_count(const char *text, uint32_t max, uint32_t *count)
{
	*count = (uint32_t)(text[0] - '0');
	return *count >= 1 && *count <= max && text[1] == '\0';
}

static enum ctl_exit take_settings(struct ctl *ctl, int *argc, char **argv,
				   struct playground_plan *plan)
{
	const char *setting;

	while ((setting = command_take_option(argc, argv, "--set"))) {
		if (strncmp(setting, "resp.cluster_", strlen("resp.cluster_")) == 0)
			return command_usage(ctl, "--set %s: use --slots instead", setting);
		if (playground_node_is_fixed(setting))
			return command_usage(
				ctl, "--set %s: the playground sets this option itself", setting);
		if (plan->setting_count == PLAYGROUND_SETTING_COUNT_MAX)
			return command_usage(ctl, "expected --set at most %u times",
					     PLAYGROUND_SETTING_COUNT_MAX);
		plan->settings[plan->setting_count++] = setting;
	}
	return CTL_OK;
}

static enum ctl_exit run_playground(struct ctl *ctl, int argc, char **argv)
{
	struct playground_plan plan = { .node_count = NODE_COUNT_DEFAULT };
	const char *nodes = command_take_option(&argc, argv, "--nodes");
	const char *copies = command_take_option(&argc, argv, "--copies");

	plan.is_secure = command_take_word(&argc, argv, "--secure");
	plan.has_cluster_port = command_take_word(&argc, argv, "--slots");
	if (take_settings(ctl, &argc, argv, &plan) != CTL_OK)
		return CTL_USAGE;
	if (argc > 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	if (nodes && !read_count(nodes, PLAYGROUND_NODE_COUNT_MAX, &plan.node_count))
		return command_usage(ctl, "--nodes %s: expected 1 to %u", nodes,
				     PLAYGROUND_NODE_COUNT_MAX);
	plan.copies = plan.node_count < COPIES_DEFAULT ? plan.node_count : COPIES_DEFAULT;
	if (copies && !read_count(copies, COPIES_MAX, &plan.copies))
		return command_usage(ctl, "--copies %s: expected 1, 2 or 3", copies);
	if (plan.copies > plan.node_count)
		return command_usage(ctl, "each copy needs a node: use --nodes %u", plan.copies);
	return playground_run(ctl, &plan);
}

/* Sends 'request' to the playground that the admin address belongs to. The text of 'answer' begins at its second byte. */
static enum ctl_exit send_request(struct ctl *ctl, const char *request,
				  char answer[CLIENT_PLAYGROUND_MESSAGE_SIZE])
{
	char host[64];
	int result = -ECONNREFUSED;
	uint16_t port = 0;
	uint32_t number;

	if (admin_address_parse(ctl->admin, host, sizeof(host), &port) == 0 &&
	    playground_site_number_of(host, &number))
		result = client_playground_ask(number, request, WAIT_S_MAX, answer);
	if (result == -ETIMEDOUT)
		return command_fail(ctl, CTL_UNKNOWN,
				    "the playground did not answer: look at its terminal");
	if (result != 0)
		return command_fail(
			ctl, CTL_UNREACHABLE,
			"no playground of yours has the address %s: start one with "
			"godwitctl playground, or set GODWIT_ADMIN as yours has told you",
			ctl->admin);
	if (answer[0] != '0')
		return command_fail(ctl, answer[0] == '1' ? CTL_NO : CTL_ERROR, "%s", answer + 1);
	return CTL_OK;
}

/* argv[0] is "add", "stop" or "kill". */
static enum ctl_exit run_change(struct ctl *ctl, int argc, char **argv)
{
	enum ctl_exit code = command_end_options(ctl, &argc, argv);
	const char *name = argc > 1 ? argv[1] : "";
	bool is_name = strlen(name) == 1 && (uint32_t)(name[0] - 'a') < PLAYGROUND_NODE_COUNT_MAX;
	char text[32], answer[CLIENT_PLAYGROUND_MESSAGE_SIZE];

	if (code != CTL_OK)
		return code;
	if (argc > 2 || !(is_name || (argc == 1 && strcmp(argv[0], "add") == 0)))
		return command_usage(ctl, "expected the name of a node, a to %c",
				     playground_node_name(PLAYGROUND_NODE_COUNT_MAX - 1));
	snprintf(text, sizeof(text), "%s %s", argv[0], name);
	code = send_request(ctl, text, answer);
	if (code == CTL_OK)
		printable_line(ctl->out, "%s", answer + 1);
	return code;
}

/* Gives 'ctl' the addresses that the playground itself tells, so that a load never goes to another cluster. They are kept in 'answer'. */
static enum ctl_exit aim_at_playground(struct ctl *ctl, char answer[CLIENT_PLAYGROUND_MESSAGE_SIZE])
{
	enum ctl_exit code = send_request(ctl, "where", answer);
	char *addresses = answer + 1;

	if (code != CTL_OK)
		return code;
	ctl->server = strsep(&addresses, " ");
	ctl->server_origin = ctl->admin_origin;
	ctl->admin = addresses ? addresses : ctl->admin;
	return CTL_OK;
}

static enum ctl_exit run_skew(struct ctl *ctl, int argc, char **argv)
{
	char answer[CLIENT_PLAYGROUND_MESSAGE_SIZE];
	struct ctl there = *ctl;
	enum ctl_exit code;

	if (command_end_options(ctl, &argc, argv) != CTL_OK)
		return CTL_USAGE;
	if (argc > 2)
		return command_usage(ctl, "expected at most the name of a node");
	code = aim_at_playground(&there, answer);
	if (code == CTL_OK)
		code = playground_skew(&there, argc == 2 ? argv[1] : NULL);
	data_client_forget_login(&there);
	return code;
}

static enum ctl_exit run_move(struct ctl *ctl, int argc, char **argv)
{
	const char *rounds = command_take_option(&argc, argv, "--rounds");
	char answer[CLIENT_PLAYGROUND_MESSAGE_SIZE];
	uint32_t round_count = ROUND_COUNT_DEFAULT;
	struct ctl there = *ctl;
	enum ctl_exit code;

	if (argc > 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	if (rounds && !read_count(rounds, ROUND_COUNT_MAX, &round_count))
		return command_usage(ctl, "--rounds %s: expected 1 to %u", rounds, ROUND_COUNT_MAX);
	code = aim_at_playground(&there, answer);
	if (code == CTL_OK)
		code = playground_move(&there, round_count);
	data_client_forget_login(&there);
	return code;
}

const struct command commands_playground[] = {
	{ "playground", "[--nodes N] [--copies N] [--secure] [--slots] [--set KEY=VALUE]...",
	  "run a cluster on this host until Ctrl-C",
	  "Starts 3 nodes (1 to 9) that keep 2 copies (1 to 3) of each key. It needs no\n"
	  "root, and only programs of this host reach it. It prints its addresses and\n"
	  "commands to try. --set gives every node an option of godwitd.\n"
	  "With --secure, all its ports use authentication and encryption.\n"
	  "With --slots, it places keys by slots, and serves Redis cluster clients too.\n"
	  "Nothing is kept when it ends.\n",
	  run_playground, COMMAND_CHANGES },
	{ "playground add", "[NODE]", "start a new node, or one that has ended",
	  "The command waits until the node is a member.\n", run_change, COMMAND_CHANGES },
	{ "playground stop", "NODE", "let a node hand over its partitions and end",
	  "Sends SIGTERM, and waits until the node has ended.\n", run_change, COMMAND_CHANGES },
	{ "playground kill", "NODE", "end a node at once, as a crash does", "Sends SIGKILL.\n",
	  run_change, COMMAND_CHANGES },
	{ "playground skew", "[NODE]", "make one node busy, and watch the load spread",
	  "Sends 5,000 operations a second, 70 % of them to the partitions that NODE owns at the "
	  "start, and verifies each value that it reads. Without NODE it takes the owner of "
	  "partition 0. Each second it prints the nodes' shares of the load.\n"
	  "It ends when the load is level, on Ctrl-C, or with exit code 1 after 2 minutes. Its "
	  "keys begin with skew: and expire after 10 minutes.\n",
	  run_skew, COMMAND_CHANGES },
	{ "playground move", "[--rounds N]",
	  "migrate partitions slowly, to watch on the status page",
	  "In each of 4 rounds (1 to 9), every node fills one of its partitions with 2 MiB and "
	  "moves it to a node that has no replica of it, which takes about 8 seconds. Meanwhile "
	  "the command sends 5,000 operations a second, and verifies each value that it reads.\n"
	  "It limits migrations to 256 KiB a second. The nodes lift that limit by themselves "
	  "within 4 seconds after the command has ended, even if it was killed. Its keys begin "
	  "with move: or skew: and expire within 10 minutes.\n",
	  run_move, COMMAND_CHANGES },
	{ 0 },
};
