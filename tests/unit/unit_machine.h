/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out what a unit test may do on this machine, and gives it names that nobody else uses. Each
 * probe tries the operation, because the user's number does not tell: root lacks most capabilities
 * in a container.
 */
#ifndef TESTS_UNIT_MACHINE_H
#define TESTS_UNIT_MACHINE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Runs 'commands' with sh -e, and returns whether all have succeeded. */
bool unit_shell(const char *commands);

/* Moves the calling thread, and those that it starts later, into an empty network namespace.
 * Returns false if that is not allowed.
 */
bool unit_enter_network(void);

/* Does the same, and mounts that network's /sys in a new mount namespace. The process must have
 * only one thread.
 */
bool unit_enter_network_with_sysfs(void);

bool unit_can_open_packet_socket(void);

/* If the ability is missing, each of these skips the running test and returns true. */
bool unit_skip_without_tap(void);
bool unit_skip_without_ipv6(void);
bool unit_skip_without_ptrace(void);
bool unit_skip_without_socket_meminfo(void);
/* The ability is to give a file to this group. */
bool unit_skip_without_group(gid_t group);

/* Returns an empty folder that belongs to this process, and later the same one. Its path is short
 * enough for sockets. It is removed with its content when the process exits.
 */
const char *unit_folder(void);

/* Returns the first of 'count' consecutive ports that are free for UDP and TCP at this loopback
 * address. They are above a node's default ports, and below those that the kernel gives to clients.
 */
uint16_t unit_free_ports(uint32_t ipv4, uint32_t count);

#endif
