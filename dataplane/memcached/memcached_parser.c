/* SPDX-License-Identifier: BSD-3-Clause */
/* Parses a client's input into memcached's commands. This file has the text and meta commands. A
 * malformed line gets the same answer as from memcached 1.6.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/memcached/memcached_parser.h"

#include <limits.h>

#include "dataplane/memcached/memcached_binary_parser.h"
#include "dataplane/memcached/memcached_meta.h"
#include "dataplane/memcached/memcached_number.h"

const char memcached_no_tls[] = "Error TLS not enabled\r\n";

#define ERROR "ERROR\r\n"
#define HTTP "none: it speaks HTTP, and is closed"
#define BAD_FORMAT "CLIENT_ERROR bad command line format\r\n"
#define BAD_EXPIRY "CLIENT_ERROR invalid exptime argument\r\n"

/* The parser keeps at most this many words of a command's line, because no command needs more. */
#define WORDS_MAX 24u
#define META_WORDS_MAX 19u

struct line {
	uint32_t count;
	struct memcached_word words[WORDS_MAX];
	/* The line has this many bytes, including its CRLF or LF. */
	size_t size;
	/* This points to the input after the line, of which 'left' bytes have arrived. */
	const uint8_t *behind;
	size_t left;
};

void memcached_parser_init(struct memcached_parser *parser, uint32_t line_size_max,
			   uint32_t value_size_max)
{
	memset(parser, 0, sizeof(*parser));
	parser->line_size_max = line_size_max;
	parser->value_size_max = value_size_max;
}

static void say(struct memcached_command *command, const char *text)
{
	command->verb = MEMCACHED_SAY;
	command->text = text;
}

/* ---- keys ---- */

/* Returns the first space or line feed from 'at' on, or 'end' if there is none. */
static const uint8_t *find_end(const uint8_t *at, const uint8_t *end)
{
	while (at < end && *at != ' ' && *at != '\n')
		at++;
	return at;
}

/* Handles a line that ends where another key could stand. A get without any key is an error. */
static void end_keys(struct memcached_parser *parser, struct memcached_command *command)
{
	struct memcached_position *position = &parser->position;

	position->has_keys = false;
	if (!position->has_key && !position->touches)
		say(command, ERROR);
	else
		command->verb = MEMCACHED_GET_END;
}

static void refuse_key(struct memcached_parser *parser, struct memcached_command *command)
{
	parser->position.has_keys = false;
	parser->position.skips_line = true;
	command->breaks_reply = true;
	say(command, BAD_FORMAT);
}

/* Parses the next key of a get or gat into 'command'. Returns the bytes consumed. */
static size_t parse_key(struct memcached_parser *parser, const uint8_t *bytes, size_t size,
			struct memcached_command *command)
{
	struct memcached_position *position = &parser->position;
	const uint8_t *end = bytes + size;
	const uint8_t *at = bytes;
	const uint8_t *key_end;
	size_t key_size;

	while (at < end && *at == ' ')
		at++;
	key_end = find_end(at, end);
	key_size = (size_t)(key_end - at);
	if (key_end < end && *key_end == '\n' && key_size > 0 && key_end[-1] == '\r')
		key_size--;
	if (key_size > MEMCACHED_KEY_SIZE_MAX &&
	    (key_end < end || key_size > MEMCACHED_KEY_SIZE_MAX + 1)) {
		refuse_key(parser, command);
		return (size_t)(at - bytes);
	}
	if (key_end == end) {
		parser->need = key_size + 1;
		return (size_t)(at - bytes);
	}
	if (key_size == 0) {
		end_keys(parser, command);
		return (size_t)(key_end + 1 - bytes);
	}
	command->verb = MEMCACHED_GET;
	command->key = at;
	command->key_size = (uint8_t)key_size;
	command->wants_cas = position->wants_cas;
	command->has_expiry = position->touches;
	command->expiry = position->expiry;
	command->ends_line = *key_end == '\n';
	command->has_other_keys = position->has_key || !command->ends_line;
	position->has_key = true;
	position->has_keys = !command->ends_line;
	return (size_t)(key_end + 1 - bytes);
}

static void begin_keys(struct memcached_parser *parser, bool wants_cas)
{
	parser->position.has_keys = true;
	parser->position.has_key = false;
	parser->position.touches = false;
	parser->position.wants_cas = wants_cas;
}

