# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# These scenes bring a cluster into the states in which it shows its conditional fields. Each state lasts until the scene goes on, so
# the speed of the machine does not matter. tests/surface/list-names and test_surface.sh play them.

# look STATE [OPTION...]: compares the state with surface.txt, or writes it there if IS_LISTING is set.
look() {
	in_net a python3 -B "$TOP/tests/surface/compare.py" --build "$BUILD" --replies "$WORK/replies" \
		--wait $((80 * TIME_FACTOR)) ${IS_LISTING:+--write} "$@"
}

# keep_reply NAME COMMAND...: repeats the command until it succeeds, and keeps its JSON for `look replies`.
keep_reply() {
	mkdir -p "$WORK/replies"
	wait_until 20 write_to "$WORK/replies/${1//\//|}" "${@:2}"
}

write_to() {
	"${@:2}" >"$1" 2>"$WORK/output"
}

# send METHOD PATH [BODY [NUMBER]]: sends a request to n1, or to the node of that number.
send() {
	keep_reply "$1 /v1/$2${3:+ $3}" in_net a curl -sSf -m 20 -X "$1" -H 'Content-Type: application/json' ${3:+-d "$3"} \
		"http://127.0.0.${4:-1}:7780/v1/$2"
}

order() {
	keep_reply "godwitctl ${*//$WORK\//}" ctl a -o json "$@"
}

# member NUMBER [ARGUMENT...]: starts a node. Partitions move only when the scene says so.
member() {
	socket_node "$1" --set data.workers=1 --set storage.partitions=8 --set cluster.auto_rebalance=off --set cluster.handover_ms=0 \
		--set cluster.probe_ms=250 --set storage.memory=128M --set storage.snapshot="$WORK/n$1.snapshot" --set resp.listen="127.0.0.$1" \
		--set memcached.listen="127.0.0.$1" --set cluster.join=127.0.0.1:7800 "${@:2}"
}

three_members() {
	net_create a
	member 1 --set cluster.join=none
	send POST cluster/create
	member 2
	member 3 --set cluster.join=none
	send POST cluster/join '{"seeds":["127.0.0.1:7800"]}' 3
	wait_until 30 sees_states a "n1=alive n2=alive n3=alive "
	wait_until 30 is_well a
}

has_all_backups() {
	[ "$(ctl a partitions | grep -c ' 2/2 ')" = 8 ]
}

use_items() {
	order set item 1 --ttl 1h --flags 7
	local command
	for command in 'get item' 'replace item 2' 'increment item' 'append item 0' 'prepend item 1' 'touch item 1h' 'get-and-touch item 1h' \
		'exists item' 'flags item' 'ttl item' 'add other 1' 'delete other' 'keys item' 'export item' 'largest item' count ping info; do
		# shellcheck disable=SC2086 # a command has several words
		order $command
	done
	send PUT items/item%ff 1
	order backup "$WORK/items.backup"
	order backup check "$WORK/items.backup"
	order restore "$WORK/items.backup"
}

# Requests go on until the scene ends.
start_requests() {
	BENCH=(ip netns exec "$(net_name a)" "$BUILD/godwit-bench" --server 127.0.0.1 --value-size 1000 --retries 50 --quiet)
	keep_reply "godwit-bench --json" "${BENCH[@]}" --load 100 --outstanding 4 --warmup 0 --duration 500ms --interval 100ms --verify --json -
	"${BENCH[@]}" --keys 100 --distribution zipf --rate 1000 --duration 1h >/dev/null 2>&1 &
	echo $! >>"$WORK/pids"
	ip netns exec "$(net_name a)" redis-cli -r -1 -i 1 ping >/dev/null 2>&1 & # The list of clients then has a row.
	echo $! >>"$WORK/pids"
}

