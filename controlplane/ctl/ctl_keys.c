/* SPDX-License-Identifier: BSD-3-Clause */
/* Commands on all items of a cluster: which there are, and their way out and in as lines of JSON. Keys come from the admin address,
 * values from the data port.
 */
#include <errno.h>
#include <event2/http.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/command.h"
#include "controlplane/ctl/data_client.h"
#include "controlplane/ctl/json_path.h"
#include "controlplane/ctl/printable.h"
#include "controlplane/ctl/table.h"
#include "controlplane/util/json_bytes.h"
#include "dataplane/wire/wire_transfer.h"

#define PATH_SIZE 1024u
/* Operations that share their datagrams. */
#define BATCH_MAX 256u
#define PROGRESS_EVERY 65536u
#define COMPLAINTS_MAX 10u
/* The largest value in base64, with each character escaped as \uXXXX, and room for the other fields. */
#define LINE_SIZE_MAX (8 * (size_t)WIRE_TRANSFER_SIZE_MAX + (1u << 20))

/* ---- pages of keys ---- */

struct listing {
	struct ctl *ctl;
	char *prefix; /* as it is in an address */
	const char *mode;
	char path[PATH_SIZE]; /* of the next page; "" = there is none */
	json_t *page;
};

static void set_path(struct listing *listing, const char *after)
{
	int size = snprintf(listing->path, PATH_SIZE, "/v1/keys?prefix=%s%s%s%s", listing->prefix,
			    listing->mode, after ? "&after=" : "", after ? after : "");

	if (size >= (int)PATH_SIZE)
		listing->path[0] = '\0';
}

/* Whether one of 'nodes' is in the client's map. */
static bool share_a_node(const struct godwit *client, const json_t *nodes)
{
	struct godwit_node known;

	for (uint32_t index = 0; godwit_node(client, index, &known) == GODWIT_OK; index++) {
		for (size_t i = 0; i < json_array_size(nodes); i++) {
			const char *address = json_text_at(json_array_get(nodes, i), "data");

			if (strcmp(address, known.address) == 0)
				return true;
		}
	}
	return false;
}

/* Keys come from the admin address. Unless the user has given it, it may be of another cluster than the data port. */
static enum ctl_exit check_addresses(struct ctl *ctl)
{
	struct godwit *client;
	json_t *reply = NULL;
	enum ctl_exit code;

	if (ctl->admin_origin == CTL_BY_OPTION)
		return CTL_OK;
	code = data_client_open(ctl, false, &client);
	if (code != CTL_OK)
		return code;
	code = admin_get(ctl, "/v1/nodes", &reply);
	if (code == CTL_OK && !share_a_node(client, json_object_get(reply, "nodes")))
		code = command_fail(ctl, CTL_USAGE,
				    "the data port %s and the admin address %s are not of the same "
				    "cluster: give both --server and --admin",
				    ctl->server, ctl->admin);
	json_decref(reply);
	godwit_close(client);
	return code;
}

/* From the arguments: a prefix or nothing. */
static enum ctl_exit open_listing(struct listing *listing, struct ctl *ctl, int argc, char **argv,
				  const char *mode)
{
	*listing = (struct listing){ .ctl = ctl, .mode = mode };
	if (argc > 2)
		return command_usage(ctl, argv[0], "unexpected argument '%s'", argv[2]);
	if (argc == 2 && strlen(argv[1]) > GODWIT_KEY_SIZE_MAX)
		return command_usage(ctl, argv[0], "a key has at most %d bytes",
				     GODWIT_KEY_SIZE_MAX);
	listing->prefix = evhttp_uriencode(argc == 2 ? argv[1] : "", -1, 0);
	if (!listing->prefix)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	set_path(listing, NULL);
	return ctl->server_origin == CTL_BY_OPTION ? check_addresses(ctl) : CTL_OK;
}

