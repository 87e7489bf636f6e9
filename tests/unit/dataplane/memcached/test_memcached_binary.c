/* SPDX-License-Identifier: BSD-3-Clause */
/* A client of the binary protocol: requests in, responses out, as memcached 1.6 gives them. */
#include <inttypes.h>
#include <sys/param.h>

#include "dataplane/memcached/memcached_binary_reply.h"
#include "tests/unit/dataplane/memcached/memcached_story.h"

#define LARGE 100000u

struct asked {
	uint8_t opcode;
	const char *key;
	const char *value;
	uint32_t value_size; /* 0 = that of the text */
	uint32_t expiry;
	uint64_t cas;
	uint64_t delta;
};

/* What the client is about to send, and what it has learnt. Requests are numbered by their opaque, from 0 in each exchange. */
static struct {
	size_t size;
	uint32_t count;
	size_t step;  /* bytes that arrive in a turn; 0 = many */
	uint64_t cas; /* the last one that was told */
	uint8_t bytes[6 * LARGE];
} client;

static char large[LARGE + 1];

/* The header's sizes are the caller's, right or wrong. */
static void add_header(uint8_t opcode, uint32_t extras_size, uint32_t key_size, uint32_t body_size,
		       uint64_t cas)
{
	uint8_t *at = client.bytes + client.size;

	memset(at, 0, 24);
	at[0] = 0x80;
	at[1] = opcode;
	wire_put_u16(at + 2, (uint16_t)key_size);
	at[4] = (uint8_t)extras_size;
	wire_put_u32(at + 8, body_size);
	wire_put_u32(at + 12, client.count++);
	wire_put_u64(at + 16, cas);
	client.size += 24;
}

static void add_bytes(const void *bytes, size_t size)
{
	CU_ASSERT_FATAL(client.size + size + 24 <= sizeof(client.bytes));
	if (size > 0)
		memcpy(client.bytes + client.size, bytes, size);
	client.size += size;
}

/* Stores have the client flags 7, counters the initial value 40. */
static uint32_t write_extras(uint8_t extras[20], const struct asked *request)
{
	switch (request->opcode) {
	case BINARY_SET:
	case BINARY_SETQ:
	case BINARY_ADD:
	case BINARY_ADDQ:
	case BINARY_REPLACE:
	case BINARY_REPLACEQ:
		wire_put_u32(extras, 7);
		wire_put_u32(extras + 4, request->expiry);
		return 8;
	case BINARY_INCREMENT:
	case BINARY_INCREMENTQ:
	case BINARY_DECREMENT:
	case BINARY_DECREMENTQ:
		wire_put_u64(extras, request->delta);
		wire_put_u64(extras + 8, 40);
		wire_put_u32(extras + 16, request->expiry);
		return 20;
	case BINARY_TOUCH:
	case BINARY_GAT:
	case BINARY_GATQ:
	case BINARY_GATK:
	case BINARY_GATKQ:
	case BINARY_FLUSHQ:
		wire_put_u32(extras, request->expiry);
		return 4;
	default:
		return 0;
	}
}

static void add_request(struct asked request)
{
	uint32_t key_size = request.key ? (uint32_t)strlen(request.key) : 0;
	uint8_t extras[20];
	uint32_t extras_size = write_extras(extras, &request);

	if (request.value && request.value_size == 0)
		request.value_size = (uint32_t)strlen(request.value);
	add_header(request.opcode, extras_size, key_size,
		   extras_size + key_size + request.value_size, request.cas);
	add_bytes(extras, extras_size);
	add_bytes(request.key, key_size);
	add_bytes(request.value, request.value_size);
}

#define ASK(name, ...) add_request((struct asked){ .opcode = BINARY_##name, __VA_ARGS__ })

