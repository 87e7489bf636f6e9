#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# godwitctl and godwit-bench go to the node that the user has named, while other nodes run on the same host.
#
#   node     data address      admin address
#   local    127.0.0.1:7700    127.0.0.1:7780    has the defaults
#   far      127.0.0.2:7700    127.0.0.2:7780
#   twin     127.0.0.1:7710    127.0.0.1:7790    shares its host with local
#   six      [::1]:7700        [::1]:7780
#   locked   127.0.0.4:7700    127.0.0.4:7780    needs a token
#
# Each node is a cluster of its own. Nothing runs at 127.0.0.9.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

declare -A ADMINS=()

# lone_node NAME HOST DATA_PORT ADMIN [ARGUMENT...]
lone_node() {
	node_start "a/$1" --set node.name="$1" --set cluster.name="$1" --set data.port.kind=socket --set data.address="$2" \
		--set data.udp_port="$3" --set admin.listen="$4" "${@:5}"
	ADMINS[$1]=$4
}

start_two() {
	net_create a
	printf '%s\n' '127.0.0.1 localhost' '127.0.0.2 far.example' '127.0.0.1 both.example' '127.0.0.2 both.example' >"$WORK/hosts"
	lone_node local 127.0.0.1 7700 127.0.0.1:7780
	lone_node far 127.0.0.2 7700 127.0.0.2:7780
}

# run "[VARIABLE=VALUE...] [OPTION...]" PROGRAM ARGUMENT...: runs with the names of $WORK/hosts.
run() {
	local word variables=() options=()
	set -f
	for word in $1; do
		case $word in
		GODWIT_*) variables+=("$word") ;;
		*) options+=("$word") ;;
		esac
	done
	set +f
	in_net a sh -c 'mount --bind "$0" /etc/hosts && exec "$@"' "$WORK/hosts" env "${variables[@]}" "$2" "${options[@]}" "${@:3}"
}

# Each node gets the item `whose` with its name as the value, and an item with its name in the key.
reset_items() {
	local node calls=()
	for node in "${!ADMINS[@]}"; do
		calls+=(--next -sf -X POST --json '{}' "http://${ADMINS[$node]}/v1/flush")
		calls+=(--next -sf -X PUT -d "$node" "http://${ADMINS[$node]}/v1/items/whose")
		calls+=(--next -sf -X PUT -d '' "http://${ADMINS[$node]}/v1/items/of:$node")
	done
	in_net a curl --fail-early "${calls[@]:1}" >/dev/null || fail "cannot reset the items"
}

# Prints the nodes whose item `whose` is gone or has another value.
changed_nodes() {
	local node
	for node in "${!ADMINS[@]}"; do
		[ "$(in_net a curl -s "http://${ADMINS[$node]}/v1/items/whose")" = "$node" ] || echo "$node"
	done | xargs
}

# expect_reached NAMING NODE|CODE COMMAND...: the command reads or changes that node alone, or fails with that code and changes none.
expect_reached() {
	local code=0 timeout=$((5 * TIME_FACTOR))s reached
	[ "$2" != 3 ] || timeout=200ms
	run "$1" "$GODWITCTL" --timeout $timeout "${@:3}" <"$WORK/line" >"$WORK/output" 2>&1 || code=$?
	case $3 in
	set | delete | flush | import | restore)
		reached=$(changed_nodes)
		[ -z "$reached" ] || reset_items
		;;
	*) [ $code != 0 ] || reached=$(grep -owE 'local|far|twin|six' "$WORK/output" | sort -u | xargs) ;;
	esac
	[ $code = 0 ] || reached=$code${reached:+ and $reached}
	expect_equal "$1 ${*:3}" "${reached:-}" "$2"
}

# expect_table: each line of the input has the outcome of commands that use the data port, the admin address and both, and a naming.
expect_table() {
	local data admin both naming command
	echo '{"key": "whose", "value": "new"}' >"$WORK/line"
	ctl a -a 127.0.0.1 import <"$WORK/line" 2>"$WORK/output"
	ctl a -a 127.0.0.1 backup "$WORK/backup" >"$WORK/output" 2>&1
	reset_items
	while read -r data admin both naming; do
		# shellcheck disable=SC2086 # A command has several words.
		{
			for command in 'get whose' 'set whose new' 'delete whose' flush import; do
				expect_reached "$naming" "$data" $command
			done
			for command in status 'cluster status' keys; do
				expect_reached "$naming" "$admin" $command
			done
			for command in export 'backup -' "restore $WORK/backup --overwrite"; do
				expect_reached "$naming" "$both" $command
			done
		}
	done
}

