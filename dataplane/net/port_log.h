/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps what DPDK logs as errors while a device is opened: its drivers tell the reason of a failure
 * nowhere else. The thread that opens the port calls these functions.
 */
#ifndef DATAPLANE_NET_PORT_LOG_H
#define DATAPLANE_NET_PORT_LOG_H

#include <stddef.h>
#include <stdio.h>

struct port_log {
	/* DPDK logs to this stream. It is NULL if there was no memory, and no errors are kept then.
	 */
	FILE *stream;
	/* This is DPDK's previous stream, which still gets all lines. */
	FILE *usual;
	size_t used;
	/* This holds the first error lines. The last one may be cut off. */
	char errors[2048];
};

/* Begins to copy the errors that DPDK logs into 'log', which must not move until port_log_fini(). A
 * process may have only one at a time.
 */
void port_log_init(struct port_log *log);

/* Restores DPDK's previous stream. The kept errors stay readable. */
void port_log_stop(struct port_log *log);

/* Closes the stream. Call it long after port_log_stop(), as another thread may just have been
 * writing.
 */
void port_log_fini(struct port_log *log);

#endif
