// SPDX-License-Identifier: BSD-3-Clause

// These tests check what each operation does, and what wrong input gives.

package godwit_test

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand"
	"net/netip"
	"strings"
	"testing"
	"time"

	"godwit"
)

func TestStoresAndReads(t *testing.T) {
	c := open(t, godwit.Options{})
	is(t, errorOf(c.Get(ctx, "k")), godwit.ErrNotFound)
	is(t, errorOf(c.Replace(ctx, "k", nil, 0)), godwit.ErrNotFound)
	is(t, errorOf(c.Append(ctx, "k", []byte("x"))), godwit.ErrNotFound)
	equal(t, must(c.Exists(ctx, "k")), false)

	must(c.Add(ctx, "k", nil, godwit.NoTTL))
	equal(t, must(c.Get(ctx, "k")), []byte{})
	version, err := c.Add(ctx, "k", []byte("no"), 0)
	is(t, err, godwit.ErrExists)
	equal(t, version, 0)
	must(c.Replace(ctx, "k", []byte("b"), 0))
	must(c.Append(ctx, "k", []byte("c\x00")))
	version = must(c.Prepend(ctx, "k", []byte("a")))
	equal(t, must(c.GetItem(ctx, "k")), godwit.Item{Value: []byte("abc\x00"), Version: version})
	equal(t, must(c.Exists(ctx, "k")), true)
	is(t, c.Delete(ctx, "k"), nil)
	is(t, c.Delete(ctx, "k"), godwit.ErrNotFound)

	odd := strings.Repeat("\x00\xff", godwit.MaxKeySize/2)
	must(c.Set(ctx, odd, []byte("odd"), 0))
	equal(t, string(must(c.Get(ctx, odd))), "odd")
}

func TestVersionsAndFlags(t *testing.T) {
	c := open(t, godwit.Options{})
	first := must(c.Do(ctx, godwit.Op{Kind: godwit.OpSet, Key: "k", Value: []byte("1"), Flags: math.MaxUint32, TTL: time.Hour})).Version
	equal(t, must(c.GetItem(ctx, "k")), godwit.Item{Value: []byte("1"), Version: first, Flags: math.MaxUint32})
	second := must(c.Do(ctx, godwit.Op{Kind: godwit.OpCompareAndSwap, Key: "k", Version: first, Value: []byte("2"), Flags: 7, KeepTTL: true})).Version
	equal(t, must(c.TTL(ctx, "k")).Round(time.Minute), time.Hour)
	equal(t, must(c.GetItem(ctx, "k")), godwit.Item{Value: []byte("2"), Version: second, Flags: 7})
	version, err := c.CompareAndSwap(ctx, "k", first, nil, 0)
	is(t, err, godwit.ErrVersionMismatch)
	equal(t, version, 0)
	is(t, c.CompareAndDelete(ctx, "k", first), godwit.ErrVersionMismatch)
	touched := must(c.GetAndTouch(ctx, "k", time.Minute))
	equal(t, touched.Flags, 7)
	is(t, c.CompareAndDelete(ctx, "k", must(c.CompareAndSwap(ctx, "k", touched.Version, nil, 0))), nil)
	is(t, errorOf(c.CompareAndSwap(ctx, "k", first, nil, 0)), godwit.ErrNotFound)
}

func TestAFailedWriteGivesNoVersionThatFreesALock(t *testing.T) {
	c := open(t, godwit.Options{})
	held := must(c.Add(ctx, "lock", nil, time.Hour))
	for _, op := range []godwit.Op{
		{Kind: godwit.OpAdd, Key: "lock"},
		{Kind: godwit.OpCompareAndSwap, Key: "lock", Version: held + 1},
		{Kind: godwit.OpCompareAndDelete, Key: "lock", Version: held + 1},
	} {
		result, err := c.Do(ctx, op)
		equal(t, result, godwit.Result{Err: err})
		is(t, c.CompareAndDelete(ctx, "lock", result.Version), godwit.ErrInvalid)
	}
	is(t, c.CompareAndDelete(ctx, "lock", held), nil)
}

func TestTTLs(t *testing.T) {
	c := open(t, godwit.Options{})
	for _, ttl := range []time.Duration{godwit.NoTTL, time.Hour, 100 * 24 * time.Hour, godwit.MaxTTL} {
		must(c.Set(ctx, "k", nil, ttl))
		equal(t, must(c.TTL(ctx, "k")).Round(time.Hour), ttl.Round(time.Hour))
	}
	must(c.Touch(ctx, "k", godwit.NoTTL))
	equal(t, must(c.TTL(ctx, "k")), godwit.NoTTL)
	must(c.Touch(ctx, "k", time.Millisecond))
	waitUntil(t, "the item has expired", func() bool {
		ttl, err := c.TTL(ctx, "k")
		if err == nil && ttl == godwit.NoTTL {
			t.Fatal("an item that is about to expire is said to have no TTL")
		}
		return err == godwit.ErrNotFound
	})
}

