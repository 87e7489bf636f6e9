/* SPDX-License-Identifier: BSD-3-Clause */
/* Drives libevent's HTTP client until one reply is there. All links share an event loop, a TLS
 * context and the token.
 */
#include "controlplane/ctl/admin_links.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent_ssl.h>
#include <event2/event.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/ctl/address_race.h"
#include "controlplane/ctl/hello_probe.h"
#include "controlplane/util/secret_file.h"
#include "controlplane/util/tls_context.h"
#include "dataplane/client/client_default.h"
#include "dataplane/client_tls/godwit_tls.h"

static constexpr uint32_t REPLY_SIZE_MAX = 64u << 20;
static constexpr size_t HOST_SIZE_MAX = 256;
/* A node holds a reply for so long at most, if the request prefers that. */
static constexpr uint32_t HELD_MS_MAX = 3500;
/* A node closes a connection that has been idle for 10 s. A GET uses none that is close to that. */
static constexpr uint32_t GET_IDLE_MS_MAX = 5000;
/* The outcome of an order is unknown if its connection fails, and a host that restarts closes none.
 * So an order uses only a connection that has just worked.
 */
static constexpr uint32_t ORDER_IDLE_MS_MAX = 500;
/* The token's file is read again after this time, because a command may outlast its token. */
static constexpr uint32_t TOKEN_KEPT_MS = 500;

struct admin_link {
	struct admin_link *next;
	struct admin_links *all;
	/* This is the request that is under way, or nullptr. */
	struct admin_exchange *exchange;
	/* This is nullptr until the first request, and after a failure. */
	struct evhttp_connection *connection;
	bool is_closed;
	bool awaits_handshake;
	/* libevent may end a request while it takes it, for example if the address has no route. */
	bool awaits_reply;
	uint64_t used_ms;
	/* The user has spelled the host like this. */
	char host[HOST_SIZE_MAX];
	char address[];
};

struct admin_links {
	struct admin_link *first;
	struct event_base *base;
	SSL_CTX *tls;
	struct secret_token token;
	uint64_t token_ends_ms;
};

bool admin_is_secure(const struct ctl *ctl)
{
	return strncasecmp(ctl->admin, "https://", 8) == 0 ||
	       (strncasecmp(ctl->admin, "http://", 7) != 0 &&
		(ctl->ca_file || ctl->certificate_file));
}

int admin_address_parse(const char *text, char *host, size_t host_size, uint16_t *port)
{
	return client_admin_split(text, strlen(text), host, host_size, port) ? 0 : -EINVAL;
}

/* ---- replies ---- */

/* libevent calls this before on_reply(), if a connection was made and then no answer came. */
static void on_failure(enum evhttp_request_error failure, void *context)
{
	struct admin_link *link = context;

	link->exchange->failure = failure;
}

/* Bytes that follow the JSON of a reply that is not of that type become its member "packed". */
static json_t *read_body(struct evhttp_request *request, const char *bytes, size_t size)
{
	const char *type =
		evhttp_find_header(evhttp_request_get_input_headers(request), "Content-Type");
	json_error_t end;
	json_t *body;

	if (!type || strcmp(type, "application/octet-stream") != 0)
		return json_loadb(bytes, size, 0, nullptr);
	body = json_loadb(bytes, size, JSON_DISABLE_EOF_CHECK, &end);
	if (body)
		json_object_set_new(
			body, "packed",
			json_stringn_nocheck(bytes + end.position, size - (size_t)end.position));
	return body;
}

/* Without a request, the connection was made and has failed. With a status of 0 it was never made. */
static void on_reply(struct evhttp_request *request, void *context)
{
	struct admin_link *link = context;
	struct admin_exchange *exchange = link->exchange;

	exchange->status = request ? evhttp_request_get_response_code(request) : 0;
	exchange->was_connected = (!request || exchange->status != 0) && !link->awaits_handshake;
	if (exchange->status != 0) {
		struct evbuffer *input = evhttp_request_get_input_buffer(request);
		const size_t size = evbuffer_get_length(input);

		if (size > 0)
			exchange->body =
				read_body(request, (const char *)evbuffer_pullup(input, -1), size);
	}
	link->awaits_reply = false;
	event_base_loopbreak(link->all->base);
}

/* A node that refuses a client's certificate closes the connection while the request is written. */
static void await_reply(struct event_base *base)
{
	const struct sigaction ignore = { .sa_handler = SIG_IGN };
	struct sigaction before;

	sigaction(SIGPIPE, &ignore, &before);
	event_base_dispatch(base);
	sigaction(SIGPIPE, &before, nullptr);
}

/* ---- requests ---- */

