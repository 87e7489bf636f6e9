// SPDX-License-Identifier: BSD-3-Clause

// These tests need a node of their own, because they stop it and remove all its items.
// 'make go-test' starts one, and names it in GODWIT_TEST_SERVER and GODWIT_TEST_PID.

package godwit_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"godwit"
)

var (
	ctx     = context.Background()
	server  = os.Getenv("GODWIT_TEST_SERVER")
	nodePID int
)

func TestMain(m *testing.M) {
	if nodePID, _ = strconv.Atoi(os.Getenv("GODWIT_TEST_PID")); server == "" || nodePID <= 1 {
		fmt.Fprintln(os.Stderr, "these tests need a node of their own: run 'make go-test' in Godwit's sources")
		os.Exit(2)
	}
	os.Setenv("GODWIT_SERVER", server) // The examples read this.
	os.Exit(m.Run())
}

// open returns a client of the emptied node. It has several handles unless the options say otherwise.
func open(t *testing.T, options godwit.Options) *godwit.Client {
	t.Helper()
	if options.Handles == 0 {
		options.Handles = 3
	}
	if options.Timeout == 0 {
		options.Timeout = 20 * time.Second
	}
	client, err := godwit.Open(ctx, server, &options)
	is(t, err, nil)
	t.Cleanup(func() { client.Close() })
	is(t, client.RemoveAll(ctx, 0), nil)
	return client
}

// is demands that err matches all of these errors, and matches ErrOutcomeUnknown only if that is among them.
func is(t *testing.T, err error, targets ...error) {
	t.Helper()
	mayBeUnknown := false
	for _, target := range targets {
		mayBeUnknown = mayBeUnknown || target == godwit.ErrOutcomeUnknown
		if !errors.Is(err, target) {
			t.Fatalf("the error is %v, which is not %v", err, target)
		}
	}
	if !mayBeUnknown && errors.Is(err, godwit.ErrOutcomeUnknown) {
		t.Fatalf("the outcome should be known: %v", err)
	}
}

func equal[T any](t *testing.T, got, wanted T) {
	t.Helper()
	if !reflect.DeepEqual(got, wanted) {
		t.Fatalf("got %.200v, wanted %.200v", fmt.Sprint(got), fmt.Sprint(wanted))
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errorOf[T any](_ T, err error) error { return err }

func waitUntil(t *testing.T, what string, isTrue func() bool) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); !isTrue(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited in vain until %s", what)
		}
	}
}

// stopNode stops the node's process, and returns a function that lets it go on.
func stopNode(t *testing.T) (resume func()) {
	t.Helper()
	resume = func() { is(t, syscall.Kill(nodePID, syscall.SIGCONT), nil) }
	t.Cleanup(resume)
	is(t, syscall.Kill(nodePID, syscall.SIGSTOP), nil)
	waitUntil(t, "all threads of the node have stopped", func() bool {
		for _, path := range must(filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", nodePID))) {
			if text, err := os.ReadFile(path); err == nil && !strings.Contains(string(text), "State:\tT") {
				return false
			}
		}
		return true
	})
	return resume
}
