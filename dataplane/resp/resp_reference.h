/* SPDX-License-Identifier: BSD-3-Clause */
/* Lists the commands of Redis' port for the manual. Any thread may use it. */
#ifndef DATAPLANE_RESP_RESP_REFERENCE_H
#define DATAPLANE_RESP_RESP_REFERENCE_H

#include <stdio.h>

/* Prints a table in Markdown. */
void resp_print_reference(FILE *out);

#endif
