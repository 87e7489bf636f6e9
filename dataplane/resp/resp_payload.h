/* SPDX-License-Identifier: BSD-3-Clause */
/* Converts between an item and the payload of DUMP and RESTORE. Users keep payloads, so every later
 * release must read this format. Numbers are encoded as in wire_codec.h.
 *
 *   0 "GW" | 2 version u8, which is 1 | 3 type u8: 0 string, 1 hash | 4 client_flags u32 |
 *   8 the value, for a hash as in wire_hash.h | XXH3-64 of all earlier bytes u64
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_PAYLOAD_H
#define DATAPLANE_RESP_RESP_PAYLOAD_H

#include "dataplane/resp/resp_working_copy.h"

/* A payload is so many bytes longer than its value. */
#define RESP_PAYLOAD_OVERHEAD 16u

/* Returns the payload of an existing key, as a reply that owns it. */
struct resp_reply resp_payload_dump(struct resp_working_copy *working);

/* Checks the whole payload, and gives the key its value, type and client flags. Returns OK, or an
 * error after which the key is unchanged.
 */
struct resp_reply resp_payload_restore(struct resp_working_copy *working, struct resp_word payload);

#endif
