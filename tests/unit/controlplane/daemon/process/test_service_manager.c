/* SPDX-License-Identifier: BSD-3-Clause */
/* A manager's socket, by path and by name, and addresses that are none. */
#include "controlplane/daemon/process/service_manager.h"
#include "tests/unit/unit.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MESSAGE_SIZE 128u

/* A socket as the manager has it. 'name' begins with '/' or '@'. */
static int listen_at(const char *name)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	size_t size = strlen(name);
	int fd = socket(AF_UNIX, SOCK_DGRAM, 0);

	CU_ASSERT_FATAL(fd >= 0);
	memcpy(address.sun_path, name, size);
	if (name[0] == '@')
		address.sun_path[0] = '\0';
	CU_ASSERT_EQUAL_FATAL(bind(fd, (struct sockaddr *)&address,
				   (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size)),
			      0);
	return fd;
}

/* "" when nothing has come. */
static const char *next_message(int fd, char text[MESSAGE_SIZE])
{
	ssize_t size = recv(fd, text, MESSAGE_SIZE - 1, MSG_DONTWAIT);

	text[size > 0 ? size : 0] = '\0';
	return text;
}

static void expect_messages(const char *name)
{
	int fd = listen_at(name);
	struct service_manager manager;
	char text[MESSAGE_SIZE];

	setenv("NOTIFY_SOCKET", name, 1);
	service_manager_open(&manager);
	service_manager_tell(&manager, "READY=1\nSTATUS=serving");
	CU_ASSERT_STRING_EQUAL(next_message(fd, text), "READY=1\nSTATUS=serving");
	service_manager_ask_for_time(&manager, 4000);
	CU_ASSERT_STRING_EQUAL(next_message(fd, text), "EXTEND_TIMEOUT_USEC=4000000000");
	service_manager_close(&manager);
	service_manager_tell(&manager, "READY=1");
	CU_ASSERT_STRING_EQUAL(next_message(fd, text), "");
	close(fd);
}

static void a_manager_is_told_by_path_and_by_name(void)
{
	char folder[] = "/tmp/godwit-manager-XXXXXX";
	char name[64];

	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	snprintf(name, sizeof(name), "%s/notify", folder);
	expect_messages(name);
	unlink(name);
	rmdir(folder);
	snprintf(name, sizeof(name), "@godwit-manager-%d", (int)getpid());
	expect_messages(name);
}

static void without_a_manager_nothing_happens(void)
{
	static const char *const names[] = { "", "/", "relative", "vsock:2:1234" };
	char long_name[256];
	struct service_manager manager;

	unsetenv("NOTIFY_SOCKET");
	service_manager_open(&manager);
	CU_ASSERT_EQUAL(manager.fd, -1);
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		setenv("NOTIFY_SOCKET", names[i], 1);
		service_manager_open(&manager);
		CU_ASSERT_EQUAL(manager.fd, -1);
	}
	memset(long_name, '/', sizeof(long_name) - 1);
	long_name[sizeof(long_name) - 1] = '\0';
	setenv("NOTIFY_SOCKET", long_name, 1);
	service_manager_open(&manager);
	CU_ASSERT_EQUAL(manager.fd, -1);
	service_manager_tell(&manager, "READY=1");
	service_manager_close(&manager);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_manager_is_told_by_path_and_by_name),
		UNIT_TEST(without_a_manager_nothing_happens),
		{ NULL, NULL },
	};

	return unit_run("service_manager", tests);
}
