/* SPDX-License-Identifier: BSD-3-Clause */
/* godwit-bench's command line. */
#ifndef LOADGEN_BENCH_OPTIONS_H
#define LOADGEN_BENCH_OPTIONS_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dataplane/client/client_playground.h"
#include "dataplane/loadgen/load_frame_switch.h"
#include "dataplane/loadgen/load_settings.h"
#include "dataplane/loadgen/load_server_choice.h"
#include "dataplane/net/host/port_options.h"
#include "storage/base/limits.h"

#define BENCH_ADDRESS_LIST_SIZE 1024u
#define BENCH_CPUS_MAX 1024u
#define BENCH_EAL_ARGS_MAX 96

enum bench_action {
	BENCH_RUN,
	BENCH_ADD,
	BENCH_SHOW_HELP,
	BENCH_SHOW_VERSION,
};

struct bench_options {
	enum bench_action action;
	/* where */
	struct node_address server;                        /* without its port */
	struct node_address servers[SERVER_ADDRESSES_MAX]; /* all that were named, 'server' first */
	uint32_t server_count;
	uint16_t server_port;
	bool follow_map;          /* ask the owners, not the server for everything */
	bool only_server;         /* measure only with keys that the server owns */
	bool over_port;           /* a DPDK port, else kernel sockets */
	struct port_options port; /* with our own address */
	uint32_t more_socket_count; /* memif: of further nodes, between which we are the switch */
	char more_sockets[FRAME_SWITCH_PORTS_MAX - 1][DATAPLANE_TEXT_SIZE];
	double round_trip_us; /* between those nodes */
	double loss_percent;
	bool takes_turns;
	double nap_us;
	bool server_mac_known;
	uint8_t server_mac[6];
	bool checksum;
	bool echo;
	uint32_t worker_count;
	uint32_t cpu_count; /* 0 = as the system likes */
	uint32_t cpus[BENCH_CPUS_MAX];
	uint32_t queues;   /* memif; 0 = as many as workers */
	uint32_t sessions; /* per worker and server worker */
	bool spreads;
	struct godwit_login login; /* without the secret; 'admin' NULL = no login */
	const char *token_file;
	struct client_playground_node playground; /* may have the text of login.admin */
	char derived_admin[BENCH_ADDRESS_LIST_SIZE]; /* likewise */
	/* what */
	struct workload workload;
	bool load;
	uint32_t ops;
	uint64_t seed;
	/* how */
	double rate;          /* operations per second of all workers; 0 = closed loop */
	uint32_t outstanding; /* closed loop: datagrams per worker */
	double warmup_seconds;
	double duration_seconds;
	/* The measured time begins at this Unix time. With 0 it follows the warm-up. */
	double begin_at;
	double interval_seconds; /* of the timeline; 0 = none */
	double timeout_ms;
	uint32_t retries;
	double repeat_ms; /* 0 = by 'retries' */
	bool steps;
	/* judging */
	bool verify;
	bool missing_allowed;
	double loss_limit_percent;
	double late_limit_us; /* < 0: as fits the transport */
	double late_share_percent;
	/* output */
	const char *json; /* file, "-" = standard output, NULL = none */
	bool has_buckets;
	bool quiet;
	/* These are the results that BENCH_ADD adds up. A NULL ends them. */
	char **files;
	int eal_argc; /* arguments behind "--" */
	char **eal_argv;
};

/* Parses 'argv' into 'options', which keeps pointers into it. 0, or -1 with one line in 'error'
 * that says what is wrong. Names of hosts are looked up here.
 */
int bench_options_parse(struct bench_options *options, int argc, char **argv, char *error,
			size_t error_size);

/* Prints every option, and examples. */
void bench_options_print_help(void);

#endif
