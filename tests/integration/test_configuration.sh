#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Mistakes of the operator: each is one line that says where, what, and what to do; nothing is left behind.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"

# refused CODE REGEX ARGUMENT...: godwitd must refuse to start with this exit code, and the only line of level error, or the
# only line at all, must match.
refused() {
	local code=$1 regex=$2
	shift 2
	expect_equal "exit code of godwitd $*" \
		"$(code_of in_net a timeout 30 "$GODWITD" "${NODE_DEFAULTS[@]}" "$@")" "$code"
	expect_match "message of godwitd $*" "$(cat "$WORK/output")" "$regex"
	expect_equal "lines of error of godwitd $*" \
		"$(grep -vc ' \(info\|warning\) ' "$WORK/output")" 1
}

test_check_config_names_file_line_key_and_what_was_expected() {
	net_create a
	printf 'data:\n  workers: 65\n  adress: 10.0.0.1/24\n' >"$WORK/bad.yaml"
	expect_equal "exit code" "$(code_of "$GODWITD" --check-config -c "$WORK/bad.yaml")" 2
	expect_equal "messages" "$(cat "$WORK/output")" \
		"$WORK/bad.yaml:2: data.workers: expected a number, 1..64, not '65'
$WORK/bad.yaml:3: data.adress: unknown key; did you mean data.address? godwitd --help-config lists all keys"
}

test_the_example_is_good_and_print_config_reads_back() {
	use_defaults_of_users
	export STATE_DIRECTORY=$WORK
	expect_equal "exit code" "$(code_of "$GODWITD" --check-config -c "$TOP/docs/godwitd.yaml")" 0
	"$GODWITD" --print-config --set data.workers=3 --set data.cores=0-2 >"$WORK/printed.yaml"
	expect_equal "exit code" "$(code_of "$GODWITD" --check-config -c "$WORK/printed.yaml")" 0
	"$GODWITD" --print-config -c "$WORK/printed.yaml" >"$WORK/again.yaml"
	cmp "$WORK/printed.yaml" "$WORK/again.yaml" || fail "what is printed does not read back"
}

test_check_config_refuses_an_mtu_that_the_port_cannot_carry() {
	net_create a
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" --check-config --set data.mtu=1505)" 1
	expect_match "message" "$(cat "$WORK/output")" 'data.mtu: a tap port carries at most 1504, not 1505'
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" --check-config --set data.mtu=1501 --set data.port.kind=memif \
		--set "data.port.device=$WORK/memif")" 1
	node_start a --set data.mtu=1504
}

# check_refuses PATTERN [ARGUMENT...]: --check-config ends with 1 and says so; $FILES limits its open files.
check_refuses() {
	expect_equal "exit code" "$(code_of in_net a prlimit --nofile="${FILES:-1024}" "$GODWITD" --check-config "${@:2}")" 1
	expect_match "message" "$(cat "$WORK/output")" "$1"
}

test_check_config_refuses_what_would_not_start() {
	local sockets=(--set data.port.kind=socket --set data.address=127.0.0.1/8 --set cluster.insecure_bus=on --set cluster.bootstrap=on)
	net_create a
	in_net a ip link add near type veth peer name far
	check_refuses 'the interface has an MTU of 1500, not 9000' --set data.port.kind=af_packet --set data.port.device=near --set data.mtu=9000
	check_refuses "interface name 'a%d' has" --set 'data.port.device=a%d'
	check_refuses 'admin.listen has the same address' "${sockets[@]}" --set cluster.listen=127.0.0.1:7780
	check_refuses 'a worker .* has the same address' "${sockets[@]}" --set cluster.listen=127.0.0.1:7701 --set data.workers=2
	check_refuses 'admin.listen has the same address' --set memcached.listen=127.0.0.1:7780
	check_refuses 'exists and is no socket' --set "memcached.listen=$WORK"
	FILES=128 check_refuses 'may open only 128 files' --set memcached.listen=127.0.0.1:11211 --set tcp.threads=63
	FILES=128 check_refuses 'may open only 128 files' --set data.workers=32
	expect_equal "exit code of the start" "$(code_of in_net a prlimit --nofile=128 "$GODWITD" --set data.workers=32)" 1
	expect_match "message" "$(cat "$WORK/output")" 'may open only 128 files'
}

test_check_config_looks_at_this_machine() {
	net_create a
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" --check-config --set storage.memory=4T --set data.port.kind=af_packet \
		--set data.port.device=absent0 --set admin.token_file=/nonexistent --set cluster.listen=10.9.9.9:7800 \
		--set "cluster.key_file=$WORK")" 1
	expect_equal "messages" "$(sed 's/[0-9]* MiB/N MiB/g' "$WORK/output")" \
		"--set: admin.token_file: cannot read /nonexistent: No such file or directory
--set: cluster.key_file: cannot read $WORK: Is a directory
--set: data.port.device: no network interface 'absent0': 'ip link' lists all interfaces
--set: storage.memory: this machine has N MiB of memory; N MiB for items and N MiB for packets are more
--set: cluster.listen: this machine does not have this address: 'ip address' lists those it has"
}