static void close_listing(struct listing *listing)
{
	json_decref(listing->page);
	free(listing->prefix);
}

/* Gets the next page; false at the end, or after a failure, which 'code' tells. */
static bool next_page(struct listing *listing, enum ctl_exit *code)
{
	struct ctl *ctl = listing->ctl;
	const char *next;

	json_decref(listing->page);
	listing->page = NULL;
	if (*code != CTL_OK || !listing->path[0])
		return false;
	*code = admin_get(ctl, listing->path, &listing->page);
	if (*code != CTL_OK)
		return false;
	next = json_string_value(json_object_get(listing->page, "next"));
	if (next)
		set_path(listing, next);
	else
		listing->path[0] = '\0';
	if (json_object_get(listing->page, "retry_after_ms"))
		ctl->pause(ctl, (uint32_t)json_integer_at(listing->page, "retry_after_ms"));
	return true;
}

/* ---- keys and count ---- */

static void print_key(struct ctl *ctl, const json_t *key)
{
	size_t size = 0;
	char *bytes = json_bytes_get(key, "key", &size);

	if (ctl->output == CTL_OUTPUT_JSON)
		json_dumpf(key, ctl->out, JSON_COMPACT);
	else if (bytes && ctl->is_redirected)
		fwrite(bytes, 1, size, ctl->out);
	else if (bytes)
		printable_write(bytes, size, "", ctl->out);
	fputc('\n', ctl->out);
	free(bytes);
}

static enum ctl_exit run_keys(struct ctl *ctl, int argc, char **argv)
{
	struct listing listing;
	enum ctl_exit code = open_listing(&listing, ctl, argc, argv, "");
	const json_t *key;
	size_t i;

	while (next_page(&listing, &code)) {
		json_array_foreach(json_object_get(listing.page, "keys"), i, key)
			print_key(ctl, key);
	}
	close_listing(&listing);
	return code;
}

static enum ctl_exit run_count(struct ctl *ctl, int argc, char **argv)
{
	struct listing listing;
	enum ctl_exit code = open_listing(&listing, ctl, argc, argv, "&count=1");
	uint64_t count = 0;

	while (next_page(&listing, &code))
		count += json_integer_at(listing.page, "count");
	close_listing(&listing);
	if (code != CTL_OK)
		return code;
	fprintf(ctl->out,
		ctl->output == CTL_OUTPUT_JSON ? "{\"count\": %" PRIu64 "}\n" : "%" PRIu64 "\n",
		count);
	return CTL_OK;
}

/* ---- largest ---- */

#define LARGEST_MAX 20u

struct largest {
	size_t count;
	json_t *keys[LARGEST_MAX]; /* the largest first */
};

/* Keeps the key if it is among the largest so far. */
static void note_size(struct largest *largest, json_t *key)
{
	uint64_t size = json_integer_at(key, "size");
	size_t at = largest->count;

	while (at > 0 && json_integer_at(largest->keys[at - 1], "size") < size)
		at--;
	if (at == LARGEST_MAX)
		return;
	if (largest->count == LARGEST_MAX)
		json_decref(largest->keys[--largest->count]);
	memmove(largest->keys + at + 1, largest->keys + at,
		(largest->count - at) * sizeof(json_t *));
	largest->keys[at] = json_incref(key);
	largest->count++;
}

static void print_largest(struct ctl *ctl, const struct largest *largest)
{
	for (size_t i = 0; i < largest->count; i++) {
		char size[TABLE_NUMBER_SIZE];

		if (ctl->output == CTL_OUTPUT_TABLE)
			fprintf(ctl->out, "%10s  ",
				table_bytes(size, json_number_at(largest->keys[i], "size")));
		print_key(ctl, largest->keys[i]);
	}
}

static enum ctl_exit run_largest(struct ctl *ctl, int argc, char **argv)
{
	struct largest largest = { 0 };
	struct listing listing;
	enum ctl_exit code = open_listing(&listing, ctl, argc, argv, "");
	json_t *key;
	size_t i;

