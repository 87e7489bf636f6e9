/* SPDX-License-Identifier: BSD-3-Clause */
/* Has what the files of tcp_load share. No error is ever counted as
 * throughput. Each group has a thread, and these only read 'struct load'.
 */
#ifndef TESTS_BENCH_TCP_LOAD_LOAD_H
#define TESTS_BENCH_TCP_LOAD_LOAD_H

#include <openssl/ssl.h>
#include <stdbool.h>

#include "dataplane/loadgen/rng.h"

#define SLOTS 16384u
#define LIST_MAX 1024u
#define BATCH_MAX 64u
#define KEY_ROOM 64u
#define AWAITED_MAX 65536u
#define PATIENCE_S 20
/* A key with this bit is never stored. */
#define KEY_ABSENT (UINT64_C(1) << 44)
/* The keys of a cluster client's MGET differ only in so many low bits, and share a hash tag. */
#define KEY_MEMBER_BITS 12u

/* This is a reply, or one element of it. 'value' is NULL unless the line announces one. */
struct reply {
	const char *line, *value;
	size_t size;
};

struct awaited {
	/* The reply's line has to begin so. NULL stands for any status or positive number. */
	const char *start;
	/* Only the GETs and SETs of 'steps' have a planned time. */
	uint64_t key, planned_ns;
	bool is_repeated;
};

struct buffer {
	char *bytes;
	size_t size, room;
};

struct client {
	const struct load *load;
	int fd;
	SSL *tls;
	struct godwit *handle;
	struct godwit_security *security;
	struct buffer in, out;
	/* So many bytes of 'in' have been parsed. */
	size_t taken;
	uint64_t stamp;
	/* These are its place among the keys of its group, and its next --command. */
	uint32_t place, command;
	/* These count the replies that were asked for, and those that have come. */
	uint32_t head, tail;
	struct awaited awaited[AWAITED_MAX];
};

struct protocol {
	const char *name;
	/* This is 0 for libgodwit, whose calls wait for their replies themselves. */
	int socket_type;
	void (*log_in)(struct client *client);
	void (*get)(struct client *client, const uint64_t *keys, uint32_t count);
	void (*set)(struct client *client, uint64_t key);
	/* Returns the size of the reply at 'at', which is above 'size' if it is incomplete. */
	size_t (*parse)(const char *at, size_t size, struct reply *reply);
};

/* These are the clients of one --server. No two groups use the same key, except with --one-key. */
struct group {
	const struct load *load;
	struct client *clients;
	/* 'key_count' keys that are stored are followed by as many that are absent. */
	uint64_t *keys;
	uint32_t key_count;
	struct rng rng;
	uint64_t requests;
	int events;
};

/* The usage in main.c explains the options. */
struct load {
	const struct protocol *protocol;
	const char *servers[LIST_MAX], *commands[LIST_MAX], *pids[LIST_MAX];
	const char *protocol_name, *prefix, *ca_file, *secret_file, *user, *admin;
	char secret[256];
	clockid_t cpu_clocks[LIST_MAX];
	uint32_t server_count, command_count, pid_count;
	uint32_t clients, keys, size, batch, depth, writes, misses, rate, is_cluster, waits;
	uint32_t has_one_key, overdue_ms;
	bool has_tags;
	SSL_CTX *tls;
	char *pattern;
	/* These describe the present turn. One without a duration stores each key. */
	uint64_t began_ns, duration_ns;
	struct group groups[LIST_MAX];
};

uint64_t clock_read_ns(clockid_t clock);
void *allocate(size_t size);

/* Writes the key as a string of at most KEY_ROOM bytes, and returns its length. */
size_t key_write(const struct load *load, uint64_t key, char *text);
uint32_t key_slot(const struct load *load, uint64_t key);

/* Connects and logs in. The client's calls then wait for the server. A failure ends the program. */
void client_connect(struct client *client, const struct load *load, const char *server);
/* Begins a connection on which no call waits, so that a slow server delays no requests to others.
 * The handshake and the login go ahead of the first request. Use it with the client_try functions.
 */
void client_begin_connection(struct client *client, const struct load *load, const char *server);
/* Closes the connection, and forgets its requests. The client can then be opened again. */
void client_end_connection(struct client *client);
void client_put(struct client *client, const void *bytes, size_t size);
void client_put_value(struct client *client, uint64_t key);
void client_await(struct client *client, const char *start, uint64_t key);
/* These two end the program if the connection is broken, or the server is silent for too long. */
void client_transmit(struct client *client);
void client_receive(struct client *client);
/* These two transfer what the socket allows now, and return false if the connection is broken. */
[[nodiscard]] bool client_try_transmit(struct client *client);
[[nodiscard]] bool client_try_receive(struct client *client);
/* Takes the next reply and returns what was awaited, or NULL if no reply is complete. */
const struct awaited *client_take(struct client *client, struct reply *reply);
/* Sends one command, and waits for its reply. */
struct reply client_call(struct client *client);
bool reply_is_right(const struct load *load, const struct awaited *awaited, struct reply reply);
void reply_check(const struct load *load, const struct awaited *awaited, struct reply reply);

const struct protocol *protocol_named(const char *name);
void resp_command(struct client *client, const char *words, uint64_t key, const char *start);
/* Sets owners[slot] to 'owner' for each slot in the first line of 'line', of CLUSTER NODES. */
void resp_read_slots(const char *line, uint8_t *owners, uint8_t owner);
void library_open(struct client *client, const char *server);

void groups_open(struct load *load);
/* Runs one turn, and prints its figures. */
void groups_run(struct load *load, double seconds);
void steps_run(const struct load *load);

#endif