enum ctl_exit admin_read_token(struct ctl *ctl, struct secret_token *token)
{
	struct secret_file file;
	enum ctl_exit code = CTL_OK;
	bool has_more;

	if (secret_file_read(&file, ctl->token_file, SECRET_FILE_START_MS) != 0)
		return command_fail(ctl, CTL_USAGE, "cannot read the token file %s: %s",
				    ctl->token_file, file.problem);
	if (secret_token_find(token, &file, &has_more) != 0)
		code = command_fail(ctl, CTL_USAGE,
				    "the token file %s has no token in its first line: %s",
				    ctl->token_file, file.problem);
	secret_file_forget(&file);
	return code;
}

static enum ctl_exit add_token(struct ctl *ctl, struct evkeyvalq *headers)
{
	char value[SECRET_TOKEN_MAX + sizeof("Bearer ")];
	struct admin_links *links = ctl->links;

	if (command_steady_ms() >= links->token_ends_ms) {
		const enum ctl_exit code = admin_read_token(ctl, &links->token);

		if (code != CTL_OK)
			return code;
		links->token_ends_ms = command_steady_ms() + TOKEN_KEPT_MS;
	}
	snprintf(value, sizeof(value), "Bearer %s", links->token.text);
	evhttp_add_header(headers, "Authorization", value);
	return CTL_OK;
}

/* A node on loopback refuses names, because web pages could bring them. So it is told its address. */
static void add_host(struct evkeyvalq *headers, const struct admin_link *link)
{
	char value[HOST_SIZE_MAX + 8], *address;
	uint16_t port;

	evhttp_connection_get_peer(link->connection, &address, &port);
	const bool is_loopback = strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0;

	node_address_join(is_loopback ? address : link->host, port, value, sizeof(value));
	evhttp_add_header(headers, "Host", value);
}

/* Builds the link's request and hands it to the connection, which then owns it. */
static enum ctl_exit send_request(struct ctl *ctl, struct admin_link *link)
{
	const struct admin_exchange *exchange = link->exchange;
	struct evhttp_request *request = evhttp_request_new(on_reply, link);
	struct evkeyvalq *headers;
	enum ctl_exit code;
	char *body;

	if (!request)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	evhttp_request_set_error_cb(request, on_failure);
	headers = evhttp_request_get_output_headers(request);
	add_host(headers, link);
	if (ctl->prefers_wait)
		evhttp_add_header(headers, "Prefer", "wait=3");
	code = ctl->token_file && !exchange->is_probe ? add_token(ctl, headers) : CTL_OK;
	if (code != CTL_OK) {
		evhttp_request_free(request);
		return code;
	}
	body = exchange->json ? json_dumps(exchange->json, JSON_COMPACT) : nullptr;
	if (body) {
		evhttp_add_header(headers, "Content-Type", "application/json");
		evbuffer_add(evhttp_request_get_output_buffer(request), body, strlen(body));
		free(body);
	}
	if (evhttp_make_request(link->connection, request, exchange->method, exchange->path) != 0)
		return command_fail(ctl, CTL_UNREACHABLE, "cannot send to %s", link->address);
	return CTL_OK;
}

/* ---- TLS ---- */

/* libevent tells only that a connection has failed, so the reason is taken from OpenSSL. */
static void on_tls_progress(const SSL *ssl, int where, int alert)
{
	struct admin_link *link = SSL_get_app_data(ssl);
	struct admin_exchange *exchange = link->exchange;
	const long verdict = SSL_get_verify_result(ssl);

	if (!exchange || exchange->tls_failure)
		return;
	link->awaits_handshake &= where != SSL_CB_HANDSHAKE_DONE;
	exchange->is_certificate_refused = verdict != X509_V_OK;
	if (verdict != X509_V_OK)
		exchange->tls_failure = X509_verify_cert_error_string(verdict);
	else if (where == SSL_CB_READ_ALERT && (alert & 0xff) != SSL_AD_CLOSE_NOTIFY)
		exchange->tls_failure = (alert & 0xff) == SSL_AD_CERTIFICATE_REQUIRED
						? "it demands a client certificate"
						: SSL_alert_desc_string_long(alert);
	else if (where == SSL_CB_CONNECT_EXIT && ERR_peek_error() != 0 &&
		 !ERR_SYSTEM_ERROR(ERR_peek_error()))
		exchange->tls_failure = ERR_reason_error_string(ERR_peek_error());
	exchange->is_tls_cut_short =
		verdict == X509_V_OK &&
		ERR_GET_REASON(ERR_peek_error()) == SSL_R_UNEXPECTED_EOF_WHILE_READING;
}