/* Returns the size of a leading "get ", "gets " or "bget ", or 0. */
static size_t keys_name(const uint8_t *at, size_t size, bool *wants_cas)
{
	*wants_cas = size > 5 && memcmp(at, "gets ", 5) == 0;
	if (*wants_cas || (size > 5 && memcmp(at, "bget ", 5) == 0))
		return 5;
	return size > 4 && memcmp(at, "get ", 4) == 0 ? 4 : 0;
}

/* Reads the name and the expiry of gat or gats, and returns their size. Returns 0 for another
 * command, or if they are incomplete.
 */
static size_t begin_touching_keys(struct memcached_parser *parser, const uint8_t *bytes,
				  size_t size, struct memcached_command *command)
{
	bool wants_cas = size > 5 && memcmp(bytes, "gats ", 5) == 0;
	const uint8_t *end = bytes + size;
	struct memcached_word expiry;
	const uint8_t *expiry_end;

	if (!wants_cas && (size <= 4 || memcmp(bytes, "gat ", 4) != 0))
		return 0;
	expiry.at = bytes + (wants_cas ? 5 : 4);
	while (expiry.at < end && *expiry.at == ' ')
		expiry.at++;
	expiry_end = find_end(expiry.at, end);
	expiry.size = (uint32_t)(expiry_end - expiry.at);
	if (expiry_end == end || expiry.size == 0 || (expiry.size == 1 && expiry.at[0] == '\r'))
		return 0;
	begin_keys(parser, wants_cas);
	parser->position.touches = true;
	if (!memcached_read_i64(expiry, &parser->position.expiry)) {
		refuse_key(parser, command);
		say(command, BAD_EXPIRY);
	}
	return (size_t)(expiry_end - bytes);
}

/* ---- lines ---- */

static void split(struct line *line, const uint8_t *at, const uint8_t *end)
{
	line->count = 0;
	while (at < end) {
		const uint8_t *word = at;

		while (at < end && *at != ' ')
			at++;
		if (at > word) {
			if (line->count < WORDS_MAX)
				line->words[line->count] =
					(struct memcached_word){ word, (uint32_t)(at - word) };
			line->count++;
		}
		at++;
	}
}

/* Makes the command quiet if its last word is "noreply". Errors found before this call are still
 * sent.
 */
static void read_noreply(struct memcached_command *command, const struct line *line)
{
	command->is_quiet = memcached_word_is(line->words[line->count - 1], "noreply");
}

static bool read_key(struct memcached_command *command, struct memcached_word word)
{
	if (word.size > MEMCACHED_KEY_SIZE_MAX) {
		say(command, BAD_FORMAT);
		return false;
	}
	command->key = word.at;
	command->key_size = (uint8_t)word.size;
	return true;
}

/* Reads the value behind the line. Returns the size of both, or 0 if the value is incomplete. */
static size_t take_value(struct memcached_parser *parser, const struct line *line,
			 struct memcached_command *command)
{
	const size_t data_size = (size_t)command->value_size + 2;

	if (command->value_size > parser->value_size_max) {
		command->is_too_large = true;
		parser->position.skip = data_size;
		return line->size;
	}
	if (line->left < data_size) {
		parser->need = line->size + data_size;
		command->verb = MEMCACHED_NOTHING;
		return 0;
	}
	command->value = line->behind;
	if (memcmp(line->behind + command->value_size, "\r\n", 2) != 0) {
		command->is_quiet &= !command->is_meta;
		say(command, "CLIENT_ERROR bad data chunk\r\n");
	}
	return line->size + data_size;
}

static bool read_value_size(struct memcached_command *command, struct memcached_word word)
{
	int64_t size;

	if (!memcached_read_i64(word, &size) || size < 0 || size > INT_MAX - 2) {
		say(command, BAD_FORMAT);
		return false;
	}
	command->value_size = (uint32_t)size;
	return true;
}

static bool read_storage(struct memcached_command *command, const struct line *line)
{
	uint64_t flags;

	read_noreply(command, line);
	if (!read_key(command, line->words[1]))
		return false;
	if (!memcached_read_u64(line->words[2], &flags) ||
	    !memcached_read_i64(line->words[3], &command->expiry) ||
	    (command->has_cas && !memcached_read_u64(line->words[5], &command->cas))) {
		say(command, BAD_FORMAT);
		return false;
	}
	command->client_flags = (uint32_t)flags;
	command->has_expiry = true;
	return read_value_size(command, line->words[4]);
}

