/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks and encodes operations. */
#include "dataplane/client/client_operation.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/wire/wire_date.h"
#include "dataplane/wire/wire_meta.h"
#include "dataplane/wire/wire_opcode.h"
#include "dataplane/wire/wire_ttl.h"
#include "storage/base/poison.h"

static_assert((int)GODWIT_OP_GET == WIRE_GET && (int)GODWIT_OP_TTL == WIRE_TTL &&
		      (int)GODWIT_OP_FLUSH == WIRE_FLUSH && (int)GODWIT_OP_PREPEND == WIRE_PREPEND,
	      "opcodes are the wire's");
static_assert((int)GODWIT_UNAVAILABLE == WIRE_UNAVAILABLE &&
		      (int)GODWIT_TOO_FEW_COPIES == WIRE_TOO_FEW_COPIES &&
		      (int)GODWIT_DENIED == WIRE_DENIED,
	      "statuses are the wire's");
static_assert(GODWIT_KEY_SIZE_MAX == WIRE_KEY_SIZE_MAX && GODWIT_TTL_NEVER == WIRE_TTL_NEVER,
	      "limits are the wire's");
static_assert(GODWIT_TTL_MS_MAX == WIRE_TTL_MS_MAX, "so is the longest time to live");

/* What an opcode with client flags has beside that without. */
#define WITH_FLAGS 0x100u
#define WITH_TYPE 0x400u

/* A handle that has had this many operations pending at once keeps less than 1 MB of spares. */
static constexpr uint32_t SPARES_MAX = 2048;

static bool has_flags(const struct godwit_operation *wanted)
{
	return wanted->opcode & WITH_FLAGS;
}

static uint32_t without_unit(enum godwit_opcode opcode)
{
	return opcode & ~(uint32_t)GODWIT_OP_TTL_SECONDS;
}

enum godwit_status godwit_operation_set_ttl(struct godwit_operation *operation, uint64_t ttl_ms)
{
	struct wire_ttl ttl;

	if (!operation || ttl_ms > GODWIT_TTL_MS_MAX)
		return GODWIT_INVALID_ARGUMENT;
	ttl = wire_ttl_of(ttl_ms);
	operation->opcode =
		without_unit(operation->opcode) | (ttl.is_seconds ? GODWIT_OP_TTL_SECONDS : 0);
	operation->ttl_ms = ttl.count;
	return GODWIT_OK;
}

static inline bool is_known(const struct godwit_operation *wanted)
{
	uint8_t opcode = wire_opcode_of(wanted);

	if (wanted->opcode == GODWIT_OP_CAS_KEEP_TTL)
		return wanted->ttl_ms == 0 && wanted->delta >= 0 && wanted->delta <= UINT32_MAX;
	if (wanted->opcode == (GODWIT_OP_TTL | CLIENT_OP_BY_CLOCK))
		return true;
	if (without_unit(wanted->opcode & ~CLIENT_OP_BY_CLOCK) == (opcode | WITH_FLAGS | WITH_TYPE))
		return (opcode == WIRE_GET || opcode == WIRE_SET || opcode == WIRE_ADD ||
			opcode == WIRE_CAS) &&
		       wanted->delta >= 0 && wanted->delta < 2 * GODWIT_ITEM_HASH;
	if (has_flags(wanted))
		return without_unit(wanted->opcode) == (opcode | WITH_FLAGS) &&
		       wire_opcode_rule(opcode)->flags_allowed & WIRE_CLIENT_FLAGS &&
		       opcode <= WIRE_TTL && wanted->delta >= 0 && wanted->delta <= UINT32_MAX;
	return without_unit(wanted->opcode) == opcode && wire_opcode_is_known(opcode) &&
	       opcode != WIRE_GET_PART && opcode != WIRE_PUT_PART && opcode != WIRE_RECALL &&
	       opcode != WIRE_META && opcode != WIRE_KEYS;
}

/* Those of INCREMENT and COUNT are made of their numbers. */
static bool takes_value(uint8_t opcode)
{
	return opcode != WIRE_INCREMENT && opcode != WIRE_COUNT &&
	       wire_opcode_rule(opcode)->value_size_max > 0;
}

