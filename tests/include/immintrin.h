/* SPDX-License-Identifier: BSD-3-Clause */
/* With clang, DPDK includes this header. See x86intrin.h. */
#if defined(__AVX__) || RTE_VER_YEAR > 22
#include_next <immintrin.h>
#else
#include <nmmintrin.h>
#endif