/* A response as "OPAQUE:STATUS", then what it has of: c for a CAS value, fFLAGS, kKEY, and its value. The message of an error is left out. */
static size_t describe(FILE *text, const uint8_t *at)
{
	uint32_t key_size = wire_get_u16(at + 2), status = wire_get_u16(at + 6);
	uint32_t value_size = wire_get_u32(at + 8) - at[4] - key_size;
	const uint8_t *value = at + 24 + at[4] + key_size;

	CU_ASSERT_FATAL(at[0] == 0x81 && at[5] == 0 && (at[4] == 0 || at[4] == 4));
	fprintf(text, "%u:%x", wire_get_u32(at + 12), status);
	if (wire_get_u64(at + 16) != 0) {
		client.cas = wire_get_u64(at + 16);
		fprintf(text, " c");
	}
	if (at[4] > 0)
		fprintf(text, " f%u", wire_get_u32(at + 24));
	if (key_size > 0)
		fprintf(text, " k%.*s", (int)key_size, (const char *)at + 24 + at[4]);
	if (status == 0 && (at[1] == BINARY_INCREMENT || at[1] == BINARY_DECREMENT))
		fprintf(text, " #%" PRIu64, wire_get_u64(value));
	else if (value_size >= LARGE && memcmp(value, large, LARGE) == 0)
		fprintf(text, " LARGE%.*s", (int)(value_size - LARGE), (const char *)value + LARGE);
	else if (status == 0 && value_size > 0)
		fprintf(text, " '%.*s'", (int)MIN(value_size, 40), (const char *)value);
	return (size_t)(value + value_size - at);
}

/* Sends what was asked, lets time pass until all is answered, and compares the responses, unless 'expected' is NULL. */
static void exchange(struct story *story, const char *expected)
{
	size_t step = client.step ? client.step : 30000;
	size_t sent = 0, size, text_size;
	const uint8_t *bytes;
	char *text;
	FILE *stream = open_memstream(&text, &text_size);

	for (uint32_t i = 0; i < 3000 && (sent < client.size || story->session.front.first); i++) {
		size = MIN(client.size - sent, MIN(step, sizeof(story->input) - story->input_size));
		give(story, (const char *)client.bytes + sent, size);
		sent += size;
		turn(story);
		if (sent == client.size)
			unit_cluster_advance(&story->cluster, 5);
	}
	size = heard(story);
	bytes = (const uint8_t *)said(story);
	for (size_t at = 0; at < size; at += describe(stream, bytes + at))
		fputs(at > 0 ? ", " : "", stream);
	fclose(stream);
	if (expected && strcmp(text, expected) != 0) {
		CU_FAIL("other responses");
		fprintf(stderr, "  said       %s\n  instead of %s\n", text, expected);
	}
	free(text);
	client.size = 0;
	client.count = 0;
}

/* Partitions belong to two nodes in turn. */
static struct story *begin_spread(void)
{
	struct story *story = begin(2, 1);

	for (uint32_t p = 0; p < UNIT_CLUSTER_PARTITIONS; p++)
		unit_cluster_agree(&story->cluster, p, (uint16_t)(p % 2), 2);
	unit_cluster_introduce(&story->cluster);
	return story;
}

static void connect_again(struct story *story)
{
	memcached_dialect.close(&story->session.front);
	front_session_init(&story->front, &story->host, &memcached_dialect);
	story->session.stats = stats;
	story->input_size = 0;
}

/* Asks by another connection, in text. */
static void talk_aside(struct story *story, const char *input, const char *expected)
{
	connect_again(story);
	talk(story, input, expected);
	connect_again(story);
}

/* ---- requests ---- */

