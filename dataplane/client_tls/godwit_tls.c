/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements libgodwit-tls, which fetches tickets by HTTPS on a non-blocking socket and supplies
 * the cipher. OpenSSL works on memory and this file on the socket, because OpenSSL's writes can
 * raise SIGPIPE.
 */
#include "dataplane/client_tls/godwit_tls.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/client/client_default.h"
#include "dataplane/client/client_login.h"
#include "dataplane/client_tls/tls_exit.h"
#include "dataplane/client_tls/tls_key.h"
#include "dataplane/client_tls/tls_secret.h"
#include "dataplane/crypto/crypto_client_access.h"
#include "dataplane/wire/wire_hello.h"
#include "dataplane/wire/wire_node_address.h"
#include "dataplane/wire/wire_text_value.h"

/* A login has this many given addresses at most, and as many that a ticket has named. */
#define ADMINS_MAX 16u
/* A given host without a port takes two entries. */
#define ENTRIES_MAX (3 * ADMINS_MAX)
#define ERROR_SIZE 512u
#define HOST_SIZE 256u
/* The HTTP request and its reply must each fit this many bytes. */
#define TEXT_SIZE 8192u
/* If a node sends nothing for this long, the next one is asked too. */
#define HEAD_START_MS_MAX 200u
/* A node that does not accept the connection in this time is given up. */
#define SILENCE_MS_MAX 1000u
#define EXCHANGE_MS_MAX 10000u
#define PAUSE_MS_COUNTED 100u
/* An error that changes all the time is copied this often, and may then be a mix of two. */
#define COPY_TRIES_MAX 100u

struct admin {
	char host[HOST_SIZE];
	uint16_t port;
	/* A ticket has named this address, and the application has not. */
	bool is_learned;
	/* The application has named no port, so this is one of the two usual ones. */
	bool is_guessed;

	/* This is the TLS connection of the running request for a ticket, or NULL. The fields below
	 * belong to that request.
	 */
	SSL *ssl;
	int fd;
	uint64_t stepped_ms;
	/* The request for a ticket has taken this long. A pause between calls of fetch() adds at
	 * most PAUSE_MS_COUNTED.
	 */
	uint64_t waited_ms;
	bool is_connected;
	bool is_heard;
	bool has_asked;
	size_t size;
	char text[TEXT_SIZE];
};

struct tls_login {
	/* This must be the first member, because login_of() casts its address. */
	struct godwit_security security;
	/* Each key gets a copy of this. */
	struct seal_cipher *cipher;
	/* The first 'given_count' are the application's. */
	struct admin admins[ENTRIES_MAX];
	uint32_t given_count;
	uint32_t admin_count;
	/* The running fetch wants a ticket of the cluster with this tag, unless it is 0. */
	uint32_t cluster_tag;
	/* The answer with the new ticket has named these addresses, separated by commas. */
	char named[TEXT_SIZE];
	/* This is the index of the node that has answered last. Each fetch begins with it. */
	uint32_t admin_at;
	/* This many nodes have been asked in the present attempt to fetch a ticket. */
	uint32_t asked;
	/* This many attempts to fetch a ticket have failed at all nodes. */
	uint32_t rounds;
	/* The login at one of the nodes has failed with GODWIT_DENIED in the present fetch of a
	 * ticket.
	 */
	bool is_denied;
	/* The present fetch has failed at a node that had got its request. */
	bool has_reached_node;
	/* The last fetch has brought a ticket, and no other has begun. */
	bool is_logged_in;
	_Atomic uint32_t ticket_count;
	struct tls_secret secret;
	char *ca_file, *cert_file, *key_file;
	uint32_t lifetime_s;
	char error[ERROR_SIZE];
	/* Other threads read this copy of 'error'. Its version is odd while it is being written. */
	atomic_char told[ERROR_SIZE];
	atomic_uint told_version;
	/* This process has opened the connections. */
	pid_t process;
	/* A thread is in fetch(). */
	bool is_fetching;
};