test_check_config_warns_of_a_token_with_a_name_before_it() {
	net_create a
	(umask 077 && echo 'token: 0123456789abcdef' >"$WORK/token")
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" --check-config --set "admin.token_file=$WORK/token")" 0
	expect_match "warning" "$(cat "$WORK/output")" 'warning admin: the token contains spaces'
}

test_every_action_refuses_a_doubtful_value() {
	local action doubtful=(--set data.port.kind=socket --set cluster.zone=null --set data.allow=)
	net_create a
	for action in --check-config --print-config --set=log.level=info; do
		expect_equal "exit code" "$(code_of in_net a timeout 60 "$GODWITD" $action "${doubtful[@]}")" 2
		expect_match "errors" "$(cat "$WORK/output")" '^--set: cluster.zone: this word would be the name.*--set: data.allow: the list is empty'
	done
}

test_check_config_tells_an_address_in_use() {
	net_create a
	node_start a --set node.name=other
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" --check-config --set data.port.device=godwit1)" 1
	expect_match "message" "$(cat "$WORK/output")" 'admin.listen: this address is in use'
	expect_equal "exit code for the node that runs" "$(code_of in_net a "$GODWITD" --check-config --set node.name=other)" 0
	node_stop a
}

test_check_config_is_not_misled_by_a_killed_node() {
	net_create a
	node_start a --set node.name=other
	node_kill a
	# the rival also keeps a godwitd that has ended as a zombie
	ip netns exec "$(net_name a)" python3 -c 'import os, signal, socket, sys
os.waitid(os.P_PID, os.spawnl(os.P_NOWAIT, sys.argv[1], "godwitd", "--version"), os.WEXITED | os.WNOWAIT)
s = socket.create_server(("127.0.0.1", 7780)); print("listening", flush=True); signal.pause()' "$GODWITD" >"$WORK/rival" &
	echo $! >>"$WORK/pids"
	wait_until 10 grep -qs listening "$WORK/rival"
	expect_equal "exit code" "$(code_of in_net a "$GODWITD" --check-config --set node.name=other)" 1
	expect_match "message" "$(cat "$WORK/output")" 'admin.listen: this address is in use'
}

# What PyYAML makes of a configuration: no quotation marks that it does not need, and its own words.
test_a_configuration_comes_back_from_other_tools() {
	"$GODWITD" --print-config --set data.mac=02:10:11:12:13:14 --set node.name=0123 |
		sed "s/: on\$/: true/; s/: off\$/: false/; s/: none\$/: null/" >"$WORK/tools.yaml"
	expect_equal "exit code" "$(code_of "$GODWITD" --check-config -c "$WORK/tools.yaml")" 0
	expect_match "name" "$("$GODWITD" --print-config -c - <"$WORK/tools.yaml")" "name: '0123'"
}

test_help_and_version() {
	expect_match "help" "$("$GODWITD" --help)" '--check-config'
	expect_match "help of options" "$("$GODWITD" --help-config)" 'data.port.kind'
	local commit="" program
	[ ! -e "$TOP/.git" ] || commit=' \(commit [0-9a-f]{8,}\)'
	for program in godwitd godwitctl godwit-bench; do
		expect_match "version" "$("$BUILD/$program" --version)" "^$program $(cat "$TOP/VERSION")$commit\$"
	done
	expect_equal "exit code of a wrong option" "$(code_of "$GODWITD" --wrong)" 2
	! "$GODWITD" --print-config >/dev/full 2>"$WORK/output" || fail "a full disk goes unnoticed"
	expect_equal "exit code of a wrong command" "$(code_of "$GODWITCTL" wrong)" 2
}

test_what_the_machine_lacks_is_named() {
	net_create a
	refused 1 "storage.memory: this machine has [0-9]+ MiB" --set storage.memory=4T
	refused 1 "data.cores: expected CPUs that this process may use" --set data.cores=1000
	refused 1 "storage.huge_pages: [0-9]+ free huge pages are needed, there are [0-9]+: run" \
		--set storage.huge_pages=on --set storage.memory=4T
	refused 1 "EAL argument --no-huge: godwitd decides this" -- --no-huge
}

test_a_file_that_is_none_is_named() {
	net_create a
	refused 2 "/nonexistent.yaml: cannot read the file: No such file" -c /nonexistent.yaml
	refused 2 "$WORK: cannot read the file: Is a directory" -c "$WORK"
}

test_an_interface_that_exists_is_not_taken() {
	net_create a
	in_net a ip tuntap add dev godwit0 mode tap
	refused 1 "interface godwit0 exists already" --set data.port.device=godwit0
	in_net a ip link show godwit0 >/dev/null || fail "the foreign interface is gone"
}

