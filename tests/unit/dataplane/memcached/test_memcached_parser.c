/* SPDX-License-Identifier: BSD-3-Clause */
/* Bytes to commands, whatever pieces they come in. What is refused is refused as memcached 1.6 does it. */
#include "dataplane/memcached/memcached_parser.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/unit.h"

#define TEXT_SIZE 4096u
#define VALUE_SIZE_MAX 100u

#define K50 "kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk"
#define K250 K50 K50 K50 K50 K50

/* What was read, as text. */
struct story {
	size_t used;
	char text[TEXT_SIZE];
};

__attribute__((format(printf, 2, 3))) static void add(struct story *story, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	story->used += (size_t)vsnprintf(story->text + story->used, TEXT_SIZE - story->used, format,
					 arguments);
	va_end(arguments);
}

static void add_meta(struct story *story, const struct memcached_meta *meta)
{
	add(story, " [%.*s", meta->return_count, meta->returns);
	if (meta->wants_value)
		add(story, "+value");
	if (meta->has_binary_key)
		add(story, "+b");
	if (meta->opaque_size > 0)
		add(story, " O=%.*s", meta->opaque_size, (const char *)meta->opaque);
	add(story, "]");
}

static void add_command(struct story *story, const struct memcached_command *command)
{
	static const char *const verbs[] = {
		[MEMCACHED_GET] = "get",         [MEMCACHED_GET_END] = "end",
		[MEMCACHED_SET] = "set",         [MEMCACHED_ADD] = "add",
		[MEMCACHED_REPLACE] = "replace", [MEMCACHED_APPEND] = "append",
		[MEMCACHED_PREPEND] = "prepend", [MEMCACHED_DELETE] = "delete",
		[MEMCACHED_COUNT] = "count",     [MEMCACHED_TOUCH] = "touch",
		[MEMCACHED_DEBUG] = "debug",     [MEMCACHED_FLUSH] = "flush",
		[MEMCACHED_STATS] = "stats",     [MEMCACHED_QUIT] = "quit",
		[MEMCACHED_LIST] = "list",       [MEMCACHED_SERVERS] = "servers",
	};

	if (command->verb == MEMCACHED_SAY) {
		add(story, "%s%s%.*s", command->breaks_reply ? "!" : "",
		    command->is_quiet ? "(quiet) " : "", (int)strcspn(command->text, "\r"),
		    command->text);
		return;
	}
	add(story, "%s", verbs[command->verb]);
	if (command->key_size > 0 && command->key_size < 50)
		add(story, " %.*s", command->key_size, (const char *)command->key);
	if (command->has_expiry || command->expiry)
		add(story, " T%" PRId64, command->expiry);
	if (command->client_flags)
		add(story, " F%u", command->client_flags);
	if (command->has_cas)
		add(story, " C%" PRIu64, command->cas);
	if (command->verb == MEMCACHED_COUNT)
		add(story, " %c%" PRIu64, command->is_down ? '-' : '+', command->delta);
	if (command->creates)
		add(story, " N%" PRId64 "=%" PRIu64, command->initial_expiry, command->initial);
	if (command->is_too_large)
		add(story, " (too large: %u)", command->value_size);
	else if (command->value)
		add(story, " '%.*s'", (int)command->value_size, (const char *)command->value);
	if (command->verb == MEMCACHED_STATS)
		add(story, " '%s'", command->text);
	if (command->wants_cas)
		add(story, " cas");
	if (command->is_quiet)
		add(story, " quiet");
	if (command->is_meta)
		add_meta(story, &command->meta);
	else if (command->ends_line)
		add(story, ".");
}

