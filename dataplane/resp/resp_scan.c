/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements SCAN, KEYS, DBSIZE, FLUSHDB and FLUSHALL, which visit the partitions of the whole
 * cluster. A visit reads one partition page by page. Positions are valid only at one owner, so a
 * visit begins again when the partition has moved. A count or flush of a partition usually takes
 * one short request, so these commands visit many partitions at once, in shared datagrams.
 *
 * A reply grows after its command was admitted. While memory is short, listings therefore enlarge
 * their replies one at a time, and a SCAN replies after each page.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_scan.h"

#include <inttypes.h>

#include "dataplane/resp/resp_redirect.h"
#include "dataplane/resp/resp_wait.h"

/* So many requests for a page, and so many short requests, are under way at once. */
#define PAGE_REQUESTS_MAX 16u
#define SHORT_REQUESTS_MAX 256u
#define PAGE_KEYS_MAX 1024u
#define SHORT_PATTERN_SIZE 32u
#define RESTARTS_MAX 100u
#define SCAN_COUNT_DEFAULT 10
#define SCAN_COUNT_MAX 10000
/* A SCAN that finds few keys replies after so many requests for a page of keys. */
#define SCAN_PAGES_MAX 256u
/* Each request for a page of keys is charged to the session as so much time. That stands for the
 * work of the partition's owner, and limits the requests in one turn.
 */
#define PAGE_NS 10000u
/* A short request is charged as so much time. */
#define SHORT_NS 1000u

#define UNDECIDED_PATTERN                                                                          \
	"ERR the pattern cannot be decided for a key of over 248 bytes, whose end is not stored: " \
	"match only its first 215 bytes, as in 'prefix*', or use shorter keys"
static_assert(RESP_KEY_KNOWN_SIZE_MIN == 215, "the error names this size");

/* SCAN's cursor has 53 bits, which JavaScript's numbers hold: epoch 13 | position 28 | partition 12
 */
#define POSITION_SHIFT 12
#define EPOCH_SHIFT 40
#define EPOCH_MASK 0x1fffu
#define POSITION_MASK 0xfffffffu
static_assert(PARTITION_COUNT_MAX == 1u << POSITION_SHIFT,
	      "the cursor has room for each partition");

struct visit {
	bool is_open;
	bool has_last_page;
	uint32_t partition;
	uint32_t position;
	/* These are the low bits of the partition's epoch, which changes when it moves. */
	uint32_t epoch;
	uint32_t restarts;
	uint64_t found_count;
	/* The matching keys gather here, encoded as replies. */
	struct resp_buffer found;
	struct proxy_request request;
	/* So many bytes of 'keys' have been compared with the pattern. The next page of keys is
	 * requested only after all have been.
	 */
	uint32_t done_size;
	uint32_t keys_size;
	/* SCAN and KEYS have room for a page here, which lies behind the scan's visits. */
	uint8_t *keys;
};

struct resp_scan {
	struct front_caller caller;
	struct front_session *front;
	/* This enum resp_verb is the command, from RESP_SCAN to RESP_FLUSHALL. */
	uint8_t verb;
	uint8_t database;
	bool may_have_written;
	/* Since this time the scan has lacked a datagram, or memory for its reply. It is 0 if the
	 * scan could go on.
	 */
	uint64_t starved_ms;
	uint32_t next_partition;
	uint32_t page_count;
	/* SCAN examines about so many more keys before it replies. */
	int64_t keys_left;
	/* The scan has found so many keys in the partitions that it has finished. */
	uint64_t found_count;
	struct resp_buffer found;
	struct resp_reply error;
	struct wire_keys selection;
	struct resp_word pattern;
	uint8_t prefix[WIRE_KEY_SIZE_MAX];
	uint8_t pattern_bytes[RESP_PATTERN_SIZE_MAX];
	uint32_t visit_count;
	struct visit visits[];
};

/* ---- creating and destroying ---- */

static bool lists_keys(uint8_t verb)
{
	return verb <= RESP_KEYS;
}

static uint8_t take_answer(void *context, struct proxy_request *request)
{
	const struct resp_scan *scan = context;

	(void)request;
	front_session_answered(scan->front);
	return 0;
}

/* Applies SCAN's option TYPE. Returns false if 'type' is neither "string" nor "hash". */
static bool select_type(struct resp_scan *scan, struct resp_word type)
{
	const bool is_string = resp_word_is(type, "string");

	scan->selection.left_out = is_string ? WIRE_KEYS_HASHES : WIRE_KEYS_STRINGS;
	return is_string || resp_word_is(type, "hash");
}

