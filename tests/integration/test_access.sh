#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Who gets in without a login: each way to start a node, under each guard, at each port, from four places.
#
#	a         10.9.0.2,    fd00::2     --+     A tap has 10.77.0.2 behind a, which routes.
#	listed    10.9.0.9,    fd00::9     --+-- bridge in namespace hub
#	private   100.64.0.9,  fc00::9     --+
#	public    203.0.113.9, 2001:db8::9 --+
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

LISTED=10.9.0.8/29,fd00::8/125
PUBLIC=203.0.113.0/24,2001:db8::/64
CERTIFICATES='resp.tls_listen=*:6380 tls.certificate_file=@node.pem tls.key_file=@node.key tls.client_ca_file=@ca.pem'

# The columns are the clients of the node's host, listed, private and public. Their letters are the ports that serve them, as in
# open_ports.py. These rows hold for the image, whose Redis and memcached ports listen on all addresses. The other ways to start a node
# give no more, and lack the letters of ports that they do not open. A word that begins with @ names a file in $WORK.
GUARDS="
urmh  urm urm -
-     -   -   -    users.file=@users
urm   urm urm -    users.file=@users-open
-     -   -   -    users.file=@users-reading
-     urm -   -    users.file=@users users.guest_networks=$LISTED
u     u   u   -    users.file=@users data.clear=allow
-     -   -   -    tcp.password_file=@passwords
-     -   -   -    tcp.password_file=@passwords data.allow=none admin.listen=127.0.0.1:7780
uh    u   u   -    tcp.password_file=@passwords data.clear=allow admin.anonymous=allow
urmh  urm -   -    tcp.allow=$LISTED
urmh  -   -   rm   tcp.allow=$PUBLIC
urmh  urm urm rm   tcp.allow=private,$PUBLIC
urmh  rm  -   u    tcp.allow=$LISTED data.allow=$PUBLIC
urmh  urm rm  -    data.allow=$LISTED
urmh  urm urm u    data.allow=none
rmh   rm  rm  -    data.clear=refuse
urm   urm urm -    admin.token_file=@token
-     -   -   -    memcached.listen=@socket resp.listen=off
r     r   r   -    memcached.listen=@socket tcp.socket_mode=owner
uhs   u   u   -    memcached.listen=@socket resp.listen=off tcp.socket_mode=all
-     -   -   -    memcached.listen=off resp.listen=off $CERTIFICATES
-     -   -   -    memcached.listen=@socket resp.listen=off users.file=@users-open $CERTIFICATES
"

# machine_create NAME IPV4 IPV6: all machines reach each other without a router.
machine_create() {
	net_create "$1"
	cluster_link "$1" data
	in_net "$1" sh -ec "sysctl -q net.ipv6.conf.lo.disable_ipv6=0 net.ipv6.conf.data.disable_ipv6=0 net.ipv6.conf.data.accept_dad=0
		ip address add $2/24 dev data; ip address add $3/64 dev data nodad; ip route add default dev data; ip -6 route add default dev data
		ethtool -K data tx off >/dev/null"
}

prepare() {
	use_defaults_of_users
	cluster_net_create
	machine_create a 10.9.0.2 fd00::2
	machine_create listed 10.9.0.9 fd00::9
	machine_create private 100.64.0.9 fc00::9
	machine_create public 203.0.113.9 2001:db8::9
	chmod 711 "$WORK"
	"$GODWITCTL" secure init "$WORK" 10.9.0.2 >"$WORK/output"
	cat "$WORK/users" - <<<'all write none *' >"$WORK/users-open"
	cat "$WORK/users" - <<<'all read none *' >"$WORK/users-reading"
	echo default:word >"$WORK/passwords"
	cp "$WORK/admin.secret" "$WORK/token"
	DATA=10.9.0.2 HOST=10.9.0.2 LOOPBACK=127.0.0.1
}

# open_ports: prints the four columns for the node that runs. A host cannot reach a port of af_packet on its own interface.
open_ports() {
	local probe=(python3 -SB "$TOP/tests/integration/open_ports.py") machine
	{
		in_net a "${probe[@]}" "${OWN_DATA:-$DATA}" $LOOPBACK "$WORK/socket" &&
			for machine in listed private public; do
				in_net $machine "${probe[@]}" "$DATA" "$HOST"
			done
	} | xargs
}