static enum ctl_exit prepare_tls(struct ctl *ctl)
{
	const struct tls_files files = {
		.certificate = { ctl->certificate_file, "--cert-file" },
		.key = { ctl->key_file ? ctl->key_file : ctl->certificate_file, "--key-file" },
		.authorities = { ctl->ca_file, "--ca-file" },
	};
	char error[512];

	if (ctl->links->tls || tls_context_create(&ctl->links->tls, &files, SECRET_FILE_START_MS,
						  error, sizeof(error)) == 0)
		return CTL_OK;
	return command_fail(ctl, CTL_USAGE, "%s", error);
}

/* On CTL_OK the caller owns '*stream'. */
static enum ctl_exit open_tls(struct ctl *ctl, struct admin_link *link, struct bufferevent **stream)
{
	const enum ctl_exit code = prepare_tls(ctl);
	char named_host[HOST_SIZE_MAX];
	SSL *ssl;

	if (code != CTL_OK)
		return code;
	ssl = SSL_new(link->all->tls);
	/* Members tell their IP addresses, but often share a certificate that has only names.
	 * Whoever has a certificate for the host of --admin gets the user's secret anyway.
	 */
	if (!ssl ||
	    admin_address_parse(ctl->admin, named_host, sizeof(named_host), &(uint16_t){}) != 0 ||
	    !tls_expect_host(ssl, link->host) || !tls_expect_host(ssl, named_host) ||
	    !SSL_set_app_data(ssl, link)) {
		SSL_free(ssl);
		return command_fail(ctl, CTL_ERROR, "cannot prepare TLS for '%s'", link->host);
	}
	SSL_set_info_callback(ssl, on_tls_progress);
	*stream =
		bufferevent_openssl_socket_new(link->all->base, -1, ssl, BUFFEREVENT_SSL_CONNECTING,
					       BEV_OPT_CLOSE_ON_FREE | BEV_OPT_DEFER_CALLBACKS);
	if (!*stream)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	bufferevent_openssl_set_allow_dirty_shutdown(*stream, 1);
	return CTL_OK;
}

/* ---- connections ---- */

static void on_close(struct evhttp_connection *, void *context)
{
	struct admin_link *link = context;

	link->is_closed = true;
}

/* Looks the link's host up, and chooses one of its addresses. */
static enum ctl_exit find_peer(struct ctl *ctl, struct admin_link *link, struct node_address *peer)
{
	struct node_address found[ADDRESS_RACE_COUNT_MAX];
	uint16_t port = GODWIT_ADMIN_PORT_DEFAULT;
	int count;

	if (admin_address_parse(link->address, link->host, sizeof(link->host), &port) != 0)
		return command_fail(ctl, CTL_USAGE, "--admin %s: expected HOST:PORT%s",
				    link->address,
				    strstr(link->address, "::")
					    ? " or [IPV6]:PORT; " NODE_ADDRESS_TEXT_LINK_LOCAL
					    : "");
	count = node_address_look_up(link->host, found, ADDRESS_RACE_COUNT_MAX);
	if (count <= 0)
		return command_fail(ctl, CTL_UNREACHABLE,
				    "cannot resolve '%s': check --admin HOST:PORT", link->host);
	if (ctl->command && ctl->command->effect == COMMAND_CHANGES_NODE &&
	    hello_probe_are_several_nodes(found, (size_t)count))
		return command_fail_for_several_nodes(ctl, "--admin");
	for (int i = 0; i < count; i++)
		found[i].port = port;
	*peer = found[address_race_run(found, (size_t)count, ctl->timeout_ms)];
	return CTL_OK;
}

/* libevent connects only with the first request, and makes a stream in clear by itself. */
static enum ctl_exit open_connection(struct ctl *ctl, struct admin_link *link)
{
	struct node_address peer = NODE_ADDRESS_NONE;
	enum ctl_exit code = find_peer(ctl, link, &peer);
	struct bufferevent *stream = nullptr;
	char host[NODE_ADDRESS_TEXT_SIZE];

	if (code == CTL_OK && admin_is_secure(ctl))
		code = open_tls(ctl, link, &stream);
	if (code != CTL_OK)
		return code;
	link->connection = evhttp_connection_base_bufferevent_new(
		link->all->base, nullptr, stream, node_address_format_host(&peer, host), peer.port);
	if (!link->connection)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	evhttp_connection_set_max_body_size(link->connection, REPLY_SIZE_MAX);
	evhttp_connection_set_closecb(link->connection, on_close, link);
	link->is_closed = false;
	link->awaits_handshake = stream != nullptr;
	return CTL_OK;
}