	while (next_page(&listing, &code)) {
		json_array_foreach(json_object_get(listing.page, "keys"), i, key)
			note_size(&largest, key);
	}
	close_listing(&listing);
	if (code == CTL_OK)
		print_largest(ctl, &largest);
	for (i = 0; i < largest.count; i++)
		json_decref(largest.keys[i]);
	return code;
}

/* ---- batches of operations on items ---- */

struct transfer {
	struct ctl *ctl;
	struct godwit *client;
	struct godwit_operation operations[BATCH_MAX];
	struct godwit_result results[BATCH_MAX];
	json_t *items[BATCH_MAX]; /* of the operations */
	size_t count;
	enum godwit_opcode get; /* without client flags where the cluster does not know them */
	uint64_t done;
	uint64_t failed;
};

static struct transfer *open_transfer(struct ctl *ctl, enum ctl_exit *code)
{
	struct transfer *transfer = calloc(1, sizeof(*transfer));

	if (!transfer) {
		*code = command_fail(ctl, CTL_ERROR, "out of memory");
		return NULL;
	}
	transfer->ctl = ctl;
	transfer->get = GODWIT_OP_GET_FLAGS;
	*code = data_client_open_cluster(ctl, &transfer->client);
	if (*code == CTL_OK)
		return transfer;
	free(transfer);
	return NULL;
}

static void forget_operations(struct transfer *transfer)
{
	for (size_t i = 0; i < transfer->count; i++) {
		free((void *)(uintptr_t)transfer->operations[i].key);
		free((void *)(uintptr_t)transfer->operations[i].value);
		json_decref(transfer->items[i]);
	}
	transfer->count = 0;
}

static void close_transfer(struct transfer *transfer)
{
	if (!transfer)
		return;
	forget_operations(transfer);
	godwit_close(transfer->client);
	free(transfer);
}

static void note_failure(struct transfer *transfer, const struct godwit_operation *operation,
			 enum godwit_status status)
{
	if (transfer->failed++ >= COMPLAINTS_MAX)
		return;
	fputs("godwitctl: ", transfer->ctl->err);
	printable_write(operation->key, operation->key_size, "", transfer->ctl->err);
	fprintf(transfer->ctl->err, ": %s\n", godwit_status_text(status));
}

static void show_progress(struct transfer *transfer, const char *what)
{
	if (transfer->done % PROGRESS_EVERY < BATCH_MAX && isatty(fileno(transfer->ctl->err)))
		fprintf(transfer->ctl->err, "\r%" PRIu64 " items %s", transfer->done, what);
}

static enum ctl_exit end_transfer(const struct transfer *transfer, const char *what)
{
	struct ctl *ctl = transfer->ctl;

	fprintf(ctl->err, "%s%" PRIu64 " items %s", isatty(fileno(ctl->err)) ? "\r" : "",
		transfer->done, what);
	fprintf(ctl->err, transfer->failed ? ", %" PRIu64 " not\n" : "\n", transfer->failed);
	return transfer->failed ? CTL_ERROR : CTL_OK;
}

/* ---- export ---- */

/* An item that is gone by now is none; one with a value has its line. */
static void print_item(struct transfer *transfer, size_t i)
{
	const struct godwit_result *result = &transfer->results[i];
	json_t *item = transfer->items[i];

	if (result->status == GODWIT_NOT_FOUND)
		return;
	if (result->status != GODWIT_OK) {
		note_failure(transfer, &transfer->operations[i], result->status);
		return;
	}
	json_object_del(item, "size");
	if (json_is_null(json_object_get(item, "ttl_ms")))
		json_object_del(item, "ttl_ms");
	if (result->number != 0)
		json_object_set_new(item, "flags", json_integer(result->number));
	json_bytes_set(item, "value", result->value ? result->value : "", result->value_size);
	json_dumpf(item, transfer->ctl->out, JSON_COMPACT);
	fputc('\n', transfer->ctl->out);
	transfer->done++;
}

