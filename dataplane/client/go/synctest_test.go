// SPDX-License-Identifier: BSD-3-Clause

//go:build go1.25

// testing/synctest refuses the timers that go.mod's old version of Go would choose.
//go:debug asynctimerchan=0

package godwit_test

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"godwit"
)

// With one P, a pool that clients shared would pass the bubble's channels on for certain. No timer
// fires in a bubble while a call waits, so the test also hangs if the watch misses a datagram.
func TestAClientInABubbleLeavesNothingToOthers(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	use := func(t *testing.T) {
		c := open(t, godwit.Options{})
		limited, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		for round := 0; round < 20; round++ {
			for _, goroutines := range []int{1, 20, 1, 1, 1, 1} {
				together(t, goroutines, func(int) error { return errorOf(c.IncrementOrAdd(limited, "n", 1, 1, 0)) })
			}
		}
		equal(t, string(must(c.Get(ctx, "n"))), "500")
	}
	for _, procs := range []int{1, 2} {
		runtime.GOMAXPROCS(procs)
		synctest.Test(t, use)
		t.Run("outside", use)
	}
}
