/* SPDX-License-Identifier: BSD-3-Clause */
/* One row for each argument of memcached 1.6. */
#include "controlplane/config/memcached_arguments.h"

#include <errno.h>
#include <getopt.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/util/pipe_copy.h"
#include "dataplane/access/access_text_file.h"

#define WORDS_SOURCE "--memcached"
#define LINE_SIZE 1024u
#define LINES_MAX 10000u
/* A file of this size has too many lines, or one that is too long. */
#define READ_SIZE (LINES_MAX * LINE_SIZE + 1)
#define LINE_WORDS_MAX 64
#define LIST_SIZE 1024u

struct translation {
	struct options *options;
	FILE *errors;
	struct option_origin origin; /* of what is being read */
	bool has_mistake;
	/* -l, -p and -s make one option together */
	struct option_origin listen_origin;
	bool has_address; /* perhaps one of IPv6 alone */
	char addresses[LIST_SIZE];
	char port[8];
	char path[LIST_SIZE];
};

/* ---- telling ---- */

static void tell(const struct translation *t, const char *word, const char *verdict,
		 const char *why)
{
	fputs(t->origin.source, t->errors);
	if (t->origin.line)
		fprintf(t->errors, ":%u", t->origin.line);
	fputs(": ", t->errors);
	options_print_visibly(word, t->errors);
	fprintf(t->errors, "%s: %s\n", verdict, why);
}

static void ignore(const struct translation *t, const char *word, const char *why)
{
	tell(t, word, " is ignored", why);
}

static void refuse(struct translation *t, const char *word, const char *why)
{
	tell(t, word, "", why);
	t->has_mistake = true;
}

/* ---- setting ---- */

static bool is_set(const struct translation *t, const char *key)
{
	return options_origin(t->options, key).source != NULL;
}

static void put(struct translation *t, const char *key, const char *text)
{
	const char *source = options_origin(t->options, key).source;

	if (!source || strcmp(source, "--set") != 0)
		t->has_mistake |= options_set(t->options, key, text, t->origin, t->errors) != 0;
}

static void put_default(struct translation *t, const char *key, const char *text)
{
	if (!is_set(t, key))
		put(t, key, text);
}

static bool is_number(const char *text, const char *digits, size_t size_max)
{
	return text[0] && text[strspn(text, digits)] == '\0' && strlen(text) <= size_max;
}

/* Adds to a list with commas. */
static void append(struct translation *t, char list[LIST_SIZE], const char *item, const char *port)
{
	size_t used = strlen(list);

	if ((size_t)snprintf(list + used, LIST_SIZE - used, "%s%s%s%s", used ? "," : "", item,
			     port ? ":" : "", port ? port : "") >= LIST_SIZE - used)
		refuse(t, "-l", "there are too many addresses");
}

/* ---- arguments that need more than a row ---- */

static void take_memory(struct translation *t, const char *value)
{
	char size[32];

	snprintf(size, sizeof(size), "%.20sM", value);
	put(t, "storage.memory", is_number(value, "0123456789", 20) ? size : value);
}

static void take_port(struct translation *t, const char *value)
{
	if (is_number(value, "0123456789", 5))
		snprintf(t->port, sizeof(t->port), "%s", value);
	else
		refuse(t, "-p", "expected a port, such as 11211");
	t->listen_origin = t->origin;
}

static bool is_guarded(const struct translation *t)
{
	return option_networks_name_hosts(&t->options->tcp_allow) ||
	       t->options->tcp_password_file[0];
}

/* Files of memcached often name IPv6 addresses that the host lacks. Such an address must not keep the node from starting. */
static void take_ipv6(struct translation *t, const char *item)
{
	struct node_address address = NODE_ADDRESS_NONE;
	char host[NODE_ADDRESS_TEXT_SIZE], text[NODE_ADDRESS_TEXT_SIZE + 2];
	uint16_t port = 0;
	int fd = -1;

	if (node_address_split(item, item + strlen(item), host, sizeof(host), &port) &&
	    node_address_parse_host(&address, host, host + strlen(host)))
		fd = node_address_socket(&address, SOCK_DGRAM);
	if (fd < 0 || node_address_bind(fd, &address) != 0) {
		ignore(t, item, "this host cannot listen there");
	} else {
		snprintf(text, sizeof(text), "[%s]", host);
		append(t, t->addresses, port ? item : text, NULL);
	}
	if (fd >= 0)
		close(fd);
}

