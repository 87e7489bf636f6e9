/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks Redis' commands up, and turns a command's arguments into an action. Errors have
 * Redis' wording where clients depend on it.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_command.h"

#include <math.h>
#include <stdckdint.h>

#include "dataplane/front/front_large.h"
#include "dataplane/resp/resp_float.h"
#include "dataplane/resp/resp_node.h"
#include "dataplane/resp/resp_rule_table.h"
#include "dataplane/wire/wire_ttl.h"

#define TIME_OPTIONS (SECONDS | RESP_IS_ABSOLUTE | RESP_KEEPS_TTL | RESP_ENDS_TTL)

/* Returns the table of commands without its last two entries, which only detect HTTP requests. */
const struct resp_rule *resp_rules(uint32_t *count)
{
	*count = RTE_DIM(rules) - 2;
	assert(strcmp(rules[*count].name, "post") == 0);
	return rules;
}

const struct resp_rule *resp_rule_of_cluster(struct resp_word name)
{
	static const struct resp_rule more[] = {
		{ .name = "cluster", .verb = RESP_CLUSTER },
		{ .name = "command", .verb = RESP_CLUSTER },
		{ .name = "readwrite", .verb = RESP_READONLY },
		{ .name = "asking", .verb = RESP_READONLY },
	};

	for (size_t i = 0; i < RTE_DIM(more); i++) {
		if (resp_word_is(name, more[i].name))
			return &more[i];
	}
	return NULL;
}

struct resp_key_words resp_rule_key_words(const struct resp_rule *rule)
{
	if (rule->verb == RESP_RENAME)
		return (struct resp_key_words){ 1, 2, 1 };
	if (rule->verb >= RESP_EVAL)
		return (struct resp_key_words){ 0 };
	if (rule->fold == RESP_FOLD_NONE && rule->verb != RESP_WATCH)
		return (struct resp_key_words){ 1, 1, 1 };
	return (struct resp_key_words){ 1, -1, rule->fold == RESP_FOLD_OK ? 2 : 1 };
}

struct resp_key_words resp_command_key_words(const struct resp_command *command)
{
	struct resp_key_words keys = resp_rule_key_words(command->rule);
	int64_t count;

	if (command->rule->verb == RESP_EVAL && resp_word_number(command->words[2], &count) &&
	    count > 0 && count <= command->count - 3)
		return (struct resp_key_words){ 3, 2 + (int32_t)count, 1 };
	if (keys.last < 0)
		keys.last += (int32_t)command->count;
	return keys;
}

/* Counts an error, and notes it for the log. A text that is no constant is logged as "ERR", because
 * it may hold the client's data.
 */
void resp_count_error(struct front_session *session, const struct resp_reply *error,
		      const struct resp_rule *rule)
{
	if (error->refusal < FRONT_REFUSAL_KINDS)
		front_count_refusal(session, error->refusal,
				    error->is_owned ? "ERR" : (const char *)error->bytes,
				    rule ? rule->name : NULL);
}

/* The commands of Redis that Godwit lacks. The log names only these, because any other word may be
 * a secret.
 */
static const char *const missing_names[] = {
	/* clang-format off */
	"acl", "bgrewriteaof", "bgsave", "bitcount", "bitfield", "bitfield_ro", "bitop", "bitpos",
	"cluster", "command", "config", "copy", "debug", "failover", "fcall", "fcall_ro",
	"function", "geodist", "geohash", "geopos", "georadius", "georadiusbymember", "geosearch",
	"getbit", "hexpire", "hgetdel", "hgetex", "hpersist", "hpexpire", "hrandfield", "hsetex",
	"httl", "lastsave", "latency", "lcs", "lindex", "llen", "lpos", "lrange", "memory",
	"migrate", "module", "monitor", "move", "object", "pfcount", "psubscribe", "psync",
	"publish", "pubsub", "punsubscribe", "randomkey", "readwrite", "renamenx", "replconf",
	"replicaof", "reset", "save", "scard", "sdiff", "sentinel", "setbit", "setrange",
	"shutdown", "sinter", "sintercard", "sismember", "slaveof", "slowlog", "smembers",
	"smismember", "sort", "sort_ro", "spublish", "srandmember", "sscan", "ssubscribe",
	"subscribe", "substr", "sunion", "sunsubscribe", "swapdb", "sync", "touch", "unsubscribe",
	"waitaof", "xinfo", "xlen", "xpending", "xrange", "xread", "xrevrange", "zcard", "zcount",
	"zdiff", "zinter", "zintercard", "zlexcount", "zmscore", "zrandmember", "zrange",
	"zrangebylex", "zrangebyscore", "zrank", "zrevrange", "zrevrangebylex", "zrevrangebyscore",
	"zrevrank", "zscan", "zscore", "zunion",
	/* clang-format on */
};

