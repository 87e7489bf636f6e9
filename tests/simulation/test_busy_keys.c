/* SPDX-License-Identifier: BSD-3-Clause */
/* Redis clients at all workers share one key, through the production code of the TCP front. None of
 * them may be told a value that a failover undoes (invariant 10).
 *
 * The key holds a number. Each write adds 1 to its upper half, the count, and a random amount to
 * its lower half. So a lost write shows when its count is later told with another lower half.
 */
#include "dataplane/front/front_host.h"
#include "dataplane/resp/resp_session.h"
#include "dataplane/resp/resp_state.h"
#include "tests/simulation/quiet_scenes.h"

#define CLIENTS_PER_WORKER 2u
#define COUNT_SHIFT 32
#define COUNT_MAX (1u << 18)
/* Under load, all clients begin a command at the same multiples of this time, so that they meet. */
#define TICK_US (100 * MS)

/* Each of these commands needs an update, and tells the value that it has found. */
enum command {
	ADD,
	/* This command writes only if the key is absent, as a lock or a limiter does. */
	TRY,
	READ,
	COMMAND_COUNT,
};

struct client {
	struct resp_session session;
	bool is_waiting;
	enum command command;
	uint64_t amount;
	/* When the command began, this was the highest count that anybody had been told. */
	uint64_t floor;
	uint32_t generation;
	uint64_t tick;
	char input[160];
	size_t done;
	char heard[1024];
};

/* This is the TCP front of one life of a node. */
struct front_of_node {
	struct sim_node *node;
	struct front_node front;
	/* The front gets no turn, as if its thread were slow. */
	bool is_frozen;
	struct front_host hosts[SIM_WORKER_MAX];
	struct client clients[SIM_WORKER_MAX][CLIENTS_PER_WORKER];
};

static struct {
	struct sim *sim;
	struct prng prng;
	bool has_load;
	/* The key's partition has been lost so often with all its copies. Each loss starts a new key. */
	uint32_t generation;
	char key[24];
	uint64_t floor;
	/* These are the values that were told, by their counts, or 0. */
	uint64_t told[COUNT_MAX];
	uint64_t answered, failed, reserved;
} busy;

/* ---- what clients are told ---- */

/* The key shares the partition of the history's first key, which shows when a loss is forgiven. */
static const struct sim_key *neighbour(void)
{
	return &busy.sim->history.keys[0];
}

static void choose_key(void)
{
	uint32_t number = 0;

	busy.generation = neighbour()->forgotten;
	busy.floor = 0;
	memset(busy.told, 0, sizeof(busy.told));
	do
		snprintf(busy.key, sizeof(busy.key), "busy-%u-%u", busy.generation, number++);
	while (wire_place_key(busy.key, strlen(busy.key), busy.sim->partition_count, false) !=
	       neighbour()->partition);
}

static void note_told(const struct client *client, uint64_t value)
{
	const uint64_t count = value >> COUNT_SHIFT;

	CU_ASSERT_FATAL(count < COUNT_MAX);
	if (count < client->floor)
		sim_history_violate(&busy.sim->history, 10,
				    "%s goes back from %" PRIu64 " writes to %" PRIu64, busy.key,
				    client->floor, count);
	if (busy.told[count] != 0 && busy.told[count] != value)
		sim_history_violate(&busy.sim->history, 10,
				    "%s is told with two values after %" PRIu64 " writes", busy.key,
				    count);
	busy.told[count] = value;
	busy.floor = RTE_MAX(busy.floor, count);
}

/* The first string of the replies is the value that the command has found. */
static void judge(struct client *client)
{
	const char *string = strchr(client->heard, '$');
	uint64_t value;

	client->is_waiting = false;
	if (client->heard[0] == '-' || strstr(client->heard, "\n-")) {
		busy.failed++;
		return;
	}
	CU_ASSERT_PTR_NOT_NULL_FATAL(string);
	busy.answered++;
	if (client->generation != neighbour()->forgotten)
		return;
	value = string[1] == '-' ? 0 : strtoull(strchr(string, '\n'), NULL, 10);
	note_told(client, value);
	if (client->command == ADD)
		note_told(client, value + client->amount);
}

