/* SPDX-License-Identifier: BSD-3-Clause */
/* memcached's command line and Debian's /etc/memcached.conf, translated into options. */
#ifndef CONTROLPLANE_CONFIG_MEMCACHED_ARGUMENTS_H
#define CONTROLPLANE_CONFIG_MEMCACHED_ARGUMENTS_H

#include "controlplane/config/options.h"

/* Borrowed; 'path' must outlive the options. */
struct memcached_arguments {
	const char *path; /* of the file; NULL = none */
	char **words;     /* as main() gets them: the first one is no argument; NULL = none */
	int count;
};

/* Makes 'options' those of a cache that does what the file, and then the words, ask of memcached. What --set has set stays. Each argument without
 * an equal gets a line on 'errors'. 0, or -EINVAL if one of these lines is a mistake. Uses getopt.
 */
int memcached_arguments_apply(const struct memcached_arguments *arguments, struct options *options,
			      FILE *errors);

#endif
