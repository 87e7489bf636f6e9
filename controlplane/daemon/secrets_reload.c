/* SPDX-License-Identifier: BSD-3-Clause */
/* One table of the kinds of secrets, for the start, for SIGHUP and for the watch. */
#include "controlplane/daemon/secrets_reload.h"

#include <errno.h>
#include <openssl/x509v3.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/config/memcached_users.h"
#include "controlplane/config/options_tls.h"
#include "controlplane/config/users_file.h"
#include "controlplane/util/timed_read.h"
#include "dataplane/dataplane.h"

/* A file that cannot be used is tried at each of the first looks, and then now and again, since its reading may fail only for a time. */
#define FIRST_LOOKS 5u
#define LOOKS_BETWEEN_TRIES 30u
/* While other threads read the files, the control thread looks for their end at this interval. */
#define READING_US 1000

/* Each kind has a function that returns 0, or -errno after writing into 'error' why nothing has changed. */

static int reload_keys(struct secrets_reload *reload, char *error)
{
	const struct cluster_config *config = cluster_config_of(reload->cluster);
	int result;

	if (!config->key_file[0])
		return 0;
	result = reload->reading[SECRET_KEYS] == SECRET_ORDERED
			 ? cluster_reload_keys(reload->cluster, error)
			 : cluster_follow_key_file(reload->cluster, error);
	reload->read_keys = config->keys;
	return result;
}

/* `godwitctl cluster reload-keys` may have taken the file that was refused here. */
static void forget_solved_key_problem(struct secrets_reload *reload)
{
	if (memcmp(&reload->read_keys, &cluster_config_of(reload->cluster)->keys,
		   sizeof(reload->read_keys)) != 0)
		reload->problems[SECRET_KEYS][0] = '\0';
}

static int reload_token(struct secrets_reload *reload, char *error)
{
	return reload->admin ? admin_http_reload_token(reload->admin, error, CLUSTER_ERROR_SIZE)
			     : 0;
}

static int give_to_data_port(struct secrets_reload *reload, const struct users *users)
{
	const struct bus_keys *keys;
	int result;

	if (!reload->dataplane || !reload->options->users_file[0])
		return 0;
	keys = &cluster_config_of(reload->cluster)->keys;
	static_assert(sizeof(keys->items) == (size_t)PEER_KEY_COUNT_MAX * WIRE_SEAL_KEY_SIZE,
		      "the keys stand one behind the other");
	result = dataplane_set_users(reload->dataplane, users, (const uint8_t *)keys->items,
				     keys->count);
	if (result == 0)
		reload->ticket_keys = *keys;
	return result;
}

int secrets_reload_give_keys(struct secrets_reload *reload, bool is_first)
{
	if (!reload->dataplane ||
	    (!is_first && memcmp(&reload->ticket_keys, &cluster_config_of(reload->cluster)->keys,
				 sizeof(reload->ticket_keys)) == 0))
		return 0;
	return give_to_data_port(reload, reload->users);
}

static int read_users(struct secrets_reload *reload, uint32_t ms_max, char *error)
{
	const struct options *options = reload->options;
	bool has_passwords = options->tcp_password_file[0] && options_listener_count(options);
	struct users *users;
	int result;

	if (!has_passwords && !options->users_file[0])
		return 0;
	snprintf(error, CLUSTER_ERROR_SIZE, "out of memory");
	users = users_create();
	result = users ? 0 : -ENOMEM;
	if (result == 0 && has_passwords)
		result = memcached_users_read(users, options->tcp_password_file, ms_max, error,
					      CLUSTER_ERROR_SIZE);
	if (result == 0 && options->users_file[0])
		result = users_file_read(users, options->users_file, ms_max, error,
					 CLUSTER_ERROR_SIZE);
	if (result == 0 && !users_remember_removed(users, reload->users))
		result = -ENOMEM;
	if (result == 0)
		result = give_to_data_port(reload, users);
	if (result == 0)
		result = front_daemon_set_users(reload->front, users);
	if (result != 0) {
		users_destroy(users);
		return result;
	}
	users_destroy(reload->users);
	reload->users = users;
	secrets_reload_give_users(reload, reload->admin);
	return 0;
}

void secrets_reload_give_users(const struct secrets_reload *reload, struct admin_http *admin)
{
	if (admin && reload->options->users_file[0])
		admin_http_set_users(admin, reload->users);
}

static int reload_users(struct secrets_reload *reload, char *error)
{
	return read_users(reload, SECRET_FILE_RUNNING_MS, error);
}

static int64_t now_s_of(const struct secrets_reload *reload)
{
	return (int64_t)(world_unix_ms(reload->log->world) / 1000);
}

