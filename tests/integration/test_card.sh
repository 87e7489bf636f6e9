#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Tests the pci port on the mock card. tests/card/mock_card.c has the table of its quirks.
#
#	node 10.77.0.2 on the mock card --- veth "card" --- veth "wire" 10.77.0.1, with the clients
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/vlan_lib.sh
. "$(dirname "$0")/vlan_lib.sh"

GODWITD=$TOP/tests/card/godwitd
CARD=(--set data.port.kind=pci --set data.port.device=0000:7f:00.0)

card_create() {
	build_target "${BUILD#"$TOP"/}/tests/card/mock_card.so"
	export MOCK_CARD=$WORK/card MOCK_BUILD=$BUILD
	DEVICE=$MOCK_CARD/bus/pci/devices/0000:7f:00.0
	PAGES=$MOCK_CARD/mm/hugepages/hugepages-2048kB
	mkdir -p "$DEVICE" "$PAGES"
	ln -s uio_pci_generic "$DEVICE/driver"
	echo 4096 >"$PAGES/free_hugepages"
	net_create a
	link_create a card a wire
	in_net a ip address add $HOST_ADDRESS/24 dev wire
	in_net a ip link set card arp off
	in_net a ethtool -K wire tx off >/dev/null
}

quirks_on() {
	(cd "$MOCK_CARD" && touch "$@")
}

quirks_off() {
	(cd "$MOCK_CARD" && rm "$@")
}

# card_start WORKERS
card_start() {
	node_start a "${CARD[@]}" --set data.workers="$1"
}

card_stop() {
	[ ! -e "$MOCK_CARD/called_by_control_thread" ] || fail "the control thread has called the driver"
	[ ! -e "$MOCK_CARD/polled_into_reset" ] || fail "a worker has polled a card that was reset or removed"
	[ ! -e "$MOCK_CARD/polled_shared_buffers" ] || fail "a worker has polled a card whose packets share buffers"
	node_stop a
}

verified_load() {
	in_net a "$BUILD/godwit-bench" --server $NODE_ADDRESS --load 1500 --duration 0 --verify --outstanding 64 --retries 50 --quiet \
		>"$WORK/output" 2>&1 || fail "godwit-bench found faults"
}

# port_has FIELD VALUE
port_has() {
	ctl a -o json status | grep -qE "\"$1\": \"?$2\"?,?\$"
}

metrics() {
	in_net a curl -s -m 60 http://127.0.0.1:7780/metrics
}

has_metric() {
	metrics | grep -qxF "$1"
}

