/* SPDX-License-Identifier: BSD-3-Clause */
/* Many operations, as of an export or import, in slices that the network carries well within the time-out. */
#ifndef CONTROLPLANE_CTL_TRANSFER_H
#define CONTROLPLANE_CTL_TRANSFER_H

#include "controlplane/ctl/command.h"
#include "dataplane/client/godwit.h"

#define TRANSFER_COUNT_MAX 8192u
/* Of a slice, unless it is one value. */
#define TRANSFER_BYTES_MAX (4u << 20)

/* Operations that may be executed in any order, and more than once. */
struct transfer_job {
	size_t count; /* at most TRANSFER_COUNT_MAX */
	void *context;

	/* Fills in operation 'i' just before it is sent, and '*reply_size' if a value will come. False: there is nothing to do for 'i'. */
	bool (*describe)(void *context, size_t i, struct godwit_operation *operation,
			 size_t *reply_size);

	/* Its outcome: GODWIT_OK, GODWIT_NOT_FOUND or GODWIT_EXISTS_ALREADY. The value is valid until the call returns. */
	void (*take)(void *context, size_t i, const struct godwit_result *result);
};

struct admin_retry;

struct transfer {
	/* The caller may set it: attempts count only when no operation has ended for so long. */
	uint32_t patience_ms;
	/* If the caller sets these, jobs give the cluster notice (restore_notice.h). */
	bool is_restore;
	struct admin_retry *retry;

	uint64_t took_ms; /* the last slice */
	uint64_t now_ms;  /* unix; when it was made, for describe(), or answered, for take() */

	/* The first operation that has failed: */
	size_t failed;
	enum godwit_status status; /* GODWIT_OK: none, the user has interrupted */

	struct ctl *ctl;
	struct godwit *client;
	size_t slice_bytes;
	uint64_t notice_due_ms;
	uint64_t notice_ends_ms;
	uint64_t notice_known_ms;             /* by then all members have heard it */
	uint64_t stalled_ms;                  /* since an operation has ended */
	uint16_t queue[TRANSFER_COUNT_MAX];   /* the job's indexes in the order of their turns */
	uint8_t attempts[TRANSFER_COUNT_MAX]; /* by index */

	/* The present slice: */
	size_t count;
	uint16_t indexes[TRANSFER_COUNT_MAX];
	struct godwit_operation operations[TRANSFER_COUNT_MAX];
	struct godwit_result results[TRANSFER_COUNT_MAX];
};

/* Opens the data port. NULL after a line to ctl->err, and '*code' tells. Until it is closed, the first SIGINT, SIGTERM or SIGHUP only ends
 * system calls and jobs, so that the command can say how far it has come; transfer_close() then ends the process by that signal.
 */
struct transfer *transfer_open(struct ctl *ctl, enum ctl_exit *code);
void transfer_close(struct transfer *transfer);

/* Closes one of several transfers. A signal then ends the process only when the last is closed. */
void transfer_destroy(struct transfer *transfer);

/* Runs all operations, and repeats those that get no answer a few times. False: it has stopped at a failure, and some were not taken. */
bool transfer_run(struct transfer *transfer, const struct transfer_job *job);

/* Says why it has stopped, after 'where', with the key of 'failed'. Returns CTL_ERROR. */
enum ctl_exit transfer_complain(const struct transfer *transfer, const char *where,
				const uint8_t *key, size_t key_size);

#endif
