/* SPDX-License-Identifier: BSD-3-Clause */
/* A copy notes the cluster's keys first, and then stores what the sources offer. A key that the
 * cluster had and no source has given is surplus: the source may have deleted it since an earlier
 * copy. Such keys are named after all sources were read to their end. A list can miss keys, so one
 * is deleted only if each source has also been asked for it by name.
 */
#include "controlplane/ctl/source/source_copy.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/bulk/cluster_link.h"
#include "controlplane/ctl/bulk/item_page.h"
#include "controlplane/ctl/bulk/item_writer.h"
#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/bulk/key_listing.h"
#include "controlplane/ctl/source/copy_report.h"
#include "controlplane/ctl/source/key_set.h"
#include "controlplane/util/printable.h"
#include "dataplane/resp/resp_key.h"

/* A check without a cluster assumes the default of storage.value_size_max. */
#define VALUE_SIZE_DEFAULT (1u << 20)
#define SURPLUS_NAMES_MAX 100u
/* Items are assumed to take at most so many times the memory that they take in the source. */
#define GROWTH_MAX 3u

struct copy {
	struct ctl *ctl;
	const struct copy_order *order;
	/* Its transfer is NULL in a check without a cluster. */
	struct cluster_link link;
	struct write_job writes;
	/* This is NULL while the room in an empty cluster is measured. */
	struct item_writer *writer;
	struct room_check room;
	/* The sources are read only to measure the room. The copy that follows reports on the keys. */
	bool is_measuring;
	struct key_set keys;
	/* The sources have so many keys together. */
	uint64_t key_count;
	/* These are the surplus keys of each database, in the form of struct source_keys, or NULL. */
	struct evbuffer *surplus[DATABASE_COUNT];
	/* The cluster had so many keys at the beginning. */
	uint64_t present_count;
	struct copy_report report;
};

static void name_key(const struct copy *copy, const struct source_item *found, const char *what,
		     const char *why)
{
	FILE *err = copy->ctl->err;
	char *key = NULL;
	size_t size;
	FILE *text = open_memstream(&key, &size);

	if (text) {
		printable_write(found->item.key, found->item.key_size, "", text);
		if (found->database > 0)
			fprintf(text, " (database %" PRIu32 ")", found->database);
		fclose(text);
	}
	progress_clear(&copy->writes.progress);
	fprintf(err, "godwitctl: %s: %s%s\n", key ?: "a key", what, why);
	free(key);
}

/* ---- the keys of the sources ---- */

static uint16_t number_of(const struct copy *copy, const struct source *source)
{
	return (uint16_t)(source - copy->order->sources + 1);
}

/* Gives 'item' the key under which Godwit's port of the same protocol finds it. Returns its note. */
static struct key_note *find_note(const struct source *source, uint32_t database,
				  struct item_line *item, uint8_t room[WIRE_KEY_SIZE_MAX])
{
	struct resp_word key = { item->key, (uint32_t)item->key_size };
	struct copy *copy = source->context;

	if (database >= DATABASE_COUNT)
		return key_set_note(&copy->keys, database, key.at, key.size);
	if (!source->access.url.is_memcached)
		key = resp_key_stored((uint8_t)database, key, room);
	item->key = key.at;
	item->key_size = key.size;
	return key_set_note(&copy->keys, 0, key.at, key.size);
}

static bool has_wanted_prefix(const struct copy *copy, const struct item_line *item)
{
	for (uint32_t i = 0; i < copy->order->prefix_count; i++) {
		const char *prefix = copy->order->prefixes[i];

		if (item->key_size >= strlen(prefix) &&
		    memcmp(item->key, prefix, strlen(prefix)) == 0)
			return true;
	}
	return copy->order->prefix_count == 0;
}

static bool is_new(struct source *source, const struct source_item *found)
{
	struct item_line item = found->item;
	uint8_t room[WIRE_KEY_SIZE_MAX];
	const struct key_note *note;

	if (!has_wanted_prefix(source->context, &item))
		return false;
	note = find_note(source, found->database, &item, room);
	return !note || note->source != number_of(source->context, source);
}

static void note_change(struct copy *copy, const struct source_item *found, const char *change)
{
	source_count(copy->report.changes, change, 1);
	name_key(copy, found, "changed: ", change);
}