static size_t parse_storage(struct memcached_parser *parser, const struct line *line,
			    struct memcached_command *command)
{
	return read_storage(command, line) ? take_value(parser, line, command) : line->size;
}

static size_t parse_cas(struct memcached_parser *parser, const struct line *line,
			struct memcached_command *command)
{
	command->has_cas = true;
	return parse_storage(parser, line, command);
}

/* Parses "delete KEY [0] [noreply]", and returns the bytes consumed. Old clients send the 0. */
static size_t parse_delete(struct memcached_parser *parser, const struct line *line,
			   struct memcached_command *command)
{
	bool is_odd;

	(void)parser;
	read_noreply(command, line);
	is_odd = line->count == 4 ? !memcached_word_is(line->words[2], "0") || !command->is_quiet
				  : line->count == 3 && !memcached_word_is(line->words[2], "0") &&
					    !command->is_quiet;
	if (is_odd)
		say(command, "CLIENT_ERROR bad command line format.  Usage: delete <key> "
			     "[noreply]\r\n");
	else
		read_key(command, line->words[1]);
	return line->size;
}

static size_t parse_incr(struct memcached_parser *parser, const struct line *line,
			 struct memcached_command *command)
{
	(void)parser;
	read_noreply(command, line);
	if (read_key(command, line->words[1]) &&
	    !memcached_read_u64(line->words[2], &command->delta))
		say(command, "CLIENT_ERROR invalid numeric delta argument\r\n");
	return line->size;
}

static size_t parse_decr(struct memcached_parser *parser, const struct line *line,
			 struct memcached_command *command)
{
	command->is_down = true;
	return parse_incr(parser, line, command);
}

static size_t parse_touch(struct memcached_parser *parser, const struct line *line,
			  struct memcached_command *command)
{
	(void)parser;
	read_noreply(command, line);
	command->has_expiry = true;
	if (read_key(command, line->words[1]) &&
	    !memcached_read_i64(line->words[2], &command->expiry))
		say(command, BAD_EXPIRY);
	return line->size;
}

static size_t parse_flush(struct memcached_parser *parser, const struct line *line,
			  struct memcached_command *command)
{
	(void)parser;
	read_noreply(command, line);
	if (line->count > (command->is_quiet ? 2u : 1u) &&
	    !memcached_read_i64(line->words[1], &command->expiry))
		say(command, BAD_EXPIRY);
	return line->size;
}

static size_t parse_verbosity(struct memcached_parser *parser, const struct line *line,
			      struct memcached_command *command)
{
	uint64_t level;

	(void)parser;
	read_noreply(command, line);
	say(command, command->is_quiet || memcached_read_u64(line->words[1], &level) ? "OK\r\n"
										     : BAD_FORMAT);
	return line->size;
}

static size_t parse_noreply(struct memcached_parser *parser, const struct line *line,
			    struct memcached_command *command)
{
	(void)parser;
	read_noreply(command, line);
	return line->size;
}

static size_t parse_config(struct memcached_parser *parser, const struct line *line,
			   struct memcached_command *command)
{
	(void)parser;
	if (!memcached_word_is(line->words[1], "get") ||
	    !memcached_word_is(line->words[2], "cluster"))
		say(command, ERROR);
	return line->size;
}

/* ---- lists of keys ---- */

/* memcached has the slab classes 1 to 63. Godwit reports all items in class 1. */
#define CLASS_OF_ALL 1u
#define CLASS_MAX 63u

static void list(struct memcached_command *command, enum memcached_list_form form, uint64_t count)
{
	command->verb = MEMCACHED_LIST;
	command->list_form = (uint8_t)form;
	command->delta = count;
}

/* Reads a list of slab classes: "all", "hash" or "1,2,3". Returns false for anything else. */
static bool read_classes(struct memcached_word word, bool *has_items)
{
	const uint8_t *end = word.at + word.size;

	*has_items = memcached_word_is(word, "all") || memcached_word_is(word, "hash");
	if (*has_items)
		return true;
	for (const uint8_t *at = word.at; at < end;) {
		const uint8_t *comma = memchr(at, ',', (size_t)(end - at));
		const struct memcached_word one = { at, (uint32_t)((comma ? comma : end) - at) };
		uint64_t number;

		if (!memcached_read_u64(one, &number) || number == 0 || number > CLASS_MAX)
			return false;
		*has_items |= number == CLASS_OF_ALL;
		at = comma ? comma + 1 : end;
	}
	return true;
}

