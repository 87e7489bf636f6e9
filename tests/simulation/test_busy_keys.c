/* SPDX-License-Identifier: BSD-3-Clause */
/* Redis clients at all workers share one key, through the production code of the TCP front. None of
 * them may be told a value that a failover undoes (invariant 10).
 *
 * The key holds a number. Each write adds 1 to its upper half, the count, and a random amount to
 * its lower half. So a lost write shows when its count is later told with another lower half.
 * A large value repeats the number, so that a mixture of two writes shows too.
 *
 * With asynchronous replication, a failover may undo the writes behind the last one that a WAIT has
 * confirmed. All other checks hold then too, and a migration undoes nothing.
 */
#include <sys/syscall.h>
#include <unistd.h>

#include "dataplane/front/front_host.h"
#include "dataplane/replication/replication_state.h"
#include "dataplane/resp/resp_session.h"
#include "dataplane/resp/resp_state.h"
#include "tests/simulation/quiet_scenes.h"

#define CLIENTS_PER_WORKER 2u
#define COUNT_SHIFT 32
#define COUNT_MAX (1u << 18)
/* Under load, all clients begin a command at the same multiples of this time, so that they meet. */
#define TICK_US (100 * MS)

/* A large value repeats the number with so many digits. */
#define DIGITS 20u
#define REPEATS_MAX 1024u
#define TEXT_SIZE (DIGITS * REPEATS_MAX + 1024)

/* The number is the key's value, or the field "n" of a hash. */
static const struct form {
	bool is_hash;
	/* This is a power of two. */
	uint32_t repeats;
} forms[] = { { false, 1 }, { true, 1 }, { false, REPEATS_MAX }, { true, 256 } };

/* Each of these commands tells the value that it has found. */
enum command {
	/* This is a transaction, or a script if the value is large. */
	ADD,
	ADD_BY_SCRIPT,
	/* WATCH and a read are followed by a COMMIT when their replies have come. */
	ADD_WATCHED,
	/* This ADD is followed by a WAIT for all replicas. */
	ADD_AND_WAIT,
	/* This command writes only if the key is absent, as a lock or a limiter does. */
	TRY,
	/* This command changes only the TTL, and reads only the end of a large string. */
	TOUCH,
	READ,
	READ_BY_SCRIPT,
	/* For a string, this is the only command that needs no update. */
	GET,
	COMMAND_COUNT,
	COMMIT = COMMAND_COUNT,
};

struct client {
	struct resp_session session;
	bool is_waiting;
	enum command command;
	uint64_t amount;
	/* The command, or the read before a COMMIT, has found this value. */
	uint64_t found;
	/* When the command began, this was the highest count that anybody had been told. */
	uint64_t floor;
	/* These are the fields of 'busy' when the command began. */
	uint64_t confirmed;
	uint32_t generation, loss_count;
	uint64_t tick;
	size_t input_size, done, heard_size;
	char input[TEXT_SIZE];
	char heard[TEXT_SIZE];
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
	const struct form *form;
	char key[24];
	uint64_t floor;
	/* This is the highest count that a WAIT has confirmed. */
	uint64_t confirmed;
	/* So many failovers with asynchronous replication may have undone later writes. */
	uint32_t loss_count;
	/* These are the values that were told, by their counts, or 0. */
	uint64_t told[COUNT_MAX];
	uint64_t answered, failed, reserved;
	/* These count the replies that were checked, by form and command. */
	uint64_t checked[RTE_DIM(forms)][COMMIT + 1];
	/* While a front has its turn, this is the time of all clocks. Otherwise it is 0. */
	uint64_t front_ns;
} busy;

/* This replaces the C library's function. A front shares its time by how long scripts take, so the
 * seed must determine that. One reading in 16 comes late, which makes a command wait for its share.
 * The thread's CPU time stands still, so that no script meets its limit.
 */
int clock_gettime(clockid_t id, struct timespec *time)
{
	if (busy.front_ns == 0)
		return (int)syscall(SYS_clock_gettime, id, time);
	*time = (struct timespec){ .tv_sec = 1 };
	if (id == CLOCK_THREAD_CPUTIME_ID)
		return 0;
	busy.front_ns += prng_next(&busy.prng) % 16 == 0 ? FRONT_TURN_NS : 1000;
	*time = (struct timespec){ (time_t)(busy.front_ns / 1000000000),
				   (long)(busy.front_ns % 1000000000) };
	return 0;
}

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
	busy.floor = busy.confirmed = 0;
	memset(busy.told, 0, sizeof(busy.told));
	do
		snprintf(busy.key, sizeof(busy.key), "busy-%u-%u", busy.generation, number++);
	while (wire_place_key(busy.key, strlen(busy.key), busy.sim->partition_count, false) !=
	       neighbour()->partition);
}

