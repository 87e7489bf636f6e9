/* SPDX-License-Identifier: BSD-3-Clause */
/* Each mover polls the sockets of its tasks. Tasks come and go by lists without a lock. */
#include "controlplane/migration/movers.h"

#include <poll.h>
#include <rte_common.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "controlplane/bus/contract.h"
#include "controlplane/util/give_way.h"
#include "dataplane/core/core_clock.h"
#include "storage/base/bell.h"
#include "storage/base/thread_start.h"

#define TASK_COUNT_MAX BUS_CHANNEL_COUNT_MAX
#define SLEEP_US_MAX UINT64_C(3600000000)

struct mover {
	struct bell bell;
	struct movers *all;
	pthread_t thread;
	/* The control thread counts the tasks that are not done. */
	uint32_t load;
	/* The thread has yet to take these tasks. The pointer is atomic. */
	struct mover_task *arrived;
	/* The other fields are the thread's. */
	struct mover_task *tasks;
	struct give_way way;
};

struct movers {
	struct movers_options options;
	int news_fd;
	struct event *news;
	/* These two fields are atomic. */
	struct mover_task *finished;
	bool is_stopping;
	uint32_t count;
	struct mover threads[WORKER_COUNT_MAX];
};

static void push_task(struct mover_task **list, struct mover_task *task)
{
	task->next = __atomic_load_n(list, __ATOMIC_RELAXED);
	while (!__atomic_compare_exchange_n(list, &task->next, task, true, __ATOMIC_RELEASE,
					    __ATOMIC_RELAXED))
		;
}

static struct mover_task *take_tasks(struct mover_task **list)
{
	return __atomic_exchange_n(list, NULL, __ATOMIC_ACQUIRE);
}

/* ---- a mover ---- */

static uint64_t read_us(void)
{
	return core_clock_read_ns(CLOCK_MONOTONIC) / 1000;
}

static void step_task(struct mover *mover, struct mover_task *task, struct reader *reader)
{
	if (!__atomic_exchange_n(&task->is_woken, false, __ATOMIC_ACQUIRE) &&
	    read_us() < task->due_us)
		return;
	task->wish = task->step(task, reader);
	task->due_us = read_us() + task->wish.wait_us;
	if (task->wish.has_news)
		eventfd_write(mover->all->news_fd, 1);
	if (task->wish.gives_way)
		give_way_offer(&mover->way);
}

static void step_tasks(struct mover *mover, struct reader *reader)
{
	struct mover_task **link = &mover->tasks;

	while (*link)
		link = &(*link)->next;
	*link = take_tasks(&mover->arrived);
	for (link = &mover->tasks; *link;) {
		struct mover_task *task = *link;

		step_task(mover, task, reader);
		if (task->wish.is_over) {
			*link = task->next;
			push_task(&mover->all->finished, task);
			eventfd_write(mover->all->news_fd, 1);
		} else {
			link = &task->next;
		}
	}
}

/* A broken socket is always ready, so it is polled only for a task that wants to use it. */
static struct pollfd poll_of(const struct mover_task *task)
{
	const int events = (task->wish.reads ? POLLIN : 0) | (task->wish.writes ? POLLOUT : 0);

	return (struct pollfd){ .fd = events ? task->fd : -1, .events = (short)events };
}

static void await_tasks(struct mover *mover)
{
	struct pollfd polls[1 + TASK_COUNT_MAX];
	const struct pollfd *ready = polls;
	const uint64_t now_us = read_us();
	uint64_t wait_us = SLEEP_US_MAX;
	uint32_t count = 1;

	polls[0] = (struct pollfd){ .fd = mover->bell.fd, .events = POLLIN };
	for (const struct mover_task *task = mover->tasks; task; task = task->next) {
		polls[count++] = poll_of(task);
		wait_us = RTE_MIN(wait_us, task->due_us > now_us ? task->due_us - now_us : 0);
	}
	if (wait_us > 0 && !bell_begin_sleep(&mover->bell))
		wait_us = 0;
	ppoll(polls, count,
	      &(struct timespec){ (time_t)(wait_us / 1000000), (long)(wait_us % 1000000 * 1000) },
	      NULL);
	if (polls[0].revents)
		bell_read(&mover->bell);
	bell_reset(&mover->bell);
	for (struct mover_task *task = mover->tasks; task; task = task->next) {
		if ((++ready)->revents)
			task->due_us = 0;
	}
}

