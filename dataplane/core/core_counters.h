/* SPDX-License-Identifier: BSD-3-Clause */
/* What one worker core counts: one table, from which the enum, the names and the help texts come. */
#ifndef DATAPLANE_CORE_CORE_COUNTERS_H
#define DATAPLANE_CORE_CORE_COUNTERS_H

#include <assert.h>
#include <stdint.h>

#include "dataplane/net/packet/drop_reason.h"
#include "dataplane/wire/wire_format.h"
#include "dataplane/core/counter_table.h"

/* X(CONSTANT, name, help). The drop reasons of drop_reason.h follow, each as drop_<name>. Every frame received ends as exactly one
 * of: answered (frames_transmitted), a GOODBYE, a drop, or drop_tx_full.
 */
#define CORE_COUNTERS(X)                                                                           \
	X(FRAMES_RECEIVED, frames_received, "frames received by the port")                         \
	X(FRAMES_TRANSMITTED, frames_transmitted, "frames sent by the port")                       \
	X(BYTES_RECEIVED, bytes_received, "bytes of the received frames")                          \
	X(BYTES_TRANSMITTED, bytes_transmitted, "bytes of the sent frames")                        \
	X(ARP_REQUESTS, arp_requests, "ARP requests answered")                                     \
	X(ARP_QUESTIONS, arp_questions, "ARP requests sent to reach other nodes")                  \
	X(ARP_LEARNED, arp_learned, "ARP replies received from other nodes")                       \
	X(ICMP_ECHOES, icmp_echoes, "ICMP echo requests answered")                                 \
	X(HELLOS_CHALLENGED, hellos_challenged, "HELLOs answered with a challenge")                \
	X(HELLOS_GRANTED, hellos_granted, "HELLOs answered with a session")                        \
	X(HELLOS_CLEAR, hellos_clear, "HELLOs answered with a session in clear")                   \
	X(HELLOS_REFUSED, hellos_refused, "HELLOs refused for their ticket, or for lack of one")   \
	X(GOODBYES, goodbyes, "sessions ended by their clients")                                   \
	X(PINGS, pings, "PINGs answered")                                                          \
	X(PONGS, pongs, "PINGs over the data network that other nodes answered")                   \
	X(MAP_REQUESTS, map_requests, "MAP_REQUESTs answered")                                     \
	X(REQUESTS, requests, "REQUESTs executed")                                                 \
	X(REQUESTS_REFUSED, requests_refused, "REQUESTs refused as a whole: bad or too large")     \
	X(REQUESTS_REPEATED, requests_repeated, "copies of a write answered with the first reply") \
	X(REQUESTS_PUT_OFF, requests_put_off, "REQUESTs answered RETRY as a whole")                \
	X(TCP_TIMEOUTS, tcp_timeouts, "operations of TCP clients that got no answer in time")      \
	X(REPLAY_WINDOWS_FULL, replay_windows_full,                                                \
	  "writes put off because too many sessions write")                                        \
	X(REPLAY_EVICTIONS, replay_evictions,                                                      \
	  "blocks of remembered replies that were reused within 30 seconds")                       \
	X(FORWARDS_SENT, forwards_sent, "requests forwarded to the node that owns their keys")     \
	X(FORWARDS_RECEIVED, forwards_received, "requests that other nodes forwarded to this one") \
	X(FORWARDS_STALE, forwards_stale, "of those, made for another epoch of the partition")     \
	X(FORWARD_REPLIES, forward_replies, "replies of other nodes passed on to clients")         \
	X(COPIES_SENT, copies_sent, "datagrams sent to replicas, including repeated ones")         \
	X(DATAGRAMS_SEALED, datagrams_sealed, "datagrams encrypted for other nodes")               \
	X(DATAGRAMS_OPENED, datagrams_opened, "encrypted datagrams accepted from other nodes")     \
	X(DATAGRAMS_UNSEALED, datagrams_unsealed,                                                  \
	  "datagrams sent in clear, because the other node does not seal as this one does")        \
	X(SEGMENTS_SENT, segments_sent, "frames sent with fragments of datagrams")                 \
	X(SEGMENTS_RECEIVED, segments_received, "such frames received")                            \
	X(WRITES_SHED, writes_shed, "requests dropped because writes overload the node")           \
	X(REPLIES_HELD, replies_held, "replies that waited for a replica")                         \
	X(REQUESTS_PARKED, requests_parked, "requests that waited for the end of a migration")     \
	X(PARKED_REFUSED, parked_refused, "of those, answered RETRY: too many, or for too long")   \
	X(KEYS_RESERVED, keys_reserved,                                                            \
	  "times that a busy key was reserved for a script or a similar command")                  \
	X(RESERVATION_WAITS, reservation_waits, "requests that waited for a reserved key")         \
	X(SLOW_REQUESTS, slow_requests,                                                            \
	  "requests that took longer than the limit of the slow log")                              \
	X(LOCAL_ANSWERS, local_answers, "replies to the node's own control thread")                \
	X(HANDED_TO_PORT, handed_to_port, "datagrams passed to the worker of their UDP port")      \
	X(HANDED_TO_OWNER, handed_to_owner, "writes passed to the worker of their partition")      \
	X(HANDED_TO_QUEUE, handed_to_queue, "replies passed to a worker that has a queue")         \
	X(HANDED_RECEIVED, handed_received, "packets received from other workers and control")     \
	X(OP_GET, op_get, "GETs executed")                                                         \
	X(OP_SET, op_set, "SETs executed")                                                         \
	X(OP_DELETE, op_delete, "DELETEs executed")                                                \
	X(OP_ADD, op_add, "ADDs executed")                                                         \
	X(OP_REPLACE, op_replace, "REPLACEs executed")                                             \
	X(OP_CAS, op_cas, "CASes executed")                                                        \
	X(OP_INCREMENT, op_increment, "INCREMENTs executed")                                       \
	X(OP_APPEND, op_append, "APPENDs executed")                                                \
	X(OP_TOUCH, op_touch, "TOUCHes executed")                                                  \
	X(OP_GET_AND_TOUCH, op_get_and_touch, "GET_AND_TOUCHes executed")                          \
	X(OP_EXISTS, op_exists, "EXISTSes executed")                                               \
	X(OP_TTL, op_ttl, "TTLs executed")                                                         \
	X(OP_GET_PART, op_get_part, "GET_PARTs executed")                                          \
	X(OP_PUT_PART, op_put_part, "PUT_PARTs executed")                                          \
	X(OP_FLUSH, op_flush, "FLUSHes executed")                                                  \
	X(OP_COUNT, op_count, "COUNTs executed")                                                   \
	X(OP_PREPEND, op_prepend, "PREPENDs executed")                                             \
	X(OP_RECALL, op_recall, "RECALLs executed")                                                \
	X(OP_META, op_meta, "METAs executed")                                                      \
	X(OP_KEYS, op_keys, "pages of keys listed or counted")                                     \
	X(DIRECT_READS, direct_reads, "GETs of TCP clients that needed no request")                \
	X(GET_MISSES, get_misses, "GETs and GET_AND_TOUCHes that found nothing")                   \
	X(STATUS_OK, status_ok, "operations answered OK")                                          \
	X(STATUS_NOT_FOUND, status_not_found, "operations answered NOT_FOUND")                     \
	X(STATUS_EXISTS, status_exists, "operations answered EXISTS")                              \
	X(STATUS_VERSION_MISMATCH, status_version_mismatch,                                        \
	  "operations answered VERSION_MISMATCH")                                                  \
	X(STATUS_NOT_A_NUMBER, status_not_a_number, "operations answered NOT_A_NUMBER")            \
	X(STATUS_TOO_LARGE, status_too_large, "operations answered TOO_LARGE")                     \
	X(STATUS_NO_SPACE, status_no_space, "operations answered NO_SPACE: memory is full")        \
	X(STATUS_BAD_REQUEST, status_bad_request, "operations answered BAD_REQUEST")               \
	X(STATUS_UNSUPPORTED, status_unsupported, "operations answered UNSUPPORTED")               \
	X(STATUS_NOT_OWNER, status_not_owner, "operations answered NOT_OWNER")                     \
	X(STATUS_RETRY, status_retry, "operations answered RETRY")                                 \
	X(STATUS_UNAVAILABLE, status_unavailable, "operations answered UNAVAILABLE")               \
	X(NEED_HELLOS, need_hellos, "requests answered NEED_HELLO: no valid session")              \
	X(STATUS_NO_UPLOAD, status_no_upload, "operations answered NO_UPLOAD")                     \
	X(STATUS_TOO_FEW_COPIES, status_too_few_copies,                                            \
	  "writes answered TOO_FEW_COPIES: fewer are in step than cluster.copies_min")             \
	X(STATUS_DENIED, status_denied, "operations answered DENIED: their user may not do that")  \
	X(REMOVED_USER_DENIALS, removed_user_denials,                                              \
	  "operations and TCP logins denied because their secret or user was removed")             \
	X(NO_SPACE_AT_BACKUP, no_space_at_backup,                                                  \
	  "writes answered NO_SPACE because a replica on another node is full")                    \
	X(WRITES_AWAITING_MEMORY, writes_awaiting_memory,                                          \
	  "writes answered RETRY while memory is freed, here or at a replica")                     \
	X(LANES_IN_FULL, lanes_in_full, "copies and COPYs refused: too many lanes lead here")      \
	X(RECALL_LIST_FULL, recall_list_full, "recalled writes that found no room to be noted")    \
	X(PACKET_BUFFERS_FULL, packet_buffers_full, "datagrams and segments that found no buffer") \
	X(UPLOADS_FULL, uploads_full, "pieces of large values put off: too many uploads")          \
	X(HEARTBEATS, heartbeats, "rounds of the polling loop")                                    \
	X(BUSY_TURNS, busy_turns, "rounds that found a packet")                                    \
	X(SLEEPS, sleeps, "sleeps while no packets came")

