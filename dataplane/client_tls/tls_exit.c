/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts the threads that are in OpenSSL. This is the library's only global state. */
#include "dataplane/client_tls/tls_exit.h"

#include <dlfcn.h>
#include <openssl/crypto.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <unistd.h>

/* Threads are spread over 2^6 counters, so that they seldom share a cache line. */
#define COUNTER_BITS 6u
/* A thread that waits for DNS delays the exit by no more than this. */
#define WAIT_MS_MAX 1000u

static struct {
	_Alignas(64) atomic_uint threads;
} counters[1u << COUNTER_BITS];
static atomic_bool is_exiting;

static atomic_uint *own_counter(void)
{
	const uint64_t mixed = (uintptr_t)pthread_self() * UINT64_C(0x9e3779b97f4a7c15);

	return &counters[mixed >> (64 - COUNTER_BITS)].threads;
}

bool tls_exit_enter(void)
{
	atomic_fetch_add(own_counter(), 1);
	if (!is_exiting)
		return true;
	tls_exit_leave();
	return false;
}

void tls_exit_leave(void)
{
	atomic_fetch_sub(own_counter(), 1);
}

/* OpenSSL 4 has neither the handler nor OPENSSL_atexit(). */
#if OPENSSL_VERSION_MAJOR < 4
static void await_threads(void)
{
	uint32_t waited_ms = 0;

	is_exiting = true;
	for (uint32_t i = 0; i < 1u << COUNTER_BITS; i++) {
		while (counters[i].threads > 0 && waited_ms++ < WAIT_MS_MAX)
			usleep(1000);
	}
}

/* A child process has none of its parent's other threads. */
static void forget_threads(void)
{
	for (uint32_t i = 0; i < 1u << COUNTER_BITS; i++)
		counters[i].threads = 0;
}

/* Keeps dlclose() from unloading this code, which OpenSSL still calls at the exit. A linker's flag
 * would not do that for a plug-in that has the static library.
 */
static void stay_loaded(void)
{
	Dl_info self;

	if (dladdr(counters, &self))
		dlopen(self.dli_fname, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE);
}

static void register_handlers(void)
{
	stay_loaded();
	OPENSSL_atexit(await_threads);
	pthread_atfork(NULL, NULL, forget_threads);
}
#endif

void tls_exit_prepare(void)
{
#if OPENSSL_VERSION_MAJOR < 4
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, register_handlers);
#endif
}
