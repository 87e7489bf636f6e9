/* SPDX-License-Identifier: BSD-3-Clause */
/* Explains why DPDK did not take a network card: its drivers return -1 and write the reason into
 * their log. The functions touch only their arguments, so any thread may call them.
 */
#ifndef DATAPLANE_NET_PORT_REASON_H
#define DATAPLANE_NET_PORT_REASON_H

#include <stddef.h>

/* Writes the cause and the remedy of a known error to 'text', or else the last specific error line.
 * 'lines' are DPDK's error lines, each ended by a newline. Returns 'text', which is empty if they
 * name no cause.
 */
const char *port_reason(const char *lines, char *text, size_t size);

#endif
