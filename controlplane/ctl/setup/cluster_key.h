/* SPDX-License-Identifier: BSD-3-Clause */
/* A new secret for cluster.key_file. */
#ifndef CONTROLPLANE_CTL_CLUSTER_KEY_H
#define CONTROLPLANE_CTL_CLUSTER_KEY_H

#include <errno.h>
#include <stdio.h>
#include <sys/random.h>

#define CLUSTER_KEY_SIZE 32u
#define CLUSTER_KEY_TEXT_SIZE (2 * CLUSTER_KEY_SIZE + 1)

/* As hexadecimal digits. 0, or -EIO when the kernel gives no random numbers. */
static inline int cluster_key_make(char text[CLUSTER_KEY_TEXT_SIZE])
{
	unsigned char key[CLUSTER_KEY_SIZE];

	if (getrandom(key, sizeof(key), 0) != (ssize_t)sizeof(key))
		return -EIO;
	for (size_t i = 0; i < sizeof(key); i++)
		snprintf(text + 2 * i, 3, "%02x", key[i]);
	return 0;
}

#endif