/* Returns the first partition from this one on that the scan visits. A cluster client joins the
 * listings of all nodes, so each lists only its share of the map. A flush always visits all
 * partitions, because it would otherwise miss those that move, and report success.
 */
static uint32_t find_partition(const struct resp_scan *scan, uint32_t partition)
{
	const struct route_table *route = front_route(scan->front->host);

	if (!resp_is_cluster_client(scan->front) || scan->verb >= RESP_FLUSHDB)
		return partition;
	while (partition < route->partition_count &&
	       resp_redirect_node_of(scan->front, partition) != route->self)
		partition++;
	return partition;
}

static struct resp_reply read_scan(struct resp_scan *scan, const struct resp_command *command)
{
	const uint32_t partition_count = scan->front->host->partition_count;
	const struct resp_word *words = command->words;
	struct visit *visit = scan->visits;
	uint64_t cursor;

	if (!decimal_read_unsigned(words[1].at, words[1].size, &cursor))
		return resp_error("ERR invalid cursor");
	visit->partition = cursor ? cursor % PARTITION_COUNT_MAX : find_partition(scan, 0);
	visit->position = cursor >> POSITION_SHIFT & POSITION_MASK;
	visit->epoch = cursor >> EPOCH_SHIFT & EPOCH_MASK;
	scan->keys_left = SCAN_COUNT_DEFAULT;
	for (uint32_t i = 2; i < command->count; i += 2) {
		bool is_count = resp_word_is(words[i], "count"),
		     is_type = resp_word_is(words[i], "type");

		if (i + 1 == command->count ||
		    !(is_count || is_type || resp_word_is(words[i], "match")))
			return resp_error(RESP_SYNTAX);
		if (is_count && !resp_word_number(words[i + 1], &scan->keys_left))
			return resp_error(RESP_NO_INTEGER);
		if (is_type && !select_type(scan, words[i + 1]))
			visit->partition = partition_count;
		if (!is_count && !is_type)
			scan->pattern = words[i + 1];
	}
	visit->is_open = visit->partition < partition_count;
	scan->next_partition = visit->partition + 1;
	scan->keys_left = RTE_MIN(scan->keys_left, SCAN_COUNT_MAX);
	return scan->keys_left < 1 ? resp_error(RESP_SYNTAX) : resp_nothing();
}

static struct resp_reply read_command(struct resp_scan *scan, const struct resp_command *command)
{
	const struct front_host *host = scan->front->host;

	if (scan->verb >= RESP_FLUSHDB && host->forbids_flush)
		return resp_refusal(FRONT_REFUSAL_FORBIDDEN,
				    "NOPERM flushing is switched off by tcp.flush_all");
	if (lists_keys(scan->verb) && host->forbids_listing)
		return resp_refusal(FRONT_REFUSAL_FORBIDDEN,
				    "NOPERM listing keys is switched off by tcp.list_keys");
	if (scan->verb == RESP_SCAN)
		return read_scan(scan, command);
	if (scan->verb == RESP_KEYS)
		scan->pattern = command->words[1];
	else if (command->count > 2 ||
		 (command->count == 2 && !resp_word_is(command->words[1], "async") &&
		  !resp_word_is(command->words[1], "sync")))
		return resp_error(RESP_SYNTAX);
	return resp_nothing();
}

static uint32_t visit_count_of(uint8_t verb)
{
	if (!lists_keys(verb))
		return SHORT_REQUESTS_MAX;
	return verb == RESP_SCAN ? 1 : PAGE_REQUESTS_MAX;
}

size_t resp_scan_size(const struct resp_command *command)
{
	const uint8_t verb = command->rule->verb;
	const size_t page_size = lists_keys(verb) ? WIRE_KEYS_PAGE_SIZE_MAX : 0;

	return sizeof(struct resp_scan) + visit_count_of(verb) * (sizeof(struct visit) + page_size);
}

uint64_t resp_scan_held_size(const struct resp_scan *scan)
{
	uint64_t size = scan ? front_block_size(scan) + scan->found.capacity : 0;

	for (uint32_t i = 0; scan && i < scan->visit_count; i++)
		size += scan->visits[i].found.capacity;
	return size;
}

struct resp_reply resp_scan_create(struct resp_session *session, const struct resp_command *command)
{
	struct front_host *host = session->front.host;
	struct resp_scan *scan = front_block_calloc(host, resp_scan_size(command));
	struct resp_reply error;

