/* SPDX-License-Identifier: BSD-3-Clause */
/* Carries out the operations of the HTTP interface, on items of any size. Each is a job: one
 * request, a transfer in parts, or a GET that becomes a transfer. Every accepted job calls its
 * caller exactly once.
 *
 * The control thread runs it.
 */
#include "dataplane/proxy/proxy.h"

#include <errno.h>
#include <rte_ring.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/random.h>

#include "dataplane/core/core_mailbox.h"
#include "dataplane/core/core_outbox.h"
#include "dataplane/core/request_local.h"
#include "dataplane/wire/wire_meta.h"

/* At most TRANSFERS_MAX large values move at once, each with up to WINDOW_MAX parts under way. */
#define TRANSFERS_MAX 8u
#define WINDOW_MAX 16u
#define GONE_LOOK_MS 100u

static_assert(PROXY_CONTROL_SMALL_MAX + TRANSFERS_MAX * WINDOW_MAX <= REQUEST_LOCAL_ANSWERS_MAX,
	      "all answers find room");

enum job_state {
	/* The job's single request is under way. */
	JOB_ASKED,
	/* The job waits until fewer than TRANSFERS_MAX transfers run. */
	JOB_WAITING,
	JOB_TRANSFERRING,
};

struct control_job {
	struct proxy_request request;
	TAILQ_ENTRY(control_job) link;
	struct proxy_control_caller caller;
	enum job_state state;
	/* A transfer must end by this time. */
	uint64_t deadline_ms;
	/* At this time the job next checks whether its caller has gone. */
	uint64_t look_ms;
	struct wire_request_op op;
	struct wire_descriptor descriptor;
	struct proxy_transfer parts;
	/* This owned block holds a large value, or is NULL. */
	uint8_t *bytes;
	uint8_t key[WIRE_KEY_SIZE_MAX];
};

TAILQ_HEAD(control_jobs, control_job);

struct proxy_control {
	const struct core_shared *shared;
	const struct route_table *route;
	uint64_t now_ms;
	uint64_t raw_ms;
	struct proxy *proxy;
	struct control_jobs jobs;
	uint32_t count;
	uint32_t asked_count;
	/* So many jobs write a large value, or wait to do so. */
	uint32_t upload_count;
	uint32_t transfer_count;
	struct proxy_transfers transfers;
};

static uint32_t client_flags_size(const struct wire_request_op *op)
{
	return op->opcode != WIRE_GET && op->flags & WIRE_CLIENT_FLAGS ? WIRE_CLIENT_FLAGS_SIZE : 0;
}

static bool is_upload(const struct control_job *job)
{
	return job->state != JOB_ASKED && job->op.opcode != WIRE_GET;
}

/* ---- what the proxy calls ---- */

static void post(void *context, struct rte_mbuf *mbuf, uint32_t worker)
{
	const struct proxy_control *control = context;

	core_post(control->shared, mbuf, worker);
}

/* Passes the outcome of a part to its transfer, and returns 0 to finish the request.
 * proxy_control_poll() finds the outcomes of other requests later.
 */
static uint8_t on_answer(void *context, struct proxy_request *request)
{
	(void)context;
	if (request->is_part)
		proxy_transfers_note_answer(request);
	return 0;
}

/* Tests have no port, and their time is only what they pass in. */
static void read_raw_clock(struct proxy_control *control)
{
	control->raw_ms = control->shared->port ? core_clock_read_ns(CLOCK_MONOTONIC_RAW) / 1000000u
						: control->now_ms;
}

static void set_time(struct proxy_control *control, uint64_t now_ms)
{
	control->now_ms = now_ms;
	read_raw_clock(control);
	control->route = control->shared->route;
}

int proxy_control_create(struct proxy_control **result, const struct core_shared *shared)
{
	struct proxy_control *control = calloc(1, sizeof(*control));
	struct proxy_world world = {
		.shared = shared, .index = PROXY_CONTROL_THREAD, .send = post, .context = control
	};
	uint64_t seed;
	int error = -EIO;

	if (!control)
		return -ENOMEM;
	world.route = &control->route;
	world.now_ms = &control->now_ms;
	world.raw_ms = &control->raw_ms;
	if (getrandom(&seed, sizeof(seed), 0) == (ssize_t)sizeof(seed))
		error = proxy_create(&control->proxy, &world, seed, on_answer, NULL);
	if (error != 0) {
		free(control);
		return error;
	}
	control->shared = shared;
	TAILQ_INIT(&control->jobs);
	proxy_transfers_init(&control->transfers, control->proxy, NULL);
	control->transfers.parts_max = WINDOW_MAX;
	*result = control;
	return 0;
}

/* ---- answers ---- */

