/* SPDX-License-Identifier: BSD-3-Clause */
/* The tests of test_migrator_phases.c among nodes that take no full sync. */
#define NET_FEATURES (WIRE_FEATURES | WIRE_FEATURE_COPIES)
#include "tests/unit/controlplane/migration/test_migrator_phases.c" /* NOLINT(bugprone-suspicious-include) */
