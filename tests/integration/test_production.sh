#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The cluster that production_form starts has the properties that other tests rely on.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/capture_lib.sh
. "$(dirname "$0")/capture_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

# as_web NODE COMMAND...
as_web() {
	in_net hub redis-cli -h "$(data_address "$1")" -p 6380 --tls --cacert "$WORK/secrets/ca.pem" --no-auth-warning \
		--user web --pass "$(cat "$WORK/secrets/web.secret")" "${@:2}" 2>&1
}

# expect_usual_network NODE: the kernel shows twice the size that a buffer was given.
expect_usual_network() {
	in_net "$1" ping -c 1 -M "do" -s 1472 10.77.0.254 >"$WORK/output" || fail "a packet of 1,500 bytes does not pass"
	! in_net "$1" ping -c 1 -M "do" -s 1473 10.77.0.254 >"$WORK/output" 2>&1 || fail "a packet of 1,501 bytes passes"
	expect_match "port of $1" "$(ctl "$1" -o json status | xargs)" 'kind: socket, .* mtu: 1500,'
	expect_match "buffers of $1" "$(in_net "$1" ss -Huam 'sport = 7700')" 'rb425984,t[0-9]+,tb425984,'
}

expect_logins() {
	local size
	for size in "${VALUE_SIZES[@]}"; do
		as_web b get "session:$size" | head -c -1 | cmp - "$WORK/value-$size" || fail "web does not get the value of $size bytes"
	done
	expect_match "a write of web to another key" "$(as_web b set other 1)" NOPERM
	expect_equal "exit code of a client in clear" "$(code_of item a --clear-data get session:100)" 5
	expect_match "HTTPS without a user" "$(in_net a curl -s --cacert "$GODWIT_CA_FILE" https://127.0.0.1:7781/v1/status)" '"code": 401'
}

