/* SPDX-License-Identifier: BSD-3-Clause */
/* Runs a closed loop: each client sends its next request when it has all replies to the last one. */
#include <err.h>
#include <pthread.h>
#include <string.h>
#include <sys/epoll.h>

#include "tests/bench/tcp_load/load.h"

#define NS_PER_S UINT64_C(1000000000)
#define EVENTS_MAX 64

/* Marks the slots that end the server's own line of CLUSTER NODES. */
static void ask_for_slots(struct client *client, uint8_t *owns)
{
	struct reply reply;
	char *nodes, *at;

	resp_command(client, "CLUSTER NODES", 0, "$");
	reply = client_call(client);
	nodes = strndup(reply.value, reply.size);
	at = nodes ? strstr(nodes, "myself") : NULL;
	if (!at)
		errx(1, "a server does not name itself in CLUSTER NODES");
	resp_read_slots(at, owns, 1);
	free(nodes);
	if (!memchr(owns, 1, SLOTS))
		errx(1, "a server has no slots");
}

static void choose_keys(struct group *group, uint64_t number)
{
	const struct load *load = group->load;
	uint8_t owns[SLOTS] = { 0 };

	if (load->is_cluster)
		ask_for_slots(group->clients, owns);
	group->key_count = load->keys / load->server_count / (load->has_tags ? load->batch : 1);
	if (group->key_count < (load->command_count ? load->clients : 1))
		errx(2, "there are too few --keys for so many servers and clients");
	group->keys = allocate(sizeof(*group->keys) * 2 * group->key_count);
	for (uint32_t count = 0; count < 2 * group->key_count; number += load->server_count) {
		const uint64_t key = number << (load->has_tags ? KEY_MEMBER_BITS : 0) |
				     (count < group->key_count ? 0 : KEY_ABSENT);

		if (!load->is_cluster || owns[key_slot(load, key)])
			group->keys[count++] = key;
	}
}

void groups_open(struct load *load)
{
	for (uint32_t number = 0; number < load->server_count; number++) {
		struct group *group = &load->groups[number];

		*group = (struct group){ .load = load, .events = epoll_create1(0) };
		group->clients = allocate(load->clients * sizeof(*group->clients));
		rng_init(&group->rng, 1, number);
		for (uint32_t i = 0; i < load->clients; i++) {
			struct client *client = &group->clients[i];
			struct epoll_event event = { .events = EPOLLIN, .data.ptr = client };

			client_connect(client, load, load->servers[number]);
			if (!client->handle &&
			    epoll_ctl(group->events, EPOLL_CTL_ADD, client->fd, &event) != 0)
				err(1, "epoll_ctl");
		}
		choose_keys(group, number);
	}
}

static uint64_t draw_key(struct group *group, uint32_t miss_percent)
{
	const uint32_t first = rng_below(&group->rng, 100) < miss_percent ? group->key_count : 0;

	return group->keys[first + rng_below(&group->rng, group->key_count)];
}

/* Each of these three adds one request to the client's pipeline, and returns whether it writes. */
static bool add_random(struct group *group, struct client *client)
{
	const struct load *load = group->load;
	uint64_t keys[BATCH_MAX];

	group->requests++;
	if (rng_below(&group->rng, 100) < load->writes) {
		load->protocol->set(client, draw_key(group, 0));
		return true;
	}
	for (uint32_t i = 0; i < load->batch; i++)
		keys[i] = i > 0 && load->has_tags ? keys[0] + i : draw_key(group, load->misses);
	load->protocol->get(client, keys, load->batch);
	return false;
}

static bool add_fill(struct group *group, struct client *client)
{
	const struct load *load = group->load;

	if (group->requests == group->key_count)
		return false;
	for (uint32_t i = 0; i < (load->has_tags ? load->batch : 1); i++)
		load->protocol->set(client, group->keys[group->requests] + i);
	group->requests++;
	return true;
}

