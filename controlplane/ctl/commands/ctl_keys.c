/* SPDX-License-Identifier: BSD-3-Clause */
/* Commands that say which items a cluster has. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/ctl/command.h"
#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/bulk/item_line.h"
#include "controlplane/ctl/bulk/item_page.h"
#include "controlplane/ctl/bulk/key_listing.h"
#include "controlplane/util/printable.h"
#include "controlplane/ctl/text/table.h"

/* ---- all keys, one by one ---- */

/* 'now_ms' is by the same clock as the entry's time of expiry. */
typedef void visit_fn(void *context, const struct key_entry *entry, uint64_t now_ms);

/* Visits the keys that the command's arguments select, and counts them in '*count'. */
static enum ctl_exit visit_keys(struct ctl *ctl, int argc, char **argv, visit_fn *visit,
				void *context, size_t *count)
{
	struct key_listing listing;
	enum ctl_exit code = key_listing_open(&listing, ctl, argc, argv, KEY_LISTING_KEYS);

	*count = 0;
	while (key_listing_next(&listing, &code)) {
		const uint64_t now_ms = json_integer_at(listing.page, "now_ms");
		struct item_page page;
		const bool is_open = item_page_open(&page, listing.page);

		for (struct key_entry entry; is_open && item_page_next_key(&page, &entry); ++*count)
			visit(context, &entry, now_ms);
		if (!is_open || !item_page_is_over(&page))
			code = key_listing_fail_to_read(&listing);
		item_page_close(&page);
	}
	key_listing_close(&listing);
	if (code == CTL_OK && *count == 0)
		key_listing_explain_empty(ctl, argc, argv);
	return code;
}

static void print_key_as_json(const struct key_entry *entry, uint64_t now_ms, FILE *out)
{
	item_line_write_bytes("{\"key", entry->key, entry->key_size, out);
	item_line_write_number(",\"size\":", entry->value_size, out);
	if (entry->expires_at_ms == 0)
		fputs_unlocked(",\"ttl_ms\":null", out);
	else
		item_line_write_number(",\"ttl_ms\":", entry->expires_at_ms - now_ms, out);
	putc_unlocked('}', out);
}

/* Returns false, and prints nothing, for an exact key with a line break. A program that reads the
 * lines would take it for two other keys.
 */
static bool print_key(struct ctl *ctl, const struct key_entry *entry, uint64_t now_ms,
		      bool is_exact)
{
	if (ctl->output == CTL_OUTPUT_JSON)
		print_key_as_json(entry, now_ms, ctl->out);
	else if (!is_exact)
		printable_write(entry->key, entry->key_size, "", ctl->out);
	else if (!memchr(entry->key, '\n', entry->key_size))
		fwrite_unlocked(entry->key, 1, entry->key_size, ctl->out);
	else
		return false;
	putc_unlocked('\n', ctl->out);
	return true;
}

/* ---- keys and count ---- */

struct key_printer {
	struct ctl *ctl;
	size_t left_out;
};

static void list_key(void *context, const struct key_entry *entry, uint64_t now_ms)
{
	struct key_printer *printer = context;

	printer->left_out += !print_key(printer->ctl, entry, now_ms, printer->ctl->is_redirected);
}

static enum ctl_exit run_keys(struct ctl *ctl, int argc, char **argv)
{
	struct key_printer printer = { .ctl = ctl };
	size_t count;
	const enum ctl_exit code = visit_keys(ctl, argc, argv, list_key, &printer, &count);

	if (code != CTL_OK && count > 0)
		return command_fail(ctl, CTL_ERROR,
				    "the list is not complete: it ends after %zu keys", count);
	if (printer.left_out > 0)
		return command_fail(ctl, CTL_ERROR,
				    "the list lacks %zu of %zu keys, because they contain a line "
				    "break; -o json lists all",
				    printer.left_out, count);
	return code;
}

static enum ctl_exit run_count(struct ctl *ctl, int argc, char **argv)
{
	struct key_listing listing;
	enum ctl_exit code = key_listing_open(&listing, ctl, argc, argv, KEY_LISTING_COUNT);
	uint64_t count = 0;

	while (key_listing_next(&listing, &code)) {
		if (listing.has_restarted)
			count = 0;
		count += json_integer_at(listing.page, "count");
	}
	key_listing_close(&listing);
	if (code != CTL_OK)
		return code;
	if (count == 0)
		key_listing_explain_empty(ctl, argc, argv);
	fprintf(ctl->out,
		ctl->output == CTL_OUTPUT_JSON ? "{\"count\": %" PRIu64 "}\n" : "%" PRIu64 "\n",
		count);
	return CTL_OK;
}

/* ---- largest ---- */

#define LARGEST_MAX 20u

struct large_key {
	/* Its pointer to the key is not valid, because the page is gone. */
	struct key_entry entry;
	uint64_t listed_ms;
	uint8_t key[UINT8_MAX];
};

struct largest {
	size_t count;
	struct large_key keys[LARGEST_MAX]; /* the largest first */
};

/* A listing repeats the keys of a partition that has changed its owner. */
static bool has_key(const struct largest *largest, const struct key_entry *entry)
{
	for (size_t i = 0; i < largest->count; i++) {
		const struct large_key *kept = &largest->keys[i];

		if (kept->entry.key_size == entry->key_size &&
		    memcmp(kept->key, entry->key, entry->key_size) == 0)
			return true;
	}
	return false;
}

/* Keeps the key if it is among the largest so far. */
static void note_size(void *context, const struct key_entry *entry, uint64_t now_ms)
{
	struct largest *largest = context;
	size_t at = largest->count;

	while (at > 0 && largest->keys[at - 1].entry.value_size < entry->value_size)
		at--;
	if (at == LARGEST_MAX || has_key(largest, entry))
		return;
	largest->count += largest->count < LARGEST_MAX;
	memmove(largest->keys + at + 1, largest->keys + at,
		(largest->count - 1 - at) * sizeof(largest->keys[0]));
	largest->keys[at] = (struct large_key){ .entry = *entry, .listed_ms = now_ms };
	memcpy(largest->keys[at].key, entry->key, entry->key_size);
}

static void print_largest(struct ctl *ctl, const struct largest *largest)
{
	for (size_t i = 0; i < largest->count; i++) {
		struct key_entry entry = largest->keys[i].entry;
		char size[TABLE_NUMBER_SIZE];

		entry.key = largest->keys[i].key;
		table_bytes(size, entry.value_size);
		if (ctl->output == CTL_OUTPUT_TABLE)
			fprintf(ctl->out, "%9s  ", table_word(size));
		print_key(ctl, &entry, largest->keys[i].listed_ms, false);
	}
}

static enum ctl_exit run_largest(struct ctl *ctl, int argc, char **argv)
{
	struct largest largest = { 0 };
	const enum ctl_exit code = visit_keys(ctl, argc, argv, note_size, &largest, &(size_t){});

	if (code == CTL_OK)
		print_largest(ctl, &largest);
	return code;
}

const struct command commands_keys[] = {
	{ "keys", "[PREFIX]", "list the keys of the cluster, or those that begin with PREFIX",
	  KEY_LISTING_DETAILS, run_keys, COMMAND_LOOKS },
	{ "count", "[PREFIX]",
	  "count the items of the cluster, or those whose keys begin with PREFIX", NULL, run_count,
	  COMMAND_LOOKS },
	{ "largest", "[PREFIX]", "list the keys with the 20 largest values",
	  "All keys are looked at, in slices, while the cluster serves.\n", run_largest,
	  COMMAND_LOOKS },
	{ 0 },
};
