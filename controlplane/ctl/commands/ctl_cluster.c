/* SPDX-License-Identifier: BSD-3-Clause */
/* Commands that form, watch and change a cluster over the admin address of one of its nodes. */
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/commands/ctl_check.h"
#include "controlplane/ctl/setup/cluster_key.h"
#include "controlplane/ctl/views/cluster_view.h"
#include "controlplane/ctl/command.h"
#include "controlplane/ctl/text/json_path.h"
#include "controlplane/util/deadline.h"

#define POLL_MS 200
#define JOIN_MS_MAX 30000
/* A busy node may miss a question about its leave, but not so many in a row. */
#define LEAVE_TRIES 3
/* A node that does not hold its reply is asked so often that its last phase is seen. */
#define LEAVE_POLL_MS 40

static enum ctl_exit no_arguments(struct ctl *ctl, int argc, char **argv)
{
	return argc == 1 ? CTL_OK : command_usage(ctl, "unexpected argument '%s'", argv[1]);
}

/* ---- looking ---- */

static enum ctl_exit run_status(struct ctl *ctl, int argc, char **argv)
{
	enum ctl_exit code = no_arguments(ctl, argc, argv);
	json_t *cluster;

	if (code == CTL_OK)
		code = admin_get(ctl, "/v1/cluster", &cluster);
	if (code != CTL_OK)
		return code;
	if (ctl->output == CTL_OUTPUT_JSON) {
		code = command_print_json(ctl, cluster);
	} else {
		cluster_view_status(cluster, ctl->out);
		cluster_view_problems(cluster, ctl->out);
		cluster_view_progress(cluster, ctl->out);
	}
	json_decref(cluster);
	return code;
}

/* What gossip says of a node's load can be a minute old, or more. */
static void take_load(json_t *node, json_t *told)
{
	json_object_update_existing(node, told);
}

static void take_release(json_t *node, json_t *told)
{
	if (json_is_string(json_value_at(told, "error")))
		return;
	json_object_update_new(node, json_pack("{ss sO?}", "release", json_text_at(told, "release"),
					       "port_kind", json_value_at(told, "port_kind")));
}

/* Calls 'take' for each node that the reply of 'path' lists too. Without a reply, nothing changes. */
static void complete_nodes(struct ctl *ctl, const json_t *nodes, const char *path,
			   void (*take)(json_t *node, json_t *told))
{
	json_t *reply = NULL, *node, *told;
	size_t i, k;

	admin_get_quietly(ctl, path, &reply);
	json_array_foreach(json_value_at(nodes, "nodes"), i, node)
	{
		json_array_foreach(json_value_at(reply, "nodes"), k, told)
		{
			if (json_equal(json_value_at(node, "name"), json_value_at(told, "name")))
				take(node, told);
		}
	}
	json_decref(reply);
}

static enum ctl_exit run_nodes(struct ctl *ctl, int argc, char **argv)
{
	enum ctl_exit code = no_arguments(ctl, argc, argv);
	json_t *nodes;

	if (code == CTL_OK)
		code = admin_get(ctl, "/v1/nodes", &nodes);
	if (code != CTL_OK)
		return code;
	complete_nodes(ctl, nodes, "/v1/load", take_load);
	if (ctl->is_wide)
		complete_nodes(ctl, nodes, "/v1/overview", take_release);
	if (ctl->output == CTL_OUTPUT_JSON)
		code = command_print_json(ctl, nodes);
	else if ((ctl->is_wide ? cluster_view_nodes_wide : cluster_view_nodes)(nodes, ctl->out))
		code = command_fail(ctl, CTL_ERROR, "out of memory");
	json_decref(nodes);
	return code;
}

/* Takes the partitions of others out of the list. How many stay. */
static size_t keep_partitions_of(json_t *partitions, const char *owner)
{
	json_t *list = json_object_get(partitions, "partitions");

	for (size_t i = json_array_size(list); i-- > 0;) {
		if (strcmp(json_text_at(json_array_get(list, i), "owner"), owner) != 0)
			json_array_remove(list, i);
	}
	return json_array_size(list);
}

/* A node that owns nothing is in the list of nodes; a name that was mistyped is not. */
static enum ctl_exit check_node(struct ctl *ctl, const char *name)
{
	enum ctl_exit code;
	json_t *nodes, *node;
	bool is_there = false;
	size_t i;

	code = admin_get(ctl, "/v1/nodes", &nodes);
	if (code != CTL_OK)
		return code;
	json_array_foreach(json_value_at(nodes, "nodes"), i, node)
	{
		is_there |= strcmp(json_text_at(node, "name"), name) == 0;
	}
	json_decref(nodes);
	return is_there ? CTL_OK
			: command_fail(ctl, CTL_NO, "no node '%s': godwitctl nodes lists them",
				       name);
}

