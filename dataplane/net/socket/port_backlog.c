/* SPDX-License-Identifier: BSD-3-Clause */
/* Estimates the delay in a socket from its bytes, and from the pace at which its worker takes them. */
#include "dataplane/net/socket/port_backlog.h"

bool port_backlog_is_due(struct port_backlog *backlog, uint64_t behind_ms, uint64_t now_ms)
{
	if (backlog->behind_ms != behind_ms)
		*backlog = (struct port_backlog){ .behind_ms = behind_ms,
						  .looked_ms = now_ms,
						  .strained_until_ms = backlog->strained_until_ms };
	return now_ms >= backlog->looked_ms + PORT_BACKLOG_LOOK_MS;
}

/* A fast worker seems slow if it has lost its CPU once, so the first shedding needs two looks. A worker
 * serves after each time of shedding. That measures its pace again, and it answers some clients even if
 * they send faster than it can drop.
 */
void port_backlog_look(struct port_backlog *backlog, uint64_t waiting_size, uint64_t now_ms)
{
	const bool is_long =
		!backlog->is_shedding && waiting_size * (now_ms - backlog->looked_ms) >
						 backlog->taken_size * PORT_BACKLOG_DELAY_MS_MAX;

	backlog->is_shedding =
		is_long && (backlog->was_long || now_ms < backlog->strained_until_ms);
	backlog->was_long = is_long;
	if (backlog->is_shedding)
		backlog->strained_until_ms = now_ms + PORT_BACKLOG_STRAIN_MS;
	backlog->looked_ms = now_ms;
	backlog->taken_size = 0;
}
