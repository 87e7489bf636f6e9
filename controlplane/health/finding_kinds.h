/* SPDX-License-Identifier: BSD-3-Clause */
/* Explains every kind of finding that `godwitctl cluster check` can report. */
#ifndef CONTROLPLANE_HEALTH_FINDING_KINDS_H
#define CONTROLPLANE_HEALTH_FINDING_KINDS_H

#include <stdio.h>

/* Prints a table in Markdown. */
void finding_kinds_print_reference(FILE *out);

#endif
