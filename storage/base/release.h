/* SPDX-License-Identifier: BSD-3-Clause */
/* Which build of Godwit a program is. */
#ifndef STORAGE_RELEASE_H
#define STORAGE_RELEASE_H

#include <stdio.h>

/* The Makefile links it into the installed programs alone, so that a commit relinks nothing else. Empty without git. */
extern const char release_commit[] __attribute__((weak));

/* The answer to --version: "godwitd 0.3.0 (commit 1a2b3c4d)". */
static inline void release_print(FILE *out, const char *program, const char *version)
{
	if (release_commit && release_commit[0])
		fprintf(out, "%s %s (commit %s)\n", program, version, release_commit);
	else
		fprintf(out, "%s %s\n", program, version);
}

#endif
