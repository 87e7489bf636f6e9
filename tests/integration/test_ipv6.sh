#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes and clients in networks that have no IPv4 address, not even 127.0.0.1, and in one that has both families.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/segments_lib.sh
. "$(dirname "$0")/segments_lib.sh"

# The addresses are too long for the fields of struct godwit_info.
NET=fd00:1111:2222:3333
HUB=$NET:4444::fe

data_address() {
	echo "$NET:4444::$(cat "$WORK/$1.number")"
}

six_net_create() {
	net_create "$1"
	ip -n "$(net_name "$1")" address flush dev lo to 127.0.0.0/8
	in_net "$1" sysctl -qw net.ipv6.conf.default.accept_dad=0
}

# six_network MTU NODE...: the hub, whose bridge connects the nodes. The name "godwit" has the addresses of all nodes.
six_network() {
	local node number=0
	six_net_create hub
	in_net hub ip link add data address 02:00:00:00:00:01 mtu "$1" up type bridge mcast_snooping 0
	in_net hub ip address add "$HUB/64" dev data
	for node in "${@:2}"; do
		number=$((number + 1))
		echo $number >"$WORK/$node.number"
		six_net_create "$node"
		cluster_link "$node" data
		in_net "$node" ip link set data mtu "$1"
		in_net "$node" ip address add "$(data_address "$node")/64" dev data
		in_net "$node" ip route add default via "$HUB"
		echo "$(data_address "$node") godwit" >>"$WORK/hosts"
	done
	"$GODWITCTL" cluster key >"$WORK/key"
	echo 'multi on' >"$WORK/host.conf"
	printf '#!/bin/sh\nmount --bind %s/hosts /etc/hosts && mount --bind %s/host.conf /etc/host.conf && exec "$@"\n' "$WORK" "$WORK" >"$WORK/named"
	printf '#!/bin/sh\nexec %s/named %s "$@"\n' "$WORK" "$GODWITD" >"$WORK/godwitd"
	chmod +x "$WORK/named" "$WORK/godwitd"
}

# six_launch NODE [ARGUMENT...]: with options that would also suit IPv4.
six_launch() {
	GODWITD=$WORK/godwitd node_launch "$1" --set node.name="$1" --set data.address=auto --set data.workers=2 --set storage.partitions=64 \
		--set cluster.listen='*:7800' --set cluster.key_file="$WORK/key" --set cluster.join=godwit:7800 --set cluster.expect=3 \
		"${COPIES[@]}" "${@:2}"
}

# six_form [ARGUMENT...]: a, b and c.
six_form() {
	local node
	for node in a b c; do
		six_launch $node "$@"
	done
	wait_until 60 are_well a b c
	wait_until 60 has_copies a 2
}

# bench ARGUMENT...: from the hub, until every answer is verified.
bench() {
	in_net hub "$WORK/named" "$BUILD/godwit-bench" --verify --quiet --warmup 0 --outstanding 16 --timeout 20s --repeat-after 20ms "$@"
}

# say NODE HOST PORT TEXT: prints the first line of the answer, or nothing if the connection is closed.
say() {
	# shellcheck disable=SC2016 # the inner shell expands them
	in_net "$1" timeout 60 bash -c 'exec 3<>"/dev/tcp/$0/$1" && printf "%s\r\n" "$2" >&3 && head -n 1 <&3' "${@:2}" 2>/dev/null | tr -d '\r'
}

make_secrets() {
	FILES=$WORK/secrets
	"$GODWITCTL" secure init "$FILES" "$@" >"$WORK/output"
	TLS=(--set tls.certificate_file="$FILES/node.pem" --set tls.key_file="$FILES/node.key" --set admin.tls_listen='*:7781')
}

