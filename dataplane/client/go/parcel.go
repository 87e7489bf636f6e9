// SPDX-License-Identifier: BSD-3-Clause

// This file packs the operations of many calls, and gives them to libgodwit in one call of C.

package godwit

/*
#include <godwit.h>

enum { PARCEL_ENTRIES_MAX = 64 };

// An entry has no pointer, because cgo forbids those in Go's memory that C reads.
struct entry {
	uint64_t tag, version, ttl_ms;
	int64_t delta, initial;
	size_t key_size, value_size;
	uint32_t opcode, patience_ms;
	bool has_initial;
	enum godwit_status refusal;
};

static bool continues_run(const struct entry *entry)
{
	return entry->tag == entry[-1].tag + 1 && entry->patience_ms == entry[-1].patience_ms;
}

// Enqueues the entries, and returns how many have got a refusal. 'bytes' has the key and the value of
// each in turn, but the last value is at 'last_value' if that is given. The library copies them all.
static size_t enqueue(struct godwit *handle, struct entry *entries, size_t count, const char *bytes,
		      const char *last_value)
{
	struct godwit_operation operations[PARCEL_ENTRIES_MAX];
	size_t refused = 0;

	for (size_t i = 0; i < count; i++) {
		const struct entry *entry = &entries[i];

		operations[i] = (struct godwit_operation){
			.opcode = entry->opcode, .key = bytes, .key_size = entry->key_size,
			.value = bytes + entry->key_size, .value_size = entry->value_size,
			.version = entry->version, .has_initial = entry->has_initial,
			.delta = entry->delta, .initial = entry->initial };
		// Op.check has refused the TTLs that this would refuse.
		if (entry->ttl_ms != GODWIT_NO_TTL)
			godwit_operation_set_ttl(&operations[i], entry->ttl_ms);
		if (last_value && i == count - 1)
			operations[i].value = last_value;
		else
			bytes += entry->key_size + entry->value_size;
	}
	for (size_t at = 0, end = 0; at < count;) {
		enum godwit_status refusal;

		while (end < count && (end <= at || continues_run(&entries[end])))
			end++;
		godwit_set_patience(handle, entries[at].patience_ms);
		at += godwit_enqueue(handle, &operations[at], end - at, entries[at].tag, &refusal);
		if (at < end) {
			entries[at++].refusal = refusal;
			refused++;
		}
	}
	return refused;
}
*/
import "C"

import (
	"time"
	"unsafe"
)

// A parcel has operations that have a tag, and are not in the library yet.
type parcel struct {
	entries [C.PARCEL_ENTRIES_MAX]C.struct_entry
	count   int
	bytes   []byte
}

// The methods below need the handle's lock.

// pack takes over a call from the stack. Each operation without an error goes into the parcel, unless
// the handle is closed, or the call has a write and its context has ended meanwhile. A needless read
// does no harm, and asking a context costs a cache miss.
func (h *handle) pack(c *call, now time.Time) {
	var cause error
	if h.isClosed {
		cause = ErrClosed
	} else if !areReads(c.ops) {
		cause = c.ctx.Err()
	}
	h.waiting++
	h.dozers.add(c, now)
	c.left = 1 // A refusal must not end the call while it is being packed.
	patienceMs := milliseconds(h.cluster.patienceUntil(c.deadline, now))
	for index := range c.ops {
		switch op, result := &c.ops[index], &c.results[index]; {
		case result.Err != nil:
		case cause != nil:
			result.Err = interrupted(op.Kind.String(), op.Key, cause, false)
		default:
			tag := h.tags.issue(owner{c, index})
			c.tags = append(c.tags, tag)
			c.left++
			h.packOp(op, tag, patienceMs)
		}
	}
	h.countDown(c)
}

func (h *handle) packOp(op *Op, tag, patienceMs uint64) {
	p := h.parcel
	opcode, delta := op.encode()
	p.entries[p.count] = C.struct_entry{
		tag: C.uint64_t(tag), opcode: C.uint32_t(opcode), patience_ms: C.uint32_t(patienceMs),
		key_size: C.size_t(len(op.Key)), value_size: C.size_t(len(op.Value)),
		version: C.uint64_t(op.Version), ttl_ms: C.uint64_t(milliseconds(op.TTL)),
		delta: C.int64_t(delta), initial: C.int64_t(op.Initial), has_initial: kinds[op.Kind].takes&hasInitial != 0,
	}
	p.count++
	p.bytes = append(p.bytes, op.Key...)
	if len(op.Value) > maxSmallValue {
		h.enqueueParcel((*C.char)(unsafe.Pointer(&op.Value[0])))
		return
	}
	p.bytes = append(p.bytes, op.Value...)
	if p.count == len(p.entries) {
		h.enqueueParcel(nil)
	}
}

// enqueueParcel empties the parcel. lastValue is nil, or the last entry's value if that was not copied.
func (h *handle) enqueueParcel(lastValue *C.char) {
	p := h.parcel
	if p.count == 0 {
		return
	}
	entries, bytes := p.entries[:p.count], (*C.char)(unsafe.Pointer(&p.bytes[0]))
	if C.enqueue(h.native, &entries[0], C.size_t(len(entries)), bytes, lastValue) > 0 {
		for _, entry := range entries {
			if entry.refusal != C.GODWIT_OK {
				h.refuse(h.tags.takeBack(uint64(entry.tag)), entry.refusal)
			}
		}
	}
	p.count, p.bytes = 0, p.bytes[:0]
}

func (h *handle) refuse(refused owner, code status) {
	c := refused.call
	op := &c.ops[refused.index]
	c.results[refused.index].Err = failure(op.Kind.String(), op.Key, code, "")
	h.countDown(c)
}