/* Whether 'next' is not valid for a host name or an address of 'last'. A node cannot know which of them its clients use. */
static bool drops_a_name(X509 *next, const X509 *last)
{
	GENERAL_NAMES *names = X509_get_ext_d2i(last, NID_subject_alt_name, NULL, NULL);
	bool drops = false;

	for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
		int type;
		const void *name = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &type);

		if (type == GEN_DNS)
			drops |= X509_check_host(next, (const char *)ASN1_STRING_get0_data(name),
						 (size_t)ASN1_STRING_length(name), 0, NULL) == 0;
		else if (type == GEN_IPADD)
			drops |= X509_check_ip(next, ASN1_STRING_get0_data(name),
					       (size_t)ASN1_STRING_length(name), 0) == 0;
	}
	GENERAL_NAMES_free(names);
	return drops;
}

/* Two CAs can have the same name, so their keys are compared. */
static bool has_another_issuer(X509 *next, X509 *last)
{
	const ASN1_OCTET_STRING *next_id = X509_get0_authority_key_id(next);
	const ASN1_OCTET_STRING *last_id = X509_get0_authority_key_id(last);

	return next_id && last_id ? ASN1_OCTET_STRING_cmp(next_id, last_id) != 0
				  : X509_issuer_name_cmp(next, last) != 0;
}

/* A node starts also with a certificate that is not valid now, because its other ports and its copies are still of use. */
static int read_tls(struct secrets_reload *reload, uint32_t ms_max, char *error)
{
	const struct tls_files files = options_tls_files(reload->options);
	const int64_t now_s = now_s_of(reload);
	struct tls_validity validity;
	SSL_CTX *context;
	int result;

	if (!files.certificate.path[0])
		return 0;
	reload->tls_begin_s = 0;
	result = tls_context_create(&context, &files, ms_max, error, CLUSTER_ERROR_SIZE);
	if (result != 0)
		return result;
	validity = tls_context_validity(context);
	if (validity.expiry_s <= now_s || validity.begin_s > now_s) {
		snprintf(error, CLUSTER_ERROR_SIZE, "%s: %.200s: a certificate in it %s",
			 files.certificate.option, files.certificate.path,
			 validity.expiry_s <= now_s ? "has expired"
						    : "is not valid yet, and is used as soon as it "
						      "is: check the clock");
		if (reload->tls) {
			reload->tls_begin_s = validity.begin_s > now_s ? validity.begin_s : 0;
			SSL_CTX_free(context);
			return -EINVAL;
		}
		log_warning(reload->log, "secrets",
			    "clients will refuse this node: renew its certificate", "reason=\"%s\"",
			    error);
	}
	if (reload->tls &&
	    drops_a_name(SSL_CTX_get0_certificate(context), SSL_CTX_get0_certificate(reload->tls)))
		log_warning(reload->log, "secrets",
			    "the new certificate lacks a name or an address of the last one: "
			    "clients that connect by it will refuse this node",
			    "option=%s", files.certificate.option);
	if (reload->tls && has_another_issuer(SSL_CTX_get0_certificate(context),
					      SSL_CTX_get0_certificate(reload->tls)))
		log_warning(
			reload->log, "secrets",
			"the new certificate is from another CA than the last one: clients that "
			"do not trust that CA will refuse this node",
			"option=%s", files.certificate.option);
	front_daemon_set_tls(reload->front, context);
	admin_http_set_tls(reload->admin, context);
	SSL_CTX_free(reload->tls);
	reload->tls = context;
	return 0;
}

static int reload_tls(struct secrets_reload *reload, char *error)
{
	return read_tls(reload, SECRET_FILE_RUNNING_MS, error);
}

static const struct {
	const char *name;
	int (*reload)(struct secrets_reload *reload, char *error);
} kinds[SECRET_KINDS] = {
	[SECRET_KEYS] = { "keys", reload_keys },
	[SECRET_TOKEN] = { "token", reload_token },
	[SECRET_USERS] = { "users", reload_users },
	[SECRET_TLS] = { "certificates", reload_tls },
};

static const struct {
	size_t path_offset; /* in struct options */
	enum secret_kind kind;
} files[] = {
	{ offsetof(struct options, cluster_key_file), SECRET_KEYS },
	{ offsetof(struct options, admin_token_file), SECRET_TOKEN },
	{ offsetof(struct options, tcp_password_file), SECRET_USERS },
	{ offsetof(struct options, users_file), SECRET_USERS },
	{ offsetof(struct options, tls_certificate_file), SECRET_TLS },
	{ offsetof(struct options, tls_key_file), SECRET_TLS },
	{ offsetof(struct options, tls_client_ca_file), SECRET_TLS },
};
#define FILE_COUNT (sizeof(files) / sizeof(files[0]))

