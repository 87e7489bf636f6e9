#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Runs in an emulated machine with 34 NUMA nodes. Its cards are on the nodes 20 and 33, and DPDK knows no node from 32 on.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"

READY_S_MAX=300 # Emulated CPUs are slow, and the host may have other work.
END_S_MAX=60
NODE=("$GODWITD" --set storage.memory=16M --set data.port.kind=pci --set data.address=10.77.0.2/24 --set data.idle=adaptive)

# expect_service CARD NUMA_NODE
expect_service() {
	"${NODE[@]}" --set data.port.device="$1" >"$(node_log a)" 2>&1 &
	echo $! | tee -a "$WORK/pids" >"$WORK/a.pid"
	wait_until $READY_S_MAX node_is_ready a
	logged a "port: open .* numa_node=$2 " || fail "the card is on another NUMA node"
	"$BUILD/godwit-bench" --server 10.77.0.2 --load 20k --duration 0 --verify --quiet --outstanding 16 --retries 20 --timeout 500 \
		>"$WORK/output" 2>&1 || fail "godwit-bench found faults"
	! logged a 'dpdk: reports an error' || fail "DPDK lacks something"
	node_stop a
}

test_a_card_needs_huge_pages_on_its_node() {
	godwit-setup --no-iommu bind 0000:41:00.0
	expect_equal "exit code" "$(code_of timeout $READY_S_MAX "${NODE[@]}" --set data.port.device=0000:41:00.0)" 1
	expect_match "message" "$(cat "$WORK/output")" "on the card's NUMA node 20, which has 0 MiB"
	godwit-setup --node 20 hugepages 18
	expect_service 0000:41:00.0 20
}

test_a_card_works_on_a_node_that_dpdk_cannot_count() {
	godwit-setup --no-iommu bind 0000:81:00.0
	expect_service 0000:81:00.0 33
}

# Most pages lie on nodes without a CPU, where only items can use them.
godwit-setup --node 0 hugepages 32 >/dev/null
for node in {1..4}; do
	godwit-setup --node "$node" hugepages 10 >/dev/null
done
client_interface=$(basename /sys/bus/pci/devices/0000:00:04.0/virtio*/net/*)
ip link set "$client_interface" up
ip address add 10.77.0.1/24 dev "$client_interface"
run_tests