/* A failover with asynchronous replication has happened, and the new owner has told nothing yet. */
static void allow_loss(void)
{
	memset(&busy.told[busy.confirmed + 1], 0, (busy.floor - busy.confirmed) * sizeof(uint64_t));
	busy.floor = busy.confirmed;
	busy.loss_count++;
}

/* A command that was under way during an allowed loss may have met either owner. Its value joins
 * those that were told only if it 'is_confirmed'.
 */
static void note_told(const struct client *client, uint64_t value, bool is_confirmed)
{
	const bool may_be_lost = client->loss_count != busy.loss_count;
	const uint64_t floor = may_be_lost ? client->confirmed : client->floor;
	const uint64_t count = value >> COUNT_SHIFT;

	CU_ASSERT_FATAL(count < COUNT_MAX);
	if (count < floor)
		sim_history_violate(&busy.sim->history, 10,
				    "%s goes back from %" PRIu64 " writes to %" PRIu64, busy.key,
				    floor, count);
	if (may_be_lost && !is_confirmed)
		return;
	if (busy.told[count] != 0 && busy.told[count] != value)
		sim_history_violate(&busy.sim->history, 10,
				    "%s is told with two values after %" PRIu64 " writes", busy.key,
				    count);
	busy.told[count] = value;
	busy.floor = RTE_MAX(busy.floor, count);
	if (is_confirmed)
		busy.confirmed = RTE_MAX(busy.confirmed, count);
}

/* Returns the number in the first string of the replies, or 0 if that is null or empty. */
static uint64_t read_found(const struct client *client)
{
	const char *head = strchr(client->heard, '$'), *text;
	char digits[DIGITS + 1] = { 0 };
	long size;

	CU_ASSERT_PTR_NOT_NULL_FATAL(head);
	size = strtol(head + 1, NULL, 10);
	text = strchr(head, '\n') + 1;
	if (size > DIGITS && (size != DIGITS * busy.form->repeats ||
			      memcmp(text, text + DIGITS, (size_t)size - DIGITS) != 0))
		sim_history_violate(&busy.sim->history, 10, "%s has bytes of two writes", busy.key);
	return size > 0 ? strtoull(memcpy(digits, text, DIGITS), NULL, 10) : 0;
}

static bool ends_with(const struct client *client, const char *text)
{
	return client->heard_size >= strlen(text) &&
	       strcmp(client->heard + client->heard_size - strlen(text), text) == 0;
}

/* Returns whether the client was told a value of the present key. */
static bool judge(struct client *client)
{
	const enum command command = client->command;
	char all_replicas[24];
	bool is_confirmed;

	client->is_waiting = false;
	sim_tell(busy.sim, "Redis command %d gets %.100s", command, client->heard);
	if (client->heard[0] == '-' || strstr(client->heard, "\n-")) {
		busy.failed++;
		return false;
	}
	busy.answered++;
	if (client->generation != neighbour()->forgotten ||
	    (command == COMMIT && strstr(client->heard, "*-1")))
		return false;
	busy.checked[busy.form - forms][command]++;
	sprintf(all_replicas, "\n:%u\r\n+PONG\r\n", busy.sim->options.copies - 1);
	is_confirmed = command == ADD_AND_WAIT && ends_with(client, all_replicas);
	if (command != COMMIT)
		client->found = read_found(client);
	note_told(client, client->found, is_confirmed);
	if (command == COMMIT || (command <= ADD_AND_WAIT && command != ADD_WATCHED))
		note_told(client, client->found + client->amount, is_confirmed);
	return true;
}

/* ---- what clients send ---- */

__attribute__((format(printf, 2, 3))) static void say(struct client *client, const char *format,
						      ...)
{
	const size_t room = sizeof(client->input) - client->input_size;
	va_list arguments;
	size_t size;

	va_start(arguments, format);
	size = (size_t)vsnprintf(client->input + client->input_size, room, format, arguments);
	va_end(arguments);
	assert(size < room);
	client->input_size += size;
}