/* Without --one-key no two clients use the same key, so that each lock is free. */
static bool add_command(struct group *group, struct client *client)
{
	const struct load *load = group->load;
	const uint32_t share = group->key_count / load->clients;
	const uint64_t own = group->keys[(client - group->clients) * share + client->place % share];
	const uint64_t key = load->has_one_key ? load->groups[0].keys[0] : own;

	resp_command(client, load->commands[client->command++], key, NULL);
	if (client->command == load->command_count) {
		client->command = 0;
		client->place++;
		group->requests++;
	}
	return true;
}

/* Waits until the next request is due. Returns false if the turn is over. */
static bool await_next(const struct group *group)
{
	const struct load *load = group->load;

	if (load->duration_ns == 0)
		return group->requests < group->key_count;
	if (load->rate) {
		const uint64_t number =
			group->requests * load->server_count + (uint64_t)(group - load->groups);
		const uint64_t ns = load->began_ns + number * NS_PER_S / load->rate;
		const struct timespec due = { (time_t)(ns / NS_PER_S), (long)(ns % NS_PER_S) };

		clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
	}
	return group->requests == 0 ||
	       clock_read_ns(CLOCK_MONOTONIC) < load->began_ns + load->duration_ns;
}

/* Sends the next pipeline if the last one is answered. Returns whether the client awaits a reply. */
static bool go_on(struct group *group, struct client *client)
{
	const struct load *load = group->load;

	while (client->head == client->tail && (client->command > 0 || await_next(group))) {
		bool writes = false;

		for (uint32_t i = 0; i < load->depth; i++)
			writes |= load->duration_ns == 0 ? add_fill(group, client)
				  : load->command_count  ? add_command(group, client)
							 : add_random(group, client);
		if (writes && load->waits)
			resp_command(client, "WAIT 1 0", 0, NULL);
		client_transmit(client);
	}
	return client->head != client->tail;
}

static void *run_group(void *context)
{
	struct group *group = context;
	struct epoll_event ready[EVENTS_MAX];
	const struct awaited *awaited;
	struct reply reply;
	uint32_t waiting = 0;

	group->requests = 0;
	for (uint32_t i = 0; i < group->load->clients; i++)
		waiting += go_on(group, &group->clients[i]);
	while (waiting > 0) {
		const int count = epoll_wait(group->events, ready, EVENTS_MAX, PATIENCE_S * 1000);

		if (count <= 0)
			errx(1, "a server does not answer");
		for (int i = 0; i < count; i++) {
			client_receive(ready[i].data.ptr);
			while ((awaited = client_take(ready[i].data.ptr, &reply)) != NULL)
				reply_check(group->load, awaited, reply);
			waiting -= !go_on(group, ready[i].data.ptr);
		}
	}
	return NULL;
}

static double servers_cpu_us(const struct load *load)
{
	uint64_t ns = 0;

	for (uint32_t i = 0; i < load->pid_count; i++)
		ns += clock_read_ns(load->cpu_clocks[i]);
	return (double)ns / 1e3;
}

void groups_run(struct load *load, double seconds)
{
	const double before_us = servers_cpu_us(load);
	pthread_t threads[LIST_MAX];
	double requests = 0;

	load->duration_ns = (uint64_t)(seconds * 1e9);
	load->began_ns = clock_read_ns(CLOCK_MONOTONIC);
	for (uint32_t i = 0; i < load->server_count; i++) {
		if (pthread_create(&threads[i], NULL, run_group, &load->groups[i]) != 0)
			errx(1, "cannot start a thread");
	}
	for (uint32_t i = 0; i < load->server_count; i++) {
		pthread_join(threads[i], NULL);
		requests += (double)load->groups[i].requests;
	}
	printf("{\"requests\": %.0f, \"requests_per_s\": %.2f, \"cost_us\": %.3f}\n", requests,
	       requests * 1e9 / (double)(clock_read_ns(CLOCK_MONOTONIC) - load->began_ns),
	       (servers_cpu_us(load) - before_us) / requests);
	fflush(stdout);
}
