/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks at the cards below a bond, a VLAN or a bridge. They receive its frames, so their queues and
 * their offloads decide what a port on that interface gets. These calls may wait for a driver.
 */
#ifndef DATAPLANE_NET_PORT_LOWER_H
#define DATAPLANE_NET_PORT_LOWER_H

#include "dataplane/net/host/port_kernel.h"

/* Returns the numbers of an interface's queues. One that reports none has those of the cards below
 * it.
 */
struct port_kernel_queues port_lower_queues(const char *name);

/* Switches off the offloads that join UDP datagrams for every receiver, on all interfaces below
 * this one, and logs each change and the first refusal. Neither XDP nor a packet socket could part
 * them again.
 */
void port_lower_keep_frames_apart(const char *name, bool on_itself_too);

#endif