/* A write must not be executed without the condition or the expiry that its caller has given. */
static bool can_keep_version_and_ttl(const struct godwit_operation *wanted)
{
	const uint8_t opcode = wire_opcode_of(wanted);
	const struct wire_opcode_rule *rule = wire_opcode_rule(opcode);

	if (!rule->is_write)
		return true;
	if (wanted->ttl_ms != GODWIT_NO_TTL && !(rule->flags_allowed & WIRE_HAS_TTL))
		return false;
	if (wanted->version == 0)
		return opcode != WIRE_CAS;
	return wanted->version != GODWIT_NO_VERSION &&
	       (opcode == WIRE_CAS || opcode == WIRE_DELETE || opcode == WIRE_COUNT);
}

static inline bool is_valid(const struct godwit_operation *wanted)
{
	uint8_t opcode = wire_opcode_of(wanted);

	if (!is_known(wanted))
		return false;
	if (!wanted->key || wanted->key_size == 0 || wanted->key_size > WIRE_KEY_SIZE_MAX)
		return false;
	if (wanted->value_size && (!wanted->value || !takes_value(opcode)))
		return false;
	return can_keep_version_and_ttl(wanted);
}

#define NUMBERS_SIZE_MAX WIRE_COUNT_INITIAL_SIZE

/* Writes the value of INCREMENT or COUNT; returns its size. */
static uint32_t write_numbers(const struct godwit_operation *wanted, uint8_t *numbers)
{
	bool is_count = wire_opcode_of(wanted) == WIRE_COUNT;
	bool is_down = is_count && wanted->delta < 0;
	uint32_t size = is_count ? WIRE_COUNT_SIZE : 8;

	wire_put_u64(numbers, is_down ? 0 - (uint64_t)wanted->delta : (uint64_t)wanted->delta);
	if (is_count)
		numbers[WIRE_AT_COUNT_MODE] = is_down ? WIRE_COUNT_DOWN : 0;
	wire_put_u64(numbers + size, (uint64_t)wanted->initial);
	return wanted->has_initial ? size + 8 : size;
}

/* The wire's view of 'wanted'. 'numbers' has NUMBERS_SIZE_MAX bytes. Client flags to store are not in the value yet. */
static struct wire_request_op wire_view(const struct godwit_operation *wanted, uint8_t *numbers)
{
	const struct wire_opcode_rule *rule = wire_opcode_rule(wire_opcode_of(wanted));
	struct wire_request_op op = { .opcode = wire_opcode_of(wanted),
				      .key_size = (uint16_t)wanted->key_size,
				      .key = wanted->key };

	if (takes_value(op.opcode)) {
		op.value = wanted->value;
		op.value_size = (uint32_t)wanted->value_size;
	}
	if (op.opcode == WIRE_INCREMENT || op.opcode == WIRE_COUNT) {
		op.value = numbers;
		op.value_size = write_numbers(wanted, numbers);
	}
	/* Flags of 0 need not be stored, so that every node knows the operation. */
	if (has_flags(wanted) && (!rule->stores_value || (uint32_t)wanted->delta != 0))
		op.flags |= WIRE_CLIENT_FLAGS;
	if ((rule->flags_allowed & WIRE_HAS_VERSION) && wanted->version) {
		op.flags |= WIRE_HAS_VERSION;
		op.version = wanted->version;
	}
	if (wanted->opcode == GODWIT_OP_CAS_KEEP_TTL)
		op.flags |= WIRE_KEEP_TTL;
	if (wanted->opcode & CLIENT_OP_BY_CLOCK)
		op.flags |= op.opcode == WIRE_TTL ? WIRE_WANTS_CLOCK : WIRE_HAS_TTL;
	/* Where it is needed it is sent even when it is "never expires". */
	if ((rule->flags_needed & WIRE_HAS_TTL) ||
	    ((rule->flags_allowed & WIRE_HAS_TTL) && wanted->ttl_ms != GODWIT_NO_TTL)) {
		op.flags |= WIRE_HAS_TTL;
		op.flags |= wanted->opcode & GODWIT_OP_TTL_SECONDS ? WIRE_TTL_SECONDS : 0;
		op.ttl_ms = wanted->ttl_ms;
	}
	return op;
}

static void init(struct client_operation *made, const struct wire_request_op *op,
		 uint32_t value_size)
{
	const size_t wire_size = wire_request_op_size(op) + value_size;

	*made = (struct client_operation){ .opcode = op->opcode,
					   .is_write = wire_opcode_rule(op->opcode)->is_write,
					   .value_size = value_size,
					   .key_size = op->key_size,
					   .wire_size = (uint32_t)wire_size };
	made->key_offset = (uint16_t)(wire_size - op->key_size - value_size);
	made->wire = made->bytes;
	wire_request_op_write(made->wire, op);
	wire_put_u32(made->wire + 4, value_size);
}

