// SPDX-License-Identifier: BSD-3-Clause

// This file opens and closes a client, admits calls, and spreads them over its handles.

package godwit

// #include <godwit.h>
import "C"

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Client is a client of one cluster. Any number of goroutines may use it at once. Open makes one.
type Client struct {
	cluster *cluster
	handles []*handle
	// This counts the operations whose callers have not returned yet.
	pending atomic.Int64
	room    *room
	// Callers that find all handles locked take turns by this number.
	turn atomic.Uint32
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
		h, err := startHandle(record, native)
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
	one := calls.Get().(*call)
	defer one.release()
	one.op[0] = op
	one.ops, one.results = one.op[:], one.result[:]
	c.run(ctx, one)
	return one.result[0], one.result[0].Err
}

// run fills in the results of a call. If only some of its operations are within MaxPending, it
// shortens the call to those.
func (c *Client) run(ctx context.Context, wanted *call) {
	var count, others int64
	if c.isOpened() {
		count, others = c.admit(int64(len(wanted.ops)))
		defer c.pending.Add(-count)
	}
	if count > 0 {
		wanted.ops = wanted.ops[:count]
	}
	hasWork := false
	for i := range wanted.ops {
		op := &wanted.ops[i]
		err := op.check()
		if err == nil {
			err = c.checkCall(ctx, op.Kind.String(), op.Key)
		}
		if err == nil && count == 0 {
			err = failure(op.Kind.String(), op.Key, C.GODWIT_BUSY, "")
		}
		wanted.results[i].Err, hasWork = err, hasWork || err == nil
	}
	if !hasWork {
		return
	}
	if bytes := wanted.largeBytes(); bytes > 0 {
		if !c.room.tryTake(bytes) {
			c.runAfterWaiting(ctx, wanted, bytes)
			return
		}
		defer c.room.give(bytes)
	}
	wanted.patience = c.patienceOf(ctx)
	c.lockHandle().run(ctx, wanted, others == 0)
}

// runAfterWaiting runs a call once there is room for its large values. The wait leaves half of the
// call's time for the transfer, but at most a second, because a failover may have to free the room.
func (c *Client) runAfterWaiting(ctx context.Context, wanted *call, bytes int64) {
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
	wanted.patience = c.patienceOf(limited)
	c.lockHandle().run(limited, wanted, false)
	if ctx.Err() == nil {
		for i := range wanted.ops {
			wanted.results[i].Err = asTimeout(wanted.results[i].Err)
		}
	}
}

// patienceOf is positive even if the deadline has just passed, because 0 means none to the library.
func (c *Client) patienceOf(ctx context.Context) time.Duration {
	patience := c.cluster.options.Timeout
	if deadline, hasOne := ctx.Deadline(); hasOne {
		if left := time.Until(deadline); left <= 0 {
			patience = time.Nanosecond
		} else if left < patience {
			patience = left
		}
	}
	return patience
}

// admit counts as many operations as pending as the limit allows. It also returns how many others are.
func (c *Client) admit(wanted int64) (count, others int64) {
	for {
		others = c.pending.Load()
		if count = int64(c.cluster.options.MaxPending) - others; count > wanted {
			count = wanted
		}
		if c.pending.CompareAndSwap(others, others+count) {
			return count, others
		}
	}
}

// lockHandle locks the first handle that is free. Most calls of a light load thus meet on one
// handle, where they share datagrams, and a heavier load spreads to the others.
func (c *Client) lockHandle() *handle {
	for _, h := range c.handles {
		if h.lock.TryLock() {
			return h
		}
	}
	h := c.handles[c.turn.Add(1)%uint32(len(c.handles))]
	h.lock.Lock()
	return h
}
