/* SPDX-License-Identifier: BSD-3-Clause */
/* The probes call no code of the product, so that a fault there cannot skip its own test. */
#include "tests/unit/unit_machine.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sched.h>
#include <spawn.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/unit/unit.h"
#include "tests/unit/unit_require.h"

#define PORT_FIRST 20000u
#define PORT_COUNT 12000u

static char folder[] = "/tmp/godwit-unit-XXXXXX";
static pid_t folder_owner;

bool unit_shell(const char *commands)
{
	char *arguments[] = { "sh", "-ec", (char *)(uintptr_t)commands, NULL };
	int status = 1;
	pid_t child;

	return posix_spawnp(&child, "sh", NULL, NULL, arguments, environ) == 0 &&
	       waitpid(child, &status, 0) == child && status == 0;
}

/* ---- abilities ---- */

bool unit_enter_network(void)
{
	return unshare(CLONE_NEWNET) == 0;
}

bool unit_enter_network_with_sysfs(void)
{
	return unit_enter_network() && unshare(CLONE_NEWNS) == 0 &&
	       mount("none", "/", "none", MS_REC | MS_PRIVATE, NULL) == 0 &&
	       mount("sysfs", "/sys", "sysfs", 0, NULL) == 0;
}

/* Returns 0, or the errno with which such a socket is refused. */
static int try_socket(int family, int type)
{
	const int fd = socket(family, type, 0);

	if (fd < 0)
		return errno;
	close(fd);
	return 0;
}

bool unit_can_open_packet_socket(void)
{
	return try_socket(AF_PACKET, SOCK_RAW) == 0;
}

static bool skip_on_error(int error, const char *operation)
{
	char reason[160];

	if (error == 0)
		return false;
	snprintf(reason, sizeof(reason), "cannot %s (%s)", operation, strerror(error));
	unit_skip(reason);
	return true;
}

bool unit_skip_without_tap(void)
{
	struct ifreq request = { .ifr_flags = IFF_TAP | IFF_NO_PI };
	const int fd = open("/dev/net/tun", O_RDWR);
	int error;

	if (fd < 0)
		return skip_on_error(errno, "open /dev/net/tun");
	error = ioctl(fd, TUNSETIFF, &request) == 0 ? 0 : errno;
	close(fd);
	return skip_on_error(error, "make a tap interface") ||
	       skip_on_error(try_socket(AF_PACKET, SOCK_RAW), "open a packet socket");
}

bool unit_skip_without_ipv6(void)
{
	return skip_on_error(try_socket(AF_INET6, SOCK_DGRAM), "open an IPv6 socket");
}

/* qemu-user passes on only the first number of the kernel's answer. */
bool unit_skip_without_socket_meminfo(void)
{
	const int fd = socket(AF_UNIX, SOCK_STREAM, 0);
	uint32_t sizes[2];
	socklen_t size = sizeof(sizes);
	const bool is_whole =
		getsockopt(fd, SOL_SOCKET, SO_MEMINFO, sizes, &size) == 0 && size == sizeof(sizes);

	close(fd);
	return skip_on_error(is_whole ? 0 : ENOPROTOOPT, "read a socket's memory");
}

bool unit_skip_without_ptrace(void)
{
	const pid_t child = fork();
	int status = 0;

	if (child == 0)
		_exit(ptrace(PTRACE_TRACEME, 0, NULL, NULL) == 0 ? 0 : errno);
	require(child > 0 && waitpid(child, &status, 0) == child, "no child process");
	return skip_on_error(WIFEXITED(status) ? WEXITSTATUS(status) : EPERM, "trace a process");
}

bool unit_skip_without_group(gid_t group)
{
	FILE *file = tmpfile();
	int error;

	require(file, "no temporary file");
	error = fchown(fileno(file), (uid_t)-1, group) == 0 ? 0 : errno;
	fclose(file);
	return skip_on_error(error, "give a file to another group");
}

/* ---- names ---- */

static int remove_entry(const char *path, const struct stat *about, int type, struct FTW *place)
{
	(void)about, (void)type, (void)place;
	return remove(path);
}

/* A child process leaves the folder to its parent. */
static void remove_folder(void)
{
	if (getpid() == folder_owner)
		nftw(folder, remove_entry, 4, FTW_DEPTH | FTW_PHYS);
}

const char *unit_folder(void)
{
	if (folder_owner == 0) {
		require(mkdtemp(folder), "cannot make a folder in /tmp");
		folder_owner = getpid();
		atexit(remove_folder);
	}
	return folder;
}

static bool can_bind(int type, uint32_t ipv4, uint32_t port)
{
	const struct sockaddr_in address = { .sin_family = AF_INET,
					     .sin_port = htons((uint16_t)port),
					     .sin_addr.s_addr = htonl(ipv4) };
	const int fd = socket(AF_INET, type, 0);
	bool is_bound;

	require(fd >= 0, "no socket");
	is_bound = bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0;
	close(fd);
	return is_bound;
}

uint16_t unit_free_ports(uint32_t ipv4, uint32_t count)
{
	/* Processes begin at different ports, so that two of them do not find the same ones. */
	uint32_t first = PORT_FIRST + (uint32_t)getpid() * count % PORT_COUNT;

	for (uint32_t port = first; port < first + count; port++) {
		require(port <= INT16_MAX, "no free ports");
		if (!can_bind(SOCK_DGRAM, ipv4, port) || !can_bind(SOCK_STREAM, ipv4, port))
			first = port + 1;
	}
	return (uint16_t)first;
}