static void note_changes(struct copy *copy, const struct source_item *found,
			 const struct item_line *item)
{
	const struct resp_word stored = { item->key, (uint32_t)item->key_size };

	if (item->key != found->item.key && resp_key_listed(stored).size < found->item.key_size)
		note_change(copy, found,
			    "the long name works as before, but SCAN shows it shortened");
	if (item->expires_at_ms > copy->room.now_ms + GODWIT_TTL_MS_MAX)
		note_change(copy, found, "the TTL is cut to 136 years");
}

static enum ctl_exit take_item(struct source *source, const struct source_item *found)
{
	const char *obstacle = found->obstacle;
	struct copy *copy = source->context;
	struct item_line item = found->item;
	uint8_t room[WIRE_KEY_SIZE_MAX];
	struct key_note *note = find_note(source, found->database, &item, room);

	if (!note)
		return command_fail(copy->ctl, CTL_ERROR,
				    "this host has no memory to note more keys");
	if (note->source == number_of(copy, source))
		return CTL_OK;
	note->source = number_of(copy, source);
	if (note->is_copied)
		obstacle = "an earlier --from has the same key";
	if (found->database >= DATABASE_COUNT)
		obstacle = "Godwit has only the databases 0 to 15";
	if (obstacle && copy->is_measuring)
		return CTL_OK;
	if (obstacle) {
		copy->report.left_out++;
		source_count(copy->report.obstacles, obstacle, 1);
		name_key(copy, found, "left out: ", obstacle);
		return CTL_OK;
	}
	note->is_copied = true;
	if (!copy->is_measuring) {
		copy->report.copied++;
		copy->report.replaced += note->was_in_cluster;
		note_changes(copy, found, &item);
	}
	if (copy->writer)
		return item_writer_add(copy->writer, &item, 0, 0);
	room_check_add(&copy->room, &item, 1);
	progress_add(&copy->writes.progress, 1, item.value_size);
	return CTL_OK;
}

static void offer(struct source *source, const struct source_item *found)
{
	source->is_stopped |= take_item(source, found) != CTL_OK;
}

static const struct source_reader *reader_of(const struct source *source)
{
	return source->access.url.is_memcached ? &source_of_memcached : &source_of_redis;
}

static enum ctl_exit fail_to_read(const struct copy *copy, const struct source *source,
				  enum ctl_exit code)
{
	if (source->is_stopped)
		return CTL_ERROR;
	if (command_is_interrupted())
		return command_fail(copy->ctl, CTL_ERROR, "interrupted by a signal");
	return command_fail(copy->ctl, code, "cannot read the source %s", source->access.problem);
}

/* Makes sure that all sources answer, before anything is written. */
static enum ctl_exit survey_sources(struct copy *copy)
{
	for (uint32_t i = 0; i < copy->order->source_count; i++) {
		struct source *source = &copy->order->sources[i];

		source->other_databases = copy->report.other_databases;
		source->commands = copy->order->is_check ? copy->report.commands : NULL;
		if (!reader_of(source)->survey(source))
			return fail_to_read(copy, source, CTL_UNREACHABLE);
		copy->key_count += source->key_count;
		copy->report.may_have_sentinel |= source->may_have_sentinel;
	}
	return CTL_OK;
}

static enum ctl_exit read_sources(struct copy *copy, const char *verb)
{
	struct godwit_info info = { .value_size_max = VALUE_SIZE_DEFAULT };

	progress_init_logged(&copy->writes.progress, copy->ctl, verb,
			     copy->order->prefix_count > 0 ? 0 : copy->key_count);
	if (copy->link.transfer)
		godwit_info(copy->link.transfer->client, &info);
	for (uint32_t i = 0; i < copy->order->source_count; i++) {
		struct source *source = &copy->order->sources[i];

		source->value_size_max = info.value_size_max;
		source->context = copy;
		source->is_new = is_new;
		source->offer = offer;
		if (!reader_of(source)->read(source))
			return fail_to_read(copy, source, CTL_ERROR);
	}
	return copy->writer ? item_writer_flush(copy->writer) : CTL_OK;
}

/* ---- the keys of the cluster ---- */

/* Returns the key as a client of Redis' port sees it. */
static struct source_item unpack_key(const struct key_entry *entry)
{
	const struct resp_word key =
		resp_key_listed((struct resp_word){ entry->key, entry->key_size });

	return (struct source_item){ .database = key.at != entry->key ? entry->key[1] : 0,
				     .item = { .key = key.at, .key_size = key.size } };
}

static bool covers_database(const struct source *source, uint32_t database)
{
	const int32_t wanted = source->access.url.is_memcached ? 0 : source->access.url.database;

	return wanted == SOURCE_ALL_DATABASES || wanted == (int32_t)database;
}