static void finish(struct proxy_control *control, struct control_job *job,
		   struct proxy_control_answer answer)
{
	assert(answer.outcome != PROXY_OPEN);
	if (answer.outcome == PROXY_NOT_APPLIED && answer.status == WIRE_UNAVAILABLE)
		answer.outcome = PROXY_ANSWERED;
	TAILQ_REMOVE(&control->jobs, job, link);
	control->count--;
	control->asked_count -= job->state == JOB_ASKED;
	control->upload_count -= is_upload(job);
	control->transfer_count -= job->state == JOB_TRANSFERRING;
	job->caller.done(job->caller.context, &answer);
	if (job->request.datagram)
		proxy_request_end(control->proxy, &job->request);
	proxy_transfer_fini(&job->parts);
	free(job->bytes);
	free(job);
}

static struct proxy_control_answer answer_of_request(const struct proxy_request *request)
{
	const struct wire_reply_op *reply = &request->reply;
	struct proxy_control_answer answer = { (enum proxy_outcome)request->outcome,
					       .status = reply->status };

	if (answer.outcome != PROXY_ANSWERED) {
		/* A read without any answer is reported as unknown, and not as refused. */
		if (!request->is_write && reply->opcode == 0)
			answer.outcome = PROXY_UNKNOWN;
		return answer;
	}
	answer.version = reply->version;
	answer.value = reply->value;
	answer.value_size = reply->value_size;
	if (reply->flags & WIRE_REPLY_CLIENT_FLAGS && reply->value_size >= WIRE_CLIENT_FLAGS_SIZE) {
		answer.value_size -= WIRE_CLIENT_FLAGS_SIZE;
		answer.client_flags = wire_get_u32(answer.value + answer.value_size);
	}
	return answer;
}

static struct proxy_control_answer answer_of_transfer(const struct control_job *job)
{
	const struct wire_transfer *machine = &job->parts.machine;
	struct proxy_control_answer answer = { (enum proxy_outcome)job->parts.outcome,
					       .status = machine->status };

	if (answer.outcome != PROXY_ANSWERED)
		return answer;
	answer.version = machine->version;
	if (answer.status == WIRE_RETRY) {
		answer.outcome = PROXY_NOT_APPLIED;
	} else if (answer.status == WIRE_OK && !is_upload(job)) {
		answer.value = job->bytes;
		answer.value_size = machine->total;
		answer.client_flags = job->op.flags & WIRE_CLIENT_FLAGS ? machine->client_flags : 0;
	}
	return answer;
}

void proxy_control_destroy(struct proxy_control *control)
{
	struct control_job *next;

	if (!control)
		return;
	for (struct control_job *job = TAILQ_FIRST(&control->jobs); job; job = next) {
		bool is_sent = job->state == JOB_ASKED ||
			       job->parts.machine.state == WIRE_TRANSFER_PUBLISHING;

		next = TAILQ_NEXT(job, link);
		finish(control, job,
		       (struct proxy_control_answer){ is_sent ? PROXY_UNKNOWN : PROXY_NOT_APPLIED,
						      .status = WIRE_RETRY });
	}
	proxy_destroy(control->proxy);
	free(control);
}

/* ---- the states of a job ---- */

static bool is_abandoned(const struct proxy_control *control, struct control_job *job)
{
	if (is_upload(job) || !job->caller.has_gone || control->now_ms < job->look_ms)
		return false;
	job->look_ms = control->now_ms + GONE_LOOK_MS;
	return job->caller.has_gone(job->caller.context);
}

static void run_transfer(struct proxy_control *control, struct control_job *job)
{
	struct proxy_transfer *transfer = &job->parts;

	if (is_abandoned(control, job))
		proxy_transfer_cancel(transfer);
	if (proxy_transfer_is_over(transfer))
		finish(control, job, answer_of_transfer(job));
}

static bool has_room(const struct control_job *job)
{
	return is_upload(job) || job->caller.wants_only_size || !job->caller.reserve ||
	       job->caller.reserve(job->caller.context, job->descriptor.size) == 0;
}

/* Returns the buffer for a value of 'size' bytes. Returns NULL if only the size is wanted, or with
 * the status WIRE_RETRY if there is no memory.
 */
static uint8_t *allocate_value(struct proxy_transfer *parts, uint32_t size)
{
	struct control_job *job = container_of(parts, struct control_job, parts);

	if (job->caller.wants_only_size) {
		wire_transfer_stop(&parts->machine, WIRE_OK);
		return NULL;
	}
	free(job->bytes);
	job->bytes = malloc((size_t)size + WIRE_TRAILER_SIZE_MAX);
	if (!job->bytes)
		parts->machine.status = WIRE_RETRY;
	return job->bytes;
}

static void begin_reading(struct control_job *job)
{
	const struct wire_request_op get = { .opcode = WIRE_GET,
					     .flags = WIRE_CLIENT_FLAGS,
					     .key = job->key,
					     .key_size = job->op.key_size };
	const struct wire_transfer_range range = { 0,
						   job->caller.wants_only_size ? 0 : UINT32_MAX };

	proxy_transfer_read(&job->parts, &get, &job->descriptor, range, job->deadline_ms);
}

