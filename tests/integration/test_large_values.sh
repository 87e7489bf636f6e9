#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Values that no datagram can carry, by every door, and while their partitions move.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/migration_lib.sh
. "$(dirname "$0")/migration_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

# http METHOD KEY [CURL-ARGUMENT...]: of node a; prints the status, the body is in $WORK/body.
http() {
	local method=$1 key=$2
	shift 2
	in_net a curl -s -m 20 -X "$method" -o "$WORK/body" -w '%{http_code}' "$@" "http://127.0.0.1:7780/v1/items/$key" ||
		fail "curl $method $key"
}

# storage_items NODE: items as its operator sees them.
storage_items() {
	ctl "$1" -o json status | python3 -c 'import json, sys; print(json.load(sys.stdin)["items"]["count"])'
}

test_every_door_takes_and_gives_them() {
	net_create a
	node_start a --set data.workers=2
	head -c 1048576 /dev/urandom >"$WORK/million"
	head -c 70001 /dev/urandom >"$WORK/some"
	ctl a set million <"$WORK/million" >/dev/null || fail "set KEY <file"
	ctl a set some - <"$WORK/some" >/dev/null || fail "set KEY - <file"
	ctl a get million --raw | cmp - "$WORK/million" || fail "other bytes came back"
	expect_equal "status of a GET" "$(http GET some)" 200
	cmp "$WORK/body" "$WORK/some" || fail "other bytes came by HTTP"
	expect_equal "status of a HEAD" "$(http HEAD some --head)" 200
	grep -q "^Content-Length: 70001" "$WORK/body" || fail "a HEAD tells another size"
	expect_equal "status of a PUT" "$(http PUT some --data-binary "@$WORK/million")" 200
	ctl a get some --raw | cmp - "$WORK/million" || fail "other bytes after a PUT"
	expect_equal "items" "$(storage_items a)" 2
	ctl a touch million 1h >/dev/null
	expect_match "time to live" "$(ctl a ttl million)" '35[0-9]+ms'
	ctl a get-and-touch million never --raw | cmp - "$WORK/million" || fail "other bytes after a touch"
	expect_equal "exit code of an append" "$(code_of ctl a append million x)" 5
	ctl a delete million >/dev/null
	expect_equal "exit code for what is gone" "$(code_of ctl a get million)" 1
	expect_equal "status for what is gone" "$(http GET million)" 404
	node_stop a
}

test_what_is_too_large_is_refused() {
	net_create a
	node_start a --set storage.value_size_max=100K
	head -c 102400 /dev/urandom >"$WORK/fits"
	{ cat "$WORK/fits" && printf x; } >"$WORK/large"
	head -c 3000000 /dev/zero >"$WORK/huge"
	expect_equal "exit code for what fits" "$(code_of ctl a set k - <"$WORK/fits")" 0
	expect_equal "exit code for a byte more" "$(code_of ctl a set k - <"$WORK/large")" 5
	expect_match "limit" "$(cat "$WORK/output")" "too large: at most 102400 bytes"
	expect_equal "status for what fits" "$(http PUT k --data-binary "@$WORK/fits")" 200
	for body in large huge; do
		expect_equal "status for a $body body" "$(http PUT k --data-binary "@$WORK/$body")" 413
		expect_match "message" "$(python3 -c 'import json, sys; print(json.load(open(sys.argv[1]))["error"]["message"])' "$WORK/body")" \
			'too large: at most [0-9]+ .*storage.value_size_max'
	done
	ctl a get k --raw | cmp - "$WORK/fits" || fail "a refused write changed the value"
	node_stop a
}

# door_node NUMBER [ARGUMENT...]: on loopback, with memcached's port.
door_node() {
	socket_node "$1" --set memcached.listen="127.0.0.$1:11211" --set data.workers=1 "${@:2}"
	wait_until 10 logged "a/$1" 'memcached: clients can connect'
}

