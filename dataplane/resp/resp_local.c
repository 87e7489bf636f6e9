/* SPDX-License-Identifier: BSD-3-Clause */
/* Answers the commands that need no key, such as PING, HELLO, AUTH and INFO. On the plain port a
 * node says that it stands alone, because it answers for every key.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_local.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "dataplane/front/front_dialect.h"
#include "dataplane/resp/resp_cluster.h"
#include "dataplane/resp/resp_redirect.h"
#include "dataplane/resp/resp_script.h"
#include "dataplane/resp/resp_wait.h"

/* HELLO and INFO report this version of Redis, by which clients choose their commands. */
#define REDIS_VERSION "7.2.4"

/* ---- the connection ---- */

static struct resp_reply refuse_needless_login(void)
{
	return resp_refusal(FRONT_REFUSAL_LOGIN,
			    "ERR AUTH <password> called without any password configured for the "
			    "default user. Set users.file or tcp.password_file, or send none.");
}

static struct resp_reply log_in(struct front_session *front, struct resp_word name,
				struct resp_word password)
{
	const struct users *users = front_users_of(front->host);
	uint8_t text[USER_LOGIN_SIZE_MAX] = { 0 };
	uint32_t size = 0;

	/* Without users, Redis accepts the user 'default' with any password. That does not count as
	 * a login for resp.scripts.
	 */
	if (!users)
		return resp_word_is(name, "default") ? resp_status("OK") : refuse_needless_login();
	if (name.size + 1 + password.size <= sizeof(text)) {
		memcpy(mempcpy(mempcpy(text, name.at, name.size), " ", 1), password.at,
		       password.size);
		size = name.size + 1 + password.size;
	}
	if (!front_session_log_in(front, users, text, size))
		return resp_refusal(
			FRONT_REFUSAL_LOGIN,
			"WRONGPASS invalid username-password pair or user is disabled.");
	return resp_status("OK");
}

static struct resp_reply answer_auth(struct resp_session *session,
				     const struct resp_command *command)
{
	const struct resp_word nameless = { (const uint8_t *)"default", 7 };

	if (command->count > 3)
		return resp_error(RESP_SYNTAX);
	if (command->count == 2 && !front_users_of(session->front.host))
		return refuse_needless_login();
	return log_in(&session->front, command->count == 3 ? command->words[1] : nameless,
		      command->words[command->count - 1]);
}

static struct resp_reply set_name(struct resp_session *session, struct resp_word name)
{
	for (uint32_t i = 0; i < name.size; i++) {
		if (name.at[i] <= ' ' || name.at[i] > '~')
			return resp_error("ERR Client names cannot contain spaces, newlines or "
					  "special characters.");
	}
	snprintf(session->name, sizeof(session->name), "%.*s", (int)name.size, name.at);
	return resp_status("OK");
}

static struct resp_reply join(const struct resp_session *session, const struct resp_reply *replies,
			      size_t count)
{
	struct resp_buffer buffer = { 0 };

	for (size_t i = 0; i < count; i++)
		resp_reply_encode(session->front.host, &buffer, replies[i], session->is_resp3);
	return resp_reply_of_buffer(session->front.host, &buffer);
}

static const char *mode_of(const struct front_session *session)
{
	return resp_is_cluster_client(session) ? "cluster" : "standalone";
}

static struct resp_reply greet(const struct resp_session *session)
{
	const struct resp_reply replies[] = {
		/* clang-format off */
		resp_number(RESP_MAP, 7),
		resp_text("server"), resp_text("redis"),
		resp_text("version"), resp_text(REDIS_VERSION),
		resp_text("proto"), resp_integer(session->is_resp3 ? 3 : 2),
		resp_text("id"), resp_integer((int64_t)session->id),
		resp_text("mode"), resp_text(mode_of(&session->front)),
		resp_text("role"), resp_text("master"),
		resp_text("modules"), resp_number(RESP_ARRAY, 0),
		/* clang-format on */
	};

	return join(session, replies, RTE_DIM(replies));
}

