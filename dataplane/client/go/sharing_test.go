// SPDX-License-Identifier: BSD-3-Clause

// These tests check how concurrent calls share a handle.

package godwit_test

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"godwit"
)

func TestAWriteThatEndsOnTheStackIsNeverSent(t *testing.T) {
	c := openWithSession(t, godwit.Options{})
	hasCall, release := c.Hold()
	cancellable, cancel := context.WithCancel(ctx)
	write := start(func() error { return errorOf(c.Increment(cancellable, "n", 1)) })
	waitUntil(t, "the call is on the stack", hasCall)
	cancel()
	release()
	err := <-write
	is(t, err, context.Canceled)
	equal(t, err.Error(), "godwit: increment: context canceled; nothing was changed")
	equal(t, must(c.Increment(ctx, "n", 1)), 1)
}

func numberedKeys(count int) (keys []string) {
	for len(keys) < count {
		keys = append(keys, fmt.Sprint("k", len(keys)))
	}
	return keys
}

func TestACancellationSparesTheNewOwnersOfItsTags(t *testing.T) {
	open(t, godwit.Options{})
	resume := stopNode(t)
	c := must(godwit.Open(ctx, server, &godwit.Options{NoWait: true, Timeout: 20 * time.Second, Handles: 1}))
	defer c.Close()
	cancellable, cancel := context.WithCancel(ctx)
	first := start(func() error { return errorOf(c.GetMany(cancellable, numberedKeys(2*godwit.TagsPerBlock))) })
	waitUntil(t, "the first batch waits", func() bool { return c.Sent() == 1 })
	c.EndFirstTags()
	second := start(func() error { return errorOf(c.GetMany(ctx, numberedKeys(godwit.TagsPerBlock))) })
	waitUntil(t, "the second batch waits", func() bool { return c.Sent() == 2 })
	equal(t, c.TagBlocks(), 2)
	cancel()
	is(t, <-first, context.Canceled)
	resume()
	is(t, <-second, nil)
}

// A countingContext counts the callers that watch it.
type countingContext struct {
	context.Context
	watchers atomic.Int64
}

func (c *countingContext) Done() <-chan struct{} {
	c.watchers.Add(1)
	return c.Context.Done()
}

// together runs work in so many goroutines, and demands that each succeeds.
func together(t *testing.T, goroutines int, work func(number int) error) {
	t.Helper()
	var results []chan error
	for number := 0; number < goroutines; number++ {
		number := number
		results = append(results, start(func() error { return work(number) }))
	}
	for _, result := range results {
		is(t, <-result, nil)
	}
}

func TestOnlyOldCallsWatchTheirContexts(t *testing.T) {
	const goroutines, calls = 20, 200
	c := openWithSession(t, godwit.Options{})
	cancellable, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	counting := &countingContext{Context: cancellable}
	together(t, goroutines, func(int) (err error) {
		for i := 0; i < calls && err == nil; i++ {
			_, err = c.Get(counting, "n")
		}
		return err
	})
	// A pause of the machine can make some calls old.
	young := counting.watchers.Load()
	if young > goroutines*calls/10 {
		t.Errorf("%d of %d calls have watched their context", young, goroutines*calls)
	}
	if blocks := c.TagBlocks(); blocks > goroutines+1 {
		t.Errorf("%d callers have needed %d blocks of tags", goroutines, blocks)
	}

	stopNode(t)
	old := start(func() error { return errorOf(c.Get(counting, "n")) })
	waitUntil(t, "the old call watches its context", func() bool { return counting.watchers.Load() == young+1 })
	cancel()
	is(t, <-old, context.Canceled)
}

// The sizes lie on both sides of the limit up to which values are copied into a parcel, and the
// deadlines differ, so parcels are cut in all ways.
func TestEachCallerGetsItsOwnResultsWithAnyNumberOfPs(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, procs := range []int{1, 2, 32} {
		runtime.GOMAXPROCS(procs)
		c := open(t, godwit.Options{Handles: (procs + 3) / 4})
		together(t, 200, func(number int) error {
			limited, cancel := context.WithTimeout(ctx, time.Duration(15+number%3)*time.Second)
			defer cancel()
			key := fmt.Sprint("k", number)
			for i, size := range []int{0, 1, 100, 2047, 2048, 2049, 10_000, 7} {
				value := strings.Repeat(fmt.Sprint(number, i), size)[:size]
				version := must(c.Set(limited, key, []byte(value), 0))
				if item := must(c.GetItem(limited, key)); string(item.Value) != value || item.Version != version {
					return fmt.Errorf("%s is wrong after a write of %d bytes with %d Ps", key, size, procs)
				}
				must(c.IncrementOrAdd(limited, "sum", 1, 1, 0))
			}
			return nil
		})
		equal(t, string(must(c.Get(ctx, "sum"))), "1600")
		equal(t, c.Pending(), 0)
	}
}

func TestALoneCallerPollsOnlyIfThereIsAnotherP(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	c := openWithSession(t, godwit.Options{})
	runtime.GOMAXPROCS(1)
	for i := 0; i < 1000; i++ {
		must(c.Get(ctx, "n"))
	}
	equal(t, c.HasPolled(), false)
	runtime.GOMAXPROCS(2)
	waitUntil(t, "a caller has polled", func() bool {
		must(c.Get(ctx, "n"))
		return c.HasPolled()
	})
}

func TestARefusedOperationLeavesTheRestOfItsParcelAlone(t *testing.T) {
	c := openWithSession(t, godwit.Options{})
	results, err := c.Batch(ctx, []godwit.Op{
		{Kind: godwit.OpGet, Key: "n"},
		{Kind: godwit.OpSet, Key: "huge", Value: make([]byte, 17<<20)},
		{Kind: godwit.OpSet, Key: "small"},
	})
	is(t, err, godwit.ErrTooLarge)
	equal(t, []any{string(results[0].Value), results[2].Err}, []any{"0", nil})
}
