/* SPDX-License-Identifier: BSD-3-Clause */
/* Passes libbpf's and libxdp's messages to DPDK's log, and compares an interface with what drivers need for XDP. */
#include "dataplane/net/socket/port_xdp.h"

#include <bpf/libbpf.h>
#include <rte_ether.h>
#include <rte_log.h>
#include <stdarg.h>
#include <xdp/libxdp.h>

#include "dataplane/net/host/port_kernel.h"

/* Both libraries print whole lines. */
__attribute__((format(printf, 2, 0))) static int print_bpf(enum libbpf_print_level level,
							   const char *format, va_list arguments)
{
	return level == LIBBPF_DEBUG
		       ? 0
		       : rte_vlog(RTE_LOG_NOTICE, RTE_LOGTYPE_USER1, format, arguments);
}

__attribute__((format(printf, 2, 0))) static int print_xdp(enum libxdp_print_level level,
							   const char *format, va_list arguments)
{
	return level == LIBXDP_DEBUG ? 0 : print_bpf(LIBBPF_INFO, format, arguments);
}

void port_xdp_catch_log(void)
{
	libbpf_set_print(print_bpf);
	libxdp_set_print(print_xdp);
}

const char *port_xdp_advice(const char *device, char advice[PORT_XDP_ADVICE_SIZE])
{
	int mtu = port_kernel_mtu(device);
	int used = 0;

	if (mtu > RTE_ETHER_MTU)
		used = snprintf(
			advice, PORT_XDP_ADVICE_SIZE,
			"its MTU is %d, and jumbo frames need data.port.xdp=shared, Linux "
			"5.18 and a driver with multi-buffer XDP: run 'ip link set %.15s mtu "
			"1500'; ",
			mtu, device);
	snprintf(advice + used, PORT_XDP_ADVICE_SIZE - (size_t)used,
		 "some drivers need half of their queues unused (ethtool -L) or LRO off (ethtool "
		 "-K), and say so in dmesg");
	return advice;
}
