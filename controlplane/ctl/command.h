/* SPDX-License-Identifier: BSD-3-Clause */
/* One command of godwitctl: a row of a table, from which parsing, help and dispatch come. */
#ifndef CONTROLPLANE_CTL_COMMAND_H
#define CONTROLPLANE_CTL_COMMAND_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "dataplane/client/client_playground.h"
#include "dataplane/wire/wire_node_address.h"

/* What godwitctl exits with; scripts may rely on it. */
enum ctl_exit {
	CTL_OK = 0,
	CTL_NO = 1,          /* a definite no: key not found, condition not met */
	CTL_USAGE = 2,       /* the command line is wrong; nothing was sent */
	CTL_UNREACHABLE = 3, /* no answer from the server; nothing was done */
	CTL_UNKNOWN = 4,     /* sent, no answer: it may or may not have been done */
	CTL_ERROR = 5,       /* the server refused or failed, and said so */
};

enum ctl_output {
	CTL_OUTPUT_TABLE,
	CTL_OUTPUT_JSON,
};

/* Where an address comes from. The later ones say more clearly which node is meant. */
enum ctl_origin {
	CTL_BY_DEFAULT,
	CTL_BY_ENVIRONMENT,
	CTL_BY_OPTION,
};

/* The options all commands share, where to print, and how to wait. Strings are borrowed from argv and the
 * environment.
 */
struct ctl {
	const struct command *command; /* the one that runs; dispatch() sets it */
	const char *server;     /* data address of a node, "HOST[:PORT]"; NULL = not found yet */
	const char *admin;      /* HTTP address of a node, "HOST:PORT": node and cluster commands */
	const char *token_file; /* its first line is sent as the bearer token; NULL = none */
	/* For HTTPS; NULL = none. An admin address without a scheme has HTTPS if one of these is set. */
	const char *ca_file;
	const char *certificate_file;
	const char *key_file;
	bool has_clear_data; /* the token or certificate is for the admin address alone */
	struct godwit_security *security; /* of the one client of the data port that is open; dispatch() frees it */
	struct admin_links *links; /* dispatch() owns these connections: see admin_links.h. */
	struct client_playground_node playground; /* has the default addresses while one runs */
	char found_server[NODE_ADDRESS_TEXT_SIZE]; /* as the admin address has told */
	char chosen_admin[280]; /* 'admin' points here once one address of a list is chosen */
	const char *admin_list; /* This is that list, or NULL. */
	char derived_admin[1024]; /* the hosts of 'server', if the user has named only that */
	bool may_find_playground;
	bool is_server_checked; /* see addresses.h */
	bool is_admin_checked;
	bool has_admin_answered; /* The last request to 'admin' has got a reply or a refusal. */
	/* The last request to 'admin' has failed, because its certificate is not trusted. */
	bool is_certificate_refused;
	/* The failure that was last printed is one that a node also causes while it restarts. */
	bool may_failure_pass;
	bool prefers_wait;       /* The node may hold its reply until a join or a leave is over. */
	enum ctl_origin server_origin;
	enum ctl_origin admin_origin;
	enum ctl_output output;
	uint32_t timeout_ms;
	uint32_t order_ms;  /* An order may take so much longer, unless --timeout is given. */
	uint32_t watch_ms;  /* repeat the command after so long; 0 = once */
	bool is_wide;       /* tables get further columns, and remarks go to 'out' */
	bool is_redirected; /* results go to a file or another program: exact bytes count */
	/* Messages hide the logins of URLs among these words. It is NULL, or ends with NULL. */
	char **words;
	FILE *out;
	FILE *err; /* While this is NULL, command_fail() prints nothing. */
	void (*pause)(struct ctl *ctl, uint32_t ms); /* sleeps; a test's own time passes at once */
	/* Unless it is NULL, this runs before each request to 'admin', and may change or refuse that
	 * address: see addresses.h. 'is_probe' is set for a request that needs no token.
	 */
	enum ctl_exit (*check_addresses)(struct ctl *ctl, bool is_probe);
};

