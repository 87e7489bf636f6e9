/* SPDX-License-Identifier: BSD-3-Clause */
/* First the names that other servers give to things, then our own name that is spelled most like the word. */
#include "controlplane/ctl/commands/suggestion.h"

#include <stdio.h>
#include <string.h>

#include "controlplane/ctl/commands/command_list.h"
#include "controlplane/util/spelling.h"

#define NAME_SIZE_MAX 24u

static const struct {
	const char *words; /* Each name stands between blanks. A slash joins two words. */
	const char *hint;
} others[] = {
	{ " del rm remove unlink erase ", "did you mean 'delete'?" },
	{ " incr incrby inc ", "did you mean 'increment'?" },
	{ " decr decrby decrement dec ", "did you mean 'increment KEY -1'?" },
	{ " put store write mset ", "did you mean 'set'?" },
	{ " setex psetex ", "did you mean 'set KEY VALUE --ttl TIME'?" },
	{ " setnx insert create ", "did you mean 'add'?" },
	{ " read fetch mget cat show hget hgetall ", "did you mean 'get'?" },
	{ " gets ", "did you mean 'get KEY -o json'? It prints the version too" },
	{ " gat getex ", "did you mean 'get-and-touch'?" },
	{ " auth login ", "each command authenticates with --ca-file FILE and --token-file FILE" },
	{ " acl users user/list user/ls user/show ",
	  "the users are the lines of the nodes' users.file; see 'godwitctl user add'" },
	{ " user/delete user/del user/rm ", "did you mean 'user remove'?" },
	{ " cluster/add cluster/add-node cluster/meet node/add member/add add-node ",
	  "'godwitctl host add DIR HOST' prepares a new host; a node that runs already joins by "
	  "'cluster join'" },
	{ " cluster/forget cluster/del-node cluster/delete ",
	  "did you mean 'cluster leave', or 'cluster remove' for a dead node?" },
	{ " cluster/info ", "did you mean 'cluster status'?" },
	{ " cluster/init ", "did you mean 'init'?" },
	{ " cluster/rebalance cluster/reshard ", "did you mean 'rebalance'?" },
	{ " expire pexpire ", "did you mean 'touch KEY TIME'?" },
	{ " persist ", "did you mean 'touch KEY never'?" },
	{ " pttl ", "did you mean 'ttl'?" },
	{ " stats stat metrics ", "did you mean 'counters', or 'status'?" },
	{ " dbsize ", "did you mean 'count'?" },
	{ " uptime ", "did you mean 'status'?" },
	{ " monitor watch ", "did you mean 'top', or 'counters --watch'?" },
	{ " members node peers hosts cluster/nodes cluster/members cluster/list ",
	  "did you mean 'nodes'?" },
	{ " shards slots cluster/shards cluster/slots cluster/partitions partition/list ",
	  "did you mean 'partitions'?" },
	{ " move partition/move ", "did you mean 'migrate'?" },
	{ " join ", "did you mean 'cluster join'?" },
	{ " leave drain ", "did you mean 'cluster leave'?" },
	{ " check doctor cluster/health ", "did you mean 'cluster check'?" },
	{ " claim ", "did you mean 'partition claim'?" },
	{ " key scan ls list ", "did you mean 'keys'?" },
	{ " dump ", "did you mean 'export', or 'backup FILE'?" },
	{ " flushall flushdb flush_all clear ", "'godwitctl flush' deletes all items" },
	{ " save bgsave ", "run 'godwitctl snapshot save' or 'godwitctl backup FILE'" },
	{ " config ", "options are given to godwitd: see 'godwitd --help'" },
	{ " shutdown stop quit ", "send SIGTERM to godwitd, or run 'godwitctl cluster leave' to "
				  "take the node out of its cluster" },
};

static const char *hint_of_others(const char *word, const char *second)
{
	char spaced[NAME_SIZE_MAX + 3];
	int size =
		snprintf(spaced, sizeof(spaced), " %s%s%s ", word, second ? "/" : "", second ?: "");

	if (size <= 2 || (size_t)size >= sizeof(spaced) || strchr(word, ' '))
		return NULL;
	for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
		if (strcasestr(others[i].words, spaced))
			return others[i].hint;
	}
	return NULL;
}

/* As many words of 'argv' as 'name' has, joined; false when they are too few or too long. */
static bool join_words(char words[NAME_SIZE_MAX + 1], const char *name, int argc, char **argv)
{
	bool has_two = strchr(name, ' ') != NULL;
	int size;

	if (argc < 1 + has_two)
		return false;
	size = snprintf(words, NAME_SIZE_MAX + 1, "%s%s%s", argv[0], has_two ? " " : "",
			has_two ? argv[1] : "");
	return size >= 0 && (size_t)size <= NAME_SIZE_MAX;
}

/* The command that is spelled most like the words, if that is close enough. */
static const char *nearest_name(int argc, char **argv)
{
	char words[NAME_SIZE_MAX + 1];
	const char *nearest = NULL;
	unsigned best = SPELLING_SIZE_MAX;

	for (const struct command *const *table = command_tables; *table; table++) {
		for (const struct command *command = *table; command->name; command++) {
			unsigned steps;

			/* The name of a group is no slip for a command of one word. */
			if (!join_words(words, command->name, argc, argv) ||
			    (!strchr(command->name, ' ') && command_is_group(argv[0])))
				continue;
			steps = spelling_distance(words, command->name);
			if (steps >= best || !spelling_is_close(steps, command->name))
				continue;
			best = steps;
			nearest = command->name;
		}
	}
	return nearest;
}

bool suggestion_for(char hint[SUGGESTION_SIZE], int argc, char **argv)
{
	const char *of_two = argc > 1 ? hint_of_others(argv[0], argv[1]) : NULL;
	const char *other = of_two || argc == 0 ? of_two : hint_of_others(argv[0], NULL);
	const char *nearest = other ? NULL : nearest_name(argc, argv);

	if (other)
		snprintf(hint, SUGGESTION_SIZE, "%s", other);
	else if (nearest)
		snprintf(hint, SUGGESTION_SIZE, "did you mean '%s'?", nearest);
	return other || nearest;
}
