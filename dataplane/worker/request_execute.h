/* SPDX-License-Identifier: BSD-3-Clause */
/* What each operation does to a looked-up key. */
#ifndef DATAPLANE_WORKER_REQUEST_EXECUTE_H
#define DATAPLANE_WORKER_REQUEST_EXECUTE_H

#include <stdint.h>

#include "dataplane/core/core_state.h"

/* Executes operations first..end-1 of the core's batch, which were looked up, and adds their replies to 'request'. An operation that was
 * refused only gets its reply. Bytes of the operation itself are not read any more once its reply is written.
 */
void request_execute(struct core *core, struct request *request, uint32_t first, uint32_t end);

#endif
