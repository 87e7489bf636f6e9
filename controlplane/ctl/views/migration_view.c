/* SPDX-License-Identifier: BSD-3-Clause */
/* Migrations as text. */
#include "controlplane/ctl/views/migration_view.h"

#include <inttypes.h>
#include <string.h>

#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/text/json_table.h"
#include "controlplane/ctl/text/paragraph.h"
#include "controlplane/util/printable.h"
#include "controlplane/ctl/text/table.h"

#define BAR_WIDTH 20
#define CELL_BAR_WIDTH 10
#define LABEL_WIDTH 12u
#define PAST_MAX 10u
#define NOTE_SIZE 128u

/* Returns how many of 'steps' a share fills. */
static int steps_of(double share, int steps)
{
	return (int)((share < 0 ? 0 : share > 1 ? 1 : share) * steps);
}

static const char *bar_of(char text[MIGRATION_BAR_SIZE], double share, int width)
{
	int filled = steps_of(share, width);

	snprintf(text, MIGRATION_BAR_SIZE, "[%.*s%.*s]", filled, "####################",
		 width - filled, "--------------------");
	return text;
}

const char *migration_view_bar(char text[MIGRATION_BAR_SIZE], double share)
{
	size_t length = strlen(bar_of(text, share, BAR_WIDTH));

	snprintf(text + length, MIGRATION_BAR_SIZE - length, " %3d%%", steps_of(share, 100));
	return text;
}

/* Of the bytes there are; what is copied is not yet committed. */
static double share_of(const json_t *job)
{
	double expected = json_number_at(job, "bytes_expected");

	return expected > 0 ? json_number_at(job, "bytes") / expected : 0;
}

static const char *time_left(char text[TABLE_NUMBER_SIZE], const json_t *job)
{
	return json_is_integer(json_value_at(job, "eta_ms"))
		       ? table_duration(text, json_integer_at(job, "eta_ms"))
		       : "?";
}

static bool is_backup(const json_t *job)
{
	return strcmp(json_text_at(job, "kind"), "backup") == 0;
}

/* That it is no move; why it is stuck, when it is. */
static const char *note_of(char text[NOTE_SIZE], const json_t *job)
{
	const char *reason = json_text_at(job, "reason");
	uint64_t attempt = json_integer_at(job, "attempt");

	text[0] = '\0';
	if (is_backup(job))
		snprintf(text, NOTE_SIZE, "new replica%s%s", reason[0] ? ", " : "", reason);
	else if (json_is_true_at(job, "in_doubt"))
		snprintf(text, NOTE_SIZE, "in doubt: decided, and the other node does not answer");
	else if (reason[0] && attempt > 1)
		snprintf(text, NOTE_SIZE, "%s (attempt %" PRIu64 ")", reason, attempt);
	else
		snprintf(text, NOTE_SIZE, "%s", reason);
	return text;
}

static void format_bar(const struct json_cell *cell)
{
	char bar[MIGRATION_BAR_SIZE];

	fputs(bar_of(bar, share_of(cell->row), CELL_BAR_WIDTH), cell->out);
}

static void format_done(const struct json_cell *cell)
{
	fprintf(cell->out, "%d%%", steps_of(share_of(cell->row), 100));
}

static void format_rate(const struct json_cell *cell)
{
	json_cell_bytes(cell);
	fputs("/s", cell->out);
}

static void format_left(const struct json_cell *cell)
{
	char left[TABLE_NUMBER_SIZE];

	fputs(time_left(left, cell->row), cell->out);
}

static void format_note(const struct json_cell *cell)
{
	char note[NOTE_SIZE];

	fputs(note_of(note, cell->row), cell->out);
}

static const struct json_column job_columns[] = {
	{ ">PARTITION", "partition", .format = json_cell_integer },
	{ "FROM", "from", .format = json_cell_text },
	{ "TO", "to", .format = json_cell_text },
	{ "PHASE", "phase", .format = json_cell_text },
	{ "COPIED", "", .format = format_bar },
	{ ">DONE", "", .format = format_done },
	{ ">RATE", "bytes_per_s", .format = format_rate },
	{ ">LEFT", "", .format = format_left },
	{ "NOTE", "", .format = format_note },
	{ 0 },
};