test_defaults_work_where_only_loopback_of_ipv6_exists() {
	six_net_create a
	node_start a --set data.port.kind=socket --set memcached.listen=11211 --set resp.listen=::1
	wait_until 10 logged a 'resp: clients can connect.*\[::1\]:6379'
	ctl a set city Delft >/dev/null
	expect_equal "by --server" "$(ctl a --server '[::1]:7700' get city)" Delft
	expect_match "status" "$(ctl a --admin 'http://[::1]:7780' -o json status)" '"address": "::1"'
	expect_equal "memcached" "$(say a ::1 11211 'get city')" "VALUE city 0 5"
	expect_equal "RESP" "$(say a ::1 6379 'STRLEN city')" :5
	expect_equal "a zone" "$(code_of ctl a --server 'fe80::1%lo' get city)" 2
	expect_match "message" "$(cat "$WORK/output")" 'link-local'
	node_stop a
	expect_equal "a card" "$(code_of in_net a "$GODWITD" --set data.address=fd00::2/64 --set data.port.kind=pci --set data.port.device=0000:03:00.0)" 2
	expect_match "message" "$(cat "$WORK/output")" 'data.port.kind=socket: cards, .* have no IPv6'
}

# One load follows the map, and the other is forwarded by a. The nodes have a key, so they seal.
test_two_copies_through_a_move_and_a_kill() {
	# A write that the killed node had got stays unanswered.
	local steady=(--load 2000 --mix "get=2,set=1" --rate 1000 --late-share 100 --timeout 5s --loss-limit 20 --duration $((15 * TIME_FACTOR)))
	local load loads=() before
	prefer_this_case
	six_network 1500 a b c
	six_form
	bench --server godwit --follow-map "${steady[@]}" >"$WORK/follows.log" 2>&1 &
	loads+=($!)
	bench --server "$(data_address a)" --key-size 20 "${steady[@]}" >"$WORK/stays.log" 2>&1 &
	loads+=($!)
	wait_until 20 has_counted a forward_replies 2000
	ctl a migrate "$(ctl a partitions | awk '$2 == "b" { print $1; exit }')" c >/dev/null
	node_kill c
	for load in "${loads[@]}"; do
		wait "$load" || fail "godwit-bench"
	done
	wait_until 60 sees_states a "a=alive b=alive c=dead "
	wait_until 60 sees_all_served a
	expect_equal "items" "$(ctl a --server "$(data_address a)" count)" 4000
	before=$(counter a forwards_sent)
	bench --server "$(data_address a)" --key-size 24 --load 200 --ops 1 --duration 0 >"$WORK/after.log" 2>&1 || fail "godwit-bench after the kill"
	has_counted a forwards_sent $((before + 1)) || fail "nothing was forwarded after the kill"
	has_counted a datagrams_sealed 3000 || fail "the nodes did not seal"
	expect_match "nodes" "$(ctl a nodes --wide)" "\[$(data_address b)\]:7700"
	expect_match "the client's map" "$(item a info)" "\[$(data_address b)\]:7700"
}

test_large_values_and_sealed_clients_at_mtu_1280() {
	local node
	six_network 1280 a b c
	make_secrets godwit ::1 "$(data_address a)"
	export GODWIT_TOKEN_FILE=$FILES/admin.secret
	six_form "${TLS[@]}" --set users.file="$FILES/users" --set data.clear=allow
	expect_match "sizes" "$(item a info)" 'datagrams of 1168 bytes'
	for node in a b c hub; do
		in_net $node nstat -asz Ip6FragCreates >"$WORK/$node.fragments"
	done
	bench --server "$(data_address a)" --load 300 --value-size 1100 --mix get=1,set=1 --duration 500ms >"$WORK/output" 2>&1 || fail "forwarded"
	bench --server "$(data_address a)" --admin godwit:7781 --ca-file "$FILES/ca.pem" --load 300 --value-size 1100 --mix get=1,set=1 \
		--duration 500ms >"$WORK/output" 2>&1 || fail "sealed and forwarded"
	head -c 300000 /dev/urandom >"$WORK/large"
	item a --admin "[$(data_address a)]:7781" --ca-file "$FILES/ca.pem" set large - <"$WORK/large" >/dev/null
	item b --admin "https://[$(data_address a)]:7781" --ca-file "$FILES/ca.pem" get large --raw | cmp - "$WORK/large"
	for node in a b c; do
		in_net $node curl -gsS -H "Authorization: Bearer $(cat "$GODWIT_TOKEN_FILE")" 'http://[::1]:7780/v1/items/large' | cmp - "$WORK/large"
	done
	for node in a b c hub; do
		expect_equal "fragments at $node" "$(in_net $node nstat -asz Ip6FragCreates)" "$(cat "$WORK/$node.fragments")"
	done
}

test_long_datagrams_at_mtu_1280() {
	six_network 1280 a b c
	six_form
	expect_values_without_parts
}

