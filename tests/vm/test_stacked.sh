#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Runs in the emulated machine, because not every kernel that runs the other tests has bonds and VLANs: af_xdp on such interfaces.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"
# shellcheck source=tests/integration/stacked_lib.sh
. "$(dirname "$0")/../integration/stacked_lib.sh"

# shellcheck disable=SC2034 # lib.sh reads it
CASES="test_large_values_pass_a_bond test_large_values_pass_a_vlan"
READY_S_MAX=300
XDP=(--set data.port.kind=af_xdp --set data.port.xdp=generic --set data.address=10.77.0.2/24)

test_large_values_pass_a_bond() {
	stacked_round_trip bond "${XDP[@]}"
}

test_large_values_pass_a_vlan() {
	stacked_round_trip vlan "${XDP[@]}"
}

modprobe -a veth bridge bonding 8021q
run_tests