static void format_end(const struct json_cell *cell)
{
	fputs(json_is_true(cell->value) ? "moved" : json_text_at(cell->row, "reason"), cell->out);
}

static const struct json_column past_columns[] = {
	{ ">PARTITION", "partition", .format = json_cell_integer },
	{ "FROM", "from", .format = json_cell_text },
	{ "TO", "to", .format = json_cell_text },
	{ ">ITEMS", "items", .format = json_cell_count },
	{ ">BYTES", "bytes", .format = json_cell_bytes },
	{ ">TOOK", "took_ms", .format = json_cell_duration },
	{ ">AGO", "ended_ms_ago", .format = json_cell_duration },
	{ "ENDED", "ok", .format = format_end },
	{ 0 },
};

/* Prints a table of up to 'count_max' elements of 'array', unless it is empty. */
static int print_table(const json_t *array, size_t count_max, const struct json_column *columns,
		       FILE *out)
{
	const struct json_table table = { .columns = columns,
					  .rows = array,
					  .row_count_max = count_max };

	return json_array_size(array) > 0 ? json_table_print(&table, out) : 0;
}

static void print_rebalance(const json_t *list, FILE *out)
{
	const char *state = json_text_at(list, "rebalance.state");

	if (strcmp(state, "moving") == 0)
		fprintf(out, "rebalance   %" PRIu64 " moves left\n",
			json_integer_at(list, "rebalance.moves_left"));
	else if (strcmp(state, "settling") == 0)
		fputs("rebalance   begins when the members have settled, and nothing else moves\n",
		      out);
}

static void print_silent(const json_t *list, FILE *out)
{
	const json_t *node;
	size_t i;

	json_array_foreach(json_value_at(list, "nodes"), i, node)
	{
		if (json_text_at(node, "error")[0])
			printable_line(out, "no answer   %s", json_text_at(node, "error"));
	}
}

int migration_view_jobs(const json_t *jobs, size_t count_max, FILE *out)
{
	return print_table(jobs, count_max, job_columns, out);
}

int migration_view_list(const json_t *list, FILE *out)
{
	const json_t *jobs = json_value_at(list, "jobs"), *past = json_value_at(list, "past");
	int result;

	print_silent(list, out);
	print_rebalance(list, out);
	if (json_array_size(jobs) == 0)
		fputs("no partition is on its way\n", out);
	result = migration_view_jobs(jobs, SIZE_MAX, out);
	if (result != 0)
		return result;
	if (json_array_size(past) > 0)
		fputc('\n', out);
	return print_table(past, PAST_MAX, past_columns, out);
}

void migration_view_job(const json_t *job, FILE *out)
{
	char bar[MIGRATION_BAR_SIZE], bytes[TABLE_NUMBER_SIZE], expected[TABLE_NUMBER_SIZE];
	char rate[TABLE_NUMBER_SIZE], left[TABLE_NUMBER_SIZE], note[NOTE_SIZE];

	note_of(note, job);
	printable_print(out, "%" PRIu64 " %s -> %s  %s  %s of %s, %s/s, %s left, %s%s%s",
			json_integer_at(job, "partition"), json_text_at(job, "from"),
			json_text_at(job, "to"), migration_view_bar(bar, share_of(job)),
			table_bytes(bytes, json_number_at(job, "bytes")),
			table_bytes(expected, json_number_at(job, "bytes_expected")),
			table_bytes(rate, json_number_at(job, "bytes_per_s")), time_left(left, job),
			json_text_at(job, "phase"), note[0] ? ": " : "", note);
}

void migration_view_end(const json_t *past, FILE *out)
{
	char items[TABLE_NUMBER_SIZE], bytes[TABLE_NUMBER_SIZE], took[TABLE_NUMBER_SIZE];
	bool is_ok = json_is_true_at(past, "ok");

	printable_print(out, "partition %" PRIu64 " has %s from %s to %s%s%s",
			json_integer_at(past, "partition"), is_ok ? "moved" : "not moved",
			json_text_at(past, "from"), json_text_at(past, "to"), is_ok ? "" : ": ",
			is_ok ? "" : json_text_at(past, "reason"));
	if (is_ok)
		printable_print(out, ": %s items, %s, in %s",
				table_count(items, json_number_at(past, "items")),
				table_bytes(bytes, json_number_at(past, "bytes")),
				table_duration(took, json_integer_at(past, "took_ms")));
	fputc('\n', out);
}