/* Gives each partition the fields of its load; they are null if the node cannot tell. Both lists have all partitions, in order. */
static void add_load(struct ctl *ctl, json_t *partitions)
{
	static const char *const fields[] = { "operations_per_s", "bytes_per_s", "load" };
	json_t *load = NULL, *partition;
	size_t i;

	admin_get_quietly(ctl, "/v1/load", &load);
	json_array_foreach(json_value_at(partitions, "partitions"), i, partition)
	{
		const json_t *known = json_array_get(json_value_at(load, "partitions"), i);

		for (size_t k = 0; k < sizeof(fields) / sizeof(fields[0]); k++) {
			json_t *value = json_object_get(known, fields[k]);

			json_object_set(partition, fields[k], value ? value : json_null());
		}
	}
	json_decref(load);
}

static enum ctl_exit run_partitions(struct ctl *ctl, int argc, char **argv)
{
	const char *owner = argc == 3 && strcmp(argv[1], "--of") == 0 ? argv[2] : NULL;
	enum ctl_exit code;
	json_t *partitions;

	if (argc != 1 && !owner)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	code = admin_get(ctl, "/v1/partitions", &partitions);
	if (code != CTL_OK)
		return code;
	add_load(ctl, partitions);
	if (owner && keep_partitions_of(partitions, owner) == 0)
		code = check_node(ctl, owner);
	if (code == CTL_OK && ctl->output == CTL_OUTPUT_JSON)
		code = command_print_json(ctl, partitions);
	else if (code == CTL_OK && cluster_view_partitions(partitions, ctl->out) != 0)
		code = command_fail(ctl, CTL_ERROR, "out of memory");
	json_decref(partitions);
	return code;
}

/* ---- forming ---- */

static enum ctl_exit run_key(struct ctl *ctl, int argc, char **argv)
{
	enum ctl_exit code = no_arguments(ctl, argc, argv);
	char key[CLUSTER_KEY_TEXT_SIZE];

	if (code != CTL_OK)
		return code;
	if (cluster_key_make(key) != 0)
		return command_fail(ctl, CTL_ERROR, "cannot get random numbers from the kernel");
	fprintf(ctl->out, "%s\n", key);
	return CTL_OK;
}

static enum ctl_exit run_create(struct ctl *ctl, int argc, char **argv)
{
	enum ctl_exit code = no_arguments(ctl, argc, argv);

	if (code == CTL_OK)
		code = admin_order(ctl, "/v1/cluster/create", json_object());
	if (code == CTL_OK)
		fputs("created: this node is the first member\n", ctl->out);
	return code;
}

static bool has_waited(const json_t *cluster)
{
	return json_is_true(json_object_get(cluster, "has_waited"));
}

/* One look at how joining goes, which has begun; false: go on waiting. A node does not answer while it starts anew with the
 * cluster's number of partitions.
 */
static bool look_at_join(struct ctl *ctl, bool is_last, enum ctl_exit *code)
{
	json_t *cluster = NULL;
	const char *phase;
	bool is_over = true;

	*code = (is_last ? admin_get : admin_get_quietly)(ctl, "/v1/cluster", &cluster);
	if (*code != CTL_OK && !is_last) {
		ctl->pause(ctl, POLL_MS);
		return false;
	}
	if (*code == CTL_UNREACHABLE)
		*code = CTL_UNKNOWN;
	if (*code != CTL_OK)
		return true;
	phase = json_text_at(cluster, "cluster.phase");
	if (strcmp(phase, "waiting") == 0)
		*code = command_fail(ctl, CTL_ERROR, "not joined: %s",
				     json_text_at(cluster, "cluster.join_reason"));
	else if (strcmp(phase, "joining") == 0)
		is_over = false;
	else
		fprintf(ctl->out, "joined: %u nodes alive\n",
			(unsigned)json_integer_at(cluster, "cluster.alive"));
	if (!is_over && !has_waited(cluster))
		ctl->pause(ctl, POLL_MS);
	json_decref(cluster);
	return is_over;
}

static enum ctl_exit wait_for_join(struct ctl *ctl)
{
	time_t end_s = time(NULL) + JOIN_MS_MAX / 1000; /* each look may take a whole timeout */
	enum ctl_exit code;

