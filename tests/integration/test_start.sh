#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# docs/start.md, followed from its first key on. A machine is a namespace and a folder, which has its /etc/godwit and /var/lib/godwit.
# The user nobody stands in for godwit, and a function for systemd; `make deb-test` covers the packages.
#
#	a 10.0.0.1 --+
#	b 10.0.0.2 --+-- bridge in namespace hub
#	c 10.0.0.3 --+
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
PAGE=$TOP/docs/start.md
declare -A NUMBERS=([a]=1 [b]=2 [c]=3)

# localize MACHINE: a filter for files and commands.
localize() {
	sed -E -e "s,/(etc|var/lib)/godwit,$WORK/$1&,g" -e 's/-o godwit/-o nobody/'
}

configuration() {
	echo "$WORK/$1/etc/godwit/godwitd.yaml"
}

# page_yaml NUMBER: that block of the page.
page_yaml() {
	awk -v number="$1" '/^```$/ { is_in = 0 } is_in; /^```yaml$/ { is_in = ++count == number }' "$PAGE"
}

# page_commands NUMBER: the lines with a prompt in that block.
page_commands() {
	awk -v number="$1" '{ is_command = /^    [a-z]*\$ /; count += is_command && !is_in; is_in = is_command || (is_in && /^    /) }
		is_command && count == number' "$PAGE"
}

# ---- machines ----

service_start() {
	: >"$(node_log "$1")"
	ip netns exec "$(net_name "$1")" env RUNTIME_DIRECTORY="$WORK/$1/var/lib/godwit" setpriv --reuid=nobody --regid=nogroup \
		--clear-groups "$WORK/bin/$(basename "$GODWITD")" --config "$(configuration "$1")" >"$(node_log "$1")" 2>&1 &
	echo $! >"$WORK/$1.pid"
	echo $! >>"$WORK/pids"
	wait_until $READY_S_MAX node_is_ready "$1"
}

# As the package leaves it.
machine_create() {
	net_create "$1"
	link_create "$1" eth0 hub "$1"0
	ip -n "$(net_name hub)" link set "$1"0 master switch
	ip -n "$(net_name "$1")" address add "10.0.0.${NUMBERS[$1]}/24" dev eth0
	mkdir -p "$WORK/$1/etc/godwit"
	install -d -o nobody "$WORK/$1/var/lib/godwit"
	localize "$1" <"$TOP/scripts/service/godwitd.yaml" >"$(configuration "$1")"
	: >"$WORK/$1/exports"
	service_start "$1"
}

# type_at MACHINE COMMAND: in its shell, which remembers exports.
type_at() {
	case $2 in
	'sudo systemctl restart godwitd')
		node_stop "$1"
		service_start "$1"
		;;
	export*) echo "$2" >>"$WORK/$1/exports" ;;
	*)
		in_net "$1" env -C "$WORK/$1" PATH="$WORK/bin:$PATH" BASH_ENV=exports timeout 90 \
			bash -eo pipefail -c "$(localize "$1" <<<"${2#sudo }")" >>"$WORK/output" 2>&1
		;;
	esac
}

# block_is_true: runs the current block of commands, with its output in $WORK/output, and compares that with the page.
block_is_true() {
	local prompt command machine
	page_commands "$BLOCK" >"$WORK/block"
	[ -s "$WORK/block" ] || fail "the page has no block $BLOCK"
	: >"$WORK/output"
	while read -r -u 3 prompt command; do
		case $prompt in '$') prompt=a ;; 'all$') prompt='a b c' ;; esac
		for machine in ${prompt%$}; do
			type_at "$machine" "$command" || return 1
		done
	done 3<"$WORK/block"
	python3 "$TOP/tests/integration/page.py" "$PAGE" --compare "$BLOCK" <"$WORK/output"
}

# follow: the next block.
follow() {
	BLOCK=$((BLOCK + 1))
	block_is_true || fail "block $BLOCK of the page is not true"
}

# follow_patiently: the next block, which the reader may have to repeat.
follow_patiently() {
	BLOCK=$((BLOCK + 1))
	wait_until 30 block_is_true
}

# has_shares MACHINE "21 21 22": and all is well.
has_shares() {
	[ "$(ctl "$1" nodes | awk 'NR > 1 { print $4 }' | sort -n | paste -sd ' ')" = "$2" ] && ctl "$1" cluster check >/dev/null
}

test_the_first_page_leads_to_a_cluster_that_survives_a_machine() {
	local machine
	BLOCK=0
	chmod 755 "$WORK"
	install -D -t "$WORK/bin" "$GODWITD" "$GODWITCTL"
	net_create hub
	ip -n "$(net_name hub)" link add switch up type bridge
	for machine in a b c; do
		machine_create $machine
	done
	follow
	page_yaml 1 >>"$(configuration a)"
	follow
	expect_equal "Redis' port" "$(in_net a redis-cli get greeting)" hello

	follow
	cp -p "$WORK/a/cluster.key" "$WORK/b"
	cp -p "$WORK/a/cluster.key" "$WORK/c"
	for machine in a b c; do
		page_yaml 2 | sed -E "/# own/ { s/: a /: $machine /; s/10.0.0.1/10.0.0.${NUMBERS[$machine]}/ }" | localize $machine \
			>"$(configuration $machine)"
	done
	follow
	follow_patiently
	follow_patiently
	expect_equal "without an address" "$(in_net a "$GODWITCTL" --timeout 10s get greeting)" hello
	follow
	wait_until 30 has_shares b "21 21 22"
	expect_match "memcached's port of c" "$(printf 'get visits\r\nquit\r\n' | in_net b nc 10.0.0.3 11211)" '^VALUE visits'
	in_net b env GODWIT_SERVER=10.0.0.1,10.0.0.2,10.0.0.3 "$BUILD/godwit-bench" --load 1k --duration 0 --quiet >"$WORK/load.log" 2>&1

	# Nothing tells the others that the process has ended.
	ip -n "$(net_name hub)" link set a0 down
	node_kill a
	follow
	expect_equal "commands that were not run" "$(page_commands $((BLOCK + 1)))" ""
	expect_equal "keys" "$(ctl c --server 10.0.0.3 --timeout 30s count)" 1002
	ctl c --server 10.0.0.3 --timeout 30s set greeting again >/dev/null

	ip -n "$(net_name hub)" link set a0 up
	service_start a
	wait_until 30 has_shares a "21 21 22"
	expect_equal "what was written while it was off" "$(ctl a --server 10.0.0.1 get greeting)" again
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
	wait_until 30 has_shares a "32 32"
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
	wait_until 10 ctl a cluster check >/dev/null
	expect_equal "health" "$(health a)" 200
	expect_match "its data address is found" "$(in_net a "$GODWITCTL" --timeout 10s ping)" '^127.0.0.2:7700 answers'
	node_kill a
	expect_equal "exit code" "$(code_of in_net a "$GODWITCTL" --timeout 200ms get greeting)" 3
	expect_match "hint" "$(cat "$WORK/output")" '--server HOST.* names another node'
}

run_tests
