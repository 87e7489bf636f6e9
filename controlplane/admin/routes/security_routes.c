/* SPDX-License-Identifier: BSD-3-Clause */
/* Each node judges itself, when it is asked. Nothing of this travels by gossip. */
#include "controlplane/admin/routes/security_routes.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "controlplane/admin/number_json.h"
#include "controlplane/admin/routes/inspection_parts.h"
#include "controlplane/config/options_gate.h"
#include "controlplane/util/printable.h"
#include "dataplane/crypto/crypto_client_access.h"
#include "dataplane/front/front.h"

#define PATH_SECURITY "/v1/security"
#define PATH_SECURITY_HERE "/v1/security/local"
#define DAY_S 86400
/* With more, the answer might not fit the buffer of libgodwit-tls. */
#define TICKET_LOGINS_MAX 16u
#define USERS_DIGEST "users_digest"

/* A path in the text may have any bytes, which JSON could not carry. */
__attribute__((format(printf, 3, 4))) static void add(json_t *findings, const char *kind,
						      const char *format, ...)
{
	char *text = NULL;
	va_list arguments;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return;
	va_start(arguments, format);
	printable_vprint(out, format, arguments);
	va_end(arguments);
	fclose(out);
	json_array_append_new(findings, json_pack("{ss ss}", "kind", kind, "text", text));
	free(text);
}

/* ---- ports ---- */

struct open_port {
	const char *name;
	struct node_address address;
	/* These clients need no login. It is NULL if all do. */
	const char *audience;
	bool is_encrypted;
	const char *remedy; /* if it has an audience */
};

#define EVERY_HOST "every host that reaches it"

static void report_port(json_t *findings, struct open_port port)
{
	const bool is_local = node_address_is_loopback(&port.address);
	char address[NODE_ADDRESS_TEXT_SIZE];

	if (port.address.port == 0)
		return;
	node_address_format(&port.address, address);
	if (port.audience)
		add(findings, "port_open", "%s %s is open%s to %s: %s", port.name, address,
		    port.is_encrypted ? "" : ", in clear,",
		    is_local ? "every program of its host" : port.audience, port.remedy);
	else if (!port.is_encrypted && !is_local)
		add(findings, "port_clear",
		    "%s %s carries secrets and items in clear: move its clients to a tls_listen "
		    "address, and set it to off",
		    port.name, address);
}

/* Returns whether the gate lets a program of this host in without a login. No other client that is
 * no guest gets more.
 */
static bool is_open(const struct security_facts *facts, enum gate_port port)
{
	struct gate gate = options_gate(facts->options);
	const struct gate_client own = { .address = node_address_localhost(0),
					 .is_of_cluster = true };

	gate.data_allow = (struct gate_list){};
	return gate_judge(&gate, port, users_find_anonymous(facts->users), own) == GATE_OPEN;
}

/* Describes whom an open port admits. 'own' is the port's list, and 'text' describes that. */
static const char *audience_of(const struct option_networks *own, const char *text)
{
	if (option_networks_are_limited(own))
		return text;
	return own->count > 0 || own->scope == GATE_SCOPE_ALL ? EVERY_HOST
							      : "every host of a private network";
}

/* Returns the port as the guests find it, if they can reach it. */
static struct open_port open_to_guests(const struct option_networks *networks,
				       struct open_port port)
{
	bool is_reached = networks->count > 0 && !node_address_is_loopback(&port.address);

	for (uint32_t i = 0; i < networks->count; i++)
		is_reached |= network_has(&networks->items[i], &port.address);
	if (!is_reached)
		return port;
	port.audience = audience_of(networks, "every host in users.guest_networks");
	port.remedy = "let those clients log in, and remove users.guest_networks";
	return port;
}

#define REMOVE_ANONYMOUS "remove the line with the proof none from users.file"

static void judge_front(json_t *findings, const struct security_facts *facts,
			struct option_door door)
{
	const struct options *options = facts->options;
	const bool needs_certificate = door.is_tls && options_demand_certificates(options);
	struct open_port port = {
		.name = door.key,
		.is_encrypted = door.is_tls,
		.remedy = options->users_file[0] ? REMOVE_ANONYMOUS : "set users.file",
	};

