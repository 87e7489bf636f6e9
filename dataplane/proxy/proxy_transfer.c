/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads or writes a large value in parts, each of which is one request. wire_transfer.h chooses the
 * parts. A transfer stays within its owner's window, and ends by its deadline.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#include "dataplane/proxy/proxy.h"

#include <assert.h>

#include "dataplane/core/core_state.h"
#include "dataplane/proxy/proxy_answer.h"
#include "dataplane/proxy/proxy_local.h"
#include "dataplane/proxy/proxy_pace.h"
#include "dataplane/wire/wire_meta.h"

/* A transfer with no part under way checks its deadline, and looks for a free datagram, at this
 * interval.
 */
#define IDLE_LOOK_MS 4u

static_assert(PROXY_TRANSFER_PARTS_MAX == 32, "a bit for each");
static_assert(LARGE_VALUE_SIZE_MAX < WIRE_TRANSFER_SIZE_MAX + 1, "all that is stored can be read");

static uint32_t put_part_size(const struct proxy_transfer *transfer)
{
	return wire_put_part_room(proxy_datagram_size(transfer->all->proxy),
				  transfer->whole.key_size);
}

/* Moves the transfer to 'list', or with NULL out of all lists. */
static void move_to(struct proxy_transfer *transfer, struct proxy_transfer_list *list)
{
	if (transfer->list == list)
		return;
	if (transfer->list)
		TAILQ_REMOVE(transfer->list, transfer, link);
	if (list)
		TAILQ_INSERT_TAIL(list, transfer, link);
	transfer->list = list;
}

/* ---- the end ---- */

static void give_up_parts(struct proxy_transfer *transfer)
{
	for (uint32_t left = transfer->open; left != 0; left &= left - 1)
		proxy_request_limit(&transfer->parts[__builtin_ctz(left)].request, 0);
}

static void fail(struct proxy_transfer *transfer, enum proxy_outcome outcome, uint8_t status)
{
	if (wire_transfer_is_over(&transfer->machine))
		return;
	transfer->outcome = (uint8_t)outcome;
	wire_transfer_stop(&transfer->machine, status);
}

void proxy_transfer_cancel(struct proxy_transfer *transfer)
{
	bool is_sent = transfer->machine.state == WIRE_TRANSFER_PUBLISHING;

	if (!transfer->is_moving)
		return;
	fail(transfer, is_sent ? PROXY_UNKNOWN : PROXY_NOT_APPLIED, WIRE_RETRY);
	give_up_parts(transfer);
	move_to(transfer, &transfer->all->ready);
}

/* Takes back a value that was offered to a local worker. Returns false while the worker is copying
 * it.
 */
static bool withdraw_offer(struct proxy_transfer *transfer)
{
	if (transfer->offer && value_offer_withdraw(transfer->offer))
		transfer->offer = NULL;
	return !transfer->offer;
}

void proxy_transfer_fini(struct proxy_transfer *transfer)
{
	if (!transfer->is_moving)
		return;
	/* This spins only when the thread stops, and only until the worker has copied the value. */
	while (!withdraw_offer(transfer))
		rte_pause();
	for (; transfer->open != 0; transfer->open &= transfer->open - 1)
		proxy_request_end(transfer->all->proxy,
				  &transfer->parts[__builtin_ctz(transfer->open)].request);
	if (transfer->token.token != 0)
		proxy_return_token(transfer->all->proxy, transfer->token);
	proxy_window_release(transfer->window, &transfer->claim);
	move_to(transfer, NULL);
	transfer->token.token = 0;
	transfer->is_moving = false;
	transfer->all->count--;
}

/* ---- answers ---- */

/* Allocates the buffer of a read whose size is now known. If this node has that version, it copies
 * the value and ends the read.
 */
static void take_size(struct proxy_transfer *transfer)
{
	struct wire_transfer *machine = &transfer->machine;
	const struct wire_descriptor descriptor = { .version = machine->version,
						    .size = machine->total };
	struct proxy_local_value local;

	proxy_note_value_size(transfer->all->proxy, machine->total);
	transfer->bytes = transfer->allocate(transfer, machine->total);
	if (!transfer->bytes)
		wire_transfer_stop(machine, WIRE_RETRY);
	if (wire_transfer_is_over(machine) || machine->gap_count > 0 || !transfer->all->core ||
	    !proxy_local_value_find(transfer->all->core, transfer->whole.key,
				    transfer->whole.key_size, &descriptor, &local))
		return;
	proxy_local_value_copy(&local, 0, transfer->bytes);
	wire_transfer_stop(machine, WIRE_OK);
}

