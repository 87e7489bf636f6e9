#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# This build offers all that the releases in tests/surface offered, and opens the files that they wrote.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/surface/scenes.sh
. "$TOP/tests/surface/scenes.sh"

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
	mkdir "$WORK/release"
	sed 's/data.udp_port = 7700/data.udp_port = 7701/; s/get --raw/get --bare/' "${RELEASES[0]}/surface.txt" >"$WORK/release/surface.txt"
	expect_equal "exit code" "$(code_of look programs --records "$WORK")" 1
	expect_equal "findings" "$(sed -n 's/.* lacks: //p' "$WORK/output" | paste -sd ,)" "data.udp_port = 7701,get --bare"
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
		python3 "$TOP/tests/surface/unpack_votes.py" "$1/n$i.snapshot.votes.gz" "$WORK/n$i.snapshot.votes"
	done
}

# Every release since 0.4.0 has stored these hashes.
expect_hashes() {
	expect_equal "fields" "$(in_net a redis-cli --csv hgetall hash)" '"name","value","empty","","\xff\x00","\x00\xfe"'
	expect_equal "a large field" "$(in_net a redis-cli hget large-hash first)" "$(seq -s , 2500)"
	expect_equal "a field in another database" "$(in_net a redis-cli -n 3 hget hash database)" 3
}

test_stored_backups_are_restored_whole() {
	local backup
	three_members
	order rebalance --by count
	for backup in "$TOP"/tests/surface/*/items.backup; do
		ctl a backup check "$backup" >"$WORK/output"
		ctl a restore "$backup" >"$WORK/output" 2>&1
		stored_contents | diff "${backup%/*}/contents.txt" - || fail "the cluster differs from the one that wrote $backup"
		expect_hashes
		send POST flush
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
		stored_contents | diff "$release/contents.txt" - || fail "the cluster differs from the one that wrote $release"
		[ "${release##*/}" = 0.3.0 ] || expect_hashes
		for i in 1 2 3; do
			! logged a/$i 'its votes\|as a new member' || fail "n$i has discarded votes"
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