	if (!scan)
		return resp_no_memory();
	scan->caller.answered = take_answer;
	scan->front = &session->front;
	scan->verb = command->rule->verb;
	scan->database = session->database;
	scan->visit_count = visit_count_of(scan->verb);
	for (size_t i = 0; lists_keys(scan->verb) && i < scan->visit_count; i++)
		scan->visits[i].keys =
			(uint8_t *)&scan->visits[scan->visit_count] + i * WIRE_KEYS_PAGE_SIZE_MAX;
	scan->keys_left = INT64_MAX;
	scan->pattern = (struct resp_word){ (const uint8_t *)"*", 1 };
	error = read_command(scan, command);
	if (error.kind == RESP_NOTHING && scan->pattern.size > RESP_PATTERN_SIZE_MAX)
		error = resp_line(host, RESP_ERROR, "ERR a pattern may have at most %u bytes",
				  RESP_PATTERN_SIZE_MAX);
	if (error.kind != RESP_NOTHING) {
		front_block_free(host, scan);
		return error;
	}
	scan->pattern.at = memcpy(scan->pattern_bytes, scan->pattern.at, scan->pattern.size);
	resp_key_select(&scan->selection, session->database, scan->pattern, scan->prefix);
	if (scan->verb >= RESP_FLUSHDB) {
		front_note_flush(scan->front, command->rule->name);
		resp_wait_note_write(session, WIRE_FILTER_ALL);
	}
	front_session_set_listing(&session->front, scan->verb < RESP_FLUSHDB);
	session->scan = scan;
	return error;
}

void resp_scan_destroy(struct resp_scan *scan)
{
	struct front_host *host;

	if (!scan)
		return;
	host = scan->front->host;
	front_session_set_listing(scan->front, false);
	if (resp_host_of(host)->leading_scan == scan)
		resp_host_of(host)->leading_scan = NULL;
	for (struct visit *visit = scan->visits; visit < scan->visits + scan->visit_count;
	     visit++) {
		if (visit->request.datagram)
			proxy_request_end(host->proxy, &visit->request);
		resp_buffer_clear(host, &visit->found);
	}
	resp_buffer_clear(host, &scan->found);
	front_block_free(host, scan);
}

/* ---- memory for the reply ---- */

/* Admitted commands can fill the budget, so their replies share a stage above it. The rest is left
 * to the leading scan and to other commands.
 */
static bool is_memory_short(const struct front_host *host)
{
	return host->large_size - front_memory_borrowed(host) >
	       host->large_size_max + FRONT_STAGE_SIZE;
}

/* Returns whether the scan may add a page to its reply now. Scans that hold memory could all wait
 * for each other, so the first one that finds it short takes the lead, and goes on to its end.
 */
static bool may_enlarge_reply(const struct resp_scan *scan)
{
	struct resp_host *state = resp_host_of(scan->front->host);

	if (!is_memory_short(scan->front->host))
		return true;
	if (!state->leading_scan)
		state->leading_scan = scan;
	return state->leading_scan == scan;
}

/* ---- answers ---- */

static bool asks_for_flush(const struct resp_scan *scan)
{
	return scan->verb >= RESP_FLUSHDB;
}

static bool is_good(struct resp_scan *scan, const struct proxy_request *request)
{
	uint8_t status = request->reply.status;
	bool is_done = request->outcome == PROXY_ANSWERED &&
		       (status == WIRE_OK || status == WIRE_NOT_FOUND);

	scan->may_have_written |=
		request->is_write && (is_done || request->outcome == PROXY_UNKNOWN);
	if (!is_done)
		scan->error = resp_failure(request->outcome, status);
	return is_done;
}

/* Collects the visit's next key if it matches. A key for which that cannot be decided fails the
 * scan, because a client would otherwise miss it, or delete it by mistake.
 */
static void match_key(struct resp_scan *scan, struct visit *visit)
{
	const uint8_t *at = visit->keys + visit->done_size;
	const struct resp_word stored = { at + 1, *at }, key = resp_key_listed(stored);
	const enum resp_key_match match =
		resp_key_match_stored(scan->database, stored, scan->pattern);

	visit->done_size += 1u + *at;
	if (match == RESP_KEY_UNDECIDED)
		scan->error = resp_refusal(FRONT_REFUSAL_MISSING, UNDECIDED_PATTERN);
	if (match != RESP_KEY_MATCHES)
		return;
	resp_reply_encode(scan->front->host, &visit->found, resp_string(key.at, key.size), false);
	visit->found_count++;
}

/* Collects the received keys that match the pattern. Returns false if the scan must wait for its
 * share of the thread's time. With a long pattern, that share is checked for each key.
 */