static void take_addresses(struct translation *t, const char *value)
{
	char list[LIST_SIZE], *rest = list;

	t->has_address = true;
	t->listen_origin = t->origin;
	snprintf(list, sizeof(list), "%s", value);
	for (const char *item; (item = strsep(&rest, ",")) != NULL;) {
		if (strchr(item, ':') != strrchr(item, ':'))
			take_ipv6(t, item);
		else
			append(t, t->addresses, item, NULL);
	}
}

static void take_path(struct translation *t, const char *value)
{
	if (value[0] == '/')
		snprintf(t->path, sizeof(t->path), "%s", value);
	else
		refuse(t, "-s", "expected a path that begins with /");
	t->listen_origin = t->origin;
}

/* Who may write may connect. Nobody gets a right that the mask does not give. */
static void take_mask(struct translation *t, const char *value)
{
	unsigned long mask = strtoul(value, NULL, 8);

	if (!is_number(value, "01234567", 4))
		refuse(t, "-a", "expected an octal mode, such as 0770");
	else if (!(mask & 020))
		put(t, "tcp.socket_mode", "owner");
	else
		put(t, "tcp.socket_mode", mask & 02 ? "all" : "group");
}

static void take_udp(struct translation *t, const char *value)
{
	if (strcmp(value, "0") != 0)
		refuse(t, "-U", "memcached's protocol is not served over UDP: remove this");
}

static void take_idle(struct translation *t, const char *seconds)
{
	char time[32];

	snprintf(time, sizeof(time), "%.20ss", seconds);
	put(t, "tcp.idle_ms", strcmp(seconds, "0") == 0 ? "none" : time);
}

static void take_extended(struct translation *t, const char *value)
{
	char list[LIST_SIZE], *rest = list;

	snprintf(list, sizeof(list), "%s", value);
	for (const char *item; (item = strsep(&rest, ",")) != NULL;) {
		if (strncmp(item, "idle_timeout=", 13) == 0)
			take_idle(t, item + 13);
		else if (strncmp(item, "ext_path", 8) == 0)
			refuse(t, item, "all items are in memory: remove this, and raise -m");
		else
			ignore(t, item, "of -o, idle_timeout alone has an equal");
	}
}

/* ---- the table ---- */

#define NO_SLABS "sizes of items need no tuning"

static const struct argument {
	char letter;
	bool has_value;
	const char *name;
	const char *key; /* that gets the argument's value, or else 'text' */
	const char *text;
	void (*take)(struct translation *t, const char *value);
	const char *ignored; /* why; clients work without it */
	const char *refused; /* why; they would fail, or lack a protection */
} table[] = {
	/* clang-format off */
	{ 'm', true, "memory-limit", .take = take_memory },
	{ 'p', true, "port", .take = take_port },
	{ 'l', true, "listen", .take = take_addresses },
	{ 's', true, "unix-socket", .take = take_path },
	{ 'a', true, "unix-mask", .take = take_mask },
	{ 'M', false, "disable-evictions", .key = "storage.eviction", .text = "never" },
	{ 'U', true, "udp-port", .take = take_udp },
	{ 'o', true, "extended", .take = take_extended },
	{ 'c', true, "conn-limit", .key = "tcp.connections" },
	{ 't', true, "threads", .key = "data.workers" },
	{ 'I', true, "max-item-size", .key = "storage.value_size_max" },
	{ 'Y', true, "auth-file", .key = "tcp.password_file" },
	{ 'F', false, "disable-flush-all", .key = "tcp.flush_all", .text = "off" },
	{ 'X', false, "disable-dumping", .key = "tcp.list_keys", .text = "off" },
	{ 'L', false, "enable-largepages", .key = "storage.huge_pages", .text = "auto" },
	{ 'W', false, "disable-watch", .ignored = "there is no watch command" },
	{ 'd', false, "daemon", .ignored = "godwitd stays in the foreground; run it as a service" },
	{ 'u', true, "user", .ignored = "godwitd runs as the user who starts it, and needs no root" },
	{ 'P', true, "pidfile", .ignored = "godwitd writes no such file; run it as a service" },
	{ 'v', false, "verbose", .ignored = "refused commands are always logged; see log.level" },
	{ 'r', false, "enable-coredumps", .ignored = "use ulimit -c" },
	{ 'k', false, "lock-memory", .ignored = "to keep items out of swap, see storage.huge_pages" },
	{ 'f', true, "slab-growth-factor", .ignored = NO_SLABS },
	{ 'n', true, "slab-min-size", .ignored = NO_SLABS },
	{ 'R', true, "max-reqs-per-event", .ignored = "connections always take turns" },
	{ 'b', true, "listen-backlog", .ignored = "the backlog is 1024" },
	{ 'B', true, "protocol", .ignored = "text and binary are both served" },
	{ 'C', false, "disable-cas", .ignored = "each item has a CAS value" },
	{ 'A', false, "enable-shutdown", .ignored = "clients cannot stop a node; send it SIGTERM" },
	{ 'D', true, NULL, .ignored = "there are no statistics by prefix; see godwitctl hot" },
	{ 'N', true, "napi-ids", .ignored = "connections go to the threads in turn" },
	{ 'S', false, "enable-sasl", .refused = "SASL's database is not read: use -Y FILE with lines NAME:PASSWORD, which also serves SASL PLAIN" },
	{ 'Z', false, "enable-ssl", .refused = "TLS has its own port: remove this, and set memcached.tls_listen" },
	{ 'e', true, "memory-file", .refused = "remove this; to keep items over a restart, use --set storage.snapshot=FILE" },
	/* clang-format on */
};

