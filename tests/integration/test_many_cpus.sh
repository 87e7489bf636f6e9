#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The node, the generator and godwit-setup on large machines, which tests/card/machine plays.
#
#	veth "card", with the mock card of NUMA node 0 --- veth "wire"
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"

MACHINE=$TOP/tests/card/machine
PCI=0000:7f:00.0
LOAD=(--load 20k --duration 0 --verify --sessions 1 --outstanding 2 --take-turns --quiet)

# machine_create CPUS
machine_create() {
	build_target "${BUILD#"$TOP"/}/tests/card/mock_card.so"
	build_target "${BUILD#"$TOP"/}/tests/card/mock_cpus.so"
	export MOCK_CPUS=$1 MOCK_MACHINE=$WORK/machine MOCK_CARD=$WORK/card MOCK_BUILD=$BUILD
	local device=$MOCK_CARD/bus/pci/devices/$PCI pages=$MOCK_CARD/mm/hugepages/hugepages-2048kB
	mkdir -p "$device" "$pages" "$WORK/bin"
	ln -s uio_pci_generic "$device/driver"
	echo 0 >"$device/numa_node"
	echo 0x020000 >"$device/class"
	echo 4096 >"$pages/free_hugepages"
	net_create a
	link_create a card a wire
	printf '#!/bin/sh\nexec "%s" "%s" "$@"\n' "$MACHINE" "$GODWITD" >"$WORK/godwitd"
	chmod +x "$WORK/godwitd"
	GODWITD=$WORK/godwitd
}

# Prints each CPU that a thread of the node has for itself.
pinned_cpus() {
	"$MACHINE" taskset -acp "$(node_pid a)" | sed -n 's/.*: \([0-9]*\)$/\1/p' | sort -nu
}

# steered_load PROGRAM ARGUMENT...
steered_load() {
	in_net a "$MACHINE" "$@" "${LOAD[@]}" --json "$WORK/result" >"$WORK/output" 2>&1 || fail "the generator has failed"
	expect_match "replies that changed their thread" "$(grep handed_over "$WORK/result")" ': 0$'
}

# expect_use CPUS WORKERS THREADS
expect_use() {
	machine_create "$1"
	node_start a --set data.port.kind=af_packet --set data.port.device=card --set data.idle=auto --set data.workers="$2" \
		--set data.port.ring_size=256 --set storage.memory=256M
	expect_equal "CPUs of workers" "$(pinned_cpus | wc -l)" "$2"
	expect_equal "the last of them" "$(pinned_cpus | tail -n 1)" $(($1 - 1))
	steered_load "$BUILD/godwit-bench" --port af_packet:wire --workers "$3"
	expect_equal "the most partitions that a single node chooses" "$(sed -n 's/.*"partitions": \([0-9]*\).*/\1/p' "$WORK/result")" 1024
	steered_load "$BUILD/godwit-bench" --port af_packet:wire --workers 3 --cpus $(($1 - 3))-$(($1 - 1)),0-$(($1 - 4))
	node_stop a
	expect_match "doctor" "$("$MACHINE" "$TOP/scripts/godwit-setup" doctor)" "CPUs +$1"
	expect_match "report" "$(GODWIT_SYSFS=$MOCK_CARD "$MACHINE" "$TOP/scripts/godwit-setup" --dry-run report $PCI --address 10.77.0.2/24)" \
		"workers: 1 2 4 8 .*$3\$"
}

test_32_cpus() {
	expect_use 32 30 16
}

test_64_cpus() {
	expect_use 64 62 32
}

test_192_cpus() {
	expect_use 192 64 64
}

test_workers_get_whole_cores_beside_the_card() {
	GODWITD=$TOP/tests/card/godwitd
	machine_create 192
	node_start a --set data.port.kind=pci --set data.port.device=$PCI --set data.idle=auto --set data.workers=2
	expect_equal "CPUs" "$(pinned_cpus | xargs)" "142 143"
}

# DPDK's rte_eal_malloc_heap_init() takes one of its 32 heaps for each NUMA node that it sees.
test_the_index_grows_on_a_machine_with_96_numa_nodes() {
	export MOCK_NODES=96
	machine_create 192
	node_start a --set data.port.kind=socket --set data.address=127.0.0.1/8 --set data.workers=8
	in_net a "$BUILD/godwit-bench" --server 127.0.0.1 --load 100k --duration 0 --verify --quiet >"$WORK/output" 2>&1 ||
		fail "godwit-bench found faults"
	! logged a 'dpdk: reports an error' || fail "DPDK lacks something"
	node_stop a
}

test_workers_find_a_card_on_one_of_96_numa_nodes() {
	export MOCK_NODES=96
	GODWITD=$TOP/tests/card/godwitd
	machine_create 192
	echo 70 >"$MOCK_CARD/bus/pci/devices/$PCI/numa_node"
	node_start a --set data.port.kind=pci --set data.port.device=$PCI --set data.idle=auto --set data.workers=1
	expect_equal "CPUs" "$(pinned_cpus | xargs)" "70 166"
	node_stop a
}

