/* SPDX-License-Identifier: BSD-3-Clause */
/* One loop over signals and requests. It asks the nodes only while it waits for one of them. */
#include "controlplane/ctl/playground/playground.h"

#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <sys/signalfd.h>
#include <sys/wait.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/views/cluster_view.h"
#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/playground/playground_view.h"
#include "controlplane/ctl/setup/secure_files.h"

#define LOOK_MS 100
#define ANSWER_MS 250 /* of a node, and for a request to follow its connection */

enum node_state {
	NODE_UNUSED,
	NODE_JOINING,
	NODE_MEMBER,
	NODE_ENDING,
	NODE_ENDED,
};

struct node {
	enum node_state state;
	pid_t pid;
	int caller;           /* the connection that waits for it to join or to end; -1 = none */
	uint64_t deadline_ms; /* of joining */
};

enum phase {
	PHASE_FOUNDING, /* the first node creates the cluster */
	PHASE_SHARING,  /* the others join, and get their partitions and copies */
	PHASE_READY,
	PHASE_OVER,
};

struct playground {
	struct ctl *ctl;
	const struct playground_plan *plan;
	struct playground_site site;
	struct node nodes[PLAYGROUND_NODE_COUNT_MAX];
	enum phase phase;
	uint64_t deadline_ms; /* of sharing */
	enum ctl_exit code;
	char cluster_id[32];    /* of the node that became a member last */
	char ca_file[PATH_MAX]; /* of a secure one */
	char token_file[PATH_MAX];
};

static uint64_t start_deadline_ms(void)
{
	return command_steady_ms() + PLAYGROUND_START_S_MAX * 1000ull;
}

static bool runs(const struct node *node)
{
	return node->state != NODE_UNUSED && node->state != NODE_ENDED;
}

/* The first node in 'state'; PLAYGROUND_NODE_COUNT_MAX when there is none. */
static uint32_t find(const struct playground *playground, enum node_state state)
{
	uint32_t i = 0;

	while (i < PLAYGROUND_NODE_COUNT_MAX && playground->nodes[i].state != state)
		i++;
	return i;
}

static bool has(const struct playground *playground, enum node_state state)
{
	return find(playground, state) < PLAYGROUND_NODE_COUNT_MAX;
}

/* Takes the connection 'caller', which may be -1. */
static __attribute__((format(printf, 3, 4))) void answer(int caller, enum ctl_exit code,
							 const char *format, ...)
{
	char text[CLIENT_PLAYGROUND_MESSAGE_SIZE] = { (char)('0' + code) };
	va_list values;

	if (caller < 0)
		return;
	va_start(values, format);
	vsnprintf(text + 1, sizeof(text) - 1, format, values);
	va_end(values);
	send(caller, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT);
	close(caller);
}

/* What has become of a node: for who waits for it, and for who watches the playground. */
static void tell(struct playground *playground, uint32_t i, enum ctl_exit code, const char *news)
{
	struct node *node = &playground->nodes[i];

	answer(node->caller, code, "node %c %s", playground_node_name(i), news);
	node->caller = -1;
	if (playground->phase == PHASE_READY) {
		fprintf(playground->ctl->out, "node %c %s\n", playground_node_name(i), news);
		fflush(playground->ctl->out);
	}
}

/* Before the playground is ready, that is its end. */
static void tell_failure(struct playground *playground, uint32_t i, const char *news)
{
	tell(playground, i, CTL_ERROR, news);
	if (playground->phase < PHASE_READY) {
		playground->code = command_fail(playground->ctl, CTL_ERROR, "node %c %s",
						playground_node_name(i), news);
		playground->phase = PHASE_OVER;
	}
	playground_node_print_errors(&playground->site, i, playground->ctl->err);
}

/* ---- processes ---- */

static void start(struct playground *playground, uint32_t i, int caller)
{
	bool is_founder = !has(playground, NODE_MEMBER) && !has(playground, NODE_JOINING);
	struct node *node = &playground->nodes[i];
	char news[128];

	node->caller = caller;
	node->pid = playground_node_start(&playground->site, playground->plan, i, is_founder);
	if (node->pid < 0) {
		snprintf(news, sizeof(news), "cannot be started: %s", strerror(-node->pid));
		tell_failure(playground, i, news);
		return;
	}
	node->state = NODE_JOINING;
	node->deadline_ms = start_deadline_ms();
}

static void note_end(struct playground *playground, uint32_t i, int status)
{
	struct node *node = &playground->nodes[i];
	bool is_asked_for = node->state == NODE_ENDING;
	bool is_early = node->state == NODE_JOINING || playground->phase < PHASE_READY;
	char news[128];

	node->state = NODE_ENDED;
	if (WIFSIGNALED(status))
		snprintf(news, sizeof(news), "was killed by signal %d", WTERMSIG(status));
	else
		snprintf(news, sizeof(news), "has ended with exit code %d", WEXITSTATUS(status));
	if (!is_asked_for && (is_early || (WIFEXITED(status) && WEXITSTATUS(status) != 0)))
		tell_failure(playground, i, news);
	else
		tell(playground, i, WIFEXITED(status) && WEXITSTATUS(status) ? CTL_ERROR : CTL_OK,
		     news);
}

