// SPDX-License-Identifier: BSD-3-Clause

//go:build !cgo

// This file makes the compiler say what is missing in a build without cgo.

package godwit

var _ int = "the package godwit needs a C compiler and CGO_ENABLED=1"
