/* SPDX-License-Identifier: BSD-3-Clause */
/* Prints an array of JSON objects as a table, from a list of its columns. */
#ifndef CONTROLPLANE_CTL_JSON_TABLE_H
#define CONTROLPLANE_CTL_JSON_TABLE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

/* What a format gets to write one cell. If it writes nothing, the cell shows "-". */
struct json_cell {
	FILE *out;
	const json_t *value; /* at the column's path in 'row'; NULL if the node did not send it */
	const json_t *row;
	const json_t *reply; /* as in struct json_table */
};

struct json_column {
	const char *head; /* A '>' before it makes the column flush right. NULL ends the list. */
	const char *path; /* See json_path.h; "" is the row itself. */
	void (*format)(const struct json_cell *cell);
	bool (*is_known)(const json_t *row); /* If this is set and false, the cell shows "-". */
	bool is_optional;
};

struct json_table {
	const struct json_column *columns;
	bool has_optional_columns;
	const json_t *rows;
	bool (*has_row)(const json_t *row); /* NULL = all rows are printed */
	size_t row_count_max;               /* 0 = no limit */
	const json_t *reply;                /* for formats that need more than their row */
};

/* Prints the heads even if there is no row. Returns 0, or -ENOMEM without printing anything. */
int json_table_print(const struct json_table *table, FILE *out);

/* The usual formats, which table.h describes. A number that is missing counts as 0. */
void json_cell_text(const struct json_cell *cell);
void json_cell_integer(const struct json_cell *cell);
void json_cell_count(const struct json_cell *cell);
void json_cell_bytes(const struct json_cell *cell);
void json_cell_duration(const struct json_cell *cell); /* of milliseconds */
void json_cell_latency(const struct json_cell *cell);  /* of microseconds */
void json_cell_percent(const struct json_cell *cell);  /* of a share: 0.5 is "50%" */

#endif
