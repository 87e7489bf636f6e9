/* SPDX-License-Identifier: BSD-3-Clause */
/* Sections by pread(): a file that changes or ends under the reader is an error, and no signal. */
#include "storage/snapshot/snapshot_reader.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define HEAD_SIZE_MAX 4096u
/* Bytes looked at together in search of a section. */
#define WINDOW_SIZE 16384u

static_assert(WINDOW_SIZE % 8 == 0, "sections stand at multiples of 8");

bool snapshot_buffer_hold(struct snapshot_buffer *buffer, size_t size)
{
	uint8_t *bytes;

	if (size <= buffer->size_max)
		return true;
	bytes = realloc(buffer->bytes, size);
	if (!bytes)
		return false;
	buffer->bytes = bytes;
	buffer->size_max = size;
	return true;
}

__attribute__((format(printf, 3, 4))) static enum snapshot_outcome
tell(struct snapshot_reader *reader, enum snapshot_outcome outcome, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(reader->problem, sizeof(reader->problem), format, arguments);
	va_end(arguments);
	return outcome;
}

/* ---- bytes ---- */

/* Reads 'size' bytes at 'at'. NONE: the file has fewer. */
static enum snapshot_outcome read_bytes(struct snapshot_reader *reader, uint64_t at, uint8_t *bytes,
					size_t size)
{
	while (size > 0) {
		ssize_t got = reader->input
				      ? reader->input->read(reader->input->context, bytes, size, at)
				      : pread(reader->fd, bytes, size, (off_t)at);

		if (got < 0 && errno == EINTR)
			continue;
		if (got < 0)
			return tell(reader, SNAPSHOT_UNREADABLE, "it cannot be read: %s",
				    strerror(errno));
		if (got == 0)
			return SNAPSHOT_NONE;
		at += (uint64_t)got;
		bytes += got;
		size -= (size_t)got;
	}
	return SNAPSHOT_GOOD;
}

/* The section at 'at', which ends before 'end'. NONE: there is none, or it is damaged. */
static enum snapshot_outcome read_section(struct snapshot_reader *reader, uint64_t at, uint64_t end,
					  struct snapshot_section *section,
					  struct snapshot_buffer *buffer)
{
	uint8_t head[SNAPSHOT_SECTION_HEAD_SIZE];
	enum snapshot_outcome outcome;

	if (at + SNAPSHOT_SECTION_HEAD_SIZE > end)
		return SNAPSHOT_NONE;
	outcome = read_bytes(reader, at, head, sizeof(head));
	if (outcome != SNAPSHOT_GOOD)
		return outcome;
	if (!snapshot_section_read(section, head) ||
	    at + SNAPSHOT_SECTION_HEAD_SIZE + section->size > end ||
	    (!reader->is_head_lost && section->file != reader->head.id))
		return SNAPSHOT_NONE;
	if (!snapshot_buffer_hold(buffer, section->size + 1u))
		return tell(reader, SNAPSHOT_UNREADABLE, "there is no memory to read it");
	outcome = read_bytes(reader, at + SNAPSHOT_SECTION_HEAD_SIZE, buffer->bytes, section->size);
	if (outcome != SNAPSHOT_GOOD)
		return outcome;
	return snapshot_section_is_whole(head, buffer->bytes, section->size) ? SNAPSHOT_GOOD
									     : SNAPSHOT_NONE;
}

/* ---- opening ---- */

static enum snapshot_outcome open_file(struct snapshot_reader *reader, const char *path)
{
	struct stat about;

	/* a FIFO would keep a reader waiting for a writer */
	reader->fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (reader->fd < 0 && errno == ENOENT)
		return tell(reader, SNAPSHOT_NONE, "there is no such file");
	if (reader->fd < 0)
		return tell(reader, SNAPSHOT_UNREADABLE, "it cannot be opened: %s",
			    strerror(errno));
	if (fstat(reader->fd, &about) != 0 || !S_ISREG(about.st_mode))
		return tell(reader, SNAPSHOT_FOREIGN, "it is no regular file");
	reader->file_size = (uint64_t)about.st_size;
	return SNAPSHOT_GOOD;
}

