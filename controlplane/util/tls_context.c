/* SPDX-License-Identifier: BSD-3-Clause */
/* OpenSSL gets the files from memory, because its own reading has no deadline. */
#include "controlplane/util/tls_context.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/util/timed_read.h"
#include "dataplane/access/access_text_file.h"
#include "dataplane/wire/wire_node_address.h"

/* X509_check_ip_asc() returns this for a name. */
#define NO_IP_ADDRESS (-2)

#define NO_CERTIFICATES                                                                            \
	"expected whole certificates, each beginning with -----BEGIN CERTIFICATE-----"

/* Like those of TLS 1.3, these have forward secrecy and authenticated encryption. */
#define CIPHERS_OF_TLS_1_2 "ECDHE+AESGCM:ECDHE+CHACHA20"
/* The names of more authorities would make a message that some clients refuse. */
#define NAMED_AUTHORITIES_MAX 32u

/* Puts the text of a file into the context. Returns NULL, or what is wrong with it. */
typedef const char *use_fn(SSL_CTX *context, BIO *text);

static const char *reason_of_openssl(void)
{
	const char *reason = ERR_reason_error_string(ERR_peek_last_error());

	return reason ? reason : "OpenSSL refuses it";
}

/* False for a file that is cut off within a certificate. */
static bool is_at_good_end(void)
{
	return ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
}

static const char *use_certificates(SSL_CTX *context, BIO *text)
{
	uint32_t count = 0;

	for (X509 *one; (one = PEM_read_bio_X509(text, NULL, NULL, "")); count++) {
		bool is_used = count == 0 ? SSL_CTX_use_certificate(context, one) == 1
					  : SSL_CTX_add1_chain_cert(context, one) == 1;

		X509_free(one);
		if (!is_used)
			return reason_of_openssl();
	}
	return count > 0 && is_at_good_end() ? NULL : NO_CERTIFICATES;
}

/* The empty passphrase keeps OpenSSL from asking at the terminal. */
static const char *use_key(SSL_CTX *context, BIO *text)
{
	EVP_PKEY *key = PEM_read_bio_PrivateKey(text, NULL, NULL, "");
	bool is_used;

	if (!key)
		return "expected a private key in PEM form, without a passphrase";
	is_used = SSL_CTX_use_PrivateKey(context, key) && SSL_CTX_check_private_key(context);
	EVP_PKEY_free(key);
	return is_used ? NULL : "this key does not belong to the first certificate of its chain";
}

/* A server names its authorities, so that a client with several certificates can choose one, or none. */
static const char *use_authorities(SSL_CTX *context, BIO *text)
{
	uint32_t count = 0;

	X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
	for (X509 *one; (one = PEM_read_bio_X509(text, NULL, NULL, "")); count++) {
		bool is_used = X509_STORE_add_cert(SSL_CTX_get_cert_store(context), one) &&
			       SSL_CTX_add_client_CA(context, one);

		X509_free(one);
		if (!is_used)
			return reason_of_openssl();
	}
	if (count > NAMED_AUTHORITIES_MAX)
		SSL_CTX_set_client_CA_list(context, NULL);
	return count > 0 && is_at_good_end() ? NULL : NO_CERTIFICATES;
}

static bool is_named(const struct tls_file *file)
{
	return file->path && file->path[0];
}

static int use_file(SSL_CTX *context, const struct tls_file *file, use_fn *use, uint32_t ms_max,
		    char *error, size_t error_size)
{
	struct stat about;
	char *bytes = malloc(TLS_FILE_SIZE_MAX);
	ssize_t size =
		bytes ? timed_read(file->path, bytes, TLS_FILE_SIZE_MAX, ms_max, &about) : -ENOMEM;
	const char *problem, *cause;
	uint32_t line;
	BIO *text;

	if (size < 0) {
		free(bytes);
		snprintf(error, error_size, "%s: cannot read %.200s: %s", file->option, file->path,
			 strerror((int)-size));
		return (int)size;
	}
	text = BIO_new_mem_buf(bytes, (int)size);
	problem = text ? use(context, text) : "out of memory";
	BIO_free(text);
	ERR_clear_error();
	cause = problem ? text_file_check(bytes, (size_t)size, &line) : nullptr;
	explicit_bzero(bytes, (size_t)size);
	free(bytes);
	if (cause)
		snprintf(error, error_size, "%s: %.200s: %s; line %u: %s", file->option, file->path,
			 problem, line, cause);
	else if (problem)
		snprintf(error, error_size, "%s: %.200s: %s", file->option, file->path, problem);
	return problem ? -EINVAL : 0;
}

