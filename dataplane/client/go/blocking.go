// SPDX-License-Identifier: BSD-3-Clause

// This file has the two calls that libgodwit offers only in a blocking form.

package godwit

// #include <godwit.h>
import "C"

import (
	"context"
	"math"
	"strings"
	"time"
)

// At most this many calls block a thread in the library. Further ones wait for their turn.
const maxBlocked = 4

// Ping returns the time of a round trip to the node at server, which is ADDRESS[:PORT], or to any
// node if server is empty. It opens a session first, so it also checks the login.
//
// At most four calls of Ping and RemoveAll run at once. Give a Ping a deadline: one that is only
// cancelled keeps its place until it is answered, or until Options.Timeout.
func (c *Client) Ping(ctx context.Context, server string) (time.Duration, error) {
	if strings.ContainsRune(server, 0) {
		return 0, invalid("ping", "", "the address contains a NUL byte")
	}
	var microseconds C.uint64_t
	err := c.block(ctx, "ping", false, func(native *C.struct_godwit) error {
		var texts cStrings
		defer texts.free()
		switch code := C.godwit_ping(native, texts.add(server), &microseconds); code {
		case C.GODWIT_OK:
			return nil
		case C.GODWIT_INVALID_ARGUMENT:
			return invalid("ping", "", "%q is not ADDRESS, ADDRESS:PORT or [IPV6]:PORT", server)
		default:
			return failure("ping", "", code, "")
		}
	})
	if err != nil {
		return 0, err
	}
	return time.Duration(microseconds) * time.Microsecond, nil
}

// RemoveAll removes all items of the cluster. With a delay, which is at most 49 days, it removes
// those that the cluster has at that time, and the last call counts. If a partition fails, others may be
// empty already. So the error then matches both that failure and ErrOutcomeUnknown.
func (c *Client) RemoveAll(ctx context.Context, delay time.Duration) error {
	const name = "remove all"
	if delay < 0 || delay > math.MaxUint32*time.Millisecond {
		return invalid(name, "", "the delay is 0 to 49 days, not %v", delay)
	}
	if isUnitMissing(delay) {
		return invalid(name, "", "a delay is at least 1ms, not %v; give it a unit, as in 60 * time.Second", delay)
	}
	return c.block(ctx, name, true, func(native *C.struct_godwit) error {
		code := C.godwit_remove_all(native, C.uint32_t(milliseconds(delay)))
		if code == C.GODWIT_OK {
			return nil
		}
		err := failure(name, "", code, "that was the outcome for one partition, and others may be empty already")
		err.kind, err.cause = ErrOutcomeUnknown, err.kind
		return err
	})
}

// block runs work in a goroutine with a handle of its own, so that the caller can leave early.
// Options.Timeout applies to each of the three waits: for a turn, for the handle, and for the work.
func (c *Client) block(ctx context.Context, name string, isWrite bool, work func(*C.struct_godwit) error) error {
	if err := c.checkCall(ctx, name, ""); err != nil {
		return err
	}
	turn := time.NewTimer(c.cluster.options.Timeout)
	defer turn.Stop()
	select {
	case c.blocked <- struct{}{}:
	case <-turn.C:
		return failure(name, "", C.GODWIT_TIMEOUT, "other calls of Ping or RemoveAll were still waiting")
	case <-ctx.Done():
		return interrupted(name, "", ctx.Err(), false)
	case <-c.closed:
		return interrupted(name, "", ErrClosed, false)
	}

	// The work begins only if the caller takes begun, so the caller knows whether it has.
	begun, left, done := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	defer close(left)
	// The library's waits end with the deadline too, or calls that have returned would use up the turns.
	patience := c.patienceOf(ctx)
	go func() {
		defer func() { <-c.blocked }()
		native, err := c.cluster.open(name, patience, patience)
		if err == nil {
			defer C.godwit_close(native)
			select {
			case begun <- struct{}{}:
				err = work(native)
			case <-left:
			}
		}
		done <- err
	}()
	for isUnknown := false; ; {
		select {
		case <-begun:
			isUnknown = isWrite
		case err := <-done:
			return err
		case <-ctx.Done():
			return interrupted(name, "", ctx.Err(), isUnknown)
		case <-c.closed:
			return interrupted(name, "", ErrClosed, isUnknown)
		}
	}
}
