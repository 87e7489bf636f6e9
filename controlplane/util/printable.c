/* SPDX-License-Identifier: BSD-3-Clause */
/* Text is printed character by character of UTF-8, each whole or as escapes. */
#include "controlplane/util/printable.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

/* Bytes of a character that begins with 'lead'; 0 = none does. */
static size_t size_by_lead(unsigned char lead)
{
	if (lead < 0x80)
		return 1;
	if (lead < 0xc2 || lead > 0xf4)
		return 0;
	return lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
}

/* Whether the second byte makes a character in a longer form than it needs, half of a pair, or beyond Unicode. */
static bool is_out_of_range(const unsigned char *at)
{
	switch (at[0]) {
	case 0xe0:
		return at[1] < 0xa0;
	case 0xed:
		return at[1] >= 0xa0;
	case 0xf0:
		return at[1] < 0x90;
	case 0xf4:
		return at[1] >= 0x90;
	default:
		return false;
	}
}

/* Bytes of the character of UTF-8 at 'at'; 0 = it is none. */
static size_t character_size(const unsigned char *at, size_t size)
{
	size_t needed = size_by_lead(*at);

	if (needed == 0 || needed > size || (needed > 1 && is_out_of_range(at)))
		return 0;
	for (size_t i = 1; i < needed; i++) {
		if ((at[i] & 0xc0) != 0x80)
			return 0;
	}
	return needed;
}

size_t printable_utf8_size(const void *bytes, size_t size)
{
	const unsigned char *text = bytes;
	unsigned char all = 0;
	size_t good = 0;

	for (size_t i = 0; i < size; i++)
		all |= text[i];
	if (all < 0x80)
		return size;
	while (good < size) {
		size_t step = character_size(text + good, size - good);

		if (step == 0)
			break;
		good += step;
	}
	return good;
}

void printable_mend_utf8(char *text)
{
	const char *end = text + strlen(text);

	while ((text += printable_utf8_size(text, (size_t)(end - text))) < end)
		*text = '?';
}

/* C0, DEL, or C1 in two bytes. */
static bool is_control(const unsigned char *at)
{
	return *at < 0x20 || *at == 0x7f || (*at == 0xc2 && at[1] < 0xa0);
}

/* Whether the character at 'at', which has 'size' bytes (0 = none), is printed as it is. */
static bool is_plain(const unsigned char *at, size_t size, const char *kept)
{
	return size > 0 && (!is_control(at) || (*at && *at < 0x80 && strchr(kept, *at)));
}

/* Returns how many of the bytes, from the first on, are printed as they are. */
static size_t plain_size(const unsigned char *bytes, size_t size, const char *kept)
{
	size_t at = 0;

	while (at < size) {
		if (bytes[at] >= ' ' && bytes[at] <= '~') {
			at++;
			continue;
		}
		const size_t taken = character_size(bytes + at, size - at);

		if (!is_plain(bytes + at, taken, kept))
			break;
		at += taken;
	}
	return at;
}

bool printable_is_text(const void *bytes, size_t size, const char *kept)
{
	return plain_size(bytes, size, kept) == size;
}

/* The second byte of a C1 control is no character by itself, so it is escaped in its turn. */
void printable_write(const void *bytes, size_t size, const char *kept, FILE *out)
{
	const unsigned char *at = bytes, *end = at + size;

	while (at < end) {
		const size_t plain = plain_size(at, (size_t)(end - at), kept);

		fwrite(at, 1, plain, out);
		at += plain;
		if (at < end)
			fprintf(out, "\\x%02x", *at++);
	}
}

const char *printable_ascii(char *shown, size_t shown_size, const void *bytes, size_t size)
{
	const unsigned char *text = bytes;
	size_t used = 0;

	shown[0] = '\0';
	for (size_t i = 0; i < size && used + PRINTABLE_ASCII_SIZE(1) <= shown_size; i++) {
		const bool is_shown = text[i] >= ' ' && text[i] <= '~';

		used += (size_t)snprintf(shown + used, shown_size - used,
					 is_shown ? "%c" : "\\x%02x", text[i]);
	}
	return shown;
}

void printable_vprint(FILE *out, const char *format, va_list arguments)
{
	char *text;
	int size = vasprintf(&text, format, arguments);

	if (size < 0)
		return;
	printable_write(text, (size_t)size, "", out);
	free(text);
}

void printable_print(FILE *out, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	printable_vprint(out, format, arguments);
	va_end(arguments);
}

void printable_line(FILE *out, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	printable_vprint(out, format, arguments);
	va_end(arguments);
	fputc('\n', out);
}
