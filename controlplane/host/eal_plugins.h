/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the EAL from loading drivers that a node does not need. */
#ifndef CONTROLPLANE_HOST_EAL_PLUGINS_H
#define CONTROLPLANE_HOST_EAL_PLUGINS_H

/* The EAL loads all drivers in its folder of plugins, about 200 with their libraries, and has no argument against it. They keep 7 MB.
 * After this call it loads none: it is told that the folder does not exist. Where that fails, it loads all as before.
 *
 * For a node without a device, before rte_eal_init().
 */
void eal_plugins_leave_out(void);

#endif
