/* SPDX-License-Identifier: BSD-3-Clause */
/* Passes the sampled senders from a worker to the control thread, and weighs them. */
#include "dataplane/worker/request_senders.h"

void request_senders_add(struct request_senders *senders, const struct request_sender *sample)
{
	if (senders->end - __atomic_load_n(&senders->shown_first, __ATOMIC_ACQUIRE) ==
	    REQUEST_SENDERS_MAX)
		return;
	senders->samples[senders->end % REQUEST_SENDERS_MAX] = *sample;
	__atomic_store_n(&senders->end, senders->end + 1, __ATOMIC_RELEASE);
}

void request_senders_end_period(struct request_senders *senders, uint32_t datagrams, uint64_t ms)
{
	__atomic_store_n(&senders->shown_first, senders->shown_end, __ATOMIC_RELEASE);
	senders->shown_end = __atomic_load_n(&senders->end, __ATOMIC_ACQUIRE);
	senders->datagrams_first = senders->datagrams_end;
	senders->datagrams_end = datagrams;
	senders->shown_ms = ms;
}

static const struct request_sender *sample_at(const struct request_senders *senders, uint32_t at)
{
	return &senders->samples[at % REQUEST_SENDERS_MAX];
}

/* Returns the position behind the burst whose first sample is at 'first'. */
static uint32_t find_burst_end(const struct request_senders *senders, uint32_t first)
{
	const uint32_t datagrams_before = sample_at(senders, first)->datagrams_before;
	uint32_t end = first + 1;

	while (end != senders->shown_end &&
	       sample_at(senders, end)->datagrams_before == datagrams_before)
		end++;
	return end;
}

uint32_t request_senders_each(const struct request_senders *senders,
			      void (*take)(void *context, const struct request_sender *sample,
					   uint64_t per_second),
			      void *context)
{
	uint32_t weighed = senders->datagrams_first;
	/* What rounding takes from one sample goes to the next one. */
	double owed = 0.5;

	for (uint32_t at = senders->shown_first; at != senders->shown_end;) {
		const uint32_t end = find_burst_end(senders, at);
		const uint32_t until = end == senders->shown_end
					       ? senders->datagrams_end
					       : sample_at(senders, end)->datagrams_before;
		/* The count and the samples are not read at one instant, so they may overlap. */
		const uint32_t datagrams = (int32_t)(until - weighed) > 0 ? until - weighed : 0;
		const double weight = datagrams * 1000.0 / (double)senders->shown_ms / (end - at);

		weighed += datagrams;
		for (; at != end; at++) {
			const struct request_sender *sample = sample_at(senders, at);
			uint64_t per_second;

			if (sample->op_count == 0)
				continue;
			owed += weight * sample->op_count;
			per_second = (uint64_t)owed;
			owed -= (double)per_second;
			take(context, sample, per_second);
		}
	}
	return senders->shown_end - senders->shown_first;
}