static void take_part(struct proxy_transfer *transfer, const struct proxy_part *part)
{
	const struct proxy_request *request = &part->request;
	struct wire_transfer *machine = &transfer->machine;
	struct wire_transfer_bytes got;
	enum wire_transfer_verdict verdict;

	/* The proxy has repeated the part until its deadline, so the transfer fails if it still
	 * needs it.
	 */
	if (request->outcome != PROXY_ANSWERED) {
		if (part->part.round == machine->round &&
		    !wire_transfer_is_overtaken(machine, &part->part))
			fail(transfer, (enum proxy_outcome)request->outcome, request->reply.status);
		wire_transfer_put_back(machine, &part->part);
		return;
	}
	verdict = wire_transfer_take(machine, &part->part, &request->reply, &got);
	if (verdict == WIRE_TRANSFER_AGAIN || !request->takes_retry)
		transfer->is_refused = verdict == WIRE_TRANSFER_AGAIN;
	if (verdict == WIRE_TRANSFER_SIZED)
		take_size(transfer);
	if (transfer->bytes && (verdict == WIRE_TRANSFER_SIZED || verdict == WIRE_TRANSFER_BYTES))
		memcpy(transfer->bytes + got.offset, got.bytes, got.size);
}

/* Processes the parts that have their outcome. Returns whether there were any. */
static bool take_parts(struct proxy_transfer *transfer)
{
	const uint32_t open = transfer->open;

	for (uint32_t left = open; left != 0; left &= left - 1) {
		struct proxy_part *part = &transfer->parts[__builtin_ctz(left)];

		if (part->request.outcome == PROXY_OPEN)
			continue;
		take_part(transfer, part);
		proxy_request_end(transfer->all->proxy, &part->request);
		transfer->open &= ~(left & -left);
	}
	return transfer->open != open;
}

/* ---- asking ---- */

/* Returns how many bytes of its window the transfer could use now. */
static uint32_t wanted_size(const struct proxy_transfer *transfer)
{
	const struct wire_transfer *machine = &transfer->machine;

	if (transfer->is_refused || machine->state == WIRE_TRANSFER_SIZING)
		return 0;
	return RTE_MIN(machine->total - machine->done,
		       machine->limits.window * machine->limits.part_size);
}

/* Whether another request may be sent. One is always allowed. Further ones leave half of the
 * datagrams to others, and need space in the window, except for the final write.
 */
static bool may_ask(const struct proxy_transfer *transfer)
{
	const struct wire_transfer *machine = &transfer->machine;

	return machine->open == 0 ||
	       (!transfer->is_refused && !proxy_is_crowded(transfer->all->proxy) &&
		(machine->open * machine->limits.part_size < transfer->claim.size ||
		 (machine->next == machine->total && machine->gap_count == 0)));
}

static bool ask_part(struct proxy_transfer *transfer, struct proxy_part *part)
{
	uint64_t end_ms = transfer->machine.limits.deadline;
	uint8_t value[WIRE_PUT_PART_SIZE + WIRE_TRAILER_SIZE_MAX];
	struct wire_request_op op = transfer->whole;

	if (op.value && !wire_transfer_is_publication(&part->part)) {
		part->request.part_bytes = op.value + part->part.offset;
		op.value = NULL;
	}
	op = wire_transfer_request(&transfer->machine, &part->part, &op, value);
	part->transfer = transfer;
	part->request.is_part = true;
	part->request.takes_retry = op.opcode == WIRE_PUT_PART && !transfer->is_refused;
	part->request.reply = (struct wire_reply_op){ .status = WIRE_RETRY };
	if (!proxy_ask_alone(transfer->all->proxy, &part->request, &op, transfer->token.token))
		return false;
	if (wire_transfer_is_publication(&part->part)) {
		end_ms += PROXY_TRANSFER_LAST_MS;
		proxy_request_set_options(&part->request, transfer->last_options);
	} else if (op.opcode == WIRE_PUT_PART) {
		proxy_request_set_options(&part->request,
					  wire_options_of_part(transfer->last_options));
	}
	proxy_request_limit(&part->request, end_ms);
	return true;
}

