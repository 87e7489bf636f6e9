#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# No acknowledged write is lost when a node breaks during a backup, a restore or a change of secrets. procedures_lib.sh has the steps.
# shellcheck source=tests/integration/procedures_lib.sh
. "$(dirname "$0")/procedures_lib.sh"

test_backup_with_a_crash() { cell backup crash; }
test_backup_with_a_cut() { cell backup cut; }
test_backup_with_a_pause() { cell backup pause; }

test_restore_with_a_crash() { cell restore crash; }
test_restore_with_a_cut() { cell restore cut; }
test_restore_with_a_pause() { cell restore pause; }

test_rotate_key_with_a_crash() { cell rotate_key crash; }
test_rotate_key_with_a_cut() { cell rotate_key cut; }
test_rotate_key_with_a_pause() { cell rotate_key pause; }

test_rotate_certificate_with_a_crash() { cell rotate_certificate crash; }
test_rotate_certificate_with_a_cut() { cell rotate_certificate cut; }
test_rotate_certificate_with_a_pause() { cell rotate_certificate pause; }

run_tests
