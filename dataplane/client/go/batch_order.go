// SPDX-License-Identifier: BSD-3-Clause

//go:build cgo

// This file keeps the order of a batch's operations on one key. Operations that are in flight
// together may pass each other, so a batch runs in stages, and each waits for the one before it.

package godwit

import (
	"context"
	"hash/maphash"
	"math/bits"
)

func (k Kind) onlyReads() bool {
	return k == OpGet || k == OpGetItem || k == OpExists || k == OpTTL
}

func areReads(ops []Op) bool {
	for i := range ops {
		if !ops[i].Kind.onlyReads() {
			return false
		}
	}
	return true
}

// mayPass reports whether the order of two operations on one key cannot change the item.
func mayPass(a, b *Op) bool {
	switch {
	case a.Kind.onlyReads():
		return b.Kind.onlyReads()
	case a.Kind == OpIncrement:
		return b.Kind == OpIncrement
	}
	return a.Kind == OpIncrementOrAdd && b.Kind == a.Kind &&
		a.Delta == b.Delta && a.Initial == b.Initial && a.TTL == b.TTL
}

// mayRepeatKey reports whether two keys have the same hash. Most batches repeat no key, and this
// shows it in a fraction of the time that filling a map takes.
func mayRepeatKey(ops []Op) bool {
	seed, hashes := maphash.MakeSeed(), make([]uint64, 2<<bits.Len(uint(len(ops))))
	mask := uint64(len(hashes) - 1)
	for i := range ops {
		hash := maphash.String(seed, ops[i].Key) | 1<<63 // An empty place has 0.
		place := hash & mask
		for ; hashes[place] != 0; place = (place + 1) & mask {
			if hashes[place] == hash {
				return true
			}
		}
		hashes[place] = hash
	}
	return false
}

// stagesOf returns the indexes of each stage's operations, or nil if all may run together. An
// operation takes the earliest stage that its key allows.
func stagesOf(ops []Op) [][]int {
	if areReads(ops) || !mayRepeatKey(ops) {
		return nil
	}
	type use struct{ index, stage int }
	uses := make(map[string]use, len(ops))
	var stages [][]int
	for i := range ops {
		last, repeats := uses[ops[i].Key]
		if repeats && !mayPass(&ops[last.index], &ops[i]) {
			last.stage++
		}
		uses[ops[i].Key] = use{i, last.stage}
		if last.stage == len(stages) {
			stages = append(stages, nil)
		}
		stages[last.stage] = append(stages[last.stage], i)
	}
	if len(stages) == 1 {
		return nil
	}
	return stages
}

// runInOrder executes a batch. Once an operation has timed out, the later ones on its key are not
// sent. Otherwise each would wait for a timeout of its own, and a write with an unknown outcome could
// still pass them.
func (c *Client) runInOrder(ctx context.Context, ops []Op, results []Result) {
	stages := stagesOf(ops)
	if stages == nil {
		c.runTogether(ctx, ops, results)
		return
	}
	timedOut := make(map[string]bool)
	for _, stage := range stages {
		var places []int
		var sent []Op
		for _, i := range stage {
			// After the context's end, the operation gets the context's error.
			if timedOut[ops[i].Key] && ctx.Err() == nil {
				results[i].Err = unsent(&ops[i])
			} else {
				places, sent = append(places, i), append(sent, ops[i])
			}
		}
		outcomes := make([]Result, len(sent))
		c.runTogether(ctx, sent, outcomes)
		for i, result := range outcomes {
			results[places[i]] = result
			if hasTimedOut(result.Err) {
				timedOut[sent[i].Key] = true
			}
		}
	}
}
