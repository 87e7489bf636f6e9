/* SPDX-License-Identifier: BSD-3-Clause */
/* Handles a driver's reset and removal events, and finds the timers that raise some of them. */
#include "dataplane/net/port_reset.h"

#include <dlfcn.h>
#include <errno.h>
#include <rte_ethdev.h>
#include <stdio.h>

#include "dataplane/net/host/port_driver.h"

/* After the first of these a card is reset. After the others it is closed and opened anew. */
static const enum rte_eth_event_type events[] = {
	RTE_ETH_EVENT_INTR_RESET,
	RTE_ETH_EVENT_INTR_RMV,
	/* A driver that recovers its card by itself (bnxt, hns3) has given up. */
	RTE_ETH_EVENT_RECOVERY_FAILED,
};

bool port_reset_close_queues(struct port *port)
{
	__atomic_store_n(&port->open_queues, 0, __ATOMIC_SEQ_CST);
	return port_guards_wait(port->guards, 2u * port_queues(port));
}

/* Handles a card's reset or removal by requesting a restart. It stops the workers' polling itself,
 * because the rings may be invalid once it returns.
 */
static int on_reset(uint16_t id, enum rte_eth_event_type event, void *context, void *result)
{
	struct port *port = context;

	(void)id;
	(void)result;
	if (event != RTE_ETH_EVENT_INTR_RESET)
		__atomic_store_n(&port->is_removed, true, __ATOMIC_RELAXED);
	__atomic_store_n(&port->needs_restart, true, __ATOMIC_SEQ_CST);
	port_reset_close_queues(port);
	return 0;
}

/* Looks up librte_timer if a driver has loaded it. This program does not link it, because most
 * machines do not need it.
 */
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
	/* The library stays loaded, because the driver needs it. */
	dlclose(handle);
}

void port_reset_watch(struct port *port)
{
	if (port->kind != PORT_PCI)
		return;
	find_timers(port);
	for (size_t i = 0; i < RTE_DIM(events); i++)
		rte_eth_dev_callback_register(port->device_ids[0], events[i], on_reset, port);
}

void port_reset_unwatch(struct port *port)
{
	if (port->kind != PORT_PCI || port->device_count == 0)
		return;
	for (size_t i = 0; i < RTE_DIM(events); i++)
		rte_eth_dev_callback_unregister(port->device_ids[0], events[i], on_reset, port);
}
