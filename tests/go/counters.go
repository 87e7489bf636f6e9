// SPDX-License-Identifier: BSD-3-Clause

// In the mode counters, 1,000 goroutines increment counters and some more write large values, with
// random cancellations and deadlines. The stored items must agree with the reported outcomes.
//
// Each line of the input is an order. It is answered with "done ORDER" when ARGUMENT further
// increments are confirmed. An order that begins with "overload" is answered when 1,000 calls have
// met the client's timeout instead. The order "end" stops the load, and checks all items.

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"godwit"
)

const (
	incrementers = 1000
	largeWriters = 4
	largeSizeMax = 1 << 20

	// Each of these outcomes must occur.
	confirmed       = "increment confirmed"
	unknownTimedOut = "increment unknown, timeout"
	undoneTimedOut  = "increment not done, timeout"
)

var neededOutcomes = []string{
	confirmed, unknownTimedOut, undoneTimedOut,
	"increment unknown, cancelled", "increment unknown, deadline",
	"increment not done, cancelled", "increment not done, deadline",
	"large confirmed", "large unknown", "large not done",
}

// A counter gets no increment after an unknown one. So each answer has exactly one right value, and
// many unknown increments cannot hide one that was executed wrongly.
type counter struct {
	key                string
	confirmed, unknown int64
}

type load struct {
	client *godwit.Client
	// The checks use this client, whose timeout outlasts a failover.
	reader    *godwit.Client
	isStopped atomic.Bool

	// The lock protects the fields below.
	lock     sync.Mutex
	outcomes map[string]int
	counters []*counter
	// These are the keys of the large writes that were reported as not done.
	absent []string
}

func counters(servers, argument string) {
	progress := must(strconv.Atoi(argument))
	// The overloaded link queues for a second, so this timeout ends calls that were sent already.
	l := &load{client: open(servers, time.Second, login(0)), reader: open(servers, godwit.MaxTimeout, login(0)), outcomes: map[string]int{}}
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		together(incrementers+largeWriters, func(number int) {
			if number < incrementers {
				l.increment(number)
			} else {
				l.writeLarge(number)
			}
		})
	}()
	for input.Scan() && input.Text() != "end" {
		fmt.Println("begun", input.Text())
		if strings.HasPrefix(input.Text(), "overload") {
			l.await(incrementers, unknownTimedOut, undoneTimedOut)
		} else {
			l.await(progress, confirmed)
		}
		fmt.Println("done", input.Text())
	}
	l.isStopped.Store(true)
	<-stopped
	l.check()
	fmt.Println("done end")
}

func (l *load) sum(outcomes ...string) (sum int) {
	l.lock.Lock()
	defer l.lock.Unlock()
	for _, outcome := range outcomes {
		sum += l.outcomes[outcome]
	}
	return sum
}

func (l *load) await(more int, outcomes ...string) {
	enough := l.sum(outcomes...) + more
	waitUntil(func() bool { return l.sum(outcomes...) >= enough })
}

// write executes op with a random context, and counts its outcome. A context that had ended before
// the call does not count, because such a call never reaches the library.
func (l *load) write(op godwit.Op) (godwit.Result, error) {
	ctx, cancel := randomContext()
	defer cancel()
	hasEnded := ctx.Err() != nil
	_, hasDeadline := ctx.Deadline()
	result, err := l.client.Do(ctx, op)

	outcome, cause := "not done", ""
	switch {
	case err == nil:
		outcome = "confirmed"
	case errors.Is(err, context.Canceled):
		cause = ", cancelled"
	case errors.Is(err, context.DeadlineExceeded), hasDeadline && errors.Is(err, godwit.ErrUnavailable):
		cause = ", deadline"
	case isUnknown(err) || errors.Is(err, godwit.ErrUnavailable):
		cause = ", timeout"
	default:
		fail("%v", err)
	}
	if isUnknown(err) {
		outcome = "unknown"
	}
	if op.Kind == godwit.OpSet {
		outcome = "large " + outcome
	} else {
		outcome = "increment " + outcome + cause
	}
	if !hasEnded {
		l.lock.Lock()
		l.outcomes[outcome]++
		l.lock.Unlock()
	}
	return result, err
}

func (l *load) increment(number int) {
	for turn := 0; !l.isStopped.Load(); turn++ {
		c := &counter{key: fmt.Sprintf("counter:%d:%d", number, turn)}
		for c.unknown == 0 && !l.isStopped.Load() {
			result, err := l.write(godwit.Op{Kind: godwit.OpIncrementOrAdd, Key: c.key, Delta: 1, Initial: 1})
			if err == nil {
				if c.confirmed++; result.Number != c.confirmed {
					fail("%s is %d after %d confirmed increments and no unknown one", c.key, result.Number, c.confirmed)
				}
			} else if isUnknown(err) {
				c.unknown++
			}
		}
		l.lock.Lock()
		l.counters = append(l.counters, c)
		l.lock.Unlock()
	}
}

// writeLarge writes each key once. It deletes what may be stored, so that the store does not fill.
func (l *load) writeLarge(number int) {
	buffer := make([]byte, largeSizeMax)
	for turn := 0; !l.isStopped.Load(); turn++ {
		key := fmt.Sprintf("large:%d:%d", number, turn)
		size := largeSizeMax>>rand.Intn(10) - rand.Intn(2)*rand.Intn(500)
		value := bytes.Repeat([]byte(key), size/len(key)+1)[:size]
		copy(buffer, value)
		_, err := l.write(godwit.Op{Kind: godwit.OpSet, Key: key, Value: buffer[:size]})
		copy(buffer, make([]byte, size)) // The buffer is free again, so this must not reach the store.
		if err != nil && !isUnknown(err) {
			l.lock.Lock()
			l.absent = append(l.absent, key)
			l.lock.Unlock()
			continue
		}
		stored := l.insist(godwit.Op{Kind: godwit.OpGet, Key: key})
		if !bytes.Equal(stored.Value, value) && (err == nil || stored.Err == nil) {
			fail("%s was written with the outcome %v, but its %d bytes are not the %d written ones", key, err, len(stored.Value), size)
		}
		l.insist(godwit.Op{Kind: godwit.OpDelete, Key: key})
	}
}

// insist repeats an operation until a node answers it.
func (l *load) insist(op godwit.Op) godwit.Result {
	for {
		result, err := l.reader.Do(background, op)
		if err == nil || err == godwit.ErrNotFound {
			return result
		}
		if !isUnknown(err) {
			expect(op.Key, err, godwit.ErrUnavailable)
		}
	}
}

func (l *load) check() {
	keys := append([]string{}, l.absent...)
	for _, c := range l.counters {
		keys = append(keys, c.key)
	}
	stored := must(l.reader.GetMany(background, keys))
	for _, key := range l.absent {
		if value, isStored := stored[key]; isStored {
			fail("%s has %d bytes, although its write was reported as not done", key, len(value))
		}
	}
	var executed int64
	for _, c := range l.counters {
		number := must(strconv.ParseInt("0"+string(stored[c.key]), 10, 64))
		if number < c.confirmed || number > c.confirmed+c.unknown {
			fail("%s is %d after %d confirmed and %d unknown increments", c.key, number, c.confirmed, c.unknown)
		}
		executed += number - c.confirmed
	}
	fmt.Printf("# %d counters agree, and %d unknown increments were executed\n", len(l.counters), executed)
	for _, outcome := range neededOutcomes {
		fmt.Printf("# %9d %s\n", l.outcomes[outcome], outcome)
		if l.outcomes[outcome] == 0 {
			fail("no call has had the outcome %q", outcome)
		}
	}
}