static void wait_for_turn(struct proxy_control *control, struct control_job *job)
{
	if (control->now_ms >= job->deadline_ms || is_abandoned(control, job) || !has_room(job)) {
		finish(control, job,
		       (struct proxy_control_answer){ PROXY_NOT_APPLIED, .status = WIRE_RETRY });
		return;
	}
	if (control->transfer_count == TRANSFERS_MAX)
		return;
	if (!is_upload(job))
		begin_reading(job);
	else
		proxy_transfer_write(&job->parts, &job->op, job->deadline_ms);
	job->state = JOB_TRANSFERRING;
	control->transfer_count++;
	run_transfer(control, job);
}

static void take_request(struct proxy_control *control, struct control_job *job)
{
	const struct proxy_request *request = &job->request;

	if (request->outcome == PROXY_OPEN)
		return;
	if (request->outcome != PROXY_ANSWERED || request->reply.status != PROXY_STATUS_IN_PARTS) {
		finish(control, job, answer_of_request(request));
		return;
	}
	job->descriptor = proxy_request_descriptor(request);
	proxy_request_end(control->proxy, &job->request);
	control->asked_count--;
	job->state = JOB_WAITING;
	wait_for_turn(control, job);
}

static void take_answers(struct proxy_control *control, struct rte_ring *answers)
{
	struct rte_mbuf *mbuf;

	for (uint32_t i = 0; i < REQUEST_LOCAL_ANSWERS_MAX; i++) {
		if (rte_ring_sc_dequeue(answers, (void **)&mbuf) != 0)
			return;
		/* A write would seem too young by a time from before its answer came. */
		read_raw_clock(control);
		proxy_answer(control->proxy, mbuf);
	}
}

bool proxy_control_poll(struct proxy_control *control, uint64_t now_ms)
{
	struct control_job *next;

	set_time(control, now_ms);
	for (uint32_t i = 0; i < control->shared->worker_count; i++)
		take_answers(control, control->shared->cores[i]->local_answers);
	proxy_poll(control->proxy);
	proxy_transfers_run(&control->transfers);
	for (struct control_job *job = TAILQ_FIRST(&control->jobs); job; job = next) {
		next = TAILQ_NEXT(job, link);
		if (job->state == JOB_ASKED)
			take_request(control, job);
		else if (job->state == JOB_WAITING)
			wait_for_turn(control, job);
		else
			run_transfer(control, job);
	}
	proxy_send(control->proxy, PROXY_ALL);
	return control->count > 0;
}

/* ---- beginnings ---- */

uint32_t proxy_control_value_size_max(const struct proxy_control *control, uint32_t key_size)
{
	const struct core_shared *shared = control->shared;
	uint32_t room = route_datagram_size(shared->route, shared->datagram_size_max) -
			WIRE_HEADER_SIZE - WIRE_REQUEST_OP_SIZE - key_size;

	return MAX(MIN(room, shared->value_size_max), shared->large_value_size_max);
}

uint32_t proxy_control_partition_count(const struct proxy_control *control)
{
	return control->shared->partition_count;
}

bool proxy_control_has_slots(const struct proxy_control *control)
{
	return control->shared->has_slots;
}

static int begin_upload(struct proxy_control *control, struct control_job *job)
{
	if (control->upload_count == PROXY_CONTROL_UPLOADS_MAX)
		return -EAGAIN;
	job->bytes = malloc((size_t)job->op.value_size + WIRE_TRAILER_SIZE_MAX);
	if (!job->bytes)
		return -ENOMEM;
	job->op.value = memcpy(job->bytes, job->op.value, job->op.value_size);
	job->state = JOB_WAITING;
	control->upload_count++;
	return 0;
}

static int begin_request(struct proxy_control *control, struct control_job *job)
{
	job->request.reply.status = WIRE_RETRY;
	if (control->asked_count == PROXY_CONTROL_SMALL_MAX ||
	    !proxy_ask_alone(control->proxy, &job->request, &job->op, 0))
		return -EAGAIN;
	job->op.value = NULL;
	control->asked_count++;
	proxy_send(control->proxy, PROXY_ALL);
	return 0;
}

int proxy_control_send(struct proxy_control *control, const struct wire_request_op *op,
		       uint64_t now_ms, const struct proxy_control_caller *caller)
{
	struct control_job *job;
	int error;

	set_time(control, now_ms);
	if (op->value_size - client_flags_size(op) >
	    proxy_control_value_size_max(control, op->key_size))
		return -EMSGSIZE;
	if (control->count == PROXY_CONTROL_REQUESTS_MAX)
		return -EAGAIN;
	job = calloc(1, sizeof(*job));
	if (!job)
		return -ENOMEM;
	job->caller = *caller;
	job->deadline_ms = now_ms + PROXY_CONTROL_LARGE_MS_MAX;
	job->look_ms = now_ms + PROXY_CONTROL_GONE_MS;
	job->op = *op;
	job->op.key = memcpy(job->key, op->key, op->key_size);
	job->parts.all = &control->transfers;
	job->parts.allocate = allocate_value;
	error = proxy_fits(control->proxy, op) ? begin_request(control, job)
					       : begin_upload(control, job);
	if (error != 0) {
		free(job);
		return error;
	}
	TAILQ_INSERT_TAIL(&control->jobs, job, link);
	control->count++;
	return 0;
}
