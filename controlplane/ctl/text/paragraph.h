/* SPDX-License-Identifier: BSD-3-Clause */
/* Text that is broken into lines between its words. */
#ifndef CONTROLPLANE_CTL_PARAGRAPH_H
#define CONTROLPLANE_CTL_PARAGRAPH_H

#include <stddef.h>
#include <stdio.h>

/* Of help, which is the same on every terminal. */
#define PARAGRAPH_WIDTH 80u

/* Prints 'text' and a newline, from column 'indent' on, where the caller is. Further lines begin there too, and end by column
 * 'width' unless one word is too long. A newline in 'text' stays after a full stop, and else counts as a blank.
 */
void paragraph_print(FILE *out, const char *text, size_t indent, size_t width);

/* The columns of the terminal that 'out' leads to; 0 = it is none. */
size_t paragraph_terminal_width(FILE *out);

/* 'label', and from column 'indent' on anybody's text (printable.h). On a terminal it is broken into lines that fit; programs get one line. */
void paragraph_print_field(FILE *out, const char *label, size_t indent, const char *format, ...)
	__attribute__((format(printf, 4, 5)));

/* A row of help: 'term' at column 2 and 'text' at column 'indent', on the next line if the term is too long. */
void paragraph_print_item(FILE *out, const char *term, const char *text, size_t indent);

/* Paragraphs, between which lines may be rows of help: two blanks, a term, more blanks, a text. */
void paragraph_print_details(FILE *out, const char *details);

#endif