/* These further missing commands write a type that Godwit lacks. No client probes with them. */
static const char *const missing_type_writes[] = {
	/* clang-format off */
	"blmove", "blmpop", "blpop", "brpop", "brpoplpush", "bzmpop", "bzpopmax", "bzpopmin",
	"geoadd", "geosearchstore", "linsert", "lmove", "lmpop", "lpop", "lpush", "lpushx", "lrem",
	"lset", "ltrim", "pfadd", "pfmerge", "rpop", "rpoplpush", "rpush", "rpushx", "sadd",
	"sdiffstore", "sinterstore", "smove", "spop", "srem", "sunionstore", "xack", "xadd",
	"xautoclaim", "xclaim", "xdel", "xgroup", "xreadgroup", "xtrim", "zadd", "zdiffstore",
	"zincrby", "zinterstore", "zmpop", "zpopmax", "zpopmin", "zrangestore", "zrem",
	"zremrangebylex", "zremrangebyrank", "zremrangebyscore", "zunionstore",
	/* clang-format on */
};

static const char *find_name(struct resp_word name, const char *const *names, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (resp_word_is(name, names[i]))
			return names[i];
	}
	return NULL;
}

static const char *find_missing(struct resp_word name)
{
	const char *found = find_name(name, missing_names, RTE_DIM(missing_names));

	return found ? found : find_name(name, missing_type_writes, RTE_DIM(missing_type_writes));
}

const struct resp_rule *resp_rule_of_missing_write(struct resp_word name)
{
	static const struct resp_rule writes[] = {
		{ .name = "sdiffstore", .verb = RESP_SET },
		{ .name = "sinterstore", .verb = RESP_SET },
		{ .name = "sunionstore", .verb = RESP_SET },
		{ .name = "zdiffstore", .verb = RESP_SET },
		{ .name = "zinterstore", .verb = RESP_SET },
		{ .name = "zunionstore", .verb = RESP_SET },
		{ .name = "zrangestore", .verb = RESP_SET },
		{ .name = "bitop", .verb = RESP_SET },
	};

	for (size_t i = 0; i < RTE_DIM(writes); i++) {
		if (resp_word_is(name, writes[i].name))
			return &writes[i];
	}
	return NULL;
}

uint32_t resp_rule_written_word(const struct resp_rule *rule)
{
	return strcmp(rule->name, "bitop") == 0 ? 2 : 1;
}

struct resp_reply resp_count_unidentified(struct front_session *session,
					  const struct resp_command *command,
					  struct resp_reply error)
{
	const char *name = command->rule ? command->rule->name : find_missing(command->words[0]);

	front_count_refusal(session, error.refusal, "ERR", name);
	error.refusal = FRONT_REFUSAL_KINDS;
	return error;
}

const struct resp_rule *resp_rule_of_verb(uint8_t verb)
{
	for (const struct resp_rule *rule = rules; rule < rules + RTE_DIM(rules); rule++) {
		if (rule->verb == verb)
			return rule;
	}
	return NULL;
}

struct resp_reply resp_wrong_arity(struct front_host *host, const struct resp_command *command)
{
	return resp_line(host, RESP_ERROR, "ERR wrong number of arguments for '%s' command",
			 command->rule->name);
}

static __rte_always_inline const struct resp_rule *find_rule(struct resp_word name)
{
	for (const struct resp_rule *rule = rules; rule < rules + RTE_DIM(rules); rule++) {
		if (resp_word_is(name, rule->name))
			return rule;
	}
	return NULL;
}

const struct resp_rule *resp_rule_find(struct resp_word name)
{
	return find_rule(name);
}

