/* SPDX-License-Identifier: BSD-3-Clause */
/* Datagrams to a Unix socket. */
#include "controlplane/daemon/process/service_manager.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A path, or '@' and a name that is in no folder. False: it is neither, or too long. */
static bool read_address(struct service_manager *manager, const char *text)
{
	struct sockaddr_un *address = &manager->address;
	size_t size = strlen(text);

	if ((text[0] != '/' && text[0] != '@') || size < 2 || size >= sizeof(address->sun_path))
		return false;
	address->sun_family = AF_UNIX;
	memcpy(address->sun_path, text, size + 1);
	if (text[0] == '@')
		address->sun_path[0] = '\0';
	manager->address_size =
		(socklen_t)(offsetof(struct sockaddr_un, sun_path) + size + (text[0] == '/'));
	return true;
}

void service_manager_open(struct service_manager *manager)
{
	const char *text = getenv("NOTIFY_SOCKET");

	*manager = (struct service_manager){ .fd = -1 };
	if (text && read_address(manager, text))
		manager->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
}

void service_manager_close(struct service_manager *manager)
{
	if (manager->fd >= 0)
		close(manager->fd);
	manager->fd = -1;
}

void service_manager_tell(const struct service_manager *manager, const char *state)
{
	if (manager->fd >= 0)
		(void)!sendto(manager->fd, state, strlen(state), MSG_DONTWAIT | MSG_NOSIGNAL,
			      (const struct sockaddr *)&manager->address, manager->address_size);
}

void service_manager_ask_for_time(const struct service_manager *manager, uint32_t seconds)
{
	char state[64];

	snprintf(state, sizeof(state), "EXTEND_TIMEOUT_USEC=%" PRIu64, (uint64_t)seconds * 1000000);
	service_manager_tell(manager, state);
}