test_one_address_is_enough() {
	start_two
	expect_table <<-EOF
		local local local
		far   far   far   --admin 127.0.0.2
		far   far   far   --server 127.0.0.2
		3     3     3     --admin 127.0.0.9
	EOF
}

test_every_way_to_name_a_node() {
	start_two
	lone_node twin 127.0.0.1 7710 127.0.0.1:7790
	lone_node six ::1 7700 '[::1]:7780'
	echo 0123456789abcdef0123456789abcdef >"$WORK/token"
	chmod 600 "$WORK/token"
	lone_node locked 127.0.0.4 7700 127.0.0.4:7780 --set admin.token_file="$WORK/token"
	unset 'ADMINS[locked]'
	expect_table <<-EOF
		far   far   far   GODWIT_ADMIN=http://127.0.0.2:7780/
		far   far   far   GODWIT_SERVER=127.0.0.2
		far   far   far   --admin far.example
		far   far   far   --server far.example:7700
		far   far   far   --admin 127.0.0.9,127.0.0.2
		far   far   far   --server 127.0.0.9,127.0.0.2
		six   six   six   --admin [::1]:7780
		six   six   six   --server ::1
		twin  twin  twin  --admin 127.0.0.1:7790
		twin  2     2     --server 127.0.0.1:7710
		far   far   far   --server 127.0.0.2 --admin 127.0.0.2
		far   far   far   GODWIT_SERVER=127.0.0.2 --admin 127.0.0.2
		far   far   far   GODWIT_ADMIN=127.0.0.2 --server 127.0.0.2
		2     2     2     --server 127.0.0.1 --admin 127.0.0.2
		2     2     2     GODWIT_SERVER=127.0.0.2 GODWIT_ADMIN=127.0.0.1
		2     far   2     GODWIT_SERVER=127.0.0.1 --admin 127.0.0.2
		far   2     2     GODWIT_ADMIN=127.0.0.1 --server 127.0.0.2
		2     2     2     --server 127.0.0.1,127.0.0.2
		2     2     2     --server both.example
		3     3     3     GODWIT_ADMIN=127.0.0.9
		3     3     3     --server 127.0.0.9
		3     3     3     --server 127.0.0.1:7720
		3     3     3     --admin nowhere.invalid
		3     3     3     GODWIT_SERVER=127.0.0.1 --admin 127.0.0.9
		3     3     3     GODWIT_ADMIN=127.0.0.1 --server 127.0.0.9
		far   3     3     --server 127.0.0.2 --admin 127.0.0.9
		5     5     5     --admin 127.0.0.4
		5     5     5     GODWIT_SERVER=127.0.0.1 --admin 127.0.0.4
		2     2     2     --server 127.0.0.2:x
	EOF
	expect_equal "a probe without the token" "$(ctl a --server 127.0.0.4 health)" healthy
}

test_two_members_may_be_named_together() {
	local option
	net_create a
	socket_node 1 --set cluster.bootstrap=on
	socket_node 2 --set cluster.join=127.0.0.1:7800
	wait_until 30 has_share n2
	wait_until 30 ctl a -s 127.0.0.2,127.0.0.1 -a 127.0.0.1 set k v >"$WORK/output"
	export GODWIT_ADMIN=127.0.0.1
	expect_equal "an export" "$(ctl a -s 127.0.0.2 export 2>"$WORK/output")" '{"key":"k","value":"v"}'
	expect_equal "an order for one node" "$(code_of ctl a -s 127.0.0.2 cluster leave)" 2
	expect_match "its reason" "$(cat "$WORK/output")" 'not of the same node'
	expect_equal "that order for a list" "$(code_of ctl a -s 127.0.0.2,127.0.0.1 cluster leave)" 2
	unset GODWIT_ADMIN
	expect_equal "without an admin address" "$(code_of ctl a -s 127.0.0.2,127.0.0.1 cluster leave)" 2
	expect_match "its reason" "$(cat "$WORK/output")" 'name it alone in --server'
	printf '%s\n' '127.0.0.1 both.example' '127.0.0.2 both.example' '127.0.0.1 one.example' '::1 one.example' >"$WORK/hosts"
	for option in --server --admin; do
		expect_equal "a name of two nodes" "$(code_of run "$option both.example" "$GODWITCTL" cluster leave)" 2
		expect_match "its reason" "$(cat "$WORK/output")" "name it alone in $option"
		expect_equal "a name of both families" "$(code_of run "$option one.example" "$GODWITCTL" migrations rate 10M)" 0
	done
}

