/* SPDX-License-Identifier: BSD-3-Clause */
/* How long requests wait at a busy worker while items arrive and its index grows, as if the worker had a CPU of its own. */
#ifndef TESTS_BENCH_BENCH_ARRIVAL_H
#define TESTS_BENCH_BENCH_ARRIVAL_H

#include "tests/bench/bench_node.h"

/* Starts a worker with 'keys' keys in the smallest table for them, and lets as many arrive. Prints one member of a JSON object, called
 * 'name', which has at most 7 characters.
 */
void bench_arrival_print(const struct bench_node_calls *calls, const char *name, uint64_t keys);

#endif