	ctl->prefers_wait = true;
	for (int looks_left = JOIN_MS_MAX / POLL_MS; looks_left > 0; looks_left--) {
		if (time(NULL) > end_s)
			looks_left = 1;
		if (look_at_join(ctl, looks_left == 1, &code))
			return code;
	}
	return command_fail(ctl, CTL_UNKNOWN,
			    "no member answered within %d s; the node keeps trying: run godwitctl "
			    "cluster status to see how it goes",
			    JOIN_MS_MAX / 1000);
}

static enum ctl_exit run_join(struct ctl *ctl, int argc, char **argv)
{
	json_t *seeds;
	enum ctl_exit code;

	if (command_end_options(ctl, &argc, argv) != CTL_OK)
		return CTL_USAGE;
	if (argc < 2)
		return command_usage(ctl, "expected the bus address of a member");
	seeds = json_array();
	for (int i = 1; i < argc; i++)
		json_array_append_new(seeds, json_string(argv[i]));
	code = admin_order(ctl, "/v1/cluster/join", json_pack("{so}", "seeds", seeds));
	return code == CTL_OK ? wait_for_join(ctl) : code;
}

/* ---- leaving ---- */

/* Asks how the leave goes, and shows that. The node answers when it is over, or after a while.
 * Returns CTL_UNKNOWN if the node is leaving, and CTL_OK if it has left.
 */
static enum ctl_exit look_at_leave(struct ctl *ctl)
{
	json_t *cluster;
	enum ctl_exit code = admin_get_quietly(ctl, "/v1/cluster", &cluster);
	const char *phase;

	if (code == CTL_UNREACHABLE)
		return code;
	if (code != CTL_OK)
		return command_fail(ctl, CTL_ERROR,
				    "cannot see how far the node is: run godwitctl cluster status");
	phase = json_text_at(cluster, "cluster.phase");
	code = strcmp(phase, "leaving") == 0 ? CTL_UNKNOWN
	       : strcmp(phase, "left") == 0  ? CTL_OK
					     : CTL_NO;
	if (command_begin_progress(ctl) && code == CTL_UNKNOWN)
		fprintf(ctl->out, "%u partitions left",
			(unsigned)json_integer_at(cluster, "node.partitions"));
	fflush(ctl->out);
	if (code != CTL_NO && !has_waited(cluster))
		ctl->pause(ctl, LEAVE_POLL_MS);
	json_decref(cluster);
	return code == CTL_NO ? command_fail(ctl, code, "the node stays: leaving was cancelled")
			      : code;
}

/* The leave is over when the node has said that it has left, and then stops answering. While it
 * writes its files it refuses questions, and its port is closed for a moment before that.
 */
static enum ctl_exit wait_for_leave(struct ctl *ctl)
{
	bool has_left = false;

	ctl->prefers_wait = true;
	for (int missed = 0; missed < (has_left ? 2 : LEAVE_TRIES);) {
		enum ctl_exit code;

		if (missed > 0)
			ctl->pause(ctl, has_left ? LEAVE_POLL_MS : POLL_MS);
		code = look_at_leave(ctl);
		if (code == CTL_NO || code == CTL_ERROR)
			return code;
		has_left |= code == CTL_OK;
		if (code != CTL_UNREACHABLE)
			missed = 0;
		else
			missed = has_left && ctl->has_admin_answered ? 1 : missed + 1;
	}
	command_begin_progress(ctl);
	if (!has_left)
		return command_fail(ctl, CTL_UNKNOWN,
				    "the node has ended before it said that it had left: start it "
				    "again, and it goes on leaving by itself");
	fputs("left: the node has given everything away and ended\n", ctl->out);
	return CTL_OK;
}

static enum ctl_exit run_leave(struct ctl *ctl, int argc, char **argv)
{
	bool is_cancel = argc == 2 && strcmp(argv[1], "--cancel") == 0;
	bool is_waiting = !(argc == 2 && strcmp(argv[1], "--no-wait") == 0);
	enum ctl_exit code;

	if (argc > 1 && is_waiting && !is_cancel)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	code = admin_order(ctl, "/v1/cluster/leave", json_pack("{sb}", "cancel", is_cancel));
	return code == CTL_OK && is_waiting && !is_cancel ? wait_for_leave(ctl) : code;
}

static enum ctl_exit run_remove(struct ctl *ctl, int argc, char **argv)
{
	bool is_off = command_take_word(&argc, argv, "--is-off");
	enum ctl_exit code;

