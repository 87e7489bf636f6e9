/* SPDX-License-Identifier: BSD-3-Clause */
/* Items from JSON, as the exports print it and as other programs write it: in lines, indented, or as an array. */
#ifndef CONTROLPLANE_CTL_ITEM_READER_H
#define CONTROLPLANE_CTL_ITEM_READER_H

#include "controlplane/ctl/bulk/item_line.h"
#include "controlplane/ctl/bulk/json_scan.h"

enum item_reader_outcome {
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

#define ITEM_READER_NAME_SIZE 41u
#define ITEM_READER_UNKNOWN_MAX 16u

/* A line is taken as it is meant, or as older releases took it and with a note, or refused. Memory is that of one item, however long the line is. */
struct item_reader {
	/* Of the last item, good or bad: */
	uint64_t line;       /* where it begins */
	uint64_t place;      /* 1 unless other items begin or end in that line before it */
	uint64_t start_line; /* a reader that starts there comes to it */
	const char *member;  /* that is wrong; NULL = none is to blame */
	uint64_t backup[ITEM_BACKUP_MEMBERS];

	/* The first few names of members that are left out, each with its first line. */
	size_t unknown_count;
	struct {
		uint64_t line;
		char name[ITEM_READER_NAME_SIZE];
	} unknown[ITEM_READER_UNKNOWN_MAX];

	uint64_t now_ms;
	uint64_t ttl_at_export_ms; /* of the present item; 0 = not given */
	uint64_t end_line;         /* of the item before */
	bool is_in_array;
	bool may_be_in_array; /* whose beginning was skipped */
	/* Each byte has its value as a digit of base64 here, or -1. */
	int8_t base64_values[UINT8_MAX + 1];
	struct json_scan_text name, key, value, other;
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