play_cluster() {
	three_members
	look ports
	use_items
	start_requests
	order slow --limit 1us
	order snapshot save
	send POST snapshot
	order snapshot check "$WORK/n1.snapshot"
	send POST rebalance '{"dry_run":true}'
	look serving
	order slow --limit 1us # Only now is its list sure to have rows.

	send POST rebalance '{"dry_run":true,"by":"load"}'
	order migrate 0 n3
	"${BENCH[@]}" --load 56k --duration 0 >"$WORK/output" # the next move then lasts for 100 s
	send POST migrations/rate '{"rate":"64K"}'
	send POST migrations '{"partition":1,"node":"n2"}'
	look moving
	send DELETE migrations/1
	order migrations rate none

	node_kill a/3
	rm "$WORK/n3.snapshot"
	member 3 --set data.workers=4 # the check then advises more partitions
	look loss
	wait_until 30 tells_only_loss a 'lost'
	send POST cluster/accept-loss
	order migrate 2 n3 # another node may have taken the lost partition, and n3 needs one for the failover

	send POST cluster/copies '{"copies":2}'
	wait_until 30 has_all_backups
	wait_until 30 cluster_value_is a survives.failures 1
	look copies

	node_kill a/3
	wait_until 30 sees_states a "n1=alive n2=alive n3=dead "
	look dead
	send POST cluster/remove '{"node":"n3"}'
	send POST flush
	send POST cluster/leave '' 2
	look replies
}

# play_login FOLDER: starts a node with TLS and with the users that are stored in the folder of a release.
play_login() {
	local https=(in_net a curl -sSf -m 20 --cacert "$WORK/secrets/ca.pem" -H "Authorization: Bearer $(cat "$1/admin.secret")")
	"$GODWITCTL" secure init "$WORK/secrets" 127.0.0.1 >/dev/null
	install -m 600 "$1/users" "$WORK/users"
	node_start a --set data.port.kind=socket --set users.file="$WORK/users" --set admin.tls_listen=127.0.0.1:7781 \
		--set tls.certificate_file="$WORK/secrets/node.pem" --set tls.key_file="$WORK/secrets/node.key" --set resp.listen='*:6379'
	keep_reply "POST /v1/tickets" "${https[@]}" -H 'Content-Type: application/json' -d '{}' https://127.0.0.1:7781/v1/tickets
	keep_reply "GET /v1/security" "${https[@]}" https://127.0.0.1:7781/v1/security
	look login-replies
}

# redis [ARGUMENT...]: runs redis-cli at n1. After members_of_init, it logs in as the user app.
REDIS_LOGIN=()
redis() {
	in_net a redis-cli "${REDIS_LOGIN[@]}" "$@"
}

# members_of_init: starts three nodes on the files that `godwitctl init` has written to $WORK/init, and logs in. They have slots and two copies.
members_of_init() {
	# shellcheck disable=SC2034 # node_launch reads it
	local i NODE_DEFAULTS=()
	for i in 1 2 3; do
		sed "s,/etc/godwit,$WORK/init,; s,/var/lib/godwit/,$WORK/n$i.,; s,\"\*:,\"127.0.0.$i:," "$WORK/init/godwitd.yaml" >"$WORK/n$i.yaml"
		node_launch a/$i --config "$WORK/n$i.yaml" --set node.name=n$i --set data.address=127.0.0.$i/8 --set storage.memory=128M \
			--set storage.partitions=8
	done
	export GODWIT_ADMIN=127.0.0.1:7781 GODWIT_CA_FILE=$WORK/init/ca.pem GODWIT_TOKEN_FILE=$WORK/init/admin.secret
	REDIS_LOGIN=(-p 6380 --tls --cacert "$GODWIT_CA_FILE" --no-auth-warning --user app --pass "$(cat "$WORK/init/app.secret")")
	wait_until "$READY_S_MAX" node_is_ready a/1
	wait_until 60 has_all_backups
	wait_until 60 write_to "$WORK/check.log" ctl a cluster check --strict
}

# stored_contents: prints what a cluster must still have when it starts from its files. An era ends when most votes are lost.
# A time of expiry is rounded to about three hours, because it passes through several clocks.
stored_contents() {
	echo "era $(cluster_value a table.era)"
	ctl a export 2>/dev/null | sed -E 's/[0-9]{7},"ttl_at_export_ms":[0-9]+/0000000/; s/,"ttl_ms":[0-9]+//' | sort
}