static void ask_everything(struct story *story)
{
	ASK(SET, .key = "a", .value = "2");
	ASK(ADD, .key = "a", .value = "x");
	ASK(REPLACE, .key = "b", .value = "x");
	ASK(APPEND, .key = "a", .value = "3");
	ASK(PREPEND, .key = "a", .value = "1");
	ASK(APPEND, .key = "b", .value = "x");
	ASK(GET, .key = "a");
	ASK(GETK, .key = "a");
	ASK(GET, .key = "b");
	ASK(GETK, .key = "b");
	exchange(story, "0:0 c, 1:2, 2:1, 3:0 c, 4:0 c, 5:5, 6:0 c f7 '123', 7:0 c f7 ka '123', "
			"8:1, 9:1 kb");
	ASK(TOUCH, .key = "a");
	ASK(TOUCH, .key = "b");
	ASK(GAT, .key = "a");
	ASK(GATK, .key = "a");
	ASK(INCREMENT, .key = "a", .delta = 7);
	ASK(DECREMENT, .key = "a", .delta = 1000);
	ASK(INCREMENT, .key = "b", .expiry = UINT32_MAX);
	ASK(INCREMENT, .key = "b", .delta = 7);
	ASK(ADD, .key = "c", .value = "");
	ASK(INCREMENT, .key = "c");
	exchange(story, "0:0 c f7, 1:1, 2:0 c f7 '123', 3:0 c f7 ka '123', 4:0 c #130, 5:0 c #0, "
			"6:1, 7:0 c #40, 8:0 c, 9:6");
	ASK(DELETE, .key = "a");
	ASK(DELETE, .key = "a");
	ASK(FLUSH);
	ASK(GET, .key = "b");
	ASK(VERSION);
	ASK(STAT, .key = "items");
	ASK(NOOP);
	exchange(story, "0:0, 1:1, 2:0, 3:1, 4:0 '1.6.99', 5:0 kargument ''items'', 5:0, 6:0");
}

static void answers_as_memcached_whatever_the_pieces(void)
{
	struct story *story = begin_spread();

	ask_everything(story);
	CU_ASSERT_EQUAL(story->session.front.counters->values[MEMCACHED_COUNT_TOUCH_HITS], 3);
	CU_ASSERT_EQUAL(story->session.front.counters->values[MEMCACHED_COUNT_CMD_GET], 7);
	client.step = 1;
	ask_everything(story);
	client.step = 0;
	ASK(QUIT);
	ASK(NOOP);
	exchange(story, "0:0");
	CU_ASSERT(story->session.front.is_over);
	end(story);
}

/* A quiet read says no miss, a quiet write no success. */
static void quiet_forms_say_the_rest(void)
{
	struct story *story = begin_spread();

	ASK(SETQ, .key = "a", .value = "1");
	ASK(ADDQ, .key = "a", .value = "x");
	ASK(REPLACEQ, .key = "a", .value = "2");
	ASK(APPENDQ, .key = "a", .value = "3");
	ASK(PREPENDQ, .key = "a", .value = "1");
	ASK(INCREMENTQ, .key = "a", .delta = 10);
	ASK(DECREMENTQ, .key = "a", .delta = 1);
	ASK(GETQ, .key = "b");
	ASK(GETKQ, .key = "b");
	ASK(GATQ, .key = "b");
	ASK(GATKQ, .key = "b");
	ASK(GETQ, .key = "a");
	ASK(GETKQ, .key = "a");
	ASK(GATQ, .key = "a");
	ASK(GATKQ, .key = "a");
	ASK(DELETEQ, .key = "a");
	ASK(DELETEQ, .key = "a");
	ASK(FLUSHQ);
	ASK(QUITQ);
	exchange(story, "1:2, 11:0 c f7 '132', 12:0 c f7 ka '132', 13:0 c f7 '132', 14:0 c f7 ka "
			"'132', 16:1");
	CU_ASSERT(story->session.front.is_over);
	end(story);
}

static void every_write_takes_a_cas_value(void)
{
	static const uint8_t opcodes[] = { BINARY_SET, BINARY_ADD, BINARY_REPLACE, BINARY_APPEND,
					   BINARY_PREPEND };
	struct story *story = begin_spread();

	ASK(SET, .key = "a", .value = "0");
	exchange(story, "0:0 c");
	for (size_t i = 0; i < sizeof(opcodes); i++) {
		struct asked request = { .opcode = opcodes[i],
					 .key = "a",
					 .value = "1",
					 .expiry = 100,
					 .cas = client.cas };

		add_request(request);
		add_request(request);
		request.key = "b";
		add_request(request);
		exchange(story, i < 3 ? "0:0 c, 1:2, 2:1" : "0:0 c, 1:2, 2:5");
	}
	ASK(INCREMENT, .key = "a", .delta = 1, .cas = client.cas);
	ASK(INCREMENT, .key = "a", .delta = 1, .cas = client.cas);
	ASK(DELETE, .key = "a", .cas = client.cas);
	exchange(story, "0:0 c #112, 1:2, 2:2");
	talk_aside(story, "mg a f t\r\n", "HD f7 t100\r\n");
	ASK(DELETE, .key = "a", .cas = client.cas);
	exchange(story, "0:0");
	end(story);
}