# The chart names a pod by the address of its bus, also if the pod has another one for data.
test_an_admin_port_on_all_addresses_serves_only_for_its_own_node() {
	net_create a
	echo 0123456789abcdef0123456789abcdef >"$WORK/token"
	chmod 600 "$WORK/token"
	export GODWIT_TOKEN_FILE=$WORK/token
	socket_node 2 --set cluster.bootstrap=on --set cluster.listen=127.0.0.3:7800 --set admin.listen='[::]:7780' \
		--set admin.token_file="$WORK/token"
	expect_match "by its data address" "$(GODWIT_SERVER=127.0.0.2 ctl a status)" '^node +n2'
	expect_match "by the host of its bus" "$(GODWIT_SERVER=127.0.0.3 ctl a status)" '^node +n2'
	expect_equal "by a node of its host that is down" "$(code_of ctl a -s 127.0.0.9 --timeout 300ms cluster leave)" 3
	expect_match "its reason" "$(cat "$WORK/output")" 'admin address of the node n2, which does not answer at 127.0.0.9'
	unset GODWIT_TOKEN_FILE
	wait_until 30 ctl a -s 127.0.0.2 health >"$WORK/output" 2>&1
	expect_equal "a probe of the node that is down" "$(code_of ctl a -s 127.0.0.9 --timeout 300ms health)" 3
	expect_match "its remedy" "$(cat "$WORK/output")" 'public addresses.*tcp.allow.*list this host in its data.allow'
}

test_the_node_of_this_host_is_found_on_a_tap() {
	net_create a
	echo 0123456789abcdef0123456789abcdef >"$WORK/token"
	chmod 600 "$WORK/token"
	node_launch a --set admin.token_file="$WORK/token"
	wait_until 30 ctl a set k v >"$WORK/output"
	expect_equal "its admin address on loopback" "$(ctl a --token-file "$WORK/token" --server 10.77.0.2 keys)" k
	expect_equal "a probe without the token" "$(ctl a --server 10.77.0.2 health --live)" live
	expect_equal "its status without the token" "$(code_of ctl a --server 10.77.0.2 status)" 5
	expect_match "the remedy" "$(cat "$WORK/output")" '127.0.0.1:7780 answered 401.*--token-file'
}

# Plays a node at 127.0.0.1:7780 that loads its snapshot, and logs the headers that it gets.
start_loading_node() {
	ip netns exec "$(net_name a)" python3 -uc 'import http.server as h
class Handler(h.BaseHTTPRequestHandler):
    def do_GET(self):
        print(self.headers)
        is_live = self.path == "/v1/live"
        self.send_response(200 if is_live else 503)
        self.end_headers()
        self.wfile.write(b"{}" if is_live else b"""{"error": {"message": "it is starting", "phase": "starting"}}""")
h.HTTPServer(("127.0.0.1", 7780), Handler).serve_forever()' >"$WORK/headers" 2>/dev/null &
	echo $! >>"$WORK/pids"
	wait_until 10 ctl a health --live >"$WORK/output" 2>&1
}

test_loopback_serves_only_for_a_node_of_this_host() {
	net_create a
	ip -n "$(net_name a)" address add 10.1.0.1/32 dev lo
	echo 0123456789abcdef0123456789abcdef >"$WORK/token"
	chmod 600 "$WORK/token"
	start_loading_node
	expect_equal "a probe of this host" "$(ctl a --server 10.1.0.1 health --live)" live
	expect_equal "its status" "$(code_of ctl a --server 10.1.0.1 status)" 3
	expect_match "its reason" "$(cat "$WORK/output")" '127.0.0.1:7780 answered 503: it is starting'
	expect_equal "a probe of another host" "$(code_of ctl a --server 10.1.0.2 health --live)" 3
	expect_equal "its status" "$(code_of ctl a --server 10.1.0.2 --token-file "$WORK/token" status)" 3
	expect_equal "tokens at loopback" "$(grep -c Bearer "$WORK/headers")" 0
}

