/* SPDX-License-Identifier: BSD-3-Clause */
/* The source has options of its own for TLS and the password, so no secret of the cluster is ever
 * sent to it.
 */
#include "controlplane/ctl/source/source_command.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/ctl/source/source_copy.h"
#include "controlplane/util/tls_context.h"
#include "dataplane/resp/resp_key.h"

/* The password is the first line as it stands, since another server's may have any characters. */
static enum ctl_exit read_password(struct ctl *ctl, const char *path,
				   char password[SECRET_TOKEN_MAX + 1])
{
	struct secret_file file;

	if (secret_file_read(&file, path, SECRET_FILE_START_MS) != 0)
		return command_fail(ctl, CTL_USAGE, "cannot read --from-password-file %s: %s", path,
				    file.problem);
	for (size_t i = 0; i < file.size && i < SECRET_TOKEN_MAX && !strchr("\r\n", file.text[i]);
	     i++)
		password[i] = file.text[i];
	secret_file_forget(&file);
	return password[0]
		       ? CTL_OK
		       : command_fail(ctl, CTL_USAGE, "the first line of %s has no password", path);
}

static enum ctl_exit add_source(struct ctl *ctl, struct copy_order *order, const char *url,
				const char *password, const struct tls_files *files)
{
	struct source_access *access = &order->sources[order->source_count++].access;
	const char *problem = source_url_read(&access->url, url);

	if (problem)
		return command_usage(ctl, "--from: %s", problem);
	if (!access->url.has_tls && (files->authorities.path || files->key.path))
		return command_usage(
			ctl, "--from: files for TLS need rediss://, valkeys:// or memcacheds://");
	if (!access->url.password[0])
		memcpy(access->url.password, password, strlen(password));
	/* A server may stand still while it forks, so it gets the time of an order. */
	access->timeout_ms = ctl->timeout_ms + ctl->order_ms;
	if (access->url.has_tls && tls_context_create(&access->tls, files, SECRET_FILE_START_MS,
						      access->problem, SOURCE_PROBLEM_SIZE) != 0)
		return command_fail(ctl, CTL_USAGE, "%s", access->problem);
	return CTL_OK;
}

static struct tls_file take_file(int *argc, char **argv, const char *option)
{
	return (struct tls_file){ command_take_option(argc, argv, option), option };
}

/* An empty prefix is refused, because an unset variable would otherwise select all keys. */
static enum ctl_exit take_prefixes(struct ctl *ctl, struct copy_order *order, int *argc,
				   char **argv)
{
	for (const char *prefix; (prefix = command_take_option(argc, argv, "--prefix"));) {
		if (!prefix[0] || order->prefix_count == COPY_PREFIXES_MAX)
			return command_usage(
				ctl, "--prefix must not be empty, and may be given %u times",
				COPY_PREFIXES_MAX);
		if (strlen(prefix) > RESP_KEY_KNOWN_SIZE_MIN)
			return command_usage(
				ctl,
				"--prefix may have at most %u bytes, because the cluster "
				"stores no more of a long key",
				RESP_KEY_KNOWN_SIZE_MIN);
		order->prefixes[order->prefix_count++] = prefix;
	}
	return CTL_OK;
}

static enum ctl_exit read_order(struct ctl *ctl, struct copy_order *order, const char *url,
				int argc, char **argv)
{
	const char *password_file = command_take_option(&argc, argv, "--from-password-file");
	const bool accepts_any_name = command_take_word(&argc, argv, "--from-any-name");
	char password[SECRET_TOKEN_MAX + 1] = "";
	enum ctl_exit code = password_file ? read_password(ctl, password_file, password) : CTL_OK;
	struct tls_files files = { .admits_tls_1_2 = true };

	files.authorities = take_file(&argc, argv, "--from-ca-file");
	files.certificate = take_file(&argc, argv, "--from-cert-file");
	files.key = take_file(&argc, argv, "--from-key-file");
	files.key.path = files.key.path ?: files.certificate.path;
	order->is_check = command_take_word(&argc, argv, "--check");
	order->keeps_present = command_take_word(&argc, argv, "--keep");
	order->deletes_missing = command_take_word(&argc, argv, "--delete-missing");
	order->skips_room_check = command_take_word(&argc, argv, "--no-room-check");
	if (code == CTL_OK)
		code = take_prefixes(ctl, order, &argc, argv);
	for (; url && code == CTL_OK; url = command_take_option(&argc, argv, "--from"))
		code = order->source_count < COPY_SOURCES_MAX
			       ? add_source(ctl, order, url, password, &files)
			       : command_usage(ctl, "--from may be given %u times",
					       COPY_SOURCES_MAX);
	if (code != CTL_OK)
		return code;
	if (accepts_any_name && !files.authorities.path)
		return command_usage(ctl, "--from-any-name needs --from-ca-file, because anybody "
					  "can get a certificate from a public CA");
	for (uint32_t i = 0; i < order->source_count; i++)
		order->sources[i].access.accepts_any_name = accepts_any_name;
	if (argc > 1)
		return source_url_is_likely(argv[1])
			       ? command_usage(ctl, "each URL needs its own --from")
			       : command_usage(ctl, "unexpected argument '%s'", argv[1]);
	if (order->keeps_present && order->deletes_missing)
		return command_usage(
			ctl,
			"--keep changes no item of the cluster, so it excludes --delete-missing");
	return CTL_OK;
}

enum ctl_exit source_command_run(struct ctl *ctl, const char *url, int argc, char **argv)
{
	struct copy_order order = { .sources = calloc((size_t)argc, sizeof(*order.sources)) };
	enum ctl_exit code;

	if (!order.sources)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	signal(SIGPIPE, SIG_IGN);
	code = read_order(ctl, &order, url, argc, argv);
	if (code == CTL_OK)
		code = source_copy(ctl, &order);
	for (uint32_t i = 0; i < order.source_count; i++) {
		SSL_CTX_free(order.sources[i].access.tls);
		free(order.sources[i].reading);
	}
	free(order.sources);
	return code;
}