static void take_signal(struct playground *playground, int signals)
{
	struct signalfd_siginfo signal;
	int status;

	if (read(signals, &signal, sizeof(signal)) == sizeof(signal) && signal.ssi_signo != SIGCHLD)
		playground->phase = PHASE_OVER;
	for (uint32_t i = 0; i < PLAYGROUND_NODE_COUNT_MAX && playground->phase != PHASE_OVER;
	     i++) {
		const struct node *node = &playground->nodes[i];

		if (runs(node) && waitpid(node->pid, &status, WNOHANG) == node->pid)
			note_end(playground, i, status);
	}
}

/* Nothing of a playground is kept, so nothing is handed over. */
static void end_all(struct playground *playground)
{
	for (uint32_t i = 0; i < PLAYGROUND_NODE_COUNT_MAX; i++) {
		if (runs(&playground->nodes[i]))
			kill(playground->nodes[i].pid, SIGKILL);
	}
	for (uint32_t i = 0; i < PLAYGROUND_NODE_COUNT_MAX; i++) {
		const struct node *node = &playground->nodes[i];

		if (!runs(node))
			continue;
		waitpid(node->pid, NULL, 0);
		answer(node->caller, CTL_ERROR, "the playground has ended");
	}
}

/* ---- looking at the nodes ---- */

/* The caller owns the reply; NULL when there is none. */
static json_t *ask(const struct playground *playground, uint32_t i, const char *path)
{
	char admin[CLIENT_PLAYGROUND_ADDRESS_SIZE];
	struct ctl ctl = *playground->ctl;
	json_t *reply = NULL;

	ctl.admin = playground_site_address(&playground->site, i, PLAYGROUND_ADMIN, admin);
	ctl.token_file = playground->plan->is_secure ? playground->token_file : NULL;
	ctl.ca_file = playground->plan->is_secure ? playground->ca_file : NULL;
	ctl.certificate_file = ctl.key_file = NULL;
	ctl.timeout_ms = ANSWER_MS;
	ctl.check_addresses = NULL;
	admin_get_quietly(&ctl, path, &reply);
	return reply;
}

static void look_at_joining(struct playground *playground, uint32_t i)
{
	struct node *node = &playground->nodes[i];
	json_t *cluster = ask(playground, i, "/v1/cluster");
	char news[128], admin[CLIENT_PLAYGROUND_ADDRESS_SIZE];

	if (strcmp(json_text_at(cluster, "cluster.phase"), "member") == 0) {
		const char *id = json_text_at(cluster, "cluster.id");
		bool is_new = strcmp(id, playground->cluster_id) != 0;

		node->state = NODE_MEMBER;
		snprintf(playground->cluster_id, sizeof(playground->cluster_id), "%s", id);
		snprintf(news, sizeof(news), "%s: %s://%s/, process %d",
			 is_new ? "began a new, empty cluster" : "has joined",
			 playground->plan->is_secure ? "https" : "http",
			 playground_site_address(&playground->site, i, PLAYGROUND_ADMIN, admin),
			 node->pid);
		tell(playground, i, CTL_OK, news);
	} else if (command_steady_ms() > node->deadline_ms) {
		node->state = NODE_ENDING;
		kill(node->pid, SIGKILL);
		tell_failure(playground, i, "has not joined in time");
	}
	json_decref(cluster);
}

/* Whether every partition has all its copies, none moves, and each node has its share. */
static bool is_shared(const struct playground_plan *plan, const json_t *partitions)
{
	size_t owned[PLAYGROUND_NODE_COUNT_MAX] = { 0 }, count = json_array_size(partitions), i;
	const json_t *partition;

	json_array_foreach(partitions, i, partition)
	{
		uint32_t owner = (uint32_t)(json_text_at(partition, "owner")[0] - 'a');

		if (owner >= plan->node_count ||
		    strcmp(json_text_at(partition, "state"), "owned") != 0 ||
		    json_array_size(json_value_at(partition, "backups")) + 1 < plan->copies)
			return false;
		owned[owner]++;
	}
	for (i = 0; i < plan->node_count; i++) {
		if (owned[i] < count / plan->node_count)
			return false;
	}
	return count > 0;
}

