/* SPDX-License-Identifier: BSD-3-Clause */
/* Stands in for the compiler's header in builds that only serve tests, and for lint. DPDK includes
 * it, and reading the intrinsics of every x86 extension takes longer than all the rest of a file.
 * Without AVX, DPDK 22 uses none beyond SSE4.2. Later releases also use those for the clock and for transactions.
 */
#if defined(__AVX__) || RTE_VER_YEAR > 22
#include_next <x86intrin.h>
#else
#include <nmmintrin.h>
#endif