/* Gives the parser 'first' bytes, then 'step' more whenever it wants more. The input is followed by a byte that nobody may read. */
static void read_all(struct story *story, const char *input, size_t size, size_t first, size_t step)
{
	struct memcached_parser parser;
	size_t given = first;
	size_t at = 0;

	story->used = 0;
	story->text[0] = '\0';
	memcached_parser_init(&parser, MEMCACHED_LINE_SIZE_MAX, VALUE_SIZE_MAX);
	for (;;) {
		uint8_t *bytes = malloc(given - at + 1);
		struct memcached_command command;
		size_t taken;

		CU_ASSERT_PTR_NOT_NULL_FATAL(bytes);
		memcpy(bytes, input + at, given - at);
		taken = memcached_parse(&parser, bytes, given - at, &command);
		CU_ASSERT_FATAL(taken <= given - at);
		if (command.verb != MEMCACHED_NOTHING) {
			if (story->used > 0)
				add(story, "; ");
			add_command(story, &command);
		}
		free(bytes);
		at += taken;
		if (command.verb != MEMCACHED_NOTHING)
			continue;
		if (given == size)
			return;
		given = given + step < size ? given + step : size;
	}
}

static void check_sized(const char *input, size_t size, const char *expected)
{
	static struct story story;

	for (size_t first = 0; first <= size; first++) {
		read_all(&story, input, size, first, size);
		if (strcmp(story.text, expected) != 0) {
			fprintf(stderr,
				"  '%.60s' in %zu + %zu bytes:\n    %s\n  instead of\n    %s\n",
				input, first, size - first, story.text, expected);
			CU_FAIL("another command");
			return;
		}
	}
	read_all(&story, input, size, 0, 1);
	CU_ASSERT_STRING_EQUAL(story.text, expected);
}

struct row {
	const char *input;
	const char *expected;
};

static void check_rows(const struct row *rows)
{
	for (; rows->input; rows++)
		check_sized(rows->input, strlen(rows->input), rows->expected);
}

#define BAD "CLIENT_ERROR bad command line format"
#define BAD_DELETE BAD ".  Usage: delete <key> [noreply]"
#define BAD_TIME "CLIENT_ERROR invalid exptime argument"

static void reads_keys(void)
{
	static const struct row rows[] = {
		{ "get a\r\n", "get a." },
		{ "get a\n", "get a." },
		{ " get  a   b \r\n", "get a; get b; end" },
		{ "gets a bc def\r\n", "get a cas; get bc cas; get def cas." },
		{ "bget a\r\n", "get a." },
		{ "get\r\n", "ERROR" },
		{ "get \r\n", "ERROR" },
		{ "gets  \r\nversion\r\n", "ERROR; VERSION 1.6.99" },
		{ "get a\r\r\n", "get a\r." },
		{ "get " K250 "\r\n", "get." },
		{ "get a " K250 "k b c\r\nget d\r\n", "get a; !" BAD "; get d." },
		{ "gat 10 a b\r\n", "get a T10; get b T10." },
		{ "gats -1 a\r\n", "get a T-1 cas." },
		{ "gat\r\n", "ERROR" },
		{ "gat 10\r\n", "end" },
		{ "gat x a\r\nget b\r\n", "!" BAD_TIME "; get b." },
		{ "gat x\r\nget b\r\n", "!" BAD_TIME "; get b." },
		{ NULL, NULL },
	};

	check_rows(rows);
}