static struct tls_login *login_of(struct godwit_security *security)
{
	return (struct tls_login *)security;
}

static uint64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000u + (uint64_t)now.tv_nsec / 1000000u;
}

static void *create_key(struct godwit_security *security, const uint8_t secret[32],
			const void *info, size_t info_size)
{
	return tls_key_create(login_of(security)->cipher, secret, info, info_size);
}

/* ---- the connection ---- */

/* Writes 'reason' to login->error, unless that would hide an earlier denial. One of two guessed
 * ports always fails, so its reason hides none that a node has given. Returns 'status'.
 */
static enum godwit_status fail(struct tls_login *login, const struct admin *admin,
			       enum godwit_status status, const char *reason)
{
	const bool may_be_wrong_port =
		admin->is_guessed && !admin->has_asked && status != GODWIT_DENIED;
	char name[HOST_SIZE + 32];

	login->has_reached_node |= admin->has_asked;
	if ((login->is_denied && status != GODWIT_DENIED) ||
	    (may_be_wrong_port && login->has_reached_node))
		return status;
	if (may_be_wrong_port)
		snprintf(name, sizeof(name), "%s at port %u or %u", admin->host,
			 GODWIT_ADMIN_PORT_DEFAULT, CLIENT_ADMIN_PORT_OF_INIT);
	else
		node_address_join(admin->host, admin->port, name, sizeof(name));
	snprintf(login->error, sizeof(login->error), "no ticket from %s: %.200s", name, reason);
	return status;
}

static const char *reason_of_openssl(void)
{
	const unsigned long error = ERR_peek_error();
	const char *reason = ERR_SYSTEM_ERROR(error) ? strerror(ERR_GET_REASON(error))
						     : ERR_reason_error_string(error);

	return reason ? reason : "the connection was closed";
}

/* Creates a TLS context with the login's certificates. Returns NULL on failure, with the reason in
 * login->error. The empty passphrase keeps OpenSSL from asking at the terminal.
 */
static SSL_CTX *create_context(struct tls_login *login)
{
	const char *key_file = login->key_file ? login->key_file : login->cert_file;
	SSL_CTX *context = SSL_CTX_new(TLS_client_method());
	const char *culprit = NULL;

	if (context)
		SSL_CTX_set_default_passwd_cb_userdata(context, "");
	if (!context || !SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) ||
	    (!login->ca_file && !SSL_CTX_set_default_verify_paths(context)))
		culprit = "OpenSSL";
	else if (login->ca_file && !SSL_CTX_load_verify_file(context, login->ca_file))
		culprit = login->ca_file;
	else if (login->cert_file && !SSL_CTX_use_certificate_chain_file(context, login->cert_file))
		culprit = login->cert_file;
	else if (key_file && !SSL_CTX_use_PrivateKey_file(context, key_file, SSL_FILETYPE_PEM))
		culprit = key_file;
	if (!culprit) {
		/* An intermediate certificate authority is trusted without its root certificate. */
		X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
		SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
		return context;
	}
	snprintf(login->error, sizeof(login->error), "cannot use %.300s: %s", culprit,
		 reason_of_openssl());
	SSL_CTX_free(context);
	return NULL;
}

/* Begins to connect. If the name has several addresses, each failed fetch moves on to the next. An
 * address that fails at once is skipped.
 */
static enum godwit_status connect_to(struct tls_login *login, struct admin *admin)
{
	struct node_address all[ADMINS_MAX];
	const int count = node_address_look_up(admin->host, all, ADMINS_MAX);
	int error = 0;

