#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A fault that passes decides nothing for good: the node asks again, without a restart by the operator.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"

# Each host has the network 10.0.0.0/24, which the names stand for, and another one with its default route.
# Names resolve only by the file $WORK/NODE.hosts. The arguments are added to the nodes' options.
start_named_hosts() {
	local node number=0
	"$GODWITCTL" init "$WORK/new" --cache --memory 64M {a,b,c}.example >"$WORK/output"
	sed -i "s,/etc/godwit,$WORK/new," "$WORK/new/godwitd.yaml"
	echo 'hosts: files' >"$WORK/nsswitch.conf"
	# shellcheck disable=SC2016 # the wrapper expands it
	printf '#!/bin/sh\nmount --bind "$HOSTS" /etc/hosts && mount --bind %s /etc/nsswitch.conf && exec %s "$@"\n' \
		"$WORK/nsswitch.conf" "$GODWITD" >"$WORK/named"
	chmod +x "$WORK/named"
	net_create hub
	ip -n "$(net_name hub)" link add switch up type bridge
	for node in a b c; do
		number=$((number + 1))
		net_create $node
		link_create $node eth0 hub ${node}0
		ip -n "$(net_name hub)" link set ${node}0 master switch
		in_net $node sh -c "ip address add 10.0.0.$number/24 dev eth0; ip link add eth1 up type veth peer other
			ip link set other up; ip address add 10.9.0.$number/24 dev eth1; ip route add default dev eth1"
		touch "$WORK/$node.hosts"
		HOSTS=$WORK/$node.hosts GODWITD=$WORK/named node_start $node --config "$WORK/new/godwitd.yaml" --set node.name=$node "$@"
	done
}

# resolve NODE NUMBER...: the names of these hosts resolve at that node from now on.
resolve() {
	local number names=(- a b c)
	for number in "${@:2}"; do
		echo "10.0.0.$number ${names[number]}.example" >>"$WORK/$1.hosts"
	done
}

# announces NODE HOSTS: whether that node sends cluster clients to these hosts.
announces() {
	[ "$(in_net "$1" redis-cli --tls --cacert "$WORK/new/ca.pem" -p 7380 --user app --pass "$(cat "$WORK/new/app.secret")" \
		cluster slots 2>/dev/null | grep -B1 -x 7380 | grep '\.' | sort -u | paste -sd ' ')" = "$2" ]
}

test_members_announce_names_that_resolve_later() {
	local node
	start_named_hosts --set data.address=eth0
	resolve a 2 3
	resolve b 1 2 3
	resolve c 1 2 3
	wait_until 60 announces b '10.0.0.1 b.example c.example'
	wait_until 60 logged a 'node: settled'
	resolve a 1
	for node in a b c; do
		wait_until 10 announces $node 'a.example b.example c.example'
	done
}

# b and c learn their addresses before any member knows them, and a as a member that the others cannot reach.
test_a_node_that_has_guessed_its_address_starts_anew() {
	local node
	start_named_hosts
	resolve b 1 2 3
	resolve c 1 2 3
	wait_until 60 logged a 'cluster: member'
	wait_until 60 logged b 'node=a .*to=suspect'
	resolve a 1 2 3
	for node in a b c; do
		wait_until 60 announces $node 'a.example b.example c.example'
		expect_match "the last start of $node" "$(grep ' node: ready ' "$(node_log $node)" | tail -n 1)" 'address=10\.0\.0\.'
	done
}

thread_count() {
	find "/proc/$(node_pid a)/task" -mindepth 1 -maxdepth 1 | wc -l
}

has_threads() {
	[ "$(thread_count)" -ge "$1" ]
}

# Each reading that hangs leaves a thread behind. The first five follow each other closely.
test_secrets_are_read_again_after_their_disk_has_hung() {
	local count
	build_target "${BUILD#"$TOP"/}/tests/shapes/hanging_disk.so"
	net_create a
	echo 'all write none *' >"$WORK/users"
	HANGS=$WORK/hangs LD_PRELOAD="${LD_PRELOAD:-} $BUILD/tests/shapes/hanging_disk.so" node_start a --set "users.file=$WORK/users"
	count=$(thread_count)
	touch "$WORK/hangs"
	node_signal a HUP
	wait_until 20 has_threads $((count + 6))
	rm "$WORK/hangs"
	wait_until 20 logged a 'uses a file that has changed kind=users'
}

# A node binds its ports at the start, but listens only as a member.
test_a_port_that_was_taken_meanwhile_opens_when_it_is_free() {
	local other
	net_create a
	node_start a --set cluster.insecure_bus=on --set cluster.listen=127.0.0.1:7800 --set resp.listen=6379
	ip netns exec "$(net_name a)" python3 -c 'import socket, time
server = socket.create_server(("127.0.0.1", 6379))
print(flush=True)
time.sleep(300)' >"$WORK/listens" &
	other=$!
	echo $other >>"$WORK/pids"
	wait_until 10 test -s "$WORK/listens"
	ctl a cluster create >"$WORK/output"
	wait_until 10 logged a 'cannot listen'
	kill $other
	wait_until 10 logged a 'clients can connect'
	expect_equal "reply" "$(in_net a redis-cli ping)" PONG
}

run_tests