/* Parses lru_crawler's metadump, mgdump and crawl, and returns the bytes consumed. crawl does
 * nothing, because expired items are removed all the time.
 */
static size_t parse_crawler(struct memcached_parser *parser, const struct line *line,
			    struct memcached_command *command)
{
	bool is_crawl = memcached_word_is(line->words[1], "crawl");
	bool is_mgdump = memcached_word_is(line->words[1], "mgdump");
	bool has_items;

	(void)parser;
	if (!is_crawl && !is_mgdump && !memcached_word_is(line->words[1], "metadump"))
		say(command, ERROR);
	else if (!read_classes(line->words[2], &has_items))
		say(command, "BADCLASS invalid class id\r\n");
	else if (is_crawl)
		say(command, "OK\r\n");
	else
		list(command, is_mgdump ? MEMCACHED_LIST_MGDUMP : MEMCACHED_LIST_METADUMP,
		     has_items ? UINT64_MAX : 0);
	return line->size;
}

/* Parses "stats cachedump CLASS LIMIT". Clients ask for one slab class after the other, until one
 * is refused.
 */
static size_t parse_cachedump(const struct line *line, struct memcached_command *command)
{
	uint64_t number, limit;

	if (line->count < 4)
		say(command, "CLIENT_ERROR bad command line\r\n");
	else if (!memcached_read_u64(line->words[2], &number) ||
		 !memcached_read_u64(line->words[3], &limit))
		say(command, BAD_FORMAT);
	else if (number > CLASS_MAX)
		say(command, "CLIENT_ERROR Illegal slab id\r\n");
	else if (number != CLASS_OF_ALL)
		list(command, MEMCACHED_LIST_CACHEDUMP, 0);
	else
		list(command, MEMCACHED_LIST_CACHEDUMP, limit == 0 ? UINT64_MAX : limit);
	return line->size;
}

static size_t parse_stats(struct memcached_parser *parser, const struct line *line,
			  struct memcached_command *command)
{
	size_t used = 0;

	if (line->count > 1 && memcached_word_is(line->words[1], "cachedump"))
		return parse_cachedump(line, command);
	for (uint32_t i = 1; i < line->count && i < WORDS_MAX; i++) {
		if (used + line->words[i].size + 2 > sizeof(parser->argument))
			break;
		if (used > 0)
			parser->argument[used++] = ' ';
		memcpy(parser->argument + used, line->words[i].at, line->words[i].size);
		used += line->words[i].size;
	}
	parser->argument[used] = '\0';
	command->text = parser->argument;
	return line->size;
}

/* ---- meta commands ---- */

static bool read_meta(struct memcached_parser *parser, const struct line *line, uint32_t first,
		      struct memcached_command *command)
{
	const char *refusal =
		memcached_meta_read(command, line->words + first, line->count - first, parser->key);

	if (refusal) {
		command->is_quiet = false;
		say(command, refusal);
	}
	return !refusal;
}

static size_t parse_meta(struct memcached_parser *parser, const struct line *line,
			 struct memcached_command *command)
{
	if (!read_key(command, line->words[1]))
		return line->size;
	if (line->count > META_WORDS_MAX)
		say(command, "CLIENT_ERROR options flags are too long\r\n");
	else
		read_meta(parser, line, 2, command);
	command->ends_line = true;
	return line->size;
}

/* Parses the meta command ms, and returns the bytes consumed. If ms is refused after its size was
 * read, its value is skipped, so that it is not parsed as commands.
 */
static size_t parse_meta_set(struct memcached_parser *parser, const struct line *line,
			     struct memcached_command *command)
{
	if (!read_key(command, line->words[1]))
		return line->size;
	if (line->count < 3) {
		say(command, BAD_FORMAT);
		return line->size;
	}
	if (line->count > META_WORDS_MAX) {
		say(command, "CLIENT_ERROR options flags too long\r\n");
		return line->size;
	}
	if (!read_value_size(command, line->words[2]))
		return line->size;
	if (read_meta(parser, line, 3, command))
		return take_value(parser, line, command);
	parser->position.skip = (uint64_t)command->value_size + 2;
	return line->size;
}

