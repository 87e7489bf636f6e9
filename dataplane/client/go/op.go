// SPDX-License-Identifier: BSD-3-Clause

// This file describes operations and their results, and translates both for libgodwit.

package godwit

// #include <godwit.h>
import "C"

import (
	"fmt"
	"math"
	"math/bits"
	"time"
)

const (
	// NoTTL is the TTL of an item that never expires.
	NoTTL time.Duration = 0
	// MaxTTL is the longest TTL, which is 136 years.
	MaxTTL = math.MaxUint32 * time.Second
	// MaxKeySize is the number of bytes that a key may have.
	MaxKeySize = C.GODWIT_KEY_SIZE_MAX
)

// Kind says what an Op does. The method of Client with the same name describes it.
type Kind uint8

// The comments name the fields of an Op that each kind takes beside Key.
const (
	OpGet              Kind = iota + 1
	OpGetItem               // This also returns the client flags.
	OpGetAndTouch           // TTL
	OpSet                   // Value, TTL, Flags
	OpAdd                   // Value, TTL, Flags
	OpReplace               // Value, TTL, Flags
	OpCompareAndSwap        // Value, Version, TTL or KeepTTL, Flags
	OpAppend                // Value
	OpPrepend               // Value
	OpDelete                // This takes only the key.
	OpCompareAndDelete      // Version
	OpIncrement             // Delta
	OpIncrementOrAdd        // Delta, Initial, TTL
	OpCount                 // Delta
	OpCountOrAdd            // Delta, Initial, TTL
	OpTouch                 // TTL
	OpExists                // This returns the version without the value.
	OpTTL                   // This takes only the key.
)

// Op is one operation for Client.Do or Client.Batch. Setting a field that its kind does not take is
// an error.
type Op struct {
	Kind    Kind
	Key     string
	Value   []byte
	TTL     time.Duration
	KeepTTL bool   // KeepTTL leaves the item's expiry exactly as it is.
	Version uint64 // The item must have this version, which is never 0.
	Flags   uint32 // These client flags are stored with the value.
	Delta   int64
	Initial int64 // This is stored if the key is absent. OpCountOrAdd reads it as a uint64.
}

// Item is a value with what the node knows about it.
type Item struct {
	Value []byte
	// Version changes with each write of the item, also with a touch.
	Version uint64
	// Flags are the client flags that were stored with the value, as memcached's clients use them.
	Flags uint32
}

// Result is the outcome of an Op. After a write, Version is the item's new version. With an error
// all other fields are zero, except for the Item that GetAndTouch returns with ErrNoSpace.
type Result struct {
	Item
	Number int64         // Number is a counter's new value. Convert that of a count to uint64.
	TTL    time.Duration // TTL is the answer to OpTTL.
	Err    error
}

// fields is a set of the fields of an Op. Its bits are in the order of fieldNames.
type fields uint8

const (
	hasValue fields = 1 << iota
	hasTTL
	hasKeepTTL
	hasVersion
	hasFlags
	hasDelta
	hasInitial

	stores = hasValue | hasTTL | hasFlags
	counts = hasDelta | hasInitial | hasTTL
)

var fieldNames = [...]string{"Value", "TTL", "KeepTTL", "Version", "Flags", "Delta", "Initial"}

var kinds = [...]struct {
	name      string
	opcode    uint32
	withFlags uint32 // This is the opcode if Flags is not 0.
	takes     fields
}{
	OpGet:              {"get", C.GODWIT_OP_GET, 0, 0},
	OpGetItem:          {"get item", C.GODWIT_OP_GET_FLAGS, 0, 0},
	OpGetAndTouch:      {"get and touch", C.GODWIT_OP_GET_AND_TOUCH_FLAGS, 0, hasTTL},
	OpSet:              {"set", C.GODWIT_OP_SET, C.GODWIT_OP_SET_FLAGS, stores},
	OpAdd:              {"add", C.GODWIT_OP_ADD, C.GODWIT_OP_ADD_FLAGS, stores},
	OpReplace:          {"replace", C.GODWIT_OP_REPLACE, C.GODWIT_OP_REPLACE_FLAGS, stores},
	OpCompareAndSwap:   {"compare and swap", C.GODWIT_OP_CAS, C.GODWIT_OP_CAS_FLAGS, stores | hasVersion | hasKeepTTL},
	OpAppend:           {"append", C.GODWIT_OP_APPEND, 0, hasValue},
	OpPrepend:          {"prepend", C.GODWIT_OP_PREPEND, 0, hasValue},
	OpDelete:           {"delete", C.GODWIT_OP_DELETE, 0, 0},
	OpCompareAndDelete: {"compare and delete", C.GODWIT_OP_DELETE, 0, hasVersion},
	OpIncrement:        {"increment", C.GODWIT_OP_INCREMENT, 0, hasDelta},
	OpIncrementOrAdd:   {"increment or add", C.GODWIT_OP_INCREMENT, 0, counts},
	OpCount:            {"count", C.GODWIT_OP_COUNT, 0, hasDelta},
	OpCountOrAdd:       {"count or add", C.GODWIT_OP_COUNT, 0, counts},
	OpTouch:            {"touch", C.GODWIT_OP_TOUCH, 0, hasTTL},
	OpExists:           {"exists", C.GODWIT_OP_EXISTS, 0, 0},
	OpTTL:              {"ttl", C.GODWIT_OP_TTL, 0, 0},
}

