// SPDX-License-Identifier: BSD-3-Clause

package godwit

// Sent returns how many calls wait for their results, once no sender holds any of them back.
func (c *Client) Sent() (count int) {
	for _, h := range c.handles {
		h.lock.Lock()
		if !h.hasSender.Load() {
			count += h.waiting
		}
		h.lock.Unlock()
	}
	return count
}

// HeldBytes returns the bytes of large values that the library has.
func (c *Client) HeldBytes() int64 { return c.room.used.Load() }

// Pending returns how many operations have begun and not returned.
func (c *Client) Pending() (count int64) {
	for _, h := range c.handles {
		count += h.pending.Load()
	}
	return count
}

// Watch returns how many sent calls wait at the first handle, and whether its socket is watched.
func (c *Client) Watch() (waiting int, isWatched bool) {
	h := c.handles[0]
	h.lock.Lock()
	defer h.lock.Unlock()
	return h.waiting, h.isWatched || h.isPolled
}

// Hold keeps senders out of the first handle, so that calls stay on its stack until release.
func (c *Client) Hold() (hasCall func() bool, release func()) {
	h := c.handles[0]
	h.lock.Lock()
	return func() bool { return h.stack.Load() != nil }, h.lock.Unlock
}

// EndFirstTags ends the operations that have the first block of tags, as if their results had come.
func (c *Client) EndFirstTags() {
	h := c.handles[0]
	h.enter()
	defer h.leave()
	h.cancelled = append(h.cancelled, 0)
	for last := 0; last < tagsPerBlock-1; last++ {
		h.cancelled = append(h.cancelled, h.cancelled[last]+1)
	}
	h.collect()
}

const TagsPerBlock = tagsPerBlock

// TagBlocks returns how many blocks of tags the first handle has made.
func (c *Client) TagBlocks() int {
	h := c.handles[0]
	h.enter()
	defer h.leave()
	return len(h.tags.blocks)
}

// HasPolled reports whether a caller has ever waited in poll() at the first handle.
func (c *Client) HasPolled() bool {
	h := c.handles[0]
	h.enter()
	defer h.leave()
	return !h.yieldedAt.IsZero()
}
