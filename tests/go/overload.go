// SPDX-License-Identifier: BSD-3-Clause

package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// overload compares two clients on a link that is too slow for their callers, whose contexts end after 100 ms. The
// timeout of one client is just as short, and that of the other is long. Both must get about as many answers.
func overload(servers, _ string) {
	const patience = 100 * time.Millisecond
	short, _ := writeInAHurry(servers, patience, patience)
	long, unknown := writeInAHurry(servers, 8*time.Second, patience)
	fmt.Printf("# confirmed writes: %d with a short timeout, and %d with a long one, beside %d unknown\n", short, long, unknown)
	if short == 0 || long < short/2 {
		fail("the client with the long timeout has collapsed")
	}
}

// writeInAHurry counts the outcomes of three seconds, after two in which the client adapts.
func writeInAHurry(servers string, timeout, patience time.Duration) (confirmed, unknown int64) {
	client := open(servers, timeout, login(0))
	defer client.Close()
	began := time.Now()
	together(500, func(number int) {
		key, value := fmt.Sprint("hurry:", number), make([]byte, 200)
		for time.Since(began) < 5*time.Second {
			ctx, cancel := context.WithTimeout(background, patience)
			_, err := client.Set(ctx, key, value, 0)
			cancel()
			if time.Since(began) < 2*time.Second {
				continue
			}
			if err == nil {
				atomic.AddInt64(&confirmed, 1)
			} else if isUnknown(err) {
				atomic.AddInt64(&unknown, 1)
			}
		}
	})
	return confirmed, unknown
}