/* Unlike in text, a time has no sign. */
static void times_reach_beyond_2038(void)
{
	struct story *story = begin_spread();

	ASK(SETQ, .key = "a", .value = "x", .expiry = 0x90000000);
	ASK(GET, .key = "a");
	ASK(TOUCH, .key = "a", .expiry = 50);
	ASK(INCREMENT, .key = "n", .expiry = 60);
	ASK(INCREMENT, .key = "n", .expiry = 70);
	exchange(story, "1:0 c f7 'x', 2:0 c f7, 3:0 c #40, 4:0 c #40");
	talk_aside(story, "mg a t\r\nmg n t\r\n", "HD t50\r\nHD t60\r\n");
	ASK(FLUSHQ, .expiry = 30);
	ASK(GET, .key = "n");
	exchange(story, "1:0 c f0 '40'");
	end(story);
}

static void large_values_come_back(void)
{
	struct story *story = begin_spread();

	ASK(SET, .key = "a", .value = large);
	ASK(ADDQ, .key = "a", .value = large);
	ASK(GETKQ, .key = "a");
	ASK(APPENDQ, .key = "a", .value = "!");
	ASK(GAT, .key = "a");
	ASK(TOUCH, .key = "a");
	exchange(story, "0:0 c, 1:2, 2:0 c f7 ka LARGE, 4:0 c f7 LARGE!, 5:0 c f7");
	ASK(APPEND, .key = "a", .value = "?", .cas = client.cas);
	ASK(APPEND, .key = "a", .value = large, .cas = client.cas);
	ASK(GET, .key = "a");
	exchange(story, "0:0 c, 1:2, 2:0 c f7 LARGE!?");
	/* too large: what would add up, and what is sent; a store keeps the item */
	for (uint32_t size = 2 * LARGE; size <= UNIT_NODE_LARGE_VALUE_MAX + LARGE; size += LARGE) {
		ASK(APPENDQ, .key = "a", .value = large);
		exchange(story, size <= UNIT_NODE_LARGE_VALUE_MAX ? "" : "0:3");
	}
	story->cluster.nodes[0].shared->large_value_size_max = LARGE - 1;
	front_host_read_core(&story->host);
	ASK(APPENDQ, .key = "a", .value = large);
	ASK(SETQ, .key = "a", .value = large);
	ASK(TOUCH, .key = "a");
	exchange(story, "0:3, 1:3, 2:0 c f7");
	story->cluster.nodes[0].route->is_cache = true;
	ASK(SETQ, .key = "a", .value = large);
	ASK(GET, .key = "a");
	exchange(story, "0:3, 1:1");
	end(story);
}

/* Stores values of 'size' bytes until one is refused. */
static void fill(struct story *story, uint32_t size)
{
	const uint64_t *refused =
		&story->session.front.counters->values[MEMCACHED_COUNT_STORE_NO_MEMORY];
	const uint64_t before = *refused;
	char key[32];

	for (uint32_t i = 0; *refused == before && i < 1500; i++) {
		sprintf(key, "%u:%u", size, i);
		ASK(SETQ, .key = key, .value = large, .value_size = size);
		exchange(story, NULL);
	}
	CU_ASSERT(*refused > before);
}

static void a_full_node_touches_its_items(void)
{
	struct story *story = begin(1, 1);
	char expected[128];

	ASK(SETQ, .key = "small", .value = large, .value_size = 1300);
	exchange(story, "");
	fill(story, LARGE);
	fill(story, 1300);
	ASK(TOUCH, .key = "small", .expiry = 100);
	ASK(GATQ, .key = "small", .expiry = 100);
	sprintf(expected, "0:0 c f7, 1:0 c f7 '%.40s'", large);
	exchange(story, expected);
	end(story);
}