func (k Kind) isValid() bool { return k > 0 && int(k) < len(kinds) }

func (k Kind) readsValue() bool { return k == OpGet || k == OpGetItem || k == OpGetAndTouch }

// String returns the name that errors use for the operation.
func (k Kind) String() string {
	if !k.isValid() {
		return fmt.Sprintf("Kind(%d)", uint8(k))
	}
	return kinds[k].name
}

func (op *Op) given() (set fields) {
	for bit, isGiven := range [...]bool{len(op.Value) > 0, op.TTL != 0, op.KeepTTL, op.Version != 0, op.Flags != 0, op.Delta != 0, op.Initial != 0} {
		if isGiven {
			set |= 1 << bit
		}
	}
	return set
}

// check returns an error that says what is wrong with the operation, or nil.
func (op *Op) check() error {
	wrong := func(format string, arguments ...any) error {
		return invalid(op.Kind.String(), op.Key, format, arguments...)
	}
	if !op.Kind.isValid() {
		return wrong("set Kind to OpGet, OpSet or another of these constants")
	}
	takes := kinds[op.Kind].takes
	switch extra := op.given() &^ takes; {
	case len(op.Key) == 0 || len(op.Key) > MaxKeySize:
		return wrong("a key has 1 to %d bytes, not %d", MaxKeySize, len(op.Key))
	case extra != 0:
		return wrong("this operation takes no %s", fieldNames[bits.TrailingZeros8(uint8(extra))])
	case op.TTL < 0 || op.TTL > MaxTTL:
		return wrong("a TTL is positive and at most 136 years, or NoTTL, but not %v", op.TTL)
	case isUnitMissing(op.TTL):
		return wrong("a TTL is at least 1ms, not %v; give it a unit, as in 60 * time.Second", op.TTL)
	case op.KeepTTL && op.TTL != 0:
		return wrong("give either TTL or KeepTTL")
	case takes&hasVersion != 0 && (op.Version == 0 || op.Version == C.GODWIT_NO_VERSION):
		return wrong("no item has version %d; pass the version that a read or a write has returned", op.Version)
	}
	return nil
}

// encode returns the opcode and the delta for libgodwit, which passes client flags in the delta.
func (op *Op) encode() (opcode uint32, delta int64) {
	switch {
	case op.KeepTTL:
		return C.GODWIT_OP_CAS_KEEP_TTL, int64(op.Flags)
	case op.Flags != 0:
		return kinds[op.Kind].withFlags, int64(op.Flags)
	}
	return kinds[op.Kind].opcode, op.Delta
}

// decode copies the result of an operation out of the library's memory into an empty Result. It
// leaves Err unset.
func (result *Result) decode(kind Kind, native *C.struct_godwit_result) {
	if native.status != C.GODWIT_OK && native.value == nil {
		return
	}
	result.Version = uint64(native.version)
	if native.value != nil {
		result.Value = C.GoBytes(native.value, C.int(native.value_size))
		result.Flags = uint32(native.number)
	} else {
		result.Number = int64(native.number)
	}
	if kind == OpTTL && native.ttl_ms != math.MaxUint64 {
		result.TTL = time.Duration(native.ttl_ms) * time.Millisecond
		if result.TTL == NoTTL { // The item is in its last millisecond.
			result.TTL = time.Millisecond
		}
	}
}

// isUnitMissing reports whether a duration is shorter than the library can tell. A plain number
// such as 60 compiles as a duration, but counts nanoseconds.
func isUnitMissing(duration time.Duration) bool { return duration > 0 && duration < time.Millisecond }

// milliseconds rounds up, so that a short time does not become 0, which means no limit or a default.
func milliseconds(duration time.Duration) uint64 {
	return uint64((duration + time.Millisecond - 1) / time.Millisecond)
}