	if (!needs_certificate && is_open(facts, door.is_tls ? GATE_PORT_TCP_TLS : GATE_PORT_TCP))
		port.audience = audience_of(&options->tcp_allow, "every host in tcp.allow");
	for (uint32_t i = 0; i < door.listeners->count; i++) {
		port.address = door.listeners->items[i].endpoint;
		report_port(findings,
			    needs_certificate
				    ? port
				    : open_to_guests(&options->users_guest_networks, port));
	}
}

static void judge_data_port(json_t *findings, const struct security_facts *facts)
{
	const struct options *options = facts->options;
	const struct gate gate = options_gate(options);
	const bool follows_tcp = !gate_list_is_set(&gate.data_allow) &&
				 option_networks_are_limited(&options->tcp_allow);
	struct open_port port = {
		.name = "the UDP data port",
		.address = node_address_of_ip(options->data_address.host.ip,
					      (uint16_t)options->data_udp_port),
		.remedy = options->users_file[0] ? REMOVE_ANONYMOUS : "set users.file",
	};

	if (options->data_clear == GATE_ANONYMOUS_ALLOW)
		port.remedy = "let its clients log in, and set data.clear to refuse";
	if (is_open(facts, GATE_PORT_DATA))
		port.audience =
			follows_tcp ? "every private host in tcp.allow"
				    : audience_of(&options->data_allow, "every host in data.allow");
	port = open_to_guests(&options->users_guest_networks, port);
	/* A client that logs in at this port always encrypts, and any other never does. */
	port.is_encrypted = !port.audience;
	report_port(findings, port);
}

static void judge_ports(json_t *findings, const struct security_facts *facts)
{
	const struct options *options = facts->options;
	const bool is_https_open =
		is_open(facts, GATE_PORT_HTTPS) && !options_demand_certificates(options);

	judge_data_port(findings, facts);
	for (uint32_t i = 0; i < OPTION_FRONT_DOORS; i++)
		judge_front(findings, facts, options_front_door(options, i));
	report_port(findings,
		    (struct open_port){ "admin.listen", options->admin_listen,
					is_open(facts, GATE_PORT_HTTP) ? EVERY_HOST : NULL, false,
					"set users.file" });
	report_port(findings, (struct open_port){ "admin.tls_listen", options->admin_tls_listen,
						  is_https_open ? EVERY_HOST : NULL, true,
						  "set users.file" });
	if (options->cluster_insecure_bus)
		report_port(findings,
			    (struct open_port){ "cluster.listen", options->cluster_listen,
						EVERY_HOST, false, "set cluster.key_file" });
}

/* ---- secrets ---- */

static void mark_last_as_problem(json_t *findings)
{
	json_object_set_new(json_array_get(findings, json_array_size(findings) - 1), "is_problem",
			    json_true());
}

static void judge_expiry(json_t *findings, const char *path, time_t expiry_s, int64_t now_s,
			 const char *remedy)
{
	char date[32];
	struct tm time;

	if (expiry_s == 0 || expiry_s - now_s > SECURITY_EXPIRY_DAYS * DAY_S ||
	    !gmtime_r(&expiry_s, &time))
		return;
	strftime(date, sizeof(date), "%Y-%m-%d %H:%M UTC", &time);
	add(findings, "certificate_expires", "a certificate in %s %s at %s: %s", path,
	    expiry_s > now_s ? "expires" : "has expired", date, remedy);
	if (expiry_s <= now_s)
		mark_last_as_problem(findings);
}

static void judge_certificates(json_t *findings, const struct security_facts *facts)
{
	const struct options *options = facts->options;

	judge_expiry(
		findings, options->tls_certificate_file, facts->expiry_s, facts->now_s,
		"renew it, for example by godwitctl secure init with the directory of its ca.key");
	judge_expiry(findings, options->tls_client_ca_file, facts->authority_expiry_s, facts->now_s,
		     "move its clients to a new CA, and remove it");
	if (facts->begin_s <= facts->now_s)
		return;
	add(findings, "certificate_early",
	    "a certificate in %s is valid only in %" PRId64 " s: check the clock",
	    options->tls_certificate_file, facts->begin_s - facts->now_s);
	mark_last_as_problem(findings);
}

json_t *security_findings(const struct security_facts *facts)
{
	json_t *findings = json_array();

	judge_certificates(findings, facts);
	for (uint32_t i = 0; i < SECURITY_PROBLEMS_MAX; i++) {
		if (facts->problems[i] && facts->problems[i][0])
			add(findings, "secret_file_unusable",
			    "a changed file cannot be used, so its former content stays in force, "
			    "and the node would not start again: %s",
			    facts->problems[i]);
	}
	judge_ports(findings, facts);
	return findings;
}