test_python_in_clear_and_sealed() {
	skip_when_sanitized
	six_network 1500 a
	make_secrets "$(data_address a)"
	"$GODWITCTL" user add "$FILES/users" shop write shop: >"$FILES/shop.secret"
	node_start a --set data.address=data "${TLS[@]}" --set users.file="$FILES/users" --set data.clear=allow
	in_net hub env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" "$WORK/named" python3 -B -c '
import asyncio, godwit, sys
node, hub, files = sys.argv[1:]
with godwit.Client("godwit", timeout=20) as client:
    client.set("shop:1", b"x" * 50000)
login = godwit.Login(admin=f"[{node}]:7781", ca_file=files + "/ca.pem", secret=open(files + "/shop.secret").read().strip())
with godwit.Client(f"[{node}]:7700", timeout=20, login=login) as client:
    assert client.get("shop:1") == b"x" * 50000
    try:
        client.get("bank:1")
    except godwit.DeniedError:
        print("denied")
async def main():
    async with godwit.AsyncClient(node, timeout=20, local_address=f"[{hub}]:5000") as client:
        assert await client.get("shop:1") == b"x" * 50000
        assert await client.ping() > 0
asyncio.run(main())' "$(data_address a)" $HUB "$FILES" >"$WORK/output" 2>&1 || fail "python"
	expect_equal "output" "$(cat "$WORK/output")" denied
	wait_until 10 logged a "refused operations .* client=\[$HUB\]:"
}

test_every_tcp_port_and_the_allow_lists() {
	local node
	six_network 1500 a b
	node=$(data_address a)
	make_secrets "$node"
	node_start a --set data.address="$node" "${TLS[@]}" --set admin.listen='[::]:7780' --set admin.token_file="$FILES/admin.secret" \
		--set memcached.listen=:: --set memcached.tls_listen="[$node]:11212" --set resp.listen='*' --set resp.tls_listen='*:6380' \
		--set tcp.allow=$HUB,10.0.0.0/8 --set data.allow=$NET:4444::f0/124,fe00::/8
	wait_until 10 logged a 'resp: clients can connect.*tls=yes'
	export GODWIT_TOKEN_FILE=$FILES/admin.secret
	item a set city Delft >/dev/null
	expect_match "HTTP" "$(ctl hub --admin "[$node]:7780" status)" "$node"
	expect_match "HTTPS" "$(ctl hub --admin "[$node]:7781" --ca-file "$FILES/ca.pem" status)" "$node"
	expect_equal "memcached" "$(say hub "$node" 11211 'get city')" "VALUE city 0 5"
	expect_equal "RESP" "$(say hub "$node" 6379 'STRLEN city')" :5
	expect_equal "RESP with TLS" "$(in_net hub timeout 60 redis-cli --tls --cacert "$FILES/ca.pem" -h "$node" -p 6380 get city)" Delft
	printf 'stats conns\r\nconfig get cluster\r\nquit\r\n' |
		in_net hub timeout 60 openssl s_client -quiet -CAfile "$FILES/ca.pem" -connect "[$node]:11212" >"$WORK/output" 2>&1 || true
	expect_match "memcached with TLS" "$(cat "$WORK/output")" "addr tcp6:\[$HUB\]:.*$node\|$node\|11212"

	expect_equal "a stranger at memcached's port" "$(say b "$node" 11211 'get city')" ""
	wait_until 10 logged a "client=\[$(data_address b)\]:"
	expect_equal "a stranger at the data port" "$(code_of ctl b --timeout 300ms --server "$node" get city)" 3
	wait_until 10 has_counted a drop_hello_not_allowed 1
	expect_equal "the host itself" "$(ctl a --server "$node" get city)" Delft
	in_net b python3 -c 'import socket, sys
sender = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
sender.setsockopt(socket.IPPROTO_IP, 15, 1)  # IP_FREEBIND
sender.bind(("fe80::77", 0, 0, socket.if_nametoindex("data")))
sender.sendto(b"\x47\x01\x09" + bytes(21), (sys.argv[1], 7700))' "$node"
	wait_until 10 has_counted a drop_ipv6_bad_source 1
}