# free_pages NODE COUNT
free_pages() {
	"$MACHINE" mkdir -p "$MOCK_MACHINE/node/node$1/hugepages/hugepages-2048kB"
	echo "$2" >"$MOCK_MACHINE/node/node$1/hugepages/hugepages-2048kB/free_hugepages"
}

test_huge_pages_are_counted_on_the_numa_node_of_the_card() {
	local card=(--set data.port.kind=pci --set data.port.device="$PCI") check
	GODWITD=$TOP/tests/card/godwitd
	machine_create 32
	free_pages 0 1
	free_pages 1 4095
	for check in "" --check-config; do
		expect_equal "exit code" "$(code_of in_net a timeout 60 "$GODWITD" "${NODE_DEFAULTS[@]}" "${card[@]}" $check)" 1
		expect_match "message" "$(cat "$WORK/output")" "on the card's NUMA node 0, which has 2 MiB.*godwit-setup --node 0 hugepages [0-9]+"
	done
	free_pages 0 46
	node_start a "${card[@]}"
	node_stop a
}

test_a_card_brings_each_reply_to_the_thread_that_asked() {
	machine_create 32
	node_start a --set data.port.kind=af_packet --set data.port.device=wire --set data.workers=4
	steered_load "$TOP/tests/card/godwit-bench" --port pci:$PCI --workers 3
}

test_a_report_tells_the_peak_and_its_limit() {
	local row='[0-9]+ +[1-9][0-9]* +[0-9]+% +[0-9.]+ +[0-9]+% +(node|generator|network) +([0-9]+/[0-9]+/[0-9]+\??[[:space:]]+){2}'
	machine_create 192
	ln -s "$TOP/tests/card/godwitd" "$WORK/bin"
	expect_equal "exit code" "$(GODWIT_SYSFS=$MOCK_CARD PATH=$WORK/bin:$BUILD:$PATH code_of in_net a "$MACHINE" "$TOP/scripts/godwit-setup" \
		report $PCI --address 10.77.0.2/24 --workers 1 --loads get16,sealed-set1 --output "$WORK/report.log" --set storage.memory=16M \
		--set data.idle=adaptive --bench '--port af_packet:wire --take-turns --warmup 0 --duration 0.5 --outstanding 16')" 0
	expect_match "report" "$(cat "$WORK/report.log")" "verified.*1 +get16 +${row}1 +sealed-set1 +$row.*uses cipher [a-z].*192 CPUs.*131072 keys.*log with users"
}

test_the_generator_begins_beside_its_card() {
	machine_create 32
	echo 8-9,24 >"$MOCK_CARD/bus/pci/devices/$PCI/local_cpulist"
	in_net a "$MACHINE" bash -s "$TOP" $PCI >"$WORK/output" <<-'END'
		mount --bind "$MOCK_CARD/bus" /sys/bus
		. "$1/scripts/setup/speed.sh"
		status_field() { echo 10.77.0.2; }
		REPORT_CLIENT=(env) REPORT_LOAD=(--port "pci:$2")
		find_cpus
		echo "${SPEED_CPUS[*]::5}"
	END
	expect_equal "CPUs" "$(cat "$WORK/output")" "8 9 24 1 2"
}

# judged NODE_BUSY_US FRAMES GENERATOR_PERCENT: judges a second with 1,000 operations and 100 turns.
judged() {
	judge_peak 1000 "$3" <(echo 'busy_us0 7') <(printf 'busy_us0 9\nbusy_us1 %s\noperations 1000\nbusy_turns 100\nframes_received %s\n' "$1" "$2")
}

test_the_busy_side_is_named_as_the_limit() {
	# shellcheck source=scripts/setup/speed.sh
	. "$TOP/scripts/setup/speed.sh"
	expect_equal "full bursts" "$(judged 990000 3000 95)" "99% 30.0 95% node"
	expect_equal "small bursts" "$(judged 950000 300 99)" "95% 3.0 99% generator"
	expect_equal "time to spare" "$(judged 400000 3000 50)" "40% 30.0 50% network"
}

test_a_report_fits_its_node_to_limits_of_memory() {
	net_create a
	mkdir -p "$WORK"/{self,fs/cgroup/outer/inner}
	echo 0::/outer/inner >"$WORK/self/cgroup"
	echo max >"$WORK/fs/cgroup/outer/inner/memory.max"
	echo $((2 << 30)) >"$WORK/fs/cgroup/outer/memory.max"
	SYSFS=$WORK PROC=$WORK REPORT_WORK=$WORK PATH=$BUILD:$PATH in_net a bash -s "$TOP" >"$WORK/output" <<-'END'
		. "$1/scripts/setup/report.sh"
		read_file() { cat "$1"; }
		meminfo() { echo 99000000; }
		memory_mib 4
		start_node 2 --set data.port.kind=socket --set data.idle=adaptive --set node.memory_max=512M && echo started
		stop_programs || true
	END
	expect_equal "memory, and the node" "$(xargs <"$WORK/output")" "512 started"
}

run_tests