/* Nobody owns a partition. That is never taken for a miss, and a multi-get tells it at its end. */
static void a_multi_get_fails_at_its_end(void)
{
	struct story *story = begin(1, 1);
	char lost[16], key[16], big[16], expected[128];

	key_in(3, lost);
	ASK(SETQ, .key = key_in(4, key), .value = "x");
	ASK(SETQ, .key = key_in(5, big), .value = large);
	exchange(story, "");
	unit_cluster_agree(&story->cluster, 3, WIRE_MAP_NO_OWNER, 2);
	ASK(GETKQ, .key = lost);
	ASK(GETKQ, .key = key);
	ASK(NOOP);
	ASK(NOOP);
	ASK(GETKQ, .key = lost);
	ASK(GETK, .key = big);
	ASK(GETQ, .key = lost);
	ASK(GET, .key = key);
	ASK(SETQ, .key = lost, .value = "x");
	sprintf(expected, "1:0 c f7 k%s 'x', 2:86, 3:0, 5:86, 6:86, 7:0 c f7 'x', 8:86", key);
	exchange(story, expected);
	/* a gat is carried out, so it cannot say "not done" */
	ASK(GETKQ, .key = lost);
	ASK(GAT, .key = key);
	ASK(NOOP);
	exchange(story, "1:0 c f7 'x', 2:86");
	end(story);
}

static void a_cache_fails_each_write_without_an_owner(void)
{
	static const uint8_t opcodes[] = {
		BINARY_SET,       BINARY_SETQ,       BINARY_ADD,       BINARY_ADDQ,
		BINARY_REPLACE,   BINARY_REPLACEQ,   BINARY_APPEND,    BINARY_APPENDQ,
		BINARY_PREPEND,   BINARY_PREPENDQ,   BINARY_DELETE,    BINARY_DELETEQ,
		BINARY_INCREMENT, BINARY_INCREMENTQ, BINARY_DECREMENT, BINARY_DECREMENTQ,
		BINARY_TOUCH,     BINARY_GAT,        BINARY_GATQ,      BINARY_GATK,
		BINARY_GATKQ,
	};
	const uint32_t with_value_count = 10;
	struct story *story = begin(1, 1);
	char key[16];

	key_in(3, key);
	unit_cluster_agree(&story->cluster, 3, WIRE_MAP_NO_OWNER, 2);
	story->cluster.nodes[0].route->is_cache = true;
	story->cluster.nodes[0].route->is_lost[3] = true;
	for (uint32_t i = 0; i < RTE_DIM(opcodes); i++) {
		add_request((struct asked){ opcodes[i], key,
					    .value = i < with_value_count ? "x" : nullptr });
		ASK(GET, .key = key);
		exchange(story, "0:86, 1:1");
	}
	end(story);
}

/* The parser is taken back while the removal waits for the value to be sent. */
static void a_first_request_that_waits_stays_binary(void)
{
	struct story *story = begin_spread();

	ASK(SETQ, .key = "a", .value = large);
	exchange(story, "");
	connect_again(story);
	ASK(GAT, .key = "a", .expiry = 2592001);
	ASK(NOOP);
	exchange(story, "0:0 c f7 LARGE, 1:0");
	end(story);
}

static void failures_of_the_cluster_have_the_words_of_text(void)
{
	static const struct {
		uint8_t result;
		uint16_t status;
		const char *message;
	} cases[] = {
		{ MEMCACHED_NOT_YET, 0x86, "not done, try again" },
		{ MEMCACHED_TOO_FEW_COPIES, 0x86, "not done, too few copies" },
		{ MEMCACHED_UNKNOWN, 0x84, "may be done or not" },
		{ MEMCACHED_REFUSED, 0x83, "not all nodes of the cluster can do this yet" },
		{ MEMCACHED_NO_MEMORY, 0x82, "Out of memory" },
	};
	const struct memcached_form form = { .verb = MEMCACHED_SET, .is_quiet = true };
	uint8_t bytes[MEMCACHED_REPLY_SIZE_MAX];

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		const struct memcached_answer answer = { .result = cases[i].result };

		*memcached_binary_reply_write(bytes, &form, &answer) = '\0';
		CU_ASSERT_EQUAL(wire_get_u16(bytes + 6), cases[i].status);
		CU_ASSERT_STRING_EQUAL((const char *)bytes + 24, cases[i].message);
	}
}

