/* SPDX-License-Identifier: BSD-3-Clause */
/* Times on godwitctl's command line. */
#ifndef CONTROLPLANE_CTL_DURATION_H
#define CONTROLPLANE_CTL_DURATION_H

#include <stdint.h>

/* 32 bits of milliseconds, as help and errors name them. */
#define DURATION_MAX_TEXT "49.7 days (1193h)"
/* Errors name the form of a time in these words. */
#define DURATION_FORM_TEXT "one number and one unit (ms, s, m, h or d)"

/* "250ms", "2s", "1.5m", "1h", "30d", or a plain number of seconds. 0, or -EINVAL when it is none of these, or longer than
 * DURATION_MAX_TEXT.
 */
int duration_parse(const char *text, uint32_t *ms);

/* The same up to 'ms_max'. */
int duration_parse_long(const char *text, uint64_t ms_max, uint64_t *ms);

#endif