static void begin(struct client *client, enum command command)
{
	const char *key = busy.key;

	if (busy.generation != neighbour()->forgotten)
		choose_key();
	client->is_waiting = true;
	client->command = command;
	client->amount = (UINT64_C(1) << COUNT_SHIFT) + prng_next(&busy.prng) % 10000;
	client->floor = busy.floor;
	client->generation = busy.generation;
	client->done = 0;
	client->heard[0] = '\0';
	if (command == ADD)
		sprintf(client->input, "MULTI\nGET %s\nINCRBY %s %" PRIu64 "\nEXEC\n", key, key,
			client->amount);
	else if (command == TRY)
		sprintf(client->input, "SET %s 0 NX GET\n", key);
	else
		sprintf(client->input, "MULTI\nGET %s\nSTRLEN %s\nEXEC\n", key, key);
}

/* ---- the fronts ---- */

static void run_client(struct client *client)
{
	static uint8_t bytes[1u << 17];
	struct front_output output = { .bytes = bytes, .size = sizeof(bytes) };
	const uint64_t tick = busy.sim->now_us / TICK_US;
	size_t size;

	if (!client->is_waiting && busy.has_load && client->tick != tick) {
		const uint64_t drawn = prng_next(&busy.prng) % (2 * COMMAND_COUNT);

		client->tick = tick;
		begin(client, drawn < COMMAND_COUNT ? (enum command)drawn : ADD);
	}
	if (!client->is_waiting)
		return;
	size = strlen(client->input);
	front_session_run(&client->session.front, (const uint8_t *)client->input, size,
			  &client->done, &output);
	strncat(client->heard, (const char *)bytes, output.used);
	if (client->done == size && !client->session.front.first && !client->session.batch)
		judge(client);
}

static void wake(const struct front_of_node *front)
{
	sim_turn_in(busy.sim, front->node->options.index, 20);
}

static void turn_front(void *context)
{
	struct front_of_node *front = context;
	struct unit_node *node = &front->node->dataplane.node;

	for (uint32_t i = 0; i < node->shared->worker_count && !front->is_frozen; i++) {
		if (node->stalled >> i & 1)
			continue;
		for (uint32_t j = 0; j < CLIENTS_PER_WORKER; j++)
			run_client(&front->clients[i][j]);
		front_host_turn(&front->hosts[i]);
		if (front->hosts[i].needs_turn)
			wake(front);
		unit_node_receive(node, i, NULL, NULL, 0);
	}
	if (busy.has_load)
		sim_turn_in(busy.sim, front->node->options.index,
			    TICK_US - busy.sim->now_us % TICK_US);
}

static struct front_of_node *front_of(const struct front_host *host)
{
	return container_of(host->node, struct front_of_node, front);
}

static void note_ready(struct front_session *session)
{
	wake(front_of(session->host));
}

static void take_answer(void *context, struct rte_mbuf *mbuf)
{
	struct front_host *host = context;

	proxy_answer(host->proxy, mbuf);
	wake(front_of(host));
}

static void end_front(void *context)
{
	struct front_of_node *front = context;

	busy.reserved += unit_node_counter(&front->node->dataplane.node, "keys_reserved");
	for (uint32_t i = 0; i < front->front.front_count; i++) {
		for (uint32_t j = 0; j < CLIENTS_PER_WORKER; j++)
			resp_dialect.close(&front->clients[i][j].session.front);
		front_host_fini(&front->hosts[i]);
	}
	resp_node_destroy(front->front.states[DIALECT_RESP]);
	free(front);
}

static void start_front(struct sim_node *node)
{
	static const struct users *const no_users;
	struct front_of_node *front = aligned_alloc(64, RTE_ALIGN(sizeof(*front), 64));

	CU_ASSERT_PTR_NOT_NULL_FATAL(front);
	memset(front, 0, sizeof(*front));
	front->node = node;
	front->front.shared = node->dataplane.node.shared;
	front->front.dialects[DIALECT_RESP] = &resp_dialect;
	front->front.states[DIALECT_RESP] = resp_node_create(&(struct resp_settings){ 0 });
	for (uint32_t i = 0; i < node->options.worker_count; i++) {
		struct front_host *host = &front->hosts[i];

		front->front.hosts[front->front.front_count++] = host;
		*host = (struct front_host){ .core = node->dataplane.node.cores[i],
					     .node = &front->front,
					     .users = &no_users,
					     .ready = note_ready,
					     .large_size_max = 1u << 20 };
		CU_ASSERT_EQUAL_FATAL(front_host_init(host, prng_next(&busy.prng)), 0);
		host->core->guest = (struct core_guest){ .answer = take_answer, .context = host };
		for (uint32_t j = 0; j < CLIENTS_PER_WORKER; j++)
			front_session_init(&front->clients[i][j].session.front, host,
					   &resp_dialect);
	}
	node->guest = (struct sim_guest){ turn_front, end_front, front };
}

