// SPDX-License-Identifier: BSD-3-Clause

// This is the Go application of scripts/benchmark/applications.py, which describes its arguments
// and its turns. BENCH_HANDLES sets Options.Handles. BENCH_PROFILE names a file for a CPU profile of
// the application with Godwit's package.
package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"os"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"godwit"
)

const (
	keyCount  = 3000
	valueSize = 100
	stampAt   = valueSize - 8
	patience  = 20 * time.Second
)

type client interface {
	get(ctx context.Context, key string) ([]byte, error)
	// With waits, a Redis client also sends WAIT for one replica.
	set(ctx context.Context, key string, value []byte, waits bool) error
}

type godwitClient struct{ *godwit.Client }

func (c godwitClient) get(ctx context.Context, key string) ([]byte, error) {
	return c.Get(ctx, key)
}

func (c godwitClient) set(ctx context.Context, key string, value []byte, _ bool) error {
	_, err := c.Set(ctx, key, value, godwit.NoTTL)
	return err
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func openGodwit(server string, login *godwit.Login) client {
	options := godwit.Options{Login: login, Timeout: patience}
	if handles := os.Getenv("BENCH_HANDLES"); handles != "" {
		options.Handles = must(strconv.Atoi(handles))
	}
	return godwitClient{must(godwit.Open(context.Background(), server, &options))}
}

type application struct {
	client
	goroutines int
	keys       [keyCount]string
	values     [keyCount][valueSize]byte
}

// work makes the calls of one goroutine, and returns their number.
func (a *application) work(operation string, first int, isOver *atomic.Bool) (calls int64) {
	ctx, value, stamp := context.Background(), make([]byte, valueSize), time.Now().UnixNano()
	for next := first; ; next += a.goroutines {
		if isOver.Load() && (operation != "fill" || next >= keyCount) {
			return calls
		}
		key, expected := a.keys[next%keyCount], a.values[next%keyCount][:stampAt]
		if operation == "get" {
			found := must(a.get(ctx, key))
			if len(found) != valueSize || !bytes.HasPrefix(found, expected) {
				log.Fatalf("%s has a wrong value", key)
			}
		} else {
			copy(value, expected)
			binary.LittleEndian.PutUint64(value[stampAt:], uint64(stamp+calls))
			check(a.set(ctx, key, value, operation == "set_wait"))
		}
		calls++
	}
}

func cpuMicroseconds() int64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return (usage.Utime.Nano() + usage.Stime.Nano()) / 1000
}

func (a *application) turn(operation string, duration time.Duration) {
	var (
		isOver   atomic.Bool
		requests atomic.Int64
		running  sync.WaitGroup
	)
	defer time.AfterFunc(duration+patience, func() { log.Fatal("a server does not answer") }).Stop()
	dialsBefore, before := dials.Load(), cpuMicroseconds()
	time.AfterFunc(duration, func() { isOver.Store(true) })
	for i := 0; i < a.goroutines; i++ {
		running.Add(1)
		go func(first int) {
			defer running.Done()
			requests.Add(a.work(operation, first, &isOver))
		}(i)
	}
	running.Wait()
	if dials.Load() != dialsBefore {
		log.Fatal("a connection was opened during a turn")
	}
	fmt.Printf("{\"requests\": %d, \"cpu_us\": %d}\n", requests.Load(), cpuMicroseconds()-before)
}

func main() {
	if len(os.Args) != 7 {
		log.Fatal("usage: application CLIENT SERVER ADMIN CA_FILE SECRET_FILE GOROUTINES")
	}
	name, server := os.Args[1], os.Args[2]
	secret := strings.TrimSpace(string(must(os.ReadFile(os.Args[5]))))
	login := &godwit.Login{Admin: os.Args[3], CAFile: os.Args[4], Secret: secret}
	a := &application{goroutines: must(strconv.Atoi(os.Args[6]))}
	for i := range a.keys {
		a.keys[i] = fmt.Sprintf("key:%012d", i)
		copy(a.values[i][:], a.keys[i])
	}
	switch name {
	case "godwit":
		a.client = openGodwit(server, login)
	case "redigo":
		a.client = openPools(server, login, a.goroutines)
	case "pipelining":
		a.client = openPipelines(server, login, a.goroutines)
	default:
		log.Fatalf("there is no client %q", name)
	}
	profile := os.Getenv("BENCH_PROFILE")
	for {
		var operation string
		var seconds float64
		_, err := fmt.Scan(&operation, &seconds)
		if err == io.EOF {
			pprof.StopCPUProfile()
			return
		}
		check(err)
		if name == "godwit" && profile != "" && operation != "fill" {
			check(pprof.StartCPUProfile(must(os.Create(profile))))
			profile = ""
		}
		a.turn(operation, time.Duration(seconds*float64(time.Second)))
	}
}
