#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# No acknowledged write is lost when a node breaks during a growth in nodes or copies. procedures_lib.sh has the steps.
# shellcheck source=tests/integration/procedures_lib.sh
. "$(dirname "$0")/procedures_lib.sh"

test_scale_up_with_a_crash() { cell scale_up crash; }
test_scale_up_with_a_cut() { cell scale_up cut; }
test_scale_up_with_a_pause() { cell scale_up pause; }

test_change_copies_with_a_crash() { cell change_copies crash; }
test_change_copies_with_a_cut() { cell change_copies cut; }
test_change_copies_with_a_pause() { cell change_copies pause; }

run_tests
