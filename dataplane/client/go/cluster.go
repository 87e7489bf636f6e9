// SPDX-License-Identifier: BSD-3-Clause

// This file has the options, and the library's record of the cluster. All handles of a client are
// opened from that record, and share its list of nodes and its login.

package godwit

/*
// The archives come first, so the linker drops the shared libraries that pkg-config names after them.
#cgo LDFLAGS: -l:libgodwit-tls.a -l:libgodwit.a -lssl -lcrypto -Wl,--as-needed
#cgo pkg-config: godwit-tls
#include <godwit_tls.h>
#include <stdlib.h>
*/
import "C"

import (
	"context"
	"fmt"
	"net/netip"
	"runtime"
	"strings"
	"syscall"
	"time"
	"unsafe"
)

const (
	// MaxTimeout is the limit of Options.Timeout and Options.ConnectTimeout, which is 25 s.
	MaxTimeout = C.GODWIT_TIMEOUT_MS_MAX * time.Millisecond

	cpusPerHandle     = 4
	maxDefaultHandles = 16
	maxHandles        = 256
	maxMaxPending     = 1 << 30
)

// Options adjust a Client. A field that is zero takes its default.
type Options struct {
	// Login says who the client is. Without it, the client sends in clear.
	Login *Login

	// Timeout is the time after which an operation fails, even if its context allows more. The
	// default of 5 s outlasts the failover from a dead host.
	Timeout time.Duration

	// ConnectTimeout is how long Open waits for a node. The default is 3 s.
	ConnectTimeout time.Duration

	// NoWait lets Open succeed while the cluster is down. Operations then wait for the first node.
	NoWait bool

	// MaxPending limits the operations that wait for their results. Further ones fail at once
	// with ErrBusy. The default is 65,536.
	MaxPending int

	// MaxPendingBytes limits the client's copies of values over 2 KiB that it is writing. Further
	// such writes wait, and fail with ErrBusy when they have little time left. One value may
	// exceed the limit. The default is 16 MiB.
	MaxPendingBytes int

	// Handles is the number of sockets, and so of the CPUs that can work for the client at once.
	// The default is one for every four of GOMAXPROCS, and at most 16.
	Handles int

	// LocalAddr is the address to send from. By default the kernel chooses it.
	LocalAddr netip.Addr

	// Observe is the hook for metrics and traces. It is called once for each call on items, with
	// all its operations and their results, also if they have failed. A batch is one call. It runs
	// in the caller's goroutine just before the call returns, so many goroutines may run it at once.
	// It must neither change the slices nor keep them. Ping, RemoveAll and calls with a nil
	// context are not observed.
	Observe func(ctx context.Context, ops []Op, results []Result, elapsed time.Duration)
}

// Login identifies a user by a secret or by a certificate. A client with a login encrypts all
// requests, never falls back to clear text, and renews its ticket by itself.
type Login struct {
	// Admin is the admin.tls_listen of one or more nodes, as HOST[:PORT], separated by commas. A
	// host without a port is tried at 7780 and 7781. The default is the hosts of the servers.
	Admin string
	// CAFile has the CAs to trust. The default is those of the system.
	CAFile string
	// SecretFile has the user's secret. The client follows its changes without a failed call.
	SecretFile string
	// Secret is the secret itself, in the place of SecretFile. A newline at its end is ignored.
	Secret string
	// CertFile has a certificate with the user's name, and its key unless that is in KeyFile.
	CertFile, KeyFile string
	// Lifetime is how long each ticket is valid, from 1 s to the default of 1 h.
	Lifetime time.Duration
}

// String leaves the secret out, so that the package fmt never prints it. Encoders such as JSON's do.
func (l Login) String() string {
	type withoutMethods Login
	if l.Secret != "" {
		l.Secret = "(hidden)"
	}
	return fmt.Sprintf("%+v", withoutMethods(l))
}

// GoString does the same for the format %#v.
func (l Login) GoString() string { return "godwit.Login" + l.String() }

// complete checks the options, and fills in the defaults.
func (o *Options) complete(servers string) error {
	texts, lifetime := servers, time.Duration(0)
	if l := o.Login; l != nil {
		texts, lifetime = texts+l.Admin+l.CAFile+l.SecretFile+l.Secret+l.CertFile+l.KeyFile, l.Lifetime
	}
	switch {
	case strings.ContainsRune(texts, 0):
		return invalid("open", "", "the servers or a field of Login contain a NUL byte")
	case lifetime != 0 && (lifetime < time.Second || lifetime > time.Hour):
		return invalid("open", "", "Lifetime is 1s to 1h, not %v", lifetime)
	case o.Timeout != 0 && (o.Timeout < time.Millisecond || o.Timeout > MaxTimeout):
		return invalid("open", "", "Timeout is 1ms to %v, not %v", MaxTimeout, o.Timeout)
	case o.ConnectTimeout != 0 && (o.ConnectTimeout < time.Millisecond || o.ConnectTimeout > MaxTimeout):
		return invalid("open", "", "ConnectTimeout is 1ms to %v, not %v", MaxTimeout, o.ConnectTimeout)
	case o.MaxPending < 0 || o.MaxPending > maxMaxPending:
		return invalid("open", "", "MaxPending is 1 to %d, not %d", maxMaxPending, o.MaxPending)
	case o.MaxPendingBytes < 0:
		return invalid("open", "", "MaxPendingBytes is positive, not %d", o.MaxPendingBytes)
	case o.Handles < 0 || o.Handles > maxHandles:
		return invalid("open", "", "Handles is 1 to %d, not %d", maxHandles, o.Handles)
	}
	handles := (runtime.GOMAXPROCS(0) + cpusPerHandle - 1) / cpusPerHandle
	if handles > maxDefaultHandles {
		handles = maxDefaultHandles
	}
	setDefault(&o.Handles, handles)
	setDefault(&o.Timeout, C.GODWIT_TIMEOUT_MS_DEFAULT*time.Millisecond)
	setDefault(&o.ConnectTimeout, 3*time.Second)
	setDefault(&o.MaxPending, 65536)
	setDefault(&o.MaxPendingBytes, 16<<20)
	return nil
}

