/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps workers off the device while it is set up. */
#include "dataplane/net/port_restart.h"

#include <dlfcn.h>
#include <errno.h>
#include <rte_ethdev.h>
#include <stdio.h>

#include "dataplane/net/port_driver.h"
#include "dataplane/net/port_setup.h"

/* Workers that are in the middle of a burst finish it first. Returns false if one does not. */
static bool close_queues(struct port *port)
{
	__atomic_store_n(&port->open_queues, 0, __ATOMIC_SEQ_CST);
	return port_guards_wait(port->guards, 2u * port_queues(port));
}

/* The rings may be invalid once this returns, so it does not wait for the port's thread. */
static int on_reset(uint16_t id, enum rte_eth_event_type event, void *context, void *result)
{
	struct port *port = context;

	(void)id;
	(void)result;
	if (event == RTE_ETH_EVENT_INTR_RMV)
		__atomic_store_n(&port->is_removed, true, __ATOMIC_RELAXED);
	__atomic_store_n(&port->needs_restart, true, __ATOMIC_SEQ_CST);
	close_queues(port);
	return 0;
}

/* The drivers that have timers bring their library along; this program does not link it, as most machines do not need it. */
static void find_timers(struct port *port)
{
	char library[32];
	void *handle;
	int (*init)(void);

	snprintf(library, sizeof(library), "librte_timer.so.%d", PORT_DRIVER_ABI);
	handle = dlopen(library, RTLD_NOW | RTLD_NOLOAD);
	if (!handle)
		return;
	*(void **)&init = dlsym(handle, "rte_timer_subsystem_init");
	*(void **)&port->run_timers = dlsym(handle, "rte_timer_manage");
	if (!init || init() == -ENOMEM)
		port->run_timers = NULL;
	dlclose(handle); /* the driver keeps it */
}

void port_restart_watch(struct port *port)
{
	if (port->kind != PORT_PCI)
		return;
	find_timers(port);
	rte_eth_dev_callback_register(port->device_ids[0], RTE_ETH_EVENT_INTR_RESET, on_reset,
				      port);
	rte_eth_dev_callback_register(port->device_ids[0], RTE_ETH_EVENT_INTR_RMV, on_reset, port);
}

void port_restart_unwatch(struct port *port)
{
	if (port->kind != PORT_PCI || port->device_count == 0)
		return;
	rte_eth_dev_callback_unregister(port->device_ids[0], RTE_ETH_EVENT_INTR_RESET, on_reset,
					port);
	rte_eth_dev_callback_unregister(port->device_ids[0], RTE_ETH_EVENT_INTR_RMV, on_reset,
					port);
}

/* A driver that resets its card by itself tells nobody, but the card may have a new address. */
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
	if (close_queues(o->port))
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
	return result < 0 ? port_setup_failed(o, result, "reset") : 0;
}

int port_restart(struct port *port, char *error, size_t error_size)
{
	static int (*const steps[])(struct port_opening *) = {
		pause_workers,     stop_device,      port_setup_check_adopted, port_setup_configure,
		port_setup_queues, port_setup_start, port_setup_mac,           port_setup_steering,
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
	if (__atomic_load_n(&port->needs_restart, __ATOMIC_SEQ_CST)) /* It was reset once more. */
		close_queues(port);
	return 0;
}
