// SPDX-License-Identifier: BSD-3-Clause

// Package godwit is a client of Godwit, a partitioned in-memory key-value server. It speaks
// Godwit's own protocol through the C library libgodwit, so it needs cgo.
//
// One Client serves all goroutines of a program, and concurrent calls share datagrams.
//
// # Keys, values and TTLs
//
// A key has 1 to 250 bytes. A value has at most 1 MB, unless the cluster allows more. A call does
// not use its arguments after it has returned, and the values that it returns belong to the
// caller. A TTL is at least 1 ms, and is rounded up to milliseconds, or to seconds beyond 49 days.
// NoTTL means that the item never expires.
//
// # Outcomes
//
// The client repeats lost requests and follows migrations by itself, and a node executes a repeated
// write only once. An operation ends after Options.Timeout, when its context ends, or when the
// client is closed, whichever comes first. Its error then says what has happened:
//
//	err == nil                         The operation was executed once.
//	errors.Is(err, ErrOutcomeUnknown)  The write was sent. It is executed once or not at all.
//	any other error                    The operation has changed nothing, and never will.
//
// The error of a cancelled call also matches the context's error. So check for ErrOutcomeUnknown
// first, before you repeat a write that must not be executed twice. A write with an unknown
// outcome can still be executed after its call has returned, even after a later write of the same
// goroutine. In a batch, these rules hold for each operation's own error.
package godwit
