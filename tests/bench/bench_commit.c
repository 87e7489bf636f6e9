/* SPDX-License-Identifier: BSD-3-Clause */
/* What a commit of the table costs, beside one round trip to a majority, which is what a vote on one partition costs.
 *
 * usage: bench_commit FOLDER      the state files are written there
 *
 * Three processes talk over loopback. The one that measures is a voter but not the leader, like most targets of a move.
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "controlplane/table/table_message.h"
#include "controlplane/table/table_node.h"
#include "tests/bench/bench_median.h"

#define NODES 3u
#define PARTITIONS 64u
#define ROUNDS 500u
#define SETTLE_US 3e6
/* One byte comes before each datagram. */
enum mark { MARK_TABLE, MARK_STATE, MARK_PING, MARK_PONG };

struct host {
	uint32_t index;
	int sockets[NODES];
	struct sockaddr_in addresses[NODES];
	int file;
	bool is_saving;
	uint32_t pongs;
	struct table_node *node;
};

static void need(bool is_ok, const char *what)
{
	if (!is_ok) {
		perror(what);
		exit(1);
	}
}

static double now_us(void)
{
	struct timespec time;

	clock_gettime(CLOCK_MONOTONIC, &time);
	return (double)time.tv_sec * 1e6 + (double)time.tv_nsec / 1e3;
}

static uint64_t now_ms(void)
{
	return (uint64_t)(now_us() / 1000);
}

static void send_to(struct host *host, uint32_t to, uint8_t mark, const uint8_t *bytes, size_t size)
{
	struct iovec parts[] = { { &mark, 1 }, { (void *)(uintptr_t)bytes, size } };
	const struct msghdr message = { .msg_name = &host->addresses[to],
					.msg_namelen = sizeof(host->addresses[to]),
					.msg_iov = parts,
					.msg_iovlen = 2 };

	need(sendmsg(host->sockets[host->index], &message, 0) > 0, "sendmsg");
}

static void on_send(void *context, uint64_t node, const uint8_t *bytes, size_t size)
{
	send_to(context, (uint32_t)node - 1, MARK_TABLE, bytes, size);
}

static void on_send_state(void *context, uint64_t node)
{
	struct host *host = context;
	size_t size;
	uint8_t *state = table_node_state(host->node, &size);

	send_to(host, (uint32_t)node - 1, MARK_STATE, state, size);
	free(state);
}

static void on_save(void *context)
{
	((struct host *)context)->is_saving = true;
}

/* It overwrites the file and syncs once, which is the least that any safe way takes. */
static void save(struct host *host)
{
	size_t size;
	uint8_t *state = table_node_state(host->node, &size);

	need(pwrite(host->file, state, size, 0) == (ssize_t)size && fdatasync(host->file) == 0,
	     "state file");
	free(state);
	host->is_saving = false;
	table_node_saved(host->node);
}

/* Waits for one datagram, or until something is due. */
static void turn(struct host *host)
{
	struct pollfd socket = { host->sockets[host->index], POLLIN, 0 };
	uint64_t due_ms = table_node_run(host->node, now_ms());
	uint8_t bytes[16384];
	ssize_t size;

	if (host->is_saving) {
		save(host);
		return;
	}
	if (table_node_table(host->node)->partition_count == 0)
		table_node_meet(host->node, 1);
	if (poll(&socket, 1, (int)(MAX(due_ms, now_ms() + 1) - now_ms())) <= 0)
		return;
	size = recv(socket.fd, bytes, sizeof(bytes), 0);
	need(size > 0, "recv");
	if (bytes[0] == MARK_TABLE)
		table_node_take(host->node, now_ms(), bytes + 1, (size_t)size - 1);
	else if (bytes[0] == MARK_STATE)
		table_node_take_state(host->node, now_ms(), bytes + 1, (size_t)size - 1);
	else if (bytes[0] == MARK_PING)
		send_to(host, NODES - 1, MARK_PONG, NULL, 0);
	else
		host->pongs++;
}

static void run_for(struct host *host, double duration_us)
{
	for (double end_us = now_us() + duration_us; now_us() < end_us;)
		turn(host);
}

