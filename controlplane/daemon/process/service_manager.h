/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells the service manager that started this process how the node is: systemd's notification protocol. */
#ifndef CONTROLPLANE_DAEMON_PROCESS_SERVICE_MANAGER_H
#define CONTROLPLANE_DAEMON_PROCESS_SERVICE_MANAGER_H

#include <stdint.h>
#include <sys/socket.h>
#include <sys/un.h>

/* Thread safety: one thread at a time. */
struct service_manager {
	int fd; /* -1 = no manager wants to hear anything */
	socklen_t address_size;
	struct sockaddr_un address;
};

/* Who has to be told is in the environment variable NOTIFY_SOCKET. */
void service_manager_open(struct service_manager *manager);
void service_manager_close(struct service_manager *manager);

/* Sends one or more assignments, such as "READY=1\nSTATUS=serves"; sd_notify(3) lists them. What does not get through is lost. */
void service_manager_tell(const struct service_manager *manager, const char *state);

/* The manager ends the process if it hears nothing more for 'seconds', but not before its own limit. While a node starts or stops. */
void service_manager_ask_for_time(const struct service_manager *manager, uint32_t seconds);

#endif
