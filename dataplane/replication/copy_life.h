/* SPDX-License-Identifier: BSD-3-Clause */
/* How both ends of a lane name the other node. */
#ifndef DATAPLANE_REPLICATION_COPY_LIFE_H
#define DATAPLANE_REPLICATION_COPY_LIFE_H

#include <stdint.h>

/* One life of another node, by what it sends. */
struct copy_life {
	uint64_t token;
	uint32_t ipv4;
};

#endif