test_the_cluster_is_that_of_the_manual() {
	local node
	PRODUCTION_SUBJECT='' production_form
	has_copies a 2 || fail "some partitions lack their second copy"
	for node in a b c; do
		expect_usual_network $node
		expect_equal "TCP ports of $node" "$(in_net $node ss -Hltn | awk '{ sub(/.*:/, "", $4); print $4 }' | sort -u | xargs)" "6380 7380 7781 7800"
		logged $node 'limit_mib=1536 ' || fail "$node has no limit of its memory"
	done
	capture_start a b c
	store_sizes a
	item a set "$LOAD_NAME" "$(printf 'a%.0s' {1..100})" >/dev/null
	check_sizes c
	capture_end
	expect_captured copy client_sealed
	expect_nothing_readable
	expect_equal "readable frames of clients" "$(captured client_readable)" 0
	expect_logins
	ctl a snapshot save >"$WORK/output"
	for node in a b c; do
		"$GODWITCTL" snapshot export "$WORK/$node/snapshot" 2>"$WORK/output"
	done >"$WORK/saved"
	expect_equal "saved values" "$(grep -o '"session:[0-9]*"' "$WORK/saved" | sort -u | wc -l)" ${#VALUE_SIZES[@]}
}

# Each host dies in turn, so one of them is the leader. Each of the threads has a handle, and a call waiting at that moment.
test_the_client_that_init_prints_outlasts_a_dead_host() {
	local node client
	skip_when_sanitized
	PRODUCTION_SUBJECT='' production_form
	"$GODWITCTL" init "$WORK/again" --store 10.77.0.{1,2,3} | sed -n '/^    import godwit$/,/^$/s/^    //p' >"$WORK/printed.py"
	(cd "$WORK/secrets" && exec ip netns exec "$(net_name hub)" env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" \
		python3 -B "$TOP/tests/integration/printed_client.py" "$WORK/printed.py" "$WORK/end") >"$WORK/client.log" 2>&1 &
	client=$!
	echo $client >>"$WORK/pids"
	for node in a b c; do
		wait_until 30 has_counted $node op_increment $(($(counter $node op_increment) + 100))
		fault $node data-both on
		node_kill $node
		wait_until 30 owns "$(tr abc bca <<<$node)" $node 0
		wait_until 30 sees_all_served "$(tr abc bca <<<$node)"
		fault $node data-both off
		production_start $node
		wait_until 60 has_share $node
		wait_until 60 are_well a b c
	done
	touch "$WORK/end"
	wait $client || fail "$(cat "$WORK/client.log")"
	sed -i "/^$client\$/d" "$WORK/pids"
	cat "$WORK/client.log"
}

test_a_node_that_differs_from_init_is_not_started() {
	local change
	production_prepare
	for change in cluster.seal=off storage.snapshot=none resp.listen=6379 cluster.handover_ms=0; do
		! (PRODUCTION_SUBJECT=cluster.copies production_launch a --set cluster.copies=3 --set $change) 2>"$WORK/output" || fail "$change is accepted"
		expect_match "the refusal" "$(head -n 1 "$WORK/output")" "godwitctl init: ${change%=*} is [^,]*$"
	done
}

# tcp_load ARGUMENT...
tcp_load() {
	in_net hub "$BUILD/tests/bench/tcp_load" --ca-file "$GODWIT_CA_FILE" --secret-file "$WORK/secrets/app.secret" --admin "$LOGIN_ADMIN" --keys 100 "$@"
}

# expect_no_figure REGEX ARGUMENT...
expect_no_figure() {
	expect_match "the result of ${*:2}" "$(code_of tcp_load "${@:2}" 1) $(cat "$WORK/output")" "^1 [^{]*$1[^{]*$"
}

test_the_load_tool_counts_only_right_answers() {
	local way load
	build_target "${BUILD#"$TOP"/}/tests/bench/tcp_load"
	production_form --set 'memcached.tls_listen=*:11212'
	for way in resp:6380 text:11212 binary:11212 library:7700; do
		load=(--protocol "${way%:*}" --server "10.77.0.1:${way#*:}" --prefix "$way")
		expect_no_figure unexpectedly "${load[@]}"
		expect_match "$way" "$(tcp_load "${load[@]}" --size 20000 --writes 30 --misses 30 --batch 3 --depth 2 fill 0.1)" '"requests": 100,.*"requests": [1-9]'
		expect_no_figure 'wrong value' "${load[@]}"
		expect_no_figure unexpectedly "${load[@]}" --writes 100 --user web --secret-file "$WORK/secrets/web.secret"
	done
	tcp_load --server 10.77.0.1:7380 --server 10.77.0.2:7380 --cluster 1 --batch 5 --misses 30 fill 0.1 >"$WORK/output"
	expect_no_figure MOVED --server 10.77.0.1:7380 --misses 100
}

test_values_outlive_a_stop_a_kill_a_pause_and_a_cut() {
	local way
	production_form
	for way in node_stop node_kill pause data-both; do
		store_sizes a
		if [[ $way == node_* ]]; then $way c; else fault c $way on; fi
		wait_until 30 owns a c 0
		wait_until 30 sees_all_served a
		check_sizes a
		if [[ $way == node_* ]]; then production_start c; else fault c $way off; fi
		wait_until 60 has_share c
		wait_until 60 are_well a b c
		check_sizes c
	done
}

test_plain_ports_need_no_login_and_the_memory_is_limited() {
	PRODUCTION_PLAIN=1 production_form
	store_sizes a
	check_sizes b
	expect_equal "Redis' port" "$(in_net hub redis-cli -h 10.77.0.2 strlen session:1000000)" 1000000
	expect_match "memcached's port" "$(printf 'mg session:100 s\r\n' | in_net hub nc -N 10.77.0.3 11211)" '^HD s100'
	has_counted a datagrams_opened 1 || fail "the nodes do not seal"
	in_net hub redis-benchmark -h 10.77.0.1 -t set -d 100000 -r 1000000000 -n 6000 -c 2 -q >"$WORK/output" 2>&1 || true
	expect_match "writing 600 MB" "$(cat "$WORK/output")" OOM
}

# shortest_trip_us FROM TO: sends numbered datagrams from one network to another, and sets TRIP_US.
shortest_trip_us() {
	local program=(python3 "$TOP/tests/integration/numbered_datagrams.py") receiver
	: >"$WORK/from-$1.log"
	in_net "$2" "${program[@]}" receive "$(data_address "$2")" >"$WORK/from-$1.log" 2>&1 &
	receiver=$!
	wait_until 10 grep -qs ready "$WORK/from-$1.log"
	in_net "$1" "${program[@]}" send "$(data_address "$2")"
	wait $receiver
	TRIP_US=$(tail -n 1 "$WORK/from-$1.log")
	echo "# from $1 to $2: $TRIP_US us"
}

test_the_delay_is_between_nodes_and_keeps_all_packets_in_order() {
	local way
	PRODUCTION_DELAY_US=2000 production_form
	checked_load_start 30000
	for way in a:b b:c c:a; do
		shortest_trip_us "${way%:*}" "${way#*:}"
		expect_match "microseconds for $way" "$TRIP_US" '^[23][0-9]{3}$'
	done
	shortest_trip_us hub a
	expect_at_most "microseconds from a client" "$TRIP_US" 1999
	store_sizes a
	check_sizes b
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed, 0 unknown'
	expect_equal "packets that the line has dropped" "$(in_net hub cat /sys/class/net/delay/statistics/{r,t}x_dropped | xargs)" "0 0"
	echo "# the line has carried $(in_net hub cat /sys/class/net/delay/statistics/rx_packets) packets"
}

# Only the strict check at a fails, with these words once c has the certificate of that folder.
expect_refused_certificate() {
	cp "$1"/node.{pem,key} "$WORK/c"
	wait_until 20 eval "! ctl a cluster check --strict >'$WORK/check.log' && logged check '$2'"
	ctl a cluster check >"$WORK/check.log" || fail "the plain check fails"
	! logged check 'all is well' || fail "the plain check says that all is well"
}

test_the_check_names_certificates_that_clients_refuse() {
	production_prepare
	cp "$WORK"/secrets/node.{pem,key} "$WORK/c"
	sed -i "s,$WORK/secrets/node,$WORK/c/node," "$WORK/c/godwitd.yaml"
	production_start a b c
	await_check 60 a
	cp -a "$WORK/secrets" "$WORK/short"
	"$GODWITCTL" secure init "$WORK/short" 10.77.0.{1,2} 127.0.0.1 >"$WORK/output"
	expect_refused_certificate "$WORK/short" 'c sends cluster clients to 10.77.0.3'
	"$GODWITCTL" secure init "$WORK/other" 10.77.0.3 127.0.0.1 >"$WORK/output"
	expect_refused_certificate "$WORK/other" 'c: its certificate comes from another CA'
	cat "$WORK"/{secrets,other}/ca.pem >"$WORK/both.pem"
	GODWIT_CA_FILE=$WORK/both.pem wait_until 10 eval "ctl a cluster check | grep -x 'all is well'"
}

test_the_page_makes_the_changes_of_the_tests() {
	expect_equal "the page's sed" "$(grep -oP "admin. sed -i '\K[^']*" "$TOP/docs/production.md")" "$PRODUCTION_CHANGES"
}

run_tests
