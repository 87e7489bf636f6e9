/* SPDX-License-Identifier: BSD-3-Clause */
/* Executes increments, appends and changes of expiry, which make a new item out of the old one.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#ifndef DATAPLANE_WORKER_REQUEST_UPDATE_H
#define DATAPLANE_WORKER_REQUEST_UPDATE_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/wire/wire_format.h"

struct execution;
struct item;

/* Each of these functions executes and answers the operation of its name (wire_format.h). The new
 * item inherits whatever the operation does not change.
 */
void request_increment(const struct execution *e);
void request_count(const struct execution *e);
void request_append(const struct execution *e);
void request_prepend(const struct execution *e);
void request_touch(const struct execution *e);
void request_get_and_touch(const struct execution *e);

/* Publishes 'old' with another expiry, and with its extended metadata. If it has none, 'keeps_cas'
 * adds some to keep the CAS value, as far as memory allows. '*item' is set on WIRE_OK.
 */
enum wire_status request_publish_touched(const struct execution *e, const struct item *old,
					 uint64_t expires_at_ms, bool keeps_cas,
					 const struct item **item);

#endif