/* Says a command for strings, or its twin for a field of a hash. */
static void say_to_number(struct client *client, const char *verb)
{
	say(client, busy.form->is_hash ? "H%s %s n" : "%s %s", verb, busy.key);
}

static void say_get(struct client *client)
{
	say_to_number(client, "GET");
	say(client, "\n");
}

/* Lua would round the sum's digits, so the script stores it and reads it back as text. */
static void say_script(struct client *client, bool adds)
{
	say(client, "EVAL \"local function call(verb, ...) return redis.call(%s, ...) end ",
	    busy.form->is_hash ? "'h' .. verb, KEYS[1], 'n'" : "verb, KEYS[1]");
	say(client, "local old = call('get') ");
	if (adds)
		say(client, "call('set', tonumber(string.sub(old or '0', 1, %u)) + ARGV[1]) ",
		    DIGITS);
	if (adds && busy.form->repeats > 1)
		say(client,
		    "local new = string.sub('%0*d' .. call('get'), -%u) "
		    "while #new < %u do new = new .. new end call('set', new) ",
		    DIGITS, 0, DIGITS, DIGITS * busy.form->repeats);
	say(client, "return old\" 1 %s %" PRIu64 "\n", busy.key, client->amount);
}

static void say_add(struct client *client)
{
	if (busy.form->repeats > 1) {
		say_script(client, true);
		return;
	}
	say(client, "MULTI\n");
	say_get(client);
	say_to_number(client, "INCRBY");
	say(client, " %" PRIu64 "\nEXEC\n", client->amount);
}

static void say_commit(struct client *client)
{
	char digits[DIGITS + 1];
	const size_t size =
		(size_t)sprintf(digits, "%0*" PRIu64, busy.form->repeats > 1 ? DIGITS : 1,
				client->found + client->amount);

	say(client, "MULTI\n%s\r\n$%zu\r\n%s\r\n%s$%zu\r\n",
	    busy.form->is_hash ? "*4\r\n$4\r\nHSET" : "*3\r\n$3\r\nSET", strlen(busy.key), busy.key,
	    busy.form->is_hash ? "$1\r\nn\r\n" : "", size * busy.form->repeats);
	for (uint32_t i = 0; i < busy.form->repeats; i++)
		say(client, "%s", digits);
	say(client, "\r\nEXEC\n");
}

static void say_command(struct client *client)
{
	const bool is_hash = busy.form->is_hash;
	const char *key = busy.key;

	switch (client->command) {
	case ADD:
		say_add(client);
		break;
	case ADD_BY_SCRIPT:
	case READ_BY_SCRIPT:
		say_script(client, client->command == ADD_BY_SCRIPT);
		break;
	case ADD_WATCHED:
		say(client, "WATCH %s\n", key);
		say_get(client);
		break;
	case COMMIT:
		say_commit(client);
		break;
	case ADD_AND_WAIT:
		say_add(client);
		say(client, "WAIT %u 50\n", busy.sim->options.copies - 1);
		break;
	case TRY:
		if (is_hash)
			say(client, "MULTI\nHGET %s n\nHSETNX %s n 0\nEXEC\n", key, key);
		else
			say(client, "SET %s 0 NX GET\n", key);
		break;
	case TOUCH:
		say(client, is_hash ? "MULTI\nHGET %s n\n" : "MULTI\nGETRANGE %s -20 -1\n", key);
		say(client, "EXPIRE %s 2000000000\nEXEC\n", key);
		break;
	case READ:
		say(client, "MULTI\n");
		say_get(client);
		say(client, "EXISTS %s\nEXEC\n", key);
		break;
	case GET:
		say_get(client);
		break;
	}
}

/* The reply to PING marks the end of the command's replies. */
static void begin(struct client *client, enum command command)
{
	if (busy.generation != neighbour()->forgotten)
		choose_key();
	client->is_waiting = true;
	client->command = command;
	client->amount = (UINT64_C(1) << COUNT_SHIFT) + prng_next(&busy.prng) % 10000;
	client->floor = busy.floor;
	client->confirmed = busy.confirmed;
	client->generation = busy.generation;
	client->loss_count = busy.loss_count;
	client->input_size = client->done = client->heard_size = 0;
	if (command != COMMIT)
		say(client, "UNWATCH\n");
	say_command(client);
	say(client, "PING\n");
}

/* ---- the fronts ---- */