static struct resp_reply answer_hello(struct resp_session *session,
				      const struct resp_command *command)
{
	const struct users *users = front_users_of(session->front.host);
	const struct resp_word *words = command->words;
	int64_t version = session->is_resp3 ? 3 : 2;

	if (command->count > 1 && !resp_word_number(words[1], &version))
		return resp_error("ERR Protocol version is not an integer or out of range");
	if (version != 2 && version != 3)
		return resp_error("NOPROTO unsupported protocol version");
	for (uint32_t i = 2; i < command->count; i += 2) {
		struct resp_reply reply = resp_error("ERR Syntax error in HELLO option: it has "
						     "AUTH name password, and SETNAME name");

		if (resp_word_is(words[i], "setname") && i + 1 < command->count) {
			reply = set_name(session, words[i + 1]);
		} else if (resp_word_is(words[i], "auth") && i + 2 < command->count) {
			reply = log_in(&session->front, words[i + 1], words[i + 2]);
			i++;
		}
		if (reply.kind == RESP_ERROR)
			return reply;
	}
	if (users && !front_session_user(&session->front, users))
		return resp_refusal(
			FRONT_REFUSAL_LOGIN,
			"NOAUTH HELLO needs AUTH first, or its own option AUTH name password");
	session->is_resp3 = version == 3;
	return greet(session);
}

static struct resp_reply answer_client(struct resp_session *session,
				       const struct resp_command *command)
{
	const struct resp_word what = command->words[1];

	if (resp_word_is(what, "setname") && command->count == 3)
		return set_name(session, command->words[2]);
	if (resp_word_is(what, "setinfo") && command->count == 4)
		return resp_status("OK");
	if (resp_word_is(what, "getname") && command->count == 2)
		return session->name[0] ? resp_text(session->name) : resp_null();
	if (resp_word_is(what, "id") && command->count == 2)
		return resp_integer((int64_t)session->id);
	return resp_error("ERR unknown subcommand or wrong number of arguments: CLIENT has "
			  "SETNAME, GETNAME, SETINFO and ID");
}

static struct resp_reply answer_select(struct resp_session *session, struct resp_word word)
{
	int64_t database;

	if (!resp_word_number(word, &database))
		return resp_error(RESP_NO_INTEGER);
	if (database < 0 || database >= RESP_DATABASES)
		return resp_error("ERR DB index is out of range");
	session->database = (uint8_t)database;
	return resp_status("OK");
}

/* ---- the node ---- */

static struct resp_reply answer_time(const struct resp_session *session)
{
	struct front_host *host = session->front.host;
	const struct resp_reply replies[] = {
		resp_number(RESP_ARRAY, 2),
		resp_line(host, RESP_STRING, "%" PRIu64, front_unix_ms(host) / 1000),
		resp_line(host, RESP_STRING, "%" PRIu64, front_unix_ms(host) % 1000 * 1000),
	};

	return join(session, replies, RTE_DIM(replies));
}

/* A node lists no replicas, because clients would try to read from them. */
static struct resp_reply answer_role(const struct resp_session *session)
{
	const struct resp_reply replies[] = { resp_number(RESP_ARRAY, 3), resp_text("master"),
					      resp_integer(0), resp_number(RESP_ARRAY, 0) };

	return join(session, replies, RTE_DIM(replies));
}

struct page {
	const struct resp_command *command;
	struct resp_page out;
};

static void say_number(struct page *page, const char *name, uint64_t number)
{
	resp_page_print(&page->out, "%s:%" PRIu64 "\r\n", name, number);
}

static void begin_section(struct page *page, const char *name)
{
	bool is_wanted = page->command->count == 1;

	for (uint32_t i = 1; i < page->command->count; i++) {
		const struct resp_word word = page->command->words[i];

		is_wanted |= resp_word_is(word, name) || resp_word_is(word, "all") ||
			     resp_word_is(word, "default") || resp_word_is(word, "everything");
	}
	page->out.is_muted = !is_wanted;
	resp_page_print(&page->out, "%s# %c%s\r\n", page->out.buffer.size > 0 ? "\r\n" : "",
			name[0] - 'a' + 'A', name + 1);
}

static void say_statistics(struct page *page, const uint64_t *sums)
{
	begin_section(page, "stats");
	say_number(page, "total_connections_received", sums[RESP_COUNT_TOTAL_CONNECTIONS]);
	say_number(page, "total_commands_processed", sums[RESP_COUNT_COMMANDS]);
	say_number(page, "total_net_input_bytes", sums[RESP_COUNT_BYTES_READ]);
	say_number(page, "total_net_output_bytes", sums[RESP_COUNT_BYTES_WRITTEN]);
	say_number(page, "rejected_connections", sums[RESP_COUNT_REJECTED_CONNECTIONS]);
	say_number(page, "expired_keys", sums[FRONT_SUM_EXPIRED]);
	say_number(page, "evicted_keys", sums[FRONT_SUM_EVICTED]);
	say_number(page, "keyspace_hits", sums[RESP_COUNT_GET_HITS]);
	say_number(page, "keyspace_misses", sums[RESP_COUNT_GET_MISSES]);
	say_number(page, "total_error_replies", sums[RESP_COUNT_ERRORS]);
}

