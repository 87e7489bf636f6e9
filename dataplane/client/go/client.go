// SPDX-License-Identifier: BSD-3-Clause

// This file opens and closes a client, admits calls, and spreads them over its handles.

package godwit

// #include <godwit.h>
import "C"

import (
	"context"
	"sync"
	"time"
)

// Client is a client of one cluster. Any number of goroutines may use it at once. Open makes one.
type Client struct {
	cluster *cluster
	handles []*handle
	room    *room
	// This has calls that have ended, for takeCall.
	spareCalls sync.Pool
	// This has an element for each running call that blocks in the library.
	blocked   chan struct{}
	closed    chan struct{}
	closeOnce sync.Once
}

// Open connects to a cluster. servers names one to 16 of its nodes as HOST[:PORT], separated by
// commas. They only serve to find the cluster. options may be nil. The context applies only to
// Open itself.
//
// Host names in servers are resolved again if no node answers, and those in Login.Admin for each
// new ticket. While a DNS server is silent, that holds up calls for seconds, even beyond their
// deadlines. Addresses and names in /etc/hosts never do.
func Open(ctx context.Context, servers string, options *Options) (*Client, error) {
	var all Options
	if options != nil {
		all = *options
	}
	if all.Login != nil {
		login := *all.Login
		all.Login = &login
	}
	if err := all.complete(servers); err != nil {
		return nil, err
	}
	if err := checkContext(ctx, "open", ""); err != nil {
		return nil, err
	}

	// The library's wait cannot be interrupted, so a client that comes too late closes itself.
	var client *Client
	opened := make(chan error)
	go func() {
		var err error
		client, err = connect(servers, all)
		select {
		case opened <- err:
		case <-ctx.Done():
			client.Close()
		}
	}()
	select {
	case err := <-opened:
		return client, err
	case <-ctx.Done():
		return nil, interrupted("open", "", ctx.Err(), false)
	}
}

func connect(servers string, options Options) (*Client, error) {
	record, err := createCluster(servers, options)
	if err != nil {
		return nil, err
	}
	c := &Client{cluster: record, blocked: make(chan struct{}, maxBlocked), closed: make(chan struct{})}
	c.room = newRoom(options.MaxPendingBytes, c.closed)
	for len(c.handles) < options.Handles {
		wait := options.ConnectTimeout
		if options.NoWait || len(c.handles) > 0 {
			wait = 0
		}
		native, err := record.open("open", wait, options.Timeout)
		if err != nil {
			c.Close()
			return nil, err
		}
		// These shares add up to MaxPending exactly.
		h, err := startHandle(record, native, (options.MaxPending+len(c.handles))/options.Handles)
		if err != nil {
			c.Close()
			return nil, systemFailure("open", err)
		}
		c.handles = append(c.handles, h)
	}
	return c, nil
}

// Close ends all calls with ErrClosed, which for a write that was sent also matches
// ErrOutcomeUnknown. It waits until the client's goroutines have ended. That is at once, unless
// the request of a Ping or a RemoveAll still awaits its answer, which it can do after its call was
// cancelled. Close always returns nil, and may be repeated.
func (c *Client) Close() error {
	if !c.isOpened() {
		return nil
	}
	c.closeOnce.Do(func() {
		close(c.closed)
		for _, h := range c.handles {
			h.close()
		}
		for i := 0; i < maxBlocked; i++ {
			c.blocked <- struct{}{}
		}
		c.cluster.release()
	})
	return nil
}

func (c *Client) isOpened() bool { return c != nil && c.cluster != nil }

func checkContext(ctx context.Context, name, key string) error {
	if ctx == nil {
		return invalid(name, key, "the context is nil; pass context.Background()")
	}
	if err := ctx.Err(); err != nil {
		return interrupted(name, key, err, false)
	}
	return nil
}

// checkCall returns why a call cannot begin, or nil.
func (c *Client) checkCall(ctx context.Context, name, key string) error {
	if !c.isOpened() {
		return invalid(name, key, "the client was not made by Open")
	}
	return checkContext(ctx, name, key)
}

// Do executes one operation. It offers what the other methods leave out, such as client flags and
// KeepTTL. The error is the result's Err.
func (c *Client) Do(ctx context.Context, op Op) (Result, error) {
	begun := c.beginObserving(ctx)
	one := c.takeCall()
	one.op[0] = op
	one.ops, one.results, one.tags = one.op[:], one.result[:], one.tag[:0]
	c.run(ctx, one)
	result := one.result[0]
	c.observe(ctx, one.ops, one.results, begun)
	c.releaseCall(one)
	return result, result.Err
}

