// SPDX-License-Identifier: BSD-3-Clause

// The mode steady has the Go clients of test_long_lived_client.sh. They take the same orders as
// those of long_lived_client.py, and check each outcome in the same way.

package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"godwit"
)

const crowdSize = 500

// No call of a steadyClient may fail, and each is executed once.
type steadyClient struct {
	*godwit.Client
	name  string
	turns atomic.Int64
}

func (c *steadyClient) count(part int, wanted int64) {
	key := fmt.Sprintf("go:%s:%d", c.name, part)
	if number := must(c.IncrementOrAdd(background, key, 1, 1, godwit.NoTTL)); number != wanted {
		fail("%s is %d after %d increments", key, number, wanted)
	}
}

func (c *steadyClient) run() {
	for range time.Tick(20 * time.Millisecond) {
		c.count(crowdSize, c.turns.Load()+1)
		c.turns.Add(1)
	}
}

// crowd uses handles that are idle until the next crowd, and Ping opens a new one.
func (c *steadyClient) crowd(round int64) {
	together(crowdSize, func(part int) { c.count(part, round) })
	// Such a handle is closed while it still greets nodes, and must leave no session behind.
	for i := 0; i < 20; i++ {
		must(c.Ping(background, ""))
	}
}

func loginByFile(lifetime time.Duration) *godwit.Login {
	return &godwit.Login{CAFile: os.Getenv("LOGIN_CA_FILE"), SecretFile: os.Getenv("LOGIN_SECRET_FILE"), Lifetime: lifetime}
}

func steady(first, _ string) {
	short := 6 * time.Second
	if seconds, isSet := os.LookupEnv("SHORT_LIFETIME_S"); isSet {
		short = must(time.ParseDuration(seconds + "s"))
	}
	// The second client renews its ticket only when something happens to the cluster.
	clients := []*steadyClient{
		{Client: open(first, 20*time.Second, loginByFile(short)), name: "short"},
		{Client: open(first, 20*time.Second, loginByFile(time.Hour)), name: "long"},
	}
	for _, c := range clients {
		go c.run()
	}
	for crowds := int64(0); input.Scan(); {
		order := input.Text()
		if order == "flood" {
			flood(first, clients[0].Client)
		}
		if strings.HasPrefix(order, "crowd") {
			crowds++
			for _, c := range clients {
				c.crowd(crowds)
			}
		}
		for _, c := range clients {
			enough := c.turns.Load() + 10
			waitUntil(func() bool { return c.turns.Load() >= enough })
		}
		fmt.Println("done", order)
	}
}

// flood offers more than the link carries, until many calls have failed, and closes the client in
// the middle. Each call has its own key.
func flood(first string, reader *godwit.Client) {
	client := open(first, 2*time.Second, loginByFile(6*time.Second))
	var calls, failed atomic.Int64
	var lock sync.Mutex
	outcomes := map[string]error{}
	together(5000, func(int) {
		for err := error(nil); !errors.Is(err, godwit.ErrClosed); {
			key := fmt.Sprintf("go:flood:%0240d", calls.Add(1))
			_, err = client.IncrementOrAdd(background, key, 1, 1, godwit.NoTTL)
			lock.Lock()
			outcomes[key] = err
			lock.Unlock()
			if err != nil && failed.Add(1) == 2000 {
				client.Close()
			}
			if calls.Load() > 200000 {
				fail("there is no overload")
			}
		}
	})
	fmt.Println("flooded")
	input.Scan()

	var keys []string
	for key := range outcomes {
		keys = append(keys, key)
	}
	stored, kinds := must(reader.GetMany(background, keys)), map[string]int{}
	for key, err := range outcomes {
		value, kind, isRight := string(stored[key]), "", false
		switch {
		case err == nil:
			kind, isRight = "confirmed", value == "1"
		case isUnknown(err):
			kind, isRight = "unknown", value == "1" || value == ""
		case errors.Is(err, godwit.ErrUnavailable):
			kind, isRight = "unavailable", value == ""
		case errors.Is(err, godwit.ErrClosed):
			kind, isRight = "closed", value == ""
		}
		if !isRight {
			fail("%s is %q after the outcome %v", key, value, err)
		}
		kinds[kind]++
	}
	fmt.Println("#", kinds)
	if kinds["confirmed"] == 0 || kinds["unavailable"] == 0 {
		fail("an outcome is missing")
	}
}