static void start(struct host *host, uint32_t index, const char *folder)
{
	const struct table_options options = {
		.host = { host, on_send, on_send_state, folder ? on_save : NULL, NULL, NULL },
		.self = { .life = { index + 1, 1 },
			  .storage_id = index + 1,
			  .lease_ms = 5000,
			  .may_vote = true },
	};

	host->index = index;
	host->file = folder ? open(folder, O_TMPFILE | O_WRONLY, 0600) : -1;
	need(!folder || host->file >= 0, folder);
	need(table_node_create(&host->node, &options, now_ms(), NULL, 0) == 0, "table");
	if (index == 0) {
		struct cluster_table *table = cluster_table_create(PARTITIONS);

		need(table != NULL, "table");
		table_node_found(host->node, now_ms(), table);
	}
}

/* The asker's own vote and the first answer are a majority. The second answer is awaited outside the measured time. */
static double time_round_trip(struct host *host)
{
	double begin_us = now_us(), took_us;

	host->pongs = 0;
	for (uint32_t to = 0; to < NODES - 1; to++)
		send_to(host, to, MARK_PING, NULL, 0);
	while (host->pongs == 0)
		turn(host);
	took_us = now_us() - begin_us;
	while (host->pongs < NODES - 1)
		turn(host);
	return took_us;
}

static double time_commit(struct host *host, uint32_t partition)
{
	const uint32_t epoch = table_node_table(host->node)->entries[partition].epoch;
	const struct table_command take = { .verb = TABLE_TAKE_GIVEN,
					    .partition = partition,
					    .epoch = epoch,
					    .next = { .epoch = epoch + 1, .owner = { NODES, 1 } } };
	double begin_us = now_us();

	table_node_propose(host->node, now_ms(), &take, 1);
	while (cluster_table_allows(table_node_table(host->node), &take) &&
	       now_us() < begin_us + 1e6)
		turn(host);
	need(table_node_table(host->node)->entries[partition].epoch == take.next.epoch,
	     "no commit");
	return now_us() - begin_us;
}

static void measure(struct host *host, const char *name)
{
	const struct raft *raft = table_node_raft(host->node);
	double trips[ROUNDS], commits[ROUNDS], trip, commit;

	run_for(host, SETTLE_US);
	need(raft->saved.base.voters.count == NODES && raft->role == RAFT_FOLLOWER, "no cluster");
	for (uint32_t i = 0; i < ROUNDS; i++) {
		trips[i] = time_round_trip(host);
		commits[i] = time_commit(host, i % PARTITIONS);
	}
	trip = bench_median(trips, ROUNDS);
	commit = bench_median(commits, ROUNDS);
	printf("%-14s round trip %5.0f us, commit %5.0f us (p99 %5.0f), %5.0f us more\n", name,
	       trip, commit, commits[ROUNDS * 99 / 100], commit - trip);
}

static void run(const char *name, const char *folder)
{
	struct host host = { 0 };
	pid_t others[NODES - 1];

	for (uint32_t i = 0; i < NODES; i++) {
		struct sockaddr_in *address = &host.addresses[i];
		socklen_t size = sizeof(*address);

		*address = (struct sockaddr_in){ .sin_family = AF_INET,
						 .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
		host.sockets[i] = socket(AF_INET, SOCK_DGRAM, 0);
		need(bind(host.sockets[i], address, size) == 0 &&
			     getsockname(host.sockets[i], address, &size) == 0,
		     "socket");
	}
	fflush(stdout);
	for (uint32_t i = 0; i < NODES - 1; i++) {
		others[i] = fork();
		need(others[i] >= 0, "fork");
		if (others[i] > 0)
			continue;
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		start(&host, i, folder);
		for (;;)
			turn(&host);
	}
	start(&host, NODES - 1, folder);
	measure(&host, name);
	for (uint32_t i = 0; i < NODES - 1; i++) {
		kill(others[i], SIGKILL);
		waitpid(others[i], NULL, 0);
	}
	table_node_destroy(host.node);
}

int main(int argc, char **argv)
{
	if (argc != 2) {
		fprintf(stderr, "usage: bench_commit FOLDER\n");
		return 2;
	}
	run("without disks", NULL);
	run("with disks", argv[1]);
	return 0;
}