static bool have_same_users(const json_t *one, const json_t *other)
{
	return json_equal(json_object_get(one, USERS_DIGEST), json_object_get(other, USERS_DIGEST));
}

/* NULL: no node has told of its users. */
static const json_t *find_usual_node(const json_t *nodes)
{
	const json_t *usual = NULL;
	size_t count_max = 0;

	for (size_t i = 0; i < json_array_size(nodes); i++) {
		size_t count = 0;

		for (size_t k = 0; k < json_array_size(nodes); k++)
			count +=
				have_same_users(json_array_get(nodes, i), json_array_get(nodes, k));
		if (count > count_max) {
			count_max = count;
			usual = json_array_get(nodes, i);
		}
	}
	return usual;
}

/* A node without any users gets only advice, because a cluster takes users on by a rolling restart. */
void security_compare_users(json_t *nodes)
{
	const json_t *usual = find_usual_node(nodes);
	const char *name = json_string_value(json_object_get(usual, "name"));

	for (size_t i = 0; name && i < json_array_size(nodes); i++) {
		const json_t *node = json_array_get(nodes, i);
		json_t *findings = json_object_get(node, "findings");

		if (json_is_false(json_object_get(node, "has_users"))) {
			add(findings, "users_missing",
			    "it has no users, but %s has: set users.file", name);
		} else if (json_object_get(node, USERS_DIGEST) && !have_same_users(node, usual)) {
			add(findings, "users_differ",
			    "its users differ from those of %s: give all nodes the same users.file",
			    name);
			mark_last_as_problem(findings);
		}
	}
	for (size_t i = 0; i < json_array_size(nodes); i++)
		json_object_del(json_array_get(nodes, i), USERS_DIGEST);
}

/* ---- metrics ---- */

static void write_time_left(struct metrics_text *text, const char *option, int64_t expiry_s,
			    int64_t now_s)
{
	if (expiry_s != 0)
		metrics_print(text, "godwit_certificate_left_seconds{file=\"%s\"} %" PRId64 "\n",
			      option, expiry_s - now_s);
}

void security_metrics_write(const struct security_routes *routes, struct metrics_text *text)
{
	struct security_facts facts;
	uint32_t unusable = 0;

	routes->read_facts(routes->context, &facts);
	metrics_begin(text, "godwit_certificate_left_seconds", "gauge",
		      "Time until a certificate in use expires; negative afterwards.");
	write_time_left(text, "tls.certificate_file", facts.expiry_s, facts.now_s);
	write_time_left(text, "tls.client_ca_file", facts.authority_expiry_s, facts.now_s);
	for (uint32_t i = 0; i < SECURITY_PROBLEMS_MAX; i++)
		unusable += facts.problems[i] && facts.problems[i][0];
	metrics_begin(
		text, "godwit_secret_files_unusable", "gauge",
		"Changed files with keys, a token, users or certificates that are not in use.");
	metrics_print(text, "godwit_secret_files_unusable %u\n", unusable);
}

/* ---- routes ---- */

static json_t *hex_of(const uint8_t *bytes, size_t size)
{
	char text[2 * TICKET_SIZE + 1];
	json_t *hex = json_string(sodium_bin2hex(text, sizeof(text), bytes, size));

	sodium_memzero(text, sizeof(text));
	return hex;
}

static json_t *chain_of(SSL_CTX *tls)
{
	char *text = tls ? tls_context_chain_text(tls) : NULL;
	json_t *chain = json_string(text);

	free(text);
	return chain;
}

/* The report is for members, since it has the digest of the users. */
static json_t *report_here(const struct security_routes *routes)
{
	uint8_t digest[USER_DIGEST_SIZE];
	struct security_facts facts;
	bool has_users;

	routes->read_facts(routes->context, &facts);
	has_users = facts.options->users_file[0] != '\0';
	if (has_users)
		users_digest(facts.users, digest);
	return json_pack("{sb sb so? so so* so*}", "has_tls", facts.expiry_s != 0, "has_users",
			 has_users, "certificate_expires_unix_s",
			 facts.expiry_s ? json_integer(facts.expiry_s) : NULL, "findings",
			 security_findings(&facts), USERS_DIGEST,
			 has_users ? hex_of(digest, sizeof(digest)) : NULL, "certificate_chain",
			 chain_of(facts.tls));
}