static void close_connection(struct admin_link *link)
{
	if (link->connection)
		evhttp_connection_free(link->connection);
	link->connection = nullptr;
}

static int socket_of(const struct admin_link *link)
{
	return bufferevent_getfd(evhttp_connection_get_bufferevent(link->connection));
}

/* The body of a request must not wait for the acknowledgement of its head, and the nodes that a
 * playground starts must not inherit the socket.
 */
static void tune_socket(int fd)
{
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
	fcntl(fd, F_SETFD, FD_CLOEXEC);
}

/* A node sends nothing unasked, so an idle socket that is readable has been closed. */
static bool may_reuse(const struct admin_link *link, enum evhttp_cmd_type method)
{
	const uint32_t idle_ms_max = method == EVHTTP_REQ_GET ? GET_IDLE_MS_MAX : ORDER_IDLE_MS_MAX;

	return link->connection && !link->is_closed &&
	       command_steady_ms() - link->used_ms <= idle_ms_max &&
	       poll(&(struct pollfd){ .fd = socket_of(link), .events = POLLIN }, 1, 0) == 0;
}

/* Sends the link's request once, on its connection or else on a new one. */
static enum ctl_exit ask_once(struct ctl *ctl, struct admin_link *link)
{
	const struct admin_exchange *exchange = link->exchange;
	const struct timeval timeout = { exchange->timeout_ms / 1000,
					 exchange->timeout_ms % 1000 * 1000L };
	const bool is_new = !link->connection;
	enum ctl_exit code = is_new ? open_connection(ctl, link) : CTL_OK;

	if (code != CTL_OK)
		return code;
	evhttp_connection_set_timeout_tv(link->connection, &timeout);
	link->awaits_reply = true;
	code = send_request(ctl, link);
	if (code == CTL_OK && is_new)
		tune_socket(socket_of(link));
	if (code == CTL_OK && link->awaits_reply)
		await_reply(link->all->base);
	link->used_ms = command_steady_ms();
	if (link->is_closed || exchange->status == 0)
		close_connection(link);
	else /* The request's timeout would end the idle connection while another link is asked. */
		evhttp_connection_set_timeout_tv(link->connection, nullptr);
	return code;
}

/* ---- the set of links ---- */

struct admin_links *admin_links_create(void)
{
	return calloc(1, sizeof(struct admin_links));
}

void admin_links_destroy(struct admin_links *links)
{
	if (!links)
		return;
	for (struct admin_link *link = links->first; link; link = link->next)
		close_connection(link);
	/* libevent frees the streams only now, and they point to their links. */
	if (links->base)
		event_base_free(links->base);
	while (links->first) {
		struct admin_link *link = links->first;

		links->first = link->next;
		free(link);
	}
	SSL_CTX_free(links->tls);
	explicit_bzero(&links->token, sizeof(links->token));
	free(links);
}

/* Returns the link to the address, which may be new, or nullptr without memory. */
static struct admin_link *find_link(struct admin_links *links, const char *address)
{
	const size_t size = strlen(address) + 1;
	struct admin_link *link = links->first;

	while (link && strcmp(link->address, address) != 0)
		link = link->next;
	if (link)
		return link;
	links->base = links->base ?: event_base_new();
	link = links->base ? calloc(1, sizeof(*link) + size) : nullptr;
	if (!link)
		return nullptr;
	memcpy(link->address, address, size);
	link->all = links;
	link->next = links->first;
	links->first = link;
	return link;
}

enum ctl_exit admin_links_ask(struct ctl *ctl, struct admin_exchange *exchange)
{
	struct admin_link *link = find_link(ctl->links, exchange->member ?: ctl->admin);
	enum ctl_exit code;

	if (!link)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	exchange->timeout_ms = ctl->timeout_ms + (ctl->prefers_wait ? HELD_MS_MAX : 0) +
			       (exchange->method == EVHTTP_REQ_POST ? ctl->order_ms : 0);
	if (!may_reuse(link, exchange->method))
		close_connection(link);
	const bool may_repeat = link->connection && exchange->method == EVHTTP_REQ_GET;
	const struct admin_exchange unsent = *exchange;

	link->exchange = exchange;
	code = ask_once(ctl, link);
	if (code == CTL_OK && may_repeat && exchange->status == 0 &&
	    exchange->failure != EVREQ_HTTP_TIMEOUT) {
		*exchange = unsent;
		code = ask_once(ctl, link);
	}
	link->exchange = nullptr;
	/* The next connection reads the certificates again, which may have been renewed. */
	if (exchange->status == 0) {
		SSL_CTX_free(ctl->links->tls);
		ctl->links->tls = nullptr;
	}
	return code;
}
