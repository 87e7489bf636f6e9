/* SPDX-License-Identifier: BSD-3-Clause */
/* Stands in for the rest of a socket port, in the benchmarks that receive and transmit by their own
 * functions. Their port has no sockets, so no function of the real one may be called for it. It
 * refuses no frame and has no backlog.
 */
#include "dataplane/net/port.h"

typeof(port_datagrams_take_refused) __wrap_port_datagrams_take_refused;
typeof(port_datagrams_is_behind) __wrap_port_datagrams_is_behind;
typeof(port_datagrams_shedding) __wrap_port_datagrams_shedding;

struct port_refused __wrap_port_datagrams_take_refused(struct port_datagrams *, uint16_t)
{
	return (struct port_refused){};
}

bool __wrap_port_datagrams_is_behind(const struct port_datagrams *, uint16_t)
{
	return false;
}

enum port_shedding __wrap_port_datagrams_shedding(struct port_datagrams *, uint16_t, uint64_t,
						  uint64_t)
{
	return PORT_SHEDS_NOTHING;
}