# expect_card QUIRKS WORKERS QUEUES WAYS_OF_STEERING_IN_THEIR_ORDER STEERING_AS_FOUND
expect_card() {
	local quirks last=${4##* }
	read -r -a quirks <<<"$1"
	quirks_on "${quirks[@]}"
	card_start "$2"
	logged a "driver=net_mock .* queues=$3 workers=$2 steering=${4%% *}" || fail "$1: the card was set up otherwise"
	wait_until 30 is_steering_under_load "$last" "$5"
	wait_until 10 has_steered_by "$4"
	port_has steers_by_flow_rule "$([ "$last" = rules ] && echo true || echo false)" || fail "$1: the status is wrong about rules"
	[ "$last" = key ] || [ ! -e "$MOCK_CARD/has_sparse_key" ] || fail "$1: the card has kept a key that it does not obey"
	card_stop
	quirks_off "${quirks[@]}"
	rm -f "$MOCK_CARD/has_sparse_key"
}

# is_steering_under_load WAY STEERING_AS_FOUND
is_steering_under_load() {
	verified_load
	port_has steered_by "$1" && port_has steering "$2"
}

# has_steered_by WAYS: the log names these, in this order.
has_steered_by() {
	[ "$(grep -o ' steering=[a-z]*' "$(node_log a)" | cut -d = -f 2 | xargs)" = "$1" ]
}

test_cards_with_quirks_serve() {
	card_create
	expect_card overruns 2 2 rules right
	# From the BCM575xx on, bnxt_rss_hash_tbl_size() is 0 until the card is configured.
	expect_card "no_rule_0 late_table" 3 3 key right
	expect_card "no_rule_0 fixed_key" 2 2 hash mixed
	expect_card "no_hash no_counts power_of_2" 3 2 hash unknown
}

# sfc_rx_qcheck_conf() refuses an rx_drop_en of 0.
test_one_worker_starts_on_a_card_that_always_drops() {
	card_create
	quirks_on always_drops
	card_start 1
	verified_load
	card_stop
}

# expect_vlan QUIRKS: starts a node in VLAN 7, which answers only there.
expect_vlan() {
	card_create
	quirks_on "$@"
	node_start a "${CARD[@]}" --set data.workers=1 --set data.vlan=7
	expect_equal "first answer" "$(ask_arp_in_vlans a wire $NODE_ADDRESS)" "vlan 7 request 3"
}

# virtio_vlan_filter_set() and ixgbevf_vlan_filter_set() admit a VLAN, and bnxt_vlan_filter_set_op() only after the start.
test_a_card_is_told_its_vlan_after_each_start() {
	expect_vlan needs_vlan
	quirks_on fault
	wait_until 10 logged a 'was reset, and is set up again'
	expect_equal "after a reset" "$(ask_arp_in_vlans a wire $NODE_ADDRESS)" "vlan 7 request 3"
	! logged a 'refuses a filter' || fail "the card has refused the VLAN"
	card_stop
}

# iavf_dev_vlan_filter_set() fails if the host refuses the VLAN, or iavf_disable_vlan_strip_ex() cannot keep it from stripping tags.
test_a_card_that_refuses_a_filter_and_strips_tags_serves_its_vlan() {
	expect_vlan refuses_vlan strips_tags
	logged a 'refuses a filter for VLAN 7' || fail "the refusal is not logged"
	card_stop
}

# hns3_report_reset_failed() raises RTE_ETH_EVENT_RECOVERY_FAILED, after which a card must be closed.
test_a_card_whose_driver_gives_up_is_opened_anew() {
	card_create
	card_start 1
	quirks_on gives_up
	wait_until 10 logged a 'was reset, and is set up again'
	verified_load
	card_stop
}

# ixgbevf_dev_reset() asks the host again, so ixgbevf_dev_info_get() may report other limits afterwards.
test_the_limits_of_a_card_are_read_again_after_a_reset() {
	card_create
	card_start 2
	quirks_on one_queue fault
	wait_until 10 port_has queues 1
	verified_load
	card_stop
}

test_a_card_that_does_not_obey_gets_the_next_way_of_steering() {
	card_create
	expect_card ignores_rules 2 2 "rules key" right
	expect_card "ignores_rules no_port_hash" 2 2 "rules key hash" mixed
}

test_the_node_goes_on_while_the_driver_hangs() {
	card_create
	card_start 2
	wait_until 10 has_metric 'godwit_port_driver_value{name="pps_allowance_exceeded"} 41'
	expect_equal "a name that occurs twice" "$(metrics | grep odd_)" 'godwit_port_driver_value{name="odd__name_"} 42'
	quirks_on hangs_in_count
	wait_until 10 test -e "$MOCK_CARD/hanging"
	port_has link_up true || fail "the node gives no status while the driver counts"
	verified_load
	quirks_on hangs_in_reset fault
	quirks_off hangs_in_count
	wait_until 10 port_has link_up false
	quirks_off hangs_in_reset
	wait_until 10 logged a 'was reset, and is set up again'
	verified_load
	card_stop
}

test_a_card_is_removed_and_comes_back() {
	card_create
	card_start 2
	ctl a --server $NODE_ADDRESS set key kept >/dev/null
	quirks_on removed other_mac
	wait_until 10 logged a 'cannot be set up again yet'
	port_has link_up false || fail "a missing card has a link"
	quirks_off removed
	wait_until 10 port_has link_up true
	expect_equal "value" "$(ctl a --server $NODE_ADDRESS get key)" kept
	port_has mac 02:00:00:00:00:02 || fail "the node has changed its address"
	quirks_on removed
	wait_until 10 port_has link_up false
	card_stop
}

is_known_as() {
	port_has mac "$1" && in_net a ip neighbor show $NODE_ADDRESS | grep -q "$1"
}

test_the_node_takes_the_address_that_the_host_gives() {
	card_create
	quirks_on host_owns_mac
	card_start 2
	verified_load
	quirks_on other_mac fault
	wait_until 10 is_known_as 02:00:00:00:01:02
	wait_until 10 logged a 'the node now has 02:00:00:00:01:02'
	verified_load
	quirks_off other_mac
	quirks_on silent_reset
	wait_until 10 is_known_as 02:00:00:00:00:02
	verified_load
	card_stop
	CARD+=(--set data.mac=02:00:00:00:07:07)
	expect_refusal 'takes no address but its own.*leave data.mac out'
}

# has_echoed SIZE: a PING of so many bytes has come back.
has_echoed() {
	in_net a python3 -c '
import socket, sys
link = socket.socket(type=socket.SOCK_DGRAM)
link.settimeout(1)
link.sendto(bytes([0x47, 1, 9]).ljust(int(sys.argv[2]), bytes(1)), (sys.argv[1], 7700))
link.recv(1)' $NODE_ADDRESS "$1" 2>"$WORK/output"
}

test_a_card_is_told_its_mtu_before_each_start() {
	card_create
	in_net a ip link set card mtu 9000
	in_net a ip link set wire mtu 9000
	quirks_on mtu_by_call
	node_start a "${CARD[@]}" --set data.workers=1 --set data.mtu=9000
	wait_until 10 has_echoed 8000
	quirks_on fault
	wait_until 10 logged a 'was reset, and is set up again'
	wait_until 10 has_echoed 8000
	card_stop
}

test_large_values_of_libgodwit_pass_a_card() {
	skip_when_sanitized
	card_create
	card_start 2
	in_net a env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" \
		python3 -B "$TOP/tests/integration/large_calls.py" $NODE_ADDRESS direct
	card_stop
}

test_a_card_that_comes_back_without_checksums_is_refused() {
	card_create
	quirks_on checksums
	card_start 1
	logged a fills_checksums=yes || fail "the card fills no checksums"
	quirks_on hangs_in_count
	wait_until 10 test -e "$MOCK_CARD/hanging"
	quirks_on removed
	wait_until 10 test -e "$MOCK_CARD/told_removal"
	quirks_off checksums removed hangs_in_count
	wait_until 10 logged a 'no longer fills in checksums: restart the node'
	port_has link_up false || fail "the card is in use"
	card_stop
}

# The mock card reports its number of readings as missed frames. A trial takes under 60 readings to give up the 17th queue.
test_queues_beyond_the_counted_sixteen_are_kept() {
	card_create
	quirks_on counts_16
	card_start 17
	wait_until 60 port_has rx_missed '([6-9][0-9]|[0-9]{3,})'
	! logged a 'fewer working queues' || fail "working queues were given up"
	card_stop
}

test_queues_that_send_nothing_are_given_up() {
	card_create
	quirks_on mute_queues
	card_start 2
	wait_until 20 logged a 'fewer working queues'
	verified_load
	card_stop
}

test_a_card_that_the_kernel_shares_has_its_mtu() {
	card_create
	in_net a ip link set card mtu 9000
	in_net a ip link set wire mtu 9000
	quirks_on kernel_mtu
	card_start 1
	port_has mtu 9000 || fail "the port has another MTU"
	ctl a --server $NODE_ADDRESS set large "$(printf '%08000d' 7)" >/dev/null
	expect_equal "value" "$(ctl a --server $NODE_ADDRESS get large)" "$(printf '%08000d' 7)"
	card_stop
}

# expect_refusal REGEX
expect_refusal() {
	expect_equal "exit code" "$(code_of in_net a timeout 60 "$GODWITD" "${NODE_DEFAULTS[@]}" "${CARD[@]}")" 1
	expect_match "message" "$(cat "$WORK/output")" "$1"
}

# iavf_execute_vf_cmd() waits for an interrupt, unless iavf_dev_init() has chosen to poll.
test_a_virtual_function_without_interrupts_is_explained() {
	card_create
	echo 0 >"$DEVICE/irq"
	card_start 1
	logged a 'may miss a reset.*no interrupts from uio_pci_generic' || fail "the node does not warn"
	card_stop
	quirks_on needs_interrupts
	expect_refusal 'No response for cmd 6; the card gets no interrupts from uio_pci_generic.*dpdk-kmods-dkms.*af_xdp'
	ln -sfn igb_uio "$DEVICE/driver"
	expect_refusal 'No response for cmd 6'
	! grep -q uio_pci_generic "$WORK/output" || fail "a card with interrupts gets that advice"
}

# With mprq_en, mprq_buf_to_pkt() of mlx5 attaches packets to a buffer that others share.
test_a_card_may_not_share_buffers_between_packets() {
	card_create
	node_start a "${CARD[@]}" --set data.port.args=mprq_en=0
	card_stop
	CARD+=(--set "data.port.args=txq_inline_max=128,mprq_en=1")
	expect_refusal 'with mprq_en.*remove it from data.port.args'
}

# gve_rx_queue_setup() uses at most GVE_RX_MAX_BUF_SIZE_GQI bytes of a buffer.
test_the_mtu_is_no_larger_than_the_buffers_of_a_card() {
	card_create
	in_net a ip link set card mtu 9000
	in_net a ip link set wire mtu 9000
	quirks_on small_buffers
	node_start a "${CARD[@]}" --set data.mtu=4070
	wait_until 10 has_echoed $((4070 - 28))
	card_stop
	CARD+=(--set data.mtu=8896)
	expect_refusal 'cannot carry an MTU of 8896: 4070 at most'
}

test_cards_of_clouds_that_cannot_work_are_explained() {
	card_create
	echo 0x1d0f >"$DEVICE/vendor"
	expect_refusal 'Amazon ENA.*control_path_poll_interval.*af_xdp'
	echo 0x15b3 >"$DEVICE/vendor"
	ln -sfn mlx5_core "$DEVICE/driver"
	mkdir -p "$DEVICE/net/eth1/master/device"
	ln -s hv_netvsc "$DEVICE/net/eth1/master/device/driver"
	expect_refusal 'virtual function of Azure.*af_xdp'
}

run_tests