static enum snapshot_outcome read_head(struct snapshot_reader *reader)
{
	uint8_t bytes[HEAD_SIZE_MAX];
	size_t size = reader->file_size < sizeof(bytes) ? (size_t)reader->file_size : sizeof(bytes);
	enum snapshot_outcome outcome = read_bytes(reader, 0, bytes, size);

	if (outcome == SNAPSHOT_GOOD)
		outcome = snapshot_head_read(&reader->head, bytes, size);
	switch (outcome) {
	case SNAPSHOT_NONE:
	case SNAPSHOT_FOREIGN:
		return tell(reader, SNAPSHOT_FOREIGN, "it is not a snapshot of Godwit");
	case SNAPSHOT_TOO_NEW:
		return tell(reader, outcome,
			    "it is of a newer release (%s, format %u; this one knows format %u): "
			    "install that release",
			    reader->head.release, reader->head.version, SNAPSHOT_VERSION_OF_SLOTS);
	case SNAPSHOT_DAMAGED:
		return tell(reader, outcome, "its head is damaged");
	default:
		return outcome;
	}
}

enum snapshot_outcome snapshot_reader_open(struct snapshot_reader *reader, const char *path)
{
	return snapshot_reader_open_input(reader, path, NULL);
}

enum snapshot_outcome snapshot_reader_open_input(struct snapshot_reader *reader, const char *path,
						 const struct snapshot_input *input)
{
	enum snapshot_outcome outcome = SNAPSHOT_GOOD;

	*reader = (struct snapshot_reader){ .fd = -1, .input = input };
	if (input)
		reader->file_size = input->size;
	else
		outcome = open_file(reader, path);
	if (outcome == SNAPSHOT_GOOD)
		outcome = read_head(reader);
	reader->at = reader->head.head_size;
	reader->end = reader->head.partitions_at;
	if (outcome == SNAPSHOT_DAMAGED) {
		reader->head = (struct snapshot_head){ 0 };
		reader->is_head_lost = true;
		reader->is_lost = true;
		reader->at = SNAPSHOT_HEAD_SIZE;
		reader->end = reader->file_size;
	} else if (outcome != SNAPSHOT_GOOD) {
		snapshot_reader_close(reader);
	}
	return outcome;
}

void snapshot_reader_close(struct snapshot_reader *reader)
{
	if (reader->fd >= 0)
		close(reader->fd);
	reader->fd = -1;
}

/* ---- what is beside the items ---- */

static enum snapshot_outcome take_partitions(struct snapshot_reader *reader,
					     const struct snapshot_section *section,
					     const uint8_t *contents, struct snapshot_info *info)
{
	info->rows = calloc(PARTITION_COUNT_MAX, sizeof(*info->rows));
	if (!info->rows)
		return tell(reader, SNAPSHOT_UNREADABLE, "there is no memory to read it");
	if (!snapshot_partitions_read(contents, section, &info->partition_count, info->rows))
		return tell(reader, SNAPSHOT_DAMAGED, "its list of partitions makes no sense");
	info->row_count = section->count;
	return SNAPSHOT_GOOD;
}

static void apply_change(struct snapshot_info *info, struct snapshot_change change)
{
	for (uint32_t i = 0; i < info->row_count; i++) {
		if (info->rows[i].partition == change.partition)
			info->rows[i].epoch_last = change.epoch_last;
	}
}

void snapshot_info_sort_rows(struct snapshot_info *info)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < info->row_count; i++) {
		const struct snapshot_partition row = info->rows[i];

		if (row.epoch_last < row.epoch)
			continue;
		info->rows[i] = info->rows[count];
		info->rows[count++] = row;
	}
	info->previous_count += info->row_count - count;
	info->row_count = count;
}

