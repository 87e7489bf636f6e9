// SPDX-License-Identifier: BSD-3-Clause

// This file serves programs that make one call at a time.
//
// Passing a result from the handle's goroutine to the caller wakes a second thread, and each sleep in
// Go's network poller wakes the runtime's monitor thread too. A caller that is alone saves both: it
// waits in poll() for a few milliseconds, and collects its result itself.
//
// A thread in poll() keeps its P from other goroutines until the monitor takes it away. So only one
// thread of the process polls, only if there is another P, and only after several lone calls in a row.

package godwit

/*
#include <poll.h>

// A signal or an error only makes the caller look for its result early.
static void await_datagram(int socket, int timeout_ms)
{
	poll(&(struct pollfd){ .fd = socket, .events = POLLIN }, 1, timeout_ms);
}
*/
import "C"

import (
	"runtime"
	"sync/atomic"
	"time"
)

const (
	// A caller polls if at least this many calls in a row were alone, including its own.
	minLoneCalls = 3
	// The monitor preempts a goroutine that has not yielded for 10 ms, and is then restless for a
	// while. So a caller that keeps polling yields this often.
	yieldPause = 6 * time.Millisecond
)

var hasPoller atomic.Bool

// The handle's lock protects a loner.
type loner struct {
	loneCalls int64 // This many calls in a row were alone.
	// A caller polls the socket. Nobody else collects meanwhile, or that caller would sleep on although
	// it has its result.
	isPolled  bool
	yieldedAt time.Time
}

// sendAlone sends a call at once, and may wait for its results.
func (h *handle) sendAlone(c *call) {
	h.enter()
	defer h.leave()
	now := time.Now()
	h.flush(now)
	h.loneCalls++
	mayPoll := h.loneCalls >= minLoneCalls && !h.isWatched && c.left > 0 && !c.isRoused
	if mayPoll && runtime.GOMAXPROCS(0) > 1 && hasPoller.CompareAndSwap(false, true) {
		h.poll(c, now)
		hasPoller.Store(false)
	}
	h.plan()
}

// poll collects until the call has ended, has got company, or has taken lookPause. It needs the
// lock, and releases it while it waits.
func (h *handle) poll(c *call, start time.Time) {
	h.isPolled = true
	h.watching.Add(1)
	mustYield := start.Sub(h.yieldedAt) > yieldPause
	if mustYield {
		h.yieldedAt = start
	}
	for left := lookPause; left > 0; left = lookPause - time.Since(start) {
		wait := sooner(left, h.dueIn())
		h.leave()
		if mustYield {
			runtime.Gosched()
			mustYield = false
		}
		C.await_datagram(C.int(h.socket), C.int(milliseconds(wait)))
		h.enter()
		if !h.isClosed {
			h.collect()
		}
		if c.left == 0 || h.waiting > 1 || c.ctx.Err() != nil {
			break
		}
	}
	if c.left > 0 {
		h.dozers.rouse(c)
	}
	h.isPolled = false
	h.watching.Done()
}
