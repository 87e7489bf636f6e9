// SPDX-License-Identifier: BSD-3-Clause

// The mode refusals checks the errors for a wrong secret, a missing right and a full store, and that
// a refused write has changed nothing. ARGUMENT is the folder with the users' secrets.

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"godwit"
)

func refusals(servers, folder string) {
	admin := open(servers, godwit.MaxTimeout, login(0))
	as := func(user string) *godwit.Client {
		other := login(0)
		other.Secret = string(must(os.ReadFile(filepath.Join(folder, user+".secret"))))
		return open(servers, godwit.MaxTimeout, other)
	}
	wrong := login(0)
	wrong.Secret = strings.Repeat("x", len(wrong.Secret))
	refusedLogin("a wrong secret", servers, wrong)
	refusedLogin("no login", servers, nil)
	missingRights(admin, as("web"), as("reader"))
	fullStore(admin)
}

// Some of these calls try again until their timeout, so they run at the same time.
func refusedLogin(name, servers string, login *godwit.Login) {
	options := godwit.Options{Login: login, Timeout: 5 * time.Second, ConnectTimeout: 5 * time.Second}
	withoutWait := options
	withoutWait.NoWait = true
	client := must(godwit.Open(background, servers, &withoutWait))
	defer client.Close()
	calls := []func() error{
		func() error { return errorOf(godwit.Open(background, servers, &options)) },
		func() error { return errorOf(client.Set(background, "key", nil, godwit.NoTTL)) },
		func() error { return errorOf(client.Ping(background, "")) },
	}
	together(len(calls), func(number int) {
		start := time.Now()
		err := calls[number]()
		fmt.Printf("# %s, after %.1f s: %v\n", name, time.Since(start).Seconds(), err)
		expect(name, err, godwit.ErrDenied)
	})
}

// The user web may write the keys that begin with "session:", and the reader may write none.
func missingRights(admin, web, reader *godwit.Client) {
	must(web.Set(background, "session:1", []byte("old"), godwit.NoTTL))
	err := errorOf(web.Set(background, "key", nil, godwit.NoTTL))
	fmt.Println("# another key:", err)
	expect("a write of another key", err, godwit.ErrDenied)
	expect("a large write of another key", errorOf(web.Set(background, "key", make([]byte, 100000), godwit.NoTTL)), godwit.ErrDenied)
	expect("a read of another key", errorOf(web.Get(background, "key")), godwit.ErrDenied)
	must(reader.Get(background, "session:1"))
	expect("a reader's write", errorOf(reader.Set(background, "session:1", nil, godwit.NoTTL)), godwit.ErrDenied)
	// Each failure of RemoveAll also matches ErrOutcomeUnknown, as its comment says.
	if err := web.RemoveAll(background, 0); !errors.Is(err, godwit.ErrDenied) {
		fail("RemoveAll without the right: %v", err)
	}
	err = web.SetMany(background, map[string][]byte{"session:2": []byte("new"), "key": nil}, godwit.NoTTL)
	expect("a batch with another key", err, godwit.ErrDenied)

	stored := fmt.Sprintf("%s", must(admin.GetMany(background, []string{"key", "session:1", "session:2"})))
	if stored != "map[session:1:old session:2:new]" {
		fail("after the refusals the store has %s", stored)
	}
}

func fullStore(c *godwit.Client) {
	outcomes := map[string]error{}
	// The large values take most of the memory quickly, and the small ones take the rest.
	for _, size := range []int{100000, 1000} {
		var err error
		for value := make([]byte, size); err == nil; {
			ops := make([]godwit.Op, 2000000/size)
			for i := range ops {
				ops[i] = godwit.Op{Kind: godwit.OpSet, Key: fmt.Sprint("full:", len(outcomes)+i), Value: value}
			}
			var results []godwit.Result
			results, err = c.Batch(background, ops)
			for i, result := range results {
				outcomes[ops[i].Key] = result.Err
			}
		}
		fmt.Printf("# values of %d bytes: %v\n", size, err)
		expect("a batch in a full store", err, godwit.ErrNoSpace)
	}
	for key, err := range outcomes {
		if err != nil && !errors.Is(err, godwit.ErrNoSpace) || must(c.Exists(background, key)) != (err == nil) {
			fail("the store disagrees with the outcome %v of %s", err, key)
		}
	}
	expect("RemoveAll in a full store", c.RemoveAll(background, 0), nil)
	must(c.Set(background, "key", make([]byte, 100000), godwit.NoTTL))
}
