// SPDX-License-Identifier: BSD-3-Clause

// These tests interrupt calls, and check what the calls report and what they leave behind.

package godwit_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"net"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"godwit"
)

// openWithSession returns a client that can send an operation on the key "n" at once.
func openWithSession(t *testing.T, options godwit.Options) *godwit.Client {
	options.Handles = 1
	c := open(t, options)
	must(c.Set(ctx, "n", []byte("0"), 0))
	return c
}

func start(call func() error) chan error {
	result := make(chan error, 1)
	go func() { result <- call() }()
	return result
}

func TestAWriteThatWasSentIsUnknown(t *testing.T) {
	for _, cause := range []error{context.Canceled, godwit.ErrClosed} {
		c := openWithSession(t, godwit.Options{})
		resume := stopNode(t)
		cancellable, cancel := context.WithCancel(ctx)
		defer cancel()
		write := start(func() error { return errorOf(c.Increment(cancellable, "n", 1)) })
		read := start(func() error { return errorOf(c.Get(cancellable, "n")) })
		waitUntil(t, "both are sent", func() bool { return c.Sent() == 2 })
		if cause == context.Canceled {
			cancel()
		} else {
			c.Close()
		}
		is(t, <-write, godwit.ErrOutcomeUnknown, cause)
		is(t, <-read, cause)
		is(t, errorOf(c.Increment(cancellable, "n", 1)), cause)
		is(t, c.RemoveAll(cancellable, 0), cause)
		resume()
	}
}

// After some calls that were alone, the next caller watches the socket itself.
func TestACallThatIsAloneIsInterruptedToo(t *testing.T) {
	for _, cause := range []error{context.Canceled, godwit.ErrClosed} {
		c := openWithSession(t, godwit.Options{})
		waitUntil(t, "nobody watches the socket", func() bool {
			must(c.Get(ctx, "n"))
			_, isWatched := c.Watch()
			return !isWatched && (c.HasPolled() || runtime.GOMAXPROCS(0) == 1)
		})
		resume := stopNode(t)
		cancellable, cancel := context.WithCancel(ctx)
		defer cancel()
		read := start(func() error { return errorOf(c.Get(cancellable, "n")) })
		for c.Sent() == 0 {
			runtime.Gosched()
		}
		if cause == context.Canceled {
			cancel()
		} else {
			c.Close()
		}
		is(t, <-read, cause)
		resume()
	}
}

// Each of two goroutines is alone now and then, so the watch keeps changing hands.
func TestSomebodyWatchesWhileACallWaits(t *testing.T) {
	c := openWithSession(t, godwit.Options{})
	work := func() error {
		for i := 0; i < 3000; i++ {
			must(c.Get(ctx, "n"))
			if waiting, isWatched := c.Watch(); waiting > 0 && !isWatched {
				return errors.New("a result would wait for the timer")
			}
			time.Sleep(time.Duration(rand.Intn(2)*rand.Intn(100)) * time.Microsecond)
		}
		return nil
	}
	other := start(work)
	is(t, work(), nil)
	is(t, <-other, nil)
}

func TestTheTimeoutEndsACallWithoutADeadline(t *testing.T) {
	c := openWithSession(t, godwit.Options{Timeout: time.Second})
	stopNode(t)
	is(t, errorOf(c.Increment(ctx, "n", 1)), godwit.ErrOutcomeUnknown)
	_, err := c.Get(ctx, "n")
	is(t, err, godwit.ErrUnavailable)
	equal(t, err.Error(), `godwit: get: timed out, nothing was changed; try again, or raise Options.Timeout and the context's deadline`)
}

func TestABatchWaitsOnlyOnceForEachKey(t *testing.T) {
	c := openWithSession(t, godwit.Options{Timeout: time.Second})
	stopNode(t)
	var ops []godwit.Op
	for _, key := range []string{"a", "b", "a", "b"} {
		ops = append(ops, godwit.Op{Kind: godwit.OpSet, Key: key}, godwit.Op{Kind: godwit.OpDelete, Key: key})
	}
	results, _ := c.Batch(ctx, ops)
	for i, result := range results {
		isFirstOfKey := i == 0 || i == 2
		equal(t, strings.Contains(result.Err.Error(), "an earlier operation on its key has failed"), !isFirstOfKey)
		if !isFirstOfKey {
			is(t, result.Err, godwit.ErrUnavailable)
		}
	}
}

func TestACancelledWriteThatWasNotSentIsNeverSent(t *testing.T) {
	open(t, godwit.Options{})
	resume := stopNode(t)
	c := must(godwit.Open(ctx, server, &godwit.Options{NoWait: true, Timeout: 20 * time.Second, Handles: 1}))
	defer c.Close()
	other := start(func() error { return errorOf(c.Set(ctx, "other", nil, 0)) })
	short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	is(t, c.SetMany(short, map[string][]byte{"k": nil, "large": make([]byte, 100_000)}, 0), context.DeadlineExceeded)
	resume()
	is(t, <-other, nil)
	equal(t, must(c.GetMany(ctx, []string{"k", "large", "other"})), map[string][]byte{"other": {}})
}

