// SPDX-License-Identifier: BSD-3-Clause

//go:build cgo

// This file has the calls that goroutines wait for, and notices when their contexts end.
//
// A select on the context's channel costs a fifth of a whole call, and most calls end long before
// their contexts do. So a caller first dozes: it waits only for its own channel, while the handle's
// timer looks at its context. The handle rouses the caller when that context has ended, when its
// deadline is near, or when the call is old. From then on the caller watches the context itself.

package godwit

import (
	"context"
	"time"
)

const (
	// The handle looks at the contexts of dozing callers this often.
	lookPause = 5 * time.Millisecond
	// A caller is roused at this look at the latest, which bounds the work for calls that wait long.
	maxLooks = 20
)

// A call is a list of operations for which one goroutine waits. It belongs to a handle, under that
// handle's lock, from its push on the stack until its end has been signalled.
type call struct {
	ctx      context.Context
	deadline time.Time // This is the context's deadline, or zero.
	ops      []Op
	results  []Result

	// This gets one element when the call has ended, and one before that if the caller is roused.
	signals chan struct{}
	// The handle sets this before the first signal or never, so the caller reads it without the lock.
	isRoused bool
	looks    uint8 // The handle has looked at the context this often.

	below *call    // This is the next older call on the handle's stack.
	tags  []uint64 // The library has got the operations with these tags.
	left  int      // This many operations are in the library.
	place int      // This is the call's index in dozers.calls, until it is roused.
	cause error    // This is the context's error once the caller has cancelled.

	// A call of one operation keeps it here, so that it allocates nothing.
	op     [1]Op
	result [1]Result
	tag    [1]uint64
}

// takeCall returns an empty call. Each client has a pool of its own, because a channel that was made
// in a bubble of testing/synctest ends the program if it is used outside.
func (c *Client) takeCall() *call {
	if c.isOpened() {
		if spare, isThere := c.spareCalls.Get().(*call); isThere {
			return spare
		}
	}
	return &call{signals: make(chan struct{}, 2)}
}

func (c *Client) releaseCall(ended *call) {
	if c.isOpened() {
		*ended = call{signals: ended.signals}
		c.spareCalls.Put(ended)
	}
}

// await returns when the call has all its results.
func (c *call) await(h *handle) {
	if <-c.signals; !c.isRoused {
		return
	}
	select {
	case <-c.signals:
	case <-c.ctx.Done():
		// Only the library knows whether a write has been sent, so the outcome comes from there.
		h.cancel(c, c.ctx.Err())
		<-c.signals
	}
}

// dozers are the calls of a handle whose callers do not watch their contexts. The handle's lock
// protects them.
type dozers struct {
	calls  []*call
	lookAt time.Time // This is zero while no look is planned.
}

// add lets the caller doze, unless the call's deadline could pass before the next look.
func (d *dozers) add(c *call, now time.Time) {
	c.place, d.calls = len(d.calls), append(d.calls, c)
	if c.isDeadlineNear(now) {
		d.rouse(c)
	}
}

// isDeadlineNear leaves a margin of two pauses, because the timer may be late.
func (c *call) isDeadlineNear(now time.Time) bool {
	return !c.deadline.IsZero() && c.deadline.Sub(now) <= 2*lookPause
}

// remove does nothing for a call that was roused.
func (d *dozers) remove(c *call) {
	if c.isRoused {
		return
	}
	last := len(d.calls) - 1
	moved := d.calls[last]
	d.calls[c.place], moved.place = moved, c.place
	d.calls[last], d.calls = nil, d.calls[:last]
}

func (d *dozers) rouse(c *call) {
	if !c.isRoused {
		d.remove(c)
		c.isRoused = true
		c.signals <- struct{}{}
	}
}

// dueIn returns the time until the next look. It is negative if nobody dozes.
func (d *dozers) dueIn(now time.Time) time.Duration {
	switch {
	case len(d.calls) == 0:
		return -1
	case d.lookAt.IsZero():
		d.lookAt = now.Add(lookPause)
	case d.lookAt.Before(now):
		return 0
	}
	return d.lookAt.Sub(now)
}

// look rouses the callers that must watch their contexts themselves, if a look is due.
func (d *dozers) look(now time.Time) {
	if now.Before(d.lookAt) {
		return
	}
	d.lookAt = time.Time{}
	// A removal moves the last call, which this order has seen already.
	for place := len(d.calls) - 1; place >= 0; place-- {
		c := d.calls[place]
		if c.looks++; c.looks == maxLooks || c.isDeadlineNear(now) || c.ctx.Err() != nil {
			d.rouse(c)
		}
	}
}