func TestCounters(t *testing.T) {
	c := open(t, godwit.Options{})
	is(t, errorOf(c.Increment(ctx, "n", 1)), godwit.ErrNotFound)
	equal(t, must(c.IncrementOrAdd(ctx, "n", 5, 0, time.Hour)), 0)
	equal(t, must(c.IncrementOrAdd(ctx, "n", 5, 0, time.Second)), 5)
	equal(t, must(c.Increment(ctx, "n", -7)), -2)
	equal(t, must(c.TTL(ctx, "n")).Round(time.Minute), time.Hour)
	is(t, errorOf(c.Increment(ctx, "n", math.MinInt64)), godwit.ErrNotANumber)
	equal(t, must(c.CountOrAdd(ctx, "u", 1, math.MaxUint64, 0)), math.MaxUint64)
	equal(t, must(c.Count(ctx, "u", 3)), 2)
	equal(t, must(c.Count(ctx, "u", -9)), 0)
}

func TestLargeValues(t *testing.T) {
	c := open(t, godwit.Options{})
	for _, size := range []int{1400, 70_000, 1_000_000} {
		value := make([]byte, size)
		rand.Read(value)
		must(c.Set(ctx, "k", value, 0))
		equal(t, bytes.Equal(must(c.Get(ctx, "k")), value), true)
		equal(t, bytes.Equal(must(c.GetAndTouch(ctx, "k", time.Hour)).Value, value), true)
	}
	is(t, errorOf(c.Set(ctx, "k", make([]byte, 2<<20), 0)), godwit.ErrTooLarge)
	is(t, errorOf(c.Set(ctx, "k", make([]byte, 17<<20), 0)), godwit.ErrTooLarge)
}

func TestBatches(t *testing.T) {
	for _, maxPending := range []int{0, 100} {
		c := open(t, godwit.Options{MaxPending: maxPending})
		values, keys := map[string][]byte{}, []string{"absent"}
		for i := 0; i < 10_000; i++ {
			keys = append(keys, fmt.Sprint("k", i))
			values[keys[i+1]] = []byte(fmt.Sprint(i))
		}
		values["k9"] = make([]byte, 300_000)
		is(t, c.SetMany(ctx, values, time.Hour), nil)
		equal(t, must(c.GetMany(ctx, keys)), values)
		equal(t, must(c.DeleteMany(ctx, keys)), len(values))
		equal(t, len(must(c.Batch(ctx, nil))), 0)
	}
}

func TestABatchInheritsNothingFromAnEarlierOne(t *testing.T) {
	c := open(t, godwit.Options{})
	for round := 0; round < 20; round++ { // The race detector makes pools forget at random.
		is(t, c.SetMany(ctx, map[string][]byte{"a": []byte("1"), "b": []byte("2"), "": nil}, time.Hour), godwit.ErrInvalid)
		first := must(c.GetMany(ctx, []string{"a", "b"}))
		equal(t, must(c.DeleteMany(ctx, []string{"a"})), 1)
		equal(t, must(c.GetMany(ctx, []string{"a", "c", "b"})), map[string][]byte{"b": []byte("2")})
		equal(t, first, map[string][]byte{"a": []byte("1"), "b": []byte("2")})
	}
}

func TestABatchKeepsTheOrderOfEachKey(t *testing.T) {
	c := open(t, godwit.Options{})
	large := godwit.Op{Kind: godwit.OpSet, Key: "k", Value: make([]byte, 900_000)}
	read := godwit.Op{Kind: godwit.OpGet, Key: "k"}
	results := must(c.Batch(ctx, []godwit.Op{read, large, read, large, {Kind: godwit.OpDelete, Key: "k"}}))
	is(t, results[0].Err, godwit.ErrNotFound)
	equal(t, len(results[2].Value), len(large.Value))
	equal(t, len(must(c.GetMany(ctx, []string{"k"}))), 0)
}

func TestEachOperationOfABatchFailsAlone(t *testing.T) {
	c := open(t, godwit.Options{})
	must(c.Set(ctx, "text", []byte("abc"), 0))
	results, err := c.Batch(ctx, []godwit.Op{
		{Kind: godwit.OpGet, Key: "absent"},
		{Kind: godwit.OpGet},
		{Kind: godwit.OpIncrement, Key: "text", Delta: 1},
		{Kind: godwit.OpIncrementOrAdd, Key: "n", Initial: 4},
	})
	is(t, err, godwit.ErrInvalid, godwit.ErrNotANumber)
	for i, wanted := range []error{godwit.ErrNotFound, godwit.ErrInvalid, godwit.ErrNotANumber, nil} {
		is(t, results[i].Err, wanted)
	}
	equal(t, results[3].Number, 4)
	var failed *godwit.BatchError
	equal(t, errors.As(err, &failed) && len(failed.Failures) == 2 && failed.Failures[1].Key == "text", true)
}

