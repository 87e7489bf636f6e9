/* SPDX-License-Identifier: BSD-3-Clause */
/* Commands that say which items a cluster has. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/ctl/command.h"
#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/bulk/key_listing.h"
#include "controlplane/util/printable.h"
#include "controlplane/ctl/text/table.h"
#include "controlplane/util/json_bytes.h"

/* ---- keys and count ---- */

/* Returns false, and prints nothing, for an exact key with a line break. A program that reads the
 * lines would take it for two other keys.
 */
static bool print_key(struct ctl *ctl, const json_t *key, bool is_exact)
{
	size_t size = 0;
	char *bytes = json_bytes_get(key, "key", &size);

	if (ctl->output != CTL_OUTPUT_JSON && is_exact && bytes && memchr(bytes, '\n', size)) {
		free(bytes);
		return false;
	}
	if (ctl->output == CTL_OUTPUT_JSON)
		json_dumpf(key, ctl->out, JSON_COMPACT);
	else if (bytes && is_exact)
		fwrite(bytes, 1, size, ctl->out);
	else if (bytes)
		printable_write(bytes, size, "", ctl->out);
	fputc('\n', ctl->out);
	free(bytes);
	return true;
}

static enum ctl_exit run_keys(struct ctl *ctl, int argc, char **argv)
{
	struct key_listing listing;
	enum ctl_exit code = key_listing_open(&listing, ctl, argc, argv, KEY_LISTING_KEYS);
	const json_t *key;
	size_t i, count = 0, left_out = 0;

	while (key_listing_next(&listing, &code)) {
		count += json_array_size(json_object_get(listing.page, "keys"));
		json_array_foreach(json_object_get(listing.page, "keys"), i, key)
		{
			left_out += !print_key(ctl, key, ctl->is_redirected);
		}
	}
	key_listing_close(&listing);
	if (code == CTL_OK && left_out > 0)
		return command_fail(ctl, CTL_ERROR,
				    "the list lacks %zu of %zu keys, because they contain a line "
				    "break; -o json lists all",
				    left_out, count);
	if (code == CTL_OK && count == 0)
		key_listing_explain_empty(ctl, argc, argv);
	return code;
}

static enum ctl_exit run_count(struct ctl *ctl, int argc, char **argv)
{
	struct key_listing listing;
	enum ctl_exit code = key_listing_open(&listing, ctl, argc, argv, KEY_LISTING_COUNT);
	uint64_t count = 0;

	while (key_listing_next(&listing, &code))
		count += json_integer_at(listing.page, "count");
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

		table_bytes(size, json_number_at(largest->keys[i], "size"));
		if (ctl->output == CTL_OUTPUT_TABLE)
			fprintf(ctl->out, "%9s  ", table_word(size));
		print_key(ctl, largest->keys[i], false);
	}
}

static enum ctl_exit run_largest(struct ctl *ctl, int argc, char **argv)
{
	struct largest largest = { 0 };
	struct key_listing listing;
	enum ctl_exit code = key_listing_open(&listing, ctl, argc, argv, KEY_LISTING_KEYS);
	json_t *key;
	size_t i;

	while (key_listing_next(&listing, &code)) {
		json_array_foreach(json_object_get(listing.page, "keys"), i, key)
			note_size(&largest, key);
	}
	key_listing_close(&listing);
	if (code == CTL_OK && largest.count == 0)
		key_listing_explain_empty(ctl, argc, argv);
	if (code == CTL_OK)
		print_largest(ctl, &largest);
	for (i = 0; i < largest.count; i++)
		json_decref(largest.keys[i]);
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