static const char *advice_for(struct resp_word name)
{
	static const char *const rows[][2] = {
		{ "hrandfield", "use HKEYS, because Godwit's hashes are small" },
		{ "setrange", "use APPEND, or GET and SET in a script" },
		{ "renamenx", "use RENAME, or SET with NX" },
	};

	for (size_t i = 0; i < RTE_DIM(rows); i++) {
		if (resp_word_is(name, rows[i][0]))
			return rows[i][1];
	}
	return "Godwit supports only some Redis commands, and no lists or sets";
}

static __rte_noinline struct resp_reply unknown_command(struct front_host *host,
							struct resp_word name)
{
	const struct resp_node *node = host->node->states[DIALECT_RESP];
	const bool is_marked = node->settings.marks_missing_types &&
			       find_name(name, missing_type_writes, RTE_DIM(missing_type_writes));
	struct resp_reply error =
		resp_line(host, RESP_ERROR,
			  "%s unknown command '%.*s': %s; resp.md in its manual lists the commands",
			  is_marked ? "NOTYPE" : "ERR", (int)RTE_MIN(name.size, 64u), name.at,
			  advice_for(name));

	if (find_missing(name))
		error.refusal = FRONT_REFUSAL_MISSING;
	return error;
}

struct resp_reply resp_command_identify(struct front_host *host, struct resp_command *command)
{
	const struct resp_rule *rule = find_rule(command->words[0]);
	const int32_t count = (int32_t)command->count;

	if (unlikely(!rule))
		return unknown_command(host, command->words[0]);
	command->rule = rule;
	if (unlikely(!resp_rule_takes(rule, count)))
		return resp_wrong_arity(host, command);
	return resp_nothing();
}

/* ---- options and times ---- */

/* Returns the enum resp_option that the word names; 0 if it is not among 'allowed'. */
static uint16_t option_of(struct resp_word word, uint16_t allowed)
{
	static const struct {
		const char *name;
		uint16_t options;
	} names[] = {
		{ "ex", SECONDS },
		{ "px", MS },
		{ "nx", RESP_NX },
		{ "xx", RESP_XX },
		{ "gt", RESP_GT },
		{ "lt", RESP_LT },
		{ "get", RESP_RETURNS_OLD },
		{ "exat", SECONDS | RESP_IS_ABSOLUTE },
		{ "pxat", MS | RESP_IS_ABSOLUTE },
		{ "keepttl", RESP_KEEPS_TTL },
		{ "persist", RESP_ENDS_TTL },
	};

	for (size_t i = 0; i < RTE_DIM(names); i++) {
		if (resp_word_is(word, names[i].name))
			return names[i].options & allowed;
	}
	return 0;
}

static struct resp_reply read_time(struct front_host *host, const struct resp_command *command,
				   struct resp_word word, struct resp_action *action)
{
	const int64_t now_ms = (int64_t)front_calendar_ms(host);
	int64_t at_ms;

	if (!resp_word_number(word, &at_ms))
		return resp_error(RESP_NO_INTEGER);
	if ((at_ms <= 0 && action->verb != RESP_EXPIRE) ||
	    ckd_mul(&at_ms, at_ms, action->options & RESP_IN_SECONDS ? 1000 : 1) ||
	    ckd_add(&at_ms, at_ms, action->options & RESP_IS_ABSOLUTE ? 0 : now_ms))
		return resp_line(host, RESP_ERROR, "ERR invalid expire time in '%s' command",
				 command->rule->name);
	action->number = at_ms <= now_ms ? 0 : RTE_MIN(at_ms - now_ms, (int64_t)WIRE_TTL_MS_MAX);
	if ((action->options & RESP_IS_ABSOLUTE) && action->number > 0)
		action->number += (int64_t)front_item_ms(host);
	return resp_nothing();
}

uint16_t resp_option_read(struct resp_word word, uint16_t allowed, uint16_t earlier)
{
	const uint16_t option = option_of(word, allowed | SECONDS | RESP_IS_ABSOLUTE);
	const uint16_t group = option & TIME_OPTIONS ? TIME_OPTIONS : RESP_NX | RESP_XX;
	const uint16_t rival = option & group ? earlier & group : 0;

	return rival && rival != option ? 0 : option;
}