static void *run_mover(void *context)
{
	struct mover *mover = context;
	struct reader *reader = dataplane_reader_register(mover->all->options.dataplane, "mover");

	/* READER_COUNT_MAX has a place for each mover. */
	assert(reader);
	pthread_setname_np(pthread_self(), "mover");
	while (!__atomic_load_n(&mover->all->is_stopping, __ATOMIC_ACQUIRE)) {
		step_tasks(mover, reader);
		await_tasks(mover);
	}
	dataplane_reader_unregister(reader);
	return NULL;
}

/* ---- the control thread ---- */

static bool start_mover(struct movers *movers)
{
	struct mover *mover = &movers->threads[movers->count];

	if (movers->count == dataplane_worker_count(movers->options.dataplane) ||
	    bell_open(&mover->bell) != 0)
		return false;
	mover->all = movers;
	if (thread_start(&mover->thread, run_mover, mover) != 0) {
		bell_close(&mover->bell);
		return false;
	}
	movers->count++;
	return true;
}

bool movers_add(struct movers *movers, struct mover_task *task)
{
	struct mover *mover = NULL;

	for (uint32_t i = 0; i < movers->count; i++) {
		if (!mover || movers->threads[i].load < mover->load)
			mover = &movers->threads[i];
	}
	if ((!mover || mover->load > 0) && start_mover(movers))
		mover = &movers->threads[movers->count - 1];
	if (!mover || mover->load == TASK_COUNT_MAX)
		return false;
	mover->load++;
	task->mover = mover;
	task->due_us = 0;
	push_task(&mover->arrived, task);
	bell_ring(&mover->bell);
	return true;
}

void movers_wake(struct mover_task *task)
{
	__atomic_store_n(&task->is_woken, true, __ATOMIC_RELEASE);
	bell_ring(&task->mover->bell);
}

uint64_t movers_cpu_us(const struct movers *movers)
{
	uint64_t sum_ns = 0;
	clockid_t clock;

	for (uint32_t i = 0; i < movers->count; i++) {
		if (pthread_getcpuclockid(movers->threads[i].thread, &clock) == 0)
			sum_ns += core_clock_read_ns(clock);
	}
	return sum_ns / 1000;
}

static void finish_tasks(struct mover_task **list)
{
	for (struct mover_task *task = take_tasks(list), *next; task; task = next) {
		next = task->next;
		task->mover->load--;
		task->done(task);
	}
}

static void on_news(evutil_socket_t fd, short events __rte_unused, void *context)
{
	struct movers *movers = context;

	eventfd_read(fd, &(eventfd_t){ 0 });
	finish_tasks(&movers->finished);
	movers->options.hear(movers->options.context);
}

struct movers *movers_create(const struct movers_options *options)
{
	struct movers *movers = aligned_alloc(_Alignof(struct movers), sizeof(*movers));

	if (!movers)
		return NULL;
	memset(movers, 0, sizeof(*movers));
	movers->options = *options;
	movers->news_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (movers->news_fd >= 0)
		movers->news = event_new(options->base, movers->news_fd, EV_READ | EV_PERSIST,
					 on_news, movers);
	if (movers->news && event_add(movers->news, NULL) == 0)
		return movers;
	movers_destroy(movers);
	return NULL;
}

void movers_destroy(struct movers *movers)
{
	if (!movers)
		return;
	__atomic_store_n(&movers->is_stopping, true, __ATOMIC_RELEASE);
	for (uint32_t i = 0; i < movers->count; i++) {
		struct mover *mover = &movers->threads[i];

		bell_ring(&mover->bell);
		pthread_join(mover->thread, NULL);
		finish_tasks(&mover->arrived);
		finish_tasks(&mover->tasks);
		bell_close(&mover->bell);
	}
	finish_tasks(&movers->finished);
	if (movers->news)
		event_free(movers->news);
	if (movers->news_fd >= 0)
		close(movers->news_fd);
	free(movers);
}