func TestCountersAgreeWithTheOutcomes(t *testing.T) {
	c := open(t, godwit.Options{})
	var group sync.WaitGroup
	var allDone, allUnknown, allUndone atomic.Int64
	for g := 0; g < 300; g++ {
		group.Add(1)
		go func(key string) {
			defer group.Done()
			var done, unknown int64
			must(c.Set(ctx, key, []byte("0"), 0))
			for i := 0; i < 100; i++ {
				short, cancel := context.WithTimeout(ctx, time.Microsecond<<rand.Intn(20))
				switch _, err := c.Increment(short, key, 1); {
				case err == nil:
					done++
				case errors.Is(err, godwit.ErrOutcomeUnknown):
					unknown++
				default:
					allUndone.Add(1)
				}
				cancel()
			}
			if stored := must(strconv.ParseInt(string(must(c.Get(ctx, key))), 10, 64)); stored < done || stored > done+unknown {
				t.Errorf("%s is %d after %d confirmed and %d unknown increments", key, stored, done, unknown)
			}
			allDone.Add(done)
			allUnknown.Add(unknown)
		}(fmt.Sprint("n", g))
	}
	group.Wait()
	if allDone.Load() == 0 || allUnknown.Load() == 0 || allUndone.Load() == 0 {
		t.Errorf("an outcome is missing: %d done, %d unknown, %d not done", allDone.Load(), allUnknown.Load(), allUndone.Load())
	}
}

func count(folder string) int { return len(must(os.ReadDir(folder))) }

func TestWaitingCallsAreBoundedAndBlockNoThreads(t *testing.T) {
	const limit = 3000
	c := open(t, godwit.Options{MaxPending: limit})
	resume := stopNode(t)
	threads := count("/proc/self/task")
	var results []chan error
	for i := 0; i < limit; i++ {
		results = append(results, start(func() error { return errorOf(c.Get(ctx, "k")) }))
	}
	var pings []chan error
	for i := 0; i < 100; i++ {
		pings = append(pings, start(func() error { return errorOf(c.Ping(ctx, "")) }))
	}
	waitUntil(t, "all calls wait", func() bool { return c.Sent() == limit })
	is(t, errorOf(c.Set(ctx, "k", nil, 0)), godwit.ErrBusy, godwit.ErrUnavailable)
	if more := count("/proc/self/task") - threads; more > 16+runtime.GOMAXPROCS(0) {
		t.Errorf("the waiting calls have added %d threads", more)
	}
	resume()
	for _, result := range results {
		is(t, <-result, godwit.ErrNotFound)
	}
	for _, result := range pings {
		is(t, <-result, nil)
	}
	must(c.Set(ctx, "k", nil, 0))
}

func TestABatchUsesTheRoomThatIsLeft(t *testing.T) {
	c := openWithSession(t, godwit.Options{MaxPending: 3})
	resume := stopNode(t)
	other := start(func() error { return errorOf(c.Get(ctx, "n")) })
	waitUntil(t, "one call waits", func() bool { return c.Sent() == 1 })
	batch := start(func() error { return errorOf(c.GetMany(ctx, []string{"a", "b", "c", "d", "e"})) })
	waitUntil(t, "the batch waits too", func() bool { return c.Sent() == 2 })
	resume()
	is(t, <-other, nil)
	is(t, <-batch, nil)
}

func TestLargeWritesWaitForRoomWithoutACopy(t *testing.T) {
	const writers, size, limit = 200, 500_000, 2_000_000
	c := openWithSession(t, godwit.Options{MaxPendingBytes: limit})
	resume := stopNode(t)
	value := make([]byte, size)
	var results []chan error
	for i := 0; i < writers; i++ {
		results = append(results, start(func() error { return errorOf(c.Set(ctx, "large", value, 0)) }))
	}
	waitUntil(t, "all writes wait", func() bool { return c.Pending() == writers && c.Sent() == limit/size })
	equal(t, c.HeldBytes(), limit)

	short, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	is(t, errorOf(c.Set(short, "never", value, 0)), godwit.ErrBusy)
	cancellable, cancel := context.WithCancel(ctx)
	cancelled := start(func() error { return errorOf(c.Set(cancellable, "never", value, 0)) })
	small := start(func() error { return errorOf(c.Set(ctx, "small", nil, 0)) })
	waitUntil(t, "a small write has passed", func() bool { return c.Pending() == writers+2 && c.Sent() == limit/size+1 })
	cancel()
	is(t, <-cancelled, context.Canceled)

	resume()
	for _, result := range append(results, small) {
		is(t, <-result, nil)
	}
	equal(t, c.HeldBytes(), 0)
	is(t, errorOf(c.Get(ctx, "never")), godwit.ErrNotFound)
}

