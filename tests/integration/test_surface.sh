#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# This build offers all names of tests/surface/surface.txt, and opens the files that the releases in tests/surface wrote.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/surface/scenes.sh
. "$TOP/tests/surface/scenes.sh"

RECORD=$TOP/tests/surface/surface.txt
RELEASES=("$TOP"/tests/surface/[0-9]*)

test_options_flags_commands_and_the_chart_are_kept() {
	net_create a
	look programs
}

test_the_names_of_the_python_package_are_kept() {
	skip_when_sanitized
	net_create a
	look python
}

test_routes_fields_columns_and_metrics_are_kept() {
	play_cluster
}

test_a_changed_default_and_a_lost_flag_are_noticed() {
	net_create a
	sed 's/data.udp_port = 7700/data.udp_port = 7701/; s/get --raw/get --bare/' "$RECORD" >"$WORK/surface.txt"
	expect_equal "exit code" "$(code_of look programs --record "$WORK/surface.txt")" 1
	expect_equal "findings" "$(sed -n 's/.* lacks: //p' "$WORK/output" | paste -sd ,)" "data.udp_port = 7701,get --bare"
}

test_a_new_list_gains_the_present_names_and_loses_the_others() {
	net_create a
	sed 's/get --raw/get --bare/' "$RECORD" >"$WORK/surface.txt"
	look programs --record "$WORK/surface.txt" --write
	diff "$RECORD" "$WORK/surface.txt" >"$WORK/output" || fail "surface.txt is not what this build offers: run make reference"
}

# as_user FOLDER NAME COMMAND...
as_user() {
	in_net a redis-cli --no-auth-warning --user "$2" --pass "$(cat "$1/$2.secret")" "${@:3}" 2>&1
}

test_stored_users_keep_their_secrets_and_rights() {
	local release
	net_create a
	for release in "${RELEASES[@]}"; do
		play_login "$release"
		wait_until 10 logged a 'resp: clients can connect'
		expect_equal "a write of web" "$(as_user "$release" web set session:1 a)" OK
		expect_equal "a write with its second prefix" "$(as_user "$release" web set cart:1 b)" OK
		expect_match "a write of web to another key" "$(as_user "$release" web set other c)" NOPERM
		expect_equal "a read of reader" "$(as_user "$release" reader get cart:1)" b
		expect_match "a write of reader" "$(as_user "$release" reader set cart:1 c)" NOPERM
		expect_match "a read without a user" "$(in_net a redis-cli get cart:1)" NOAUTH
		node_stop a
	done
}

# unpack_members FOLDER
unpack_members() {
	local i
	for i in 1 2 3; do
		install -m 600 "$1/n$i.snapshot" "$WORK"
		[ ! -e "$1/n$i.snapshot.kept" ] || install -m 600 "$1/n$i.snapshot.kept" "$WORK"
		python3 "$TOP/tests/surface/unpack_votes.py" "$1/n$i.snapshot.votes.gz" "$WORK/n$i.snapshot.votes"
	done
}

# Every release since 0.4.0 has stored these hashes.
expect_hashes() {
	expect_equal "fields" "$(redis --csv hgetall hash)" '"name","value","empty","","\xff\x00","\x00\xfe"'
	expect_equal "a large field" "$(redis hget large-hash first)" "$(seq -s , 2500)"
	expect_equal "a field in another database" "$(redis -n 3 hget hash database)" 3
}

test_stored_backups_are_restored_whole() {
	local backup
	three_members
	order rebalance --by count
	for backup in "$TOP"/tests/surface/*/{,init*/}items.backup; do
		ctl a backup check "$backup" >"$WORK/output"
		ctl a restore "$backup" >"$WORK/output" 2>&1
		stored_contents | diff "${backup%/*}/contents.txt" - || fail "the cluster differs from the one that wrote $backup"
		expect_hashes
		send POST flush
	done
}

test_stored_payloads_of_dump_are_restored() {
	local dumps
	three_members
	for dumps in "$TOP"/tests/surface/*/dumps.txt; do
		expect_equal "replies" "$(redis <"$dumps" | uniq)" OK
		expect_equal "a string" "$(redis get key-7)" value-7
		expect_equal "a large string" "$(redis get large)" "$(seq -s , 3000)"
		expect_hashes
		send POST flush
	done
}

# expect_opened_whole FOLDER: the three members have started from its files. They are killed afterwards.
expect_opened_whole() {
	local i
	stored_contents | diff "$1/contents.txt" - || fail "the cluster differs from the one that wrote $1"
	[ "${1##*/}" = 0.3.0 ] || expect_hashes
	for i in 1 2 3; do
		! logged a/$i 'its votes\|as a new member' || fail "n$i has discarded votes"
		! logged a/$i 'the file of its copies is damaged' || fail "n$i has not read all its kept copies"
		[ ! -e "$1/n$i.snapshot.kept" ] || logged a/$i 'read the copies of its last stop.* records=[1-9]' || fail "n$i has read no kept copy"
		node_kill a/$i
	done
}

