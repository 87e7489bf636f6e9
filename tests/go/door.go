// SPDX-License-Identifier: BSD-3-Clause

// The mode door serves tests/shapes/door_go.py. It reads each call as a line of JSON, and prints a
// line with the answers. ARGUMENT is the client's timeout.

package main

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"time"

	"godwit"
)

// A request has the fields of a Request in tests/shapes/model.py. TTL is in seconds.
type request struct {
	Kind       string
	Key, Value []byte
	TTL        time.Duration
	Flags      uint32
	Version    uint64
	Delta      int64
	Initial    *uint64
}

type answer struct {
	Status string
	godwit.Item
	Number int64
	TTL    float64
}

var (
	kinds = map[string]godwit.Kind{
		"get": godwit.OpGetItem, "exists": godwit.OpExists, "ttl": godwit.OpTTL, "set": godwit.OpSet, "add": godwit.OpAdd,
		"replace": godwit.OpReplace, "cas": godwit.OpCompareAndSwap, "delete": godwit.OpDelete,
		"delete_version": godwit.OpCompareAndDelete, "append": godwit.OpAppend, "prepend": godwit.OpPrepend,
		"increment": godwit.OpIncrement, "count": godwit.OpCount, "touch": godwit.OpTouch, "get_and_touch": godwit.OpGetAndTouch,
	}
	kindsWithInitial = map[string]godwit.Kind{"increment": godwit.OpIncrementOrAdd, "count": godwit.OpCountOrAdd}
	statuses         = map[error]string{
		nil: "ok", godwit.ErrNotFound: "missing", godwit.ErrExists: "conflict", godwit.ErrVersionMismatch: "conflict",
		godwit.ErrNotANumber: "not_a_number", godwit.ErrTooLarge: "too_large", godwit.ErrNoSpace: "full",
	}
)

func door(server, timeout string) {
	c := open(server, must(time.ParseDuration(timeout)), nil)
	defer c.Close()
	for calls, answers := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout); ; {
		var call struct {
			Method   string
			Requests []request
		}
		err := calls.Decode(&call)
		if err == io.EOF {
			return
		}
		expect("reading a call", err, nil)
		var ops []godwit.Op
		for _, r := range call.Requests {
			ops = append(ops, r.op())
		}
		var all []answer
		for _, result := range execute(c, call.Method, ops) {
			all = append(all, answer{statusOf(result.Err), result.Item, result.Number, result.TTL.Seconds()})
		}
		expect("printing the answers", answers.Encode(all), nil)
	}
}

func (r request) op() godwit.Op {
	op := godwit.Op{Kind: kinds[r.Kind], Key: string(r.Key), Value: r.Value, TTL: r.TTL * time.Second,
		Flags: r.Flags, Version: r.Version, Delta: r.Delta}
	if r.Initial != nil {
		op.Kind, op.Initial = kindsWithInitial[r.Kind], int64(*r.Initial)
	} else if op.Kind == godwit.OpIncrement || op.Kind == godwit.OpCount {
		op.TTL = godwit.NoTTL // In the model, the TTL applies only to an initial value.
	}
	return op
}

func statusOf(err error) string {
	for known, status := range statuses {
		if errors.Is(err, known) {
			return status
		}
	}
	return err.Error()
}

func execute(c *godwit.Client, method string, ops []godwit.Op) []godwit.Result {
	results := make([]godwit.Result, len(ops))
	switch method {
	case "RemoveAll":
		return []godwit.Result{{Err: c.RemoveAll(background, 0)}}
	case "Batch":
		results, _ = c.Batch(background, ops) // Each result has its own error.
	case "GetMany":
		var keys []string
		for _, op := range ops {
			keys = append(keys, op.Key)
		}
		values, err := c.GetMany(background, keys)
		for i, key := range keys {
			value, isFound := values[key]
			if results[i].Value, results[i].Err = value, failureOf(err, key); !isFound && results[i].Err == nil {
				results[i].Err = godwit.ErrNotFound
			}
		}
	case "SetMany":
		values := map[string][]byte{}
		for _, op := range ops {
			values[op.Key] = op.Value
		}
		err := c.SetMany(background, values, ops[0].TTL)
		for i, op := range ops {
			results[i].Err = failureOf(err, op.Key)
		}
	default:
		results[0] = callMethod(c, ops[0])
	}
	return results
}

// failureOf returns what the error of a batch says about one key.
func failureOf(err error, key string) error {
	var batch *godwit.BatchError
	if !errors.As(err, &batch) {
		return err
	}
	for _, failure := range batch.Failures {
		if failure.Key == key {
			return failure
		}
	}
	return nil
}

// callMethod uses the method that an application would. Only Do takes client flags.
func callMethod(c *godwit.Client, op godwit.Op) (r godwit.Result) {
	ctx, key := background, op.Key
	var count uint64
	switch kind := op.Kind; {
	case op.Flags != 0:
		r, _ = c.Do(ctx, op)
	case kind == godwit.OpGetItem:
		r.Item, r.Err = c.GetItem(ctx, key)
	case kind == godwit.OpGetAndTouch:
		r.Item, r.Err = c.GetAndTouch(ctx, key, op.TTL)
	case kind == godwit.OpExists:
		var isPresent bool
		if isPresent, r.Err = c.Exists(ctx, key); !isPresent && r.Err == nil {
			r.Err = godwit.ErrNotFound
		}
	case kind == godwit.OpTTL:
		r.TTL, r.Err = c.TTL(ctx, key)
	case kind == godwit.OpSet:
		r.Version, r.Err = c.Set(ctx, key, op.Value, op.TTL)
	case kind == godwit.OpAdd:
		r.Version, r.Err = c.Add(ctx, key, op.Value, op.TTL)
	case kind == godwit.OpReplace:
		r.Version, r.Err = c.Replace(ctx, key, op.Value, op.TTL)
	case kind == godwit.OpCompareAndSwap:
		r.Version, r.Err = c.CompareAndSwap(ctx, key, op.Version, op.Value, op.TTL)
	case kind == godwit.OpAppend:
		r.Version, r.Err = c.Append(ctx, key, op.Value)
	case kind == godwit.OpPrepend:
		r.Version, r.Err = c.Prepend(ctx, key, op.Value)
	case kind == godwit.OpTouch:
		r.Version, r.Err = c.Touch(ctx, key, op.TTL)
	case kind == godwit.OpDelete:
		r.Err = c.Delete(ctx, key)
	case kind == godwit.OpCompareAndDelete:
		r.Err = c.CompareAndDelete(ctx, key, op.Version)
	case kind == godwit.OpIncrement:
		r.Number, r.Err = c.Increment(ctx, key, op.Delta)
	case kind == godwit.OpIncrementOrAdd:
		r.Number, r.Err = c.IncrementOrAdd(ctx, key, op.Delta, op.Initial, op.TTL)
	case kind == godwit.OpCount:
		count, r.Err = c.Count(ctx, key, op.Delta)
		r.Number = int64(count)
	case kind == godwit.OpCountOrAdd:
		count, r.Err = c.CountOrAdd(ctx, key, op.Delta, uint64(op.Initial), op.TTL)
		r.Number = int64(count)
	default:
		fail("there is no method for %v", kind)
	}
	return r
}
