/* SPDX-License-Identifier: BSD-3-Clause */
/* A share of the CPU, saved up and spent in turns. */
#include "controlplane/migration/copy_budget.h"

#include <assert.h>

/* After the last request the node counts as serving for so long. A worker that gets no CPU sees none either: that is no reason to go faster. */
#define SERVING_MS 1000u
/* What is saved up before copying goes on, and then spent in one turn. Each turn costs the other threads their place on a CPU, however short
 * it is: few long ones disturb less than many short ones.
 */
#define TURN_US 750u
/* However much the thread has to do, after so long something is copied: every move ends. */
#define CLOSED_MS_MAX 50u

/* What was spent before there were requests is not held against those who copy now. */
static void fill(struct copy_budget *budget, uint64_t now_ms)
{
	token_bucket_init(&budget->cpu_us, (uint64_t)budget->share_permille * 1000, TURN_US,
			  now_ms);
	budget->is_saving = false;
}

void copy_budget_init(struct copy_budget *budget, uint32_t share_permille, uint64_t now_ms)
{
	assert(share_permille <= 1000);
	*budget = (struct copy_budget){ .share_permille = share_permille };
	fill(budget, now_ms);
}

static void note(struct copy_budget *budget, const struct copy_load *load, uint64_t now_ms)
{
	if (load->requests != budget->charged.requests)
		budget->asked_ms = now_ms;
	budget->charged = *load;
}

void copy_budget_rest(struct copy_budget *budget, const struct copy_load *load, uint64_t now_ms)
{
	note(budget, load, now_ms);
	budget->is_serving = false;
}

void copy_budget_charge(struct copy_budget *budget, const struct copy_load *load, uint64_t now_ms)
{
	uint64_t used_us = load->cpu_us - budget->charged.cpu_us;
	bool is_asked;

	note(budget, load, now_ms);
	is_asked = now_ms - budget->asked_ms < SERVING_MS;
	if (is_asked && !budget->is_serving)
		fill(budget, now_ms);
	else if (copy_budget_is_limited(budget))
		token_bucket_spend(&budget->cpu_us, used_us);
	budget->is_serving = is_asked;
}

/* From a full bucket to an empty one, then not until it is full again. */
static bool is_turn(struct copy_budget *budget, uint64_t now_ms)
{
	if (!token_bucket_is_open(&budget->cpu_us, now_ms))
		budget->is_saving = true;
	else if (token_bucket_is_full(&budget->cpu_us))
		budget->is_saving = false;
	return !budget->is_saving;
}

bool copy_budget_is_open(struct copy_budget *budget, uint64_t now_ms)
{
	bool is_open = !copy_budget_is_limited(budget) || is_turn(budget, now_ms) ||
		       now_ms == budget->opened_ms || now_ms >= budget->opened_ms + CLOSED_MS_MAX;

	if (is_open)
		budget->opened_ms = now_ms;
	return is_open;
}

bool copy_budget_take_batch(struct copy_budget *budget, uint64_t now_ms)
{
	if (!copy_budget_is_open(budget, now_ms) ||
	    (copy_budget_is_limited(budget) && budget->is_saving && budget->taken_ms == now_ms))
		return false;
	budget->taken_ms = now_ms;
	return true;
}

uint64_t copy_budget_closed_ms(const struct copy_budget *budget, uint64_t now_ms)
{
	uint64_t open_at_ms = token_bucket_full_at_ms(&budget->cpu_us);

	if (!copy_budget_is_limited(budget) || !budget->is_saving)
		return 0;
	if (open_at_ms > budget->opened_ms + CLOSED_MS_MAX)
		open_at_ms = budget->opened_ms + CLOSED_MS_MAX;
	return open_at_ms > now_ms ? open_at_ms - now_ms : 0;
}