func TestTheWaitForRoomCountsAgainstTheTimeout(t *testing.T) {
	const timeout = 4 * time.Second
	c := openWithSession(t, godwit.Options{MaxPendingBytes: 1, Timeout: timeout})
	stopNode(t)
	value := make([]byte, 100_000)
	cancellable, cancel := context.WithCancel(ctx)
	first := start(func() error { return errorOf(c.Set(cancellable, "first", value, 0)) })
	waitUntil(t, "the room is full", func() bool { return c.HeldBytes() > 0 })
	time.AfterFunc(timeout/2, cancel)
	begun := time.Now()
	_, err := c.Set(ctx, "second", value, 0)
	is(t, err, godwit.ErrUnavailable)
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, godwit.ErrBusy) || time.Since(begun) > timeout*5/4 {
		t.Errorf("after %v: %v", time.Since(begun), err)
	}
	is(t, <-first, context.Canceled)
}

// The batch grows until it takes longer than one attempt may.
func TestABatchOfLargeReadsOutlastsTheTimeout(t *testing.T) {
	const size, timeout = 500_000, time.Second
	must(open(t, godwit.Options{}).Set(ctx, "large", make([]byte, size), 0))
	c := must(godwit.Open(ctx, server, &godwit.Options{Timeout: timeout}))
	defer c.Close()
	ops := make([]godwit.Op, 4096) // One part has this many.
	for i := range ops {
		ops[i] = godwit.Op{Kind: godwit.OpGet, Key: "large"}
	}
	for count := 256; count <= len(ops); count *= 2 {
		begun := time.Now()
		results, err := c.Batch(ctx, ops[:count])
		is(t, err, nil)
		for _, result := range results {
			equal(t, len(result.Value), size)
		}
		if time.Since(begun) > timeout*5/4 {
			return
		}
	}
	t.Skip("this machine reads a whole part within the timeout")
}

func TestPingsOfASilentAddressDoNotHoldUpOthers(t *testing.T) {
	c := open(t, godwit.Options{})
	silent := must(net.ListenPacket("udp", "127.0.0.1:0"))
	defer silent.Close()
	for i := 0; i < 8; i++ {
		short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
		_, err := c.Ping(short, silent.LocalAddr().String())
		cancel()
		equal(t, err != nil, true)
	}
	short, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	must(c.Ping(short, ""))
}

func TestAnIdleClientSleeps(t *testing.T) {
	c := open(t, godwit.Options{})
	must(c.Set(ctx, "k", nil, 0))
	waitUntilAsleep(t)

	// This one looks for its cluster in vain, and still finds it at once for a call.
	resume := stopNode(t)
	searching := must(godwit.Open(ctx, server, &godwit.Options{NoWait: true, Timeout: 20 * time.Second}))
	defer searching.Close()
	waitUntilAsleep(t)
	resume()
	must(searching.Get(ctx, "k"))
}

func waitUntilAsleep(t *testing.T) {
	runtime.GC()
	switches := func() int64 {
		var usage syscall.Rusage
		is(t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage), nil)
		return int64(usage.Nvcsw + usage.Nivcsw)
	}
	// The runtime returns the memory of earlier tests in the background, so a later second may count.
	waitUntil(t, "the process sleeps for a second", func() bool {
		before := switches()
		time.Sleep(time.Second)
		return switches()-before < 15
	})
}

func TestCloseLeavesNothingBehind(t *testing.T) {
	open(t, godwit.Options{}).Close()
	goroutines, files := runtime.NumGoroutine(), count("/proc/self/fd")
	for round := 0; round < 20; round++ {
		c := open(t, godwit.Options{})
		var results []chan error
		for g := 0; g < 50; g++ {
			results = append(results, start(func() (err error) {
				for err == nil {
					if _, err = c.Set(ctx, "k", make([]byte, 1<<rand.Intn(17)), 0); err == nil && rand.Intn(20) == 0 {
						_, err = c.Ping(ctx, "")
					}
				}
				return err
			}))
		}
		time.Sleep(time.Duration(round) * time.Millisecond)
		second := start(c.Close)
		c.Close()
		equal(t, count("/proc/self/fd"), files)
		is(t, <-second, nil)
		for _, result := range results {
			equal(t, errors.Is(<-result, godwit.ErrClosed), true)
		}
	}
	waitUntil(t, "the goroutines have ended", func() bool { return runtime.NumGoroutine() <= goroutines })
}

func TestOpenFollowsItsContextAndItsTimeout(t *testing.T) {
	resume := stopNode(t)
	_, err := godwit.Open(ctx, server, &godwit.Options{ConnectTimeout: 50 * time.Millisecond})
	is(t, err, godwit.ErrUnavailable)
	equal(t, strings.Contains(err.Error(), "check that godwitd runs at this address"), true)
	goroutines, files := runtime.NumGoroutine(), count("/proc/self/fd")
	short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	is(t, errorOf(godwit.Open(short, server, &godwit.Options{ConnectTimeout: godwit.MaxTimeout})), context.DeadlineExceeded)
	resume()
	waitUntil(t, "the abandoned client has closed itself", func() bool {
		return runtime.NumGoroutine() <= goroutines && count("/proc/self/fd") == files
	})
}
