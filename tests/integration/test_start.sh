#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# One cluster follows docs/start.md, docs/bypass.md, docs/production.md and docs/operations.md. at_machine says what stands in for a machine.
#
#	a, b, c   10.0.0.1 to .3 --+
#	d, e      10.0.0.4, .5   --+-- bridge in namespace hub
#	spare     10.0.0.8       --+
#	admin     10.0.0.9       --+
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
AT=$TOP/tests/integration/at_machine
declare -A NUMBERS=([a]=1 [b]=2 [c]=3 [d]=4 [e]=5 [spare]=8 [admin]=9)

machine_create() {
	net_create "$1"
	link_create "$1" eth0 hub "$1"0
	ip -n "$(net_name hub)" link set "$1"0 master switch
	ip -n "$(net_name "$1")" address add "10.0.0.${NUMBERS[$1]}/24" dev eth0
	mkdir -p "$WORK/$1/etc/godwit"
}

# server_create MACHINE: a machine as the package leaves it.
server_create() {
	machine_create "$1"
	install -d -o nobody "$WORK/$1/var/lib/godwit"
	"$AT" "$1" "cat >/etc/godwit/godwitd.yaml <<'END'"$'\n'"$(cat "$TOP/scripts/service/godwitd.yaml")"$'\nEND'
	"$AT" "$1" 'systemctl start godwitd'
}

# switch_off MACHINE: nothing tells the others that its process has ended.
switch_off() {
	ip -n "$(net_name hub)" link set "$1"0 down
	node_kill "$1"
}

# follow PAGE HEADING: runs the commands of the sections whose heading begins so.
follow() {
	run_page "$1" --only "$2" --machines "$AT"
	cat "$WORK/page.log" >>"$WORK/followed-$1"
}

# expect_all_followed PAGE: but for the section that needs a cluster without slots.
expect_all_followed() {
	expect_equal "commands of $1 that have run" "$(grep -cE '^[a-z]+\$ ' "$WORK/followed-$1")" \
		"$(sed '/^## Switch to cluster clients/,/^## /d' "$TOP/docs/$1" | grep -cE '^    [a-z]+\$ ')"
}

# has_shares "85 85 86" COMMAND...: and all is well. The command runs godwitctl.
has_shares() {
	[ "$("${@:2}" nodes | awk 'NR > 1 { print $4 }' | sort -n | paste -sd ' ')" = "$1" ] && "${@:2}" cluster check >/dev/null
}

as_admin() {
	"$AT" admin "godwitctl $*"
}

# expect_well [OPTION...]: waits until the strict check passes.
expect_well() {
	as_admin "$@" cluster check --strict --wait $((60 * TIME_FACTOR)) >"$WORK/output" 2>&1 || fail "the check"
}

owns_nothing() {
	[ "$(as_admin nodes | awk -v name="$1" '$1 == name { print $4 }')" = 0 ]
}

run_an_application() {
	in_net admin python3 "$TOP/tests/integration/first_application.py" "$WORK/admin/secrets" 10.0.0.2 >"$WORK/output" 2>&1 || fail "the application"
}

create_the_machines() {
	local machine
	NET_PREFIX=$(net_name '')
	export WORK NET_PREFIX NODES='a b c'
	chmod 755 "$WORK"
	install -D -t "$WORK/bin" "$GODWITD" "$GODWITCTL"
	net_create hub
	ip -n "$(net_name hub)" link add switch up type bridge
	machine_create admin
	sed -n '/^put() {/,/^}/ { s/--group=godwit/--group=nogroup/; p; }' "$TOP/docs/start.md" >"$WORK/admin/exports"
	for machine in $NODES; do
		server_create "$machine"
	done
}

form_the_first_cluster() {
	create_the_machines
	follow start.md 'Three machines'
}