static void get_batch(struct transfer *transfer)
{
	for (size_t i = 0; i < transfer->count; i++)
		transfer->operations[i].opcode = transfer->get;
	godwit_execute(transfer->client, transfer->operations, transfer->count, transfer->results);
}

static void export_batch(struct transfer *transfer)
{
	get_batch(transfer);
	if (transfer->count > 0 && transfer->results[0].status == GODWIT_UNSUPPORTED) {
		transfer->get = GODWIT_OP_GET;
		get_batch(transfer);
	}
	for (size_t i = 0; i < transfer->count; i++)
		print_item(transfer, i);
	forget_operations(transfer);
	show_progress(transfer, "exported");
}

static void export_page(struct transfer *transfer, const json_t *page)
{
	json_t *key;
	size_t i;

	json_array_foreach(json_object_get(page, "keys"), i, key)
	{
		struct godwit_operation *get = &transfer->operations[transfer->count];

		*get = (struct godwit_operation){ 0 };
		get->key = json_bytes_get(key, "key", &get->key_size);
		if (!get->key)
			continue;
		transfer->items[transfer->count++] = json_incref(key);
		if (transfer->count == BATCH_MAX)
			export_batch(transfer);
	}
	export_batch(transfer);
}

static enum ctl_exit run_export(struct ctl *ctl, int argc, char **argv)
{
	struct listing listing;
	enum ctl_exit code = open_listing(&listing, ctl, argc, argv, "");
	struct transfer *transfer = code == CTL_OK ? open_transfer(ctl, &code) : NULL;

	/* Values come from the data port, so this is needed also without --server. */
	if (code == CTL_OK && ctl->server_origin != CTL_BY_OPTION)
		code = check_addresses(ctl);
	while (next_page(&listing, &code))
		export_page(transfer, listing.page);
	if (code == CTL_OK)
		code = end_transfer(transfer, "exported");
	if (code == CTL_OK && (fflush(ctl->out) != 0 || ferror(ctl->out)))
		code = command_fail(ctl, CTL_ERROR, "cannot write the output: %s", strerror(errno));
	close_transfer(transfer);
	close_listing(&listing);
	return code;
}

/* ---- import ---- */

static void import_batch(struct transfer *transfer)
{
	godwit_execute(transfer->client, transfer->operations, transfer->count, transfer->results);
	for (size_t i = 0; i < transfer->count; i++) {
		if (transfer->results[i].status == GODWIT_OK)
			transfer->done++;
		else
			note_failure(transfer, &transfer->operations[i],
				     transfer->results[i].status);
	}
	forget_operations(transfer);
	show_progress(transfer, "imported");
}

/* False: the line is not an item. */
static bool read_item(const char *line, size_t size, struct godwit_operation *set)
{
	json_t *item = json_loadb(line, size, JSON_REJECT_DUPLICATES, NULL);
	json_int_t ttl_ms = json_integer_value(json_object_get(item, "ttl_ms"));
	json_int_t flags = json_integer_value(json_object_get(item, "flags"));

	*set = (struct godwit_operation){ .opcode = flags ? GODWIT_OP_SET_FLAGS : GODWIT_OP_SET,
					  .delta = flags };
	set->key = json_bytes_get(item, "key", &set->key_size);
	set->value = json_bytes_get(item, "value", &set->value_size);
	set->ttl_ms = ttl_ms < UINT32_MAX ? (uint32_t)ttl_ms : UINT32_MAX;
	json_decref(item);
	if (set->key && set->value && ttl_ms >= 0 && flags >= 0 && flags <= UINT32_MAX)
		return true;
	free((void *)(uintptr_t)set->key);
	free((void *)(uintptr_t)set->value);
	return false;
}

