/* SPDX-License-Identifier: BSD-3-Clause */
/* Adds up the results of generators that have loaded a server together, for --add. Any thread may
 * call it.
 */
#ifndef DATAPLANE_LOADGEN_LOAD_REPORT_SUM_H
#define DATAPLANE_LOADGEN_LOAD_REPORT_SUM_H

#include <jansson.h>
#include <stdio.h>

/* Reads 'files', which a NULL ends, and prints their sum to 'table' unless that is NULL. Returns
 * the sum as JSON, which the caller frees, or NULL with one line in 'error'. The sum is valid only
 * if all runs were valid, measured at the same time, and had different seeds.
 */
json_t *report_sum(char *const *files, FILE *table, char *error, size_t error_size);

#endif
