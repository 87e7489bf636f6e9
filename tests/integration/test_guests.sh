#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With the files of `godwitctl init --guests`, only the clients of those networks need no login.
#
#	a, b, c   10.77.0.1 to .3, fd00::1 to ::3 --+
#	inside    10.77.0.9,       fd00::9        --+-- bridge in namespace hub
#	outside   10.77.0.10,      fd00::a        --+
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"

TCP_PORTS='6379 6380 7379 7380 11211 11212'

# give_ipv6 MACHINE NUMBER
give_ipv6() {
	in_net "$1" sysctl -q net.ipv6.conf.{lo,data}.disable_ipv6=0
	in_net "$1" ip address add "fd00::$(printf %x "$2")/64" dev data nodad
}

# client_create MACHINE NUMBER
client_create() {
	net_create "$1"
	cluster_link "$1" data
	in_net "$1" ip address add "10.77.0.$2/24" dev data
	give_ipv6 "$1" "$2"
}

# prepare_the_machines NETWORKS: writes the files of a cache, which has every port.
prepare_the_machines() {
	PRODUCTION_MODE=cache PRODUCTION_GUESTS=$1 production_prepare --set data.workers=2
	client_create inside 9
	client_create outside 10
	"$GODWITCTL" secure init "$WORK/secrets" 10.77.0.{1,2,3} fd00::{1,2,3} 127.0.0.1 >"$WORK/output"
}

start_the_nodes() {
	production_start a b c
	wait_until 60 are_well a b c
}

# as_stranger MACHINE ARGUMENT...: runs godwitctl without a login.
as_stranger() {
	in_net "$1" env -u GODWIT_ADMIN -u GODWIT_CA_FILE -u GODWIT_TOKEN_FILE "$GODWITCTL" --timeout $((5 * TIME_FACTOR))s "${@:2}"
}

# list_port PORT PATTERN: counts the replies to 20 writes that have this pattern.
list_port() {
	awk -v port="$1" -v pattern="$2" '$0 ~ pattern { count++ } END { if (count) print port (count == 20 ? "" : ":" count) }'
}