/* Whether running a command again and again does harm. */
enum command_effect {
	COMMAND_LOOKS,
	COMMAND_CHANGES, /* is not repeated by --watch */
	COMMAND_CHANGES_NODE, /* likewise; it changes the node that is asked, so it takes no list of nodes */
};

struct command {
	const char *name;      /* one word, or two for a group: "get", "partition list" */
	const char *arguments; /* as help shows them: "KEY VALUE [--ttl TIME]"; "" = none */
	const char *help;      /* one line */
	const char *details;   /* more for `godwitctl help NAME`, see paragraph.h; NULL = none */

	/* argv[0] is the last word of the name; global options are gone from argv, of which words may be
	 * taken out. Prints results to ctl->out and one line that says what went wrong to ctl->err.
	 */
	enum ctl_exit (*run)(struct ctl *ctl, int argc, char **argv);
	enum command_effect effect;
};

/* Each file of commands exports one table, terminated by a NULL name; command_list.c lists the tables.
 */
extern const struct command commands_playground[];
extern const struct command commands_items[];
extern const struct command commands_keys[];
extern const struct command commands_export[];
extern const struct command commands_import[];
extern const struct command commands_backup[];
extern const struct command commands_snapshots[];
extern const struct command commands_node[];
extern const struct command commands_requests[];
extern const struct command commands_top[];
extern const struct command commands_cluster[];
extern const struct command commands_migrations[];
extern const struct command commands_secure[];

/* Where help begins to explain a command or an option. */
#define COMMAND_HELP_COLUMN 30u

/* Prints what is wrong with the arguments and the usage of ctl->command to ctl->err; returns CTL_USAGE. */
enum ctl_exit command_usage(struct ctl *ctl, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* Takes 'word' out of argv[1..], which becomes shorter; whether it was there before any "--". */
bool command_take_word(int *argc, char **argv, const char *word);

/* Takes "OPTION VALUE" or "OPTION=VALUE" out of argv[1..]; the value, or NULL when it was not there before any "--". */
const char *command_take_option(int *argc, char **argv, const char *option);

/* Takes "--" out of argv[1..], and refuses a word before it that looks like an option. A command that
 * has arguments calls this when it has taken all its options.
 */
enum ctl_exit command_end_options(struct ctl *ctl, int *argc, char **argv);

/* Reads a partition's number; false when 'text' is none. Whether there is such a partition is for the node to say. */
bool command_read_partition(const char *text, json_int_t *partition);

/* What ctl->pause is, unless a test says otherwise. */
void command_pause(struct ctl *ctl, uint32_t ms);

/* Pauses between two looks at work that may end at any moment, and adds the time to '*waited_ms',
 * which begins as 0. The pauses grow with that sum up to 'pause_ms_max', so the end of short work is
 * seen at once, and long work is not disturbed by questions.
 */
void command_pause_between_looks(struct ctl *ctl, uint64_t *waited_ms, uint32_t pause_ms_max);

/* After command_catch_signals(), the first SIGINT, SIGTERM or SIGHUP only interrupts system calls.
 * command_raise_caught_signal() ends the process by that signal, if one has come.
 */
void command_catch_signals(void);
bool command_is_interrupted(void);
void command_raise_caught_signal(void);

/* The time of day, and a time that never jumps. */
uint64_t command_unix_ms(void);
uint64_t command_steady_ms(void);

/* Begins a line of progress, which overwrites the one before; false when nobody watches: print none. */
bool command_begin_progress(struct ctl *ctl);

/* Returns where advice and other remarks on a result go. That is standard error, so that a script
 * reads the result alone, or standard output with --wide. Call it anew after printing to ctl->out.
 */
FILE *command_remarks(struct ctl *ctl);

/* Prints 'json' to ctl->out. CTL_OK, or CTL_ERROR after a line to ctl->err. */
enum ctl_exit command_print_json(struct ctl *ctl, const json_t *json);

/* Prints 'godwitctl: ' and one line to ctl->err; returns 'code'. */
enum ctl_exit command_fail(struct ctl *ctl, enum ctl_exit code, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Refuses a command that changes one node, because 'option' names several. */
enum ctl_exit command_fail_for_several_nodes(struct ctl *ctl, const char *option);

#endif
