/* SPDX-License-Identifier: BSD-3-Clause */
/* Messages of XDP's libraries, and advice when a driver refuses XDP. */
#ifndef DATAPLANE_NET_PORT_XDP_H
#define DATAPLANE_NET_PORT_XDP_H

/* From here on libbpf and libxdp, which print to stderr, write to DPDK's log instead, at a level of no
 * alarm: they warn of what their caller then does another way. Any
 * thread, before af_xdp devices are created.
 */
void port_xdp_catch_log(void);

#define PORT_XDP_ADVICE_SIZE 320u

/* Writes what may make the interface's driver accept XDP, and returns 'advice'. The kernel gives only an error number. */
const char *port_xdp_advice(const char *device, char advice[PORT_XDP_ADVICE_SIZE]);

#endif