# served_ports MACHINE HOST [USER]: lists the ports of HOST that take writes, with that user's login or without one.
# The keys have several owners, so the nodes also forward and redirect. A port that takes only some of them is listed as PORT:COUNT.
served_ports() {
	local machine=$1 host=$2 port tls ca=$WORK/secrets/ca.pem bracketed=$2 secret login='' redis=() http=() data=() sets
	[[ $host != *:* ]] || bracketed=[$host]
	if [ $# = 3 ]; then
		secret=$(cat "$WORK/secrets/$3.secret")
		printf -v login 'set login 0 0 %d\r\n%s %s\r\n' $((${#3} + 1 + ${#secret})) "$3" "$secret"
		redis=(--user "$3" --pass "$secret" --no-auth-warning)
		http=(-u "$3:$secret")
		data=(--admin "$bracketed:7781" --ca-file "$ca" --token-file "$WORK/secrets/$3.secret")
	fi
	for port in 6379 6380 7379 7380; do
		tls=()
		((port % 2)) || tls=(--tls --cacert "$ca")
		seq -f 'set key:%g v' 20 | in_net "$machine" redis-cli -c -h "$host" -p $port "${tls[@]}" "${redis[@]}" | list_port $port '^OK$' || true
	done
	sets=$login$(printf 'ms key:%d 1\r\nv\r\n' {1..20})$'\nquit\r\n'
	in_net "$machine" nc -w 10 "$host" 11211 <<<"$sets" | list_port 11211 ^HD || true
	in_net "$machine" timeout 10 openssl s_client -quiet -connect "$bracketed:11212" <<<"$sets" | list_port 11212 ^HD || true
	for port in 7700 7701; do
		! as_stranger "$machine" "${data[@]}" --server "$bracketed:$port" set k v >&2 || echo $port
	done
	! in_net "$machine" curl -sf --noproxy '*' --cacert "$ca" "${http[@]}" -X PUT -d v "https://$bracketed:7781/v1/items/k" >&2 || echo 7781
} 2>>"$WORK/ports.log"

test_every_port_serves_guests_inside_and_only_users_outside() {
	prepare_the_machines 192.0.2.0/24,10.77.0.8/31
	sed -i '/^#/d' "$WORK/secrets/users"
	start_the_nodes
	expect_equal "ports for a guest" "$(served_ports inside 10.77.0.2 | xargs)" "$TCP_PORTS 7700 7701"
	expect_equal "ports for a user among the guests" "$(served_ports inside 10.77.0.2 app | xargs)" "$TCP_PORTS 7700 7701 7781"
	expect_equal "ports for a stranger" "$(served_ports outside 10.77.0.2)" ''
	expect_equal "ports for a stranger on a node" "$(served_ports b 127.0.0.1 | xargs)$(served_ports a 10.77.0.2)" ''
	expect_equal "ports for a user outside" "$(served_ports outside 10.77.0.2 app | xargs)" '6380 7380 11212 7700 7701 7781'

	expect_equal "a guest's writes that one node forwards" "$(seq -f 'set far:%g v' 50 | in_net inside redis-cli -h 10.77.0.2 | grep -cx OK)" 50
	expect_equal "a guest's script" "$(in_net inside redis-cli -h 10.77.0.2 eval 'return redis.call("get", KEYS[1])' 1 k)" v
	expect_match "a backup from outside" "$(ctl outside --admin 10.77.0.1:7781 backup "$WORK/items.backup" 2>&1)" 'is complete: 71 items'

	expect_match "the answer in clear" "$(in_net outside nc -d 10.77.0.2 6379)" '^-DENIED .* users.guest_networks: log in at a port with TLS'
	expect_match "the answer of the data port" "$(as_stranger outside --server 10.77.0.2 get k 2>&1)" 'refuses clients in clear: log in'
	wait_until 10 logged b 'refused connections without TLS from outside users.guest_networks.* client=10.77.0.10'
	await_check 30 a
	expect_equal "open ports in the check" "$(in_net b curl -s --cacert "$GODWIT_CA_FILE" -u "admin:$LOGIN_SECRET" https://127.0.0.1:7781/v1/security/local |
		grep -o 'is open[^"]* every host in users.guest_networks' | wc -l)" 7
	expect_match "the check's advice" "$(ctl b cluster check --wide | tr -s '\n ' ' ')" 'advice .* is open.* every host in users.guest_networks'

	cp "$WORK/secrets/users" "$WORK/users.good"
	echo garbage >>"$WORK/secrets/users"
	wait_until 10 eval 'ctl a cluster check 2>/dev/null | grep -q "^notice .*would not start again"'
	expect_equal "exit codes of the checks beside a bad file" "$(code_of ctl a cluster check) $(code_of ctl a cluster check --strict)" "0 1"
	cp "$WORK/users.good" "$WORK/secrets/users"

	echo 'all write none *' >>"$WORK/secrets/users"
	wait_until 10 logged b 'uses a file that has changed kind=users'
	expect_equal "ports for a stranger beside the proof none" "$(served_ports outside 10.77.0.2)" ''
}

# The nodes are listed by IPv6, so their data ports have only that. Their TCP ports see clients of IPv4 by mapped addresses.
test_networks_of_both_families_hold_on_a_cluster_of_ipv6() {
	local node
	prepare_the_machines fd00::8/127,10.77.0.9
	for node in a b c; do
		give_ipv6 $node "$(cat "$WORK/$node.number")"
		sed -i -E '/join:/s/10.77.0.(.)/[fd00::\1]/g' "$WORK/$node/godwitd.yaml"
	done
	start_the_nodes
	expect_equal "ports for a guest" "$(served_ports inside fd00::2 | xargs)" "$TCP_PORTS 7700 7701"
	expect_equal "the same by IPv4" "$(served_ports inside 10.77.0.2 | xargs)" "$TCP_PORTS"
	expect_equal "ports for a stranger" "$(served_ports outside fd00::2)$(served_ports outside 10.77.0.2)" ''
	expect_equal "ports for a user outside" "$(served_ports outside fd00::2 app | xargs)" '6380 7380 11212 7700 7701 7781'
}

test_trust_needs_no_comment_and_still_refuses_users_outside() {
	PRODUCTION_TRUST=10.77.0.9 prepare_the_machines ''
	sed -i '/^#/d' "$WORK/secrets/users"
	start_the_nodes
	expect_equal "ports for a trusted client" "$(served_ports inside 10.77.0.2 | xargs)" "$TCP_PORTS 7700 7701"
	expect_equal "a user's write outside" "$(code_of ctl outside --admin 10.77.0.2:7781 --timeout 1s set k v)" 3
	expect_match "its advice" "$(cat "$WORK/output")" 'data.allow'
}

test_a_line_of_the_users_admits_the_trusted_network() {
	PRODUCTION_TRUST=10.77.0.9 prepare_the_machines ''
	start_the_nodes
	expect_equal "a write without a login" "$(in_net inside redis-cli -h 10.77.0.2 set k v)" OK
	"$GODWITCTL" user remove "$WORK/secrets/users" all >"$WORK/output"
	wait_until 10 logged b 'uses a file that has changed kind=users'
	expect_equal "ports without that line" "$(served_ports inside 10.77.0.2)" ''
}

# The line would otherwise admit all private networks, because the new file has no tcp.allow.
test_init_keeps_no_users_that_need_no_login() {
	"$GODWITCTL" init "$WORK/new" --store --trust 10.0.1.0/24 a b c >"$WORK/output"
	rm "$WORK/new/godwitd.yaml"
	expect_equal "exit code" "$(code_of "$GODWITCTL" init "$WORK/new" --store a b c)" 1
	expect_match "message" "$(cat "$WORK/output")" 'users admits clients without a login'
	"$GODWITCTL" init "$WORK/new" --store --trust private a b c >"$WORK/output"
	expect_equal "lines without a login" "$(grep -c none "$WORK/new/users")" 1
	expect_equal "lists" "$(grep -c 'allow: "private"' "$WORK/new/godwitd.yaml")" 2
}

test_init_and_the_node_refuse_what_would_admit_every_network() {
	local line words check=("$GODWITD" --check-config --config "$WORK/new/godwitd.yaml")
	for line in --{guests,trust}{,=,=none,=auto,=::/0,=0.0.0.0/0,=10.0/8,=10.0.0.1/8} '--guests 10.0.0.0/8 --trust 10.0.0.0/8'; do
		read -ra words <<<"$line"
		expect_equal "exit code for $line" "$(code_of "$GODWITCTL" init "$WORK/new" --store a b c "${words[@]}")" 2
	done
	expect_match "steps" "$("$GODWITCTL" init "$WORK/new" --store --guests 10.0.1.0/24 --guests fd00::/64 127.0.0.{1,2,3})" \
		'Clients in 10.0.1.0/24,fd00::/64 need no TLS.*Clients elsewhere log in'
	! grep none "$WORK/new/users" || fail "the file of users has a line that admits other clients"
	sed -i "s,/etc/godwit,$WORK/new,; s,/var/lib/godwit,$WORK,; s/memory: 1G/memory: 128M/" "$WORK/new/godwitd.yaml"
	net_create a
	use_defaults_of_users
	expect_equal "exit code of the check" "$(code_of in_net a "${check[@]}")" 0
	expect_match "the check of an open data port" "$(in_net a "${check[@]}" --set data.clear=allow 2>&1)" \
		'users.guest_networks: expected either this or data.clear: allow'
}

run_tests