enum core_counter {
#define CORE_COUNTER_ENUM(constant, name, help) COUNT_##constant,
	CORE_COUNTERS(CORE_COUNTER_ENUM)
#undef CORE_COUNTER_ENUM
		COUNT_DROP_FIRST, /* COUNT_DROP_FIRST + enum drop_reason - 1 */
	CORE_COUNTER_COUNT = COUNT_DROP_FIRST + DROP_REASON_COUNT - 1,
};

/* Counters by opcode and by status stand in the order of their numbers. */
static_assert(COUNT_OP_GET + WIRE_KEYS - WIRE_GET == COUNT_OP_KEYS,
	      "op_* in the order of enum wire_opcode");
static_assert(COUNT_STATUS_OK + WIRE_NEED_HELLO == COUNT_NEED_HELLOS &&
		      COUNT_STATUS_OK + WIRE_DENIED == COUNT_STATUS_DENIED,
	      "status_* in the order of enum wire_status");

/* Thread safety: the owner core adds; any thread reads single counters, which are naturally atomic. */
struct core_counters {
	_Alignas(64) uint64_t values[CORE_COUNTER_COUNT];
};

static inline void core_count_add(struct core_counters *counters, uint32_t counter, uint64_t count)
{
	__atomic_store_n(&counters->values[counter], counters->values[counter] + count,
			 __ATOMIC_RELAXED);
}

static inline void core_count(struct core_counters *counters, uint32_t counter)
{
	core_count_add(counters, counter, 1);
}

/* 'opcode' is a known one. */
static inline void core_count_op(struct core_counters *counters, uint8_t opcode)
{
	core_count(counters, COUNT_OP_GET + (uint32_t)opcode - WIRE_GET);
}

/* 'reason' is not DROP_NONE. */
static inline void core_count_drop(struct core_counters *counters, enum drop_reason reason)
{
	core_count(counters, COUNT_DROP_FIRST + (uint32_t)reason - 1);
}

static inline uint64_t core_counter_read(const struct core_counters *counters, uint32_t counter)
{
	return __atomic_load_n(&counters->values[counter], __ATOMIC_RELAXED);
}

/* Grows while clients send requests. Not all packets count: nodes ask each other every second whether they are there. */
static inline uint64_t core_counters_asked(const struct core_counters *counters)
{
	return counters->values[COUNT_REQUESTS] + counters->values[COUNT_FORWARDS_SENT] +
	       counters->values[COUNT_REQUESTS_PARKED];
}

/* Of struct core_counters; its rows stand in the order of enum core_counter. */
extern const struct counter_table core_counter_table;

#endif