static void reads_values(void)
{
	static const struct row rows[] = {
		{ "set a 1 0 2\r\nhi\r\nget a\r\n", "set a T0 F1 'hi'; get a." },
		{ "set a 1 0 2\nhi\r\n", "set a T0 F1 'hi'" },
		{ "set a 0 0 0\r\n\r\n", "set a T0 ''" },
		{ "set a 0 0 2\r\n\r\n\r\n", "set a T0 '\r\n'" },
		{ "set a 4294967295 -1 2 noreply\r\nhi\r\n", "set a T-1 F4294967295 'hi' quiet" },
		{ "set a 4294967296 0 2 norepl\r\nhi\r\n", "set a T0 'hi'" },
		{ "set a +1 01 +2\r\nhi\r\n", "set a T1 F1 'hi'" },
		{ "add a 0 0 1\r\nx\r\nreplace a 0 0 1\r\ny\r\n",
		  "add a T0 'x'; replace a T0 'y'" },
		{ "append a 0 0 1\r\nx\r\nprepend a 0 0 1\r\ny\r\n",
		  "append a T0 'x'; prepend a T0 'y'" },
		{ "cas a 0 0 1 18446744073709551615\r\nx\r\n",
		  "set a T0 C18446744073709551615 'x'" },
		{ "cas a 0 0 1 5 noreply\r\nx\r\n", "set a T0 C5 'x' quiet" },
		/* the data's length counts, and commands go on behind it */
		{ "set a 1 0 2\r\nhixyz\r\nversion\r\n",
		  "CLIENT_ERROR bad data chunk; ERROR; VERSION 1.6.99" },
		{ "set a 1 0 2\r\nhixxversion\r\n", "CLIENT_ERROR bad data chunk; VERSION 1.6.99" },
		{ "set a 0 0 1 noreply\r\n55\r\nversion\r\n",
		  "(quiet) CLIENT_ERROR bad data chunk; ERROR; VERSION 1.6.99" },
		/* lines that are refused have no data */
		{ "set a 1 0 -1\r\nversion\r\n", BAD "; VERSION 1.6.99" },
		{ "set a 1 0 x\r\nhi\r\n", BAD "; ERROR" },
		{ "set a x 0 2\r\n", BAD },
		{ "set a -1 0 2\r\n", BAD },
		{ "set a 1 0x10 2\r\n", BAD },
		{ "set a 1.5 0 2\r\n", BAD },
		{ "set a 0 99999999999999999999 2\r\n", BAD },
		{ "set a 0 0 2147483647\r\n", BAD },
		{ "set " K250 "k 0 0 1\r\nversion\r\n", BAD "; VERSION 1.6.99" },
		{ "cas a 0 0 2 x\r\n", BAD },
		{ "cas a 0 0 2 18446744073709551616\r\n", BAD },
		{ "set\r\nset a 1 0\r\nset a 1 0 2 foo bar\r\ncas a 0 0 2\r\n",
		  "ERROR; ERROR; ERROR; ERROR" },
		{ NULL, NULL },
	};

	check_rows(rows);
}

static void throws_large_values_away(void)
{
	char input[512];
	int size = snprintf(input, sizeof(input), "set a 0 0 200\r\n%0200d\r\nversion\r\n", 7);

	check_sized(input, (size_t)size, "set a T0 (too large: 200); VERSION 1.6.99");
	size = snprintf(input, sizeof(input), "ms a 200 k\r\n%0200d\r\nmn\r\n", 7);
	check_sized(input, (size_t)size, "set a (too large: 200) [k]; MN");
}

static void reads_other_commands(void)
{
	static const struct row rows[] = {
		{ "delete a\r\ndelete a 0\r\ndelete a noreply\r\ndelete a 0 noreply\r\n",
		  "delete a; delete a; delete a quiet; delete a quiet" },
		{ "delete a 1\r\ndelete a 0 0\r\ndelete a 1 noreply\r\n",
		  BAD_DELETE "; " BAD_DELETE "; (quiet) " BAD_DELETE },
		{ "delete\r\ndelete a b c d\r\ndelete " K250 "k\r\n", "ERROR; ERROR; " BAD },
		{ "incr a 5\r\ndecr a 3 noreply\r\nincr a 1 foo\r\n",
		  "count a +5; count a -3 quiet; count a +1" },
		{ "incr a -1\r\nincr a x\r\nincr a 18446744073709551616\r\nincr a\r\n",
		  "CLIENT_ERROR invalid numeric delta argument; "
		  "CLIENT_ERROR invalid numeric delta argument; "
		  "CLIENT_ERROR invalid numeric delta argument; ERROR" },
		{ "touch a 10\r\ntouch a 0 noreply\r\ntouch a\r\ntouch a x\r\n",
		  "touch a T10; touch a T0 quiet; ERROR; " BAD_TIME },
		{ "flush_all\r\nflush_all 0\r\nflush_all 10 noreply\r\nflush_all noreply\r\n",
		  "flush; flush; flush T10 quiet; flush quiet" },
		{ "flush_all x\r\nflush_all 0 0 0\r\n", BAD_TIME "; ERROR" },
		{ "version\r\nversion foo\r\nmn\r\n", "VERSION 1.6.99; VERSION 1.6.99; MN" },
		{ "verbosity 1\r\nverbosity\r\nverbosity x\r\nverbosity 1 noreply\r\n",
		  "OK; ERROR; " BAD "; (quiet) OK" },
		{ "stats\r\nstats settings\r\nstats cachedump 1 10\r\n",
		  "stats ''; stats 'settings'; list" },
		{ "stats cachedump 1\r\nstats cachedump x 0\r\nstats cachedump 64 0\r\n",
		  "CLIENT_ERROR bad command line; " BAD "; CLIENT_ERROR Illegal slab id" },
		{ "lru_crawler metadump all\r\nlru_crawler crawl 1,2\r\nlru_crawler metadump\r\n",
		  "list; OK; ERROR" },
		{ "lru_crawler metadump 0\r\nlru_crawler metadump 1,x\r\nlru_crawler sleep 1\r\n",
		  "BADCLASS invalid class id; BADCLASS invalid class id; ERROR" },
		{ "config get cluster\r\nconfig get other\r\nconfig\r\n", "servers; ERROR; ERROR" },
		{ "quit\r\n", "quit" },
		{ "shutdown\r\n", "ERROR: shutdown not enabled" },
		{ "GET / HTTP/1.1\r\n", "quit" },
		{ "\r\n \r\nfoo\r\nVERSION\r\nge a\r\n", "ERROR; ERROR; ERROR; ERROR; ERROR" },
		{ NULL, NULL },
	};

	check_rows(rows);
}

