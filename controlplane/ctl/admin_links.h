/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps a command's HTTP connections, one to each admin address that it has asked.
 *
 * A node may have closed a kept connection, because it was idle or the node has restarted. A
 * connection is therefore replaced before a request if it is closed or has long been idle. If it
 * fails all the same, a GET is sent once more on a new one. No other request is ever repeated here,
 * because the node may have carried it out.
 *
 * Thread safety: one thread uses a set of links. Copies of a struct ctl share it.
 */
#ifndef CONTROLPLANE_CTL_ADMIN_LINKS_H
#define CONTROLPLANE_CTL_ADMIN_LINKS_H

#include <event2/http.h>

#include "controlplane/ctl/command.h"

/* The caller fills in the request, and admin_links_ask() the rest, which begins as zeros. */
struct admin_exchange {
	enum evhttp_cmd_type method;
	const char *path;
	/* This is the borrowed body of the request, or nullptr. */
	const json_t *json;
	/* The request goes to this address of another member, or with nullptr to ctl->admin. */
	const char *member;
	/* The request has no token. */
	bool is_probe;

	uint32_t timeout_ms;
	/* TCP and any TLS handshake have succeeded, so the request may have arrived. */
	bool was_connected;
	/* This is the status of the answer, or 0 if none has come. */
	int status;
	/* The caller owns this. It is nullptr if the answer had no JSON. */
	json_t *body;
	/* These two say why no answer has come. The text is a constant, or nullptr. */
	enum evhttp_request_error failure;
	const char *tls_failure;
	/* The handshake has failed only because the node has closed the connection. */
	bool is_tls_cut_short;
	/* The node has shown a certificate, and this program has refused it. */
	bool is_certificate_refused;
};

/* Returns nullptr without memory. It opens nothing yet. */
struct admin_links *admin_links_create(void);
/* Closes all connections. Accepts nullptr. */
void admin_links_destroy(struct admin_links *links);

/* Sends the request by ctl->links, and waits for its answer or failure. Anything but CTL_OK means
 * that the request could not be made, and comes after a line to ctl->err.
 */
[[nodiscard]] enum ctl_exit admin_links_ask(struct ctl *ctl, struct admin_exchange *exchange);

/* Reads the token in ctl->token_file, which is set. Anything but CTL_OK comes after a line to
 * ctl->err.
 */
struct secret_token;
[[nodiscard]] enum ctl_exit admin_read_token(struct ctl *ctl, struct secret_token *token);

/* Returns whether ctl->admin is reached with HTTPS. */
bool admin_is_secure(const struct ctl *ctl);

/* Splits "HOST:PORT", "HOST", "[IPV6]:PORT", or one of these written as "http://.../" or
 * "https://.../". 'host' has room for 'host_size' bytes, and '*port' keeps its value if none is
 * given. Returns 0 or -EINVAL.
 */
int admin_address_parse(const char *text, char *host, size_t host_size, uint16_t *port);

#endif