# node_serve ARGUMENT...: starts the node, and waits until all its ports are open.
node_serve() {
	local count
	node_start a "$@"
	count=$(in_net a "$GODWITD" --print-config "$@" 2>"$WORK/output" | sed -n '/^memcached:/,/^tcp:/p' | grep 'listen:' | grep -vc off) || true
	wait_until 10 eval "[ \$(grep -c 'clients can connect' $(node_log a)) -ge $count ]"
}

# expect_table OWN OTHER ARGUMENT...: tries each guard on a node with these arguments. OWN and OTHER are the ports that it opens
# for its own host and for others.
expect_table() {
	local own listed private public guard word sets expected
	set -f
	while read -r own listed private public guard; do
		[ -n "$own" ] || continue
		sets=()
		for word in $guard; do
			sets+=(--set "${word/=@/=$WORK/}")
		done
		expected=()
		for word in "${own//[^$1]/}" "${listed//[^$2]/}" "${private//[^$2]/}" "${public//[^$2]/}"; do
			expected+=("${word:--}")
		done
		node_serve "${@:3}" "${sets[@]}"
		expect_equal "ports with '$guard'" "$(open_ports)" "${expected[*]}"
		in_net a "$GODWITCTL" health >"$WORK/output" 2>&1 || fail "the probe fails with '$guard'"
		node_kill a
	done <<<"$GUARDS"
	set +f
}

IMAGE=(--config "$TOP/scripts/container/godwitd.yaml")
LOCAL=(--set resp.listen=6379 --set memcached.listen=11211)

test_the_image() {
	prepare
	expect_table urmhs urm "${IMAGE[@]}"
}

test_the_image_on_ipv6() {
	prepare
	DATA=fd00::2 HOST=fd00::2
	expect_table urmhs urm "${IMAGE[@]}" --set data.address=fd00::2
}

test_the_package() {
	prepare
	expect_table urmhs u --config "$TOP/scripts/service/godwitd.yaml" --set storage.snapshot=auto --set data.address=10.9.0.2/24 "${LOCAL[@]}"
}

test_a_bare_node_on_its_tap() {
	local machine
	prepare
	in_net a sysctl -q net.ipv4.ip_forward=1
	for machine in listed private public; do
		in_net $machine ip route add 10.77.0.0/24 via 10.9.0.2 dev data onlink
	done
	DATA=10.77.0.2
	expect_table urmhs u "${LOCAL[@]}"
}

test_a_port_of_af_packet() {
	prepare
	DATA=10.9.0.3 OWN_DATA=-
	expect_table rmhs u --set data.port.kind=af_packet --set data.port.device=data --set data.address=10.9.0.3/24 "${LOCAL[@]}"
}

test_a_port_of_af_xdp() {
	local port=(--set data.port.kind=af_xdp --set data.port.device=data --set data.port.xdp=generic)
	prepare
	node_launch a "${port[@]}"
	wait_until "$READY_S_MAX" xdp_node_is_ready
	node_kill a
	expect_table urmhs u "${port[@]}" "${LOCAL[@]}"
}

test_the_command_line_of_memcached() {
	local own listed private public words
	prepare
	while read -r own listed private public words; do
		read -ra words <<<"${words//@/$WORK/}"
		node_serve --set data.address=10.9.0.2 --memcached "${words[@]}"
		expect_equal "ports with '${words[*]}'" "$(open_ports)" "$own $listed $private $public"
		node_kill a
	done <<END
umh u  u - -l 127.0.0.1
-   -  - - -Y @passwords
-   -  - - -s @socket
-   -  - - -s @socket -a 0770
uhs u  u - -s @socket -a 0777
umh um - - -p 11211 --set tcp.allow=$LISTED
END
}

# writes_with_login MACHINE: prints whether the user app can write from there by UDP, and by Redis' protocol with TLS.
writes_with_login() {
	ctl "$1" --timeout 2s --admin 10.9.0.2:7781 --ca-file "$WORK/init/ca.pem" --token-file "$WORK/init/app.secret" set k v >"$WORK/output" 2>&1 && printf u
	in_net "$1" redis-cli -h 10.9.0.2 -p 6380 --tls --cacert "$WORK/init/ca.pem" --user app --pass "$(cat "$WORK/init/app.secret")" set k v 2>&1 | grep -qx OK && printf r
	echo .
}