static void set_rules(SSL_CTX *context, const struct tls_files *files)
{
	SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
	if (files->admits_tls_1_2 && SSL_CTX_set_cipher_list(context, CIPHERS_OF_TLS_1_2))
		SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
	SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
	/* No session is resumed, so each connection is judged by the files of its own time. */
	SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_num_tickets(context, 0);
	/* The chain is what the file has, and is not completed from the other side's authorities. */
	SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
	if (files->is_server && !is_named(&files->authorities))
		return;
	SSL_CTX_set_verify(context,
			   SSL_VERIFY_PEER |
				   (files->admits_anonymous ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT),
			   NULL);
	if (!is_named(&files->authorities))
		SSL_CTX_set_default_verify_paths(context);
}

int tls_context_create(SSL_CTX **result, const struct tls_files *files, uint32_t ms_max,
		       char *error, size_t error_size)
{
	const struct {
		const struct tls_file *file;
		use_fn *use;
	} parts[] = { { &files->certificate, use_certificates },
		      { &files->key, use_key },
		      { &files->authorities, use_authorities } };
	SSL_CTX *context =
		SSL_CTX_new(files->is_server ? TLS_server_method() : TLS_client_method());
	int status = 0;

	if (!context) {
		snprintf(error, error_size, "cannot set TLS up: %s", reason_of_openssl());
		return -ENOMEM;
	}
	set_rules(context, files);
	for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]) && status == 0; i++) {
		if (is_named(parts[i].file))
			status = use_file(context, parts[i].file, parts[i].use, ms_max, error,
					  error_size);
	}
	if (status == 0)
		*result = context;
	else
		SSL_CTX_free(context);
	return status;
}

static int64_t seconds_of(const ASN1_TIME *date)
{
	struct tm time;

	return ASN1_TIME_to_tm(date, &time) ? timegm(&time) : 0;
}

static struct tls_validity validity_of(const X509 *certificate)
{
	const int64_t expiry_s = seconds_of(X509_get0_notAfter(certificate));

	return (struct tls_validity){ seconds_of(X509_get0_notBefore(certificate)), expiry_s,
				      expiry_s };
}

/* Of several issuers, the one that lasts longest is returned. NULL: the chain has none. */
static X509 *issuer_of(X509 *subject, const STACK_OF(X509) * chain)
{
	X509 *best = NULL;

	for (int i = 0; i < sk_X509_num(chain); i++) {
		X509 *one = sk_X509_value(chain, i);

		if (X509_check_issued(one, subject) == X509_V_OK &&
		    (!best || validity_of(one).expiry_s > validity_of(best).expiry_s))
			best = one;
	}
	return best;
}

struct tls_validity tls_context_validity(SSL_CTX *context)
{
	X509 *one = SSL_CTX_get0_certificate(context);
	struct tls_validity all = validity_of(one);
	STACK_OF(X509) *chain = NULL;

	SSL_CTX_get0_chain_certs(context, &chain);
	for (int depth = 0; depth < sk_X509_num(chain) && (one = issuer_of(one, chain)); depth++) {
		const struct tls_validity own = validity_of(one);

		all.path_expiry_s = MIN(all.path_expiry_s, own.expiry_s);
		if (depth == 0 && X509_self_signed(one, 0) != 1) {
			all.begin_s = MAX(all.begin_s, own.begin_s);
			all.expiry_s = all.path_expiry_s;
		}
	}
	return all;
}

