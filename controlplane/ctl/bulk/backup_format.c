/* SPDX-License-Identifier: BSD-3-Clause */
/* Writer and reader feed the same fields into one chain of hashes. */
#include "controlplane/ctl/bulk/backup_format.h"

#include <endian.h>
#include <inttypes.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

/* These return the checksum up to and including what they add. */

static uint32_t add_bytes(struct backup *backup, const void *bytes, size_t size)
{
	backup->hash = XXH64(bytes ? bytes : "", size, backup->hash);
	return (uint32_t)backup->hash;
}

static uint32_t add_number(struct backup *backup, uint64_t number)
{
	uint64_t little = htole64(number);

	return add_bytes(backup, &little, sizeof(little));
}

static uint32_t add_begin(struct backup *backup, uint64_t begun_ms)
{
	*backup = (struct backup){ .begun_ms = begun_ms, .has_begun = true };
	return add_number(backup, begun_ms);
}

static uint32_t add_item(struct backup *backup, const struct item_line *item)
{
	backup->items++;
	add_bytes(backup, item->key, item->key_size);
	add_bytes(backup, item->value, item->value_size);
	add_number(backup, (uint64_t)item->is_hash << 32 | item->flags);
	add_number(backup, item->expires_at_ms);
	return add_number(backup, item->ttl_ms);
}

/* ---- writing ---- */

static void end_line(uint32_t check, FILE *out)
{
	item_line_write_number(",\"backup_check\":", check, out);
	fputs_unlocked("}\n", out);
}

void backup_write_begin(struct backup *backup, uint64_t now_ms, FILE *out)
{
	fprintf(out, "{\"godwit_backup\":%u,\"backup_begun_ms\":%" PRIu64, BACKUP_FORMAT, now_ms);
	end_line(add_begin(backup, now_ms), out);
}

void backup_write_item(struct backup *backup, const struct item_line *item, FILE *out)
{
	item_line_write_open(item, out);
	end_line(add_item(backup, item), out);
}

void backup_write_end(struct backup *backup, FILE *out)
{
	fprintf(out, "{\"backup_items\":%" PRIu64, backup->items);
	end_line(add_number(backup, backup->items), out);
}

/* ---- reading ---- */

static bool has_check(const struct item_reader *reader, uint32_t check)
{
	return reader->backup[ITEM_BACKUP_CHECK] == check;
}

static enum item_reader_outcome refuse(struct item_reader *reader, const char *problem)
{
	json_scan_fail(&reader->scan, "%s", problem);
	return reader->scan.input.error ? ITEM_READER_UNREADABLE : ITEM_READER_BAD;
}

static enum item_reader_outcome refuse_line(struct item_reader *reader)
{
	char problem[64];

	if (reader->scan.input.is_over)
		return refuse(reader, "the backup lacks its end: it was cut off, or not finished");
	snprintf(problem, sizeof(problem), "the backup is damaged at line %" PRIu64, reader->line);
	return refuse(reader, problem);
}

/* Returns MARK if the backup has a good first line. */
static enum item_reader_outcome read_begin(struct backup *backup, struct item_reader *reader)
{
	struct item_line item;
	enum item_reader_outcome outcome = item_reader_next_or_mark(reader, &item);
	uint64_t format = reader->backup[ITEM_BACKUP_FORMAT];

	if (outcome == ITEM_READER_END)
		return refuse(reader, "the input is empty; kubectl exec and podman exec need -i");
	/* The first line of a newer format may have members that the reader has refused. */
	if (format != ITEM_BACKUP_ABSENT && format > BACKUP_FORMAT)
		return refuse(reader, "the backup has a newer format: use a newer godwitctl");
	if (outcome != ITEM_READER_MARK || format != BACKUP_FORMAT)
		return refuse(reader, "the input does not begin as a backup does. Unpack a "
				      "compressed one, and convert another encoding to UTF-8 with "
				      "iconv; use godwitctl import for an export, and godwitctl "
				      "snapshot export for a snapshot");
	if (!has_check(reader, add_begin(backup, reader->backup[ITEM_BACKUP_BEGUN_MS])))
		return refuse_line(reader);
	return ITEM_READER_MARK;
}

enum item_reader_outcome backup_read(struct backup *backup, struct item_reader *reader,
				     struct item_line *item)
{
	enum item_reader_outcome outcome;

	if (!backup->has_begun && (outcome = read_begin(backup, reader)) != ITEM_READER_MARK)
		return outcome;
	outcome = item_reader_next_or_mark(reader, item);
	if (outcome == ITEM_READER_ITEM && has_check(reader, add_item(backup, item)))
		return ITEM_READER_ITEM;
	if (outcome != ITEM_READER_MARK || reader->backup[ITEM_BACKUP_ITEMS] != backup->items ||
	    !has_check(reader, add_number(backup, backup->items)))
		return refuse_line(reader);
	if (item_reader_next_or_mark(reader, item) != ITEM_READER_END)
		return refuse(reader, "something follows the last line of the backup: keep "
				      "messages and other backups out of its file");
	return ITEM_READER_END;
}
