/* SPDX-License-Identifier: BSD-3-Clause */
/* Foreign text made safe to print: what others say must not steer a terminal. */
#ifndef CONTROLPLANE_UTIL_PRINTABLE_H
#define CONTROLPLANE_UTIL_PRINTABLE_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

/* Prints bytes as text. Control characters - C0, DEL, and C1 as UTF-8 has them - and bytes that are no UTF-8 are printed
 * as \xNN, all but the control characters that 'kept' lists.
 */
void printable_write(const void *bytes, size_t size, const char *kept, FILE *out);

/* Copies bytes to 'shown' as a string for a message, with \xNN for each that is not printable ASCII.
 * So a character that is invisible, or looks like another, can be seen. The copy ends early if
 * 'shown_size' is less than PRINTABLE_ASCII_SIZE(size). Returns 'shown'.
 */
const char *printable_ascii(char *shown, size_t shown_size, const void *bytes, size_t size);
#define PRINTABLE_ASCII_SIZE(size) (4 * (size) + 1)

/* Whether printable_write() would print all of it as it is. */
bool printable_is_text(const void *bytes, size_t size, const char *kept);

/* How many of the bytes, from the first on, are UTF-8. */
size_t printable_utf8_size(const void *bytes, size_t size);

/* Replaces each byte that is not UTF-8 by '?', so that JSON can hold a message that was cut. */
void printable_mend_utf8(char *text);

/* printf of a piece of a line; no control character comes out, nor those of the format. Prints nothing when out of
 * memory.
 */
void printable_print(FILE *out, const char *format, ...) __attribute__((format(printf, 2, 3)));
void printable_vprint(FILE *out, const char *format, va_list arguments)
	__attribute__((format(printf, 2, 0)));

/* The same of a whole line: adds the newline. */
void printable_line(FILE *out, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
