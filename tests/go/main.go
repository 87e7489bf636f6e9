// SPDX-License-Identifier: BSD-3-Clause

// This program is the Go client of the tests with real nodes:
//
//	go_client MODE SERVERS [ARGUMENT]
//
// Each mode has a file of its name. The login comes from LOGIN_ADMIN, LOGIN_CA_FILE and
// LOGIN_SECRET, which production_lib.sh sets. A wrong answer ends the program with a line that
// begins with "failed".
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand"
	"os"
	"sync"
	"time"

	"godwit"
)

var (
	background = context.Background()
	input      = bufio.NewScanner(os.Stdin)
)

func main() {
	modes := map[string]func(servers, argument string){
		"counters": counters, "door": door, "flat": flat, "overload": overload, "refusals": refusals, "steady": steady,
	}
	words := append(os.Args[1:], "")
	if len(words) < 3 || modes[words[0]] == nil {
		fail("usage: go_client counters|door|flat|overload|refusals|steady SERVERS [ARGUMENT]")
	}
	modes[words[0]](words[1], words[2])
}

func fail(format string, arguments ...any) {
	fmt.Fprintf(os.Stderr, "failed: "+format+"\n", arguments...)
	os.Exit(1)
}

func must[T any](value T, err error) T {
	expect("a call that must succeed", err, nil)
	return value
}

func errorOf[T any](_ T, err error) error { return err }

// expect demands that err matches wanted, and that the outcome is known.
func expect(what string, err, wanted error) {
	if !errors.Is(err, wanted) || isUnknown(err) {
		fail("%s: expected %v, not %v", what, wanted, err)
	}
}

func isUnknown(err error) bool { return errors.Is(err, godwit.ErrOutcomeUnknown) }

func login(lifetime time.Duration) *godwit.Login {
	return &godwit.Login{Admin: os.Getenv("LOGIN_ADMIN"), CAFile: os.Getenv("LOGIN_CA_FILE"),
		Secret: os.Getenv("LOGIN_SECRET"), Lifetime: lifetime}
}

const handles = 4

// open returns a client with several handles, however few CPUs the machine has.
func open(servers string, timeout time.Duration, login *godwit.Login) *godwit.Client {
	return must(godwit.Open(background, servers,
		&godwit.Options{Login: login, Timeout: timeout, ConnectTimeout: godwit.MaxTimeout, Handles: handles}))
}

// together calls work in so many goroutines, and waits for them.
func together(goroutines int, work func(number int)) {
	var group sync.WaitGroup
	group.Add(goroutines)
	for number := 0; number < goroutines; number++ {
		go func(number int) {
			defer group.Done()
			work(number)
		}(number)
	}
	group.Wait()
}

// waitUntil has no time limit, because the case that waits for this program has one.
func waitUntil(isTrue func() bool) {
	for !isTrue() {
		time.Sleep(10 * time.Millisecond)
	}
}

// randomContext returns a context that has a deadline, or is cancelled, or neither. It ends after
// 1 µs to 1 s, and each order of magnitude is equally likely.
func randomContext() (context.Context, func()) {
	after := time.Microsecond << rand.Intn(20)
	after += time.Duration(rand.Int63n(int64(after)))
	switch rand.Intn(8) {
	case 0:
		return context.WithTimeout(background, after)
	case 1:
		ctx, cancel := context.WithCancel(background)
		timer := time.AfterFunc(after, cancel)
		return ctx, func() { timer.Stop(); cancel() }
	}
	return background, func() {}
}