static void start_fronts(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (node_at(sim, i) && !node_at(sim, i)->guest.turn)
			start_front(node_at(sim, i));
	}
}

static void begin_run(struct sim *sim)
{
	busy.sim = sim;
	busy.has_load = false;
	prng_init(&busy.prng, sim->options.seed);
	choose_key();
	start_fronts(sim);
}

static struct front_of_node *front_at(uint32_t index)
{
	return node_at(busy.sim, index)->guest.context;
}

/* Begins a command at the node's first client, and returns that client. */
static struct client *ask(uint32_t index, enum command command)
{
	struct client *client = &front_at(index)->clients[0][0];

	CU_ASSERT_FALSE_FATAL(client->is_waiting);
	begin(client, command);
	wake(front_at(index));
	return client;
}

static void complete(uint32_t index, enum command command)
{
	const struct client *client = ask(index, command);
	const uint64_t answered = busy.answered;

	RUN_UNTIL(busy.sim, 10000, !client->is_waiting);
	CU_ASSERT(busy.answered > answered);
}

/* ---- scenes ---- */

struct roles {
	uint32_t backup;
	uint32_t third;
};

/* Leaves node 0 with a write that its backup lacks. The third node takes the key for busy. */
static struct roles write_in_vain(struct sim *sim)
{
	struct roles roles;
	struct front_host *host;

	RUN_UNTIL(sim, 20000, are_all_copied(sim));
	begin_run(sim);
	roles.backup = sim_is_backup(node_at(sim, 1), neighbour()->partition) ? 1 : 2;
	roles.third = 3 - roles.backup;
	complete(0, ADD);
	sim_link_of(sim, 0, roles.backup)->is_data_cut = true;
	ask(0, ADD);
	run_ms(sim, 5);
	CU_ASSERT_EQUAL(unit_node_counter(&node_at(sim, 0)->dataplane.node, "op_cas"), 1);
	host = &front_at(roles.third)->hosts[0];
	resp_hint_busy(&resp_host_of(host)->hints,
		       core_key_hash(host->core->shared, (const uint8_t *)busy.key,
				     (uint16_t)strlen(busy.key)),
		       front_now_ms(host) + RESP_BUSY_MS);
	return roles;
}

static bool has_reserved(const struct sim *sim)
{
	return unit_node_counter(&node_at(sim, 0)->dataplane.node, "keys_reserved") > 0;
}

static void fail_over(struct sim *sim, struct roles roles)
{
	CU_ASSERT(has_reserved(sim));
	sim_crash_node(sim, 0);
	RUN_UNTIL(sim, 10000, serves(sim, roles.backup, neighbour()->partition));
	CU_ASSERT_EQUAL(neighbour()->forgotten, 0);
}

/* The round writes nothing, or has such a command before its write. */
QUIET_SCENES(a_tentative_value_is_not_told, 2, .node_count = 3, .copies = 2)
{
	const struct roles roles = write_in_vain(sim);
	const struct client *client = ask(roles.third, TRY);
	struct client *second = &front_at(roles.third)->clients[0][1];

	if (variant == 1)
		begin(second, ADD);
	run_ms(sim, 20);
	fail_over(sim, roles);
	RUN_UNTIL(sim, 10000, !client->is_waiting && !second->is_waiting);
	complete(roles.backup, ADD);
	complete(roles.third, READ);
	CU_ASSERT_EQUAL(busy.floor, 2 + variant);
}

static uint8_t ignore_answer(void *context __rte_unused, struct proxy_request *request __rte_unused)
{
	return 0;
}

/* RENAME, memcached's large appends and all nodes of earlier releases reserve in this way. */
QUIET_SCENES(a_reserving_read_that_is_not_tentative_waits, WIRE_RESERVATION_LEVEL_MAX + 1,
	     .node_count = 3, .copies = 2)
{
	const struct roles roles = write_in_vain(sim);
	const struct wire_request_op get = unit_operation(WIRE_GET, busy.key, NULL);
	struct proxy *proxy = front_at(roles.third)->hosts[0].proxy;
	struct proxy_request request = { .caller = &(struct front_caller){ ignore_answer } };
	struct proxy_reservation reservation = { .level = (uint8_t)variant };

	proxy_reservation_begin(proxy, &reservation);
	CU_ASSERT_FATAL(proxy_reservation_ask(proxy, &reservation, &request, &get));
	wake(front_at(roles.third));
	RUN_UNTIL(sim, 100, has_reserved(sim));
	run_ms(sim, 20);
	CU_ASSERT_EQUAL(request.outcome, PROXY_OPEN);
	sim_repair(sim);
	RUN_UNTIL(sim, 1000, request.outcome == PROXY_ANSWERED);
	proxy_request_end(proxy, &request);
}