/* Returns whether the files of that kind are in force. 'is_repetition': a problem that was logged already is not logged again. */
static bool reload_kind(struct secrets_reload *reload, enum secret_kind kind, bool is_repetition)
{
	char error[CLUSTER_ERROR_SIZE] = "";
	const int result = kinds[kind].reload(reload, error);
	const bool is_done = result == 0;

	reload->has_hung[kind] = result == -ETIMEDOUT;
	if (!is_done && !(is_repetition && strcmp(error, reload->problems[kind]) == 0))
		log_warning(reload->log, "secrets",
			    "cannot use a file: the node keeps the keys, the token, the users and "
			    "the certificates that it has",
			    "reason=\"%s\"", error);
	snprintf(reload->problems[kind], sizeof(reload->problems[kind]), "%s",
		 is_done ? "" : error);
	return is_done;
}

/* Has other threads read the wanted files, because the control thread must not wait for a disk. */
static void begin_reading(struct secrets_reload *reload)
{
	if (evtimer_pending(reload->timer, NULL))
		return;
	memcpy(reload->reading, reload->wanted, sizeof(reload->reading));
	memset(reload->wanted, 0, sizeof(reload->wanted));
	for (uint32_t i = 0; i < FILE_COUNT; i++) {
		const char *path = (const char *)reload->options + files[i].path_offset;

		if (reload->reading[files[i].kind] == SECRET_UNWANTED || !path[0])
			continue;
		timed_read_ahead(path,
				 files[i].kind == SECRET_TLS ? TLS_FILE_SIZE_MAX
							     : SECRET_FILE_SIZE_MAX,
				 SECRET_FILE_RUNNING_MS);
		evtimer_add(reload->timer, (&(struct timeval){ 0, READING_US }));
	}
}

static void on_timer(evutil_socket_t fd, short events, void *context)
{
	struct secrets_reload *reload = context;

	(void)fd;
	(void)events;
	if (!timed_read_is_ready()) {
		evtimer_add(reload->timer, (&(struct timeval){ 0, READING_US }));
		return;
	}
	for (enum secret_kind kind = 0; kind < SECRET_KINDS; kind++) {
		const enum secret_cause cause = reload->reading[kind];

		if (cause != SECRET_UNWANTED &&
		    reload_kind(reload, kind, cause == SECRET_RETRIED) && cause != SECRET_ORDERED)
			log_info(reload->log, "secrets", "uses a file that has changed", "kind=%s",
				 kinds[kind].name);
	}
	timed_read_forget();
	begin_reading(reload);
}

static void on_hangup(evutil_socket_t signal, short events, void *context)
{
	struct secrets_reload *reload = context;

	(void)signal;
	(void)events;
	log_info(reload->log, "secrets", "SIGHUP: reading keys and token again");
	for (enum secret_kind kind = 0; kind < SECRET_KINDS; kind++) {
		reload->wanted[kind] = SECRET_ORDERED;
		reload->looks[kind] = 0;
	}
	begin_reading(reload);
}

static void log_refusals(struct secrets_reload *reload)
{
	static const char *const messages[CORE_REFUSAL_KINDS] = {
		[CORE_REFUSAL_CLEAR] = ("refused clients without a login: let them log in as users "
					"of users.file, or give them all rights by "
					"users.guest_networks, or else by data.clear: allow"),
		[CORE_REFUSAL_STRANGER] = ("refused hosts for their address: to admit them, list "
					   "the networks of all clients in data.allow, which get "
					   "all rights unless the node has users"),
		[CORE_REFUSAL_TICKET] = "refused tickets",
		[CORE_REFUSAL_SLOTS] = ("refused UDP clients that cannot place keys by slots: give "
					"them a libgodwit that is later than 0.4.0"),
		[CORE_REFUSAL_DENIED] = ("refused operations for which users.file does not give "
					 "the right or the key"),
		[CORE_REFUSAL_REMOVED] = REFUSAL_LOG_REMOVED,
	};

	for (uint32_t kind = 0; kind < CORE_REFUSAL_KINDS; kind++) {
		struct refusal_log *log = &reload->refusals[kind];
		struct client_refusal news;

		if (!refusal_log_is_due(log, reload->log))
			continue;
		dataplane_refusals(reload->dataplane, kind, log->seen, &news);
		if (kind == CORE_REFUSAL_STRANGER)
			refusal_log_write_once(log, reload->log, "data", messages[kind], news);
		else
			refusal_log_write(log, reload->log, "data", messages[kind], news);
	}
}