#define TABLE_SIZE (sizeof(table) / sizeof(table[0]))

static void take(struct translation *t, const struct argument *argument, const char *value)
{
	const char word[] = { '-', argument->letter, '\0' };

	if (argument->has_value && strlen(value) >= LIST_SIZE)
		refuse(t, word, "its value is too long");
	else if (argument->has_value && text_file_is_pasted(value, strlen(value)))
		refuse(t, value,
		       TEXT_FILE_PASTED); /* an ignored value could hide further arguments */
	else if (argument->take)
		argument->take(t, value);
	else if (argument->key)
		put(t, argument->key, argument->has_value ? value : argument->text);
	else if (argument->ignored)
		ignore(t, word, argument->ignored);
	else
		refuse(t, word, argument->refused);
}

/* ---- words ---- */

struct grammar {
	char letters[2 * TABLE_SIZE + 3];
	struct option names[TABLE_SIZE + 1];
};

/* It is zero before. */
static void make_grammar(struct grammar *grammar)
{
	struct option *name = grammar->names;
	char *letter;

	letter = stpcpy(grammar->letters, "-:"); /* other words come in their order, as letter 1 */
	for (size_t i = 0; i < TABLE_SIZE; i++) {
		*letter++ = table[i].letter;
		if (table[i].has_value)
			*letter++ = ':';
		if (table[i].name)
			*name++ = (struct option){ table[i].name, table[i].has_value, NULL,
						   table[i].letter };
	}
}

static void take_letter(struct translation *t, int letter, const char *word)
{
	const char unknown[] = { '-', (char)optopt, '\0' };

	for (size_t i = 0; i < TABLE_SIZE; i++) {
		if (table[i].letter == letter) {
			take(t, &table[i], optarg);
			return;
		}
	}
	if (letter == ':')
		refuse(t, word, "its value is missing");
	else
		refuse(t, letter == '?' && optopt ? unknown : word,
		       "this is no argument of memcached 1.6 that godwitd knows");
}

static void read_words(struct translation *t, int count, char **words)
{
	struct grammar grammar = { 0 };
	int letter;

	make_grammar(&grammar);
	optind = 0; /* getopt starts anew */
	while ((letter = getopt_long(count, words, grammar.letters, grammar.names, NULL)) != -1)
		take_letter(t, letter, words[optind - 1]);
	if (optind < count)
		refuse(t, "--", "expected arguments of memcached");
}

/* ---- the file ---- */

/* Debian's scripts give its lines to a shell, which takes quotation marks away. */
static char *unquote(char *word)
{
	size_t size = strlen(word);

	if (size < 2 || !strchr("\"'", word[0]) || word[size - 1] != word[0])
		return word;
	word[size - 1] = '\0';
	return word + 1;
}

