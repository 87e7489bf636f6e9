/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps threads out of OpenSSL while the process exits.
 *
 * OpenSSL 3 frees its global state in a handler of exit(), when other threads still run. A thread
 * that then logs in or derives a key crashes. Only the first user of OpenSSL in a process can switch
 * that handler off, and in Python that is the module ssl. Any thread may call these functions.
 */
#ifndef DATAPLANE_CLIENT_TLS_TLS_EXIT_H
#define DATAPLANE_CLIENT_TLS_TLS_EXIT_H

#include <stdbool.h>

/* Makes OpenSSL's cleanup wait for the threads that are between the next two calls. */
void tls_exit_prepare(void);

/* Returns false if the cleanup has begun. Otherwise the thread may use OpenSSL until tls_exit_leave(). */
bool tls_exit_enter(void);
void tls_exit_leave(void);

#endif