/* A key that a source has offered is not surplus, even if it was left out. */
static bool is_surplus(const struct copy *copy, const struct source_item *found,
		       const struct key_note *note)
{
	if (!note->was_in_cluster || note->source != 0 || found->database >= DATABASE_COUNT)
		return false;
	for (uint32_t i = 0; i < copy->order->source_count; i++) {
		if (covers_database(&copy->order->sources[i], found->database))
			return has_wanted_prefix(copy, &found->item);
	}
	return false;
}

typedef enum ctl_exit visit_fn(struct copy *copy, const struct key_entry *entry,
			       struct key_note *note);

static enum ctl_exit note_present(struct copy *copy, const struct key_entry *entry,
				  struct key_note *note)
{
	(void)entry;
	copy->present_count += !note->was_in_cluster;
	note->was_in_cluster = true;
	return CTL_OK;
}

static enum ctl_exit collect_surplus(struct copy *copy, const struct key_entry *entry,
				     struct key_note *note)
{
	const struct source_item found = unpack_key(entry);
	const uint8_t size = (uint8_t)found.item.key_size;
	struct evbuffer *list;

	if (!is_surplus(copy, &found, note))
		return CTL_OK;
	list = copy->surplus[found.database] = copy->surplus[found.database] ?: evbuffer_new();
	if (!list || evbuffer_add(list, &size, 1) != 0 ||
	    evbuffer_add(list, found.item.key, size) != 0)
		return command_fail(copy->ctl, CTL_ERROR, "out of memory");
	return CTL_OK;
}

static enum ctl_exit settle_surplus(struct copy *copy, const struct key_entry *entry,
				    struct key_note *note)
{
	const struct item_line expired = { .key = entry->key,
					   .key_size = entry->key_size,
					   .value = entry->key,
					   .expires_at_ms = 1 };
	const struct source_item found = unpack_key(entry);
	const bool deletes = copy->report.deletes && !copy->report.is_check;

	if (!is_surplus(copy, &found, note))
		return CTL_OK;
	/* A list may repeat the key. */
	note->was_in_cluster = false;
	if (copy->report.surplus++ < SURPLUS_NAMES_MAX)
		name_key(copy, &found, deletes ? "deleting it: " : "",
			 "only the cluster has this item");
	return deletes ? item_writer_add(copy->writer, &expired, 0, 0) : CTL_OK;
}

static enum ctl_exit visit_page(struct copy *copy, const json_t *json, visit_fn *visit)
{
	struct item_page page;
	bool is_good = item_page_open(&page, json);
	enum ctl_exit code = CTL_OK;
	struct key_entry entry;

	while (is_good && code == CTL_OK && item_page_next_key(&page, &entry)) {
		struct key_note *note = key_set_note(&copy->keys, 0, entry.key, entry.key_size);

		is_good = note;
		code = note ? visit(copy, &entry, note) : CTL_OK;
	}
	if (code == CTL_OK && !(is_good && item_page_is_over(&page)))
		code = command_fail(copy->ctl, CTL_ERROR,
				    "the cluster's list of keys makes no sense, or this host has "
				    "no memory for it");
	item_page_close(&page);
	return code;
}

static enum ctl_exit visit_cluster(struct copy *copy, visit_fn *visit)
{
	struct owner_pages owners = { .retry = &copy->link.watch.retry };
	struct key_listing listing;
	enum ctl_exit code = key_listing_open_all(&listing, &owners, KEY_LISTING_KEYS);

	while (key_listing_next(&listing, &code))
		code = command_is_interrupted()
			       ? command_fail(copy->ctl, CTL_ERROR, "interrupted by a signal")
			       : visit_page(copy, listing.page, visit);
	key_listing_close(&listing);
	owner_pages_fini(&owners);
	return code;
}

/* A key that some source has after all is copied, and so is no longer surplus. */
static enum ctl_exit ask_for_surplus(struct copy *copy, uint32_t database)
{
	struct source_keys keys = { .database = database };

	if (copy->report.copied == 0)
		return command_fail(copy->ctl, CTL_ERROR,
				    "nothing was deleted, because the source has given no item: "
				    "check the URL and any --prefix");
	if (!source_keys_view(&keys, copy->surplus[database]))
		return command_fail(copy->ctl, CTL_ERROR, "out of memory");
	for (uint32_t i = 0; i < copy->order->source_count; i++) {
		struct source *source = &copy->order->sources[i];

		if (covers_database(source, database) &&
		    !reader_of(source)->read_keys(source, keys))
			return fail_to_read(copy, source, CTL_ERROR);
	}
	return item_writer_flush(copy->writer);
}