static void prepare_upload(struct proxy_transfer *transfer)
{
	struct wire_transfer *machine = &transfer->machine;

	if (transfer->token.token == 0) {
		transfer->token = proxy_borrow_token(transfer->all->proxy);
		transfer->offer = proxy_offer(transfer->all->proxy, &transfer->token,
					      &transfer->whole, machine->total);
		machine->upload =
			transfer->offer ? transfer->token.upload : ++transfer->token.upload;
		/* A value that a local worker can copy whole needs no parts. If the worker answers
		 * NO_UPLOAD, parts are sent after all.
		 */
		if (transfer->offer)
			wire_transfer_narrow(machine, (struct wire_transfer_range){ 0 });
	}
	/* If the local worker has not copied the offered value, the parts get a new upload number,
	 * so that the final write does not find the offer.
	 */
	if (transfer->offer && machine->round > 0 && machine->upload == transfer->offer->upload) {
		machine->upload = ++transfer->token.upload;
		machine->is_eager = true;
	}
	/* Parts must shrink when a member with a smaller MTU has joined. */
	if (put_part_size(transfer) < machine->limits.part_size) {
		wire_transfer_resize(machine, put_part_size(transfer), ++transfer->token.upload);
		give_up_parts(transfer);
	}
	/* A long key in a small datagram leaves no room for a part. */
	if (machine->limits.part_size < WIRE_PART_SIZE_MIN)
		fail(transfer, PROXY_ANSWERED, WIRE_TOO_LARGE);
}

static void ask_parts(struct proxy_transfer *transfer, uint64_t now_ms)
{
	struct wire_transfer *machine = &transfer->machine;
	struct wire_transfer_part next;

	if (machine->state == WIRE_TRANSFER_WRITING)
		prepare_upload(transfer);
	while (may_ask(transfer) && wire_transfer_next(machine, now_ms, &next)) {
		uint32_t i = (uint32_t)__builtin_ctz(~transfer->open);

		transfer->parts[i].part = next;
		if (!ask_part(transfer, &transfer->parts[i])) {
			wire_transfer_put_back(machine, &next);
			break;
		}
		transfer->open |= UINT32_C(1) << i;
	}
}

/* ---- moving ---- */

/* Requests as many parts as the window allows, and moves the transfer to the list for what it then
 * waits for.
 */
static void go_on(struct proxy_transfer *transfer)
{
	const struct wire_transfer *machine = &transfer->machine;
	uint64_t now_ms = proxy_now_ms(transfer->all->proxy);
	struct proxy_transfer_list *list = &transfer->all->idle;

	if (now_ms >= machine->limits.deadline && machine->state < WIRE_TRANSFER_PUBLISHING)
		fail(transfer, PROXY_NOT_APPLIED, WIRE_RETRY);
	if (transfer->claim.state != PROXY_CLAIM_WAITING)
		ask_parts(transfer, now_ms);
	assert(machine->state != WIRE_TRANSFER_LATE);
	if (wire_transfer_is_over(machine)) {
		give_up_parts(transfer);
		if (withdraw_offer(transfer))
			list = &transfer->all->ready;
	}
	move_to(transfer, transfer->open == 0 ? list : &transfer->all->busy);
}

static void take_grant(struct proxy_claim *claim, void *context)
{
	(void)context;
	go_on(container_of(claim, struct proxy_transfer, claim));
}

static void start(struct proxy_transfer *transfer)
{
	assert(!transfer->is_moving && transfer->open == 0);
	transfer->is_moving = true;
	transfer->is_refused = false;
	transfer->all->count++;
	transfer->claim = (struct proxy_claim){ .granted = take_grant,
						.size = wanted_size(transfer),
						.size_min = transfer->machine.limits.part_size,
						.kind = PROXY_CLAIM_TRANSFER };
	transfer->window = proxy_claim(transfer->all->proxy, &transfer->whole, &transfer->claim);
	/* A transfer with a reservation does not queue, because the writes that fill the window may
	 * be waiting for the reserved key.
	 */
	if (transfer->last_options != 0 && transfer->claim.state == PROXY_CLAIM_WAITING)
		proxy_window_renew(transfer->window, &transfer->claim, transfer->claim.size,
				   proxy_now_ms(transfer->all->proxy));
	go_on(transfer);
}

