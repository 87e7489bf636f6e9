/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds what all clients of Redis' protocol at a node share: settings, scripts and the names of
 * counters. It keeps at most RESP_SCRIPTS_MAX scripts.
 *
 * Any thread may call it. A mutex protects the scripts.
 */
#ifndef DATAPLANE_RESP_RESP_NODE_H
#define DATAPLANE_RESP_RESP_NODE_H

#include <pthread.h>

#include "dataplane/front/front.h"
#include "dataplane/resp/resp_parser.h"

/* This lists the counters as X(CONSTANT, name, help). Each is published with the prefix "resp_". */
#define RESP_COUNTERS(X)                                                                           \
	FRONT_COUNTERS(X)                                                                          \
	X(COMMANDS, commands, "commands received")                                                 \
	X(GET_HITS, get_hits, "keys asked for by GET, MGET or GETEX, and found")                   \
	X(GET_MISSES, get_misses, "keys asked for and not found")                                  \
	X(STEP_WRITES, step_writes,                                                                \
	  "writes of keys that transactions, scripts and similar commands have changed")           \
	X(STEP_CONFLICTS, step_conflicts,                                                          \
	  "times that such commands ran again, because another client had changed the key")        \
	X(REDIRECTIONS, redirections, "commands of cluster clients that were answered MOVED")      \
	X(SCRIPTS, scripts, "runs of scripts")                                                     \
	X(SCRIPTS_STOPPED, scripts_stopped, "runs of scripts that met a limit")

/* The front knows this dialect, and its variant for cluster clients, by these indexes. */
#define DIALECT_RESP 1u
#define DIALECT_RESP_CLUSTER FRONT_DIALECTS

enum resp_counter {
#define RESP_COUNTER_ENUM(constant, name, help) RESP_COUNT_##constant,
	RESP_COUNTERS(RESP_COUNTER_ENUM)
#undef RESP_COUNTER_ENUM
		RESP_COUNTER_COUNT,
};

/* Describes the dialect's struct front_counters. */
extern const struct counter_table resp_counter_table;

#define RESP_SCRIPTS_MAX 1000u
#define RESP_SOURCE_SIZE_MAX 16384u

struct resp_settings {
	/* Clients that have logged in, or come from this machine, may run scripts. */
	bool lets_trusted_script;
	bool lets_others_script;
	/* MSET and transactions may use several keys, and are then not atomic. */
	bool allows_several_keys;
	/* They may do so where no program can rely on atomicity: see resp_atomicity.h. */
	bool allows_batches;
	/* Errors of EXEC get a prefix that php-redis 5 needs: see resp_exec_error(). */
	bool marks_exec_errors;
	/* A write of a missing type gets NOTYPE, at which php-redis throws, in place of ERR. */
	bool marks_missing_types;
};

/* The SHA-1 of a script's source, in lower-case hexadecimal digits. */
struct resp_digest {
	char text[41];
};

/* This holds the settings and scripts that a node's threads share. Any thread may use it between
 * its creation and its destruction. 'lock' is held for a search and one copy.
 */
struct resp_node {
	struct resp_settings settings;
	/* This counts SCRIPT FLUSH, atomically. Threads drop their compiled scripts when it
	 * changes.
	 */
	uint32_t flushes;
	/* This is the Unix time of the last SCRIPT FLUSH. Access is atomic. */
	uint64_t flushed_ms;
	/* These are the first eight digits of each script's digest, for a search without the lock.
	 */
	uint64_t beginnings[RESP_SCRIPTS_MAX];
	pthread_mutex_t lock;
	uint32_t script_count;
	/* The next script is stored at this index, and replaces the oldest if the table is full. */
	uint32_t oldest;
	struct resp_source {
		struct resp_digest digest;
		uint32_t size;
		uint8_t *bytes;
	} scripts[RESP_SCRIPTS_MAX];
};

/* Creates the state that a node's Redis clients share. Returns NULL without memory. */
struct resp_node *resp_node_create(const struct resp_settings *settings);
/* Frees the shared state with its scripts. Accepts NULL. */
void resp_node_destroy(struct resp_node *node);

struct resp_digest resp_digest_of(struct resp_word source);
/* Returns the SHA-1 of a script that 'word' names. A word without exactly 40 bytes gives a digest
 * that no script has.
 */
struct resp_digest resp_digest_read(struct resp_word word);

/* Remembers a source of at most RESP_SOURCE_SIZE_MAX bytes. Returns false if there is no memory. */
bool resp_node_add_script(struct resp_node *node, const struct resp_digest *digest,
			  struct resp_word source);
/* Returns the size in bytes of the script with 'digest', or -1 if it is unknown. Copies the script
 * to 'source' unless that is NULL.
 */
int32_t resp_node_find_script(struct resp_node *node, const struct resp_digest *digest,
			      uint8_t *source);
/* Whether the node probably has the script. It takes no lock, so it may be wrong while scripts
 * change, and for one digest in billions.
 */
bool resp_node_may_have_script(const struct resp_node *node, const struct resp_digest *digest);
void resp_node_flush_scripts(struct resp_node *node, uint64_t now_ms);

#endif