static enum ctl_exit confirm_surplus(struct copy *copy)
{
	enum ctl_exit code = CTL_OK;

	if (copy->present_count != copy->report.replaced)
		code = visit_cluster(copy, collect_surplus);
	for (uint32_t database = 0; database < DATABASE_COUNT; database++) {
		if (!copy->surplus[database])
			continue;
		if (code == CTL_OK)
			code = ask_for_surplus(copy, database);
		evbuffer_free(copy->surplus[database]);
	}
	return code;
}

static enum ctl_exit find_surplus(struct copy *copy)
{
	enum ctl_exit code;

	if (copy->present_count == copy->report.replaced)
		return CTL_OK;
	progress_init_logged(&copy->writes.progress, copy->ctl, "deleted", 0);
	code = visit_cluster(copy, settle_surplus);
	return code == CTL_OK && copy->writer ? item_writer_flush(copy->writer) : code;
}

/* ---- the room ---- */

/* Reads all sources, and adds up by how much their items would let the cluster grow. */
static enum ctl_exit measure_room(struct copy *copy)
{
	enum ctl_exit code;

	room_check_init(&copy->room, copy->link.watch.cluster);
	copy->writes.room = &copy->room;
	if (copy->present_count > 0) {
		copy->writer = item_writer_create(copy->link.transfer, &copy->writes);
		if (!copy->writer)
			return command_fail(copy->ctl, CTL_ERROR, "out of memory");
	}
	code = read_sources(copy, "checked");
	item_writer_destroy(copy->writer);
	progress_clear(&copy->writes.progress);
	copy->writer = NULL;
	copy->writes.room = NULL;
	return code;
}

/* Judges by the sources' statistics. Hash tags can send all items to one node, so each node has to
 * have room for them all.
 */
static enum room_verdict estimate_room(struct copy *copy, uint64_t copies)
{
	const size_t nodes = json_array_size(json_value_at(copy->link.watch.nodes, "nodes"));
	const double factor = MAX(1, (double)nodes / (double)MAX(copies, 1));
	double bytes = 0;

	for (uint32_t i = 0; i < copy->order->source_count; i++) {
		const struct source *source = &copy->order->sources[i];

		if (source->used_bytes == 0 && source->key_count > 0)
			return ROOM_LACKS;
		bytes += (double)source->used_bytes * GROWTH_MAX;
	}
	room_check_spread(&copy->room, bytes * factor, (double)copy->key_count * factor);
	return room_check_glance(&copy->room, &copy->link.watch.retry);
}

/* A full store would refuse its clients' new keys too, so nothing is written unless all fits. */
static enum ctl_exit ensure_room(struct copy *copy)
{
	const uint64_t copies = json_integer_at(copy->link.watch.cluster, "cluster.copies");
	enum room_verdict verdict;

	room_check_await_announcements(&copy->link.watch);
	verdict = estimate_room(copy, copies);
	if (verdict == ROOM_LACKS) {
		copy->is_measuring = true;
		if (measure_room(copy) != CTL_OK)
			return CTL_ERROR;
		copy->is_measuring = false;
		key_set_forget_sources(&copy->keys);
		verdict = room_check_glance(&copy->room, &copy->link.watch.retry);
	}
	if (verdict == ROOM_LACKS) {
		verdict = room_check_judge(&copy->room, &copy->link.watch.retry, true);
		/* That verdict counts on the reserves, which the nodes open for a restore. */
		copy->link.transfer->is_restore = verdict == ROOM_SUFFICES;
	}
	if (copy->link.transfer->is_restore)
		command_fail(
			copy->ctl, CTL_OK,
			"warning: the items barely fit, so the store may soon refuse new keys");
	if (verdict == ROOM_UNCHECKED)
		command_fail(copy->ctl, CTL_OK, "warning: " ROOM_TEXT_UNCHECKED);
	return verdict == ROOM_LACKS ? CTL_ERROR : CTL_OK;
}

/* ---- the whole ---- */

/* A team may want to check before it has installed a node. */
static enum ctl_exit open_cluster(struct copy *copy)
{
	struct ctl *ctl = copy->ctl;
	enum ctl_exit code = CTL_OK;
	json_t *cluster = NULL;

