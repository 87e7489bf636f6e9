/* SPDX-License-Identifier: BSD-3-Clause */
/* Declares the steps of a load worker's loop. The worker's thread calls them unless a comment says
 * otherwise. A flow is one session, and a place is one worker of one node.
 */
#ifndef LOADGEN_LOAD_STEPS_H
#define LOADGEN_LOAD_STEPS_H

#include "dataplane/loadgen/load_worker.h"

/* --- load_connect.c: flows and sessions --- */

/* Advances the phase LOAD_CONNECT: the first session learns how many workers the server has, and
 * then the others are opened. Call it repeatedly until all are open.
 */
void load_connect_step(struct load_worker *worker);

/* Assigns sessions to each server worker in the map that has less than its share. Call it often. */
void load_connect_share(struct load_worker *worker, uint64_t now);

/* Returns how many sessions each server worker is to have: as many as were asked for, if they fit.
 */
uint32_t load_connect_flows_per_place(const struct load_worker *worker);

/* Rebuilds the list of open sessions for each server worker. */
void load_connect_list(struct load_worker *worker);

/* Sends HELLO for sessions that are not open, and renews those whose sequence numbers run out.
 * 'now' is in ticks.
 */
void load_connect_greet(struct load_worker *worker, uint64_t now);

/* Requests the next missing page of the partition map on the session 'flow'. */
void load_connect_ask_map(struct load_worker *worker, struct flow *flow, uint64_t now);

/* Asks for the map again when no answer has come. */
void load_connect_repeat_map(struct load_worker *worker, uint64_t now);

/* Handles a MAP_REPLY, which carries one page of the partition map. */
void load_connect_take_map(struct load_worker *worker, struct flow *flow,
			   const struct wire_header *header,
			   const struct transport_datagram *datagram, uint64_t now);

/* Routes the operation's partition to the owner that a NOT_OWNER reply names. Returns false if it
 * names none, or without --follow-map.
 */
bool load_connect_redirect(struct load_worker *worker, const struct operation *operation,
			   const struct wire_reply_op *reply);

/* Ends the sessions, so that they take no room at the server. The worker's thread has ended. */
void load_connect_leave(struct load_worker *worker);

/* --- load_seal.c: sealed sessions, for a run with a login --- */

/* Fetches a ticket when that is due. Returns whether sessions can be opened. Call it several times
 * a second.
 */
bool load_seal_look_after(struct load_worker *worker, uint64_t now);

/* Seals the datagrams if the run has a login, and sends them. */
void load_seal_send(struct load_worker *worker, struct transport_datagram *datagrams,
		    uint32_t count);

/* Decrypts a received datagram; one that is not authentic becomes empty. Returns false for an
 * unencrypted datagram that the caller must ignore.
 */
bool load_seal_open(struct load_worker *worker, struct transport_datagram *datagram, uint64_t now);

void load_seal_fini(struct load_worker *worker);

/* --- load_send.c: datagrams by plan, or as replies come in --- */

/* Sends up to a burst of datagrams to keep settings->outstanding_max in flight (closed loop), and
 * returns how many. 'now' is in ticks.
 */
uint32_t load_send_closed(struct load_worker *worker, uint64_t now);

/* Sends up to a burst of the datagrams that are due at the planned rate (open loop), and returns
 * how many. Operations that follow up on a reply go first.
 */
uint32_t load_send_open(struct load_worker *worker, uint64_t now);

/* Sends up to a burst of datagrams with postponed operations that are due again. Returns how many.
 */
uint32_t load_send_put_off(struct load_worker *worker, uint64_t now);

/* Returns the tick at which LOAD_RUN stops sending. An open loop may still send what was planned
 * before its end, until that counts as late.
 */
uint64_t load_send_end(const struct load_worker *worker);

/* Counts as late what a run at a fixed rate has planned but never sent. Call it at the run's end.
 */
void load_send_count_unsent(struct load_worker *worker);

/* Sends a request again, byte by byte the same but for a new session's id and token. */
void load_send_again(struct load_worker *worker, struct flow *flow, struct request *request,
		     uint64_t now);

/* Sends parts of large values, a few at a time. Returns how many. */
uint32_t load_send_parts(struct load_worker *worker, uint64_t now);

/* Returns a session to the owner of the operation's key that can take another request, or NULL. */
struct flow *load_send_flow_for(struct load_worker *worker, const struct operation *operation);

/* --- load_reply.c: datagrams that came in --- */

/* Takes one received datagram: matches it with its request, checks and counts every operation,
 * frees the request's place. 'now' is when it was received, in ticks.
 */
void load_reply_take(struct load_worker *worker, const struct transport_datagram *datagram,
		     uint64_t now);

/* Gives a request up: no reply will be waited for. */
void load_reply_give_up(struct load_worker *worker, struct flow *flow, struct request *request);

/* Checks and counts an operation whose value went in parts. 'reply' is NULL if its outcome is
 * unknown.
 */
void load_reply_take_large(struct load_worker *worker, struct operation *operation,
			   uint64_t planned, const struct wire_reply_op *reply, uint64_t now);

/* --- load_large.c: values in parts --- */

/* Returns whether a value of 'size' bytes is too large for one request of this kind. The server
 * must have answered HELLO.
 */
bool load_large_is_needed(const struct load_worker *worker, unsigned kind, uint32_t size);

/* Creates the state of a worker's transfers of large values. Returns NULL if there is no memory.
 * The caller releases it with free().
 */
struct load_large *load_large_create(const struct load_worker *worker);

/* Queues an operation on a large value. Returns false if the queue is full. */
bool load_large_add(struct load_worker *worker, const struct operation *operation,
		    uint64_t planned);

/* Returns whether the queue of large values has room for the operations of one more datagram. */
bool load_large_has_room(const struct load_worker *worker);

/* Moves the large writes among these operations into the queue of large values, which must have
 * room; returns how many operations stay.
 */
uint32_t load_large_take_writes(struct load_worker *worker, struct operation *operations,
				uint32_t count, uint64_t planned);

/* Starts queued transfers. Returns whether load_large_next() may have a request. */
bool load_large_prepare(struct load_worker *worker, uint64_t now);

/* Returns the next request for a large value, and its session in '*flow', or NULL if none is due.
 */
struct request *load_large_next(struct load_worker *worker, uint64_t now, struct flow **flow);

/* Writes the operation of a request from load_large_next(); returns the byte behind it. */
uint8_t *load_large_write(const struct load_worker *worker, const struct request *request,
			  uint8_t *at);

/* Handles the reply to a request for a large value, and ends the request. 'reply' is NULL if none
 * will come.
 */
void load_large_take(struct load_worker *worker, struct request *request,
		     const struct wire_reply_op *reply, uint64_t now);

/* A load phase fails when nothing has been executed for so long. A failover takes less. */
#define LOAD_REFUSED_SECONDS 30u

/* Notes that an operation or a part was refused with 'status' outside the measured run, and will be
 * sent again.
 */
void load_reply_note_refusal(struct load_worker *worker, unsigned status, uint64_t now);

#endif
