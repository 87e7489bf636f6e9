// SPDX-License-Identifier: BSD-3-Clause

// This file defines the errors, and says which of them each status of libgodwit is.

package godwit

// #include <godwit.h>
import "C"

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// These errors say that the item is not as the operation needs it. They are ordinary answers, and
// are returned as they are.
var (
	ErrNotFound        = errors.New("godwit: key not found")
	ErrExists          = errors.New("godwit: key exists already")
	ErrVersionMismatch = errors.New("godwit: the item has another version")
)

// These errors say why a call has failed. They come wrapped in an *Error, so use errors.Is.
var (
	// ErrOutcomeUnknown means that a write was sent, and no answer has come. It may have been
	// executed, or may still be. If it shares a datagram with other calls, the client repeats
	// that datagram for them until their Options.Timeout.
	ErrOutcomeUnknown = errors.New("outcome unknown")
	// ErrUnavailable means that the cluster has not served the operation within Options.Timeout,
	// or that an overload left no chance for it in its time. It is safe to repeat the operation.
	ErrUnavailable = errors.New("unavailable")
	// ErrTooFewCopies means that fewer copies of the key are in step than cluster.copies_min
	// demands for a write. The error also matches ErrUnavailable.
	ErrTooFewCopies = fmt.Errorf("too few copies: %w", ErrUnavailable)
	// ErrBusy means that Options.MaxPending operations are waiting already, or that a large value
	// has waited in vain for room under Options.MaxPendingBytes. The error also matches ErrUnavailable.
	ErrBusy = fmt.Errorf("busy: %w", ErrUnavailable)
	// ErrDenied means that the login was refused, or that the user lacks the right or the key.
	ErrDenied = errors.New("access denied")
	// ErrNoSpace means that the node's memory is full.
	ErrNoSpace = errors.New("no space")
	// ErrTooLarge means that the value is too large, or would become so.
	ErrTooLarge = errors.New("value too large")
	// ErrNotANumber means that a counter's value is no decimal number, or that the sum overflows.
	ErrNotANumber = errors.New("not a number")
	// ErrUnsupported means that a node's release does not know the operation or the protocol.
	ErrUnsupported = errors.New("unsupported")
	// ErrInvalid means that an argument or an option is wrong.
	ErrInvalid = errors.New("invalid argument")
	// ErrClosed means that the client was closed before or during the call.
	ErrClosed = errors.New("the client is closed")
)

// Error describes a call that has failed. It matches one of the errors above, or the context's
// error. An interrupted write that was sent matches both its cause and ErrOutcomeUnknown.
//
// Neither its text nor its JSON has the key, because keys may be secrets, and errors get into logs.
type Error struct {
	Op  string // Op names the operation, such as "set".
	Key string `json:"-"` // Key is empty for a call that has none.

	text  string
	kind  error
	cause error
	// This is libgodwit's status, or 0 if the failure has none.
	code status
	// This is the part of an interrupted call's text that names a failed login or a stranger.
	reason string
}

// Error says what has failed, and what can be done about it.
func (e *Error) Error() string { return e.String() }

// String returns the same text as Error. It keeps fmt from printing the Key of a copied Error.
func (e Error) String() string { return fmt.Sprintf("godwit: %s: %s", e.Op, e.text) }

// GoString keeps the verb %#v from printing the Key.
func (e Error) GoString() string { return fmt.Sprintf("godwit.Error{Op:%q, text:%q}", e.Op, e.text) }

// Is reports whether the failure is of the kind that target stands for.
func (e *Error) Is(target error) bool { return errors.Is(e.kind, target) }

// Unwrap returns the failure's cause, such as the context's or the system's error, or nil.
func (e *Error) Unwrap() error { return e.cause }

// BatchError lists the operations of a batch that have failed. The others were executed or got an
// ordinary answer. It matches every error that one of its failures matches.
type BatchError struct {
	Failures []*Error
	Total    int // Total counts all operations of the batch.
}

// example returns the first failure whose outcome is unknown, or else the first one, or nil.
func (e *BatchError) example() (example *Error) {
	for _, failure := range e.Failures {
		if failure.Is(ErrOutcomeUnknown) {
			return failure
		}
		if example == nil {
			example = failure
		}
	}
	return example
}

// Error counts the failures, and quotes one. It prefers one whose outcome is unknown.
func (e *BatchError) Error() string {
	text := ""
	if example := e.example(); example != nil {
		text = strings.TrimPrefix(example.Error(), "godwit: ")
	}
	return fmt.Sprintf("godwit: %d of %d operations failed, such as %s", len(e.Failures), e.Total, text)
}

// Is reports whether one of the failures matches target.
func (e *BatchError) Is(target error) bool {
	for _, failure := range e.Failures {
		if errors.Is(failure, target) {
			return true
		}
	}
	return false
}

// As gives errors.As the failure that Error quotes.
func (e *BatchError) As(target any) bool {
	return len(e.Failures) > 0 && errors.As(e.example(), target)
}

type status = C.enum_godwit_status

const checkAdvice = "'godwitctl cluster check' says what is wrong"

