/* SPDX-License-Identifier: BSD-3-Clause */
/* Each word goes on the line if it fits. */
#include "controlplane/ctl/text/paragraph.h"

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include "controlplane/util/printable.h"

void paragraph_print(FILE *out, const char *text, size_t indent, size_t width)
{
	size_t column = indent;
	bool is_sentence_over = false;

	for (;;) {
		size_t gap = strspn(text, " \n"), size = strcspn(text + gap, " \n");
		bool is_forced = is_sentence_over && text[0] == '\n';

		if (size == 0)
			break;
		if (column > indent && (is_forced || column + gap + size > width)) {
			fprintf(out, "\n%*s", (int)indent, "");
			column = indent;
		} else {
			fprintf(out, "%*s", (int)gap, "");
			column += gap;
		}
		fwrite(text + gap, 1, size, out);
		column += size;
		text += gap + size;
		is_sentence_over = text[-1] == '.';
	}
	fputc('\n', out);
}

size_t paragraph_terminal_width(FILE *out)
{
	struct winsize terminal = { 0 };

	ioctl(fileno(out), TIOCGWINSZ, &terminal);
	return terminal.ws_col;
}

void paragraph_print_field(FILE *out, const char *label, size_t indent, const char *format, ...)
{
	size_t width = paragraph_terminal_width(out), size;
	char *text = NULL;
	FILE *line = open_memstream(&text, &size);
	va_list arguments;

	if (!line)
		return;
	va_start(arguments, format);
	printable_vprint(line, format, arguments);
	va_end(arguments);
	if (fclose(line) == 0 && text) {
		fprintf(out, "%-*s", (int)indent, label);
		paragraph_print(out, text, indent, width > 0 ? width : SIZE_MAX);
	}
	free(text);
}

void paragraph_print_item(FILE *out, const char *term, const char *text, size_t indent)
{
	if (2 + strlen(term) + 2 > indent)
		fprintf(out, "  %s\n%*s", term, (int)indent, "");
	else
		fprintf(out, "  %-*s", (int)indent - 2, term);
	paragraph_print(out, text, indent, PARAGRAPH_WIDTH);
}

/* Changes 'row'. Its text stays in the column where it is. */
static void print_row(FILE *out, char *row)
{
	char *gap = strstr(row + 2, "  ");
	char *text = gap ? gap + strspn(gap, " ") : row + 2;

	if (gap)
		*gap = '\0';
	fprintf(out, "%-*s", (int)(text - row), gap ? row : "");
	paragraph_print(out, text, (size_t)(text - row), PARAGRAPH_WIDTH);
}

void paragraph_print_details(FILE *out, const char *details)
{
	while (*details) {
		bool is_row = strncmp(details, "  ", 2) == 0;
		const char *end = strstr(details, is_row ? "\n" : "\n  ");
		size_t size = end ? (size_t)(end - details) : strlen(details);
		char *piece = strndup(details, size);

		if (piece && is_row)
			print_row(out, piece);
		else if (piece)
			paragraph_print(out, piece, 0, PARAGRAPH_WIDTH);
		free(piece);
		details += size + (end != NULL);
	}
}
