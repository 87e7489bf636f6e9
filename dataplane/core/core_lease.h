/* SPDX-License-Identifier: BSD-3-Clause */
/* Marks the lease of a node without fencing, which guards only its item time: see core_time.h. */
#ifndef DATAPLANE_CORE_CORE_LEASE_H
#define DATAPLANE_CORE_CORE_LEASE_H

#include <stdint.h>

/* This bit is set in a lease's end time if the node has no fencing. A core then serves past that
 * time, unless its clock got there by a leap (CORE_LEASE_LEAP_MS).
 */
#define CORE_LEASE_UNFENCED (UINT64_C(1) << 63)
/* A longer time between two readings of a core's clock is a leap. */
#define CORE_LEASE_LEAP_MS 2000u

#endif