	if (count < 0)
		return fail(login, admin, GODWIT_NO_SERVER, gai_strerror(count));
	for (uint32_t i = 0; i < (uint32_t)count; i++) {
		const struct node_address address = node_address_of_ip(
			all[(login->rounds + i) % (uint32_t)count].ip, admin->port);

		admin->fd = node_address_socket(&address, SOCK_STREAM | SOCK_NONBLOCK);
		error = admin->fd < 0 || node_address_connect(admin->fd, &address) < 0 ? errno : 0;
		if (error == 0 || error == EINPROGRESS)
			break;
		if (admin->fd >= 0)
			close(admin->fd);
		admin->fd = -1;
	}
	if (admin->fd < 0)
		return fail(login, admin, GODWIT_NO_SERVER, strerror(error));
	setsockopt(admin->fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
	return GODWIT_BUSY;
}

static enum godwit_status begin(struct tls_login *login, struct admin *admin)
{
	SSL_CTX *context = create_context(login);
	SSL *ssl;

	if (!context)
		return GODWIT_DENIED;
	ssl = admin->ssl = SSL_new(context);
	SSL_CTX_free(context);
	if (ssl)
		SSL_set_bio(ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
	if (!ssl || !SSL_get_rbio(ssl) || !SSL_get_wbio(ssl) ||
	    !(X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), admin->host) ||
	      (SSL_set1_host(ssl, admin->host) && SSL_set_tlsext_host_name(ssl, admin->host))))
		return fail(login, admin, GODWIT_NO_MEMORY, "out of memory");
	SSL_set_connect_state(ssl);
	admin->stepped_ms = now_ms();
	admin->waited_ms = 0;
	return connect_to(login, admin);
}

/* Closes the HTTPS connection. It sends nothing, so a child process may close its parent's. */
static void end(struct admin *admin)
{
	SSL_free(admin->ssl);
	if (admin->fd >= 0)
		close(admin->fd);
	explicit_bzero(admin->text, sizeof(admin->text));
	admin->ssl = NULL;
	admin->fd = -1;
	admin->is_connected = admin->is_heard = admin->has_asked = false;
	admin->size = 0;
}

/* take_in() and give_out() move bytes between the socket and OpenSSL. They return 0, or the errno
 * that has ended the connection.
 */
static int take_in(struct admin *admin)
{
	char bytes[4 * TEXT_SIZE];
	ssize_t size = recv(admin->fd, bytes, sizeof(bytes), 0);

	if (size < 0)
		return errno == EAGAIN || errno == EINTR ? 0 : errno;
	admin->is_heard = true;
	return size > 0 && BIO_write(SSL_get_rbio(admin->ssl), bytes, (int)size) == size ? 0
											 : EPIPE;
}

static int give_out(struct admin *admin)
{
	BIO *out = SSL_get_wbio(admin->ssl);
	char *bytes, sent[TEXT_SIZE];
	const size_t waiting = (size_t)BIO_get_mem_data(out, &bytes);
	ssize_t size =
		waiting ? send(admin->fd, bytes, MIN(waiting, sizeof(sent)), MSG_NOSIGNAL) : 0;

	if (size > 0)
		BIO_read(out, sent, (int)size);
	admin->is_connected |= size > 0;
	return size >= 0 || errno == EAGAIN || errno == EINTR ? 0 : errno;
}

/* ---- HTTP ---- */

static int ask(const struct tls_login *login, struct admin *admin)
{
	const char *secret = login->secret.sent.text;
	char body[32], name[HOST_SIZE + 8];
	int size;

	snprintf(body, sizeof(body), "{\"lifetime_s\": %u}", login->lifetime_s);
	size = snprintf(admin->text, sizeof(admin->text),
			"POST /v1/tickets HTTP/1.0\r\nHost: %s\r\n%s%s%sContent-Type: "
			"application/json\r\nContent-Length: %zu\r\n\r\n%s",
			node_address_join(admin->host, admin->port, name, sizeof(name)),
			secret[0] ? "Authorization: Bearer " : "", secret, secret[0] ? "\r\n" : "",
			strlen(body), body);
	size = SSL_write(admin->ssl, admin->text, size);
	explicit_bzero(admin->text, sizeof(admin->text));
	admin->has_asked = size > 0;
	return size;
}

