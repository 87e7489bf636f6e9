/* SPDX-License-Identifier: BSD-3-Clause */
/* What somebody meant whose command there is not. */
#ifndef CONTROLPLANE_CTL_SUGGESTION_H
#define CONTROLPLANE_CTL_SUGGESTION_H

#include <stdbool.h>

#define SUGGESTION_SIZE 160u

/* Writes to 'hint' what to do instead of the command that 'argv' begins with: "did you mean 'delete'?". Knows the commands of Redis
 * and memcached, and mistyped names. False when there is nothing to say.
 */
bool suggestion_for(char hint[SUGGESTION_SIZE], int argc, char **argv);

#endif