#define BAD_FLAG "CLIENT_ERROR invalid flag"
#define BAD_EITHER "CLIENT_ERROR invalid or duplicate flag"
#define BAD_TOKEN "CLIENT_ERROR bad token in command line format"

static void reads_meta_commands(void)
{
	static const struct row rows[] = {
		{ "mg a\r\n", "get a []" },
		{ "mg a v f c k q s t\r\n", "get a quiet [fckst+value]" },
		{ "mg a T30 O12 v\r\n", "get a T30 [O+value O=12]" },
		{ "mg Zm9v b k v\r\n", "get foo [k+value+b]" },
		{ "mg a v v\r\nmg a z\r\nmg a Tx\r\nmg a T\r\n",
		  "CLIENT_ERROR duplicate flag; " BAD_FLAG "; " BAD_TOKEN "; " BAD_TOKEN },
		{ "mg a b\r\nmg !!!! b\r\n",
		  "CLIENT_ERROR error decoding key; CLIENT_ERROR error decoding key" },
		{ "mg a O12345678901234567890123456789012\r\n",
		  "CLIENT_ERROR opaque token too long" },
		{ "mg a N30\r\nmg a R30 E5\r\nmg a h\r\nmg a u Px Ly\r\n",
		  "get a N30=0 []; get a []; get a [h]; get a []" },
		{ "mg a y\r\nmg a Rx\r\nmg a E-1\r\n", BAD_FLAG "; " BAD_TOKEN "; " BAD_TOKEN },
		{ "mg\r\nmg " K250 "k\r\n", "ERROR; " BAD },
		{ "ms a 2 T10 F5 c\r\nhi\r\n", "set a T10 F5 'hi' [c]" },
		{ "ms a 2 C7 q\r\nhi\r\n", "set a C7 'hi' quiet []" },
		{ "ms a 1 ME\r\nx\r\nms a 1 MA\r\nx\r\nms a 1 MP\r\nx\r\nms a 1 MR\r\nx\r\nms a 1 "
		  "MS\r\nx\r\n",
		  "add a 'x' []; append a 'x' []; prepend a 'x' []; replace a 'x' []; set a 'x' "
		  "[]" },
		{ "ms Zm9v 2 b\r\nhi\r\n", "set foo 'hi' [+b]" },
		/* the data of a line that is refused is no command */
		{ "ms a 2 z\r\nhi\r\nmn\r\n", BAD_FLAG "; MN" },
		{ "ms a 2 Mx\r\nhi\r\nms a 2 Madd\r\nhi\r\n",
		  "CLIENT_ERROR invalid mode for ms M token; "
		  "CLIENT_ERROR incorrect length for M token" },
		{ "ms a 2 q\r\nhixx\r\nmn\r\n", "CLIENT_ERROR bad data chunk; ERROR; MN" },
		{ "ms a\r\nms a x\r\nms a -1\r\nms a S2\r\n", BAD "; " BAD "; " BAD "; " BAD },
		{ "md a C3 q k O9\r\n", "delete a C3 quiet [kO O=9]" },
		{ "md a I\r\nmd a x\r\nmd a k k\r\n", "delete a []; delete a []; " BAD_EITHER },
		{ "ma a\r\nma a MD D5 v t c\r\nma a N30 J13 q\r\n",
		  "count a +1 []; count a -5 [tc+value]; count a +1 N30=13 quiet []" },
		{ "ma a C5\r\n", "count a C5 +1 []" },
		{ "ma a Mx\r\nma a Dx\r\n",
		  "CLIENT_ERROR invalid mode for ma M token; " BAD_EITHER },
		{ "me a\r\nme Zm9v b\r\nme\r\n", "debug a []; debug foo [+b]; " BAD },
		{ "mx a\r\nmget a\r\n", "ERROR; ERROR" },
		{ NULL, NULL },
	};

	check_rows(rows);
}

