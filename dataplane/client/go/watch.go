// SPDX-License-Identifier: BSD-3-Clause

//go:build cgo

// This file gives the library its turns: when a datagram arrives, and when its timer is due.
//
// While calls wait, a goroutine of the handle watches the socket in Go's network poller, and collects
// the results of all calls. It is also the sender for the calls that these results cause. alone.go
// has the one exception, in which a caller watches the socket itself.

package godwit

import (
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// While no call waits, the library gets its turns on time for this long, and then one in each
	// idlePause. That is enough to renew a ticket, and cheap while the cluster is down.
	maxIdleWork = 2 * time.Second
	idlePause   = time.Second
)

// The handle's lock protects a watcher.
type watcher struct {
	socket int
	// This is an epoll set with only the socket. Go's poller would also wake for each datagram
	// that has left, if it had the socket itself. The entry is one-shot, so that datagrams wake no
	// thread while the handle's goroutine is at work.
	events   *os.File
	raw      syscall.RawConn
	watching sync.WaitGroup

	isWatched bool // The handle's goroutine runs.
	loner

	timer     *time.Timer
	timerAt   time.Time // This is zero while the timer is stopped.
	idleSince time.Time // The library has been busy without a call since then, or it is zero.
}

func (h *handle) openWatcher(socket int) error {
	fd, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		return err
	}
	if err = syscall.EpollCtl(fd, syscall.EPOLL_CTL_ADD, socket, &syscall.EpollEvent{Events: syscall.EPOLLONESHOT}); err == nil {
		err = syscall.SetNonblock(fd, true)
	}
	h.socket = socket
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
	h.enter()
	defer h.leave()
	h.timerAt = time.Time{}
	if h.isClosed || h.isPolled {
		return
	}
	h.collect()
	h.dozers.look(time.Now())
	h.plan()
}

// watch is the handle's goroutine.
func (h *handle) watch() {
	defer h.watching.Done()
	// Read fails only once the handle is closed, and the socket stays open until this goroutine ends.
	_ = h.raw.Read(func(events uintptr) (isOver bool) {
		// Only taking the event disarms the entry. An event that is left in the set would also keep
		// the kernel from telling Go's poller of the datagram again.
		var event [1]syscall.EpollEvent
		if count, _ := syscall.EpollWait(int(events), event[:], 0); count > 0 && !h.serve() {
			return true
		}
		event[0].Events = syscall.EPOLLIN | syscall.EPOLLONESHOT
		_ = syscall.EpollCtl(int(events), syscall.EPOLL_CTL_MOD, h.socket, &event[0])
		return false
	})
}

// serve collects results, and sends the calls that follow from them, until no more results have come.
// It returns whether the socket must still be watched.
func (h *handle) serve() bool {
	h.enter()
	defer h.leave()
	for !h.isClosed {
		isSender, before := h.becomeSender(), h.waiting
		h.collect()
		// Callers that have their results often call again at once. A single one has nobody to wait for.
		expectsCalls := h.waiting < before && before > 1
		if isSender {
			h.sendAfterResults(expectsCalls)
		}
		if h.isWatched = h.plan(); !h.isWatched || !expectsCalls {
			return h.isWatched
		}
	}
	return false
}

// The methods below need the lock.

// sendAfterResults releases the lock while it gathers calls.
func (h *handle) sendAfterResults(expectsCalls bool) {
	if expectsCalls {
		h.leave()
		h.gather()
		h.enter()
		h.loneCalls = 0
	}
	h.hasSender.Store(false)
	if h.stack.Load() != nil || len(h.cancelled) > 0 {
		h.flush(time.Now())
	}
}

// plan follows each use of the library. It sets the timer, makes sure that the socket is watched if
// that is needed, and returns whether it is needed. A caller that polls does all this when it stops.
func (h *handle) plan() bool {
	if h.isClosed || h.isPolled {
		return false
	}
	now, wait := time.Now(), h.dueIn()
	isBusy := wait >= 0 && wait <= idlePause
	if h.waiting > 0 || !isBusy {
		h.idleSince = time.Time{}
	} else if h.idleSince.IsZero() {
		h.idleSince = now
	} else if now.Sub(h.idleSince) > maxIdleWork {
		wait = idlePause
	}
	if wait = sooner(wait, h.dozers.dueIn(now)); wait >= 0 {
		h.advanceTimer(now, wait)
	}

	needsWatch := h.waiting > 0 || isBusy
	if needsWatch && !h.isWatched {
		h.isWatched = true
		h.watching.Add(1)
		go h.watch()
	}
	return needsWatch
}

// sooner returns the shorter of two waits, of which a negative one never ends.
func sooner(a, b time.Duration) time.Duration {
	if a < 0 || b >= 0 && b < a {
		return b
	}
	return a
}

// advanceTimer never postpones the timer, because changing it for each call costs more than a
// needless turn. The library rounds up to milliseconds, so a smaller difference means the same time.
func (h *handle) advanceTimer(now time.Time, wait time.Duration) {
	if at := now.Add(wait); h.timerAt.IsZero() || h.timerAt.Sub(at) > time.Millisecond {
		h.timerAt = at
		h.timer.Reset(wait)
	}
}