const json_t *migration_view_find(const json_t *jobs, uint64_t partition, const char *to,
				  uint64_t ago_ms_max)
{
	const json_t *job;
	size_t i;

	json_array_foreach(jobs, i, job)
	{
		if (!is_backup(job) && json_integer_at(job, "partition") == partition &&
		    strcmp(json_text_at(job, "to"), to) == 0 &&
		    json_integer_at(job, "ended_ms_ago") <= ago_ms_max)
			return job;
	}
	return NULL;
}

bool migration_view_has_move(const json_t *jobs)
{
	const json_t *job;
	size_t i;

	json_array_foreach(jobs, i, job)
	{
		if (!is_backup(job))
			return true;
	}
	return false;
}

static const struct json_column move_columns[] = {
	{ ">PARTITION", "partition", .format = json_cell_integer },
	{ "FROM", "from", .format = json_cell_text },
	{ "TO", "to", .format = json_cell_text },
	{ 0 },
};

static int print_moves_by_count(const json_t *moves, FILE *out)
{
	if (json_array_size(moves) == 0)
		fputs("balanced: nothing to move\n", out);
	return print_table(moves, SIZE_MAX, move_columns, out);
}

static bool is_copied(const json_t *move)
{
	return !json_is_true_at(move, "swap");
}

static void format_swap(const struct json_cell *cell)
{
	if (json_is_true(cell->value))
		fputs("changes places with its replica", cell->out);
}

static const struct json_column move_by_load_columns[] = {
	{ ">PARTITION", "partition", .format = json_cell_integer },
	{ "FROM", "from", .format = json_cell_text },
	{ "TO", "to", .format = json_cell_text },
	{ ">LOAD", "load", .format = json_cell_count },
	{ ">COPY", "copy_bytes", .format = json_cell_bytes, .is_known = is_copied },
	{ "NOTE", "swap", .format = format_swap },
	{ 0 },
};

static void print_gain_and_cost(const json_t *plan, FILE *out)
{
	const json_t *moves = json_value_at(plan, "moves"), *move;
	char text[TABLE_NUMBER_SIZE];
	double bytes = 0;
	size_t i;

	json_array_foreach(moves, i, move)
	{
		bytes += json_number_at(move, "copy_bytes");
	}
	paragraph_print_field(out, "afterwards", LABEL_WIDTH,
			      "the busiest worker has %.2f times its share",
			      json_number_at(plan, "busiest.after"));
	paragraph_print_field(out, "moves", LABEL_WIDTH, "%zu, with %s to copy",
			      json_array_size(moves),
			      bytes > 0 ? table_bytes(text, bytes) : "nothing");
}

static int print_moves_by_load(const json_t *plan, FILE *out)
{
	const json_t *moves = json_value_at(plan, "moves");
	const char *reason = json_text_at(plan, "reason");
	bool has_moves = json_array_size(moves) > 0;
	int result = print_table(moves, SIZE_MAX, move_by_load_columns, out);

	if (has_moves)
		fputc('\n', out);
	if (json_value_at(plan, "busiest.node"))
		paragraph_print_field(
			out, "now", LABEL_WIDTH,
			"worker %" PRIu64 " of %s has %.2f times its share of the load",
			json_integer_at(plan, "busiest.worker"), json_text_at(plan, "busiest.node"),
			json_number_at(plan, "busiest.before"));
	if (has_moves)
		print_gain_and_cost(plan, out);
	if (reason[0])
		paragraph_print_field(out, has_moves ? "note" : "no moves", LABEL_WIDTH, "%s",
				      reason);
	return result;
}

int migration_view_moves(const json_t *plan, FILE *out)
{
	uint64_t unmovable = json_integer_at(plan, "unmovable");
	int result = strcmp(json_text_at(plan, "by"), "load") == 0
			     ? print_moves_by_load(plan, out)
			     : print_moves_by_count(json_value_at(plan, "moves"), out);

	if (unmovable > 0)
		fprintf(out, "%" PRIu64 " partitions cannot be moved: their owners are dead\n",
			unmovable);
	return result;
}
