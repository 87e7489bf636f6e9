/* SPDX-License-Identifier: BSD-3-Clause */
/* A slice has as many bytes as the last one showed to pass in a third of the time-out. */
#include "controlplane/ctl/bulk/transfer.h"

#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/placement/restore_notice.h"
#include "controlplane/ctl/bulk/admin_retry.h"
#include "controlplane/ctl/data_client.h"
#include "controlplane/util/printable.h"

#define SLICE_BYTES_MIN 2048u
#define SLICE_BYTES_FIRST 8192u
#define SLICE_MS_MAX 1000u
/* Bytes of an operation and its reply beside key and value, roughly. */
#define OVERHEAD_SIZE 24u
#define ATTEMPTS_MAX 3u
/* A restore gives notice so often, and all members have heard it within this time. */
#define NOTICE_MS (RESTORE_NOTICE_MS / 3)
/* A datagram of the smallest MTU has room for a part of a large value beside such a key. */
#define KEY_SIZE_AT_ANY_MTU 196u

/* ---- life ---- */

struct transfer *transfer_open(struct ctl *ctl, enum ctl_exit *code)
{
	struct transfer *transfer = calloc(1, sizeof(*transfer));

	if (!transfer) {
		*code = command_fail(ctl, CTL_ERROR, "out of memory");
		return NULL;
	}
	transfer->ctl = ctl;
	transfer->slice_bytes = SLICE_BYTES_FIRST;
	*code = data_client_open_bulk(ctl, &transfer->client);
	if (*code != CTL_OK) {
		free(transfer);
		return NULL;
	}
	mallopt(M_TRIM_THRESHOLD, 4 * TRANSFER_BYTES_MAX); /* the next slice needs the same pages */
	command_catch_signals();
	return transfer;
}

void transfer_destroy(struct transfer *transfer)
{
	if (transfer)
		godwit_close(transfer->client);
	free(transfer);
}

void transfer_close(struct transfer *transfer)
{
	transfer_destroy(transfer);
	command_raise_caught_signal();
}

/* ---- slices ---- */

/* Adds operation 'index' to the slice, unless there is nothing to do for it. False: it does not fit. */
static bool add(struct transfer *transfer, const struct transfer_job *job, size_t index,
		size_t *bytes)
{
	struct godwit_operation *operation = &transfer->operations[transfer->count];
	size_t size = 0;

	*operation = (struct godwit_operation){ 0 };
	if (!job->describe(job->context, index, operation, &size))
		return true;
	size += operation->key_size + operation->value_size + OVERHEAD_SIZE;
	if (transfer->count > 0 && *bytes + size > transfer->slice_bytes)
		return false;
	*bytes += size;
	transfer->indexes[transfer->count++] = (uint16_t)index;
	return true;
}

static uint64_t slice_ms_of(const struct transfer *transfer)
{
	return MIN(transfer->ctl->timeout_ms / 3, SLICE_MS_MAX);
}

static void adapt(struct transfer *transfer, size_t bytes, bool has_losses)
{
	uint64_t slice_ms = slice_ms_of(transfer);
	size_t next = MAX(transfer->slice_bytes, 2 * bytes);

	if (has_losses)
		next = MIN(transfer->slice_bytes, bytes) / 8;
	else if (transfer->took_ms > slice_ms / 2)
		next = bytes * slice_ms / transfer->took_ms;
	transfer->slice_bytes = MIN(MAX(next, SLICE_BYTES_MIN), TRANSFER_BYTES_MAX);
}

static bool may_pass(enum godwit_status status)
{
	return status == GODWIT_TIMEOUT || status == GODWIT_UNKNOWN || status == GODWIT_NO_SERVER ||
	       status == GODWIT_RETRY || status == GODWIT_NOT_OWNER ||
	       status == GODWIT_UNAVAILABLE || status == GODWIT_TOO_FEW_COPIES;
}

/* No item is stored meanwhile, so this does not wait for a cluster that is unavailable. */
static bool notify_of_restore(struct admin_retry *retry)
{
	json_t *request = json_object();
	json_t *reply =
		request ? admin_retry_send(retry, "/v1/cluster/restore-notice", request, 0) : NULL;
	const bool is_taken = reply;

	json_decref(request);
	json_decref(reply);
	return is_taken;
}

/* A restore goes on without a notice, because only a nearly full cluster needs one. */
static void give_notice(struct transfer *transfer)
{
	const uint64_t asked_ms = command_steady_ms();
	uint64_t answered_ms;
	bool is_taken;

	if (!transfer->is_restore || asked_ms < transfer->notice_due_ms)
		return;
	is_taken = notify_of_restore(transfer->retry);
	answered_ms = command_steady_ms();
	transfer->stalled_ms += answered_ms - asked_ms;
	transfer->notice_due_ms = answered_ms + NOTICE_MS;
	if (!is_taken)
		return;
	if (answered_ms >= transfer->notice_ends_ms)
		transfer->notice_known_ms = transfer->notice_due_ms;
	transfer->notice_ends_ms = asked_ms + RESTORE_NOTICE_MS;
}