/* As getline() of standard input, with a limit. Returns the line's size, 0 at the end, or -errno. */
static ssize_t read_line(char **line, size_t *room)
{
	size_t size = 0;
	int c = 0;

	while (c != '\n' && (c = getchar_unlocked()) != EOF) {
		if (size == LINE_SIZE_MAX)
			return -EMSGSIZE;
		if (size + 1 >= *room) {
			char *larger = realloc(*line, 2 * *room + BUFSIZ);

			if (!larger)
				return -ENOMEM;
			*line = larger;
			*room = 2 * *room + BUFSIZ;
		}
		(*line)[size++] = (char)c;
		(*line)[size] = '\0';
	}
	return ferror(stdin) ? -errno : (ssize_t)size;
}

static enum ctl_exit import_lines(struct transfer *transfer)
{
	struct ctl *ctl = transfer->ctl;
	enum ctl_exit code = CTL_OK;
	uint64_t number = 0;
	char *line = NULL;
	size_t room = 0;
	ssize_t size = 0;

	while (code == CTL_OK && (size = read_line(&line, &room)) > 0) {
		number++;
		if (strspn(line, " \t\r\n") == (size_t)size)
			continue;
		if (read_item(line, (size_t)size, &transfer->operations[transfer->count]))
			transfer->count++;
		else
			code = command_fail(ctl, CTL_ERROR,
					    "line %" PRIu64 " is not an item: expected {\"key\": "
					    "..., \"value\": ...}, as godwitctl export prints it",
					    number);
		if (transfer->count == BATCH_MAX)
			import_batch(transfer);
	}
	if (size == -EMSGSIZE)
		code = command_fail(ctl, CTL_ERROR,
				    "line %" PRIu64 " is longer than %zu MiB: expected one item in "
				    "each line, as godwitctl export prints it",
				    number + 1, LINE_SIZE_MAX >> 20);
	else if (size < 0)
		code = command_fail(ctl, CTL_ERROR, "cannot read standard input: %s",
				    strerror((int)-size));
	free(line);
	import_batch(transfer);
	return code;
}

static enum ctl_exit run_import(struct ctl *ctl, int argc, char **argv)
{
	struct transfer *transfer;
	enum ctl_exit code = CTL_OK;

	if (argc > 1)
		return command_usage(ctl, "import",
				     "unexpected argument '%s': items come from standard input",
				     argv[1]);
	transfer = open_transfer(ctl, &code);
	if (!transfer)
		return code;
	code = import_lines(transfer);
	if (end_transfer(transfer, "imported") != CTL_OK)
		code = CTL_ERROR;
	close_transfer(transfer);
	return code;
}

#define LISTING_DETAILS                                                                            \
	"The list is made while the cluster serves. Keys that are written or deleted meanwhile "   \
	"may "                                                                                     \
	"be in it or not.\nA key may come twice if its partition moves to another node "           \
	"meanwhile.\n"

const struct command commands_keys[] = {
	{ "keys", "[PREFIX]", "list the keys of the cluster, or those that begin with PREFIX",
	  LISTING_DETAILS, run_keys, COMMAND_LOOKS },
	{ "count", "[PREFIX]",
	  "count the items of the cluster, or those whose keys begin with PREFIX", NULL, run_count,
	  COMMAND_LOOKS },
	{ "largest", "[PREFIX]", "list the keys with the 20 largest values",
	  "All keys are looked at, in slices, while the cluster serves.\n", run_largest,
	  COMMAND_LOOKS },
	{ "export", "[PREFIX]", "print items with their values, a line of JSON each",
	  "godwitctl export >items.json; godwitctl import <items.json\n\n" LISTING_DETAILS,
	  run_export, COMMAND_LOOKS },
	{ "import", "", "store the items that export has printed, from standard input", NULL,
	  run_import, COMMAND_CHANGES },
	{ 0 },
};
