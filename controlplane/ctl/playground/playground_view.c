/* SPDX-License-Identifier: BSD-3-Clause */
/* Lines that begin with four blanks are commands, which work when they are pasted in their order. */
#include "controlplane/ctl/playground/playground_view.h"

#include "controlplane/ctl/text/table.h"

static void print_nodes(const struct playground_site *site, const struct playground_plan *plan,
			const pid_t *pids, FILE *out)
{
	static const char *const heads[] = { "NODE", "STATUS-PAGE", "MEMCACHED", "DATA", ">PID" };
	struct table *table = table_create(heads, sizeof(heads) / sizeof(heads[0]));
	char admin[CLIENT_PLAYGROUND_ADDRESS_SIZE], memcached[CLIENT_PLAYGROUND_ADDRESS_SIZE];
	char data[CLIENT_PLAYGROUND_ADDRESS_SIZE];

	if (!table)
		return;
	for (uint32_t node = 0; node < plan->node_count; node++)
		table_add(table, "%c\t%s://%s/\t%s\t%s\t%d", playground_node_name(node),
			  plan->is_secure ? "https" : "http",
			  playground_site_address(site, node, PLAYGROUND_ADMIN, admin),
			  playground_site_address(site, node, PLAYGROUND_MEMCACHED, memcached),
			  playground_site_address(site, node, PLAYGROUND_DATA, data), pids[node]);
	table_print(table, out);
	table_destroy(table);
	if (plan->is_secure)
		fputs("\nAll ports need a user, and are encrypted.\n", out);
	else
		fprintf(out, "\nEach node also serves Redis clients: redis-cli -u redis://%s\n",
			playground_site_address(site, 0, PLAYGROUND_RESP, data));
}

/* Prints 'text' as one word of a shell. */
static void print_quoted(const char *text, FILE *out)
{
	fputc('\'', out);
	for (const char *at = text; *at; at++) {
		if (*at == '\'')
			fputs("'\\'", out);
		fputc(*at, out);
	}
	fputc('\'', out);
}

/* A program that was started by its path may not be in $PATH. */
static void print_path(FILE *out)
{
	char folder[PATH_MAX];

	if (!strchr(program_invocation_name, '/') || !playground_node_programs(folder))
		return;
	fputs("    export PATH=", out);
	print_quoted(folder, out);
	fputs(":$PATH\n", out);
}

static void print_way_here(const struct ctl *ctl, const struct playground_site *site)
{
	char admin[CLIENT_PLAYGROUND_ADDRESS_SIZE], data[CLIENT_PLAYGROUND_ADDRESS_SIZE];
	bool is_elsewhere =
		ctl->server_origin == CTL_BY_ENVIRONMENT || ctl->admin_origin == CTL_BY_ENVIRONMENT;

	if (site->number > 0)
		fprintf(ctl->out,
			"Another program has the usual addresses of this host. Commands go there\n"
			"unless you set GODWIT_SERVER and GODWIT_ADMIN. In another terminal:\n\n"
			"    export GODWIT_SERVER=%s GODWIT_ADMIN=%s\n",
			playground_site_address(site, 0, PLAYGROUND_DATA, data),
			playground_site_address(site, 0, PLAYGROUND_ADMIN, admin));
	else
		fprintf(ctl->out, "In another terminal:\n\n%s",
			is_elsewhere ? "    unset GODWIT_SERVER GODWIT_ADMIN\n" : "");
	print_path(ctl->out);
}

static void print_secure_commands(const struct playground_site *site, FILE *out)
{
	fputs("    files=", out);
	print_quoted(site->folder, out);
	fprintf(out,
		"\n    export GODWIT_CA_FILE=\"$files/ca.pem\"\n"
		"    export GODWIT_TOKEN_FILE=\"$files/admin.secret\"\n"
		"    export REDISCLI_AUTH=$(cat \"$GODWIT_TOKEN_FILE\")\n"
		"    redis-cli --tls --cacert \"$GODWIT_CA_FILE\" -h 127.0.%u.1 -p %u ping\n"
		"    godwitctl user add \"$files/users\" shop write shop:    # prints its secret\n",
		site->number, site->ports[PLAYGROUND_RESP]);
}

static void print_cluster_command(const struct playground_site *site, bool is_secure, FILE *out)
{
	fprintf(out, "    redis-cli -c%s -h 127.0.%u.1 -p %u incr n%s\n",
		is_secure ? " --tls --cacert \"$GODWIT_CA_FILE\"" : "", site->number,
		site->ports[PLAYGROUND_RESP_CLUSTER], is_secure ? "" : "    # a cluster client");
}

static const char *effect_of_kill(const struct playground_plan *plan)
{
	if (plan->copies == 1)
		return "with one copy its items are lost";
	return plan->node_count > 2 ? "its replicas take over" : "a failover needs a third node";
}

static void print_commands(const struct playground_plan *plan, FILE *out)
{
	char last = playground_node_name(plan->node_count - 1);
	bool has_room = plan->node_count < PLAYGROUND_NODE_COUNT_MAX;

	fputs("    godwitctl set greeting hello\n"
	      "    godwitctl get greeting\n",
	      out);
	if (plan->node_count > plan->copies)
		fputs("    godwitctl playground move      # slow moves, to watch on the status "
		      "page\n",
		      out);
	if (plan->node_count > 1)
		fputs("    godwitctl playground skew      # one node is busy, so partitions move\n",
		      out);
	fputs("    godwit-bench --load 100k --rate 2k --duration 2m --follow-map &>/dev/null &\n"
	      "    godwitctl top                  # the cluster under this load; q ends it\n",
	      out);
	if (has_room)
		fputs("    godwitctl playground add       # a new node takes its share\n", out);
	fprintf(out,
		"    godwitctl playground stop %c    # it hands its partitions over, and ends\n"
		"    godwitctl playground add %c     # it comes back\n"
		"    godwitctl playground kill %c    # kill -9: %s\n"
		"    godwitctl cluster check        # what is wrong, and what to do\n",
		last, last, last, effect_of_kill(plan));
}

void playground_view(const struct ctl *ctl, const struct playground_site *site,
		     const struct playground_plan *plan, const pid_t *pids)
{
	fputc('\n', ctl->out);
	print_nodes(site, plan, pids, ctl->out);
	fputc('\n', ctl->out);
	print_way_here(ctl, site);
	if (plan->is_secure)
		print_secure_commands(site, ctl->out);
	else if (ctl->ca_file || ctl->certificate_file)
		fputs("    unset GODWIT_CA_FILE GODWIT_CERT_FILE\n", ctl->out);
	if (plan->has_cluster_port)
		print_cluster_command(site, plan->is_secure, ctl->out);
	print_commands(plan, ctl->out);
	fprintf(ctl->out,
		"\nThe logs are in %s.\n"
		"The playground is ready. Ctrl-C ends it, and removes its items and logs.\n",
		site->folder);
}