/* Parses the meta command me, and returns the bytes consumed. It ignores all flags but b (base64).
 */
static size_t parse_debug(struct memcached_parser *parser, const struct line *line,
			  struct memcached_command *command)
{
	uint32_t flags = line->count > 2 && memcached_word_is(line->words[2], "b");

	if (line->count < 2)
		say(command, BAD_FORMAT);
	else if (read_key(command, line->words[1]))
		memcached_meta_read(command, line->words + 2, flags, parser->key);
	return line->size;
}

/* ---- the table ---- */

#define NAME(text) text, sizeof(text) - 1

static const struct name {
	const char *name;
	uint8_t size;
	uint8_t verb;
	/* These bound the number of the command's words, including its name. Others get an ERROR.
	 */
	uint8_t words_min;
	uint8_t words_max;
	size_t (*parse)(struct memcached_parser *parser, const struct line *line,
			struct memcached_command *command);
	/* This is the command's reply if that never varies. For HTTP it is a text for the log. */
	const char *text;
} names[] = {
	{ NAME("set"), MEMCACHED_SET, 5, 6, parse_storage, NULL },
	{ NAME("mg"), MEMCACHED_GET, 2, UINT8_MAX, parse_meta, NULL },
	{ NAME("ms"), MEMCACHED_SET, 2, UINT8_MAX, parse_meta_set, NULL },
	{ NAME("md"), MEMCACHED_DELETE, 2, UINT8_MAX, parse_meta, NULL },
	{ NAME("ma"), MEMCACHED_COUNT, 2, UINT8_MAX, parse_meta, NULL },
	{ NAME("mn"), MEMCACHED_SAY, 1, UINT8_MAX, NULL, "MN\r\n" },
	{ NAME("delete"), MEMCACHED_DELETE, 2, 4, parse_delete, NULL },
	{ NAME("incr"), MEMCACHED_COUNT, 3, 4, parse_incr, NULL },
	{ NAME("decr"), MEMCACHED_COUNT, 3, 4, parse_decr, NULL },
	{ NAME("add"), MEMCACHED_ADD, 5, 6, parse_storage, NULL },
	{ NAME("touch"), MEMCACHED_TOUCH, 3, 4, parse_touch, NULL },
	{ NAME("replace"), MEMCACHED_REPLACE, 5, 6, parse_storage, NULL },
	{ NAME("append"), MEMCACHED_APPEND, 5, 6, parse_storage, NULL },
	{ NAME("prepend"), MEMCACHED_PREPEND, 5, 6, parse_storage, NULL },
	{ NAME("cas"), MEMCACHED_SET, 6, 7, parse_cas, NULL },
	{ NAME("me"), MEMCACHED_DEBUG, 1, UINT8_MAX, parse_debug, NULL },
	{ NAME("version"), MEMCACHED_SAY, 1, UINT8_MAX, NULL, "VERSION " MEMCACHED_VERSION "\r\n" },
	{ NAME("flush_all"), MEMCACHED_FLUSH, 1, 3, parse_flush, NULL },
	{ NAME("verbosity"), MEMCACHED_SAY, 2, 3, parse_verbosity, NULL },
	{ NAME("stats"), MEMCACHED_STATS, 1, UINT8_MAX, parse_stats, NULL },
	{ NAME("quit"), MEMCACHED_QUIT, 1, UINT8_MAX, NULL, NULL },
	{ NAME("shutdown"), MEMCACHED_SAY, 1, UINT8_MAX, NULL, "ERROR: shutdown not enabled\r\n" },
	{ NAME("cache_memlimit"), MEMCACHED_SAY, 2, 3, parse_noreply,
	  "SERVER_ERROR the limit cannot change while the node runs: set storage.memory\r\n" },
	{ NAME("refresh_certs"), MEMCACHED_SAY, 1, 2, parse_noreply, memcached_no_tls },
	{ NAME("lru_crawler"), MEMCACHED_SAY, 3, 3, parse_crawler, NULL },
	{ NAME("config"), MEMCACHED_SERVERS, 3, 3, parse_config, NULL },
	/* HTTP from a browser could smuggle commands in, so it ends the connection. The text is for
	 * the log.
	 */
	{ NAME("GET"), MEMCACHED_QUIT, 2, UINT8_MAX, NULL, HTTP },
	{ NAME("POST"), MEMCACHED_QUIT, 2, UINT8_MAX, NULL, HTTP },
};