/* A node counts the moves that are left a moment after the last one has ended. */
static bool reports_moves(const struct playground *playground, uint32_t node)
{
	json_t *cluster = ask(playground, node, "/v1/cluster"), *problem;
	bool is_reported = false;
	size_t i;

	json_array_foreach(json_value_at(cluster, "problems"), i, problem)
	{
		is_reported |= strcmp(json_text_at(problem, "kind"), "rebalancing") == 0;
	}
	json_decref(cluster);
	return is_reported;
}

static bool do_all_see_it_shared(const struct playground *playground)
{
	bool is_done = !has(playground, NODE_JOINING);

	for (uint32_t i = 0; is_done && i < playground->plan->node_count; i++) {
		json_t *reply = ask(playground, i, "/v1/partitions");

		is_done = is_shared(playground->plan, json_value_at(reply, "partitions")) &&
			  !reports_moves(playground, i);
		json_decref(reply);
	}
	return is_done;
}

static void become_ready(struct playground *playground, bool is_late)
{
	json_t *cluster = ask(playground, 0, "/v1/cluster");
	pid_t pids[PLAYGROUND_NODE_COUNT_MAX];
	FILE *out = playground->ctl->out;

	if (is_late)
		fprintf(out, "After %u s, not every node has its share of partitions and copies.\n",
			PLAYGROUND_START_S_MAX);
	cluster_view_problems(cluster, out);
	json_decref(cluster);
	for (uint32_t i = 0; i < PLAYGROUND_NODE_COUNT_MAX; i++)
		pids[i] = playground->nodes[i].pid;
	playground_view(playground->ctl, &playground->site, playground->plan, pids);
	fflush(out);
	playground->phase = PHASE_READY;
}

static void look(struct playground *playground)
{
	for (uint32_t i = 0; i < PLAYGROUND_NODE_COUNT_MAX && playground->phase != PHASE_OVER;
	     i++) {
		if (playground->nodes[i].state == NODE_JOINING)
			look_at_joining(playground, i);
	}
	if (playground->phase == PHASE_FOUNDING && has(playground, NODE_MEMBER)) {
		playground->phase = PHASE_SHARING;
		for (uint32_t i = 1; i < playground->plan->node_count; i++)
			start(playground, i, -1);
		playground->deadline_ms = start_deadline_ms();
	}
	if (playground->phase != PHASE_SHARING)
		return;
	if (do_all_see_it_shared(playground))
		become_ready(playground, false);
	else if (command_steady_ms() > playground->deadline_ms && !has(playground, NODE_JOINING))
		become_ready(playground, true);
}

/* ---- requests ---- */

static void answer_where(const struct playground *playground, int caller)
{
	char data[CLIENT_PLAYGROUND_ADDRESS_SIZE], admin[CLIENT_PLAYGROUND_ADDRESS_SIZE];
	uint32_t i = has(playground, NODE_MEMBER) ? find(playground, NODE_MEMBER) : 0;

	answer(caller, CTL_OK, "%s %s",
	       playground_site_address(&playground->site, i, PLAYGROUND_DATA, data),
	       playground_site_address(&playground->site, i, PLAYGROUND_ADMIN, admin));
}

static void add(struct playground *playground, uint32_t i, int caller)
{
	if (i == PLAYGROUND_NODE_COUNT_MAX)
		i = find(playground, has(playground, NODE_UNUSED) ? NODE_UNUSED : NODE_ENDED);
	if (i == PLAYGROUND_NODE_COUNT_MAX)
		answer(caller, CTL_NO, "a playground has at most %u nodes", i);
	else if (runs(&playground->nodes[i]))
		answer(caller, CTL_NO, "node %c runs already", playground_node_name(i));
	else
		start(playground, i, caller);
}

static void end(struct playground *playground, uint32_t i, int signal, int caller)
{
	struct node *node = &playground->nodes[i];

	if (!runs(node)) {
		answer(caller, CTL_NO,
		       "node %c does not run: godwitctl playground add %c starts it",
		       playground_node_name(i), playground_node_name(i));
		return;
	}
	if (node->state == NODE_ENDING && signal != SIGKILL) {
		answer(caller, CTL_NO, "node %c is stopping already", playground_node_name(i));
		return;
	}
	answer(node->caller, CTL_ERROR, "node %c was ended by another command",
	       playground_node_name(i));
	node->caller = caller;
	node->state = NODE_ENDING;
	kill(node->pid, signal);
}

static void serve(struct playground *playground, const char *request, int caller)
{
	char verb[8] = "", name = playground_node_name(PLAYGROUND_NODE_COUNT_MAX);
	int count = sscanf(request, "%7s %c", verb, &name);
	uint32_t i = (uint32_t)(name - 'a');
	bool is_named = i < PLAYGROUND_NODE_COUNT_MAX;

	if (strcmp(verb, "where") == 0)
		answer_where(playground, caller);
	else if (playground->phase != PHASE_READY)
		answer(caller, CTL_NO, "the playground is starting: try again when it is ready");
	else if (strcmp(verb, "add") == 0 && (is_named || count == 1))
		add(playground, i, caller);
	else if (strcmp(verb, "stop") == 0 && is_named)
		end(playground, i, SIGTERM, caller);
	else if (strcmp(verb, "kill") == 0 && is_named)
		end(playground, i, SIGKILL, caller);
	else
		answer(caller, CTL_ERROR, "the playground does not know this request");
}

