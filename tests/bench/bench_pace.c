/* SPDX-License-Identifier: BSD-3-Clause */
/* How fast two CPUs are right now, in a tenth of a second: virtual machines change it by themselves, and then two measurements do not
 * compare.
 *
 * Usage: bench_pace CPU CPU
 *
 * Prints one line of JSON: 'exchange_ns' is what a cache line takes to the other CPU and back, which is what a server and its client do all
 * the time; 'step_ns' is one step of a chain of multiplications on the slower CPU. Both are medians of short stretches.
 */
#include <pthread.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "tests/bench/bench_median.h"

#define STRETCHES 101u
#define EXCHANGES 1000u
#define STEPS 5000u

#ifdef __x86_64__
#define SQUARE "imul %0, %0"
#define PAUSE "pause"
#else
#define SQUARE "mul %0, %0, %0"
#define PAUSE "yield"
#endif

struct pace {
	_Alignas(64) uint32_t ball; /* naturally atomic: odd = the partner's turn */
	_Alignas(64) int cpus[2];
	double partner_step_ns;
};

__attribute__((noreturn)) static void fail(const char *what)
{
	fprintf(stderr, "bench_pace: %s\n", what);
	exit(EXIT_FAILURE);
}

static double now_ns(void)
{
	struct timespec time;

	clock_gettime(CLOCK_MONOTONIC, &time);
	return (double)time.tv_sec * 1e9 + (double)time.tv_nsec;
}

static void pin(int cpu)
{
	cpu_set_t set;

	CPU_ZERO(&set);
	CPU_SET((size_t)cpu, &set);
	if (sched_setaffinity(0, sizeof(set), &set) < 0)
		fail("no such CPU");
}

static double measure_steps(void)
{
	double steps[STRETCHES];
	uint64_t x = 1;

	for (uint32_t i = 0; i < STRETCHES; i++) {
		double start = now_ns();

		for (uint32_t step = 0; step < STEPS; step++)
			__asm__ volatile(SQUARE : "+r"(x));
		steps[i] = (now_ns() - start) / STEPS;
	}
	return bench_median(steps, STRETCHES);
}

static void wait_for(const uint32_t *ball, uint32_t value)
{
	while (__atomic_load_n(ball, __ATOMIC_ACQUIRE) != value)
		__asm__ volatile(PAUSE);
}

static void *run_partner(void *context)
{
	struct pace *pace = context;

	pin(pace->cpus[1]);
	pace->partner_step_ns = measure_steps();
	for (uint32_t i = 0; i < STRETCHES * EXCHANGES; i++) {
		wait_for(&pace->ball, 2 * i + 1);
		__atomic_store_n(&pace->ball, 2 * i + 2, __ATOMIC_RELEASE);
	}
	return NULL;
}

/* The first of them begins when the partner is at its post. */
static double measure_exchanges(struct pace *pace)
{
	double exchanges[STRETCHES];
	uint32_t ball = 0;

	for (uint32_t i = 0; i < STRETCHES; i++) {
		double start = now_ns();

		for (uint32_t n = 0; n < EXCHANGES; n++) {
			__atomic_store_n(&pace->ball, ++ball, __ATOMIC_RELEASE);
			wait_for(&pace->ball, ++ball);
		}
		exchanges[i] = (now_ns() - start) / EXCHANGES;
	}
	return bench_median(exchanges, STRETCHES);
}

int main(int argc, char **argv)
{
	static struct pace pace;
	pthread_t partner;
	double step_ns, exchange_ns;

	if (argc != 3)
		fail("usage: bench_pace CPU CPU");
	pace.cpus[0] = atoi(argv[1]);
	pace.cpus[1] = atoi(argv[2]);
	if (pace.cpus[0] == pace.cpus[1])
		fail("two CPUs are needed");
	pin(pace.cpus[0]);
	if (pthread_create(&partner, NULL, run_partner, &pace) != 0)
		fail("no thread");
	step_ns = measure_steps();
	exchange_ns = measure_exchanges(&pace);
	pthread_join(partner, NULL);
	if (pace.partner_step_ns > step_ns)
		step_ns = pace.partner_step_ns;
	printf("{\"exchange_ns\": %.1f, \"step_ns\": %.3f}\n", exchange_ns, step_ns);
	return EXIT_SUCCESS;
}
