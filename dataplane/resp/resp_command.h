/* SPDX-License-Identifier: BSD-3-Clause */
/* Has the table of Redis' commands, and turns a command's arguments into an action. It changes no
 * item.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_COMMAND_H
#define DATAPLANE_RESP_RESP_COMMAND_H

#include "dataplane/resp/resp_action.h"

/* How the replies for the keys of a command become one. */
enum resp_fold {
	/* The command has at most one key. */
	RESP_FOLD_NONE,
	RESP_FOLD_SUM,
	RESP_FOLD_ARRAY,
	/* The reply is OK. This is MSET, in which a value follows each key. */
	RESP_FOLD_OK,
};

struct resp_rule {
	char name[13];
	/* The command has so many words, including its name. -n means at least n. */
	int8_t arity;
	/* This is an enum resp_verb. */
	uint8_t verb;
	/* This is an enum resp_fold. */
	uint8_t fold;
	/* The name implies these bits of enum resp_option. */
	uint16_t options;
};

struct resp_command {
	const struct resp_rule *rule;
	const struct resp_word *words;
	uint32_t count;
	/* A command that was copied out of the input has these fields. It and its text are blocks
	 * of the memory budget.
	 */
	uint32_t text_size;
	const uint8_t *text;
	struct resp_command *next;
};

/* A command's keys are its words 'first' to 'last', every 'step'. Without keys, 'first' is 0. */
struct resp_key_words {
	int32_t first;
	int32_t last;
	int32_t step;
};

/* The result is as COMMAND tells it: a 'last' of -1 is the last word, and a script has no keys. */
struct resp_key_words resp_rule_key_words(const struct resp_rule *rule);
struct resp_key_words resp_command_key_words(const struct resp_command *command);

/* Returns the rules that COMMAND lists. */
const struct resp_rule *resp_rules(uint32_t *count);

/* Returns the rule of a command that only the port for cluster clients has, or NULL. */
const struct resp_rule *resp_rule_of_cluster(struct resp_word name);

/* Returns the rule of the command with that name, or NULL. */
const struct resp_rule *resp_rule_find(struct resp_word name);

/* Returns a rule for a command that Godwit lacks and that would overwrite a key in Redis, so that a
 * cache can invalidate that key. Otherwise it returns NULL.
 */
const struct resp_rule *resp_rule_of_missing_write(struct resp_word name);

/* Returns the index of the word that names the first key which the command overwrites. */
uint32_t resp_rule_written_word(const struct resp_rule *rule);

/* Sets the command's rule by its first word, and checks the number of words. Returns RESP_NOTHING,
 * or the error.
 */
struct resp_reply resp_command_identify(struct front_host *host, struct resp_command *command);

/* Counts an error, and notes it for the log. 'rule' is NULL if the command is not known. */
void resp_count_error(struct front_session *session, const struct resp_reply *error,
		      const struct resp_rule *rule);
/* Does the same for an error of resp_command_identify(). The result is not counted again when it is
 * sent.
 */
struct resp_reply resp_count_unidentified(struct front_session *session,
					  const struct resp_command *command,
					  struct resp_reply error);
/* Returns the rule of the most usual command with that enum resp_verb. */
const struct resp_rule *resp_rule_of_verb(uint8_t verb);

struct resp_reply resp_wrong_arity(struct front_host *host, const struct resp_command *command);

static inline bool resp_rule_takes(const struct resp_rule *rule, int64_t word_count)
{
	return rule->arity > 0 ? word_count == rule->arity : word_count >= -rule->arity;
}

/* Reads one option of SET or GETEX: a kind of time, or one of 'allowed'. It returns 0 for any other
 * word, and for one that contradicts the 'earlier' options.
 */
uint16_t resp_option_read(struct resp_word word, uint16_t allowed, uint16_t earlier);

/* This function and the next accept only verbs below RESP_EVAL, which work on keys. */
static inline uint32_t resp_command_key_count(const struct resp_command *command)
{
	if (command->rule->fold == RESP_FOLD_NONE)
		return 1;
	return command->rule->fold == RESP_FOLD_OK ? command->count / 2 : command->count - 1;
}

/* Reads what the command does to its key number 'index'. The results borrow from its words. Returns
 * RESP_NOTHING, or the error.
 */
struct resp_reply resp_command_read(struct front_host *host, const struct resp_command *command,
				    uint32_t index, struct resp_word *key,
				    struct resp_action *action);

/* Copies the command 'like' to the heap. The copy takes over the bytes of 'text'. Returns NULL
 * without memory.
 */
struct resp_command *resp_command_create(struct front_host *host, const struct resp_command *like,
					 struct resp_buffer *text);

/* Returns the bytes that a list of copied commands holds. */
uint64_t resp_commands_size(const struct resp_command *first);

/* Frees a list of copied commands. Accepts NULL. */
void resp_commands_destroy(struct front_host *host, struct resp_command *first);

#endif