test_stored_snapshots_and_votes_open_whole() {
	local release i
	net_create a
	for release in "${RELEASES[@]}"; do
		unpack_members "$release"
		for i in 1 2 3; do
			member $i
		done
		wait_until 30 has_all_backups
		wait_until 30 is_well a
		expect_opened_whole "$release"
	done
}

# unpack_init FOLDER: signs the stored certificates again with today's date, because they would expire.
unpack_init() {
	install -D -m 600 -t "$WORK/init" "$1"/{godwitd.yaml,users,*.key,*.secret}
	openssl x509 -in "$1/ca.pem" -key "$1/ca.key" -days 365 -out "$WORK/init/ca.pem"
	openssl x509 -in "$1/node.pem" -x509toreq -key "$1/node.key" -copy_extensions copy |
		openssl x509 -req -copy_extensions copy -CA "$WORK/init/ca.pem" -CAkey "$1/ca.key" -days 365 -out "$WORK/init/node.pem" 2>"$WORK/output"
}

# replace_users_guests: takes the step of docs/reference/upgrading.md for the files of `init --trust`. The node refuses them without it.
replace_users_guests() {
	local file=$WORK/init/godwitd.yaml
	grep -q '^  guests: on' "$file" || return 0
	expect_equal "exit code with users.guests" "$(code_of "$GODWITD" --print-config --config "$file")" 2
	expect_match "its remedy" "$(cat "$WORK/output")" 'users.guests: .*add the line .all write none \*. to users.file'
	echo 'all write none *' >>"$WORK/init/users"
	sed -i '/^  guests\(_comment\)\?:/d' "$file"
}

test_a_stored_cluster_of_init_starts_with_its_slots_and_kept_copies() {
	local folder
	net_create a
	for folder in "$TOP"/tests/surface/*/init; do
		unpack_init "$folder"
		unpack_members "$folder"
		members_of_init
		expect_equal "a read of a cluster client" "$(redis -c -p 7380 get key-7)" value-7
		expect_opened_whole "$folder"
	done
}

# ctl_by_stored_variables FOLDER ARGUMENT...: runs godwitctl with only the variables of the folder's godwitctl.env.
ctl_by_stored_variables() (
	unset "${!GODWIT_@}"
	eval "$(sed "s,/etc/godwit,$WORK/init," "$1/godwitctl.env")"
	in_net a "$GODWITCTL" "${@:2}"
)

test_a_stored_store_of_init_serves_its_trusted_network() {
	local folder
	net_create a
	for folder in "$TOP"/tests/surface/*/init-trust; do
		unpack_init "$folder"
		replace_users_guests
		unpack_members "$folder"
		members_of_init
		expect_equal "a read without a login" "$(in_net a redis-cli get key-7)" value-7
		expect_equal "a read of a cluster client without a login" "$(in_net a redis-cli -c -p 7379 get key-8)" value-8
		ctl_by_stored_variables "$folder" cluster status >"$WORK/output"
		expect_opened_whole "$folder"
	done
}

test_a_stored_cache_of_init_serves_its_trusted_network() {
	local folder i
	net_create a
	for folder in "$TOP"/tests/surface/*/init-cache; do
		unpack_init "$folder"
		replace_users_guests
		members_of_init
		expect_equal "a write without a login" "$(in_net a redis-cli set key value)" OK
		expect_equal "a read of godwitctl" "$(ctl_by_stored_variables "$folder" get key)" value
		for i in 1 2 3; do
			node_kill a/$i
		done
	done
}

test_the_log_says_why_votes_are_discarded() {
	net_create a
	unpack_members "${RELEASES[0]}"
	truncate -s 8192 "$WORK/n1.snapshot.votes"
	member 1
	wait_until 10 logged a/1 'votes as a new member.*cut short'
	printf 12345678 | dd of="$WORK/n2.snapshot.votes" conv=notrunc status=none
	member 2
	wait_until 10 logged a/2 'discards one of the two slots.*checksum'
	node_kill a/1
	node_kill a/2
	rm "$WORK/n3.snapshot"
	member 3 --set cluster.join=none --set cluster.bootstrap=on
	wait_until 10 logged a/3 'discards the file of its votes, which is of another cluster'
}

run_tests