test_the_files_of_init() {
	local own listed private public login words
	prepare
	while read -r own listed private public login words; do
		rm -rf "$WORK/init"
		read -ra words <<<"$words"
		"$GODWITCTL" init "$WORK/init" --cache "${words[@]}" 10.9.0.{2,3,4} >"$WORK/output"
		sed -i "s,/etc/godwit,$WORK/init,; s,/var/lib/godwit,$WORK/init,; /expect:/d" "$WORK/init/godwitd.yaml"
		node_serve --config "$WORK/init/godwitd.yaml" --set cluster.join=10.9.0.2:7800 --set cluster.bootstrap=on
		expect_equal "ports with '${words[*]}'" "$(open_ports)" "$own $listed $private $public"
		expect_equal "ports for a login from a public address" "$(writes_with_login public)" "$login"
		node_kill a
	done <<END
-   -   - -   ur.
-   urm - -   ur. --guests $LISTED
-   -   - urm ur. --guests $PUBLIC
urm urm - -   .   --trust $LISTED
urm -   - urm ur. --trust $PUBLIC
END
}

test_a_port_beyond_loopback_still_needs_a_guard() {
	local option
	net_create a
	for option in {resp,memcached,admin}.listen=0.0.0.0:7000; do
		expect_equal "exit code with $option" "$(code_of in_net a "$GODWITD" --print-config --set "$option" --set data.allow=10.0.0.0/8 --set tcp.allow=none)" 2
		expect_match "its advice" "$(cat "$WORK/output")" 'any other address needs'
	done
}

test_the_log_names_a_stranger_once_with_the_option() {
	local i
	prepare
	node_serve "${IMAGE[@]}"
	for i in 1 2 3; do
		expect_equal "ports in round $i" "$(open_ports)" "urmh urm urm -"
	done
	wait_until 10 logged a 'warning data: refused hosts .* data.allow.* client=203.0.113.9'
	wait_until 10 logged a 'warning resp: refused connections from outside tcp.allow.*client=203.0.113.9'
	node_stop a
	expect_equal "lines about data.allow" "$(grep -c data.allow "$(node_log a)")" 1
}

# The members reach each other at public addresses, and so does godwitctl on their hosts.
test_members_with_public_addresses_need_no_option() {
	local member=("${IMAGE[@]}" --set 'cluster.listen=*:7800' --set "cluster.key_file=$WORK/key" --set cluster.expect=2
		--set 'cluster.join=198.51.100.1:7800,198.51.100.2:7800')
	prepare
	machine_create b 198.51.100.1 2001:db8:1::1
	machine_create c 198.51.100.2 2001:db8:1::2
	node_start b "${member[@]}" --set node.name=b
	node_start c "${member[@]}" --set node.name=c
	wait_until 30 logged b 'memcached: clients can connect'
	wait_until 30 logged c 'memcached: clients can connect'
	DATA=198.51.100.1
	expect_equal "ports for the other member's host" "$(in_net c python3 "$TOP/tests/integration/open_ports.py" $DATA $DATA)" urm
	expect_equal "ports for its own host" "$(in_net b python3 "$TOP/tests/integration/open_ports.py" $DATA $DATA)" urm
	expect_equal "ports for a stranger" "$(in_net public python3 "$TOP/tests/integration/open_ports.py" $DATA $DATA)" -
}

# A client of the data port opens its session before step 4 of "Securing a cluster that is in use" removes the line.
test_a_cluster_in_use_is_secured_by_the_manual() {
	prepare
	node_serve "${IMAGE[@]}" --set data.workers=8 --set users.file="$WORK/users-open" --set tls.client_ca_file="$WORK/ca.pem" \
		--set 'resp.tls_listen=*:6380' --set tls.certificate_file="$WORK/node.pem" --set tls.key_file="$WORK/node.key"
	expect_equal "ports during the change" "$(open_ports)" "urm urm urm -"
	in_net listed env -C "$TOP/tests/integration" python3 -B - "$WORK" >"$WORK/output" 2>&1 <<'END' || fail "a session does not follow the users"
import pathlib, shutil, sys, time, wire
work, client = pathlib.Path(sys.argv[1]), wire.Client("10.9.0.2").open()
def await_readings(count):
    deadline = time.monotonic() + 60
    while (work / "a.log").read_text().count("uses a file that has changed") < count:
        assert time.monotonic() < deadline
        time.sleep(0.05)
with open(work / "users-open", "a") as users:
    users.write("ann read certificate *\n")
await_readings(1)
assert client.do("GET", b"k").status == "OK"
shutil.copy(work / "users", work / "users-open")
await_readings(2)
for port in range(7700, 7708):
    try:
        sys.exit(f"port {port} still serves the session: {client.do('GET', b'k', port=port)}")
    except wire.NeedHello:
        pass
END
	expect_equal "ports without the line" "$(open_ports)" "- - - -"
}

run_tests
