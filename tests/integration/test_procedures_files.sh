#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# No acknowledged write is lost when a node breaks during a backup or a restore. procedures_lib.sh has the steps.
# shellcheck source=tests/integration/procedures_lib.sh
. "$(dirname "$0")/procedures_lib.sh"

test_backup_with_a_crash() { cell backup crash; }
test_backup_with_a_cut() { cell backup cut; }
test_backup_with_a_pause() { cell backup pause; }

test_restore_with_a_crash() { cell restore crash; }
test_restore_with_a_cut() { cell restore cut; }
test_restore_with_a_pause() { cell restore pause; }

run_tests
