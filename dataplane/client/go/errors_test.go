// SPDX-License-Identifier: BSD-3-Clause

package godwit_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"godwit"
)

const secret = "c0ffee"

// expectKeyOnlyInField prints err in each way that a log may, and looks for the secret.
func expectKeyOnlyInField(t *testing.T, err, kind error, key string) {
	t.Helper()
	var failure *godwit.Error
	if !errors.Is(err, kind) || !errors.As(err, &failure) {
		t.Fatalf("the error is %v, which is not %v", err, kind)
	}
	equal(t, failure.Key, key)
	for _, shown := range []any{err, *failure, fmt.Errorf("wrapped: %w", err), errors.Unwrap(err), godwit.Result{Err: err}} {
		text := fmt.Sprintf("%v %+[1]v %#[1]v %[1]s %[1]q ", shown) + string(must(json.Marshal(shown)))
		if strings.Contains(text, secret) {
			t.Errorf("a key or a value is in %s", text)
		}
	}
}

func TestErrorsShowNoKeyAndNoValue(t *testing.T) {
	key, value := "session:"+secret, []byte(secret)
	c := open(t, godwit.Options{})
	hasty := open(t, godwit.Options{Timeout: 500 * time.Millisecond})
	expect := func(client *godwit.Client, ctx context.Context, op godwit.Op, kind error) {
		t.Helper()
		expectKeyOnlyInField(t, errorOf(client.Do(ctx, op)), kind, op.Key)
		expectKeyOnlyInField(t, errorOf(client.Batch(ctx, []godwit.Op{op, op})), kind, op.Key)
	}
	set := godwit.Op{Kind: godwit.OpSet, Key: key, Value: value}
	cancelled, cancel := context.WithCancel(ctx)
	cancel()

	must(c.Do(ctx, set))
	expect(c, ctx, godwit.Op{Kind: godwit.OpIncrement, Key: key, Delta: 1}, godwit.ErrNotANumber)
	expect(c, ctx, godwit.Op{Kind: godwit.OpSet, Key: strings.Repeat(key, 50), Value: value}, godwit.ErrInvalid)
	expect(c, ctx, godwit.Op{Kind: godwit.OpGet, Key: key, Value: value}, godwit.ErrInvalid)
	expect(c, cancelled, set, context.Canceled)
	is(t, c.Close(), nil)
	expect(c, ctx, set, godwit.ErrClosed)
	stopNode(t)
	expect(hasty, ctx, godwit.Op{Kind: godwit.OpGet, Key: key}, godwit.ErrUnavailable)
}
