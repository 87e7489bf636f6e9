/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets mail wake a worker that has no other guest. */
#ifndef DATAPLANE_WORKER_CORE_BELL_H
#define DATAPLANE_WORKER_CORE_BELL_H

#include "dataplane/core/core_state.h"

/* Thread safety: opened and closed while no core runs. */
struct core_bell {
	struct core *core; /* NULL: closed */
	int fd;
};

/* Makes 'bell' the guest of 'core'. 0 or -errno. */
int core_bell_open(struct core_bell *bell, struct core *core);
/* Accepts one that is all zeros. */
void core_bell_close(struct core_bell *bell);

#endif
