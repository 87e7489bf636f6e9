/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads and writes the numbers of INCRBYFLOAT and HINCRBYFLOAT. They are long doubles, as in Redis.
 *
 * It has no state of its own, so any thread may use it.
 */
#ifndef DATAPLANE_RESP_RESP_FLOAT_H
#define DATAPLANE_RESP_RESP_FLOAT_H

#include "dataplane/resp/resp_parser.h"

/* So many bytes hold any long double as text. The largest has 4,933 digits before its point. */
#define RESP_FLOAT_SIZE_MAX 5120u

#define RESP_NO_FLOAT "ERR value is not a valid float"
#define RESP_NOT_FINITE "ERR increment would produce NaN or Infinity"

/* Parses 'word' into '*number', and returns false if it is no number. A NULL 'word.at' gives 0. */
bool resp_float_read(struct resp_word word, long double *number);
/* Formats 'number' into 'text' with up to 17 decimals and no exponent, and returns that text. The
 * result's 'at' is NULL if the number is not finite.
 */
struct resp_word resp_float_write(long double number, char text[RESP_FLOAT_SIZE_MAX]);

#endif