/* The round has read the lost write. Its CAS comes when the new owner has made as many writes. */
QUIET_SCENE(a_new_owner_does_not_reuse_a_lost_version, .node_count = 3, .copies = 2)
{
	const struct roles roles = write_in_vain(sim);
	struct front_of_node *front = front_at(roles.third);
	const struct client *client = ask(roles.third, ADD);

	RUN_UNTIL(sim, 10, proxy_open(front->hosts[0].proxy) > 0);
	front->is_frozen = true;
	/* The owner answers although its backup hears nothing. */
	RUN_UNTIL(sim, 10, proxy_open(front->hosts[0].proxy) == 0);
	fail_over(sim, roles);
	complete(roles.backup, ADD);
	front->is_frozen = false;
	RUN_UNTIL(sim, 10000, !client->is_waiting);
	CU_ASSERT_EQUAL(front->hosts[0].counters[DIALECT_RESP].values[RESP_COUNT_STEP_CONFLICTS],
			1);
	CU_ASSERT_EQUAL(busy.floor, 3);
}

/* Under load, the owner executes a chain of writes that no backup gets, and dies. */
QUIET_SCENES(a_chain_of_lost_writes_is_not_told, 12, .node_count = 5, .copies = 2,
	     .worker_count = 2)
{
	RUN_UNTIL(sim, 20000, are_all_copied(sim));
	begin_run(sim);
	busy.has_load = true;
	run_ms(sim, 500 + variant % 3);
	for (uint32_t i = 1; i < sim->node_count; i++)
		sim_link_of(sim, 0, i)->is_data_cut =
			sim_is_backup(node_at(sim, i), neighbour()->partition);
	run_ms(sim, 200);
	CU_ASSERT(has_reserved(sim));
	sim_crash_node(sim, 0);
	RUN_UNTIL(sim, 10000, busy.floor > 200);
	CU_ASSERT_EQUAL(neighbour()->forgotten, 0);
	busy.has_load = false;
}

/* ---- seeds ---- */

static void run_with_load(void *context __rte_unused, struct sim *sim)
{
	begin_run(sim);
	busy.has_load = true;
	sim_run_steps(sim, sim->steps_left);
	busy.has_load = false;
}

static bool serve_new_lives(void *context __rte_unused, struct sim *sim,
			    const struct sim_event *event __rte_unused)
{
	if (busy.sim)
		start_fronts(sim);
	return false;
}

static void write_once_more(void *context __rte_unused, struct sim *sim)
{
	uint32_t index = 0;

	while (!node_at(sim, index))
		index++;
	RUN_UNTIL(sim, 30000, !front_at(index)->clients[0][0].is_waiting);
	complete(index, ADD);
}

/* BUSY_SEEDS=100..200 runs other seeds. Evictions and flushes would rightly remove the key. */
static void a_busy_key_outlives_its_owners_under_all_faults(void)
{
	const char *range = getenv("BUSY_SEEDS") ?: "1..12";
	const uint64_t first = strtoull(range, NULL, 10);
	const uint64_t last = strtoull(strrchr(range, '.') + 1, NULL, 10);
	const struct sim_script script = { .run = run_with_load,
					   .watch = serve_new_lives,
					   .end = write_once_more,
					   .draws_steps = true };
	uint64_t survivals = 0;

	busy.answered = busy.failed = busy.reserved = 0;
	for (uint64_t seed = first; seed <= last; seed++) {
		busy.sim = NULL;
		survivals += run(&(struct sim_options){
					 .seed = seed,
					 .copies = 2 + (seed % 4 == 0),
					 .faults = SIM_FAULT_ALL &
						   ~(uint64_t)(SIM_FAULT_EXPIRY | SIM_FAULT_FLUSH),
					 .script = &script })
				     .survivals;
	}
	printf("%" PRIu64 " commands were answered, %" PRIu64 " failed, %" PRIu64 " reserved\n",
	       busy.answered, busy.failed, busy.reserved);
	CU_ASSERT(survivals > 0 && busy.failed > 0);
	CU_ASSERT(busy.reserved > busy.answered / 10);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_tentative_value_is_not_told),
		UNIT_TEST(a_reserving_read_that_is_not_tentative_waits),
		UNIT_TEST(a_new_owner_does_not_reuse_a_lost_version),
		UNIT_TEST(a_chain_of_lost_writes_is_not_told),
		UNIT_TEST(a_busy_key_outlives_its_owners_under_all_faults),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("busy_keys", tests);
}
