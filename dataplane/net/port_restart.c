/* SPDX-License-Identifier: BSD-3-Clause */
/* Restarts a card, and keeps the workers off it meanwhile. */
#include "dataplane/net/port_restart.h"

#include <errno.h>
#include <rte_ethdev.h>

#include "dataplane/net/port_reset.h"
#include "dataplane/net/port_setup.h"

/* Returns whether the card's queues are closed or its MAC address has changed. A driver that resets
 * its card by itself may give no other sign.
 */
static bool is_deaf(const struct port *port)
{
	struct rte_ether_addr mac;

	return __atomic_load_n(&port->open_queues, __ATOMIC_RELAXED) == 0 ||
	       (rte_eth_macaddr_get(port->device_ids[0], &mac) == 0 &&
		!rte_is_same_ether_addr(&mac, &port->opening->device_mac));
}

bool port_needs_restart(const struct port *port)
{
	if (port->run_timers)
		port->run_timers();
	return __atomic_load_n(&port->needs_restart, __ATOMIC_RELAXED) ||
	       (port->kind == PORT_PCI && is_deaf(port));
}

void port_restart_with(struct port *port, uint16_t queues)
{
	port->opening->needs.queues = queues;
	__atomic_store_n(&port->needs_restart, true, __ATOMIC_RELAXED);
}

static int pause_workers(struct port_opening *o)
{
	if (port_reset_close_queues(o->port))
		return 0;
	return failure_set(o->failure, -EBUSY,
			   "a worker stalls in the driver: restart the node if this lasts");
}

static int stop_device(struct port_opening *o)
{
	uint16_t id = o->port->device_ids[0];
	int result;

	if (__atomic_load_n(&o->port->is_removed, __ATOMIC_RELAXED))
		return port_replace_devices(o);
	result = rte_eth_dev_reset(id);
	if (result == -ENOTSUP)
		result = rte_eth_dev_stop(id);
	return result < 0 ? port_setup_failed(o, result, "reset") : port_setup_ask_driver(o);
}

int port_restart(struct port *port, char *error, size_t error_size)
{
	static int (*const steps[])(struct port_opening *) = {
		pause_workers,        stop_device,
		port_setup_configure, port_setup_check_adopted,
		port_setup_queues,    port_setup_start,
		port_setup_vlan,      port_setup_mac,
		port_setup_steering,
	};
	const struct failure failure = { error, error_size };
	int result = 0;

	__atomic_store_n(&port->needs_restart, false, __ATOMIC_RELAXED);
	port->opening->failure = &failure;
	port_log_fini(&port->log);
	port_log_init(&port->log);
	for (size_t i = 0; i < RTE_DIM(steps) && result == 0; i++)
		result = steps[i](port->opening);
	port_log_stop(&port->log);
	if (result < 0)
		__atomic_store_n(&port->needs_restart, true, __ATOMIC_RELAXED);
	if (result < 0)
		return result;
	__atomic_store_n(&port->transmit_queues, port->queues, __ATOMIC_RELAXED);
	__atomic_store_n(&port->open_queues, port->queues, __ATOMIC_SEQ_CST);
	/* The card may have been reset again during the restart. */
	if (__atomic_load_n(&port->needs_restart, __ATOMIC_SEQ_CST))
		port_reset_close_queues(port);
	return 0;
}
