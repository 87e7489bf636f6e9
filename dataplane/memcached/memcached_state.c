/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds what the files of memcached's protocols share. It maps statuses to results in one place, so
 * small and large values fail alike.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/memcached/memcached_state.h"

enum memcached_result memcached_result_of_status(uint8_t status)
{
	switch (status) {
	case WIRE_OK:
	case PROXY_STATUS_IN_PARTS:
		return MEMCACHED_DONE;
	case WIRE_NOT_FOUND:
		return MEMCACHED_ABSENT;
	case WIRE_EXISTS_ALREADY:
		return MEMCACHED_PRESENT;
	case WIRE_VERSION_MISMATCH:
		return MEMCACHED_CHANGED;
	case WIRE_NOT_A_NUMBER:
		return MEMCACHED_NO_NUMBER;
	case WIRE_TOO_LARGE:
		return MEMCACHED_TOO_LARGE;
	case WIRE_NO_SPACE:
		return MEMCACHED_NO_MEMORY;
	case WIRE_TOO_FEW_COPIES:
		return MEMCACHED_TOO_FEW_COPIES;
	default:
		return MEMCACHED_REFUSED;
	}
}

enum front_refusal_kind memcached_reason_of(enum memcached_result result)
{
	switch (result) {
	case MEMCACHED_TOO_LARGE:
		return FRONT_REFUSAL_TOO_LARGE;
	case MEMCACHED_NO_MEMORY:
		return FRONT_REFUSAL_NO_MEMORY;
	case MEMCACHED_NO_NUMBER:
	case MEMCACHED_BAD_DATA:
		return FRONT_REFUSAL_COMMAND;
	default:
		return FRONT_REFUSAL_CLUSTER;
	}
}

bool memcached_removes_key(const struct memcached_session *session, uint8_t verb, bool has_cas,
			   enum memcached_result result)
{
	enum front_write write = FRONT_WRITE_DEPENDS;

	if (verb == MEMCACHED_SET && !has_cas)
		write = FRONT_WRITE_REPLACES;
	return front_removes_key(session->front.host, write, memcached_reason_of(result));
}
