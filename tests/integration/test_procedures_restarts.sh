#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# No acknowledged write is lost when a node breaks during a rolling restart. procedures_lib.sh has the steps.
# shellcheck source=tests/integration/procedures_lib.sh
. "$(dirname "$0")/procedures_lib.sh"

test_upgrade_with_a_crash() { cell upgrade crash; }
test_upgrade_with_a_cut() { cell upgrade cut; }
test_upgrade_with_a_pause() { cell upgrade pause; }

test_change_option_with_a_crash() { cell change_option crash; }
test_change_option_with_a_cut() { cell change_option cut; }
test_change_option_with_a_pause() { cell change_option pause; }

run_tests
