// SPDX-License-Identifier: BSD-3-Clause

package godwit

// Sent returns how many calls wait for their results, once no sender holds any of them back.
func (c *Client) Sent() (count int) {
	for _, h := range c.handles {
		h.lock.Lock()
		if !h.hasSender {
			count += len(h.waiting)
		}
		h.lock.Unlock()
	}
	return count
}

// HeldBytes returns the bytes of large values that the library has.
func (c *Client) HeldBytes() int64 { return c.room.used.Load() }

// Pending returns how many operations have begun and not returned.
func (c *Client) Pending() int64 { return c.pending.Load() }

// Watch returns how many sent calls wait at the first handle, and whether its socket is watched.
func (c *Client) Watch() (waiting int, isWatched bool) {
	h := c.handles[0]
	h.lock.Lock()
	defer h.lock.Unlock()
	if !h.hasSender {
		waiting = len(h.waiting)
	}
	return waiting, h.isWatched
}
