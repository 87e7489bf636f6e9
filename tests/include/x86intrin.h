/* SPDX-License-Identifier: BSD-3-Clause */
/* Stands in for the compiler's header in builds that only serve tests, and for lint. DPDK includes
 * it, and reading the intrinsics of every x86 extension takes longer than all the rest of a file.
 * Without AVX, DPDK uses none beyond SSE4.2.
 */
#ifdef __AVX__
#include_next <x86intrin.h>
#else
#include <nmmintrin.h>
#endif