static const struct name *find_name(const struct line *line)
{
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]) && line->count > 0; i++) {
		if (line->words[0].size == names[i].size &&
		    memcmp(line->words[0].at, names[i].name, names[i].size) == 0)
			return &names[i];
	}
	return NULL;
}

static size_t parse_words(struct memcached_parser *parser, const struct line *line,
			  struct memcached_command *command)
{
	const struct name *name = find_name(line);

	if (!name || line->count < name->words_min || line->count > name->words_max) {
		say(command, ERROR);
		return line->size;
	}
	command->verb = name->verb;
	command->text = name->text;
	return name->parse ? name->parse(parser, line, command) : line->size;
}

/* Parses any command but get and gat. Returns the bytes consumed, or 0 if it is incomplete. */
static size_t parse_line(struct memcached_parser *parser, const uint8_t *bytes, size_t size,
			 struct memcached_command *command)
{
	size_t size_max = size < parser->line_size_max ? size : parser->line_size_max;
	const uint8_t *end = size > 0 ? memchr(bytes, '\n', size_max) : NULL;
	struct line line;

	if (!end && size < parser->line_size_max) {
		parser->need = size + 1;
		return 0;
	}
	if (!end) {
		parser->position.skips_line = true;
		say(command, "CLIENT_ERROR line too long\r\n");
		return size_max;
	}
	line.size = (size_t)(end + 1 - bytes);
	line.behind = end + 1;
	line.left = size - line.size;
	split(&line, bytes, end > bytes && end[-1] == '\r' ? end - 1 : end);
	return parse_words(parser, &line, command);
}

/* ---- all ---- */

/* Discards the rest of a refused value or line. Returns the bytes consumed. */
static size_t skip(struct memcached_position *position, const uint8_t *bytes, size_t size)
{
	size_t skipped = size < position->skip ? size : (size_t)position->skip;
	const uint8_t *end;

	position->skip -= skipped;
	if (!position->skips_line || position->skip > 0 || skipped == size)
		return skipped;
	end = memchr(bytes + skipped, '\n', size - skipped);
	position->skips_line = !end;
	return end ? (size_t)(end + 1 - bytes) : size;
}

static size_t parse_next(struct memcached_parser *parser, const uint8_t *bytes, size_t size,
			 struct memcached_command *command)
{
	size_t begun = 0;
	bool wants_cas;

	while (begun < size && begun < parser->line_size_max && bytes[begun] == ' ')
		begun++;
	if (!parser->position.has_keys) {
		size_t name = keys_name(bytes + begun, size - begun, &wants_cas);

		if (name > 0)
			begin_keys(parser, wants_cas);
		else
			name = begin_touching_keys(parser, bytes + begun, size - begun, command);
		if (name == 0)
			return parse_line(parser, bytes, size, command);
		begun += name;
	}
	return command->verb == MEMCACHED_NOTHING
		       ? begun + parse_key(parser, bytes + begun, size - begun, command)
		       : begun;
}

size_t memcached_parse(struct memcached_parser *parser, const uint8_t *bytes, size_t size,
		       struct memcached_command *command)
{
	struct memcached_position *position = &parser->position;
	size_t taken = 0;

	memset(command, 0, offsetof(struct memcached_command, meta));
	parser->need = 1;
	if (position->skip > 0 || position->skips_line)
		taken = skip(position, bytes, size);
	if (position->skip > 0 || position->skips_line || taken == size)
		return taken;
	if (parser->dialect != MEMCACHED_DIALECT_TEXT) {
		if (parser->dialect == MEMCACHED_DIALECT_OPEN)
			parser->dialect = bytes[0] == BINARY_REQUEST ? MEMCACHED_DIALECT_BINARY
								     : MEMCACHED_DIALECT_TEXT;
		if (parser->dialect == MEMCACHED_DIALECT_BINARY)
			return taken +
			       memcached_binary_parse(parser, bytes + taken, size - taken, command);
	}
	return taken + parse_next(parser, bytes + taken, size - taken, command);
}