/* Reads the options of SET and GETEX, from word 'i' on. */
static struct resp_reply read_options(struct front_host *host, const struct resp_command *command,
				      uint32_t i, uint16_t allowed, struct resp_action *action)
{
	const struct resp_word *time = NULL;

	for (; i < command->count; i++) {
		const uint16_t option =
			resp_option_read(command->words[i], allowed, action->options);

		if (!option || ((option & RESP_HAS_TIME) && i + 1 == command->count))
			return resp_error(RESP_SYNTAX);
		action->options |= option;
		if (option & RESP_HAS_TIME)
			time = &command->words[++i];
	}
	return time ? read_time(host, command, *time, action) : resp_nothing();
}

/* ---- actions ---- */

static struct resp_reply read_expire(struct front_host *host, const struct resp_command *command,
				     struct resp_action *action)
{
	for (const struct resp_word *word = command->words + 3;
	     word < command->words + command->count; word++) {
		uint16_t option = option_of(*word, RESP_NX | RESP_XX | RESP_GT | RESP_LT);

		if (!option)
			return resp_line(host, RESP_ERROR, "ERR Unsupported option %.*s",
					 (int)RTE_MIN(word->size, 64u), word->at);
		action->options |= option;
	}
	if ((action->options & RESP_NX) && (action->options & (RESP_XX | RESP_GT | RESP_LT)))
		return resp_error(
			"ERR NX and XX, GT or LT options at the same time are not compatible");
	if ((action->options & RESP_GT) && (action->options & RESP_LT))
		return resp_error("ERR GT and LT options at the same time are not compatible");
	return read_time(host, command, command->words[2], action);
}

static struct resp_reply read_incr(const struct resp_command *command, struct resp_action *action)
{
	action->number = 1;
	if (command->count == 3 && !resp_word_number(command->words[2], &action->number))
		return resp_error(RESP_NO_INTEGER);
	if ((action->options & RESP_IS_DOWN) && ckd_sub(&action->number, 0, action->number))
		return resp_error("ERR decrement would overflow");
	return resp_nothing();
}

static struct resp_reply read_hash(struct front_host *host, const struct resp_command *command,
				   struct resp_action *action)
{
	long double delta = 0;
	uint64_t cursor;

	action->words = command->words;
	action->word_count = command->count;
	if (action->verb == RESP_HSET && command->count % 2 != 0)
		return resp_wrong_arity(host, command);
	if (action->verb == RESP_HSCAN &&
	    !decimal_read_unsigned(command->words[2].at, command->words[2].size, &cursor))
		return resp_error("ERR invalid cursor");
	if (action->verb == RESP_HINCR && !resp_word_number(command->words[3], &action->number))
		return resp_error(RESP_NO_INTEGER);
	if (action->verb == RESP_HINCR_FLOAT && !resp_float_read(command->words[3], &delta))
		return resp_error(RESP_NO_FLOAT);
	return isinf(delta) ? resp_error("ERR value is NaN or Infinity") : resp_nothing();
}

/* RESTORE key ttl payload [REPLACE] [ABSTTL] [IDLETIME seconds | FREQ frequency]
 * The last two are hints for Redis' eviction, and are only checked.
 */
static struct resp_reply read_restore(struct front_host *host, const struct resp_command *command,
				      struct resp_action *action)
{
	const struct resp_word *end = command->words + command->count;
	int64_t idle_s = -1, frequency = -1;
	uint16_t time_options = MS;

	for (const struct resp_word *word = command->words + 4; word < end; word++) {
		if (resp_word_is(*word, "replace")) {
			action->options &= (uint16_t)~RESP_NX;
		} else if (resp_word_is(*word, "absttl")) {
			time_options |= RESP_IS_ABSOLUTE;
		} else if (resp_word_is(*word, "idletime") && word + 1 < end && frequency < 0) {
			if (!resp_word_number(*++word, &idle_s))
				return resp_error(RESP_NO_INTEGER);
			if (idle_s < 0)
				return resp_error("ERR Invalid IDLETIME value, must be >= 0");
		} else if (resp_word_is(*word, "freq") && word + 1 < end && idle_s < 0) {
			if (!resp_word_number(*++word, &frequency))
				return resp_error(RESP_NO_INTEGER);
			if (frequency < 0 || frequency > UINT8_MAX)
				return resp_error(
					"ERR Invalid FREQ value, must be >= 0 and <= 255");
		} else {
			return resp_error(RESP_SYNTAX);
		}
	}
	action->value = command->words[3];
	if (resp_word_number(command->words[2], &action->number) && action->number <= 0)
		return action->number == 0 ? resp_nothing()
					   : resp_error("ERR Invalid TTL value, must be >= 0");
	action->options |= time_options;
	return read_time(host, command, command->words[2], action);
}

