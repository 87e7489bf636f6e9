// SPDX-License-Identifier: BSD-3-Clause

// This test checks when dozing callers are roused. It passes the time in, and needs no node.

package godwit

import (
	"context"
	"testing"
	"time"
)

func TestWhenACallerIsRoused(t *testing.T) {
	const maxDoze = maxLooks * lookPause
	start := time.Now()
	cancellable, cancel := context.WithCancel(context.Background())
	defer cancel()
	cases := []struct {
		name     string
		call     call
		rousedAt time.Duration
	}{
		{"a deadline before the next look", call{deadline: start.Add(time.Millisecond)}, 0},
		{"a cancellation", call{ctx: cancellable}, lookPause},
		{"a near deadline", call{deadline: start.Add(10 * lookPause)}, 8 * lookPause},
		{"a far deadline", call{deadline: start.Add(time.Hour)}, maxDoze},
		{"no deadline", call{}, maxDoze},
	}
	var all dozers
	for i := range cases {
		c := &cases[i].call
		if c.signals = make(chan struct{}, 2); c.ctx == nil {
			c.ctx = context.Background()
		}
		all.add(c, start)
	}
	cancel()
	for passed := time.Duration(0); passed <= maxDoze; passed += lookPause {
		if passed > 0 {
			all.look(start.Add(passed))
		}
		for _, each := range cases {
			if signals := len(each.call.signals); signals > 1 || (signals == 1) != (passed >= each.rousedAt) {
				t.Errorf("the call with %s has %d signals after %v", each.name, signals, passed)
			}
		}
		if wait := all.dueIn(start.Add(passed)); (wait == lookPause) != (passed < maxDoze) {
			t.Errorf("after %v, the next look is due in %v", passed, wait)
		}
	}
}
