/* SPDX-License-Identifier: BSD-3-Clause */
/* libgodwit-tls: logs a client of Godwit in over HTTPS, and gives libgodwit a cipher. It needs OpenSSL 3.
 *
 *     #include <godwit_tls.h>                     cc app.c $(pkg-config --cflags --libs godwit-tls)
 *
 *     struct godwit_login login = GODWIT_LOGIN_INIT;
 *     struct godwit_security *security;
 *     enum godwit_status status;
 *
 *     login.ca_file = "ca.pem";
 *     login.secret_file = "app.secret";
 *     status = godwit_tls_create(&security, &login);
 *     if (status == GODWIT_OK)
 *             status = godwit_open_sealed(&client, "10.77.0.2", NULL, security);
 *     if (status != GODWIT_OK)
 *             fprintf(stderr, "%s. %s\n", godwit_status_text(status), godwit_tls_error(security));
 *     ...
 *     godwit_close(client);
 *     godwit_tls_destroy(security);
 *
 * It starts no threads and touches no signals. Only reading the files and resolving a name can block. Other threads
 * may be in a call when the process exits.
 */
#ifndef GODWIT_TLS_H
#define GODWIT_TLS_H

#include <godwit.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GODWIT_ADMIN_PORT_DEFAULT 7780

/* The strings are copied. The files are read again for each ticket, so a renewed certificate is used without a restart.
 * A later chdir() does not change what a relative path means.
 */
struct godwit_login {
	size_t struct_size; /* set by GODWIT_LOGIN_INIT */

	/* The admin.tls_listen of one or more nodes, each as "[https://]HOST[:PORT]", separated by commas. The first 16 are tried in
	 * turn, and a silent one delays the next by at most 200 ms. The node's certificate has to name HOST. Each ticket
	 * brings the addresses of the cluster's present members, which are tried as well. A HOST without a PORT is tried
	 * at 7780, as in the Helm chart, and at 7781, as after `godwitctl init`. Default: the hosts of the client's seeds
	 */
	const char *admin;
	const char *ca_file; /* the CAs to trust. Default: those of the system */

	/* The user's secret, or a certificate whose common name is the user's. A newline at the secret's end is ignored. */
	const char *secret;
	const char *cert_file;
	const char *key_file; /* Default: cert_file has the key, too */

	uint32_t lifetime_s; /* of each ticket, 1..3600. Default 3600 */

	/* A file with the user's secret, in the place of 'secret'. While handles are used, it is read once a second, and after a
	 * denial. They change to a new secret without a failed operation, and keep the last one while the file is empty or missing.
	 */
	const char *secret_file;
};
/* clang-format off */
#define GODWIT_LOGIN_INIT { sizeof(struct godwit_login), NULL, NULL, NULL, NULL, NULL, 0, NULL }
/* clang-format on */

/* Makes what godwit_open_sealed() needs for one handle, or godwit_cluster_create() for all of its handles. Sends nothing. GODWIT_OK,
 * GODWIT_INVALID_ARGUMENT or GODWIT_NO_MEMORY. godwit_tls_destroy() follows in all cases.
 */
GODWIT_API enum godwit_status godwit_tls_create(struct godwit_security **security,
						const struct godwit_login *login);

/* Why the creation or the last login has failed, or else why the secret file is unusable at present; "" if all is well. Valid until the
 * handle's next call. Accepts NULL.
 */
GODWIT_API const char *godwit_tls_error(const struct godwit_security *security);

/* Writes the same text to 'text'. Use this where several threads share 'security'. 512 bytes are enough.
 * A 'security' of NULL counts as a creation that has run out of memory.
 */
GODWIT_API void godwit_tls_copy_error(const struct godwit_security *security, char *text,
				      size_t text_size);

/* Returns how many tickets the login has got. Any thread may call it. An idle handle keeps its sessions with a former secret, and can
 * end them only until their ticket expires. So a pool closes its idle handles when this number changes.
 */
GODWIT_API uint32_t godwit_tls_ticket_count(const struct godwit_security *security);

/* After godwit_close() of its handles. Accepts NULL. */
GODWIT_API void godwit_tls_destroy(struct godwit_security *security);

#ifdef __cplusplus
}
#endif

#endif
