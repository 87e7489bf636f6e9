// SPDX-License-Identifier: BSD-3-Clause

// This file lets many goroutines use one handle of libgodwit, which has one socket.
//
// A caller enqueues its operations under the handle's lock, and then waits for their results in Go,
// so it blocks no thread. watch.go says who collects those results from the library.

package godwit

/*
#include <godwit.h>
#include <stdlib.h>

// The library copies the key and the value, so C keeps no pointer to Go's memory. The arguments are
// single fields, because cgo would search a struct for such pointers at each call.
static enum godwit_status enqueue(struct godwit *handle, uint64_t tag, uint32_t opcode, _GoString_ key,
				  const char *value, size_t value_size, uint64_t version, uint64_t ttl_ms,
				  bool has_initial, int64_t delta, int64_t initial)
{
	struct godwit_operation operation = { opcode, _GoStringPtr(key), _GoStringLen(key), value, value_size,
					      version, 0, has_initial, delta, initial };
	enum godwit_status status = godwit_operation_set_ttl(&operation, ttl_ms);

	if (status == GODWIT_OK)
		godwit_enqueue(handle, &operation, 1, tag, &status);
	return status;
}
*/
import "C"

import (
	"context"
	"runtime"
	"sort"
	"sync"
	"time"
	"unsafe"
)

const (
	// The tag of an operation has its call's number above these bits, and its index in them.
	indexBits = 12
	// A call has at most this many operations. Batch splits longer lists.
	maxCallSize = 1 << indexBits
	// A sender lets other goroutines run for about this long at most before it sends.
	maxYieldTime = time.Millisecond
	// One call of the library hands over at most this many results.
	completionsAtOnce = 256
)

// A call is a list of operations for which one goroutine waits. The handle's lock protects it
// until done has been signalled.
type call struct {
	ops     []Op
	results []Result
	left    int   // This many operations have no result yet.
	cause   error // This is the context's error once the caller has cancelled.
	// This is the time that the context leaves, and at most Options.Timeout.
	patience time.Duration
	done     chan struct{}

	// A call of one operation keeps it here, so that it allocates nothing.
	op     [1]Op
	result [1]Result
}

var calls = sync.Pool{New: func() any { return &call{done: make(chan struct{}, 1)} }}

func (c *call) release() {
	*c = call{done: c.done}
	calls.Put(c)
}

type handle struct {
	cluster *cluster

	// The lock protects the fields below. The library allows one thread at a time.
	lock       sync.Mutex
	native     *C.struct_godwit
	isClosed   bool
	hasSender  bool
	lastNumber uint64
	patienceMs uint64 // The library was last told this.
	waiting    map[uint64]*call
	cancelled  []C.uint64_t // These tags go to the library with the next send.
	// These are in C's memory. cgo would otherwise check each of them at each call.
	completions []C.struct_godwit_completion
	watcher
}

// startHandle takes over a handle of the library, and closes it on failure.
func startHandle(from *cluster, native *C.struct_godwit) (*handle, error) {
	h := &handle{cluster: from, native: native, waiting: map[uint64]*call{}}
	if err := h.openWatcher(int(C.godwit_fd(native))); err != nil {
		C.godwit_close(native)
		return nil, err
	}
	memory := C.malloc(completionsAtOnce * C.sizeof_struct_godwit_completion)
	h.completions = unsafe.Slice((*C.struct_godwit_completion)(memory), completionsAtOnce)
	h.lock.Lock()
	defer h.lock.Unlock()
	h.plan()
	return h, nil
}

// close ends all calls, each with its true outcome, and waits until nobody uses the handle.
func (h *handle) close() {
	h.lock.Lock()
	h.isClosed = true
	C.godwit_cancel(h.native)
	h.collect()
	h.lock.Unlock()
	h.closeWatcher()
	C.godwit_close(h.native)
	C.free(unsafe.Pointer(&h.completions[0]))
}

// run executes the operations of a call, and fills in all its results. It is called with the lock
// held, and releases it. isAlone says that the client has no other call to share a datagram with.
func (h *handle) run(ctx context.Context, c *call, isAlone bool) {
	number := h.enqueue(c)
	if c.left == 0 {
		h.lock.Unlock()
		return
	}
	h.wasAlone = isAlone
	if isAlone && !h.isWatched && c.patience > 2*maxCallerWatch {
		h.beginWatch(c)
		h.send(isAlone)
		h.watch()
	} else {
		h.send(isAlone)
	}
	h.lock.Unlock()
	select {
	case <-c.done:
		return
	case <-ctx.Done():
	}

	// Only the library knows whether a write has been sent, so the outcome comes from there.
	cause := ctx.Err()
	h.lock.Lock()
	if c.left > 0 {
		c.cause = cause
		for index := range c.ops {
			h.cancelled = append(h.cancelled, tagOf(number, index))
		}
		h.send(isAlone)
	}
	h.lock.Unlock()
	<-c.done
}

