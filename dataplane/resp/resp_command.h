/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks Redis' commands up, and turns a command's arguments into an action. It changes no
 * item.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_COMMAND_H
#define DATAPLANE_RESP_RESP_COMMAND_H

#include "dataplane/resp/resp_action.h"
#include "dataplane/resp/resp_rule.h"

struct resp_command {
	const struct resp_rule *rule;
	const struct resp_word *words;
	uint32_t count;
	/* A command that was copied out of the input owns its encoded form, which is 'text_size'
	 * bytes at 'text'. Both count in the memory budget.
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

/* Returns which words of a command are keys, as Redis' COMMAND reports it: a 'last' of -1 is the
 * last word, and a script has no keys.
 */
struct resp_key_words resp_rule_key_words(const struct resp_rule *rule);
struct resp_key_words resp_command_key_words(const struct resp_command *command);

/* Returns the table of commands that COMMAND lists, and sets '*count' to its length. */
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

/* Looks the command's name up, and sets its 'rule'. Returns an error if the name is unknown or the
 * number of words is wrong, and otherwise RESP_NOTHING.
 */
struct resp_reply resp_command_identify(struct front_host *host, struct resp_command *command);

/* Counts an error, and notes it for the log. 'rule' is NULL if the command is not known. */
void resp_count_error(struct front_session *session, const struct resp_reply *error,
		      const struct resp_rule *rule);
/* Counts an error of resp_command_identify(), and notes it for the log. Returns the error, marked
 * so that sending it does not count it again.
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

/* Returns the bits of enum resp_option for one option of SET or GETEX. Returns 0 if the word is
 * neither an expiry option nor in 'allowed', or contradicts the 'earlier' options.
 */
uint16_t resp_option_read(struct resp_word word, uint16_t allowed, uint16_t earlier);

/* Returns how many keys the command names. Its verb must be below RESP_EVAL. */
static inline uint32_t resp_command_key_count(const struct resp_command *command)
{
	if (command->rule->fold == RESP_FOLD_NONE)
		return 1;
	return command->rule->fold == RESP_FOLD_OK ? command->count / 2 : command->count - 1;
}

/* Sets '*key' to the command's key number 'index', and '*action' to what is done to it. Both point
 * into the command, whose verb must be below RESP_EVAL. Returns an error if an argument is invalid,
 * and otherwise RESP_NOTHING.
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