// beginObserving reads the clock only if the call will be observed, and otherwise returns the zero time.
func (c *Client) beginObserving(ctx context.Context) (begun time.Time) {
	if c.isOpened() && c.cluster.options.Observe != nil && ctx != nil {
		return time.Now()
	}
	return time.Time{}
}

func (c *Client) observe(ctx context.Context, ops []Op, results []Result, begun time.Time) {
	if !begun.IsZero() {
		c.cluster.options.Observe(ctx, ops, results, time.Since(begun))
	}
}

// run fills in the results of a call. If only some of its operations are within MaxPending, it
// shortens the call to those.
func (c *Client) run(ctx context.Context, wanted *call) {
	var h *handle
	var count int64
	var isAlone bool
	if c.isOpened() {
		h, count, isAlone = c.admit(int64(len(wanted.ops)))
		defer h.pending.Add(-count)
	}
	if count > 0 {
		wanted.ops = wanted.ops[:count]
	}
	if !c.checkOps(ctx, wanted, count > 0) {
		return
	}
	if bytes := wanted.largeBytes(); bytes > 0 {
		if !c.room.tryTake(bytes) {
			c.runAfterWaiting(ctx, h, wanted, bytes)
			return
		}
		defer c.room.give(bytes)
	}
	h.run(ctx, wanted, isAlone)
}

// checkOps gives an error to each operation that cannot begin, and reports whether any other is left.
func (c *Client) checkOps(ctx context.Context, wanted *call, isAdmitted bool) (hasWork bool) {
	mayBegin := c.checkCall(ctx, "", "") == nil
	for i := range wanted.ops {
		op := &wanted.ops[i]
		err := op.check()
		if err == nil && !mayBegin {
			err = c.checkCall(ctx, op.Kind.String(), op.Key)
		}
		if err == nil && !isAdmitted {
			err = failure(op.Kind.String(), op.Key, C.GODWIT_BUSY, "")
		}
		wanted.results[i].Err, hasWork = err, hasWork || err == nil
	}
	return hasWork
}

// runAfterWaiting runs a call once there is room for its large values. The wait leaves half of the
// call's time for the transfer, but at most a second, because a failover may have to free the room.
func (c *Client) runAfterWaiting(ctx context.Context, h *handle, wanted *call, bytes int64) {
	// The library's own timeout would begin only after the wait.
	limited, cancel := context.WithTimeout(ctx, c.cluster.options.Timeout)
	defer cancel()
	patience := c.patienceOf(ctx)
	maxWait := patience / 2
	if maxWait > time.Second {
		maxWait = patience - time.Second
	}
	if cause := c.room.take(ctx, bytes, maxWait); cause != nil {
		for i, op := range wanted.ops {
			if wanted.results[i].Err == nil {
				wanted.results[i].Err = notAdmitted(op.Kind.String(), op.Key, cause)
			}
		}
		return
	}
	defer c.room.give(bytes)
	h.run(limited, wanted, false)
	if ctx.Err() == nil {
		for i := range wanted.ops {
			wanted.results[i].Err = asTimeout(wanted.results[i].Err)
		}
	}
}

// patienceOf returns the time that the context leaves, and at most Options.Timeout.
func (c *Client) patienceOf(ctx context.Context) time.Duration {
	return c.cluster.patienceUntil(deadlineOf(ctx), time.Now())
}

// deadlineOf returns the zero time for a context without a deadline.
func deadlineOf(ctx context.Context) time.Time {
	if deadline, hasOne := ctx.Deadline(); hasOne {
		return deadline
	}
	return time.Time{}
}

// admit chooses a handle, and counts as many operations as pending there as it has room for. The
// count is 0 only if all handles are full. isAlone says that the client has no other call.
func (c *Client) admit(wanted int64) (h *handle, count int64, isAlone bool) {
	h = c.chooseHandle()
	count, others := h.admit(wanted)
	for i := 0; count == 0 && i < len(c.handles); i++ {
		h = c.handles[i]
		count, others = h.admit(wanted)
	}
	isAlone = others == 0
	for i := 0; isAlone && i < len(c.handles); i++ {
		isAlone = c.handles[i] == h || c.handles[i].pending.Load() == 0
	}
	return h, count, isAlone
}

// chooseHandle returns the first handle that nobody is in, or else the one with the least work. Most
// calls of a light load thus meet on one handle, where they share datagrams, and a heavier load
// spreads to the others.
func (c *Client) chooseHandle() *handle {
	for _, h := range c.handles {
		if !h.isEntered.Load() {
			return h
		}
	}
	best := c.handles[0]
	for _, h := range c.handles[1:] {
		if h.pending.Load() < best.pending.Load() {
			best = h
		}
	}
	return best
}
