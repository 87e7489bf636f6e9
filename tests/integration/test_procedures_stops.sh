#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# No acknowledged write is lost when a node breaks during a stop. procedures_lib.sh has the steps.
# shellcheck source=tests/integration/procedures_lib.sh
. "$(dirname "$0")/procedures_lib.sh"

test_stop_with_a_crash() { cell stop crash; }
test_stop_with_a_cut() { cell stop cut; }
test_stop_with_a_pause() { cell stop pause; }

test_stop_without_disks_with_a_crash() { cell stop_without_disks crash; }
test_stop_without_disks_with_a_cut() { cell stop_without_disks cut; }
test_stop_without_disks_with_a_pause() { cell stop_without_disks pause; }

run_tests
