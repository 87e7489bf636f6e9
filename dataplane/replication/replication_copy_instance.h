/* SPDX-License-Identifier: BSD-3-Clause */
/* Names the node at the other end of a stream. It is a plain value, which any thread may use. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_COPY_INSTANCE_H
#define DATAPLANE_REPLICATION_REPLICATION_COPY_INSTANCE_H

#include <stdint.h>

/* An instance is identified by its address, and by the token in the stream's datagrams. */
struct copy_instance {
	uint64_t token;
	uint32_t ipv4;
};

#endif