/* Returns where the value of a member of the JSON begins; "" if there is none. 'name' has its
 * quotation marks.
 */
static const char *value_of(const char *body, const char *name)
{
	const char *at = strstr(body, name);

	while (at && at[strlen(name)] != ':')
		at = strstr(at + 1, name);
	return at ? at + strlen(name) + strspn(at + strlen(name), ": \"") : "";
}

/* Decodes hexadecimal text into 'bytes'. Returns their number, or 0 if they exceed 'room'. */
static uint32_t read_hex(const char *text, uint8_t *bytes, size_t room)
{
	const size_t size = strspn(text, "0123456789abcdef") / 2;

	for (size_t i = 0; i < size && size <= room; i++)
		bytes[i] = (uint8_t)(OPENSSL_hexchar2int((uint8_t)text[2 * i]) << 4 |
				     OPENSSL_hexchar2int((uint8_t)text[2 * i + 1]));
	return size <= room ? (uint32_t)size : 0;
}

/* Checks the cluster of an answer with a ticket, and keeps its list of addresses. */
static enum godwit_status read_cluster(struct tls_login *login, const struct admin *admin,
				       const char *body)
{
	const char *id = value_of(body, "\"cluster_id\""), *list = value_of(body, "\"logins\"");
	const uint32_t tag = wire_cluster_tag(strtoull(id, NULL, 16));
	bool is_quoted = false;
	size_t size = 0;

	if (login->cluster_tag && tag != login->cluster_tag)
		return fail(login, admin, GODWIT_NO_SERVER,
			    "it is no member of this client's cluster");
	for (const char *at = list; tag > WIRE_CLUSTER_NONE_YET && *at && (is_quoted || *at != ']');
	     at++) {
		if (*at == '"')
			is_quoted = !is_quoted;
		else if (is_quoted || *at == ',')
			login->named[size++] = *at;
	}
	login->named[size] = '\0';
	return GODWIT_OK;
}

static enum godwit_status read_reply(struct tls_login *login, const struct admin *admin,
				     const char *body, struct godwit_ticket *ticket)
{
	const long status = strtol(admin->text + strcspn(admin->text, " "), NULL, 10);
	const char *message = value_of(body, "\"message\"");
	char reason[200];

	ticket->lifetime_s = (uint32_t)strtoul(value_of(body, "\"lifetime_s\""), NULL, 10);
	ticket->size = read_hex(value_of(body, "\"ticket\""), ticket->bytes, sizeof(ticket->bytes));
	if (status == 200 && ticket->size > 0 &&
	    read_hex(value_of(body, "\"secret\""), ticket->secret, sizeof(ticket->secret)) ==
		    sizeof(ticket->secret))
		return read_cluster(login, admin, body);
	if (status == 401 && login->secret.problem[0])
		return fail(login, admin, GODWIT_DENIED, login->secret.problem);
	if (status == 401)
		message = "no user of its users.file has this secret or certificate";
	snprintf(reason, sizeof(reason), "it answered %ld: %.*s", status,
		 (int)strcspn(message, "\"\r\n\033"), message);
	return fail(login, admin, status >= 400 && status < 500 ? GODWIT_DENIED : GODWIT_NO_SERVER,
		    reason);
}

/* Returns whether the JSON object in 'body' is complete, which it is when its braces are closed. */
static bool is_complete(const char *body)
{
	int depth = 0;

	for (const char *at = strchr(body, '{'); at && *at; at++) {
		depth += (*at == '{') - (*at == '}');
		if (depth == 0)
			return true;
	}
	return false;
}

/* A request that began again would lose its place in the node's queue of handshakes. But that place
 * is not worth delaying another node's refusal.
 */