// The methods below need the lock.

func tagOf(number uint64, index int) C.uint64_t {
	return C.uint64_t(number<<indexBits | uint64(index))
}

// enqueue gives the library each operation that has no error yet, and returns the call's number.
func (h *handle) enqueue(c *call) uint64 {
	h.lastNumber++
	if ms := milliseconds(c.patience); ms != h.patienceMs && !h.isClosed {
		h.patienceMs = ms
		C.godwit_set_patience(h.native, C.uint32_t(ms))
	}
	for index := range c.ops {
		op, result := &c.ops[index], &c.results[index]
		if result.Err != nil {
			continue
		}
		if h.isClosed {
			result.Err = interrupted(op.Kind.String(), op.Key, ErrClosed, false)
			continue
		}
		var value *C.char
		if len(op.Value) > 0 {
			value = (*C.char)(unsafe.Pointer(&op.Value[0]))
		}
		opcode, delta := op.encode()
		code := C.enqueue(h.native, tagOf(h.lastNumber, index), C.uint32_t(opcode), op.Key, value, C.size_t(len(op.Value)),
			C.uint64_t(op.Version), C.uint64_t(milliseconds(op.TTL)), kinds[op.Kind].takes&hasInitial != 0,
			C.int64_t(delta), C.int64_t(op.Initial))
		if code == C.GODWIT_OK {
			c.left++
		} else {
			result.Err = failure(op.Kind.String(), op.Key, code, "")
		}
	}
	if c.left > 0 {
		h.waiting[h.lastNumber] = c
	}
	return h.lastNumber
}

// send makes sure that new operations and cancellations take effect. The first caller becomes the
// sender. It lets other goroutines run while they add calls, so that all of these share datagrams.
// It waits for no timer, and full datagrams leave meanwhile.
func (h *handle) send(isAlone bool) {
	if h.hasSender {
		return
	}
	if !isAlone {
		h.hasSender = true
		for seen, start := uint64(0), time.Now(); seen != h.lastNumber && time.Since(start) < maxYieldTime; {
			seen = h.lastNumber
			h.lock.Unlock()
			runtime.Gosched()
			h.lock.Lock()
		}
		h.hasSender = false
	}
	if h.isClosed {
		return
	}
	if len(h.cancelled) > 0 {
		h.collect()
	} else {
		C.godwit_flush(h.native)
	}
	h.plan()
}

// collect lets the library cancel, receive and send, and hands all results to their calls.
func (h *handle) collect() {
	if tags := h.cancelled; len(tags) > 0 {
		sort.Slice(tags, func(i, j int) bool { return tags[i] < tags[j] })
		C.godwit_cancel_tags(h.native, &tags[0], C.size_t(len(tags)))
		h.cancelled = nil
	}
	for count := len(h.completions); count == len(h.completions); {
		count = int(C.godwit_collect(h.native, &h.completions[0], C.size_t(len(h.completions))))
		for i := range h.completions[:count] {
			h.deliver(&h.completions[i])
		}
	}
}

func (h *handle) deliver(completion *C.struct_godwit_completion) {
	number, index := uint64(completion.tag>>indexBits), completion.tag%maxCallSize
	c := h.waiting[number]
	op := &c.ops[index]
	c.results[index] = decode(op.Kind, &completion.result)
	c.results[index].Err = h.errorOf(op, completion.result.status, c.cause)
	if c.left--; c.left == 0 {
		delete(h.waiting, number)
		c.done <- struct{}{}
	}
}

// errorOf returns the error for a result's status. cause is not nil if the call was cancelled.
func (h *handle) errorOf(op *Op, code status, cause error) error {
	switch code {
	case C.GODWIT_OK:
		return nil
	case C.GODWIT_NOT_FOUND:
		return ErrNotFound
	case C.GODWIT_EXISTS_ALREADY:
		return ErrExists
	case C.GODWIT_VERSION_MISMATCH:
		return ErrVersionMismatch
	}
	if code == C.GODWIT_NO_MEMORY && op.Kind == OpGetAndTouch {
		code = C.GODWIT_UNKNOWN // The answer has come, and only its copy has failed.
	}
	if cause == nil && h.isClosed {
		cause = ErrClosed
	}
	reason := h.cluster.reason(h.native, code)
	if cause == nil || code != C.GODWIT_UNKNOWN && code != C.GODWIT_CLOSED {
		return failure(op.Kind.String(), op.Key, code, reason)
	}
	err := interrupted(op.Kind.String(), op.Key, cause, code == C.GODWIT_UNKNOWN)
	err.text, err.reason = join(err.text, reason), reason
	return err
}

// dueIn returns the time after which the library needs a turn. It is negative if it needs none.
func (h *handle) dueIn() time.Duration {
	return time.Duration(C.godwit_timeout_ms(h.native)) * time.Millisecond
}