func TestWrongOperationsChangeNothing(t *testing.T) {
	c := open(t, godwit.Options{})
	version := must(c.Set(ctx, "k", []byte("1"), 0))
	for text, op := range map[string]godwit.Op{
		"set Kind":         {Key: "k"},
		"Kind(200)":        {Kind: 200, Key: "k"},
		"not 0":            {Kind: godwit.OpSet},
		"not 251":          {Kind: godwit.OpSet, Key: strings.Repeat("k", 251)},
		"not -1ns":         {Kind: godwit.OpSet, Key: "k", TTL: -1},
		"not 60ns":         {Kind: godwit.OpSet, Key: "k", TTL: 60},
		"136 years":        {Kind: godwit.OpSet, Key: "k", TTL: math.MaxInt64},
		"takes no Version": {Kind: godwit.OpDelete, Key: "k", Version: 1},
		"takes no TTL":     {Kind: godwit.OpIncrement, Key: "k", TTL: time.Second},
		"takes no KeepTTL": {Kind: godwit.OpSet, Key: "k", KeepTTL: true},
		"takes no Flags":   {Kind: godwit.OpAppend, Key: "k", Flags: 1},
		"takes no Initial": {Kind: godwit.OpCount, Key: "k", Initial: 1},
		"version 0":        {Kind: godwit.OpCompareAndDelete, Key: "k"},
		"TTL or KeepTTL":   {Kind: godwit.OpCompareAndSwap, Key: "k", Version: version, TTL: time.Second, KeepTTL: true},
	} {
		_, err := c.Do(ctx, op)
		is(t, err, godwit.ErrInvalid)
		if !strings.Contains(err.Error(), text) {
			t.Errorf("%q lacks %q", err, text)
		}
	}
	is(t, c.Delete(nil, "k"), godwit.ErrInvalid)
	is(t, c.RemoveAll(ctx, -1), godwit.ErrInvalid)
	is(t, c.RemoveAll(ctx, 60), godwit.ErrInvalid)
	is(t, errorOf(c.Ping(ctx, "1.2.3.4:port")), godwit.ErrInvalid)
	equal(t, must(c.GetItem(ctx, "k")).Version, version)

	for _, unopened := range []*godwit.Client{nil, {}} {
		is(t, unopened.Delete(ctx, "k"), godwit.ErrInvalid)
		is(t, errorOf(unopened.GetMany(ctx, []string{"k"})), godwit.ErrInvalid)
		is(t, errorOf(unopened.Ping(ctx, "")), godwit.ErrInvalid)
		is(t, unopened.Close(), nil)
	}
}

func TestWrongOptions(t *testing.T) {
	for _, options := range []godwit.Options{
		{Timeout: 5}, {Timeout: time.Minute}, {ConnectTimeout: -1}, {MaxPending: -1}, {Handles: -1},
		{Login: &godwit.Login{}},
		{Login: &godwit.Login{Admin: "127.0.0.1", Secret: "a\x00b"}},
		{Login: &godwit.Login{Admin: "127.0.0.1", Secret: "a", Lifetime: 60}},
		{Login: &godwit.Login{Admin: "127.0.0.1", Secret: "a", CAFile: t.TempDir() + "/absent"}},
	} {
		is(t, errorOf(godwit.Open(ctx, server, &options)), godwit.ErrInvalid)
	}
	for _, servers := range []string{"", server + "\x00x", "127.0.0.1:99999"} {
		is(t, errorOf(godwit.Open(ctx, servers, nil)), godwit.ErrInvalid)
	}
	is(t, errorOf(godwit.Open(nil, server, nil)), godwit.ErrInvalid)
	c := open(t, godwit.Options{LocalAddr: netip.MustParseAddr("127.0.0.2")})
	equal(t, must(c.Ping(ctx, server)) > 0, true)
}

// DNS allows no empty label, so the resolver asks no server.
func TestANameWithoutAnAddressIsUnavailable(t *testing.T) {
	_, err := godwit.Open(ctx, "peers..invalid", &godwit.Options{ConnectTimeout: 50 * time.Millisecond})
	is(t, err, godwit.ErrUnavailable)
	if errors.Is(err, godwit.ErrInvalid) || !strings.Contains(err.Error(), "no host name of the servers has an address") {
		t.Errorf("the error hides the cause: %v", err)
	}
}

func TestAPrintedLoginHidesItsSecret(t *testing.T) {
	login := &godwit.Login{Admin: "a:7781", Secret: "sesame"}
	text := fmt.Sprintf("%v %+v %#v %+v", login, *login, login, godwit.Options{Login: login})
	equal(t, []int{strings.Count(text, "sesame"), strings.Count(text, "a:7781")}, []int{0, 4})
}

func TestABatchErrorGivesItsFirstFailure(t *testing.T) {
	var failure *godwit.Error
	_, err := open(t, godwit.Options{}).Batch(ctx, []godwit.Op{{Kind: godwit.OpGet, Key: "k"}, {Kind: godwit.OpSet, Key: "bad", TTL: -time.Second}})
	equal(t, errors.As(err, &failure) && failure.Key == "bad", true)
}