static uint32_t patience_ms(const struct tls_login *login, const struct admin *admin)
{
	return admin->is_heard || (admin->is_connected && !login->is_denied) ? EXCHANGE_MS_MAX
									     : SILENCE_MS_MAX;
}

/* A guessed port may serve HTTP in clear, which says nothing about the user. */
static enum godwit_status status_of_tls_error(const struct admin *admin)
{
	return ERR_peek_error() && (admin->has_asked || !admin->is_guessed) ? GODWIT_DENIED
									    : GODWIT_NO_SERVER;
}

static enum godwit_status step(struct tls_login *login, struct admin *admin,
			       struct godwit_ticket *ticket)
{
	int broken = take_in(admin);
	int result = admin->has_asked ? 1 : ask(login, admin);
	const char *body;

	while (result > 0 && (result = SSL_read(admin->ssl, admin->text + admin->size,
						(int)(sizeof(admin->text) - 1 - admin->size))) > 0)
		admin->size += (size_t)result;
	body = strstr(admin->text, "\r\n\r\n");
	if (body && is_complete(body))
		return read_reply(login, admin, body, ticket);
	/* A learned address may belong to somebody else by now, which says nothing about the user. */
	if (SSL_get_verify_result(admin->ssl) != X509_V_OK)
		return fail(login, admin, admin->is_learned ? GODWIT_NO_SERVER : GODWIT_DENIED,
			    X509_verify_cert_error_string(SSL_get_verify_result(admin->ssl)));
	if (SSL_get_error(admin->ssl, result) != SSL_ERROR_WANT_READ)
		return fail(login, admin, status_of_tls_error(admin), reason_of_openssl());
	if (!broken)
		broken = give_out(admin);
	admin->waited_ms += MIN(now_ms() - admin->stepped_ms, PAUSE_MS_COUNTED);
	admin->stepped_ms = now_ms();
	if (!broken && admin->waited_ms > patience_ms(login, admin))
		broken = ETIMEDOUT;
	/* The application may give up before this request does, and then wants a reason. */
	if (!broken && admin->waited_ms > SILENCE_MS_MAX)
		return fail(login, admin, GODWIT_BUSY, strerror(ETIMEDOUT));
	if (broken == EPIPE)
		return fail(login, admin, GODWIT_NO_SERVER, "the connection was closed");
	return broken ? fail(login, admin, GODWIT_NO_SERVER, strerror(broken)) : GODWIT_BUSY;
}

static struct admin *admin_in_turn(struct tls_login *login, uint32_t turn)
{
	return &login->admins[(login->admin_at + turn) % login->admin_count];
}

static void end_fetch(struct tls_login *login)
{
	while (login->asked > 0)
		end(admin_in_turn(login, --login->asked));
	login->is_denied = login->has_reached_node = false;
}

/* Returns whether each running request has had its head start. However many nodes are silent, all
 * are asked within SILENCE_MS_MAX. A slow node can still win, because its request goes on.
 */
static bool is_next_due(struct tls_login *login)
{
	const uint32_t head_start_ms = MIN(HEAD_START_MS_MAX, SILENCE_MS_MAX / login->admin_count);

	for (uint32_t turn = 0; turn < login->asked; turn++) {
		const struct admin *admin = admin_in_turn(login, turn);

		if (admin->ssl &&
		    admin->waited_ms < (admin->is_heard ? SILENCE_MS_MAX / 2 : head_start_ms))
			return false;
	}
	return login->asked < login->admin_count;
}

/* Begins or continues the request to one node. Returns whether it has brought a ticket. */
static bool advance(struct tls_login *login, struct admin *admin, struct godwit_ticket *ticket)
{
	enum godwit_status status;

	ERR_clear_error();
	status = admin->ssl ? GODWIT_BUSY : begin(login, admin);
	if (status == GODWIT_BUSY)
		status = step(login, admin, ticket);
	ERR_clear_error();
	if (status != GODWIT_BUSY)
		end(admin);
	login->is_denied |= status == GODWIT_DENIED;
	return status == GODWIT_OK;
}

