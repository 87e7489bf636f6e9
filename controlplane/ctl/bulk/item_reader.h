/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads items from a sequence of JSON objects in UTF-8, with the members that the help of import lists. */
#ifndef CONTROLPLANE_CTL_ITEM_READER_H
#define CONTROLPLANE_CTL_ITEM_READER_H

#include "controlplane/ctl/bulk/item_line.h"
#include "controlplane/ctl/bulk/json_scan.h"

enum [[nodiscard]] item_reader_outcome {
	ITEM_READER_ITEM,
	ITEM_READER_END,
	ITEM_READER_BAD,        /* 'scan.line', 'member' and 'scan.problem' say why */
	ITEM_READER_UNREADABLE, /* 'scan.input.error' says why */
	ITEM_READER_MARK,       /* the first or the last line of a backup */
};

/* The members that only a backup has; see backup_format.h. */
enum item_backup_member {
	ITEM_BACKUP_FORMAT,
	ITEM_BACKUP_BEGUN_MS,
	ITEM_BACKUP_ITEMS,
	ITEM_BACKUP_CHECK,
	ITEM_BACKUP_MEMBERS,
};
#define ITEM_BACKUP_ABSENT UINT64_MAX

/* The reader refuses an object that it does not understand in full. Its memory is that of one item, however long the line is. */
struct item_reader {
	/* Of the last item, good or bad: */
	uint64_t line;       /* where it begins */
	uint64_t place;      /* 1 unless other items begin or end in that line before it */
	uint64_t start_line; /* a reader that starts there comes to it */
	const char *member;  /* that is wrong; NULL = none is to blame */
	uint64_t backup[ITEM_BACKUP_MEMBERS];

	uint64_t now_ms;
	uint64_t ttl_at_export_ms; /* of the present item; 0 = not given */
	uint64_t end_line;         /* of the item before */
	/* Each byte has its value as a digit of base64 here, or -1. */
	int8_t base64_values[UINT8_MAX + 1];
	struct json_scan_text key, value;
	struct json_scan_text other; /* the name of a member, or a number in quotation marks */
	struct json_scan scan;
};

/* 'now_ms' is unix time, by which times of expiry in other units are told. NULL: out of memory. */
struct item_reader *item_reader_create(int fd, uint64_t now_ms);
void item_reader_destroy(struct item_reader *reader);

/* Leaves out all lines before this one, whatever they have. False: the input has fewer, or cannot be read. */
bool item_reader_start_at(struct item_reader *reader, uint64_t line);

/* '*item' is valid until the next call. Call it no more after any outcome but ITEM. */
enum item_reader_outcome item_reader_next(struct item_reader *reader, struct item_line *item);

/* The same, but it does not skip the marks of a backup. It may be called again after MARK. */
enum item_reader_outcome item_reader_next_or_mark(struct item_reader *reader,
						  struct item_line *item);

/* Whether the next call would wait for its first byte. */
bool item_reader_is_dry(const struct item_reader *reader);

#endif