static void ends_lines_without_end(void)
{
	static char input[6000];
	static struct story story;

	memset(input, 'x', sizeof(input));
	read_all(&story, input, sizeof(input), 0, 100);
	CU_ASSERT_STRING_EQUAL(story.text, "CLIENT_ERROR line too long");
	memcpy(input + 5000, (const char[]){ '\r', '\n', 'm', 'n', '\r', '\n' }, 6);
	check_sized(input + 2900, 2106, "CLIENT_ERROR line too long; MN");
	memcpy(input, (const char[]){ 'g', 'e', 't', ' ' }, 4);
	read_all(&story, input, 5006, 0, 100);
	CU_ASSERT_STRING_EQUAL(story.text, "!" BAD "; MN");
}

/* However many keys, and however they come, none is lost. */
static void reads_any_number_of_keys(void)
{
	static char input[100000];
	struct memcached_parser parser;
	size_t size = (size_t)sprintf(input, "get");
	size_t at = 0;

	for (uint32_t i = 0; i < 9000; i++)
		size += (size_t)sprintf(input + size, " key%u", i);
	size += (size_t)sprintf(input + size, "\r\n");
	memcached_parser_init(&parser, MEMCACHED_LINE_SIZE_MAX, VALUE_SIZE_MAX);
	for (uint32_t i = 0; i < 9000; i++) {
		struct memcached_command command;
		char key[16];

		at += memcached_parse(&parser, (uint8_t *)input + at, size - at, &command);
		CU_ASSERT_EQUAL_FATAL(command.verb, MEMCACHED_GET);
		CU_ASSERT_EQUAL(command.key_size, sprintf(key, "key%u", i));
		CU_ASSERT_EQUAL(memcmp(command.key, key, command.key_size), 0);
		CU_ASSERT_EQUAL(command.ends_line, i == 8999);
	}
	CU_ASSERT_EQUAL(at, size);
}

static void only_the_first_byte_chooses_binary(void)
{
	static const char late[] = "version\r\n\x80\n";

	check_sized(late, sizeof(late) - 1, "VERSION 1.6.99; ERROR");
}

static void a_place_takes_it_back(void)
{
	static const char input[] = "get a b\r\n";
	struct memcached_command command;
	struct memcached_parser parser;
	struct memcached_position before;
	size_t taken;

	memcached_parser_init(&parser, MEMCACHED_LINE_SIZE_MAX, VALUE_SIZE_MAX);
	for (uint32_t i = 0; i < 3; i++) {
		before = parser.position;
		taken = memcached_parse(&parser, (const uint8_t *)input, 9, &command);
		CU_ASSERT_EQUAL(taken, 6);
		CU_ASSERT_EQUAL(command.key[0], 'a');
		parser.position = before;
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(reads_keys),
		UNIT_TEST(reads_values),
		UNIT_TEST(throws_large_values_away),
		UNIT_TEST(reads_other_commands),
		UNIT_TEST(reads_meta_commands),
		UNIT_TEST(ends_lines_without_end),
		UNIT_TEST(reads_any_number_of_keys),
		UNIT_TEST(only_the_first_byte_chooses_binary),
		UNIT_TEST(a_place_takes_it_back),
		{ NULL, NULL },
	};

	return unit_run("memcached_parser", tests);
}