	if (command_end_options(ctl, &argc, argv) != CTL_OK)
		return CTL_USAGE;
	if (argc != 2)
		return command_usage(ctl, "expected the name of a dead node");
	code = admin_order(ctl, "/v1/cluster/remove",
			   is_off ? json_pack("{ss sb}", "node", argv[1], "is_off", true)
				  : json_pack("{ss}", "node", argv[1]));
	if (code == CTL_OK && is_off)
		command_fail(ctl, code, "the cluster at %s gives up %s", ctl->admin, argv[1]);
	if (code == CTL_OK)
		fprintf(ctl->out, "removed: %s\n", argv[1]);
	return code;
}

static enum ctl_exit run_copies(struct ctl *ctl, int argc, char **argv)
{
	if (command_end_options(ctl, &argc, argv) != CTL_OK)
		return CTL_USAGE;
	if (argc != 2 || strlen(argv[1]) != 1 || !strchr("123", argv[1][0]))
		return command_usage(ctl, "expected 1, 2 or 3");
	return admin_order(ctl, "/v1/cluster/copies",
			   json_pack("{si}", "copies", argv[1][0] - '0'));
}

static enum ctl_exit run_accept_loss(struct ctl *ctl, int argc, char **argv)
{
	enum ctl_exit code = no_arguments(ctl, argc, argv);

	return code == CTL_OK ? admin_order(ctl, "/v1/cluster/accept-loss", json_object()) : code;
}

static enum ctl_exit run_reload_keys(struct ctl *ctl, int argc, char **argv)
{
	enum ctl_exit code = no_arguments(ctl, argc, argv);

	return code == CTL_OK ? admin_order(ctl, "/v1/cluster/reload-keys", json_object()) : code;
}

/* ---- claims ---- */

/* "7" as {"partition": 7}, "--of NAME" as {"of": NAME}; NULL when it is neither. */
static json_t *claim_request(int argc, char **argv)
{
	json_int_t partition;

	if (argc == 2 && strcmp(argv[0], "--of") == 0)
		return json_pack("{ss sb}", "of", argv[1], "accept_data_loss", true);
	if (argc != 1 || !command_read_partition(argv[0], &partition))
		return NULL;
	return json_pack("{sI sb}", "partition", partition, "accept_data_loss", true);
}

static bool has_pending_claims(const json_t *reply)
{
	return json_integer_value(json_object_get(reply, "claims_pending")) > 0;
}

/* The next command of a script may use the partitions. */
static void wait_for_claims(struct ctl *ctl)
{
	json_t *cluster;

	if (ctl_check_get_settled(ctl, has_pending_claims, &cluster) != CTL_OK)
		return;
	if (has_pending_claims(cluster))
		fputs("godwitctl: the node serves what it claimed once a majority of the voters "
		      "knows of it: run godwitctl cluster check\n",
		      ctl->err);
	json_decref(cluster);
}

static enum ctl_exit run_claim(struct ctl *ctl, int argc, char **argv)
{
	bool is_accepted = command_take_word(&argc, argv, "--accept-data-loss");
	json_t *request = claim_request(argc - 1, argv + 1);
	json_t *reply = NULL;
	enum ctl_exit code;

	if (!request)
		return command_usage(ctl,
				     "expected a partition's number, or --of and a node's name");
	if (!is_accepted) {
		json_decref(request);
		return command_usage(ctl, "this gives up the data of the dead owner: add "
					  "--accept-data-loss if you accept that");
	}
	code = admin_post(ctl, "/v1/partitions/claim", request, &reply);
	json_decref(request);
	if (code != CTL_OK)
		return code;
	command_fail(ctl, code, "the cluster at %s gives up the dead owner's data", ctl->admin);
	if (has_pending_claims(reply))
		wait_for_claims(ctl);
	if (ctl->output == CTL_OUTPUT_JSON)
		code = command_print_json(ctl, reply);
	else
		fprintf(ctl->out, "claimed: %u\n", (unsigned)json_integer_at(reply, "claimed"));
	json_decref(reply);
	return code;
}