/* Returns whether the client has begun a command that needs another turn. */
static bool run_client(struct client *client)
{
	static uint8_t bytes[1u << 17];
	struct front_output output = { .bytes = bytes, .size = sizeof(bytes) };
	const uint64_t tick = busy.sim->now_us / TICK_US;

	if (!client->is_waiting && busy.has_load && client->tick != tick) {
		const uint64_t drawn = prng_next(&busy.prng) % (COMMAND_COUNT + 2);

		client->tick = tick;
		begin(client, drawn < COMMAND_COUNT ? (enum command)drawn : ADD);
	}
	if (!client->is_waiting)
		return false;
	front_session_run(&client->session.front, (const uint8_t *)client->input,
			  client->input_size, &client->done, &output);
	assert(client->heard_size + output.used < sizeof(client->heard));
	*(char *)mempcpy(client->heard + client->heard_size, bytes, output.used) = '\0';
	client->heard_size += output.used;
	if (!ends_with(client, "+PONG\r\n") || !judge(client) || client->command != ADD_WATCHED)
		return false;
	begin(client, COMMIT);
	return true;
}

static void wake(const struct front_of_node *front)
{
	sim_turn_in(busy.sim, front->node->options.index, 20);
}

static void turn_front(void *context)
{
	struct front_of_node *front = context;
	struct unit_node *node = &front->node->dataplane.node;
	bool is_starved = false;
	uint64_t due_ms;

	for (uint32_t i = 0; i < node->shared->worker_count && !front->is_frozen; i++) {
		if (node->stalled >> i & 1)
			continue;
		busy.front_ns = 1 + busy.sim->now_us * 1000;
		for (uint32_t j = 0; j < CLIENTS_PER_WORKER; j++) {
			if (run_client(&front->clients[i][j]))
				wake(front);
			is_starved |= front->clients[i][j].session.front.is_starved;
		}
		front_host_turn(&front->hosts[i]);
		busy.front_ns = 0;
		is_starved |= front->hosts[i].is_starved || front->hosts[i].pools.is_busy;
		if (front->hosts[i].needs_turn)
			wake(front);
		unit_node_receive(node, i, NULL, NULL, 0);
		due_ms = RTE_MAX(front_host_due_ms(&front->hosts[i]), node->cores[i]->now_ms + 1);
		if (due_ms != UINT64_MAX)
			sim_turn_in(busy.sim, front->node->options.index,
				    (due_ms - node->cores[i]->now_ms) * MS);
	}
	if (is_starved)
		sim_turn_in(busy.sim, front->node->options.index, FRONT_STARVED_MS * MS);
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
	front->front.states[DIALECT_RESP] =
		resp_node_create(&(struct resp_settings){ .lets_trusted_script = true });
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

/* 'form' may be any number. */
static void begin_run(struct sim *sim, uint64_t form)
{
	busy.sim = sim;
	busy.form = &forms[form % RTE_DIM(forms)];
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

static uint64_t digest_at(uint32_t index)
{
	const uint32_t partition = neighbour()->partition;
	struct partition_stats stats;

	partition_stats(
		shard_partition(sim_node_core_of(node_at(busy.sim, index), partition)->shard,
				partition),
		&stats);
	return stats.digest;
}

/* Leaves node 0 with a write that its backup lacks. The third node takes the key for busy. */
static struct roles write_in_vain(struct sim *sim, uint32_t form)
{
	struct roles roles;
	struct front_host *host;

	RUN_UNTIL(sim, 20000, are_all_copied(sim));
	begin_run(sim, form);
	roles.backup = sim_is_backup(node_at(sim, 1), neighbour()->partition) ? 1 : 2;
	roles.third = 3 - roles.backup;
	complete(0, ADD_AND_WAIT);
	sim_link_of(sim, 0, roles.backup)->is_data_cut = true;
	ask(0, ADD);
	run_ms(sim, 5);
	CU_ASSERT_EQUAL(front_at(0)->hosts[0].counters[DIALECT_RESP].values[RESP_COUNT_STEP_WRITES],
			1 + sim->options.acknowledges_locally);
	CU_ASSERT(digest_at(0) != digest_at(roles.backup));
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
	sim_crash_node(sim, 0);
	if (sim->options.acknowledges_locally)
		allow_loss();
	RUN_UNTIL(sim, 10000, serves(sim, roles.backup, neighbour()->partition));
	CU_ASSERT_EQUAL(neighbour()->forgotten, 0);
}

/* The round writes nothing, or has such a command before its write. */
QUIET_SCENES(a_tentative_value_is_not_told, 2 * RTE_DIM(forms), .node_count = 3, .copies = 2)
{
	const struct roles roles = write_in_vain(sim, variant / 2);
	const struct client *client = ask(roles.third, TRY);
	struct client *second = &front_at(roles.third)->clients[0][1];

	if (variant % 2 == 1)
		begin(second, ADD);
	RUN_UNTIL(sim, 100, has_reserved(sim));
	run_ms(sim, 20);
	fail_over(sim, roles);
	RUN_UNTIL(sim, 10000, !client->is_waiting && !second->is_waiting);
	complete(roles.backup, ADD);
	complete(roles.third, READ);
	CU_ASSERT_EQUAL(busy.floor, 2 + variant % 2);
}

QUIET_SCENES(no_command_tells_a_lost_write, COMMAND_COUNT *RTE_DIM(forms), .node_count = 3,
	     .copies = 2)
{
	const struct roles roles = write_in_vain(sim, variant);
	const struct client *client = ask(roles.third, (enum command)(variant / RTE_DIM(forms)));

	run_ms(sim, 100);
	CU_ASSERT(client->is_waiting);
	fail_over(sim, roles);
	RUN_UNTIL(sim, 20000, !client->is_waiting);
	complete(roles.backup, ADD);
	complete(roles.third, READ);
}

static uint8_t ignore_answer(void *context __rte_unused, struct proxy_request *request __rte_unused)
{
	return 0;
}

/* RENAME, memcached's large appends and all nodes of earlier releases reserve in this way. */
QUIET_SCENES(a_reserving_read_that_is_not_tentative_waits, WIRE_RESERVATION_LEVEL_MAX + 1,
	     .node_count = 3, .copies = 2)
{
	const struct roles roles = write_in_vain(sim, 0);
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
	const struct roles roles = write_in_vain(sim, 0);
	struct front_of_node *front = front_at(roles.third);
	const struct client *client = ask(roles.third, ADD);

	RUN_UNTIL(sim, 10, proxy_open(front->hosts[0].proxy) > 0);
	front->is_frozen = true;
	/* The owner answers although its backup hears nothing. */
	RUN_UNTIL(sim, 10, proxy_open(front->hosts[0].proxy) == 0);
	CU_ASSERT(has_reserved(sim));
	fail_over(sim, roles);
	complete(roles.backup, ADD);
	front->is_frozen = false;
	RUN_UNTIL(sim, 10000, !client->is_waiting);
	CU_ASSERT_EQUAL(front->hosts[0].counters[DIALECT_RESP].values[RESP_COUNT_STEP_CONFLICTS],
			1);
	CU_ASSERT_EQUAL(busy.floor, 3);
}

static void begin_load(struct sim *sim, uint32_t variant)
{
	RUN_UNTIL(sim, 20000, are_all_copied(sim));
	begin_run(sim, variant);
	busy.has_load = true;
	run_ms(sim, 500 + variant % 3);
}

/* Under load, the owner executes a chain of writes that no backup gets, and dies. */
static void lose_chain(struct sim *sim, uint32_t variant)
{
	struct roles roles = { 0 };
	uint64_t floor;

	begin_load(sim, variant);
	while (!sim_is_backup(node_at(sim, roles.backup), neighbour()->partition))
		roles.backup++;
	sim_link_of(sim, 0, roles.backup)->is_data_cut = true;
	run_ms(sim, 200);
	CU_ASSERT(has_reserved(sim));
	floor = busy.floor;
	fail_over(sim, roles);
	RUN_UNTIL(sim, 20000, busy.floor > floor + 100);
	busy.has_load = false;
}

QUIET_SCENES(a_chain_of_lost_writes_is_not_told, 24, .node_count = 5, .copies = 2,
	     .worker_count = 2)
{
	lose_chain(sim, variant);
}

/* ---- values of which the owner takes one upload at a time ---- */

/* Links carry 10 Gbit/s. Without a rate, the frames of all uploads would arrive within the same
 * 200 microseconds and in any order, and the owner joins only so many datagrams at a time.
 */
static void give_links_a_rate(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count * sim->node_count; i++) {
		struct link *link = sim_link_of(sim, i / sim->node_count, i % sim->node_count);

		link->bytes_per_s = 1250000000;
		link->clogged_until_us = UINT64_MAX;
	}
}

static uint64_t count_at_fronts(uint32_t counter)
{
	uint64_t sum = 0;

	for (uint32_t i = 0; i < busy.sim->node_count; i++) {
		struct front_totals totals;

		front_node_add_up(&front_at(i)->front, DIALECT_RESP, &totals);
		sum += totals.sums[counter];
	}
	return sum;
}

/* Lets one client of each worker add to the number 'count' times, and another one read meanwhile.
 * Returns when they have finished, or after 'ms'.
 */
static void add_at_all_workers(uint64_t count, uint32_t ms)
{
	const uint64_t end_us = busy.sim->now_us + ms * MS;
	uint64_t begun[SIM_NODE_MAX][SIM_WORKER_MAX] = { 0 };
	bool is_waiting = true;

	while (is_waiting && busy.sim->now_us < end_us) {
		is_waiting = false;
		for (uint32_t i = 0; i < busy.sim->node_count; i++) {
			for (uint32_t j = 0; j < busy.sim->options.worker_count; j++) {
				struct client *writer = &front_at(i)->clients[j][0];
				struct client *reader = writer + 1;

				if (!writer->is_waiting && begun[i][j] < count) {
					begin(writer, begun[i][j]++ % 2 ? ADD_BY_SCRIPT : ADD);
					if (!reader->is_waiting)
						begin(reader, GET);
					wake(front_at(i));
				}
				is_waiting |= writer->is_waiting || reader->is_waiting;
			}
		}
		run_ms(busy.sim, 1);
	}
	CU_ASSERT_FALSE(is_waiting);
}

/* The uploads of the first round wait for the key's holder, and fill the owner's room for uploads. */
QUIET_SCENES(all_workers_take_turns_at_a_large_hash, 8, .node_count = 3, .copies = 2,
	     .worker_count = 3)
{
	const uint32_t writer_count = sim->node_count * sim->options.worker_count, count = 8;
	const uint64_t failed = busy.failed;
	struct client *client;

	RUN_UNTIL(sim, 20000, are_all_copied(sim));
	begin_run(sim, 1);
	give_links_a_rate(sim);
	client = ask(0, ADD);
	client->input_size -= strlen("PING\n");
	say(client,
	    "EVAL \"local s = 'x' while #s < %u do s = s .. s end "
	    "return redis.call('hset', KEYS[1], 'padding', s)\" 1 %s\nPING\n",
	    UNIT_NODE_LARGE_VALUE_MAX / 2, busy.key);
	RUN_UNTIL(sim, 1000, !client->is_waiting);
	CU_ASSERT(ends_with(client, ":1\r\n+PONG\r\n"));
	/* A write takes about 20 ms, and one that waits for a blocked upload takes 250 ms. */
	add_at_all_workers(count, writer_count * count * 40);
	CU_ASSERT_EQUAL(busy.failed, failed);
	CU_ASSERT_EQUAL(busy.floor, 1 + writer_count * count);
	CU_ASSERT(unit_node_counter(&node_at(sim, 0)->dataplane.node, "uploads_full") > 0);
	/* A worker loses its first round, in which it does not know that the key is busy, and
	 * seldom another.
	  */
	CU_ASSERT(count_at_fronts(RESP_COUNT_STEP_CONFLICTS) <= writer_count + 2);
}

/* ---- asynchronous replication ---- */

#define ASYNCHRONOUS .copies = 2, .acknowledges_locally = true

QUIET_SCENES(a_failover_undoes_no_write_that_wait_has_confirmed, 24, ASYNCHRONOUS, .node_count = 5,
	     .worker_count = 2)
{
	lose_chain(sim, variant);
	CU_ASSERT(busy.confirmed > 0);
}

/* The client has watched a write that is lost. The new owner then makes as many writes. */
QUIET_SCENES(a_watched_write_that_is_lost_aborts_the_transaction, RTE_DIM(forms), ASYNCHRONOUS,
	     .node_count = 3)
{
	const struct roles roles = write_in_vain(sim, variant);
	const struct client *client = ask(roles.third, ADD_WATCHED);

	RUN_UNTIL(sim, 100, client->command == COMMIT);
	front_at(roles.third)->is_frozen = true;
	CU_ASSERT_EQUAL(client->found >> COUNT_SHIFT, 2);
	fail_over(sim, roles);
	complete(roles.backup, ADD);
	front_at(roles.third)->is_frozen = false;
	wake(front_at(roles.third));
	RUN_UNTIL(sim, 10000, !client->is_waiting);
	CU_ASSERT_PTR_NOT_NULL(strstr(client->heard, "*-1"));
	complete(roles.third, READ);
	CU_ASSERT_EQUAL(busy.floor, 2);
}

QUIET_SCENES(a_migration_undoes_no_asynchronous_write, 2 * RTE_DIM(forms), ASYNCHRONOUS,
	     .node_count = 4, .worker_count = 2)
{
	begin_load(sim, variant);
	for (uint32_t target = 1; target < sim->node_count; target++) {
		const uint64_t floor = busy.floor;

		/* The migration begins shortly before the clients' next commands. */
		run_ms(sim, (2 * TICK_US - sim->now_us % TICK_US) / MS - 2 * variant);
		move_to(sim, target, neighbour()->partition);
		RUN_UNTIL(sim, 20000, are_all_copied(sim) && busy.floor > floor + 20);
	}
	busy.has_load = false;
}

/* ---- WAIT ---- */

/* Writes a key of the partition at node 0, and returns whether WAIT then counts a replica. */
static bool is_write_replicated(uint32_t partition)
{
	struct client *client = ask(0, GET);
	char key[16];

	for (uint32_t i = 0;; i++) {
		sprintf(key, "other-%u", i);
		if (wire_place_key(key, strlen(key), PARTITIONS, false) == partition)
			break;
	}
	client->input_size -= strlen("PING\n");
	say(client, "SET %s 1\nWAIT 1 50\nPING\n", key);
	RUN_UNTIL(busy.sim, 1000, !client->is_waiting);
	CU_ASSERT_PTR_NULL(strstr(client->heard, "\n-"));
	return ends_with(client, ":1\r\n+PONG\r\n");
}

static bool has_backup(uint32_t partition)
{
	return cluster_entry(cluster_at(busy.sim, 0), partition)->backups[0].id != 0;
}

/* Breaks the partition's copies at node 0, as a burst of evictions does that outruns their stream. */
static void overflow_stream(uint32_t partition)
{
	struct copy_outs *outs =
		&sim_node_core_of(node_at(busy.sim, 0), partition)->replication->out[partition];

	for (struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		while (out->feed.partition && !out->feed.is_broken)
			replication_feed_check(&out->feed);
	}
}

/* The owner gives up the replica of the first write, and no member or owner changes. */
QUIET_SCENE(wait_does_not_count_a_replica_that_was_dropped, .node_count = 3, .copies = 2)
{
	uint32_t first, second;

	begin_run(sim, 0);
	second = neighbour()->partition;
	first = (second + 1) % PARTITIONS;
	run_ms(sim, 20000);
	CU_ASSERT(is_write_replicated(first) && is_write_replicated(second));
	overflow_stream(first);
	RUN_UNTIL(sim, 10000, !has_backup(first));
	/* WAIT may reply 0, or wait for the new replica. */
	CU_ASSERT(!is_write_replicated(second) || has_backup(first));
	RUN_UNTIL(sim, 10000, has_backup(first));
	CU_ASSERT(is_write_replicated(second));
}

/* ---- seeds ---- */

static void run_with_load(void *context __rte_unused, struct sim *sim)
{
	begin_run(sim, sim->options.seed + sim->options.seed / 4);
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
	memset(busy.checked, 0, sizeof(busy.checked));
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
	for (size_t form = 0; form < RTE_DIM(forms); form++) {
		for (uint32_t command = 0; command <= COMMIT; command++)
			CU_ASSERT(busy.checked[form][command] > 0);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_tentative_value_is_not_told),
		UNIT_TEST(no_command_tells_a_lost_write),
		UNIT_TEST(a_reserving_read_that_is_not_tentative_waits),
		UNIT_TEST(a_new_owner_does_not_reuse_a_lost_version),
		UNIT_TEST(a_chain_of_lost_writes_is_not_told),
		UNIT_TEST(all_workers_take_turns_at_a_large_hash),
		UNIT_TEST(a_failover_undoes_no_write_that_wait_has_confirmed),
		UNIT_TEST(a_watched_write_that_is_lost_aborts_the_transaction),
		UNIT_TEST(a_migration_undoes_no_asynchronous_write),
		UNIT_TEST(wait_does_not_count_a_replica_that_was_dropped),
		UNIT_TEST(a_busy_key_outlives_its_owners_under_all_faults),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("busy_keys", tests);
}