static bool is_to_repeat(struct transfer *transfer, enum godwit_status status, uint16_t index)
{
	if (status == GODWIT_NO_SPACE)
		return command_steady_ms() - transfer->took_ms < transfer->notice_known_ms;
	return may_pass(status) && (transfer->stalled_ms < transfer->patience_ms ||
				    ++transfer->attempts[index] < ATTEMPTS_MAX);
}

/* Hands out the results. Returns how many are to be repeated; their indexes are moved to the front. */
static size_t take_results(struct transfer *transfer, const struct transfer_job *job)
{
	size_t repeated = 0;

	for (size_t i = 0; i < transfer->count; i++) {
		enum godwit_status status = transfer->results[i].status;
		uint16_t index = transfer->indexes[i];

		if (status == GODWIT_OK || status == GODWIT_NOT_FOUND ||
		    status == GODWIT_EXISTS_ALREADY) {
			job->take(job->context, index, &transfer->results[i]);
		} else if (is_to_repeat(transfer, status, index)) {
			transfer->indexes[repeated++] = index;
		} else if (transfer->status == GODWIT_OK) {
			transfer->status = status;
			transfer->failed = index;
		}
	}
	return repeated;
}

/* Runs a slice from the front of the queue. Returns where the queue begins now. */
static size_t run_slice(struct transfer *transfer, const struct transfer_job *job, size_t first)
{
	uint64_t begun_ms = command_steady_ms();
	size_t bytes = 0, repeated;

	transfer->now_ms = command_unix_ms();
	transfer->count = 0;
	while (first < job->count && add(transfer, job, transfer->queue[first], &bytes))
		first++;
	if (transfer->count == 0)
		return first;
	godwit_execute(transfer->client, transfer->operations, transfer->count, transfer->results);
	transfer->took_ms = command_steady_ms() - begun_ms;
	transfer->now_ms = command_unix_ms();
	repeated = take_results(transfer, job);
	adapt(transfer, bytes, repeated > 0);
	if (repeated > 0 && transfer->took_ms < slice_ms_of(transfer)) /* refused at once */
		transfer->ctl->pause(transfer->ctl, (uint32_t)slice_ms_of(transfer));
	if (repeated == transfer->count)
		transfer->stalled_ms += command_steady_ms() - begun_ms;
	else
		transfer->stalled_ms = 0;
	memcpy(transfer->queue + first - repeated, transfer->indexes, repeated * sizeof(uint16_t));
	return first - repeated;
}

bool transfer_run(struct transfer *transfer, const struct transfer_job *job)
{
	size_t first = 0;

	transfer->status = GODWIT_OK;
	transfer->failed = 0;
	memset(transfer->attempts, 0, job->count);
	for (size_t i = 0; i < job->count; i++)
		transfer->queue[i] = (uint16_t)i;
	while (first < job->count && transfer->status == GODWIT_OK && !command_is_interrupted()) {
		give_notice(transfer);
		first = run_slice(transfer, job, first);
	}
	return first == job->count && transfer->status == GODWIT_OK;
}

/* ---- failures ---- */

static const char *advice_for(enum godwit_status status, size_t key_size)
{
	switch (status) {
	case GODWIT_TOO_LARGE:
		return key_size <= KEY_SIZE_AT_ANY_MTU ? "; raise storage.value_size_max"
						       : "; raise storage.value_size_max, or "
							 "data.mtu if that is below 630: "
							 "it leaves no room beside so long a key";
	case GODWIT_NO_SPACE:
		return "; godwitctl cluster check names the full node and the option to raise";
	case GODWIT_TOO_FEW_COPIES:
		return "; run godwitctl cluster check";
	case GODWIT_DENIED:
		return "; users.file does not give this user the right or the key";
	default:
		return may_pass(status) ? "; run godwitctl cluster check, or raise --timeout" : "";
	}
}

enum ctl_exit transfer_complain(const struct transfer *transfer, const char *where,
				const uint8_t *key, size_t key_size)
{
	FILE *err = transfer->ctl->err;

	if (transfer->status == GODWIT_OK)
		return command_fail(transfer->ctl, CTL_ERROR, "interrupted by a signal");
	flockfile(err);
	fprintf(err, "godwitctl: %s", where);
	printable_write(key, key_size, "", err);
	fprintf(err, ": %s%s\n", godwit_status_text(transfer->status),
		advice_for(transfer->status, key_size));
	data_client_explain(transfer->ctl, transfer->client, transfer->status);
	funlockfile(err);
	return CTL_ERROR;
}