/* Sections behind the partitions; those of kinds that are not known here may be skipped, or must not. */
static enum snapshot_outcome take_other(struct snapshot_reader *reader,
					const struct snapshot_section *section,
					struct snapshot_buffer *buffer, struct snapshot_info *info)
{
	if (section->kind == SNAPSHOT_CLUSTER && !info->cluster) {
		info->cluster = buffer->bytes;
		info->cluster_size = section->size;
		*buffer = (struct snapshot_buffer){ 0 };
	} else if (section->kind == SNAPSHOT_CLUSTER) {
		free(info->later_cluster);
		info->later_cluster = buffer->bytes;
		info->later_cluster_size = section->size;
		*buffer = (struct snapshot_buffer){ 0 };
	} else if (section->kind == SNAPSHOT_CHANGES) {
		info->is_outdated |= section->count == 0;
		for (uint32_t i = 0;
		     i < section->count && (i + 1) * SNAPSHOT_CHANGE_SIZE <= section->size; i++)
			apply_change(info, snapshot_change_at(buffer->bytes, i));
	} else if (section->kind > SNAPSHOT_CHANGES && (section->flags & SNAPSHOT_ESSENTIAL)) {
		return tell(reader, SNAPSHOT_TOO_NEW,
			    "it has what this release does not know: install the release that "
			    "wrote it (%s)",
			    reader->head.release);
	}
	return SNAPSHOT_GOOD;
}

/* A change that was cut short by a crash is none. Up to head.size all must be whole. */
static enum snapshot_outcome read_info(struct snapshot_reader *reader,
				       struct snapshot_buffer *buffer, struct snapshot_info *info)
{
	uint64_t at = reader->head.partitions_at;
	struct snapshot_section section;
	enum snapshot_outcome outcome =
		read_section(reader, at, reader->head.size, &section, buffer);

	if (outcome == SNAPSHOT_GOOD && section.kind == SNAPSHOT_PARTITIONS)
		outcome = take_partitions(reader, &section, buffer->bytes, info);
	else if (outcome == SNAPSHOT_GOOD || outcome == SNAPSHOT_NONE)
		outcome = tell(reader, SNAPSHOT_DAMAGED, "its list of partitions is damaged");
	while (outcome == SNAPSHOT_GOOD) {
		at += snapshot_section_span(section.size);
		outcome = read_section(reader, at, reader->file_size, &section, buffer);
		if (outcome == SNAPSHOT_GOOD)
			outcome = take_other(reader, &section, buffer, info);
	}
	if (outcome == SNAPSHOT_NONE && at < reader->head.size)
		return tell(reader, SNAPSHOT_DAMAGED, "what it says of the cluster is damaged");
	return outcome == SNAPSHOT_NONE ? SNAPSHOT_GOOD : outcome;
}

enum snapshot_outcome snapshot_reader_info(struct snapshot_reader *reader,
					   struct snapshot_info *info)
{
	struct snapshot_buffer buffer = { 0 };
	enum snapshot_outcome outcome;

	*info = (struct snapshot_info){ 0 };
	if (reader->is_head_lost)
		return tell(reader, SNAPSHOT_DAMAGED, "its head is damaged");
	if (reader->file_size < reader->head.size)
		return tell(reader, SNAPSHOT_DAMAGED, "its end is missing: %llu of %llu bytes",
			    (unsigned long long)(reader->head.size - reader->file_size),
			    (unsigned long long)reader->head.size);
	outcome = read_info(reader, &buffer, info);
	snapshot_info_sort_rows(info);
	free(buffer.bytes);
	return outcome;
}

void snapshot_info_free(struct snapshot_info *info)
{
	free(info->rows);
	free(info->cluster);
	free(info->later_cluster);
	*info = (struct snapshot_info){ 0 };
}

/* ---- items ---- */

/* Whether a section may begin here: enough to tell it from items, whose bytes are anybody's. */
static bool may_be_section(const struct snapshot_reader *reader, const uint8_t *head)
{
	struct snapshot_section section;

	if (!snapshot_section_read(&section, head) || section.flags > SNAPSHOT_ESSENTIAL)
		return false;
	return reader->is_head_lost ? section.kind == SNAPSHOT_ITEMS
				    : section.file == reader->head.id;
}