static bool match_keys(struct resp_scan *scan, struct visit *visit)
{
	while (visit->done_size < visit->keys_size) {
		const uint64_t began_ns = core_clock_read_ns(CLOCK_MONOTONIC);

		if (!front_time_ask(scan->front, front_waker_of_slot(scan->front)))
			return false;
		do
			match_key(scan, visit);
		while (scan->pattern.size <= SHORT_PATTERN_SIZE &&
		       visit->done_size < visit->keys_size);
		front_time_count(scan->front, core_clock_read_ns(CLOCK_MONOTONIC) - began_ns);
	}
	return true;
}

static void take_page(struct resp_scan *scan, struct visit *visit)
{
	struct wire_keys_page page = { 0 };

	if (!asks_for_flush(scan) && !wire_keys_page_read(&visit->request.reply, &page)) {
		scan->error = resp_failure(PROXY_ANSWERED, WIRE_BAD_REQUEST);
		return;
	}
	scan->page_count++;
	if (visit->position != 0 && visit->epoch != (page.epoch & EPOCH_MASK)) {
		visit->position = 0;
		visit->found_count = 0;
		resp_buffer_clear(scan->front->host, &visit->found);
		if (++visit->restarts > RESTARTS_MAX)
			scan->error = resp_failure(PROXY_NOT_APPLIED, 0);
		return;
	}
	visit->position = page.next_slot;
	visit->epoch = page.epoch & EPOCH_MASK;
	visit->has_last_page = page.next_slot == 0;
	scan->keys_left -= page.count;
	if (scan->verb == RESP_DBSIZE) {
		visit->found_count += page.count;
	} else if (page.size > 0) {
		memcpy(visit->keys, page.keys, page.size);
		visit->keys_size = page.size;
		visit->done_size = 0;
	}
}

static void collect(struct resp_scan *scan, struct visit *visit)
{
	resp_buffer_add(scan->front->host, &scan->found, visit->found.bytes, visit->found.size);
	if (visit->found.has_failed || scan->found.has_failed)
		scan->error = resp_no_memory();
	scan->found_count += visit->found_count;
	visit->found_count = 0;
	resp_buffer_clear(scan->front->host, &visit->found);
}

static void take_answers(struct resp_scan *scan, struct visit *visit)
{
	const struct front_host *host = scan->front->host;

	if (visit->request.datagram) {
		if (is_good(scan, &visit->request))
			take_page(scan, visit);
		proxy_request_end(host->proxy, &visit->request);
	}
}

/* Once 'visit' has read its whole partition, this adds its keys to the scan's result and assigns it
 * the next partition.
 */
static void move_on(struct resp_scan *scan, struct visit *visit)
{
	const struct front_host *host = scan->front->host;

	if (visit->is_open && (!visit->has_last_page || visit->done_size < visit->keys_size))
		return;
	collect(scan, visit);
	scan->next_partition = find_partition(scan, scan->next_partition);
	visit->is_open = scan->next_partition < host->partition_count;
	visit->partition = scan->next_partition;
	visit->has_last_page = false;
	visit->restarts = 0;
	scan->next_partition += visit->is_open;
}

/* ---- requests ---- */

/* Returns whether the visit's next request is a flush, or the first one of a count. */
static bool needs_short_request(const struct resp_scan *scan, const struct visit *visit)
{
	return !lists_keys(scan->verb) && visit->position == 0;
}

static void ask_page(struct resp_scan *scan, struct visit *visit)
{
	const struct front_host *host = scan->front->host;
	struct wire_request_op op = { .opcode = WIRE_FLUSH,
				      .key = host->partition_keys[visit->partition],
				      .key_size = WIRE_PARTITION_KEY_SIZE,
				      .value = &scan->database,
				      .value_size = scan->verb == RESP_FLUSHDB };

	if (!asks_for_flush(scan)) {
		scan->selection.slot = visit->position;
		scan->selection.count_max =
			scan->verb == RESP_DBSIZE
				? 0
				: (uint16_t)RTE_MIN(scan->keys_left, PAGE_KEYS_MAX);
		op.opcode = WIRE_KEYS;
		op.value = host->scratch;
		op.value_size = wire_keys_write(host->scratch, &scan->selection);
	}
	visit->request.caller = scan;
	if (needs_short_request(scan, visit)
		    ? proxy_ask(host->proxy, visit->partition, &visit->request, &op)
		    : proxy_ask_alone(host->proxy, &visit->request, &op, 0))
		front_session_await(scan->front);
}

