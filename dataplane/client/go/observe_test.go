// SPDX-License-Identifier: BSD-3-Clause

package godwit_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"godwit"
)

func TestEachCallIsObservedOnce(t *testing.T) {
	type traceKey struct{}
	var seen []string
	var c *godwit.Client
	c = open(t, godwit.Options{Observe: func(ctx context.Context, ops []godwit.Op, results []godwit.Result, elapsed time.Duration) {
		equal(t, len(results), len(ops))
		equal(t, elapsed > 0, true)
		equal(t, c.Pending(), 0)
		last := len(ops) - 1
		seen = append(seen, fmt.Sprintf("%v: %d, %v %s %q %v", ctx.Value(traceKey{}), len(ops),
			ops[last].Kind, ops[last].Key, results[last].Value, results[last].Err))
	}})
	traced, cancel := context.WithCancel(context.WithValue(ctx, traceKey{}, "trace"))
	must(c.Set(traced, "k", []byte("v"), 0))
	must(c.Get(traced, "k"))
	must(c.GetMany(traced, numberedKeys(5000)))
	must(c.Batch(traced, []godwit.Op{{Kind: godwit.OpDelete, Key: "k"}, {Kind: godwit.OpAdd, Key: "k"}}))
	is(t, c.Delete(nil, "k"), godwit.ErrInvalid)
	cancel()
	is(t, c.Delete(traced, "k"), context.Canceled)
	equal(t, seen, []string{
		`trace: 1, set k "" <nil>`,
		`trace: 1, get k "v" <nil>`,
		`trace: 5000, get k4999 "" godwit: key not found`,
		`trace: 2, add k "" <nil>`,
		`trace: 1, delete k "" godwit: delete: context canceled; nothing was changed`,
	})
}