static struct wire_transfer_limits limits_of(const struct proxy_transfer *transfer,
					     uint32_t part_size, uint64_t deadline_ms)
{
	return (struct wire_transfer_limits){ part_size, transfer->all->parts_max, deadline_ms };
}

void proxy_transfer_read(struct proxy_transfer *transfer, const struct wire_request_op *get,
			 const struct wire_descriptor *descriptor, struct wire_transfer_range range,
			 uint64_t deadline_ms)
{
	uint32_t part_size = wire_get_part_room(proxy_datagram_size(transfer->all->proxy));

	if (get->flags & WIRE_CLIENT_FLAGS)
		part_size -= WIRE_CLIENT_FLAGS_SIZE;
	transfer->whole = *get;
	transfer->outcome = PROXY_ANSWERED;
	wire_transfer_init_read(&transfer->machine, limits_of(transfer, part_size, deadline_ms));
	if (descriptor->version != 0) {
		wire_transfer_skip_sizing(&transfer->machine, descriptor);
		wire_transfer_narrow(&transfer->machine, range);
		take_size(transfer);
	}
	if (!wire_transfer_is_over(&transfer->machine))
		start(transfer);
}

void proxy_transfer_write(struct proxy_transfer *transfer, const struct wire_request_op *write,
			  uint64_t deadline_ms)
{
	transfer->whole = *write;
	transfer->outcome = PROXY_ANSWERED;
	/* The upload's number is 0 for now. prepare_upload() sets it when the congestion window
	 * admits the transfer.
	 */
	wire_transfer_init_write(&transfer->machine,
				 limits_of(transfer, put_part_size(transfer), deadline_ms),
				 write->value_size - wire_trailer_size(write), 0);
	transfer->machine.is_eager = true;
	start(transfer);
}

/* ---- all transfers ---- */

void proxy_transfers_init(struct proxy_transfers *all, struct proxy *proxy, const struct core *core)
{
	*all = (struct proxy_transfers){ .proxy = proxy,
					 .core = core,
					 .parts_max = PROXY_TRANSFER_PARTS_MAX };
	TAILQ_INIT(&all->ready);
	TAILQ_INIT(&all->idle);
	TAILQ_INIT(&all->busy);
}

void proxy_transfers_note_answer(struct proxy_request *request)
{
	struct proxy_transfer *transfer = ((struct proxy_part *)request)->transfer;

	move_to(transfer, &transfer->all->ready);
}

bool proxy_transfer_is_stalled(const struct proxy_transfer *transfer, uint32_t ms)
{
	return transfer->open != 0 && transfer->window->is_doubtful &&
	       transfer->claim.since_ms + ms <= proxy_now_ms(transfer->all->proxy);
}

uint64_t proxy_transfers_due_ms(const struct proxy_transfers *all)
{
	if (!TAILQ_EMPTY(&all->ready))
		return 0;
	return TAILQ_EMPTY(&all->idle) ? UINT64_MAX : all->looked_ms + IDLE_LOOK_MS;
}

static void look_at_idle(struct proxy_transfers *all)
{
	for (struct proxy_transfer *transfer = TAILQ_FIRST(&all->idle), *next; transfer;
	     transfer = next) {
		next = TAILQ_NEXT(transfer, link);
		go_on(transfer);
	}
}

void proxy_transfers_run(struct proxy_transfers *all)
{
	uint32_t datagram_size = proxy_datagram_size(all->proxy);
	uint64_t now_ms = proxy_now_ms(all->proxy);
	struct proxy_transfer *transfer;

	if (now_ms != all->looked_ms)
		look_at_idle(all);
	all->looked_ms = now_ms;
	/* When the largest datagram size changes, transfers stop waiting for answers, because parts
	 * that are now too long will get none.
	 */
	while (datagram_size != all->datagram_size && (transfer = TAILQ_FIRST(&all->busy)))
		move_to(transfer, &all->ready);
	all->datagram_size = datagram_size;
	while ((transfer = TAILQ_FIRST(&all->ready))) {
		if (take_parts(transfer))
			proxy_window_renew(transfer->window, &transfer->claim,
					   wanted_size(transfer), now_ms);
		go_on(transfer);
		if (transfer->open != 0 || transfer->offer ||
		    !wire_transfer_is_over(&transfer->machine))
			continue;
		proxy_transfer_fini(transfer);
		if (transfer->done)
			transfer->done(transfer->context);
	}
}
