// SPDX-License-Identifier: BSD-3-Clause

package godwit_test

import (
	"context"
	"errors"
	"expvar"
	"fmt"
	"log"
	"os"
	"time"

	"godwit"
)

func Example() {
	ctx := context.Background()
	client, err := godwit.Open(ctx, os.Getenv("GODWIT_SERVER"), nil)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	if _, err := client.Set(ctx, "user:7", []byte("Ada"), time.Hour); err != nil {
		log.Fatal(err)
	}
	name, err := client.Get(ctx, "user:7")
	fmt.Println(string(name), err)
	_, err = client.Get(ctx, "user:8")
	fmt.Println(errors.Is(err, godwit.ErrNotFound))
	// Output:
	// Ada <nil>
	// true
}

func ExampleLogin() {
	client, err := godwit.Open(context.Background(), "10.0.0.1,10.0.0.2,10.0.0.3", &godwit.Options{
		Login: &godwit.Login{CAFile: "ca.pem", SecretFile: "app.secret"},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
}

// This example counts operations by their kind and outcome. A trace's span would begin at
// time.Now().Add(-elapsed), as a child of the span in ctx.
func ExampleOptions_observe() {
	counts := new(expvar.Map)
	observe := func(ctx context.Context, ops []godwit.Op, results []godwit.Result, elapsed time.Duration) {
		for i, op := range ops {
			outcome := "answered"
			if _, hasFailed := results[i].Err.(*godwit.Error); hasFailed {
				outcome = "failed"
			}
			counts.Add(op.Kind.String()+" "+outcome, 1)
		}
	}
	ctx := context.Background()
	client, err := godwit.Open(ctx, os.Getenv("GODWIT_SERVER"), &godwit.Options{Observe: observe})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	client.GetMany(ctx, []string{"user:7", "user:8", ""})
	fmt.Println(counts)
	// Output: {"get answered": 2, "get failed": 1}
}

func ExampleClient_Batch() {
	ctx := context.Background()
	client, err := godwit.Open(ctx, os.Getenv("GODWIT_SERVER"), nil)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	results, err := client.Batch(ctx, []godwit.Op{
		{Kind: godwit.OpIncrementOrAdd, Key: "visits:home", Delta: 1, Initial: 1, TTL: time.Minute},
		{Kind: godwit.OpGet, Key: "page:home"},
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(results[0].Number, results[1].Err)
	// Output: 1 godwit: key not found
}

// This example changes a value that other clients may change too.
func ExampleClient_CompareAndSwap() {
	ctx := context.Background()
	client, err := godwit.Open(ctx, os.Getenv("GODWIT_SERVER"), nil)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	if _, err := client.Set(ctx, "cart:7", []byte("tea"), time.Hour); err != nil {
		log.Fatal(err)
	}

	for {
		cart, err := client.GetItem(ctx, "cart:7")
		if err != nil {
			log.Fatal(err)
		}
		more := append(cart.Value, ",milk"...)
		switch _, err = client.CompareAndSwap(ctx, "cart:7", cart.Version, more, time.Hour); {
		case errors.Is(err, godwit.ErrVersionMismatch):
			continue // Another client was faster.
		case errors.Is(err, godwit.ErrOutcomeUnknown):
			fmt.Println("the milk may be in the cart")
		case err != nil:
			fmt.Println("the cart is unchanged:", err)
		default:
			fmt.Println(string(more))
		}
		return
	}
	// Output: tea,milk
}
