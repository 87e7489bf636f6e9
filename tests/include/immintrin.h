/* SPDX-License-Identifier: BSD-3-Clause */
/* With clang, DPDK includes this header. See x86intrin.h. */
#ifdef __AVX__
#include_next <immintrin.h>
#else
#include <nmmintrin.h>
#endif