# One node has the default data address, and another the default admin address.
test_without_an_address_the_target_does_not_change() {
	net_create a
	lone_node local 127.0.0.1 7700 127.0.0.1:7790
	lone_node twin 127.0.0.1 7710 127.0.0.1:7780
	reset_items
	expect_equal "while both serve" "$(code_of ctl a delete whose)" 2
	expect_match "its remedy" "$(cat "$WORK/output")" 'choose one with --server 127.0.0.1:7700 or --admin 127.0.0.1:7780'
	expect_equal "changed nodes" "$(changed_nodes)" ""
	node_stop a/twin
	start_loading_node
	expect_equal "while one starts" "$(code_of ctl a --timeout 300ms delete whose)" 3
	expect_equal "the item" "$(ctl a --server 127.0.0.1 get whose)" local
}

# Both clusters have the same CA, users and key, as a copy of production for tests may have.
test_a_login_goes_to_the_named_node() {
	local node number user
	net_create a
	"$GODWITCTL" secure init "$WORK/secrets" 127.0.0.1 127.0.0.2 >"$WORK/output"
	"$GODWITCTL" user add "$WORK/secrets/users" app write who >"$WORK/secrets/app.secret"
	export GODWIT_CA_FILE=$WORK/secrets/ca.pem GODWIT_TOKEN_FILE=$WORK/secrets/admin.secret
	for node in local:1 far:2; do
		number=${node#*:}
		lone_node "${node%:*}" "127.0.0.$number" 7700 none --set admin.tls_listen="127.0.0.$number:778$((number - 1))" \
			--set tls.certificate_file="$WORK/secrets/node.pem" --set tls.key_file="$WORK/secrets/node.key" \
			--set users.file="$WORK/secrets/users" --set data.clear=refuse --set cluster.key_file="$WORK/secrets/cluster.key" \
			--set cluster.listen="127.0.0.$number:7800" --set cluster.bootstrap=on
	done
	wait_until 30 ctl a set whose local >"$WORK/output" 2>&1
	wait_until 30 ctl a --admin 127.0.0.2:7781 set whose far >"$WORK/output" 2>&1
	expect_equal "by --server" "$(ctl a --server 127.0.0.2 get whose)" far
	expect_match "its status" "$(ctl a --server 127.0.0.2 status)" '^node +far'
	expect_equal "a node that is down" "$(code_of ctl a --admin 127.0.0.9:7781 delete whose)" 3
	for user in admin app; do
		expect_equal "$user's ticket of another cluster" \
			"$(code_of ctl a --token-file "$WORK/secrets/$user.secret" -s 127.0.0.1 -a 127.0.0.2:7781 --timeout 1s delete whose)" 2
		expect_equal "$user's ticket by a variable" \
			"$(GODWIT_ADMIN=127.0.0.2:7781 code_of ctl a --token-file "$WORK/secrets/$user.secret" -s 127.0.0.1 --timeout 1s delete whose)" 2
	done
	expect_equal "a list of admin addresses" "$(ctl a -s 127.0.0.2 -a 127.0.0.1,127.0.0.2:7781 get whose)" far
	expect_equal "in clear" "$(code_of ctl a --admin 127.0.0.2:7781 --clear-data --timeout 1s delete whose)" 5
	expect_match "its reason" "$(cat "$WORK/output")" '127.0.0.2:7700: the node refuses clients in clear'
	expect_equal "the items" "$(ctl a get whose) $(ctl a --server 127.0.0.2 get whose)" "local far"
	in_net a "$BUILD/godwit-bench" --admin 127.0.0.2:7781 --load 10 --duration 0 >"$WORK/output" 2>&1 || fail "the load generator"
	expect_equal "its items" "$(ctl a count) $(ctl a --server 127.0.0.2 count)" "1 11"
}

test_the_load_generator_follows_the_admin_address() {
	start_two
	run GODWIT_ADMIN=127.0.0.2 "$BUILD/godwit-bench" --load 10 --duration 0 >"$WORK/output" 2>&1 || fail "no load"
	expect_equal "another admin port" "$(code_of run GODWIT_ADMIN=127.0.0.1:7790 "$BUILD/godwit-bench" --load 10 --duration 0)" 2
	expect_match "its remedy" "$(cat "$WORK/output")" 'name that with --server'
	expect_equal "the items" "$(ctl a count) $(ctl a --admin 127.0.0.2 count)" "0 10"
}

run_tests