static void handle_member(void *context, const struct admin_request *request,
			  struct admin_reply *reply)
{
	(void)request;
	reply->json = report_here(context);
}

static void handle_here(void *context, const struct admin_request *request,
			struct admin_reply *reply)
{
	handle_member(context, request, reply);
	json_object_del(reply->json, USERS_DIGEST);
}

static void finish_all(void *context, json_t *answers, struct admin_reply *reply)
{
	inspection_list_nodes(context, answers, reply);
	security_compare_users(json_object_get(reply->json, "nodes"));
}

static void handle_all(void *context, const struct admin_request *request,
		       struct admin_reply *reply)
{
	const struct security_routes *routes = context;
	const struct admin_question about = { .method = ADMIN_GET,
					      .path = PATH_SECURITY_HERE,
					      .finish = finish_all };

	(void)request;
	inspection_ask_all(routes->inspection, &about, report_here(routes), reply);
}

static void add_login(json_t *logins, const struct member *member)
{
	const struct client_endpoint *login = &member->node.login;
	char text[CLIENT_HOST_SIZE + sizeof("[]:65535")];

	if (login->port != 0 && json_array_size(logins) < TICKET_LOGINS_MAX)
		json_array_append_new(logins,
				      json_string(node_address_join(login->host, login->port, text,
								    sizeof(text))));
}

/* Lists where a client can get its next ticket. The members that stay come first. The order begins at
 * random, so that the clients of a large cluster know different members.
 */
static json_t *list_logins(const struct cluster *cluster)
{
	const struct membership *members = cluster_members(cluster);
	const uint32_t end = membership_index_end(members), first = randombytes_uniform(end);
	json_t *logins = json_array();

	for (int stays = 1; stays >= 0; stays--) {
		for (uint32_t i = 0; i < end; i++) {
			const struct member *member = membership_at(members, (first + i) % end);

			if (member && member_may_serve_again(member) &&
			    member_stays(member) == stays)
				add_login(logins, member);
		}
	}
	return logins;
}

static void issue_ticket(const struct inspection *inspection, const struct user *user,
			 uint32_t lifetime_s, struct admin_reply *reply)
{
	struct ticket ticket = { .proof = user->proof };
	uint8_t sealed[TICKET_SIZE];

	if (dataplane_issue_ticket(inspection->dataplane, lifetime_s, &ticket, sealed))
		reply->json =
			json_pack("{ss si so so so so}", "user", user->name, "lifetime_s",
				  lifetime_s, "ticket", hex_of(sealed, sizeof(sealed)), "secret",
				  hex_of(ticket.secret, sizeof(ticket.secret)), "cluster_id",
				  hex_json(gossip_cluster_id(cluster_gossip(inspection->cluster))),
				  "logins", list_logins(inspection->cluster));
	sodium_memzero(&ticket, sizeof(ticket));
}

static void handle_ticket(void *context, const struct admin_request *request,
			  struct admin_reply *reply)
{
	const struct security_routes *routes = context;
	const json_t *wanted = json_object_get(request->body, "lifetime_s");
	const json_int_t lifetime_s = wanted ? json_integer_value(wanted) : TICKET_LIFETIME_S_MAX;

	if (!request->is_over_tls)
		admin_reply_error(reply, 403, "a ticket has a secret, so ask at admin.tls_listen");
	else if (!request->user)
		admin_reply_error(
			reply, 403,
			"a ticket is for a user: set users.file, and log in as one of them");
	else if (lifetime_s < 1 || lifetime_s > TICKET_LIFETIME_S_MAX ||
		 json_object_size(request->body) > (wanted != NULL))
		admin_reply_error(reply, 400, "expected nothing, or lifetime_s from 1 to %u",
				  TICKET_LIFETIME_S_MAX);
	else
		issue_ticket(routes->inspection, request->user, (uint32_t)lifetime_s, reply);
}

const struct admin_route security_routes[] = {
	{ ADMIN_POST, "/v1/tickets", handle_ticket },
	{ ADMIN_GET, PATH_SECURITY, handle_all },
	{ ADMIN_GET, PATH_SECURITY_HERE, handle_here },
	{ ADMIN_GET, NULL, NULL },
};

const struct admin_route security_relay_routes[] = {
	{ ADMIN_GET, PATH_SECURITY_HERE, handle_member },
	{ ADMIN_GET, NULL, NULL },
};