static void stats_keep_within_their_room(void)
{
	static const uint8_t lines[] = "STAT a 1\r\nSTAT bb 2 2\r\nEND\r\n";
	const struct memcached_binary request = { .opcode = BINARY_STAT };
	uint8_t bytes[100];

	for (size_t room = 24; room < sizeof(bytes); room++) {
		const uint8_t *last = memcached_binary_reply_stats(bytes, room, &request, lines,
								   sizeof(lines) - 1);

		CU_ASSERT_EQUAL(last - bytes, room < 50 ? 24 : room < 79 ? 50 : 79);
	}
	memcached_binary_reply_stats(bytes, sizeof(bytes), &request, (const uint8_t *)"ERROR\r\n",
				     7);
	CU_ASSERT_EQUAL(wire_get_u16(bytes + 6), 1);
}

/* ---- bad input ---- */

/* No body is sent, so none is waited for. What came before is answered. */
static void a_wrong_header_ends_the_connection(void)
{
	static const struct {
		uint8_t opcode;
		uint32_t extras_size, key_size, body_size;
		const char *expected;
	} cases[] = {
		{ BINARY_GET, 0, 251, 251, "0:1, 1:4" },
		{ BINARY_GETQ, 0, UINT16_MAX, UINT32_MAX, "0:1, 1:4" },
		{ BINARY_GET, 0, 0, 0, "0:1, 1:4" },
		{ BINARY_GET, 0, 1, 2, "0:1, 1:4" },
		{ BINARY_SETQ, 255, 1, 256, "0:1, 1:4" },
		{ BINARY_SET, 0, 1, 1, "0:1, 1:4" },
		{ BINARY_SET, 8, 1, 8, "0:1, 1:81" },
		{ BINARY_FLUSH, 8, 0, 8, "0:1, 1:4" },
		{ BINARY_NOOP, 0, 1, 1, "0:1, 1:4" },
		{ BINARY_STAT, 0, 0, 1, "0:1, 1:4" },
	};
	const size_t count = sizeof(cases) / sizeof(cases[0]);
	struct story *story = begin(1, 1);

	for (size_t i = 0; i < count; i++) {
		ASK(GET, .key = "a");
		add_header(cases[i].opcode, cases[i].extras_size, cases[i].key_size,
			   cases[i].body_size, 0);
		exchange(story, cases[i].expected);
		CU_ASSERT(story->session.front.is_over);
		connect_again(story);
	}
	ASK(NOOP);
	add_bytes("version\r\nversion\r\nversion\r\n", 27);
	exchange(story, "0:0");
	CU_ASSERT(story->session.front.is_over);
	CU_ASSERT_EQUAL(story->session.front.counters->values[MEMCACHED_COUNT_ERRORS], count + 1);
	end(story);
}

static void what_is_refused_is_thrown_away(void)
{
	struct story *story = begin(1, 1);

	add_request((struct asked){ .opcode = 0x1b, .key = "key", .value = large });
	ASK(NOOP);
	exchange(story, "0:81, 1:0");
	add_header(BINARY_APPEND, 0, 1, UINT32_MAX, 0);
	add_bytes(large, LARGE);
	exchange(story, "0:3");
	CU_ASSERT_EQUAL(story->host.large_size, 0);
	CU_ASSERT_EQUAL(story->input_size, 0);
	CU_ASSERT_FALSE(story->session.front.is_over);
	end(story);
}

/* ---- users ---- */

#define PLAIN(text) .key = "PLAIN", .value = (text), .value_size = sizeof(text) - 1

