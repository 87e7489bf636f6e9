/* SPDX-License-Identifier: BSD-3-Clause */
/* How both ends of a stream name the other node. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_COPY_INSTANCE_H
#define DATAPLANE_REPLICATION_REPLICATION_COPY_INSTANCE_H

#include <stdint.h>

/* One instance of another node, by what it sends. */
struct copy_instance {
	uint64_t token;
	uint32_t ipv4;
};

#endif