# doors CASE ADDRESS...: of large_doors.py.
doors() {
	in_net a python3 -B "$TOP/tests/integration/large_doors.py" "$1" "$GODWITCTL" "${@:2}" >"$WORK/output" 2>&1 || fail "$1"
}

test_readers_and_snapshots_finish_beside_a_writer() {
	local options=(--set cluster.bootstrap=on --set data.mtu=1500 --set storage.snapshot="$WORK/snapshot")
	net_create a
	door_node 1 "${options[@]}"
	doors busy 127.0.0.1
	node_kill a/1
	door_node 1 "${options[@]}" --set storage.value_size_max=100K
	wait_until 10 logged a/1 'snapshot: restored' # until then HTTP answers 503
	doors kept 127.0.0.1
}

test_members_may_have_different_mtus() {
	net_create a
	door_node 1 --set cluster.bootstrap=on --set data.mtu=1500 "$@"
	door_node 2 --set cluster.join=127.0.0.1:7800 --set data.mtu=9000 "$@"
	wait_until 20 has_share n2
	doors sizes 127.0.0.1 127.0.0.2
}

test_a_backup_may_have_a_smaller_mtu_than_its_owner() {
	test_members_may_have_different_mtus --set cluster.copies=2
	expect_equal "frames that were too long" "$(counter a drop_frame_oversized)" 0
	wait_until 20 has_copies a 2
}

# rotate TIMES: all 4 partitions move to the next node, so many times.
rotate() {
	local i node partition
	for i in $(seq "$1"); do
		node=$(echo b c a | cut -d ' ' -f $(((i - 1) % 3 + 1)))
		for partition in 0 1 2 3; do
			move $partition "$node"
		done
		wait_until 40 owns a "$node" 4
	done
}

# Values of 24 bytes to 150 KB are written, removed and read while their partitions go round: every answer is checked.
test_they_stay_whole_while_partitions_move() {
	local client code=0 node
	build_target "${BUILD#"$TOP"/}/tests/integration/history_client"
	NODE_DEFAULTS+=(--set storage.partitions=4 --set migration.jobs=4)
	cluster_net_create a b c
	cluster_form a b c
	LD_LIBRARY_PATH=$BUILD ip netns exec "$(net_name hub)" timeout 100 "$BUILD/tests/integration/history_client" \
		"$(data_address a)" 60 100 8 key 150000 >"$WORK/history" 2>&1 &
	client=$!
	echo $client >>"$WORK/pids"
	rotate 3
	kill $client
	wait $client || code=$?
	sed -i "/^$client\$/d" "$WORK/pids"
	cp "$WORK/history" "$WORK/output"
	expect_equal "exit code of the client" $code 0
	expect_match "outcome" "$(tail -n 1 "$WORK/history")" '^[1-9][0-9]+ ok, 0 failed, 0 unknown, 0 wrong, 100 verified'
	for node in a b c; do
		wait_until 10 is_idle $node
		node_stop $node
	done
}

# Each node has two workers, and one packet of a hundred between the nodes is lost.
test_mixed_sizes_outlast_a_new_key_a_stop_and_a_crash() {
	local file=$WORK/secrets/cluster.key old new keys node
	PRODUCTION_DELAY_US=500 PRODUCTION_LOSS_PERCENT=1 production_form --set data.workers=2 --set storage.snapshot=none
	LOAD_RATE=150 LOAD_MIXED=1 checked_load_start 1000000
	old=$(cat "$file") new=$("$GODWITCTL" cluster key)
	for keys in "$old"$'\n'"$new" "$new"$'\n'"$old" "$new"; do
		echo "$keys" >"$file"
		for node in a b c; do
			ctl $node cluster reload-keys >/dev/null
			store_sizes $node
		done
	done
	node_stop c
	production_start c
	wait_until 60 has_share c
	wait_until 60 are_well a b c
	node_kill b
	wait_until 60 owns a b 0
	wait_until 60 has_copies a 2
	check_sizes c
	checked_load_end
}

run_tests
