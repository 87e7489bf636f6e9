// SPDX-License-Identifier: BSD-3-Clause

//go:build cgo

// This file gives the library its turns: when a datagram arrives, and when its timer is due.
//
// At most one goroutine watches a handle's socket, in Go's network poller, and collects the results
// of all calls. Usually that is a goroutine of the handle. But passing a result on wakes a second
// thread, which a call that is alone can save. So the handle's goroutine ends after such a call, and
// the next caller that is alone watches the socket itself. It cannot see its context meanwhile, so
// the timer soon makes it leave the socket to a new goroutine.

package godwit

import (
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// A caller watches the socket for at most this long.
	maxCallerWatch = 5 * time.Millisecond
	// While no call waits, the library gets its turns on time for this long, and then one in each
	// idlePause. That is enough to renew a ticket, and cheap while the cluster is down.
	maxIdleWork = 2 * time.Second
	idlePause   = time.Second
)

// The handle's lock protects a watcher.
type watcher struct {
	// This is an epoll set with only the socket. Go's poller would also wake for each datagram
	// that has left, if it had the socket itself.
	events   *os.File
	raw      syscall.RawConn
	watching sync.WaitGroup

	isWatched bool
	caller    *call // This call's goroutine watches, or else it is nil.
	wasAlone  bool  // The latest call was the client's only one.
	// A read deadline in the past is ending the watch of the caller.
	isRelieved bool

	timer     *time.Timer
	timerAt   time.Time // This is zero while the timer is stopped.
	idleSince time.Time // The library has been busy without a call since then, or it is zero.
}

func (h *handle) openWatcher(socket int) error {
	fd, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		return err
	}
	if err = syscall.EpollCtl(fd, syscall.EPOLL_CTL_ADD, socket, &syscall.EpollEvent{Events: syscall.EPOLLIN}); err == nil {
		err = syscall.SetNonblock(fd, true)
	}
	h.events = os.NewFile(uintptr(fd), "godwit")
	if err == nil {
		h.raw, err = h.events.SyscallConn()
	}
	if err == nil {
		err = h.events.SetReadDeadline(time.Time{}) // This fails if Go's poller has not taken the file.
	}
	if err != nil {
		h.events.Close()
		return err
	}
	h.timer = time.AfterFunc(time.Hour, h.onTimer)
	h.timer.Stop()
	return nil
}

// closeWatcher is called without the lock, once isClosed is set.
func (h *handle) closeWatcher() {
	h.timer.Stop()
	h.events.Close()
	h.watching.Wait()
}

func (h *handle) onTimer() {
	h.lock.Lock()
	defer h.lock.Unlock()
	if h.isClosed {
		return
	}
	h.timerAt = time.Time{}
	h.relieveCaller()
	h.collect()
	h.plan()
}

// onReadable returns whether the watch is over.
func (h *handle) onReadable(uintptr) bool {
	h.lock.Lock()
	defer h.lock.Unlock()
	if h.isClosed {
		return true
	}
	h.collect()
	if h.caller != nil && h.caller.left == 0 {
		return true
	}
	return !h.plan()
}

// The methods below need the lock.

// beginWatch reserves the socket for a caller, or with nil for a new goroutine. watch must follow.
func (h *handle) beginWatch(caller *call) {
	h.isWatched, h.caller = true, caller
	h.watching.Add(1)
}

// watch releases the lock while it waits.
func (h *handle) watch() {
	h.lock.Unlock()
	_ = h.raw.Read(h.onReadable) // An error means that the caller is relieved, or the handle closed.
	h.lock.Lock()
	if h.isRelieved {
		_ = h.events.SetReadDeadline(time.Time{})
	}
	h.isWatched, h.caller, h.isRelieved = false, nil, false
	if !h.isClosed {
		h.plan()
	}
	h.watching.Done()
}

func (h *handle) relieveCaller() {
	if h.caller != nil && !h.isRelieved {
		h.isRelieved = true
		_ = h.events.SetReadDeadline(time.Unix(1, 0))
	}
}

// plan follows each use of the library. It sets the timer, makes sure that the socket is watched if
// that is needed, and returns whether it is needed.
func (h *handle) plan() bool {
	now, wait := time.Now(), h.dueIn()
	isBusy := wait >= 0 && wait <= idlePause
	if len(h.waiting) > 0 || !isBusy {
		h.idleSince = time.Time{}
	} else if h.idleSince.IsZero() {
		h.idleSince = now
	} else if now.Sub(h.idleSince) > maxIdleWork {
		wait = idlePause
	}
	if h.caller != nil && h.caller.left == 0 { // Another goroutine has collected its result.
		h.relieveCaller()
	} else if h.caller != nil && wait > maxCallerWatch {
		wait = maxCallerWatch
	}
	if wait >= 0 {
		h.advanceTimer(now, wait)
	}

	needsWatch := len(h.waiting) > 0 || isBusy || !h.wasAlone
	if needsWatch && !h.isWatched {
		h.beginWatch(nil)
		go func() {
			h.lock.Lock()
			defer h.lock.Unlock()
			h.watch()
		}()
	}
	return needsWatch
}

// advanceTimer never postpones the timer, because changing it for each call costs more than a
// needless turn. The library rounds up to milliseconds, so a smaller difference means the same time.
func (h *handle) advanceTimer(now time.Time, wait time.Duration) {
	if at := now.Add(wait); h.timerAt.IsZero() || h.timerAt.Sub(at) > time.Millisecond {
		h.timerAt = at
		h.timer.Reset(wait)
	}
}
