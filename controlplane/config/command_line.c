/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitd's command line over getopt. */
#include "controlplane/config/command_line.h"

#include <errno.h>
#include <getopt.h>
#include <string.h>

#include "controlplane/config/options_machine.h"

enum letter {
	LETTER_CONFIG = 'c',
	LETTER_HELP = 'h',
	LETTER_VERSION = 'V',
	LETTER_SET = 256,
	LETTER_CHECK_CONFIG,
	LETTER_PRINT_CONFIG,
	LETTER_HELP_CONFIG,
	LETTER_HELP_FINDINGS,
	LETTER_HELP_REDIS,
	LETTER_MEMCACHED,
	LETTER_MEMCACHED_CONFIG,
};

static const struct option long_options[] = {
	{ "config", required_argument, NULL, LETTER_CONFIG },
	{ "set", required_argument, NULL, LETTER_SET },
	{ "memcached", no_argument, NULL, LETTER_MEMCACHED },
	{ "memcached-config", required_argument, NULL, LETTER_MEMCACHED_CONFIG },
	{ "check-config", no_argument, NULL, LETTER_CHECK_CONFIG },
	{ "print-config", no_argument, NULL, LETTER_PRINT_CONFIG },
	{ "help", no_argument, NULL, LETTER_HELP },
	{ "help-config", no_argument, NULL, LETTER_HELP_CONFIG },
	{ "help-findings", no_argument, NULL, LETTER_HELP_FINDINGS },
	{ "help-redis", no_argument, NULL, LETTER_HELP_REDIS },
	{ "version", no_argument, NULL, LETTER_VERSION },
	{ NULL, 0, NULL, 0 },
};

void command_line_print_help(FILE *out)
{
	fputs("usage: godwitd [options] [-- EAL-ARGUMENT...]\n"
	      "\n"
	      "Runs one node of Godwit. Without options, as root: one worker on a new interface\n"
	      "godwit0, reached at 10.77.0.2 from this host. As another user: on UDP sockets at\n"
	      "127.0.0.1. It saves its items in the file ./snapshot. For a whole cluster on this\n"
	      "host, run godwitctl playground.\n"
	      "\n"
	      "options:\n"
	      "  -c, --config FILE            read options from a YAML file\n"
	      "      --set KEY=VALUE          set one option, after all others; may be repeated\n"
	      "      --memcached ARGUMENT...  be a cache with memcached's arguments: -m 64\n"
	      "      --memcached-config FILE  the same from a file such as /etc/memcached.conf\n"
	      "      --check-config           check the options and exit: 0 when all is well\n"
	      "      --print-config           print all options with their values and exit\n"
	      "      --help-config            print all options with a description\n"
	      "      --help-findings          print all findings of godwitctl cluster check\n"
	      "      --help-redis             print the commands of the Redis port\n"
	      "  -V, --version                print the version\n"
	      "  -h, --help                   print this\n"
	      "\n"
	      "environment:\n"
	      "  GODWITD_KEY      an option, after the file: GODWITD_CLUSTER_JOIN is cluster.join\n"
	      "  STATE_DIRECTORY  where a store saves, in place of the working directory\n"
	      "\n"
	      "signals:\n"
	      "  SIGTERM, SIGINT  stop the node cleanly; a second one ends it at once\n"
	      "  SIGHUP           read the keys, the token, the users and the certificates again\n"
	      "\n"
	      "files:\n"
	      "  /etc/godwit/godwitd.yaml  the service's configuration; read only by --config\n"
	      "  /var/lib/godwit/snapshot  the service's snapshot\n"
	      "\n"
	      "exit codes:\n"
	      "  0  stopped, or has left its cluster\n"
	      "  1  could not start, stop in time, or save its last snapshot\n"
	      "  2  wrong usage or configuration\n"
	      "  3  the cluster has removed this node, or its host is retired\n",
	      out);
}

static int mistake(FILE *errors, const char *what, const char *word)
{
	fprintf(errors, "godwitd: %s '%s'; see godwitd --help\n", what, word);
	return -EINVAL;
}

/* Whether the word is "--" or a long option of godwitd. */
static bool is_own(const char *word)
{
	size_t size;

	if (strncmp(word, "--", 2) != 0)
		return false;
	size = strcspn(word + 2, "=");
	for (const struct option *option = long_options; option->name; option++) {
		if (strlen(option->name) == size && strncmp(option->name, word + 2, size) == 0)
			return true;
	}
	return word[2] == '\0';
}

