// SPDX-License-Identifier: BSD-3-Clause

// This file lets many goroutines use one handle of libgodwit, which has one socket.
//
// A caller pushes its call on the handle's stack, and waits in Go. It takes no lock, does not enter
// C, and blocks no thread. One goroutine at a time is the sender, which gives the whole stack to the
// library. watch.go says who collects the results.

package godwit

// #include <godwit.h>
// #include <stdlib.h>
import "C"

import (
	"context"
	"runtime"
	"sort"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"
)

const (
	// A sender lets other goroutines run for about this long at most before it sends.
	maxYieldTime = time.Millisecond
	// One call of the library hands over at most this many results.
	completionsAtOnce = 1024
	// Fields that different CPUs write lie this many bytes apart.
	cacheLineSize = 128
)

type handle struct {
	cluster    *cluster
	maxPending int64 // This is the handle's share of Options.MaxPending.
	// This mirrors the lock, for callers that choose a handle.
	isEntered atomic.Bool
	_         [cacheLineSize]byte

	pending   atomic.Int64 // This counts the operations whose callers have not returned yet.
	stack     atomic.Pointer[call]
	hasSender atomic.Bool // Whoever has set this clears it under the lock, and then flushes.
	_         [cacheLineSize]byte

	// The lock protects the fields below. The library allows one thread at a time.
	lock     sync.Mutex
	native   *C.struct_godwit
	isClosed bool
	waiting  int // This many calls have left the stack, and have not ended.
	tags     tagTable
	parcel   *parcel
	dozers   dozers
	// The next collect cancels these tags before it frees any, so none can have a new owner by then.
	cancelled []C.uint64_t
	// These are in C's memory. cgo would otherwise check each of them at each call.
	completions []C.struct_godwit_completion
	watcher
}

// startHandle takes over a handle of the library, and closes it on failure.
func startHandle(from *cluster, native *C.struct_godwit, maxPending int) (*handle, error) {
	h := &handle{cluster: from, native: native, maxPending: int64(maxPending), parcel: new(parcel)}
	if err := h.openWatcher(int(C.godwit_fd(native))); err != nil {
		C.godwit_close(native)
		return nil, err
	}
	memory := C.malloc(completionsAtOnce * C.sizeof_struct_godwit_completion)
	h.completions = unsafe.Slice((*C.struct_godwit_completion)(memory), completionsAtOnce)
	h.enter()
	defer h.leave()
	h.plan()
	return h, nil
}

// close ends all calls, each with its true outcome, and waits until nobody uses the handle. The
// calls on the stack have a sender, which ends them.
func (h *handle) close() {
	h.enter()
	C.godwit_cancel(h.native)
	h.isClosed = true
	h.collect()
	h.leave()
	h.closeWatcher()
	C.godwit_close(h.native)
	C.free(unsafe.Pointer(&h.completions[0]))
}

func (h *handle) enter() {
	h.lock.Lock()
	h.isEntered.Store(true)
}

func (h *handle) leave() {
	h.isEntered.Store(false)
	h.lock.Unlock()
}

// admit counts as many operations as pending as the handle's share allows. It also returns how many
// others are.
func (h *handle) admit(wanted int64) (count, others int64) {
	for {
		others = h.pending.Load()
		if count = h.maxPending - others; count > wanted {
			count = wanted
		}
		if h.pending.CompareAndSwap(others, others+count) {
			return count, others
		}
	}
}

// run executes the operations of a call, and fills in all its results. isAlone says that the client
// has no other call to share a datagram with.
func (h *handle) run(ctx context.Context, c *call, isAlone bool) {
	c.ctx, c.deadline = ctx, deadlineOf(ctx)
	for {
		c.below = h.stack.Load()
		if h.stack.CompareAndSwap(c.below, c) {
			break
		}
	}
	if isAlone {
		h.sendAlone(c)
	} else {
		h.send()
	}
	c.await(h)
}

// cancel makes the library end the operations of a call that has left the stack.
func (h *handle) cancel(c *call, cause error) {
	h.enter()
	c.cause = cause
	for _, tag := range c.tags {
		// The tag of an operation that has ended may belong to another call by now.
		if h.tags.ownerOf(tag).call == c {
			h.cancelled = append(h.cancelled, C.uint64_t(tag))
		}
	}
	h.leave()
	h.send()
}

func (h *handle) becomeSender() bool { return !h.hasSender.Load() && !h.hasSender.Swap(true) }

// send makes sure that new calls and cancellations take effect. The first caller becomes the sender.
func (h *handle) send() {
	if !h.becomeSender() {
		return
	}
	h.gather()
	h.enter()
	defer h.leave()
	h.hasSender.Store(false)
	h.loneCalls = 0
	h.flush(time.Now())
	h.plan()
}

// gather lets other goroutines run while they add calls, so that all of these share datagrams. It
// waits for no timer.
func (h *handle) gather() {
	for seen, start := h.stack.Load(), time.Now(); ; {
		runtime.Gosched()
		top := h.stack.Load()
		if top == seen || time.Since(start) >= maxYieldTime {
			return
		}
		seen = top
	}
}

// The methods below need the lock.

// flush gives the stack and the cancellations to the library, and lets it send.
func (h *handle) flush(now time.Time) {
	var oldest *call
	for c := h.stack.Swap(nil); c != nil; {
		c.below, oldest, c = oldest, c, c.below
	}
	for oldest != nil {
		c := oldest
		oldest = c.below // A call that ends in pack belongs to its caller again.
		h.pack(c, now)
	}
	h.enqueueParcel(nil)
	switch {
	case h.isClosed:
	case len(h.cancelled) > 0 && !h.isPolled:
		h.collect()
	default:
		C.godwit_flush_due(h.native)
	}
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
	ended := h.tags.takeBack(uint64(completion.tag))
	c := ended.call
	op, result := &c.ops[ended.index], &c.results[ended.index]
	result.decode(op.Kind, &completion.result)
	result.Err = h.errorOf(op, completion.result.status, c.cause)
	h.countDown(c)
}

// countDown notes that one more operation of a call has its result, and ends the call with the last.
func (h *handle) countDown(c *call) {
	if c.left--; c.left == 0 {
		h.waiting--
		h.dozers.remove(c)
		c.signals <- struct{}{}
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