struct client_operation *client_operation_make(const struct wire_request_op *op,
					       uint32_t value_size)
{
	struct client_operation *made =
		malloc(sizeof(*made) + wire_request_op_size(op) + value_size);

	if (made)
		init(made, op, value_size);
	return made;
}

static struct client_operation *take_spare(struct client_spares *spares)
{
	struct client_operation *spare = spares->first;

	ASAN_UNPOISON_MEMORY_REGION(spare, sizeof(*spare) + CLIENT_OPERATION_ROOM_MIN);
	spares->first = TAILQ_NEXT(spare, list_link);
	spares->count--;
	return spare;
}

/* Makes the operation of a caller, in the memory of a spare if it is small. */
static struct client_operation *make_with_room(const struct wire_request_op *op,
					       uint32_t value_size, struct client_spares *spares)
{
	struct client_operation *made;

	if (wire_request_op_size(op) + value_size > CLIENT_OPERATION_ROOM_MIN)
		return client_operation_make(op, value_size);
	made = spares->first ? take_spare(spares)
			     : malloc(sizeof(*made) + CLIENT_OPERATION_ROOM_MIN);
	if (!made)
		return nullptr;
	init(made, op, value_size);
	made->is_small = true;
	return made;
}

void client_operation_destroy(struct client_operation *operation, struct client_spares *spares)
{
	if (!operation->is_small || spares->count == SPARES_MAX) {
		free(operation);
		return;
	}
	TAILQ_NEXT(operation, list_link) = spares->first;
	spares->first = operation;
	spares->count++;
	ASAN_POISON_MEMORY_REGION(operation, sizeof(*operation) + CLIENT_OPERATION_ROOM_MIN);
}

void client_spares_fini(struct client_spares *spares)
{
	while (spares->first)
		free(take_spare(spares));
}

/* Only the bytes become a META. The library goes on treating the operation as the store that is in it. */
static void wrap_as_hash(struct client_operation *made)
{
	struct wire_request_op op = { .opcode = made->opcode,
				      .value_size = made->value_size - WIRE_META_SIZE };

	wire_meta_wrap(&op, client_operation_value(made),
		       &(struct wire_meta){ .mode = WIRE_META_HASH });
	made->wire[0] = op.opcode;
}

static void add_date(struct client_operation *made, struct wire_request_op op, uint64_t date_ms)
{
	made->date_ms = date_ms;
	if (made->value_size > UINT16_MAX)
		return;
	op.value_size = made->value_size;
	wire_set_date(&op, date_ms);
	wire_request_op_write_head(made->wire, &op);
}

enum godwit_status client_operation_create(struct client_operation **operation,
					   const struct godwit_operation *wanted,
					   struct client_spares *spares)
{
	struct client_operation *made;
	struct wire_request_op op;
	const uint8_t *value;
	uint32_t value_size, flags_size;
	uint8_t numbers[NUMBERS_SIZE_MAX];
	bool is_hash;

	if (!is_valid(wanted))
		return GODWIT_INVALID_ARGUMENT;
	if (wanted->value_size > WIRE_TRANSFER_SIZE_MAX)
		return GODWIT_TOO_LARGE;
	op = wire_view(wanted, numbers);
	value = op.value;
	value_size = op.value_size;
	op.value_size = 0;
	flags_size = op.flags & WIRE_CLIENT_FLAGS && wire_opcode_rule(op.opcode)->stores_value
			     ? WIRE_CLIENT_FLAGS_SIZE
			     : 0;
	is_hash = (wanted->opcode & WITH_TYPE) && op.opcode != WIRE_GET &&
		  (wanted->delta & GODWIT_ITEM_HASH);
	made = make_with_room(&op, value_size + flags_size + (is_hash ? WIRE_META_SIZE : 0),
			      spares);
	if (!made)
		return GODWIT_NO_MEMORY;
	if (value_size > 0)
		memcpy(client_operation_value(made), value, value_size);
	if (flags_size > 0)
		wire_put_u32(client_operation_value(made) + value_size, (uint32_t)wanted->delta);
	if ((wanted->opcode & CLIENT_OP_BY_CLOCK) && made->is_write && wanted->initial > 0)
		add_date(made, op, (uint64_t)wanted->initial);
	if (is_hash)
		wrap_as_hash(made);
	made->tells_type = wanted->opcode & WITH_TYPE;
	*operation = made;
	return GODWIT_OK;
}