var failures = map[status]struct {
	kind   error
	advice string
}{
	C.GODWIT_NOT_A_NUMBER:     {ErrNotANumber, "store a decimal number of at most 64 bits there first"},
	C.GODWIT_TOO_LARGE:        {ErrTooLarge, "store it in several items, or compress it. The result of Append or Prepend must fit one datagram"},
	C.GODWIT_NO_SPACE:         {ErrNoSpace, "delete items, let them expire, or add nodes"},
	C.GODWIT_BAD_REQUEST:      {ErrUnsupported, "install the libgodwit of the server's release"},
	C.GODWIT_UNSUPPORTED:      {ErrUnsupported, "upgrade all nodes"},
	C.GODWIT_NOT_OWNER:        {ErrUnavailable, checkAdvice},
	C.GODWIT_RETRY:            {ErrUnavailable, "try again later"},
	C.GODWIT_UNAVAILABLE:      {ErrUnavailable, checkAdvice},
	C.GODWIT_TOO_FEW_COPIES:   {ErrTooFewCopies, checkAdvice},
	C.GODWIT_DENIED:           {ErrDenied, "set Options.Login to a user that may do this, and whose secret was not removed"},
	C.GODWIT_UNKNOWN:          {ErrOutcomeUnknown, "repeat it only if it may be executed twice"},
	C.GODWIT_TIMEOUT:          {ErrUnavailable, "try again, or raise Options.Timeout and the context's deadline"},
	C.GODWIT_NO_SERVER:        {ErrUnavailable, "check that godwitd runs at this address, that its UDP ports can be reached, that its data.allow admits this host, and that all given servers are of one cluster"},
	C.GODWIT_INVALID_ARGUMENT: {ErrInvalid, "give up to 16 servers as HOST, HOST:PORT or [IPV6]:PORT"},
	C.GODWIT_NO_MEMORY:        {ErrUnavailable, "give this process more memory"},
	C.GODWIT_BUSY:             {ErrBusy, "make fewer calls at once, or raise Options.MaxPending"},
	C.GODWIT_SYSTEM_ERROR:     {ErrUnavailable, "check Options.LocalAddr and the limit of open files"},
	C.GODWIT_VERSION_UNKNOWN:  {ErrUnsupported, "install the libgodwit of the server's release"},
}

// failure returns the error for a status. A reason that is not empty replaces the usual advice.
func failure(name, key string, code status, reason string) *Error {
	known, isKnown := failures[code]
	if !isKnown {
		known.kind = ErrUnsupported
	}
	if reason == "" {
		reason = known.advice
	}
	return &Error{Op: name, Key: key, kind: known.kind, code: code, text: join(C.GoString(C.godwit_status_text(code)), reason)}
}

// hasTimedOut reports whether an operation has failed because the cluster has not served it in time.
func hasTimedOut(err error) bool {
	if failed, isFailure := err.(*Error); isFailure {
		switch failed.code {
		case C.GODWIT_UNKNOWN, C.GODWIT_TIMEOUT, C.GODWIT_NO_SERVER, C.GODWIT_NOT_OWNER,
			C.GODWIT_RETRY, C.GODWIT_UNAVAILABLE, C.GODWIT_TOO_FEW_COPIES:
			return true
		}
	}
	return false
}

// unsent returns the error of a batch's operation that has waited in vain for an earlier one.
func unsent(op *Op) *Error {
	return failure(op.Kind.String(), op.Key, C.GODWIT_TIMEOUT, "it was not sent, because an earlier operation on its key has failed")
}

// interrupted returns the error of a call that has ended early because of cause.
func interrupted(name, key string, cause error, isUnknown bool) *Error {
	if isUnknown {
		return &Error{Op: name, Key: key, kind: ErrOutcomeUnknown, cause: cause,
			text: cause.Error() + "; the write was sent, and may be executed"}
	}
	return &Error{Op: name, Key: key, cause: cause, text: cause.Error() + "; nothing was changed"}
}

// notAdmitted returns the error of an operation whose wait for room has ended with cause.
func notAdmitted(name, key string, cause error) *Error {
	if cause == errNoRoom {
		return failure(name, key, C.GODWIT_BUSY, "write fewer large values at once, or raise Options.Timeout")
	}
	return interrupted(name, key, cause, false)
}

// asTimeout turns the error of an expired context into the one that Options.Timeout would have
// caused. It returns other errors unchanged.
func asTimeout(err error) error {
	expired, isFailure := err.(*Error)
	switch {
	case !isFailure || expired.cause != context.DeadlineExceeded:
		return err
	case expired.kind == ErrOutcomeUnknown:
		return failure(expired.Op, expired.Key, C.GODWIT_UNKNOWN, expired.reason)
	}
	return failure(expired.Op, expired.Key, C.GODWIT_TIMEOUT, expired.reason)
}

func invalid(name, key, format string, arguments ...any) *Error {
	return &Error{Op: name, Key: key, kind: ErrInvalid, text: fmt.Sprintf(format, arguments...)}
}

func join(text, more string) string {
	if more == "" {
		return text
	}
	return text + "; " + more
}
