// SPDX-License-Identifier: BSD-3-Clause

//go:build cgo

// This file has a method for each operation on one key.

package godwit

import (
	"context"
	"time"
)

// Get returns the value of key, or ErrNotFound.
func (c *Client) Get(ctx context.Context, key string) ([]byte, error) {
	result, err := c.Do(ctx, Op{Kind: OpGet, Key: key})
	return result.Value, err
}

// GetItem returns the value with its version and its client flags, or ErrNotFound.
func (c *Client) GetItem(ctx context.Context, key string) (Item, error) {
	result, err := c.Do(ctx, Op{Kind: OpGetItem, Key: key})
	return result.Item, err
}

// GetAndTouch returns the item and gives it a new TTL and a new version, or returns ErrNotFound.
// If the node has no memory for the new TTL, it returns the unchanged item with ErrNoSpace.
func (c *Client) GetAndTouch(ctx context.Context, key string, ttl time.Duration) (Item, error) {
	result, err := c.Do(ctx, Op{Kind: OpGetAndTouch, Key: key, TTL: ttl})
	return result.Item, err
}

func (c *Client) write(ctx context.Context, op Op) (version uint64, err error) {
	result, err := c.Do(ctx, op)
	return result.Version, err
}

// Set stores a value, and returns the item's new version. Like Add, Replace and CompareAndSwap, it
// replaces the item's TTL and sets its client flags to 0.
func (c *Client) Set(ctx context.Context, key string, value []byte, ttl time.Duration) (version uint64, err error) {
	return c.write(ctx, Op{Kind: OpSet, Key: key, Value: value, TTL: ttl})
}

// Add stores a value if the key is absent, and otherwise returns ErrExists.
func (c *Client) Add(ctx context.Context, key string, value []byte, ttl time.Duration) (version uint64, err error) {
	return c.write(ctx, Op{Kind: OpAdd, Key: key, Value: value, TTL: ttl})
}

// Replace stores a value if the key is present, and otherwise returns ErrNotFound.
func (c *Client) Replace(ctx context.Context, key string, value []byte, ttl time.Duration) (version uint64, err error) {
	return c.write(ctx, Op{Kind: OpReplace, Key: key, Value: value, TTL: ttl})
}

// CompareAndSwap stores a value if the item still has this version, and returns the new one.
// Otherwise it returns ErrVersionMismatch or ErrNotFound. To keep the item's TTL, use Do with KeepTTL.
func (c *Client) CompareAndSwap(ctx context.Context, key string, version uint64, value []byte, ttl time.Duration) (uint64, error) {
	return c.write(ctx, Op{Kind: OpCompareAndSwap, Key: key, Version: version, Value: value, TTL: ttl})
}

// Append adds bytes at the end of a value, or returns ErrNotFound. The new value must fit one
// datagram, which is about 1,350 bytes on most networks. The same holds for Prepend.
func (c *Client) Append(ctx context.Context, key string, value []byte) (version uint64, err error) {
	return c.write(ctx, Op{Kind: OpAppend, Key: key, Value: value})
}

// Prepend adds bytes at the beginning of a value, or returns ErrNotFound.
func (c *Client) Prepend(ctx context.Context, key string, value []byte) (version uint64, err error) {
	return c.write(ctx, Op{Kind: OpPrepend, Key: key, Value: value})
}

// Touch gives the item a new TTL and a new version, or returns ErrNotFound. It compares no version,
// so it could renew the lock of a later holder. Renew a lock with CompareAndSwap.
func (c *Client) Touch(ctx context.Context, key string, ttl time.Duration) (version uint64, err error) {
	return c.write(ctx, Op{Kind: OpTouch, Key: key, TTL: ttl})
}

// Delete deletes the item, or returns ErrNotFound.
func (c *Client) Delete(ctx context.Context, key string) error {
	_, err := c.Do(ctx, Op{Kind: OpDelete, Key: key})
	return err
}

// CompareAndDelete deletes the item if it still has this version. Otherwise it returns
// ErrVersionMismatch or ErrNotFound.
func (c *Client) CompareAndDelete(ctx context.Context, key string, version uint64) error {
	_, err := c.Do(ctx, Op{Kind: OpCompareAndDelete, Key: key, Version: version})
	return err
}

// Increment adds delta, which may be negative, to a decimal number, and returns the sum. It returns
// ErrNotFound if the key is absent. The item keeps its TTL.
func (c *Client) Increment(ctx context.Context, key string, delta int64) (int64, error) {
	result, err := c.Do(ctx, Op{Kind: OpIncrement, Key: key, Delta: delta})
	return result.Number, err
}

// IncrementOrAdd is like Increment. But if the key is absent, it stores initial with this TTL, and
// returns that number without adding delta.
func (c *Client) IncrementOrAdd(ctx context.Context, key string, delta, initial int64, ttl time.Duration) (int64, error) {
	result, err := c.Do(ctx, Op{Kind: OpIncrementOrAdd, Key: key, Delta: delta, Initial: initial, TTL: ttl})
	return result.Number, err
}

// Count is like Increment for an unsigned number, as in memcached. After the greatest number it
// goes on at 0, and downwards it stops at 0.
func (c *Client) Count(ctx context.Context, key string, delta int64) (uint64, error) {
	result, err := c.Do(ctx, Op{Kind: OpCount, Key: key, Delta: delta})
	return uint64(result.Number), err
}

// CountOrAdd is like Count, and treats an absent key as IncrementOrAdd does.
func (c *Client) CountOrAdd(ctx context.Context, key string, delta int64, initial uint64, ttl time.Duration) (uint64, error) {
	result, err := c.Do(ctx, Op{Kind: OpCountOrAdd, Key: key, Delta: delta, Initial: int64(initial), TTL: ttl})
	return uint64(result.Number), err
}

// Exists reports whether the key is present.
func (c *Client) Exists(ctx context.Context, key string) (bool, error) {
	_, err := c.Do(ctx, Op{Kind: OpExists, Key: key})
	if err == ErrNotFound {
		return false, nil
	}
	return err == nil, err
}

// TTL returns the time until the item expires, NoTTL if it never does, or ErrNotFound.
func (c *Client) TTL(ctx context.Context, key string) (time.Duration, error) {
	result, err := c.Do(ctx, Op{Kind: OpTTL, Key: key})
	return result.TTL, err
}
