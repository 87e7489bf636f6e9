#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What tshark says of the protocol's test vectors, and of a real conversation.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"
DISSECTOR=$TOP/scripts/monitoring/godwit.lua

# shark ARGUMENT...: tshark with the dissector, in two passes: questions know their answers.
shark() {
	tshark -2 -X lua_script:"$DISSECTOR" "$@" 2>"$WORK/output"
}

# said NAME: what the list of packets says of a datagram of make_capture.py.
said() {
	local number
	number=$(awk -v name="$1" '$2 == name { print $1 }' "$WORK/names")
	sed -n "${number}p" "$WORK/list"
}

# fields NAME FIELD...: their values in that datagram, separated by blanks.
fields() {
	local name=$1 field arguments=()
	shift
	for field; do arguments+=(-e "$field"); done
	shark -r "$WORK/capture" -Y "frame.number == $(awk -v name="$name" '$2 == name { print $1 }' "$WORK/names")" -T fields -E separator=' ' "${arguments[@]}"
}

capture_vectors() {
	"$TOP/tests/monitoring/make_capture.py" "$WORK/capture" >"$WORK/names"
	shark -r "$WORK/capture" -T fields -e _ws.col.Info >"$WORK/list"
}

test_each_vector_is_explained() {
	capture_vectors
	expect_equal "hello" "$(said hello)" "HELLO first"
	expect_equal "request" "$(said request)" "REQUEST SET city, INCREMENT visits"
	expect_equal "get_and_cas_reply" "$(said get_and_cas_reply)" "REPLY GET OK, CAS OK"
	expect_equal "refusals" "$(said refusals)" "REPLY SET NOT_OWNER, SET RETRY"
	expect_equal "need_hello" "$(said need_hello)" "REPLY NEED_HELLO"
	expect_equal "map_reply" "$(said map_reply)" "MAP_REPLY partitions 0 to 3"
	expect_equal "pong" "$(said pong)" "PONG"
	expect_equal "goodbye" "$(said goodbye)" "GOODBYE"
	expect_equal "forward" "$(said forward)" "FORWARD (REQUEST SET city, INCREMENT visits)"
	expect_equal "forward_reply" "$(said forward_reply)" "FORWARD_REPLY (REPLY SET OK, INCREMENT OK)"
	expect_equal "features_request" "$(said features_request)" "REQUEST SET city, COUNT city, ... (4)"
	expect_equal "copy" "$(said copy)" "COPY number 5"
	expect_equal "copied" "$(said copied)" "COPIED up to number 5"
	expect_equal "series" "$(said series)" "REQUEST GET a; REQUEST GET b"
	expect_equal "sealed_in_segment" "$(said sealed_in_segment)" "SEGMENT sealed FORWARD"
	expect_equal "frames" "$(wc -l <"$WORK/list")" "$(wc -l <"$WORK/names")"
	expect_equal "frames of another protocol" "$(shark -r "$WORK/capture" -Y '!godwit')" ""
	expect_equal "malformed" "$(shark -r "$WORK/capture" -Y godwit.malformed -T fields -e _ws.col.Info)" "$(said cut_off)"
}

test_fields_have_the_values_of_the_documentation() {
	capture_vectors
	expect_equal "knows_slots" "$(fields hello godwit.knows_slots)" 1
	expect_match "refusal" "$(said no_slots) $(fields no_slots godwit.features.slots)" '^HELLO_REPLY refused (1|True)$'
	expect_equal "hello_reply" "$(fields hello_reply godwit.stage godwit.workers godwit.partitions godwit.base_port godwit.node)" \
		"1 4 64 7700 10.77.0.2"
	expect_equal "request" "$(fields request godwit.key godwit.text godwit.ttl_ms godwit.initial)" "city,visits Delft 60000 100"
	expect_equal "reply" "$(fields reply godwit.number godwit.version)" "100 0x000001000000002a,0x0000010000000011"
	expect_equal "refusals" "$(fields refusals godwit.owner godwit.owner_port godwit.retry_us)" "10.77.0.3 7701 500"
	expect_equal "flags" "$(fields features_request godwit.ttl_s godwit.client_flags godwit.count_mode)" "3600 32 0x01"
	expect_equal "part" "$(fields put_part godwit.upload godwit.total godwit.offset godwit.part_size)" "9 3000 1024 1024"
	expect_equal "get_part" "$(fields get_part godwit.wanted godwit.client_flags)" "8164 "
	expect_equal "meta" "$(fields meta godwit.text godwit.client_flags)" "Delft 32"
	expect_equal "date" "$(fields date godwit.text godwit.expires_at_ms)" "Delft 4102444800000"
	expect_equal "binary key" "$(fields binary_key godwit.key)" '\x00\xffk'
	expect_equal "copy" "$(fields copy godwit.partition godwit.key godwit.text)" "52 city,visits Delft"
	expect_equal "copied" "$(fields copied godwit.refusal)" 1
}

