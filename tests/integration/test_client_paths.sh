#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# libgodwit on paths that are narrower than the node's interface, and limits of the kernel that a node meets.
#
#	client c0 10.92.0.2 ----- r1 10.92.0.1  router  r0 10.91.0.1 ----- n0 10.91.0.2 node
#
# A veth drops a frame that is longer than its receiving end takes, and tells nobody.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"

# client NETWORK ARGUMENT...
client() {
	skip_when_sanitized
	in_net "$1" env GODWIT_LIBRARY="$BUILD/libgodwit.so" PYTHONPATH="$TOP/dataplane/client/python" \
		timeout 60 python3 "$TOP/tests/integration/client_paths.py" "${@:2}" >"$WORK/output" 2>&1 || fail "client_paths.py $2"
}

# narrowed NETWORK DEVICE: the clients' path, when that end of a link gets an MTU of 1,280.
narrowed() {
	local net
	for net in n r c; do net_create $net; done
	link_create n n0 r r0
	link_create r r1 c c0
	in_net r ip address add 10.91.0.1/24 dev r0
	in_net r ip address add 10.92.0.1/24 dev r1
	in_net r sysctl -qw net.ipv4.ip_forward=1
	in_net c ip address add 10.92.0.2/24 dev c0
	in_net c ip route add default via 10.92.0.1
	node_start n --set data.port.kind=af_packet --set data.port.device=n0 --set data.address=10.91.0.2/24 \
		--set data.gateway=10.91.0.1 --set storage.partitions=1024
	client c narrow 10.91.0.2 "ip -n $(net_name "$1") link set $2 mtu 1280"
}

test_the_interface_of_the_client_is_narrow() {
	narrowed c c0
}

test_a_router_says_that_the_path_is_narrow() {
	narrowed r r0
}

test_a_narrow_path_drops_in_silence() {
	narrowed r r1
}

# The limit is one of the whole machine, so a preloaded library stands in for it.
test_socket_buffers_of_212992_bytes_lose_nothing() {
	cc -shared -fPIC -o "$WORK/small.so" -x c - <<-'EOF'
		#include <sys/socket.h>
		#include <sys/syscall.h>
		#include <unistd.h>
		int setsockopt(int fd, int level, int name, const void *value, socklen_t size)
		{
			int bytes = 212992;

			if (level == SOL_SOCKET && (name == SO_RCVBUF || name == SO_RCVBUFFORCE))
				value = &bytes;
			return syscall(SYS_setsockopt, fd, level, name, value, size);
		}
	EOF
	skip_when_sanitized
	net_create a
	LD_PRELOAD=$WORK/small.so node_start a --set data.port.kind=socket
	LD_PRELOAD=$WORK/small.so client a stock 127.0.0.1
	wait_until 2 logged a 'smaller socket buffers .* granted=212992 '
}

test_a_lower_limit_of_values_is_for_writes_only() {
	local options=(--set data.port.kind=socket --set storage.snapshot="$WORK/snapshot")
	net_create a
	head -c 300000 /dev/urandom >"$WORK/value"
	node_start a "${options[@]}"
	ctl a set report - <"$WORK/value" >"$WORK/output"
	node_stop a
	node_start a "${options[@]}" --set storage.value_size_max=100K
	ctl a get report --raw | cmp - "$WORK/value" || fail "another value was read"
	expect_equal "exit code of a write" "$(code_of ctl a set report - <"$WORK/value")" 5
}

# hold PORT COUNT: opens so many connections, prints what the last one is told, and keeps them.
hold() {
	ip netns exec "$(net_name a)" python3 -u -c 'import socket, sys, time
held = [socket.create_connection(("127.0.0.1", int(sys.argv[1]))) for _ in range(int(sys.argv[2]))]
print(held[-1].recv(100))
time.sleep(100)' "$1" "$2" >"$WORK/held.$1" &
	echo $! >>"$WORK/pids"
}

test_memcached_clients_leave_descriptors_to_the_node() {
	printf '#!/bin/sh\nexec prlimit --nofile=128 "%s" "$@"\n' "$GODWITD" >"$WORK/godwitd"
	chmod +x "$WORK/godwitd"
	net_create a
	GODWITD=$WORK/godwitd node_start a --set data.port.kind=socket --set memcached.listen=127.0.0.1:11211
	wait_until 5 logged a 'clients can connect'
	logged a 'takes fewer connections .* connections=[0-9]* files=128 ' || fail "the limit is not logged"
	hold 11211 200
	wait_until 5 grep -qs 'ERROR Too many open connections' "$WORK/held.11211"
	ctl a status >"$WORK/output" || fail "the admin address does not answer"

	hold 7780 100
	wait_until 5 logged a 'all file descriptors are in use'
	local pid files
	pid=$(node_pid a)
	files=("/proc/$pid/fd"/*)
	[ ${#files[@]} -le 120 ] || fail "HTTP's clients leave no reserve: ${#files[@]} of 128 descriptors are open"

	prlimit --pid "$pid" --nofile=110: # none is free now
	rm "$WORK/held.11211"
	hold 11211 1
	wait_until 5 grep -qs 'ERROR Too many open connections' "$WORK/held.11211"
	sleep 1 # five more looks at the port
	! logged a 'interface was removed' || fail "a lack of descriptors is taken for a missing interface"
}

test_a_node_with_few_spare_descriptors_takes_several_operators() {
	printf '#!/bin/sh\nexec prlimit --nofile=77 "%s" "$@"\n' "$GODWITD" >"$WORK/godwitd"
	chmod +x "$WORK/godwitd"
	net_create a
	GODWITD=$WORK/godwitd node_start a --set data.port.kind=socket --set data.workers=8
	in_net a python3 -c 'import http.client
for client in [http.client.HTTPConnection("127.0.0.1", 7780, timeout=5) for _ in range(4)]:
    client.request("GET", "/v1/status")
    assert client.getresponse().read()' >"$WORK/output" 2>&1 || fail "the admin address does not take four connections"
}

test_other_sites_get_no_reply_of_the_admin_address() {
	local request
	net_create a
	node_start a --set data.port.kind=socket
	ctl a set k 'leak=42' >"$WORK/output"
	head -c 3000000 /dev/zero >"$WORK/huge"
	for request in /v1/items/k /v1/items/none /metrics / "/v1/items/k -T $WORK/huge" "/ -H Content-Length:x -X PUT"; do
		# shellcheck disable=SC2086 # a path, and perhaps options
		in_net a curl -s -D "$WORK/head" -o /dev/null http://127.0.0.1:7780$request
		expect_match "$request" "$(cat "$WORK/head")" 'Cross-Origin-Resource-Policy: same-origin'
		expect_match "$request" "$(cat "$WORK/head")" 'X-Content-Type-Options: nosniff'
	done
}

run_tests