test_the_first_page_leads_to_a_cluster_that_survives_a_machine() {
	form_the_first_cluster
	wait_until 30 has_shares "85 85 86" as_admin
	run_an_application
	as_admin secure init other 10.0.0.1 >"$WORK/output"
	expect_equal "exit code of a wait with another CA" \
		"$(code_of timeout 30 "$AT" admin 'godwitctl --ca-file other/ca.pem cluster check --wait 1h')" 3
	seq -f '{"key": "key:%g", "value": "v"}' 1000 | as_admin --timeout 10s import 2>"$WORK/load.log"

	switch_off a
	follow start.md 'Lose a machine'
	expect_all_followed start.md
	# The page's request waits only for its own partition, and a count fails while any owner is dead.
	wait_until 30 owns_nothing a
	expect_equal "keys" "$(as_admin --admin 10.0.0.3:7781 --timeout 30s count)" 1002
	as_admin --admin 10.0.0.3:7781 --timeout 30s set greeting again >/dev/null

	ip -n "$(net_name hub)" link set a0 up
	"$AT" a 'systemctl start godwitd'
	wait_until 30 has_shares "85 85 86" as_admin
	expect_equal "what was written while it was off" "$(as_admin --server 10.0.0.1 get greeting)" again
}

# The shell is a plain one, because that of at_machine has pipefail.
test_put_fails_and_installs_nothing_if_a_file_is_missing() {
	local put
	put="ssh() { tar -t >>installed; }; $(sed -n '/^put() {/,/^}/ { s/--group=godwit//; p; }' "$TOP/docs/start.md"); put 'a b'"
	install -D /dev/null "$WORK/secrets/node.pem"
	! env -C "$WORK" bash -c "$put node.pem node.key" 2>"$WORK/output" || fail "it has succeeded"
	expect_match "its message" "$(cat "$WORK/output")" node.key
	[ ! -e "$WORK/installed" ] || fail "it has installed a part of the files"
	env -C "$WORK" bash -c "$put node.pem"
	expect_equal "the installed files" "$(xargs <"$WORK/installed")" "node.pem node.pem"
}

# `make vm-test` follows the section on a bound card.
test_the_guide_to_the_bypass_loses_no_request() {
	local machine
	form_the_first_cluster
	install -t "$WORK/bin" "$BUILD/godwit-bench"
	for machine in $NODES; do
		install -D -t "$WORK/$machine/usr/share/doc/godwit" "$TOP/scripts/service/godwitd-nic.conf"
	done
	follow bypass.md 'Switch to'
	for machine in b c; do
		"$AT" $machine 'systemctl restart godwitd'
		expect_well --admin "10.0.0.${NUMBERS[$machine]}:7781"
	done
	follow bypass.md 'Migrate under load'
	expect_all_followed bypass.md
	for machine in $NODES; do
		expect_match "frames that $machine got by XDP" "$(as_admin --admin "10.0.0.${NUMBERS[$machine]}:7781" -o json counters)" \
			'"node_xdp_received": ?[0-9]{4}'
	done
}

# follow_init ARGUMENT...: takes the steps that init prints.
follow_init() {
	local line
	ln -s . "$WORK/admin/secrets"
	as_admin init . "$@" >"$WORK/steps"
	while read -r line; do
		case $line in
		sudo* | rm*) "$AT" all "$line" ;;
		scp*) "$AT" admin "$(sed -E "s/'\[fd00::(.)\]:'/\1:/" <<<"$line")" ;;
		*) "$AT" admin "$line" >"$WORK/output" 2>&1 || fail "$line" ;;
		esac
	done < <(sed '/^    import godwit$/,/^$/d' "$WORK/steps" | grep '^    ') # test_production.sh runs the lines in Python.
}