/* Where the first whole section at 'from' or behind it is; the end when there is none. */
static uint64_t find_section(struct snapshot_reader *reader, uint64_t from,
			     struct snapshot_buffer *buffer)
{
	uint8_t window[WINDOW_SIZE + SNAPSHOT_SECTION_HEAD_SIZE];
	struct snapshot_section section;

	for (uint64_t at = from; at + SNAPSHOT_SECTION_HEAD_SIZE <= reader->end;
	     at += WINDOW_SIZE) {
		uint64_t left = reader->end - at;
		size_t size = left < sizeof(window) ? (size_t)left : sizeof(window);

		if (read_bytes(reader, at, window, size) != SNAPSHOT_GOOD)
			break;
		for (size_t i = 0; i + SNAPSHOT_SECTION_HEAD_SIZE <= size && i < WINDOW_SIZE;
		     i += 8) {
			if (may_be_section(reader, window + i) &&
			    read_section(reader, at + i, reader->end, &section, buffer) ==
				    SNAPSHOT_GOOD)
				return at + i;
		}
	}
	return reader->end;
}

static enum snapshot_outcome skip_damage(struct snapshot_reader *reader,
					 struct snapshot_buffer *buffer)
{
	uint64_t from = reader->at;

	reader->at = find_section(reader, from + 8, buffer);
	reader->is_lost = true;
	return tell(reader, SNAPSHOT_DAMAGED, "%llu bytes at %llu are damaged",
		    (unsigned long long)(reader->at - from), (unsigned long long)from);
}

enum snapshot_outcome snapshot_reader_next(struct snapshot_reader *reader,
					   struct snapshot_section *section,
					   struct snapshot_buffer *buffer)
{
	while (reader->at < reader->end) {
		enum snapshot_outcome outcome =
			read_section(reader, reader->at, reader->end, section, buffer);

		if (outcome == SNAPSHOT_NONE)
			return skip_damage(reader, buffer);
		if (outcome != SNAPSHOT_GOOD)
			return outcome;
		if (section->number != reader->number && !reader->is_lost) {
			reader->is_lost = true;
			return tell(reader, SNAPSHOT_DAMAGED,
				    "sections are missing before byte %llu",
				    (unsigned long long)reader->at);
		}
		reader->is_lost = false;
		reader->number = section->number + 1;
		reader->at += snapshot_section_span(section->size);
		if (section->kind == SNAPSHOT_ITEMS)
			return SNAPSHOT_GOOD;
		if (section->kind > SNAPSHOT_CHANGES && (section->flags & SNAPSHOT_ESSENTIAL))
			return tell(reader, SNAPSHOT_TOO_NEW,
				    "it has what this release does not know: install the release "
				    "that wrote it (%s)",
				    reader->head.release);
	}
	return SNAPSHOT_NONE;
}

static bool is_wanted(struct snapshot_partition *const *rows,
		      const struct snapshot_section *section)
{
	return section->partition < PARTITION_COUNT_MAX && rows[section->partition] &&
	       section->number >= rows[section->partition]->first_section;
}

/* A head that is damaged ends this early or misleads it. Either way snapshot_reader_next() then finds the damage. */
static void skip_unwanted(struct snapshot_reader *reader, struct snapshot_partition *const *rows)
{
	uint8_t head[SNAPSHOT_SECTION_HEAD_SIZE];
	struct snapshot_section section;

	while (reader->at < reader->end &&
	       read_bytes(reader, reader->at, head, sizeof(head)) == SNAPSHOT_GOOD &&
	       snapshot_section_read(&section, head) && section.kind == SNAPSHOT_ITEMS &&
	       section.number == reader->number && !is_wanted(rows, &section)) {
		reader->at += snapshot_section_span(section.size);
		reader->number++;
	}
}

enum snapshot_outcome snapshot_reader_next_of(struct snapshot_reader *reader,
					      struct snapshot_partition *const *rows,
					      struct snapshot_section *section,
					      struct snapshot_buffer *buffer)
{
	enum snapshot_outcome outcome;

	do {
		skip_unwanted(reader, rows);
		outcome = snapshot_reader_next(reader, section, buffer);
	} while (outcome == SNAPSHOT_GOOD && !is_wanted(rows, section));
	return outcome;
}