/* Makes the next requests of the open visits, and charges the session for them. */
static void ask_pages(struct resp_scan *scan)
{
	struct front_session *front = scan->front;
	uint64_t page_count = 0, short_count = 0;

	for (struct visit *visit = scan->visits; visit < scan->visits + scan->visit_count;
	     visit++) {
		const bool is_short = needs_short_request(scan, visit);

		if (proxy_has_given_share(front->host->proxy, front->open_count))
			break;
		if (!visit->is_open || (!is_short && page_count == PAGE_REQUESTS_MAX))
			continue;
		ask_page(scan, visit);
		short_count += is_short;
		page_count += !is_short;
	}
	front_time_count(front, page_count * PAGE_NS + short_count * SHORT_NS);
}

/* ---- the reply ---- */

static struct resp_reply conclude(struct resp_scan *scan)
{
	struct front_host *host = scan->front->host;
	struct visit *visit = scan->visits;
	uint64_t cursor = (uint64_t)visit->epoch << EPOCH_SHIFT |
			  (uint64_t)visit->position << POSITION_SHIFT | visit->partition;
	struct resp_buffer reply = { 0 };

	collect(scan, visit);
	if (scan->error.kind != RESP_NOTHING)
		return scan->may_have_written ? resp_failure(PROXY_UNKNOWN, 0) : scan->error;
	if (scan->verb >= RESP_DBSIZE)
		return scan->verb == RESP_DBSIZE ? resp_integer((int64_t)scan->found_count)
						 : resp_status("OK");
	if (scan->verb == RESP_SCAN) {
		/* The cursor 0 would end the scan. So the very beginning is encoded with the epoch
		 * 1, which is ignored there.
		 */
		cursor = !visit->is_open ? 0 : cursor ? cursor : UINT64_C(1) << EPOCH_SHIFT;
		resp_reply_encode(host, &reply, resp_number(RESP_ARRAY, 2), false);
		resp_reply_encode(host, &reply, resp_line(host, RESP_STRING, "%" PRIu64, cursor),
				  false);
	}
	resp_reply_encode(host, &reply, resp_number(RESP_ARRAY, (int64_t)scan->found_count), false);
	resp_buffer_prepend(host, &scan->found, &reply);
	return resp_reply_of_buffer(host, &scan->found);
}

/* Lets the scan be polled until it can go on. After PROXY_DEADLINE_MS it ends with 'error'. */
static struct resp_reply starve(struct resp_scan *scan, struct resp_reply error)
{
	const uint64_t now_ms = front_now_ms(scan->front->host);

	if (scan->starved_ms == 0)
		scan->starved_ms = now_ms;
	if (now_ms < scan->starved_ms + PROXY_DEADLINE_MS)
		return resp_nothing();
	scan->error = error;
	return conclude(scan);
}

/* Whether a SCAN replies now, although partitions are left. */
static bool has_enough(const struct resp_scan *scan)
{
	const uint32_t pages_max = is_memory_short(scan->front->host) ? 1 : SCAN_PAGES_MAX;

	return scan->verb == RESP_SCAN && (scan->keys_left <= 0 || scan->page_count >= pages_max);
}

/* Advances the scan, and returns its reply, or RESP_NOTHING while it goes on. It requests further
 * pages of keys only when all open requests are answered.
 */
struct resp_reply resp_scan_run(struct resp_scan *scan)
{
	struct front_session *front = scan->front;
	bool is_open = false;

	if (front->open_count > 0)
		return resp_nothing();
	for (uint32_t i = 0; i < scan->visit_count; i++)
		take_answers(scan, &scan->visits[i]);
	for (uint32_t i = 0; i < scan->visit_count; i++) {
		struct visit *visit = &scan->visits[i];

		if (visit->done_size < visit->keys_size && !may_enlarge_reply(scan))
			return starve(scan, resp_no_memory());
		if (!match_keys(scan, visit))
			return resp_nothing();
		move_on(scan, visit);
		is_open |= visit->is_open;
	}
	if (!is_open || scan->error.kind != RESP_NOTHING || has_enough(scan))
		return conclude(scan);
	if (!front_time_ask(front, front_waker_of_slot(front)))
		return resp_nothing();
	ask_pages(scan);
	if (front->open_count == 0)
		return starve(scan, resp_failure(PROXY_NOT_APPLIED, 0));
	scan->starved_ms = 0;
	return resp_nothing();
}

bool resp_scan_is_starved(const struct resp_scan *scan)
{
	return scan->starved_ms != 0 && !scan->front->waiter;
}