/* Returns the index of the entry with this host and port, or the number of entries. */
static uint32_t find_admin(const struct tls_login *login, const char *host, uint16_t port)
{
	uint32_t i = 0;

	while (i < login->admin_count &&
	       (login->admins[i].port != port || strcmp(login->admins[i].host, host) != 0))
		i++;
	return i;
}

enum admin_origin { ADMIN_GIVEN, ADMIN_OF_SEED, ADMIN_LEARNED };

static void add_admin(struct tls_login *login, const char host[HOST_SIZE], uint16_t port,
		      bool is_learned, bool is_guessed)
{
	struct admin *admin = &login->admins[login->admin_count];

	if (find_admin(login, host, port) < login->admin_count)
		return;
	memcpy(admin->host, host, HOST_SIZE);
	admin->fd = -1;
	admin->port = port;
	admin->is_learned = is_learned;
	admin->is_guessed = is_guessed;
	login->admin_count++;
}

/* Adds up to ADMINS_MAX addresses of a list. Returns false if one is malformed. */
static bool add_admins(struct tls_login *login, const char *text, enum admin_origin origin)
{
	struct text_list list = { .rest = text, .is_loose = true };

	for (uint32_t i = 0; i < ADMINS_MAX && text_list_next(&list); i++) {
		const char *at = list.entry + (strncasecmp(list.entry, "https://", 8) == 0 ? 8 : 0);
		uint16_t port = origin == ADMIN_LEARNED ? GODWIT_ADMIN_PORT_DEFAULT : 0;
		char host[HOST_SIZE] = "";

		if (!node_address_split(at, MIN(at + strcspn(at, "/"), list.entry + list.size),
					host, sizeof(host), &port))
			return false;
		if (origin == ADMIN_OF_SEED || (origin == ADMIN_GIVEN && port == 0)) {
			add_admin(login, host, GODWIT_ADMIN_PORT_DEFAULT, false, true);
			add_admin(login, host, CLIENT_ADMIN_PORT_OF_INIT, false, true);
		} else {
			add_admin(login, host, port, origin == ADMIN_LEARNED, false);
		}
	}
	return true;
}

/* Replaces the learned addresses by those that came with a ticket from 'admin'. The next fetch begins
 * there, or else at a member that it has named.
 */
static void learn_admins(struct tls_login *login, const struct admin *admin)
{
	const uint16_t port = admin->port;
	char host[HOST_SIZE];

	memcpy(host, admin->host, sizeof(host));
	if (login->named[0]) {
		login->admin_count = login->given_count;
		add_admins(login, login->named, ADMIN_LEARNED);
	}
	login->admin_at = MIN(find_admin(login, host, port), login->admin_count - 1);
}

/* Advances the fetch of a ticket. Returns GODWIT_BUSY while it runs, GODWIT_OK with '*ticket', or
 * an error once each node has failed.
 */
static enum godwit_status advance_all(struct tls_login *login, struct godwit_ticket *ticket)
{
	enum godwit_status status;
	bool is_running = false;
	uint32_t new_turn;

	if (login->asked == 0)
		tls_secret_begin_fetch(&login->secret);
	new_turn = login->asked;
	login->asked += is_next_due(login);
	for (uint32_t turn = 0; turn < login->asked; turn++) {
		struct admin *admin = admin_in_turn(login, turn);

		if ((admin->ssl || turn == new_turn) && advance(login, admin, ticket)) {
			end_fetch(login);
			learn_admins(login, admin);
			tls_secret_on_ticket(&login->secret);
			login->ticket_count++;
			return GODWIT_OK;
		}
		is_running |= admin->ssl != NULL;
	}
	if (is_running || login->asked < login->admin_count)
		return GODWIT_BUSY;
	status = login->is_denied ? GODWIT_DENIED : GODWIT_NO_SERVER;
	login->rounds++;
	end_fetch(login);
	return status;
}