const struct command commands_cluster[] = {
	{ "cluster key", "", "print a new key for cluster.key_file", NULL, run_key, COMMAND_LOOKS },
	{ "cluster create", "", "make this node the first member of a new cluster",
	  "For a node that has cluster.listen and is in no cluster. If it has cluster.join, all "
	  "of those nodes must answer that they are in none either. cluster.bootstrap and "
	  "cluster.expect do the same at the start.\n",
	  run_create, COMMAND_CHANGES_NODE },
	{ "cluster join", "ADDRESS:PORT...", "let this node join the cluster of a member",
	  "Give the cluster.listen address of one or more members; one that answers is enough. The "
	  "command waits for 30 s.\n"
	  "cluster.join does the same at every start.\n",
	  run_join, COMMAND_CHANGES_NODE },
	{ "cluster leave", "[--no-wait | --cancel]",
	  "let this node hand over its partitions and end",
	  "The command waits until the node has ended, unless --no-wait is given. --cancel lets "
	  "the node stay.\n"
	  "Afterwards the host is retired: it stays out when it starts again, and its log names the "
	  "file to delete to let it in.\n",
	  run_leave, COMMAND_CHANGES_NODE },
	{ "cluster remove", "NODE [--is-off]", "forget a dead node",
	  "The node must be dead and own no partitions. If it was only cut off, it ends when it "
	  "reaches the cluster again.\n"
	  "Its host is retired: it stays out when it starts again, and its log names the file to "
	  "delete to let it in.\n"
	  "--is-off confirms that its process does not run and will never run again. Then the node "
	  "may own partitions, whose\n"
	  "data is lost, and no majority is needed. Check its machine first: if the process still "
	  "runs, there are two\n"
	  "clusters, and everything written to one of them is lost.\n",
	  run_remove, COMMAND_CHANGES },
	{ "cluster status", "", "show the cluster as this node sees it, and what is wrong", NULL,
	  run_status, COMMAND_LOOKS },
	{ "cluster check", "[--strict] [--wait TIME] [OPTION...]",
	  "list problems and remedies; exit code 1 if there are any",
	  "A finding is labelled problem, notice, or wait if it is ordinary work that ends by "
	  "itself. A notice, such as too little memory to stop a node, gives exit code 1 only "
	  "with --strict. So does the wait for a snapshot or for the end of a leave.\n"
	  "--wait repeats the check until it passes, for at most so long, also while the node "
	  "does not answer. New findings and the progress go to standard error meanwhile. The "
	  "output and the exit code are those of the last check.\n"
	  "A loss of items is reported until you run godwitctl cluster accept-loss.\n"
	  "--accept-data-loss leaves losses out of this one check: for caches.\n"
	  "--accept-mixed-settings leaves out settings and users that differ,\n"
	  "and certificates of another CA: for a rolling restart.\n"
	  "It also says how many failures the cluster survives, which node fills first, whether "
	  "memory suffices without one, which ports are open, and which certificates expire soon. "
	  "All that is advice, which never changes the exit code.\n"
	  "Advice goes to standard error, or with --wide to standard output. In JSON, its entries "
	  "have \"advice\": true.\n",
	  ctl_check_run, COMMAND_LOOKS },
	{ "cluster accept-loss", "", "end the reports of items that were lost so far",
	  "Holds for the whole cluster. A later loss is reported again.\n", run_accept_loss,
	  COMMAND_CHANGES },
	{ "cluster copies", "1|2|3", "set how many nodes keep each partition",
	  "Holds for the whole cluster, in place of cluster.copies, as long as any member runs.\n"
	  "godwitctl cluster check tells when all replicas are made.\n",
	  run_copies, COMMAND_CHANGES },
	{ "cluster reload-keys", "", "let this node read its key file again", NULL, run_reload_keys,
	  COMMAND_CHANGES_NODE },
	{ "nodes", "", "list the nodes of the cluster",
	  "The first is the node that was asked. OWNS counts its partitions; IN and OUT those that "
	  "it takes and sends, new replicas included.\n"
	  "ITEMS and BYTES include replicas. Small changes, and those of a node that evicts, can "
	  "take a minute or more to show: godwitctl top asks each node.\n"
	  "--wide adds workers, weight, the address of the bus, the release and the kind of data "
	  "port. It asks each node for the last two.\n"
	  "The JSON also tells whether a node is flapping or has a broken link.\n",
	  run_nodes, COMMAND_LOOKS },
	{ "partitions", "[--of NODE]", "list the partitions, their owners and their load",
	  "owned: the owner serves it. migrating: the owner serves it while it moves to another "
	  "node. fenced: the owner runs,\n"
	  "but does not serve it at present. lost: its owner is dead or cut off.\n"
	  "IN-STEP names the replicas that have every acknowledged write.\n"
	  "OPS/S and BYTES/S are the load in one recent second, or - if it is not known.\n",
	  run_partitions, COMMAND_LOOKS },
	{ "partition claim", "PARTITION | --of NODE --accept-data-loss",
	  "take partitions of a dead node, and give up their data",
	  "For partitions whose owner is dead and will not come back. This node takes them over, "
	  "and their data is lost.\n"
	  "If the dead owner was sending a partition to another node, that node gets it, with the "
	  "data that has arrived.\n",
	  run_claim, COMMAND_CHANGES },
	{ 0 },
};
