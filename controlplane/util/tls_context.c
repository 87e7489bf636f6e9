/* SPDX-License-Identifier: BSD-3-Clause */
/* OpenSSL gets the files from memory, because its own reading has no deadline. */
#include "controlplane/util/tls_context.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/util/timed_read.h"

#define NO_CERTIFICATES                                                                            \
	"expected whole certificates, each beginning with -----BEGIN CERTIFICATE-----"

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

static const char *use_authorities(SSL_CTX *context, BIO *text)
{
	uint32_t count = 0;

	for (X509 *one; (one = PEM_read_bio_X509(text, NULL, NULL, "")); count++) {
		bool is_used = X509_STORE_add_cert(SSL_CTX_get_cert_store(context), one);

		X509_free(one);
		if (!is_used)
			return reason_of_openssl();
	}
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
	const char *problem;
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
	explicit_bzero(bytes, (size_t)size);
	free(bytes);
	if (problem)
		snprintf(error, error_size, "%s: %.200s: %s", file->option, file->path, problem);
	return problem ? -EINVAL : 0;
}

static void set_rules(SSL_CTX *context, const struct tls_files *files)
{
	SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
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

/* The time in which all certificates of the context's own chain are valid. */
static void validity_of(SSL_CTX *context, int64_t *begin_s, int64_t *expiry_s)
{
	STACK_OF(X509) *chain = NULL;

	*begin_s = INT64_MIN;
	*expiry_s = INT64_MAX;
	SSL_CTX_get0_chain_certs(context, &chain);
	for (int i = 0; i <= MAX(sk_X509_num(chain), 0); i++) {
		const X509 *one =
			i == 0 ? SSL_CTX_get0_certificate(context) : sk_X509_value(chain, i - 1);

		*begin_s = MAX(*begin_s, seconds_of(X509_get0_notBefore(one)));
		*expiry_s = MIN(*expiry_s, seconds_of(X509_get0_notAfter(one)));
	}
}

int64_t tls_context_begin_s(SSL_CTX *context)
{
	int64_t begin_s, expiry_s;

	validity_of(context, &begin_s, &expiry_s);
	return begin_s;
}

int64_t tls_context_expiry_s(SSL_CTX *context)
{
	int64_t begin_s, expiry_s;

	validity_of(context, &begin_s, &expiry_s);
	return expiry_s;
}