/* Ends a fetch that a child process has inherited. If a thread of the parent was working on it at the
 * fork, its connections are in no defined state, and are not touched.
 */
static void end_inherited_fetch(struct tls_login *login)
{
	if (login->process == getpid())
		return;
	login->process = getpid();
	for (uint32_t i = 0; i < ENTRIES_MAX && login->is_fetching; i++) {
		login->admins[i].ssl = NULL;
		login->admins[i].fd = -1;
	}
	end_fetch(login);
}

/* Copies 'error' for the other threads. */
static void tell_error(struct tls_login *login)
{
	login->told_version |= 1;
	for (size_t i = 0; i == 0 || login->error[i - 1]; i++)
		login->told[i] = login->error[i];
	login->told_version++;
}

/* Takes the hosts of the client's seeds if the login has no addresses. Returns whether it has some then. */
static bool find_admins(struct tls_login *login, const char *seeds)
{
	if (login->admin_count > 0)
		return true;
	add_admins(login, seeds, ADMIN_OF_SEED);
	login->given_count = login->admin_count;
	snprintf(login->error, sizeof(login->error), "%s",
		 login->admin_count ? "" : "admin: expected HTTPS addresses, or a newer libgodwit");
	return login->admin_count > 0;
}

static enum godwit_status fetch(struct godwit_security *security, struct godwit_ticket *ticket)
{
	struct tls_login *login = login_of(security);
	struct client_login_note note = client_login_take_note(ticket);
	enum godwit_status status = GODWIT_NO_SERVER;

	if (!tls_exit_enter())
		return GODWIT_NO_SERVER;
	end_inherited_fetch(login);
	login->is_fetching = true;
	login->cluster_tag = client_login_wanted_tag(ticket);
	if (note.is_check) {
		note.secret_serial = tls_secret_check(&login->secret);
	} else if (find_admins(login, note.seeds)) {
		status = advance_all(login, ticket);
		login->is_logged_in = status == GODWIT_OK;
		note.secret_serial = login->secret.serial;
	}
	if (login->is_logged_in)
		snprintf(login->error, sizeof(login->error), "%s", login->secret.problem);
	if (note.mark)
		client_login_put_note(ticket, note);
	tell_error(login);
	login->is_fetching = false;
	tls_exit_leave();
	return status;
}

/* ---- creating and destroying ---- */

/* Returns the absolute form of 'path' in 'whole', because the program may change its working
 * directory before the file is read again. Returns 'path' itself if the file cannot be read that way.
 */
static const char *make_absolute(const char *path, char whole[PATH_MAX])
{
	size_t size;

	if (path[0] == '/' || !getcwd(whole, PATH_MAX))
		return path;
	size = strlen(whole);
	return (size_t)snprintf(whole + size, PATH_MAX - size, "/%s", path) < PATH_MAX - size &&
			       eaccess(whole, R_OK) == 0
		       ? whole
		       : path;
}

static bool copy_path(char **to, const char *from)
{
	char whole[PATH_MAX];

	return !from || (*to = strdup(make_absolute(from, whole))) != NULL;
}

/* Returns what is wrong with the given login, or NULL. */
static const char *check(struct tls_login *login, const struct godwit_login *given)
{
	const char *line_end = given->secret ? strpbrk(given->secret, "\r\n") : NULL;
	char whole[PATH_MAX];

	if (given->admin && (!add_admins(login, given->admin, ADMIN_GIVEN) || !login->admin_count))
		return "admin: expected HTTPS addresses as HOST[:PORT], separated by commas";
	login->given_count = login->admin_count;
	if (!given->secret && !given->secret_file && !given->cert_file)
		return "a login needs a user's secret or a certificate";
	if (given->secret && given->secret_file)
		return "a login takes a secret or a secret file, not both";
	if (line_end && line_end[strspn(line_end, "\r\n")])
		return "the secret has more than one line";
	if (given->secret && strlen(given->secret) > SECRET_TOKEN_MAX)
		return "the secret is too long";
	if (given->lifetime_s > TICKET_LIFETIME_S_MAX)
		return "lifetime_s: expected at most 3600";
	if (given->secret_file &&
	    !tls_secret_init_by_file(&login->secret, make_absolute(given->secret_file, whole)))
		return login->secret.problem;
	return NULL;
}