static void read_line(struct translation *t, char *line)
{
	char *words[LINE_WORDS_MAX + 2] = { line }, *rest, *word;
	int count = 1;

	line[strcspn(line, "#")] = '\0';
	for (word = strtok_r(line, " \t\r\n", &rest); word && count <= LINE_WORDS_MAX;
	     word = strtok_r(NULL, " \t\r\n", &rest))
		words[count++] = unquote(word);
	if (word)
		refuse(t, word, "the line has too many words");
	else if (count > 1 && strcmp(words[1], "logfile") == 0)
		ignore(t, words[1], "godwitd logs to standard error");
	else if (count > 1 && words[1][0] != '-')
		refuse(t, words[1], "expected an argument of memcached, such as -m 64");
	else
		read_words(t, count, words);
}

static void read_lines(struct translation *t, char *text)
{
	for (char *line; (line = strsep(&text, "\n")) && (text || *line);) {
		if (++t->origin.line > LINES_MAX || strlen(line) >= LINE_SIZE) {
			refuse(t, "the line or the file is too long", "is it the right file?");
			return;
		}
		read_line(t, line);
	}
}

static void read_file(struct translation *t, const char *path)
{
	FILE *file = pipe_copy_fopen(path);
	char *text = file ? calloc(1, READ_SIZE + 1) : NULL;
	const size_t size = text ? fread(text, 1, READ_SIZE, file) : 0;
	uint32_t line;
	const char *problem = text_file_check(text, size, &line);

	t->origin = (struct option_origin){ path, problem ? line : 0 };
	if (!text || ferror(file))
		refuse(t, "cannot read the file", strerror(errno));
	else if (problem)
		refuse(t, "cannot read the file", problem);
	else
		read_lines(t, text + text_file_mark_size(text, size));
	free(text);
	if (file)
		fclose(file);
}

/* ---- all ---- */

/* memcached listens on all addresses by default. A node does so only if it knows whom to let in. */
static void choose_address(struct translation *t)
{
	const struct node_address localhost = node_address_localhost(0);
	const char *all = node_address_is_ipv4(&localhost) ? "0.0.0.0" : "*";

	append(t, t->addresses, is_guarded(t) ? all : "localhost", NULL);
	if (!is_guarded(t))
		tell(t, "-l", " is missing",
		     "the node listens on 127.0.0.1; for other hosts add --set "
		     "tcp.allow=NETWORKS");
}

static void put_listen(struct translation *t)
{
	const char *source = options_origin(t->options, "memcached.listen").source;
	char list[LIST_SIZE] = "", *rest = t->addresses;

	if (source && (!t->listen_origin.source || strcmp(source, "--set") == 0))
		return;
	if (t->listen_origin.source)
		t->origin = t->listen_origin;
	if (t->path[0]) {
		put(t, "memcached.listen", t->path);
		return;
	}
	if (!t->has_address)
		choose_address(t);
	for (const char *item; t->addresses[0] && (item = strsep(&rest, ",")) != NULL;) {
		if (item[0] == '[' && strncmp(item, "[::1]", 5) != 0 && !is_guarded(t))
			ignore(t, item, "an address that is not loopback needs tcp.allow");
		else
			append(t, list, item,
			       strchr(item, ':') && item[strlen(item) - 1] != ']' ? NULL : t->port);
	}
	if (list[0])
		put(t, "memcached.listen", list);
	else
		refuse(t, "-l", "expected an address of this host");
}

int memcached_arguments_apply(const struct memcached_arguments *arguments, struct options *options,
			      FILE *errors)
{
	const struct option_origin whole = { arguments->path ? arguments->path : WORDS_SOURCE, 0 };
	struct translation t = { .options = options, .errors = errors, .origin = whole };

	snprintf(t.port, sizeof(t.port), "%u", OPTION_MEMCACHED_PORT);
	/* whatever a file of Godwit's says, which may be the package's */
	put(&t, "storage.mode", "cache");
	if (options->storage_mode == OPTION_MODE_CACHE) {
		put(&t, "storage.eviction", "on");
		put(&t, "storage.snapshot", "none");
	}
	put_default(&t, "tcp.socket_mode", "owner");
	put_default(&t, "storage.memory", "64M");
	put_default(&t, "tcp.connections", "1024");
	put_default(&t, "data.idle", "adaptive");
	options_use_sockets(options);
	if (arguments->path)
		read_file(&t, arguments->path);
	t.origin = (struct option_origin){ WORDS_SOURCE, 0 };
	if (arguments->words)
		read_words(&t, arguments->count, arguments->words);
	t.origin = whole;
	if (t.has_mistake)
		return -EINVAL;
	put_listen(&t);
	return t.has_mistake ? -EINVAL : 0;
}