static void log_flushes(const struct secrets_reload *reload)
{
	uint32_t left = dataplane_core_count(reload->dataplane) * CLIENT_FLUSHES_MAX;
	char client[FRONT_CLIENT_TEXT_SIZE];
	struct client_refusal flush;

	while (left-- > 0 && dataplane_take_flush(reload->dataplane, &flush))
		log_info(reload->log, flush.answer, "a client has asked for a flush",
			 "user=%.*s client=%s command=%s count=%" PRIu64, (int)sizeof(flush.user),
			 flush.user[0] ? flush.user : "-",
			 front_client_text(address_cell_read(&flush.client), client), flush.command,
			 flush.count);
}

static bool is_worth_another_try(const struct secrets_reload *reload, enum secret_kind kind)
{
	const uint32_t looks = reload->looks[kind];

	if (kind == SECRET_TLS && reload->tls_begin_s != 0)
		return now_s_of(reload) >= reload->tls_begin_s;
	if (!reload->problems[kind][0])
		return false;
	/* Each reading that hangs leaves a thread behind, so the pauses between those double. */
	return looks < FIRST_LOOKS || (reload->has_hung[kind] ? (looks & (looks - 1)) == 0
							      : looks % LOOKS_BETWEEN_TRIES == 0);
}

void secrets_reload_look(struct secrets_reload *reload)
{
	bool has_changed[SECRET_KINDS] = { false };
	uint32_t changed;

	if (!reload->event)
		return;
	log_refusals(reload);
	log_flushes(reload);
	forget_solved_key_problem(reload);
	changed = file_watch_take(reload->watch);
	for (uint32_t i = 0; i < FILE_COUNT; i++)
		has_changed[files[i].kind] |= changed >> i & 1;
	for (enum secret_kind kind = 0; kind < SECRET_KINDS; kind++) {
		reload->looks[kind] = has_changed[kind] ? 0 : reload->looks[kind] + 1;
		if (reload->wanted[kind] == SECRET_UNWANTED &&
		    (has_changed[kind] || is_worth_another_try(reload, kind)))
			reload->wanted[kind] = has_changed[kind] ? SECRET_CHANGED : SECRET_RETRIED;
	}
	begin_reading(reload);
}

bool secrets_reload_has_unread_users(const struct secrets_reload *reload)
{
	const uint32_t pending = file_watch_pending(reload->watch);
	bool is_unread = reload->wanted[SECRET_USERS] != SECRET_UNWANTED ||
			 reload->reading[SECRET_USERS] != SECRET_UNWANTED ||
			 reload->problems[SECRET_USERS][0];

	for (uint32_t i = 0; i < FILE_COUNT; i++)
		is_unread |= files[i].kind == SECRET_USERS && (pending >> i & 1);
	return is_unread && reload->options->users_file[0];
}

int secrets_reload_open(struct secrets_reload *reload, char *error)
{
	const char *paths[FILE_COUNT];
	int result;

	for (uint32_t i = 0; i < FILE_COUNT; i++)
		paths[i] = (const char *)reload->options + files[i].path_offset;
	result = file_watch_create(&reload->watch, paths, FILE_COUNT);
	if (result != 0)
		snprintf(error, CLUSTER_ERROR_SIZE, "cannot watch the files with secrets: %s",
			 strerror(-result));
	else
		result = read_tls(reload, SECRET_FILE_START_MS, error);
	if (result == 0)
		result = read_users(reload, SECRET_FILE_START_MS, error);
	if (result != 0)
		secrets_reload_close(reload);
	return result;
}

void secrets_reload_close(struct secrets_reload *reload)
{
	file_watch_destroy(reload->watch);
	explicit_bzero(&reload->read_keys, sizeof(reload->read_keys));
	explicit_bzero(&reload->ticket_keys, sizeof(reload->ticket_keys));
	users_destroy(reload->users);
	SSL_CTX_free(reload->tls);
}

int secrets_reload_start(struct secrets_reload *reload, struct event_base *base)
{
	reload->timer = evtimer_new(base, on_timer, reload);
	reload->event = evsignal_new(base, SIGHUP, on_hangup, reload);
	if (reload->timer && reload->event && evsignal_add(reload->event, NULL) == 0)
		return 0;
	secrets_reload_stop(reload);
	return -ENOMEM;
}

void secrets_reload_stop(struct secrets_reload *reload)
{
	if (reload->timer)
		event_free(reload->timer);
	reload->timer = NULL;
	timed_read_forget();
	if (!reload->event)
		return;
	log_flushes(reload);
	event_free(reload->event);
	reload->event = NULL;
}
