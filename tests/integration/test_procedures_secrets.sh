#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# No acknowledged write is lost when a node breaks during a change of secrets. procedures_lib.sh has the steps.
# shellcheck source=tests/integration/procedures_lib.sh
. "$(dirname "$0")/procedures_lib.sh"

test_rotate_key_with_a_crash() { cell rotate_key crash; }
test_rotate_key_with_a_cut() { cell rotate_key cut; }
test_rotate_key_with_a_pause() { cell rotate_key pause; }

test_rotate_certificate_with_a_crash() { cell rotate_certificate crash; }
test_rotate_certificate_with_a_cut() { cell rotate_certificate cut; }
test_rotate_certificate_with_a_pause() { cell rotate_certificate pause; }

run_tests
