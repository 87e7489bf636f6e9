// SPDX-License-Identifier: BSD-3-Clause

//go:build cgo

// This file limits the bytes of large values that the library holds.
//
// The library copies each value under its handle's lock. Without a limit, a burst of large writes
// would take gigabytes, and hold up all other calls beyond their deadlines. A call that waits here
// holds no copy and no lock.

package godwit

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// Values up to this size need no room, because Options.MaxPending bounds them well enough.
const maxSmallValue = 2 << 10

var errNoRoom = errors.New("no room")

// A room admits calls in their order, while it holds less than its limit. So any value fits.
type room struct {
	limit  int64
	used   atomic.Int64
	turn   chan struct{} // The call that is admitted next has put an element here.
	freed  chan struct{} // This wakes that call.
	closed <-chan struct{}
}

func newRoom(limit int, closed <-chan struct{}) *room {
	return &room{limit: int64(limit), turn: make(chan struct{}, 1), freed: make(chan struct{}, 1), closed: closed}
}

// largeBytes adds up the large values of those operations that have no error yet.
func (c *call) largeBytes() (bytes int64) {
	for i := range c.ops {
		if size := len(c.ops[i].Value); size > maxSmallValue && c.results[i].Err == nil {
			bytes += int64(size)
		}
	}
	return bytes
}

// tryTake takes the bytes if there is room, and no other call waits for it.
func (r *room) tryTake(bytes int64) bool {
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
		return r.takeInTurn(bytes)
	default:
		return false
	}
}

func (r *room) takeInTurn(bytes int64) bool {
	hasRoom := r.used.Load() < r.limit
	if hasRoom {
		r.used.Add(bytes)
	}
	return hasRoom
}

// take returns nil, errNoRoom after maxWait, ErrClosed, or the context's error.
func (r *room) take(ctx context.Context, bytes int64, maxWait time.Duration) error {
	timer := time.NewTimer(maxWait)
	defer timer.Stop()
	for turn, freed := r.turn, (chan struct{})(nil); ; {
		select {
		case turn <- struct{}{}:
			defer func() { <-r.turn }()
			turn, freed = nil, r.freed
		case <-freed:
		case <-timer.C:
			return errNoRoom
		case <-r.closed:
			return ErrClosed
		case <-ctx.Done():
			return ctx.Err()
		}
		if r.takeInTurn(bytes) {
			return nil
		}
	}
}

func (r *room) give(bytes int64) {
	r.used.Add(-bytes)
	select {
	case r.freed <- struct{}{}:
	default:
	}
}