test_an_interface_that_is_missing_is_named() {
	net_create a
	refused 1 "no network interface 'absent0'" --set data.port.kind=af_packet \
		--set data.port.device=absent0
}

test_queues_that_nobody_would_serve_are_named() {
	net_create a
	net_create b
	link_create a eth0 b eth0 2
	refused 1 "interface eth0 receives on 2 queues, of which 1 would be served: run 'ethtool -L eth0 tx 1 rx 1'" \
		--set data.port.kind=af_xdp --set data.port.device=eth0
}

test_the_admin_port_in_use_is_named() {
	net_create a
	node_start a
	refused 1 "admin address 127.0.0.1:7780 is in use" --set data.port.device=godwit1 \
		--set data.address=10.78.0.2/24
	! in_net a ip link show godwit1 >/dev/null 2>&1 || fail "the interface is left behind"
	node_stop a
}

test_a_memif_socket_in_use_is_named() {
	net_create a
	node_start a --set data.port.kind=memif --set "data.port.device=$WORK/m.sock"
	refused 1 "another process serves memif on $WORK/m.sock" --set data.port.kind=memif \
		--set "data.port.device=$WORK/m.sock" --set admin.listen=127.0.0.1:7781
	node_stop a
}

test_a_memif_socket_without_its_folder_is_named() {
	net_create a
	refused 1 "cannot create memif socket $WORK/none/m.sock: there is no such directory" \
		--set data.port.kind=memif --set "data.port.device=$WORK/none/m.sock"
	chmod 755 "$WORK"
	install "$GODWITD" "$WORK/godwitd"
	expect_equal "exit code" "$(code_of in_net a setpriv --reuid=nobody --regid=nogroup --clear-groups \
		"$WORK/godwitd" "${NODE_DEFAULTS[@]}" --set data.port.kind=memif \
		--set "data.port.device=$WORK/m.sock")" 1
	expect_match "message" "$(cat "$WORK/output")" \
		'cannot create memif socket .* \(Permission denied\): choose a path in a directory this user may write to'
}

test_a_missing_privilege_is_named() {
	net_create a
	chmod 755 "$WORK"
	install "$GODWITD" "$WORK/godwitd"
	expect_equal "exit code" "$(code_of in_net a setpriv --reuid=nobody --regid=nogroup \
		--clear-groups "$WORK/godwitd" "${NODE_DEFAULTS[@]}" --set data.port.kind=tap)" 1
	expect_match "message" "$(cat "$WORK/output")" \
		'error dataplane: cannot create a tap interface .* run as root or with CAP_NET_ADMIN'
}

test_a_bad_token_file_is_named() {
	net_create a
	refused 1 "admin.token_file: cannot read /nonexistent" --set admin.token_file=/nonexistent
	echo short >"$WORK/token"
	refused 1 "expected a token of at least 16 characters" --set "admin.token_file=$WORK/token"
	refused 2 "admin.listen: expected a loopback address; any other address needs admin.token_file" \
		--set admin.listen=0.0.0.0:7780
}

test_a_token_opens_the_admin_address_to_others() {
	net_create a
	echo "a token of more than 16 characters" >"$WORK/token"
	node_start a --set admin.listen=0.0.0.0:7780 --set "admin.token_file=$WORK/token"
	expect_equal "exit code without token" "$(code_of ctl a --admin 10.77.0.1:7780 status)" 5
	expect_match "message" "$(cat "$WORK/output")" 'answered 401: .*--token-file FILE, or set GODWIT_TOKEN_FILE'
	echo "the token of another cluster" >"$WORK/other"
	expect_equal "exit code with another token" "$(code_of ctl a --token-file "$WORK/other" nodes)" 5
	expect_match "message" "$(cat "$WORK/output")" "the token in $WORK/other is not this node's: give --token-file"
	expect_equal "exit code with token" "$(code_of ctl a --admin 10.77.0.1:7780 \
		--token-file "$WORK/token" status)" 0
	expect_equal "health without token" "$(in_net a curl -s -o /dev/null -w '%{http_code}' http://10.77.0.1:7780/v1/health)" 200
	node_stop a
}

test_a_file_without_end_or_bottom_is_refused() {
	expect_equal "exit code" "$(yes '# more' | code_of timeout 20 "$GODWITD" --check-config --config -)" 2
	expect_match "message" "$(cat "$WORK/output")" 'is larger than 256 KiB'
	head -c 200000 /dev/zero | tr '\0' '[' >"$WORK/deep.yaml"
	expect_equal "exit code" "$(code_of timeout 20 "$GODWITD" --check-config --config "$WORK/deep.yaml")" 2
	expect_match "message" "$(cat "$WORK/output")" 'deep.yaml:1: lists and sections are nested more than 32 deep'
}

run_tests