func setDefault[T int | time.Duration](field *T, value T) {
	if *field == 0 {
		*field = value
	}
}

// cStrings makes strings for C, and frees them together.
type cStrings []*C.char

// add returns nil for an empty text, which the library reads as not given.
func (s *cStrings) add(text string) *C.char {
	if text == "" {
		return nil
	}
	*s = append(*s, C.CString(text))
	return (*s)[len(*s)-1]
}

func (s *cStrings) free() {
	for _, text := range *s {
		C.free(unsafe.Pointer(text))
	}
}

// Any goroutine may use a cluster until it is released.
type cluster struct {
	options  Options
	native   *C.struct_godwit_cluster
	security *C.struct_godwit_security
}

// createCluster sends nothing, but can block while it reads files and resolves names.
func createCluster(servers string, options Options) (*cluster, error) {
	var texts cStrings
	defer texts.free()
	var security *C.struct_godwit_security
	if l := options.Login; l != nil {
		login := C.struct_godwit_login{struct_size: C.sizeof_struct_godwit_login, admin: texts.add(l.Admin),
			ca_file: texts.add(l.CAFile), secret: texts.add(l.Secret), cert_file: texts.add(l.CertFile),
			key_file: texts.add(l.KeyFile), secret_file: texts.add(l.SecretFile),
			lifetime_s: C.uint32_t(l.Lifetime / time.Second)}
		if code := C.godwit_tls_create(&security, &login); code != C.GODWIT_OK {
			defer C.godwit_tls_destroy(security)
			return nil, failure("open", "", code, "Login: "+C.GoString(C.godwit_tls_error(security)))
		}
	}
	var native *C.struct_godwit_cluster
	if code := C.godwit_cluster_create(&native, texts.add(servers), security); code != C.GODWIT_OK {
		C.godwit_tls_destroy(security)
		return nil, failure("open", "", code, "")
	}
	return &cluster{options, native, security}, nil
}

// release follows the closing of all handles.
func (c *cluster) release() {
	C.godwit_cluster_release(c.native)
	C.godwit_tls_destroy(c.security)
}

// patienceUntil returns the time that a deadline leaves, and at most Options.Timeout. The zero time is
// no deadline. The result is positive even if the deadline has passed, because 0 means none to the library.
func (c *cluster) patienceUntil(deadline, now time.Time) time.Duration {
	if deadline.IsZero() {
		return c.options.Timeout
	}
	if left := deadline.Sub(now); left > 0 {
		return sooner(left, c.options.Timeout)
	}
	return time.Nanosecond
}

// open returns a new handle of the library. It blocks until a node has sent the partition map, but
// at most for wait, which may be 0. The handle's operations end after timeout. name is that of the
// call, for an error.
func (c *cluster) open(name string, wait, timeout time.Duration) (*C.struct_godwit, error) {
	var texts cStrings
	defer texts.free()
	options := C.struct_godwit_options{struct_size: C.sizeof_struct_godwit_options,
		timeout_ms: C.uint32_t(milliseconds(timeout)), connect_timeout_ms: C.uint32_t(milliseconds(wait)),
		pending_max: C.uint32_t(c.options.MaxPending), no_wait: wait == 0}
	if c.options.LocalAddr.IsValid() {
		options.local_address = texts.add(c.options.LocalAddr.Unmap().String())
	}
	var native *C.struct_godwit
	code, errno := C.godwit_cluster_open(&native, c.native, &options)
	switch {
	case code == C.GODWIT_OK:
		return native, nil
	case code == C.GODWIT_SYSTEM_ERROR && errno != nil:
		return nil, systemFailure(name, errno)
	case code == C.GODWIT_NO_SERVER && errno == syscall.ENXIO:
		return nil, failure(name, "", code, "no host name of the servers has an address; check their spelling, or try again when the nodes are up")
	}
	return nil, failure(name, "", code, c.reason(nil, code))
}

func systemFailure(name string, cause error) error {
	err := failure(name, "", C.GODWIT_SYSTEM_ERROR, join(cause.Error(), failures[C.GODWIT_SYSTEM_ERROR].advice))
	err.cause = cause
	return err
}

// reason says why no node has served a call, if a failed login or a node of another cluster may be
// the cause. Otherwise it returns "". native is the call's handle, or nil.
func (c *cluster) reason(native *C.struct_godwit, code status) string {
	if code != C.GODWIT_DENIED && code != C.GODWIT_NO_SERVER && code != C.GODWIT_TIMEOUT && code != C.GODWIT_CLOSED {
		return ""
	}
	var text [512]C.char
	if native != nil && code != C.GODWIT_DENIED && C.godwit_stranger(native, &text[0], C.size_t(len(text))) {
		return "the node at " + C.GoString(&text[0]) + " belongs to another cluster, and is ignored"
	}
	if c.security == nil {
		return ""
	}
	if C.godwit_tls_copy_error(c.security, &text[0], C.size_t(len(text))); text[0] == 0 {
		return ""
	}
	reason := "the login has failed: " + C.GoString(&text[0])
	if c.options.Login.CAFile == "" && strings.Contains(reason, "issuer") {
		return join(reason, "set Login.CAFile to the cluster's ca.pem")
	}
	return reason
}
