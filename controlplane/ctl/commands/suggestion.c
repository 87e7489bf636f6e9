/* SPDX-License-Identifier: BSD-3-Clause */
/* First the names that other servers give to things, then our own name that is spelled most like the word. */
#include "controlplane/ctl/commands/suggestion.h"

#include <stdio.h>
#include <string.h>

#include "controlplane/ctl/commands/command_list.h"
#include "controlplane/util/spelling.h"

#define NAME_SIZE_MAX 24u

#define NO_LIST                                                                                    \
	"keys cannot be listed; 'godwitctl status' tells how many there are, 'godwitctl exists "   \
	"KEY' looks for one"

static const struct {
	const char *words; /* names, each between blanks */
	const char *hint;
} others[] = {
	{ " del rm remove unlink erase ", "did you mean 'delete'?" },
	{ " incr incrby inc ", "did you mean 'increment'?" },
	{ " decr decrby decrement dec ", "did you mean 'increment KEY -1'?" },
	{ " put store write mset ", "did you mean 'set'?" },
	{ " setex psetex ", "did you mean 'set KEY VALUE --ttl TIME'?" },
	{ " setnx insert create ", "did you mean 'add'?" },
	{ " read fetch mget cat show ", "did you mean 'get'?" },
	{ " gets ", "did you mean 'get KEY -o json'? It prints the version too" },
	{ " gat getex ", "did you mean 'get-and-touch'?" },
	{ " prepend ", "bytes can only be added at the end: did you mean 'append KEY VALUE'?" },
	{ " auth login ", "items need no password; commands about nodes take --token-file FILE" },
	{ " expire pexpire ", "did you mean 'touch KEY TIME'?" },
	{ " persist ", "did you mean 'touch KEY never'?" },
	{ " pttl ", "did you mean 'ttl'?" },
	{ " stats stat metrics ", "did you mean 'counters', or 'status'?" },
	{ " dbsize count uptime ", "did you mean 'status'?" },
	{ " monitor top watch ", "did you mean 'counters --watch'?" },
	{ " members node peers hosts ", "did you mean 'nodes'?" },
	{ " shards slots ", "did you mean 'partitions'?" },
	{ " move ", "did you mean 'migrate'?" },
	{ " join ", "did you mean 'cluster join'?" },
	{ " leave drain ", "did you mean 'cluster leave'?" },
	{ " check health doctor ", "did you mean 'cluster check'?" },
	{ " claim ", "did you mean 'partition claim'?" },
	{ " keys key scan ls list dump ", NO_LIST },
	{ " flushall flushdb flush_all clear ", "'godwitctl flush' deletes all items" },
	{ " save bgsave ", "run 'godwitctl snapshot save' or 'godwitctl backup FILE'" },
	{ " config ", "options are given to godwitd: see 'godwitd --help'" },
	{ " shutdown stop quit ", "send SIGTERM to godwitd, or run 'godwitctl cluster leave' to "
				  "take the node out of its cluster" },
};

static const char *hint_of_others(const char *word)
{
	char spaced[NAME_SIZE_MAX + 3];
	int size = snprintf(spaced, sizeof(spaced), " %s ", word);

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

			if (!join_words(words, command->name, argc, argv))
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
	const char *other = argc > 0 ? hint_of_others(argv[0]) : NULL;
	const char *nearest = other ? NULL : nearest_name(argc, argv);

	if (other)
		snprintf(hint, SUGGESTION_SIZE, "%s", other);
	else if (nearest)
		snprintf(hint, SUGGESTION_SIZE, "did you mean '%s'?", nearest);
	if (!other && !nearest && argc > 1 && command_is_group(argv[0]))
		return suggestion_for(hint, argc - 1, argv + 1); /* "cluster nodes" is "nodes" */
	return other || nearest;
}
