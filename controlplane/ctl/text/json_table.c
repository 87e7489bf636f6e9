/* SPDX-License-Identifier: BSD-3-Clause */
/* The formats write a row as text with tabs, which table.c makes printable and aligns. */
#include "controlplane/ctl/text/json_table.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/text/table.h"

static bool has_column(const struct json_table *table, const struct json_column *column)
{
	return !column->is_optional || table->has_optional_columns;
}

static struct table *create_with_heads(const struct json_table *table)
{
	const char *heads[TABLE_COLUMN_MAX];
	uint32_t count = 0;

	for (const struct json_column *column = table->columns; column->head; column++) {
		assert(count < TABLE_COLUMN_MAX);
		if (has_column(table, column))
			heads[count++] = column->head;
	}
	return table_create(heads, count);
}

static int add_row(struct table *lines, const struct json_table *table, const json_t *row)
{
	char *text = NULL;
	size_t size;
	struct json_cell cell = { .out = open_memstream(&text, &size),
				  .row = row,
				  .reply = table->reply };
	int result;

	if (!cell.out)
		return -ENOMEM;
	for (const struct json_column *column = table->columns; column->head; column++) {
		if (!has_column(table, column))
			continue;
		cell.value = json_value_at(row, column->path);
		if (!column->is_known || column->is_known(row))
			column->format(&cell);
		fputc('\t', cell.out);
	}
	result = fclose(cell.out) == 0 && text ? table_add(lines, "%s", text) : -ENOMEM;
	free(text);
	return result;
}

int json_table_print(const struct json_table *table, FILE *out)
{
	size_t left = table->row_count_max ? table->row_count_max : SIZE_MAX;
	struct table *lines = create_with_heads(table);
	int result = lines ? 0 : -ENOMEM;

	for (size_t i = 0; i < json_array_size(table->rows) && left > 0 && result == 0; i++) {
		const json_t *row = json_array_get(table->rows, i);

		if (table->has_row && !table->has_row(row))
			continue;
		result = add_row(lines, table, row);
		left--;
	}
	if (result == 0)
		table_print(lines, out);
	table_destroy(lines);
	return result;
}

void json_cell_text(const struct json_cell *cell)
{
	fputs(json_text_at(cell->value, ""), cell->out);
}

void json_cell_integer(const struct json_cell *cell)
{
	fprintf(cell->out, "%" PRIu64, (uint64_t)json_integer_value(cell->value));
}

void json_cell_count(const struct json_cell *cell)
{
	char text[TABLE_NUMBER_SIZE];

	fputs(table_count(text, json_number_value(cell->value)), cell->out);
}

void json_cell_bytes(const struct json_cell *cell)
{
	char text[TABLE_NUMBER_SIZE];

	fputs(table_bytes(text, json_number_value(cell->value)), cell->out);
}

void json_cell_duration(const struct json_cell *cell)
{
	char text[TABLE_NUMBER_SIZE];

	fputs(table_duration(text, (uint64_t)json_integer_value(cell->value)), cell->out);
}

void json_cell_latency(const struct json_cell *cell)
{
	char text[TABLE_NUMBER_SIZE];

	fputs(table_latency(text, json_number_value(cell->value)), cell->out);
}

void json_cell_percent(const struct json_cell *cell)
{
	fprintf(cell->out, "%.0f%%", json_number_value(cell->value) * 100);
}
