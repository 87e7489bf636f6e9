// SPDX-License-Identifier: BSD-3-Clause

// The mode flat makes ARGUMENT calls of all sorts in ten rounds, with cancellations and errors. The
// first two rounds let buffers and pools grow. After the others, the process must have no more
// goroutines and descriptors than then, and hardly more resident memory.

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"godwit"
)

const (
	rounds       = 10
	warmUpRounds = 2
	callers      = 200
	// With ten million calls, this is half a byte for each call after the warm-up.
	growthKiBMax = 4096
)

type usage struct{ residentKiB, goroutines, descriptors int }

func measure() usage {
	runtime.GC() // A pool is emptied only by the second collection.
	debug.FreeOSMemory()
	pages := must(strconv.Atoi(strings.Fields(string(must(os.ReadFile("/proc/self/statm"))))[1]))
	return usage{pages * os.Getpagesize() / 1024, runtime.NumGoroutine(), len(must(os.ReadDir("/proc/self/fd")))}
}

func flat(servers, argument string) {
	calls := must(strconv.Atoi(argument))
	client := open(servers, 5*time.Second, login(6*time.Second))
	must(client.Set(background, "text", []byte("no number"), godwit.NoTTL))
	// Each of these errors must occur, and no other one may, except for a timeout.
	wanted := []error{nil, godwit.ErrNotFound, godwit.ErrNotANumber, godwit.ErrTooLarge, godwit.ErrInvalid,
		godwit.ErrOutcomeUnknown, context.Canceled, context.DeadlineExceeded}
	counts := make([]atomic.Int64, len(wanted))
	note := func(err error) {
		for i := range wanted {
			if errors.Is(err, wanted[i]) {
				counts[i].Add(1)
				return
			}
		}
		expect("a mixed call", err, godwit.ErrUnavailable)
	}

	idle := measure()
	var warm usage
	for round := 1; round <= rounds; round++ {
		together(callers, func(int) {
			for i := 0; i < calls/rounds/callers; i++ {
				note(mixedCall(client))
			}
		})
		open(servers, 0, login(0)).Close()

		// A cancelled Ping ends its goroutine and its handle later, within the client's timeout.
		// Each handle may keep one goroutine, which watches its socket.
		now, limit := measure(), time.Now().Add(30*time.Second)
		for ; now.goroutines > idle.goroutines+handles || now.descriptors > idle.descriptors; now = measure() {
			if time.Now().After(limit) {
				fail("the idle client had %+v, and now has %+v", idle, now)
			}
		}
		fmt.Printf("# after %8d calls: %+v\n", calls/rounds*round, now)
		if round <= warmUpRounds {
			warm = now
		} else if now.residentKiB > warm.residentKiB+growthKiBMax {
			fail("the resident memory has grown from %d to %d KiB", warm.residentKiB, now.residentKiB)
		}
	}
	for i := range wanted {
		fmt.Printf("# %9d %v\n", counts[i].Load(), wanted[i])
		if counts[i].Load() == 0 {
			fail("no call has ended with %v", wanted[i])
		}
	}
}

var zeros = make([]byte, largeSizeMax+1)

func mixedCall(c *godwit.Client) error {
	ctx, cancel := randomContext()
	defer cancel()
	key := strconv.Itoa(rand.Intn(10000))
	switch draw := rand.Intn(100000); {
	case draw < 1:
		return errorOf(c.Set(ctx, "large", zeros, godwit.NoTTL))
	case draw < 5:
		return errorOf(c.Ping(ctx, ""))
	case draw < 50:
		return errorOf(c.Set(ctx, "large:"+key[:1], zeros[:rand.Intn(100000)], godwit.NoTTL))
	case draw < 100:
		return errorOf(c.Get(ctx, "large:"+key[:1]))
	case draw < 2000:
		return errorOf(c.GetMany(ctx, []string{key, key + "0", "text"}))
	case draw < 4000:
		return errorOf(c.Get(ctx, ""))
	case draw < 8000:
		return errorOf(c.Increment(ctx, "text", 1))
	case draw < 12000:
		return c.Delete(ctx, key)
	case draw < 20000:
		return errorOf(c.IncrementOrAdd(ctx, "number:"+key, 1, 1, time.Second))
	case draw < 35000:
		return errorOf(c.Set(ctx, key, zeros[:rand.Intn(200)], time.Minute))
	}
	return errorOf(c.Get(ctx, key))
}
