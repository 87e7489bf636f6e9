/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets AddressSanitizer report the use of memory that a pool keeps for later. Without that sanitizer,
 * both macros do nothing.
 */
#ifndef STORAGE_BASE_POISON_H
#define STORAGE_BASE_POISON_H

#if __has_feature(address_sanitizer)
#include <sanitizer/asan_interface.h>
#else
#define ASAN_POISON_MEMORY_REGION(address, size) ((void)(address), (void)(size))
#define ASAN_UNPOISON_MEMORY_REGION(address, size) ((void)(address), (void)(size))
#endif

#endif