/* Returns the error for an MSETNX with several keys. Locks rely on MSETNX storing all keys or none,
 * so no option lets it go key by key.
 */
static struct resp_reply refuse_msetnx(struct front_host *host, const struct resp_command *command)
{
	if (command->count % 2 == 0)
		return resp_wrong_arity(host, command);
	return resp_refusal(FRONT_REFUSAL_MISSING,
			    "CROSSSLOT MSETNX may have only one key, because Godwit cannot change "
			    "several keys atomically");
}

static __rte_noinline struct resp_reply
read_other(struct front_host *host, const struct resp_command *command, struct resp_action *action)
{
	const struct resp_word *words = command->words;

	switch (action->verb) {
	case RESP_GETEX:
		if (command->count == 2)
			action->verb = RESP_GET;
		return read_options(host, command, 2, RESP_ENDS_TTL, action);
	case RESP_EXPIRE:
		return read_expire(host, command, action);
	case RESP_INCR:
		return read_incr(command, action);
	case RESP_RESTORE:
		return read_restore(host, command, action);
	case RESP_GETRANGE:
		if (!resp_word_number(words[2], &action->number) ||
		    !resp_word_number(words[3], &action->last))
			return resp_error(RESP_NO_INTEGER);
		return resp_nothing();
	case RESP_APPEND:
	case RESP_INCR_FLOAT:
		action->value = words[2];
		return resp_nothing();
	default:
		return RESP_VERB(action->verb) & RESP_HASH_VERBS ? read_hash(host, command, action)
								 : resp_nothing();
	}
}

struct resp_reply resp_command_read(struct front_host *host, const struct resp_command *command,
				    uint32_t index, struct resp_word *key,
				    struct resp_action *action)
{
	const struct resp_rule *rule = command->rule;
	const struct resp_word *words =
		command->words + 1 + (rule->fold == RESP_FOLD_OK ? 2 * index : index);

	*key = words[0];
	*action = (struct resp_action){ .verb = rule->verb, .options = rule->options };
	switch (rule->verb) {
	case RESP_SET:
		if (rule->fold == RESP_FOLD_OK && command->count % 2 == 0)
			return resp_wrong_arity(host, command);
		action->value = words[rule->options & RESP_HAS_TIME ? 2 : 1];
		if (rule->options & RESP_HAS_TIME)
			return read_time(host, command, words[1], action);
		if (command->count == 3 || rule->fold == RESP_FOLD_OK)
			return resp_nothing();
		if (rule->options & RESP_NX)
			return refuse_msetnx(host, command);
		return read_options(host, command, 3,
				    RESP_NX | RESP_XX | RESP_RETURNS_OLD | RESP_KEEPS_TTL, action);
	case RESP_GET:
		return resp_nothing();
	default:
		return read_other(host, command, action);
	}
}

/* ---- commands that were copied out of the input ---- */

struct resp_command *resp_command_create(struct front_host *host, const struct resp_command *like,
					 struct resp_buffer *text)
{
	struct resp_command *command =
		text->has_failed
			? NULL
			: front_block_resize(host, NULL,
					     sizeof(*command) +
						     like->count * sizeof(struct resp_word));
	struct resp_parser parser = { 0 };
	struct resp_word *words;

	if (!command)
		return NULL;
	words = (struct resp_word *)(command + 1);
	resp_parse(&parser, text->bytes, text->size, words, like->count);
	assert(parser.is_whole);
	*command = (struct resp_command){ like->rule, words,       like->count,
					  text->size, text->bytes, NULL };
	*text = (struct resp_buffer){ 0 };
	return command;
}

uint64_t resp_commands_size(const struct resp_command *first)
{
	uint64_t size = 0;

	for (; first; first = first->next)
		size += front_block_size(first) + front_block_size(first->text);
	return size;
}

void resp_commands_destroy(struct front_host *host, struct resp_command *first)
{
	for (struct resp_command *next; first; first = next) {
		next = first->next;
		front_block_free(host, first->text);
		front_block_free(host, first);
	}
}
