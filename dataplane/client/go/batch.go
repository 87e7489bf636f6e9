// SPDX-License-Identifier: BSD-3-Clause

//go:build cgo

// This file has the calls with many operations.

package godwit

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// A part of a batch has at most this many operations.
	partOps = 4096
	// A part of a batch ends with the value that brings it to this many bytes.
	partBytes = 8 << 20
)

// Batch executes operations of any kind, and returns a result for each, in the same order. A batch
// is not atomic, and keeps the order of its operations only for each key. If some fail, the error is
// a *BatchError. The others are still executed, except those behind a timeout on their own key.
// ErrNotFound, ErrExists and ErrVersionMismatch are no failures here, and appear only in the results.
//
// A long batch is sent in parts of at most 4,096 operations or about 8 MiB, and Options.Timeout
// applies to each part. Reads that time out after their part has received 8 MiB form another part.
// Give the context a deadline to limit the whole call.
func (c *Client) Batch(ctx context.Context, ops []Op) ([]Result, error) {
	results := make([]Result, len(ops))
	return results, c.runBatch(ctx, ops, results)
}

// runBatch fills in the results, which are empty, and returns the error of Batch.
func (c *Client) runBatch(ctx context.Context, ops []Op, results []Result) error {
	begun := c.beginObserving(ctx)
	c.runInOrder(ctx, ops, results)
	c.observe(ctx, ops, results, begun)
	var failed []*Error
	for i := range results {
		if err, isFailure := results[i].Err.(*Error); isFailure {
			failed = append(failed, err)
		}
	}
	if failed != nil {
		return &BatchError{Failures: failed, Total: len(ops)}
	}
	return nil
}

// runTogether executes operations in any order.
func (c *Client) runTogether(ctx context.Context, ops []Op, results []Result) {
	for start := 0; start < len(ops); {
		end := start + c.runPart(ctx, ops[start:start+partSize(ops[start:])], results[start:])
		c.finishReads(ctx, ops[start:end], results[start:end])
		start = end
	}
}

// runPart executes the first operations, and returns how many. Options.MaxPending can limit them.
func (c *Client) runPart(ctx context.Context, ops []Op, results []Result) int {
	part := c.takeCall()
	defer c.releaseCall(part)
	part.ops, part.results, part.tags = ops, results[:len(ops)], make([]uint64, 0, len(ops))
	c.run(ctx, part)
	return len(part.ops)
}

// finishReads repeats the reads of a part that were not served, as long as each attempt receives
// partBytes. The sizes of values are unknown before they are read, so partSize cannot count them.
func (c *Client) finishReads(ctx context.Context, ops []Op, results []Result) {
	for received := valueBytes(results); received >= partBytes; {
		var places []int
		var reads []Op
		for i, op := range ops {
			if op.Kind.readsValue() && errors.Is(results[i].Err, ErrUnavailable) {
				places, reads = append(places, i), append(reads, op)
			}
		}
		again := make([]Result, len(reads))
		for i := range again[:c.runPart(ctx, reads, again)] {
			results[places[i]] = again[i]
		}
		received = valueBytes(again)
	}
}

func valueBytes(results []Result) (bytes int) {
	for i := range results {
		bytes += len(results[i].Value)
	}
	return bytes
}

// partSize returns how many operations are sent next. Later ones would use up their timeout in the
// queue, and the library would hold copies of all their values.
func partSize(ops []Op) (count int) {
	for bytes := 0; count < len(ops) && count < partOps && bytes < partBytes; count++ {
		bytes += len(ops[count].Value)
	}
	return count
}

// A scratch has the operations and results of a batch whose caller sees neither. They take more
// memory than small values do, so reusing them spares the garbage collector much work.
type scratch struct {
	ops     []Op
	results []Result
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// takeScratch returns so many empty operations and results.
func takeScratch(count int) *scratch {
	s := scratches.Get().(*scratch)
	if cap(s.ops) < count {
		s.ops, s.results = make([]Op, count), make([]Result, count)
	}
	s.ops, s.results = s.ops[:count], s.results[:count]
	return s
}

func (s *scratch) release() {
	for i := range s.ops {
		s.ops[i] = Op{}
	}
	for i := range s.results {
		s.results[i] = Result{}
	}
	scratches.Put(s)
}

func scratchOf(kind Kind, keys []string) *scratch {
	s := takeScratch(len(keys))
	for i, key := range keys {
		s.ops[i].Kind, s.ops[i].Key = kind, key
	}
	return s
}

// GetMany returns the values of those keys that are present. With a *BatchError, it returns those
// that it could read.
func (c *Client) GetMany(ctx context.Context, keys []string) (map[string][]byte, error) {
	s := scratchOf(OpGet, keys)
	defer s.release()
	err := c.runBatch(ctx, s.ops, s.results)
	values := make(map[string][]byte, len(keys))
	for i := range s.results {
		if s.results[i].Err == nil {
			values[keys[i]] = s.results[i].Value
		}
	}
	return values, err
}

// SetMany stores a value for each key, as one Batch.
func (c *Client) SetMany(ctx context.Context, values map[string][]byte, ttl time.Duration) error {
	s := takeScratch(len(values))
	defer s.release()
	ops := s.ops[:0]
	for key, value := range values {
		ops = append(ops, Op{Kind: OpSet, Key: key, Value: value, TTL: ttl})
	}
	return c.runBatch(ctx, ops, s.results)
}

// DeleteMany deletes the keys as one Batch, and returns how many it has deleted for certain.
func (c *Client) DeleteMany(ctx context.Context, keys []string) (deleted int, err error) {
	s := scratchOf(OpDelete, keys)
	defer s.release()
	err = c.runBatch(ctx, s.ops, s.results)
	for i := range s.results {
		if s.results[i].Err == nil {
			deleted++
		}
	}
	return deleted, err
}
