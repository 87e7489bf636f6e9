#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# No acknowledged write is lost when a node breaks during a leave or a shrinking. procedures_lib.sh has the steps.
# shellcheck source=tests/integration/procedures_lib.sh
. "$(dirname "$0")/procedures_lib.sh"

test_leave_with_a_crash() { cell leave crash; }
test_leave_with_a_cut() { cell leave cut; }
test_leave_with_a_pause() { cell leave pause; }

test_scale_down_with_a_crash() { cell scale_down crash; }
test_scale_down_with_a_cut() { cell scale_down cut; }
test_scale_down_with_a_pause() { cell scale_down pause; }

run_tests
