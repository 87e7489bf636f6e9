/* SPDX-License-Identifier: BSD-3-Clause */
/* Notes where a worker is, every 97 microseconds: linked to bench_core in front of core_turn(), which it calls.
 *
 *      bench_core ... -> __wrap_core_turn() -> core_turn()         a timer's signal notes the instruction that it interrupts
 *
 * So what is measured is the code of the product as it is built and without a change, and stages that overlap are each given the time that
 * the processor really waited in them. Turns with fewer than 32 packets do not count.
 *
 * Writes into the file $STAGES at the end: "cycles" with the 10th percentile of a turn, which is one that was not interrupted, then the
 * address of each sample in the program, or of the call that led to a library.
 */
#include <rte_cycles.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <ucontext.h>
#include <unistd.h>

#include "dataplane/worker/core_loop.h"
#include "tests/bench/bench_median.h"

#define PERIOD_NS 97000
#define SAMPLES_MAX (1u << 20)

/* Of the program: made by the linker. */
extern const uint8_t __executable_start;
extern const uint8_t etext;

bool __real_core_turn(struct core *core);
bool __wrap_core_turn(struct core *core);

/* One worker's. The signal handler writes while 'is_in_turn'. */
static struct {
	volatile bool is_in_turn;
	const void *stack_top; /* of the turn */
	bool has_timer;
	volatile uint32_t count;
	uint32_t turn_count;
	const uint8_t *samples[SAMPLES_MAX];
	uint32_t turns[SAMPLES_MAX]; /* cycles */
} sampler;

static bool is_own(const uint8_t *at)
{
	return at >= &__executable_start && at < &etext;
}

/* Whether a call ends before 'at': a near one, or an indirect one of two to seven bytes. */
static bool is_behind_call(const uint8_t *at)
{
	bool is_call;

	if (!is_own(at - 7))
		return false;
	is_call = at[-5] == 0xe8;
	for (int size = 2; size <= 7; size++)
		is_call |= at[-size] == 0xff && (at[1 - size] >> 3 & 7) == 2;
	return is_call;
}

/* Where the program called the library that runs: libraries keep no frame pointers, so the stack is searched. */
static const uint8_t *find_caller(const uint8_t *const *stack)
{
	for (; (const void *)stack < sampler.stack_top; stack++) {
		if (is_own(*stack) && is_behind_call(*stack))
			return *stack - 1;
	}
	return NULL;
}

static void take_sample(int signal_number, siginfo_t *info, void *context)
{
	const greg_t *registers = ((const ucontext_t *)context)->uc_mcontext.gregs;
	const uint8_t *at = (const uint8_t *)registers[REG_RIP];

	(void)signal_number;
	(void)info;
	if (!sampler.is_in_turn || sampler.count == SAMPLES_MAX)
		return;
	if (!is_own(at))
		at = find_caller((const uint8_t *const *)registers[REG_RSP]);
	sampler.samples[sampler.count] = at;
	sampler.count = sampler.count + 1;
}

static void start_timer(void)
{
	struct sigaction action = { .sa_sigaction = take_sample,
				    .sa_flags = SA_SIGINFO | SA_RESTART };
	struct sigevent event = { .sigev_notify = SIGEV_THREAD_ID, .sigev_signo = SIGRTMIN };
	const struct itimerspec period = { { 0, PERIOD_NS }, { 0, PERIOD_NS } };
	timer_t timer;

	event._sigev_un._tid = (pid_t)syscall(SYS_gettid);
	if (sigaction(SIGRTMIN, &action, NULL) < 0 ||
	    timer_create(CLOCK_MONOTONIC, &event, &timer) < 0 ||
	    timer_settime(timer, 0, &period, NULL) < 0) {
		perror("stage_sampler: no timer");
		exit(EXIT_FAILURE);
	}
}

/* The program makes a new thread for each round, or has one for all: its timer ends with the process. */
bool __wrap_core_turn(struct core *core)
{
	uint64_t frames = core_counter_read(&core->counters, COUNT_FRAMES_RECEIVED);
	uint32_t count = sampler.count;
	uint64_t start;
	bool result;

	if (!sampler.has_timer) {
		sampler.has_timer = true;
		start_timer();
	}
	sampler.stack_top = __builtin_frame_address(0);
	start = rte_rdtsc();
	sampler.is_in_turn = true;
	result = __real_core_turn(core);
	sampler.is_in_turn = false;
	if (core_counter_read(&core->counters, COUNT_FRAMES_RECEIVED) - frames != PORT_BURST_MAX)
		sampler.count = count;
	else if (sampler.turn_count < SAMPLES_MAX)
		sampler.turns[sampler.turn_count++] = (uint32_t)(rte_rdtsc() - start);
	return result;
}

__attribute__((destructor)) static void write_samples(void)
{
	const char *path = getenv("STAGES");
	FILE *file = path && sampler.turn_count > 0 ? fopen(path, "we") : NULL;

	if (!file)
		return;
	qsort(sampler.turns, sampler.turn_count, sizeof(sampler.turns[0]), bench_compare_u32);
	fprintf(file, "cycles %u\n", sampler.turns[sampler.turn_count / 10]);
	for (uint32_t i = 0; i < sampler.count; i++)
		fprintf(file, "%#tx\n",
			sampler.samples[i] ? sampler.samples[i] - &__executable_start : 0);
	fclose(file);
}