/* memcached's arguments reach to the next word of our own, since some short ones are the same. */
static int take_memcached(struct memcached_arguments *memcached, char **argv, FILE *errors)
{
	if (memcached->words)
		return mistake(errors, "more than one", argv[optind - 1]);
	memcached->words = argv + optind - 1;
	for (memcached->count = 1; argv[optind] && !is_own(argv[optind]); optind++)
		memcached->count++;
	return 0;
}

static int refuse_unknown(char **argv, FILE *errors)
{
	if (optopt <= 0 || optopt >= LETTER_SET || !strchr("mpltIsaFMYduUP", optopt))
		return mistake(errors, "unknown option", argv[optind - 1]);
	fprintf(errors,
		"godwitd: unknown option '-%c'; memcached's arguments go behind --memcached\n",
		optopt);
	return -EINVAL;
}

static int apply(struct command_line *line, int letter, char **argv, FILE *errors)
{
	switch (letter) {
	case LETTER_CONFIG:
		if (line->config)
			return mistake(errors, "more than one configuration file:", optarg);
		line->config = optarg;
		return 0;
	case LETTER_SET:
		if (line->set_count == COMMAND_LINE_SET_MAX)
			return mistake(errors, "too many --set options:", optarg);
		line->sets[line->set_count++] = optarg;
		return 0;
	case LETTER_MEMCACHED:
		return take_memcached(&line->memcached, argv, errors);
	case LETTER_MEMCACHED_CONFIG:
		if (line->memcached.path)
			return mistake(errors, "more than one file of memcached:", optarg);
		line->memcached.path = optarg;
		return 0;
	case LETTER_CHECK_CONFIG:
		line->action = COMMAND_LINE_CHECK_CONFIG;
		return 0;
	case LETTER_PRINT_CONFIG:
		line->action = COMMAND_LINE_PRINT_CONFIG;
		return 0;
	case LETTER_HELP:
		line->action = COMMAND_LINE_HELP;
		return 0;
	case LETTER_HELP_CONFIG:
		line->action = COMMAND_LINE_HELP_CONFIG;
		return 0;
	case LETTER_HELP_FINDINGS:
		line->action = COMMAND_LINE_HELP_FINDINGS;
		return 0;
	case LETTER_HELP_REDIS:
		line->action = COMMAND_LINE_HELP_REDIS;
		return 0;
	case LETTER_VERSION:
		line->action = COMMAND_LINE_VERSION;
		return 0;
	case ':':
		return mistake(errors, "a value is missing after", argv[optind - 1]);
	default:
		return refuse_unknown(argv, errors);
	}
}

int command_line_parse(struct command_line *line, int argc, char **argv, FILE *errors)
{
	int letter;

	memset(line, 0, sizeof(*line));
	optind = 0; /* getopt starts anew */
	while ((letter = getopt_long(argc, argv, "+:c:hV", long_options, NULL)) != -1) {
		if (apply(line, letter, argv, errors) != 0)
			return -EINVAL;
	}
	if (optind < argc && strcmp(argv[optind - 1], "--") != 0)
		return mistake(errors, "unexpected argument", argv[optind]);
	line->eal_count = argc - optind;
	line->eal = argv + optind;
	return 0;
}

int command_line_options(const struct command_line *line, struct options *options, FILE *errors)
{
	uint32_t missing;
	int result = 0;

	options_init(options);
	if (line->config)
		result = options_load(options, line->config, errors);
	if (result == -ENOENT && line->config[strspn(line->config, "0123456789")] == '\0')
		fputs("godwitd: memcached's -c goes behind --memcached\n", errors);
	if (line->environment && options_load_environment(options, line->environment, errors) != 0)
		result = -EINVAL;
	for (uint32_t i = 0; i < line->set_count; i++) {
		if (options_set_pair(options, line->sets[i], errors) != 0)
			result = -EINVAL;
	}
	if ((line->memcached.path || line->memcached.words) &&
	    memcached_arguments_apply(&line->memcached, options, errors) != 0)
		result = -EINVAL;
	missing = options_resolve(options, errors);
	if (options_check(options, errors) != 0 || result != 0)
		return -EINVAL;
	return missing ? -ENODEV : 0;
}