	if (copy->order->is_check && ctl->admin_origin == CTL_BY_DEFAULT &&
	    ctl->server_origin == CTL_BY_DEFAULT)
		code = admin_get_quietly(ctl, "/v1/cluster", &cluster);
	json_decref(cluster);
	if (code == CTL_UNREACHABLE)
		return command_fail(ctl, CTL_OK,
				    "no cluster is named, so the check assumes default options and "
				    "enough memory");
	code = cluster_link_open(&copy->link, ctl);
	return code == CTL_OK ? visit_cluster(copy, note_present) : code;
}

static enum ctl_exit check_items(struct copy *copy)
{
	enum ctl_exit code = measure_room(copy);
	enum room_verdict verdict;

	if (code != CTL_OK || !copy->link.transfer)
		return code;
	room_check_await_announcements(&copy->link.watch);
	verdict = room_check_judge(&copy->room, &copy->link.watch.retry, false);
	if (verdict == ROOM_UNCHECKED)
		command_fail(copy->ctl, CTL_OK, "warning: " ROOM_TEXT_UNCHECKED);
	copy->report.lacks_room = verdict == ROOM_LACKS || verdict == ROOM_NEEDS_EVICTIONS;
	copy->report.kept = copy->order->keeps_present ? copy->report.replaced : 0;
	return find_surplus(copy);
}

static enum ctl_exit copy_items(struct copy *copy)
{
	const char *mode = json_text_at(copy->link.watch.cluster, "cluster.mode");
	enum ctl_exit code;

	if (!copy->order->skips_room_check && strcmp(mode, "cache") != 0 &&
	    ensure_room(copy) != CTL_OK)
		return command_fail(copy->ctl, CTL_ERROR,
				    "the import has failed, and has stored nothing");
	copy->writer = item_writer_create(copy->link.transfer, &copy->writes);
	code = copy->writer ? read_sources(copy, "copied")
			    : command_fail(copy->ctl, CTL_ERROR, "out of memory");
	if (code == CTL_OK && copy->report.deletes)
		code = confirm_surplus(copy);
	if (code == CTL_OK) {
		copy->report.kept = copy->writes.kept;
		copy->report.expired = copy->writes.expired;
		code = find_surplus(copy);
	}
	item_writer_destroy(copy->writer);
	if (code == CTL_OK)
		code = loss_watch_check(&copy->link.watch);
	if (code == CTL_OK)
		code = loss_watch_check_evictions(&copy->link.watch);
	if (code != CTL_OK)
		return command_fail(copy->ctl, CTL_ERROR,
				    "the import has failed, and may have stored some items; remove "
				    "the cause, and run it again");
	return CTL_OK;
}

static enum ctl_exit run_copy(struct copy *copy)
{
	struct copy_report *report = &copy->report;
	enum ctl_exit code = survey_sources(copy);

	if (code == CTL_OK)
		code = open_cluster(copy);
	if (code != CTL_OK)
		return code;
	room_check_init(&copy->room, copy->link.watch.cluster);
	code = report->is_check ? check_items(copy) : copy_items(copy);
	progress_clear(&copy->writes.progress);
	if (code == CTL_OK && copy->order->prefix_count > 0 &&
	    report->copied + report->left_out == 0)
		command_fail(copy->ctl, CTL_OK,
			     "warning: no key of the source begins with any --prefix; a prefix is "
			     "no pattern, so * matches only itself");
	report->is_partial =
		copy->order->prefix_count > 0 || json_object_size(report->other_databases) > 0;
	report->copied -= report->kept + report->expired;
	report->replaced = copy->order->keeps_present ? 0 : MIN(report->replaced, report->copied);
	return code == CTL_OK ? copy_report_print(report, copy->ctl) : code;
}

enum ctl_exit source_copy(struct ctl *ctl, const struct copy_order *order)
{
	json_t *counts = json_pack("[{} {} {} {}]");
	struct copy copy = { .ctl = ctl,
			     .order = order,
			     .writes.keeps_present = order->keeps_present,
			     .report = { .is_check = order->is_check,
					 .deletes = order->deletes_missing,
					 .obstacles = json_array_get(counts, 0),
					 .changes = json_array_get(counts, 1),
					 .other_databases = json_array_get(counts, 2),
					 .commands = json_array_get(counts, 3) } };
	const enum ctl_exit code =
		counts ? run_copy(&copy) : command_fail(ctl, CTL_ERROR, "out of memory");

	json_decref(counts);
	free(copy.keys.notes);
	cluster_link_close(&copy.link);
	return code;
}