test_a_cluster_comes_back_from_its_snapshots() {
	local node
	six_network 1500 a b c
	launch_all() {
		for node in a b c; do
			six_launch $node --set storage.snapshot="$WORK/$node.snapshot" --set cluster.handover_ms=0
		done
		wait_until 60 are_well a b c
	}
	launch_all
	fill a 30
	for node in a b c; do
		node_signal $node TERM
	done
	for node in a b c; do
		node_end $node
	done
	launch_all
	check_items b 30
}

test_both_families_and_a_node_of_the_other_one() {
	local node
	six_network 1500 a b c d
	in_net hub ip address add 10.77.0.254/24 dev data
	for node in a b c; do
		in_net $node ip address add "10.77.0.$(cat "$WORK/$node.number")/24" dev data
		echo "10.77.0.$(cat "$WORK/$node.number") godwit" >>"$WORK/hosts"
	done
	six_form --set cluster.listen='[::]:7800' --set memcached.listen=:: --set resp.listen=0.0.0.0,:: --set tcp.allow=10.77.0.254,$HUB
	wait_until 10 logged b 'resp: clients can connect'
	in_net hub "$WORK/named" "$GODWITCTL" --server godwit set city Delft >/dev/null
	expect_match "nodes" "$(ctl a nodes --wide)" 10.77.0.2:7700
	for node in 10.77.0.2 "$(data_address b)"; do
		expect_equal "memcached at $node" "$(say hub "$node" 11211 'get city')" "VALUE city 0 5"
		expect_equal "RESP at $node" "$(say hub "$node" 6379 'STRLEN city')" :5
	done
	expect_equal "a stranger" "$(say a 10.77.0.2 11211 'get city')" ""
	wait_until 10 logged b 'client=10.77.0.1:'

	six_launch d
	node_end d
	[ "$NODE_CODE" != 0 ] || fail "the node of IPv6 ended well"
	logged d 'data.address of [abc] is IPv4, .* need the same family' || fail "it does not say why"
	expect_equal "members" "$(states_at a)" "a=alive b=alive c=alive "
}

# Loopback has one address of IPv6, so its nodes differ only in their ports.
test_two_nodes_on_one_address() {
	six_net_create a
	node_start a/1 --set node.name=n1 --set data.address=::1 --set cluster.listen=localhost:7800 --set cluster.insecure_bus=on
	ctl a cluster create >/dev/null
	node_start a/2 --set node.name=n2 --set data.address=::1 --set data.udp_port=7710 --set admin.listen=localhost:7790 \
		--set cluster.listen=localhost:7810 --set cluster.insecure_bus=on --set cluster.join='[::1]:7800'
	wait_until 60 has_share n2
	in_net a "$BUILD/godwit-bench" --load 200 --verify --duration 0 --timeout 10s --repeat-after 20ms >"$WORK/output" 2>&1 || fail "godwit-bench"
	has_counted a forward_replies 1 || fail "nothing was forwarded"
}

# chosen_for VALUE: prints the address that this data.address stands for in network a.
chosen_for() {
	in_net a "$GODWITD" --set data.address="$1" --print-config | awk '$1 == "address:" { print $2 }'
}

test_an_interface_gives_the_address_that_the_kernel_sends_from() {
	net_create a
	in_net a ip -batch - <<-END
		link add v0 type veth peer name v1
		link set v0 up
		link set v1 up
		address add fd00:1::5/64 dev v0 nodad
		address add fd00:1::100/128 dev v0 nodad preferred_lft 0
		address add fd00:2::5/64 dev v1 nodad
		address add fd00:2::100/128 dev v1 nodad preferred_lft 0
		route add ::/0 via fd00:1::1
		route add ::/0 via fd00:2::1 table 100 metric 10
	END
	expect_equal "auto" "$(chosen_for auto)" fd00:1::5/64
	expect_equal "the interface without the default route" "$(chosen_for v1)" fd00:2::5/64
	expect_equal "a floating address by its name" "$(chosen_for fd00:1::100)" fd00:1::100/128
	in_net a ip route replace ::/0 via fd00:1::1 src fd00:1::100
	expect_equal "auto with a source in the route" "$(chosen_for auto)" fd00:1::100/128
	in_net a ip address add fd00:1::6/64 dev v0 nodad
	expect_equal "a named interface whose first address lasts" "$(chosen_for v0)" fd00:1::6/64
}

run_tests