static int64_t last_expiry_of_name(const X509 *named, const STACK_OF(X509) * all)
{
	int64_t last_s = 0;

	for (int i = 0; i < sk_X509_num(all); i++) {
		if (X509_subject_name_cmp(named, sk_X509_value(all, i)) == 0)
			last_s = MAX(last_s, validity_of(sk_X509_value(all, i)).expiry_s);
	}
	return last_s;
}

int64_t tls_context_authority_expiry_s(const SSL_CTX *context)
{
	STACK_OF(X509) *all = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(context));
	int64_t first_s = 0;

	for (int i = 0; i < sk_X509_num(all); i++) {
		const int64_t expiry_s = last_expiry_of_name(sk_X509_value(all, i), all);

		first_s = i == 0 ? expiry_s : MIN(first_s, expiry_s);
	}
	sk_X509_pop_free(all, X509_free);
	return first_s;
}

/* OpenSSL would take a name that begins with a dot for all hosts of that domain. */
static bool names_host(X509 *certificate, const char *host)
{
	const int of_address = X509_check_ip_asc(certificate, host, 0);

	if (of_address != NO_IP_ADDRESS)
		return of_address == 1;
	return host[0] != '.' && X509_check_host(certificate, host, 0, 0, NULL) == 1;
}

bool tls_context_names_host(const SSL_CTX *context, const char *host)
{
	return names_host(SSL_CTX_get0_certificate(context), host);
}

char *tls_context_chain_text(SSL_CTX *context)
{
	STACK_OF(X509) *chain = NULL;
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	PEM_write_X509(out, SSL_CTX_get0_certificate(context));
	SSL_CTX_get0_chain_certs(context, &chain);
	for (int i = 0; i < sk_X509_num(chain); i++)
		PEM_write_X509(out, sk_X509_value(chain, i));
	fclose(out);
	return text;
}

bool tls_context_trusts(const SSL_CTX *context, const char *text)
{
	STACK_OF(X509) *chain = sk_X509_new_null();
	X509_STORE_CTX *check = X509_STORE_CTX_new();
	BIO *in = BIO_new_mem_buf(text, -1);
	bool is_trusted = false;

	for (X509 *one; chain && in && (one = PEM_read_bio_X509(in, NULL, NULL, ""));) {
		if (sk_X509_push(chain, one) <= 0)
			X509_free(one);
	}
	if (check && sk_X509_num(chain) > 0 &&
	    X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(context), sk_X509_value(chain, 0),
				chain)) {
		X509_STORE_CTX_set_flags(check,
					 X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_NO_CHECK_TIME);
		is_trusted = X509_verify_cert(check) == 1;
	}
	X509_STORE_CTX_free(check);
	sk_X509_pop_free(chain, X509_free);
	BIO_free(in);
	ERR_clear_error();
	return is_trusted;
}

/* OpenSSL keeps the list of hosts, but takes them all for names. So this replaces its verdict. */
static int verify_hosts(int is_good, X509_STORE_CTX *store)
{
	X509_VERIFY_PARAM *expected = X509_STORE_CTX_get0_param(store);
	bool is_named = false;
	const char *host;

	if (!is_good && X509_STORE_CTX_get_error(store) != X509_V_ERR_HOSTNAME_MISMATCH)
		return false;
	for (int i = 0; !is_named && (host = X509_VERIFY_PARAM_get0_host(expected, i)); i++)
		is_named = names_host(X509_STORE_CTX_get0_cert(store), host);
	X509_STORE_CTX_set_error(store, is_named ? X509_V_OK : X509_V_ERR_HOSTNAME_MISMATCH);
	return is_named;
}

bool tls_expect_host(SSL *ssl, const char *host)
{
	struct node_address address;

	SSL_set_verify(ssl, SSL_VERIFY_PEER, verify_hosts);
	if (!host[0])
		return true;
	if (!X509_VERIFY_PARAM_get0_host(SSL_get0_param(ssl), 0) &&
	    !node_address_parse_host(&address, host, host + strlen(host)) &&
	    !SSL_set_tlsext_host_name(ssl, host))
		return false;
	return X509_VERIFY_PARAM_add1_host(SSL_get0_param(ssl), host, 0);
}