static enum godwit_status create(struct godwit_security **security,
				 const struct godwit_login *given)
{
	struct tls_login *login = calloc(1, sizeof(*login));
	struct godwit_login all = GODWIT_LOGIN_INIT;
	const char *mistake;
	SSL_CTX *context;

	*security = (struct godwit_security *)login;
	if (!login)
		return GODWIT_NO_MEMORY;
	login->security = (struct godwit_security){ fetch, create_key, tls_key_destroy,
						    tls_key_seal, tls_key_open };
	if (given)
		memcpy(&all, given, MIN(given->struct_size, sizeof(all)));
	mistake = check(login, &all);
	snprintf(login->error, sizeof(login->error), "%s", mistake ? mistake : "out of memory");
	if (mistake)
		return GODWIT_INVALID_ARGUMENT;
	login->lifetime_s = all.lifetime_s ? all.lifetime_s : TICKET_LIFETIME_S_MAX;
	login->cipher = seal_cipher_create(SEAL_FASTEST);
	if (!login->cipher || !copy_path(&login->ca_file, all.ca_file) ||
	    !copy_path(&login->cert_file, all.cert_file) ||
	    !copy_path(&login->key_file, all.key_file))
		return GODWIT_NO_MEMORY;
	if (all.secret)
		tls_secret_init(&login->secret, all.secret);
	login->error[0] = '\0';
	ERR_clear_error();
	context = create_context(login);
	SSL_CTX_free(context);
	ERR_clear_error();
	return context ? GODWIT_OK : GODWIT_INVALID_ARGUMENT;
}

enum godwit_status godwit_tls_create(struct godwit_security **security,
				     const struct godwit_login *given)
{
	enum godwit_status status;

	*security = NULL;
	tls_exit_prepare();
	if (!tls_exit_enter())
		return GODWIT_NO_MEMORY;
	status = create(security, given);
	tls_exit_leave();
	return status;
}

const char *godwit_tls_error(const struct godwit_security *security)
{
	return security ? ((const struct tls_login *)security)->error : "out of memory";
}

void godwit_tls_copy_error(const struct godwit_security *security, char *text, size_t text_size)
{
	const struct tls_login *login = (const struct tls_login *)security;

	if (!login) {
		snprintf(text, text_size, "%s", godwit_tls_error(NULL));
		return;
	}
	for (uint32_t tries = 0; tries < COPY_TRIES_MAX && text_size > 0; tries++) {
		const unsigned int version = login->told_version;
		size_t i = 0;

		while (i + 1 < MIN(text_size, ERROR_SIZE) && (text[i] = login->told[i]))
			i++;
		text[i] = '\0';
		if (version % 2 == 0 && version == login->told_version)
			return;
	}
}

uint32_t godwit_tls_ticket_count(const struct godwit_security *security)
{
	return ((const struct tls_login *)security)->ticket_count;
}

void godwit_tls_destroy(struct godwit_security *security)
{
	struct tls_login *login = login_of(security);

	if (!login || !tls_exit_enter())
		return;
	end_inherited_fetch(login);
	end_fetch(login);
	seal_cipher_destroy(login->cipher);
	tls_exit_leave();
	tls_secret_fini(&login->secret);
	free(login->ca_file);
	free(login->cert_file);
	free(login->key_file);
	free(login);
}