# served_ports MACHINE HOST: lists the ports of HOST that take a write without a login. The keys have several owners.
served_ports() {
	local port tls ca=$WORK/admin/ca.pem host=$2
	[[ $host != *:* ]] || host=[$host]
	for port in 6379 6380 7379 7380; do
		tls=()
		((port % 2)) || tls=(--tls --cacert "$ca")
		[ "$(seq -f 'set key:%g v' 20 | in_net "$1" redis-cli -c -h "$2" -p $port "${tls[@]}" | grep -cx OK)" != 20 ] || echo $port
	done
	! printf 'set k 0 0 1\r\nv\r\nquit\r\n' | in_net "$1" nc -w 10 "$2" 11211 | grep STORED >&2 || echo 11211
	[[ $(printf 'set k 0 0 1\r\nv\r\nquit\r\n' | in_net "$1" timeout 10 openssl s_client -quiet -connect "$host:11212") != STORED* ]] || echo 11212
	for port in 7700 7701; do
		! in_net "$1" "$GODWITCTL" --server "$host:$port" --timeout 2s set k v >&2 || echo $port
	done
	[ "$(in_net "$1" curl -sk -o /dev/null -w '%{http_code}' -X PUT -d v "https://$host:7781/v1/items/k")" = 401 ] || echo 7781
} 2>>"$WORK/ports.log"

test_the_steps_that_init_prints_lead_to_a_cache() {
	local machine
	create_the_machines
	for machine in $NODES; do
		ln -s "$machine" "$WORK/10.0.0.${NUMBERS[$machine]}"
	done
	follow_init --cache 10.0.0.{1,2,3}
	run_an_application
	expect_match "memcached's port" "$(in_net b ss -Hltn)" ':11212 '
	expect_equal "ports that need no login" "$(served_ports admin 10.0.0.2)" ''
}

# The nodes are listed by IPv6, although their interfaces also have IPv4. So they see clients of IPv4 by mapped addresses.
test_only_the_trusted_network_gets_in() {
	local machine tcp='6379 6380 7379 7380 11211 11212'
	create_the_machines
	machine_create spare
	for machine in $NODES admin spare; do
		in_net "$machine" sysctl -q net.ipv6.conf.{lo,eth0}.disable_ipv6=0
		in_net "$machine" ip address add "fd00::$(tr 123 abc <<<"${NUMBERS[$machine]}")/64" dev eth0 nodad
	done
	follow_init --cache --workers 2 --memory 128M --trust fd00::9 --trust 10.0.0.9/32 fd00::{a,b,c}
	wait_until 60 has_shares "85 85 86" as_admin
	expect_equal "open ports" "$(in_net b ss -Hltun | awk '{ sub(/.*:/, "", $5); print $5 }' | sort -nu | xargs)" \
		'6379 6380 7379 7380 7700 7701 7781 7800 11211 11212'
	expect_equal "ports for a trusted client" "$(served_ports admin fd00::b | xargs)" "$tcp 7700 7701"
	expect_equal "the same by IPv4" "$(served_ports admin 10.0.0.2 | xargs)" "$tcp"
	expect_equal "its script" "$(in_net admin redis-cli -h fd00::b eval 'return redis.call("get", KEYS[1])' 1 k)" v
	expect_equal "ports for a stranger" "$(served_ports spare fd00::b; served_ports spare 10.0.0.2)" ''
	expect_equal "the admin's read" "$(as_admin get k)" v
	expect_equal "an admin command of a trusted client" \
		"$(in_net admin curl -sk -o /dev/null -w '%{http_code}' -X POST https://10.0.0.2:7781/v1/cluster/leave)" 401
	"$AT" spare "true; . $WORK/admin/godwitctl.env; godwitctl nodes" >"$WORK/output"
	! "$AT" spare "true; . $WORK/admin/godwitctl.env; godwitctl --timeout 2s get k" 2>"$WORK/output" || fail "a login admits a stranger"
	expect_match "its advice" "$(cat "$WORK/output")" 'data.allow'
}

# options_of FOLDER
options_of() (
	use_defaults_of_users
	"$GODWITD" --print-config --config "$1/godwitd.yaml" --set data.address=::1 --set data.address_from_join=off
)

test_init_refuses_what_gives_no_cluster_and_replaces_nothing() {
	local line words before
	for line in 'a b c' '--store a' "--store $(echo n{1..16})" '--store a '{'fd00::1 fd00:0::1','10.0.0.1 fd00::1'} \
		'--store a b '{--cache,A,c:7800,'*.example',10.0.3,10.0.0.256,7,0.0.0.0,224.0.0.1,fe80::1,--memory=1,--workers=65,--partitions={0,1,100,8192},--copies{,=,=0,=3,=4,=two},--trust{,=,=none,=::/0,=10.0/8}}; do
		read -ra words <<<"$line"
		expect_equal "exit code for $line" "$(code_of "$GODWITCTL" init "$WORK/new" "${words[@]}")" 2
	done
	[ ! -e "$WORK/new" ] || fail "a refused command has made the folder"
	expect_equal "exit code without a folder" "$(code_of env -C "$WORK" "$GODWITCTL" init --store 10.0.0.{1,2,3})" 2
	expect_match "steps" "$("$GODWITCTL" init "$WORK/new" --cache --memory 20GiB --workers 4 fd00::1 fd00::2 c.example)" 'UDP 7700 to 7703'
	expect_match "options" "$(options_of "$WORK/new")" \
		'workers: 4.*memory: 20G.*partitions: 256.*\[fd00::2\]:7800,c.example:7800.*handover_ms: 600000.*order: memcached_key'
	before=$(cat "$WORK"/new/*)
	expect_equal "exit code of a second run" "$(code_of "$GODWITCTL" init "$WORK/new" --cache a b c)" 1
	expect_equal "files" "$(cat "$WORK"/new/*)" "$before"
}

test_init_gives_256_partitions_unless_the_workers_or_the_user_ask_for_others() {
	local row words
	for row in 256 '512 --workers 8' '16 --partitions 16' '1024 --partitions 1024 --workers 8'; do
		read -ra words <<<"$row"
		"$GODWITCTL" init "$WORK/${words[0]}" --store "${words[@]:1}" fd00::{1,2,3} >"$WORK/output"
		expect_match "options for $row" "$(options_of "$WORK/${words[0]}")" "partitions: ${words[0]}[^0-9]"
	done
	expect_match "too few" "$("$GODWITCTL" init "$WORK/new" --store --workers 8 --partitions 4 a b c 2>&1)" 'one partition for each worker'
	expect_match "too few for the hosts" "$("$GODWITCTL" init "$WORK/new" --store --partitions 2 a b c 2>&1)" 'the 3 hosts have 3 workers'
}

test_init_writes_the_copies_and_says_how_much_the_cluster_holds() {
	local row words
	for row in '2 --store|two copies.*about 1.4 GiB.*up to 784.0 MiB' '2 --cache|two copies.*about 1.5 GiB' \
		'1 --cache --copies 1|one copy.*about 3.0 GiB.*items are lost' '1 --store --copies 1|one copy.*about 3.0 GiB.*not served' \
		'3 --store --copies 3 --memory 8G|three copies.*about 7.9 GiB[^.]*\.[^.]*\..The nodes'; do
		read -ra words <<<"${row%|*}"
		rm -rf "$WORK/new"
		expect_match "steps for $row" "$("$GODWITCTL" init "$WORK/new" "${words[@]:1}" fd00::{1,2,3})" "${row#*|}"
		expect_match "options for $row" "$(options_of "$WORK/new")" "copies: ${words[0]}"
	done
}

test_the_file_of_init_can_be_edited() {
	net_create a
	"$GODWITCTL" init "$WORK/new" --cache localhost 127.0.0.{2,3} >"$WORK/output"
	sed -i 's/workers: .*/workers: 2/; s/order: memcached_key/order: connection/; s/address: auto/address: lo/; /cluster_tls_listen/d' "$WORK/new/godwitd.yaml"
	printf '  listen: 11211\n' >>"$WORK/new/godwitd.yaml"
	expect_match "a pasted prefix" "$("$GODWITCTL" user add "$WORK/new/users" web write $'a:\xc2\xa0b:' 2>&1)" 'no-break space'
	expect_equal "lines of that user" "$(grep -c '^web ' "$WORK/new/users")" 0
	sed -i "s,/etc/godwit,$WORK/new,; s,/var/lib/godwit,$WORK,; s/memory: 1G/memory: 128M/" "$WORK/new/godwitd.yaml"
	NODE_DEFAULTS=()
	node_start a --config "$WORK/new/godwitd.yaml" --set node.name=a
	expect_match "options" "$(options_of "$WORK/new")" 'workers: 2.*memory: 128M.*:11211.*order: connection'
}

test_a_silent_name_server_does_not_hold_up_a_node() {
	net_create a
	in_net a sh -c 'ip link add eth0 up type veth peer other; ip link set other up; ip address add 10.0.0.1/24 dev eth0
		ip neighbour add 10.0.0.53 lladdr 02:00:00:00:00:53 dev eth0; ip route add default dev eth0'
	printf 'nameserver 10.0.0.53\noptions timeout:30\n' >"$WORK/resolv.conf"
	"$GODWITCTL" init "$WORK/new" --cache {a,b,c}.example >"$WORK/output"
	sed -i "s,/etc/godwit,$WORK/new," "$WORK/new/godwitd.yaml"
	in_net a unshare -m sh -c "mount --bind $WORK/resolv.conf /etc/resolv.conf &&
		timeout -s KILL 25 $GODWITD --check-config --config $WORK/new/godwitd.yaml" >"$WORK/output" 2>&1 || fail "$(cat "$WORK/output")"
	expect_match "warning" "$(cat "$WORK/output")" 'check that list and DNS.*10.0.0.1/24'
}

test_init_says_that_two_hosts_never_pass_the_check() {
	expect_match "two hosts" "$("$GODWITCTL" init "$WORK/two" --store 10.0.0.{1,2} 2>"$WORK/output")" 'fails until you add a third'
	"$GODWITCTL" init "$WORK/three" --store 10.0.0.{1,2,3} >"$WORK/output"
	! grep 'add a third' "$WORK/output" || fail "three hosts get that note"
}

test_adding_a_host_keeps_other_names_and_options() {
	local files="$WORK/ann's files" before
	"$GODWITCTL" init "$files" --store --workers 3 fd00::1 fd00::2 c.example >"$WORK/output"
	"$GODWITCTL" secure init "$files" fd00::{1,2} {c,balancer}.example >"$WORK/output"
	"$GODWITCTL" host add "$files" d.example --replace fd00:0::2 >"$WORK/output"
	expect_match "a second run" "$("$GODWITCTL" host add "$files" d.example)" 'scp .* d.example:.* --wait 30m'
	expect_match "names" "$(openssl x509 -in "$files/node.pem" -noout -ext subjectAltName)" \
		' DNS:d.example, IP Address:FD00[0:]*1, DNS:c.example, DNS:balancer.example$'
	expect_match "options" "$(options_of "$files")" "workers: 3.*'.fd00::1.:7800,c.example:7800,d.example:7800'"
	expect_equal "variables" "$(env -C "$files" sh -c '. ./godwitctl.env; printenv GODWIT_ADMIN GODWIT_CA_FILE')" \
		"[fd00::1]:7781,c.example:7781,d.example:7781"$'\n'"$files/ca.pem"

	openssl x509 -in "$files/ca.pem" -key "$files/ca.key" -days 0 -out "$files/ca.pem"
	before=$(cat "$files"/*)
	expect_equal "exit code for an unknown host" "$(code_of "$GODWITCTL" host add "$files" e --replace f)" 1
	expect_match "an old CA" "$("$GODWITCTL" host add "$files" e 2>&1)" 'has expired'
	expect_equal "files" "$(cat "$files"/*)" "$before"
}

test_the_same_cluster_goes_through_production_and_operations() {
	local secrets=$WORK/admin/secrets
	form_the_first_cluster
	follow production.md 'Set the size|TLS and users'
	expect_all_followed production.md
	expect_equal "ports" "$(in_net b ss -Hltun | awk '{ sub(/.*:/, "", $5); print $1, $5 }' | sort | xargs)" \
		"tcp 6380 tcp 7380 tcp 7781 tcp 7800 udp 7700 udp 7800"
	expect_match "metrics" "$(in_net admin curl -s --cacert "$secrets/ca.pem" -H "Authorization: Bearer $(cat "$secrets/prometheus.secret")" \
		https://10.0.0.3:7781/metrics)" 'godwit_survivable_failures [01]'

	follow operations.md 'Restart or upgrade'
	switch_off b
	server_create d
	NODES='a c d'
	follow operations.md 'Replace a dead host'
	server_create e
	follow operations.md 'Add or remove'
	expect_well
	server_create spare
	cp "$secrets/ca.pem" "$WORK/both.pem"
	follow operations.md 'More memory|More workers|Back up|Restore|Change a password|Renew|Replace the CA'
	expect_all_followed operations.md
	expect_equal "a read with the new password" "$(as_admin --token-file secrets/web-new.secret get session:1)" ada
	! as_admin --token-file secrets/web.secret get session:1 >"$WORK/output" 2>&1 || fail "the former password still works"
	expect_match "the raised memory" "$("$AT" admin 'godwitctl status')" 'of 400.0 MiB for items'
	expect_match "the added worker" "$("$AT" admin 'godwitctl nodes --wide')" $'\na +alive .* 2 +100 +10.0.0.1:7800 '
	expect_equal "exit code with the old authority" "$(code_of "$AT" admin "godwitctl --ca-file $WORK/both.pem health")" 3
	cat "$secrets/ca.pem" >>"$WORK/both.pem"
	expect_equal "with both authorities" "$("$AT" admin "godwitctl --ca-file $WORK/both.pem get visits")" 1
}

# form_a_cluster_without_slots: that of docs/start.md, without the port for cluster clients.
form_a_cluster_without_slots() {
	create_the_machines
	as_admin init secrets --store 10.0.0.{1,2,3} >"$WORK/output"
	sed -i /cluster_tls_listen/d "$WORK/admin/secrets/godwitd.yaml"
	"$AT" admin 'godwitctl secure init other 10.0.0.{1,2,3}' >"$WORK/advice"
	"$AT" all "install -o godwit -m 400 $WORK/admin/secrets/{godwitd.yaml,cluster.key,node.*,users} /etc/godwit/"
	"$AT" admin '. secrets/godwitctl.env'
	"$AT" all 'systemctl restart godwitd'
	expect_slots false
}

# expect_slots true|false: waits until all is well.
expect_slots() {
	expect_well
	expect_match "the kind of cluster" "$("$AT" admin 'godwitctl -o json cluster status')" "\"slots\": $1"
}

# redis_as_admin ARGUMENT...: prints the replies to the commands of standard input.
redis_as_admin() {
	REDISCLI_AUTH=$(cat "$WORK/admin/secrets/admin.secret") in_net admin redis-cli -h 10.0.0.2 --user admin \
		--tls --cacert "$WORK/admin/secrets/ca.pem" "$@" | grep -v '^-> Redirected'
}

test_a_cluster_without_slots_switches_to_cluster_clients_and_back() {
	form_a_cluster_without_slots
	expect_match "the advice of secure init" "$(cat "$WORK/advice")" 'resp.cluster_tls_listen: 0.0.0.0:7380'
	seq 50 | sed 's/.*/set key:& &/' | redis_as_admin -p 6380 >"$WORK/output"
	follow operations.md 'Switch to cluster clients'
	expect_slots true
	expect_equal "values for a cluster client" "$(seq -f 'get key:%g' 50 | redis_as_admin -c -p 7380)" "$(seq 50)"

	"$AT" all 'systemctl stop godwitd'
	"$AT" all 'mv /etc/godwit/godwitd.yaml{.old,}'
	"$AT" all 'systemctl start godwitd'
	expect_slots false
	expect_equal "values of the old cluster" "$(seq -f 'get key:%g' 50 | redis_as_admin -p 6380)" "$(seq 50)"
}

test_a_node_that_starts_anew_keeps_its_entry() {
	NODE_DEFAULTS+=(--set cluster.insecure_bus=on --set cluster.probe_ms=100)
	net_create a
	node_start a/a --set node.name=a --set data.address=127.0.0.2/8 --set admin.listen=off --set cluster.listen=127.0.0.2:7800 \
		--set cluster.bootstrap=on --set storage.slots=on --set storage.partitions=128
	node_start a/b --set node.name=b --set data.address=127.0.0.1/8 --set data.address_from_join=on --set cluster.listen=127.0.0.1:7800 \
		--set cluster.join=localhost:7800 --set resp.cluster_listen=7379
	ctl a cluster join 127.0.0.2:7800 >"$WORK/output"
	wait_until 30 has_shares "64 64" ctl a
	expect_match "the announced host" "$(in_net a redis-cli -p 7379 cluster slots)" localhost
}

health() {
	in_net "$1" curl -s -o /dev/null -w '%{http_code}' http://127.0.0.1:7780/v1/health
}

tells() { # NODE PATTERN
	[[ $(ctl "$1" cluster check) =~ $2 ]]
}

test_items_of_a_single_node_that_joins_are_reported_as_lost() {
	local bus=(--set cluster.insecure_bus=on --set cluster.probe_ms=100)
	local b=(--set node.name=b --set data.address=127.0.0.2/8 --set admin.listen=127.0.0.2:7780 --set "storage.snapshot=$WORK/snapshot")
	net_create a
	node_start a/b "${b[@]}"
	ctl a --server 127.0.0.2 set earlier value >/dev/null
	node_stop a/b
	node_start a/a "${bus[@]}" --set node.name=a --set data.address=127.0.0.1/8 --set cluster.listen=127.0.0.1:7800
	ctl a cluster create >/dev/null
	node_start a/b "${b[@]}" "${bus[@]}" --set cluster.listen=127.0.0.2:7800 --set cluster.join=127.0.0.1:7800
	wait_until 20 tells a '1 partitions .* lost their items, on b .* a single node'
	wait_until 20 logged a/b 'godwitctl snapshot export FILE'
	wait_until 20 logged a/b 'kept a file'
	ctl a snapshot export "$WORK"/snapshot.[0-9]* | ctl a --server 127.0.0.1 import 2>"$WORK/output"
	expect_equal "the value after that advice" "$(ctl a --server 127.0.0.1 get earlier)" value
}

says_it_stops() {
	[[ $(in_net a curl -si http://127.0.0.2:7780/v1/health) =~ ^HTTP/1.1\ 503.*stopping ]]
}

test_a_node_that_hands_over_tells_load_balancers() {
	NODE_DEFAULTS+=(--set cluster.insecure_bus=on --set cluster.probe_ms=100)
	net_create a
	node_start a/a --set node.name=a --set data.address=127.0.0.1/8 --set cluster.listen=127.0.0.1:7800
	ctl a cluster create >/dev/null
	node_start a/b --set node.name=b --set data.address=127.0.0.2/8 --set admin.listen=127.0.0.2:7780 \
		--set cluster.listen=127.0.0.2:7800 --set cluster.join=127.0.0.1:7800
	wait_until 30 has_shares "32 32" ctl a
	! says_it_stops || fail "it says so too early"
	node_signal a/a STOP
	node_signal a/b TERM
	wait_until 10 says_it_stops
	node_signal a/a CONT
}

test_without_bootstrap_the_messages_lead_to_it() {
	NODE_DEFAULTS+=(--set data.address=127.0.0.2/8 --set cluster.listen=127.0.0.2:7800 --set cluster.insecure_bus=on
		--set 'cluster.join=127.0.0.2:7800,127.0.0.3:7800')
	net_create a
	node_start a
	expect_equal "exit code" "$(code_of ctl a cluster create)" 1
	expect_match "hint" "$(cat "$WORK/output")" 'godwitctl cluster check says why'
	expect_equal "exit code" "$(code_of ctl a cluster check)" 1
	expect_match "hint" "$(tr -s '\n ' ' ' <"$WORK/output")" 'start one node with cluster.bootstrap: on'
	expect_match "status" "$(ctl a status)" '^node +godwit, does not serve,'
	expect_equal "health" "$(health a)" 503
	node_kill a
	node_start a --set cluster.bootstrap=on --set cluster.probe_ms=100
	ctl a cluster check --wait $((10 * TIME_FACTOR)) >"$WORK/output" 2>&1 || fail "the check"
	expect_equal "health" "$(health a)" 200
	expect_match "its data address is found" "$(in_net a "$GODWITCTL" --timeout 10s ping)" '^127.0.0.2:7700 answers'
	node_kill a
	expect_equal "exit code" "$(code_of in_net a "$GODWITCTL" --timeout 200ms get greeting)" 3
	expect_match "hint" "$(cat "$WORK/output")" '--server HOST.* names another node'
}

run_tests