static void take_request(struct playground *playground)
{
	struct pollfd caller = { accept4(playground->site.listener, NULL, NULL, SOCK_CLOEXEC),
				 POLLIN, 0 };
	char request[CLIENT_PLAYGROUND_MESSAGE_SIZE] = "";

	if (caller.fd < 0)
		return;
	if (client_playground_is_own(caller.fd) && poll(&caller, 1, ANSWER_MS) == 1 &&
	    recv(caller.fd, request, sizeof(request) - 1, MSG_DONTWAIT) > 0)
		serve(playground, request, caller.fd);
	else
		close(caller.fd);
}

/* ---- the whole ---- */

static void loop(struct playground *playground, int signals)
{
	start(playground, 0, -1);
	while (playground->phase != PHASE_OVER) {
		struct pollfd polls[] = { { signals, POLLIN, 0 },
					  { playground->site.listener, POLLIN, 0 } };
		bool is_waiting = playground->phase < PHASE_READY || has(playground, NODE_JOINING);

		poll(polls, 2, is_waiting ? LOOK_MS : -1);
		if (polls[0].revents)
			take_signal(playground, signals);
		else if (polls[1].revents)
			take_request(playground);
		look(playground);
	}
	end_all(playground);
}

/* They stay blocked: a second Ctrl-C must not cut the cleaning short. The descriptor, or -1. */
static int open_signals(void)
{
	struct sigaction hang_up;
	sigset_t taken;

	sigemptyset(&taken);
	sigaddset(&taken, SIGINT);
	sigaddset(&taken, SIGTERM);
	sigaddset(&taken, SIGCHLD);
	if (sigaction(SIGHUP, NULL, &hang_up) == 0 && hang_up.sa_handler != SIG_IGN) /* nohup */
		sigaddset(&taken, SIGHUP);
	signal(SIGCHLD, SIG_DFL);
	signal(SIGPIPE, SIG_IGN);
	sigprocmask(SIG_BLOCK, &taken, NULL);
	return signalfd(-1, &taken, SFD_CLOEXEC);
}

static enum ctl_exit make_secure_files(struct playground *playground)
{
	const struct playground_site *site = &playground->site;
	char addresses[PLAYGROUND_NODE_COUNT_MAX][CLIENT_PLAYGROUND_ADDRESS_SIZE];
	const char *hosts[PLAYGROUND_NODE_COUNT_MAX + 1] = { "localhost" };

	for (uint32_t i = 0; i < PLAYGROUND_NODE_COUNT_MAX; i++) {
		hosts[i + 1] = playground_site_address(site, i, PLAYGROUND_ADMIN, addresses[i]);
		addresses[i][strcspn(addresses[i], ":")] = '\0';
	}
	snprintf(playground->ca_file, PATH_MAX, "%s/ca.pem", site->folder);
	snprintf(playground->token_file, PATH_MAX, "%s/admin.secret", site->folder);
	return secure_files_init(playground->ctl, site->folder, hosts,
				 PLAYGROUND_NODE_COUNT_MAX + 1);
}

static enum ctl_exit run_on_site(struct playground *playground, int signals)
{
	const struct playground_plan *plan = playground->plan;
	int result = plan->is_secure ? 0 : playground_node_write_key(&playground->site);

	if (plan->is_secure && make_secure_files(playground) != CTL_OK)
		return CTL_ERROR;
	if (result != 0)
		return command_fail(playground->ctl, CTL_ERROR,
				    "cannot write a key to %s: %s; set TMPDIR to another directory",
				    playground->site.folder, strerror(-result));
	fprintf(playground->ctl->out, "Starting %u node%s with %u cop%s of each key ...\n",
		plan->node_count, plan->node_count == 1 ? "" : "s", plan->copies,
		plan->copies == 1 ? "y" : "ies");
	fflush(playground->ctl->out);
	loop(playground, signals);
	return playground->code;
}

enum ctl_exit playground_run(struct ctl *ctl, const struct playground_plan *plan)
{
	struct playground playground = { .ctl = ctl, .plan = plan };
	int signals = open_signals();
	enum ctl_exit code;

	if (signals < 0)
		return command_fail(ctl, CTL_ERROR, "cannot wait for signals: %s", strerror(errno));
	code = playground_site_open(&playground.site, ctl);
	if (code == CTL_OK)
		code = run_on_site(&playground, signals);
	playground_site_close(&playground.site);
	close(signals);
	return code;
}