static struct resp_reply answer_info(const struct front_session *front,
				     const struct resp_command *command)
{
	const struct front_node *node = front->host->node;
	struct page page = { .command = command, .out.host = front->host };
	struct front_totals totals;
	struct resp_reply reply;

	front_node_add_up(node, DIALECT_RESP, &totals);
	begin_section(&page, "server");
	resp_page_print(&page.out, "redis_version:%s\r\ngodwit_version:%s\r\nredis_mode:%s\r\n",
			REDIS_VERSION, GODWIT_VERSION, mode_of(front));
	say_number(&page, "process_id", (uint64_t)getpid());
	say_number(&page, "tcp_port", front_client_is_unix(front->server) ? 0 : front->server.port);
	say_number(&page, "uptime_in_seconds",
		   (front_now_ms(front->host) - front_node_started_ms(node)) / 1000);
	begin_section(&page, "clients");
	say_number(&page, "connected_clients",
		   __atomic_load_n(&node->connection_count, __ATOMIC_RELAXED));
	say_number(&page, "maxclients", node->limits.connections_max);
	say_number(&page, "blocked_clients", 0);
	begin_section(&page, "memory");
	say_number(&page, "used_memory", totals.item_bytes);
	resp_page_print(&page.out, "used_memory_human:%.2fM\r\n",
			(double)totals.item_bytes / (1 << 20));
	say_number(&page, "maxmemory", node->memory_limit_bytes);
	resp_page_print(&page.out, "maxmemory_policy:%s\r\n",
			node->settings.evicts ? "allkeys-lru" : "noeviction");
	begin_section(&page, "persistence");
	say_number(&page, "loading", 0);
	say_statistics(&page, totals.sums);
	begin_section(&page, "replication");
	resp_page_print(&page.out, "role:master\r\nconnected_slaves:0\r\n");
	begin_section(&page, "cluster");
	say_number(&page, "cluster_enabled", resp_is_cluster_client(front));
	begin_section(&page, "keyspace");
	if (totals.items > 0)
		resp_page_print(&page.out, "db0:keys=%" PRIu64 ",expires=0,avg_ttl=0\r\n",
				totals.items);
	reply = resp_string(page.out.buffer.bytes ? page.out.buffer.bytes : (const void *)"",
			    page.out.buffer.size);
	if (page.out.buffer.has_failed)
		reply = resp_no_memory();
	resp_reply_keep(front->host, &reply);
	resp_buffer_clear(front->host, &page.out.buffer);
	return reply;
}

static struct resp_reply answer(struct resp_session *session, const struct resp_command *command)
{
	switch (command->rule->verb) {
	case RESP_PING:
	case RESP_ECHO:
		if (command->count > 2)
			return resp_wrong_arity(session->front.host, command);
		return command->count == 1
			       ? resp_status("PONG")
			       : resp_string(command->words[1].at, command->words[1].size);
	case RESP_TIME:
		return answer_time(session);
	case RESP_INFO:
		return answer_info(&session->front, command);
	case RESP_ROLE:
		return answer_role(session);
	case RESP_WAIT:
		return resp_wait_at_once(command);
	case RESP_CLIENT:
		return answer_client(session, command);
	case RESP_SCRIPT:
		return resp_script_manage(session, command);
	case RESP_HELLO:
		return answer_hello(session, command);
	case RESP_AUTH:
		return answer_auth(session, command);
	case RESP_SELECT:
		return answer_select(session, command->words[1]);
	case RESP_CLUSTER:
		return resp_cluster_answer(session, command);
	case RESP_UNWATCH:
		session->watch = (struct resp_watch){ 0 };
		return resp_status("OK");
	default:
		return resp_status("OK");
	}
}

struct resp_reply resp_local_answer(struct resp_session *session,
				    const struct resp_command *command)
{
	struct resp_reply reply = answer(session, command);

	resp_reply_keep(session->front.host, &reply);
	return reply;
}