test_questions_and_answers_know_each_other() {
	capture_vectors
	expect_equal "request" "$(fields request godwit.response_in)" "$(fields reply frame.number)"
	expect_equal "reply" "$(fields reply godwit.response_to godwit.time)" "$(fields request frame.number) 0.000250000"
	expect_equal "forward" "$(fields forward godwit.response_in)" "$(fields forward_reply frame.number)"
	expect_equal "copy" "$(fields binary_key_again godwit.copy_of)" "$(fields binary_key frame.number)"
}

test_a_real_conversation() {
	net_create a
	node_start a
	in_net a tshark -q -i godwit0 -w "$WORK/live" >/dev/null 2>&1 &
	echo $! >>"$WORK/pids"
	wait_until 20 test -s "$WORK/live"
	ctl a set greeting hello >/dev/null
	ctl a get greeting >/dev/null
	wait_until 20 has_seen "REQUEST GET greeting"
	expect_equal "answers" "$(shark -r "$WORK/live" -Y 'godwit.kind == 3 && !godwit.response_in')" ""
	expect_equal "value" "$(shark -r "$WORK/live" -Y 'godwit.kind == 4 && godwit.text' -T fields -e godwit.text)" hello
}

# Clients get a map from n1, and the load lets n1 forward to n2.
test_a_conversation_over_ipv6() {
	local node=(--set data.address=::1 --set cluster.insecure_bus=on)
	net_create a
	node_start a/1 "${node[@]}" --set node.name=n1 --set cluster.listen='[::1]:7800'
	ctl a cluster create >/dev/null
	node_start a/2 "${node[@]}" --set node.name=n2 --set cluster.listen='[::1]:7810' --set cluster.join='[::1]:7800' \
		--set data.udp_port=7710 --set admin.listen=off
	in_net a tshark -q -i lo -f 'udp portrange 7700-7763' -w "$WORK/live" >/dev/null 2>&1 &
	echo $! >>"$WORK/pids"
	is_forwarded() {
		in_net a "$BUILD/godwit-bench" --server ::1 --load 20 --duration 0 --outstanding 1 >/dev/null 2>&1 &&
			ctl a --server ::1 info >/dev/null && has_seen "FORWARD_REPLY (REPLY SET OK" && has_seen MAP_REPLY
	}
	wait_until 20 is_forwarded
	expect_equal "clients" "$(shark -r "$WORK/live" -Y 'godwit.kind == 6' -T fields -e godwit.client_ipv6 | sort -u)" ::1
	expect_match "owners" "$(shark -r "$WORK/live" -Y 'godwit.kind == 8' -T fields -e godwit.owner_ipv6)" ::1
	expect_equal "malformed" "$(shark -r "$WORK/live" -Y 'godwit.malformed || _ws.lua.error')" ""
}

# n1 forwards SETs with an expiry date, and parts of large values. On the loopback, a series of segments is captured as one frame.
test_a_cluster_with_copies_dates_and_large_values() {
	local node=(--set data.port.kind=socket --set data.address=127.0.0.1 --set cluster.insecure_bus=on --set cluster.copies=2) key round=0
	net_create a
	in_net a ip link set lo mtu 1500
	in_net a tshark -q -i lo -f 'udp portrange 7700-7763' -w "$WORK/live" >/dev/null 2>&1 &
	echo $! >>"$WORK/pids"
	node_start a/1 "${node[@]}" --set node.name=n1 --set cluster.listen=127.0.0.1:7800 --set resp.listen=6379
	ctl a cluster create >/dev/null
	node_start a/2 "${node[@]}" --set node.name=n2 --set cluster.listen=127.0.0.1:7810 --set cluster.join=127.0.0.1:7800 \
		--set data.udp_port=7710 --set admin.listen=off
	is_forwarded() {
		round=$((round + 1)) # A replica gets no value that it has already.
		for key in "$round"{1..8}; do
			printf '%s\n' "SET large$key $(printf %020000d 0)" "GET large$key" "HSET hash$key name value" "INCR count$key" \
				"SET date$key value PXAT 4102444800000"
		done | in_net a redis-cli >/dev/null && has_seen "FORWARD (REQUEST SET date" && has_seen "bytes 0-1459 of [0-9]*; bytes 1460-2919" &&
			[ -n "$(shark -r "$WORK/live" -Y 'godwit.record == 12 && godwit.kind != 5 && godwit.text == "value"')" ]
	}
	wait_until 30 is_forwarded
	expect_equal "malformed" "$(shark -r "$WORK/live" -Y 'godwit.malformed || _ws.lua.error')" ""
	expect_match "dates" "$(shark -r "$WORK/live" -Y 'godwit.kind == 5' -T fields -e godwit.expires_at_ms)" '410244[0-9]{7}'
}

# has_seen TEXT
has_seen() {
	shark -r "$WORK/live" | grep -q "$1"
}

run_tests
