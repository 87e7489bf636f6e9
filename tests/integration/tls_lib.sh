# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes with TLS on the usual ports plus one, by ca.pem, node.pem and node.key in $WORK. Over lib.sh and resp_lib.sh.

# certify NAME [ARGUMENT...]: makes $WORK/NAME.pem and $WORK/NAME.key.
certify() {
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj "/CN=$1" \
		-keyout "$WORK/$1.key" -out "$WORK/$1.pem" "${@:2}" 2>"$WORK/output"
}

# sign NAME [ARGUMENT...]: the same, by the authority.
sign() {
	certify "$1" -CA "$WORK/ca.pem" -CAkey "$WORK/ca.key" -addext basicConstraints=CA:FALSE \
		-addext subjectAltName=IP:127.0.0.1,IP:127.0.0.2,IP:127.0.0.3 "${@:2}"
}

prepare() {
	net_create a
	certify ca
	sign node
}

# tls_options NUMBER: sets TLS_OPTIONS for the node at 127.0.0.NUMBER.
tls_options() {
	TLS_OPTIONS=(--set tls.certificate_file="$WORK/node.pem" --set tls.key_file="$WORK/node.key" --set admin.tls_listen="127.0.0.$1:7781"
		--set memcached.tls_listen="127.0.0.$1:11212" --set resp.tls_listen="127.0.0.$1:6380")
}

# tls_node [ARGUMENT...]: node a/1, by itself.
tls_node() {
	tls_options 1
	node_start a/1 --set data.port.kind=socket "${TLS_OPTIONS[@]}" "$@"
	wait_until 10 logged a/1 'resp: clients can connect.*tls=yes'
}

tls_cli() {
	in_net a timeout 60 redis-cli --tls --cacert "$WORK/ca.pem" -p 6380 "$@" 2>&1
}

# https PATH [ARGUMENT...]
https() {
	in_net a curl -sS --max-time 60 --cacert "$WORK/ca.pem" "${@:2}" "https://127.0.0.1:7781$1"
}

# follow HOST clear|tls [SECRET]: the load connects anew in that way.
follow() {
	echo "$*" >"$WORK/route.new"
	mv "$WORK/route.new" "$WORK/route"
	wait_until 20 has_followed
}

has_followed() {
	[ ! -e "$WORK/load.code" ] || fail "the load has ended: $(cat "$WORK/load")"
	cmp -s "$WORK/route" "$WORK/followed"
}

# start_load HOST clear|tls [SECRET]: the client 'load' counts until stop_clients, and ends at its first error.
start_load() {
	echo "$*" >"$WORK/route"
	start_client load python3 "$HERE/tls_clients.py" load "$WORK"
	follow "$@"
}

# restart_each clear|tls [ARGUMENT...]: starts the nodes of resp_cluster again with TLS, each while the load is at another one.
restart_each() {
	local number
	for number in 3 2 1; do
		follow "127.0.0.$((number % 3 + 1))" "$1"
		node_stop "a/$number"
		tls_options $number
		socket_node $number --set cluster.join="127.0.0.$((number % 3 + 1)):7800" --set cluster.copies=2 \
			--set memcached.listen="127.0.0.$number" --set resp.listen="127.0.0.$number" "${TLS_OPTIONS[@]}" "${@:2}"
		wait_until 20 logged "a/$number" 'resp: clients can connect.*tls=yes'
		wait_until 60 is_safe
	done
}
