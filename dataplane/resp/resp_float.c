/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads and writes the numbers of INCRBYFLOAT and HINCRBYFLOAT. A node never sets a locale, so the
 * C library reads and writes a decimal point.
 *
 * It has no state of its own, so any thread may use it.
 */
#include "dataplane/resp/resp_float.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool resp_float_read(struct resp_word word, long double *number)
{
	char text[RESP_FLOAT_SIZE_MAX], *end;

	*number = 0;
	if (!word.at)
		return true;
	if (word.size == 0 || word.size >= sizeof(text) || isspace(word.at[0]))
		return false;
	memcpy(text, word.at, word.size);
	text[word.size] = '\0';
	errno = 0;
	*number = strtold(text, &end);
	if (errno == ERANGE && fpclassify(*number) != FP_SUBNORMAL)
		return false;
	return end == text + word.size && !isnan(*number);
}

struct resp_word resp_float_write(long double number, char text[RESP_FLOAT_SIZE_MAX])
{
	uint32_t size;

	if (!isfinite(number))
		return (struct resp_word){ 0 };
	size = (uint32_t)snprintf(text, RESP_FLOAT_SIZE_MAX, "%.17Lf", number);
	while (text[size - 1] == '0')
		size--;
	size -= text[size - 1] == '.';
	if (size == 2 && text[0] == '-' && text[1] == '0')
		return (struct resp_word){ (const uint8_t *)text + 1, 1 };
	return (struct resp_word){ (const uint8_t *)text, size };
}