static void only_users_get_in(void)
{
	struct story *story = begin(1, 1);

	ASK(SASL_LIST);
	ASK(SASL_AUTH, PLAIN("\0user\0secret"));
	exchange(story, "0:81, 1:81");
	use_passwords(story, "user secret", "bob word");
	ASK(VERSION);
	ASK(SASL_LIST);
	ASK(SETQ, .key = "a", .value = "user secret");
	ASK(VERSION);
	exchange(story, "0:0 '1.6.99', 1:0 'PLAIN', 2:20");
	CU_ASSERT(story->session.front.is_over);
	connect_again(story);
	ASK(SASL_AUTH, PLAIN("\0user\0secret"));
	ASK(GET, .key = "a");
	ASK(SASL_AUTH, PLAIN("bob\0bob\0word"));
	ASK(SASL_AUTH, .key = "PLAIN");
	ASK(SASL_STEP, PLAIN("\0bob\0word"));
	ASK(NOOP);
	ASK(SASL_AUTH, PLAIN("\0bob\0secret"));
	ASK(NOOP);
	exchange(story, "0:0 'Authenticated', 1:1, 2:0 'Authenticated', 3:21, 4:0 'Authenticated', "
			"5:0, 6:20, 7:20");
	CU_ASSERT_EQUAL(story->session.front.counters->values[MEMCACHED_COUNT_AUTH_CMDS], 4);
	CU_ASSERT_EQUAL(story->session.front.counters->values[MEMCACHED_COUNT_AUTH_ERRORS], 1);
	end(story);
}

static void rights_hold_in_binary(void)
{
	struct story *story = begin(1, 1);

	use_users_file(story, "ann read" SECRET "a");
	ASK(SASL_AUTH, PLAIN("\0ann\0secret"));
	ASK(SETQ, .key = "a", .value = "1");
	ASK(SET, .key = "a", .value = large);
	ASK(GETQ, .key = "b");
	ASK(GET, .key = "a");
	exchange(story, "0:0 'Authenticated', 1:20, 2:20, 3:20, 4:1");
	end(story);
}

static void wrong_messages_let_nobody_in(void)
{
	struct story *story = begin(1, 1);
	char overlong[300] = "\0user\0secret";

	use_passwords(story, "user secret", "bob word");
	ASK(SASL_STEP, PLAIN("\0user\0secret"));
	ASK(SASL_AUTH, PLAIN("bob\0user\0secret"));
	ASK(SASL_AUTH, PLAIN("\0user secret"));
	ASK(SASL_AUTH, PLAIN("user secret"));
	ASK(SASL_AUTH, PLAIN("\0user\0secre"));
	ASK(SASL_AUTH, PLAIN("\0user\0secret\0"));
	ASK(SASL_AUTH, PLAIN("\0"));
	ASK(SASL_AUTH, PLAIN("\0\0"));
	ASK(SASL_AUTH, .key = "LOGIN", .value = overlong, .value_size = 12);
	ASK(SASL_AUTH, .key = "PLAIN", .value = overlong, .value_size = sizeof(overlong));
	ASK(SASL_AUTH, .key = "PLAIN", .value = large);
	ASK(SET, .key = "a", .value = large);
	exchange(story, "0:20, 1:20, 2:20, 3:20, 4:20, 5:20, 6:20, 7:20, 8:20, 9:20, 10:20, 11:20");
	CU_ASSERT(story->session.front.is_over);
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(answers_as_memcached_whatever_the_pieces),
		UNIT_TEST(quiet_forms_say_the_rest),
		UNIT_TEST(every_write_takes_a_cas_value),
		UNIT_TEST(times_reach_beyond_2038),
		UNIT_TEST(large_values_come_back),
		UNIT_TEST(a_full_node_touches_its_items),
		UNIT_TEST(a_multi_get_fails_at_its_end),
		UNIT_TEST(a_cache_fails_each_write_without_an_owner),
		UNIT_TEST(a_first_request_that_waits_stays_binary),
		UNIT_TEST(failures_of_the_cluster_have_the_words_of_text),
		UNIT_TEST(stats_keep_within_their_room),
		UNIT_TEST(a_wrong_header_ends_the_connection),
		UNIT_TEST(what_is_refused_is_thrown_away),
		UNIT_TEST(only_users_get_in),
		UNIT_TEST(rights_hold_in_binary),
		UNIT_TEST(wrong_messages_let_nobody_in),
		{ NULL, NULL },
	};
	uint64_t seed = 7;

	for (uint32_t i = 0; i < LARGE; i++)
		large[i] = (char)('a' + unit_random(&seed) % 26);
	unit_eal_init();
	return unit_run("memcached_binary", tests);
}
