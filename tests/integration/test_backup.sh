#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# godwitctl backup and restore are complete, or say that they are not. The tests of procedures add crashes, cuts and pauses under load.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "$0")/production_lib.sh"
# shellcheck source=tests/integration/release_lib.sh
. "$(dirname "$0")/release_lib.sh"
# shellcheck source=tests/integration/backup_lib.sh
. "$(dirname "$0")/backup_lib.sh"

# backed_up_single COUNT: node 1 has so many items, and so has $WORK/backup.
backed_up_single() {
	net_create a
	single 1
	numbered_items "$1" | at 1 import 2>"$WORK/output"
	expect_outcome 0 "the backup is complete: $1 items" at 1 backup "$WORK/backup"
}

test_random_items_and_databases_come_back_the_same() {
	local back
	net_create a
	single 1 --set memcached.listen=127.0.0.1:11211 --set resp.listen=6379
	wait_until 10 logged a/1 'memcached: clients can connect'
	for back in "restore -" "restore - --overwrite" import; do
		in_net a python3 "$TOP/tests/integration/export_items.py" round_trip "$GODWITCTL" 3 "backup -" "$back"
		at 1 flush
	done
	printf 'SET k zero\nSELECT 15\nSET k last\nSET "" empty\nSET %0400d long\n' 0 | in_net a redis-cli >"$WORK/output"
	expect_outcome 0 '"state": "complete", "items": 4,' at 1 -o json backup "$WORK/backup"
	at 1 flush
	iconv -t UTF-16 "$WORK/backup" | expect_outcome 5 'to UTF-8 with iconv' at 1 restore -
	sed 's/$/\r/; 1s/^/\xef\xbb\xbf/' "$WORK/backup" | expect_outcome 0 '4 items stored' at 1 restore -
	expect_equal "values" "$(printf 'GET k\nSELECT 15\nGET k\nGET ""\nGET %0400d\n' 0 | in_net a redis-cli | xargs)" "zero OK last empty long"
}

test_a_restore_keeps_newer_values_and_can_be_repeated() {
	backed_up_single 1000
	at 1 set brief old --ttl 3s >/dev/null
	at 1 backup "$WORK/backup" >/dev/null
	wait_until 5 eval '! at 1 exists brief >/dev/null 2>&1'
	single 2 --set storage.partitions=4
	at 2 set kept:7 newer >/dev/null
	at 2 set brief newer >/dev/null
	numbered_items 499 | grep -v '"kept:7"' | at 2 import 2>"$WORK/output"
	expect_outcome 0 'the restore is complete: .* 1 expired' at 2 restore "$WORK/backup"
	expect_outcome 0 ' 0 items stored, 1000 kept' at 2 restore "$WORK/backup"
	expect_equal "newer values" "$(at 2 get kept:7) $(at 2 get brief)" "newer newer"
	expect_outcome 0 ' 1000 items stored, 0 kept' at 2 restore --overwrite "$WORK/backup"
	at 2 export >"$WORK/export" 2>"$WORK/output"
	expect_numbered_items 1000 "$WORK/export"
}

test_a_damaged_file_restores_nothing() {
	backed_up_single 1000
	at 1 flush
	expect_outcome 0 'complete: 1000 items' "$GODWITCTL" backup check "$WORK/backup"
	sed '900s/00000/00100/' "$WORK/backup" >"$WORK/damaged"
	expect_outcome 1 'damaged at line 900' "$GODWITCTL" backup check "$WORK/damaged"
	expect_outcome 5 'nothing was restored' at 1 restore "$WORK/damaged"
	gzip <"$WORK/backup" | expect_outcome 5 'Unpack a compressed one' at 1 restore -
	expect_outcome 5 'need -i' at 1 restore - </dev/null
	expect_outcome 5 'Is a directory' at 1 restore "$WORK"
	expect_outcome 2 "the option '--force' is unknown" at 1 restore --force "$WORK/backup"
	expect_equal "keys" "$(at 1 keys)" ""
}

test_a_damaged_pipe_restores_nothing() {
	local bad
	backed_up_single 1000
	at 1 flush
	sed '900s/00000/00100/' "$WORK/backup" >"$WORK/damaged"
	head -n -1 "$WORK/backup" >"$WORK/cut-between-lines"
	head -c -2000 "$WORK/backup" >"$WORK/cut-in-a-line"
	mkfifo "$WORK/fifo"
	for bad in "$WORK"/{damaged,cut-between-lines,cut-in-a-line}; do
		expect_outcome 5 'nothing was restored' at 1 restore - < <(cat "$bad")
		expect_outcome 5 'nothing was restored' at 1 restore --overwrite /dev/stdin < <(cat "$bad")
		expect_outcome 5 'nothing was restored' at 1 restore <(cat "$bad")
		cat "$bad" >"$WORK/fifo" &
		expect_outcome 5 'nothing was restored' at 1 restore "$WORK/fifo"
	done
	expect_outcome 5 'damaged at line 900' at 1 restore <(cat "$WORK/damaged")
	expect_equal "keys" "$(at 1 keys)" ""
}

# restore_in_a_pod FOLDER: as in a container that can write only to its working directory FOLDER, and to /dev/shm.
restore_in_a_pod() {
	in_net a unshare --mount sh -ec 'mount --bind /var/tmp /var/tmp; mount -o remount,bind,ro /var/tmp; cd "$1"; shift; exec "$@"' - "$1" \
		env TMPDIR=/dev/shm "$GODWITCTL" --server 127.0.0.1 --admin http://127.0.0.1:7780 restore - < <(cat "$WORK/backup")
}

test_a_pipe_is_copied_to_the_volume_of_a_read_only_container() {
	backed_up_single 1000
	at 1 flush
	expect_outcome 5 'set TMPDIR to a writable directory on a disk.*nothing was restored' restore_in_a_pod /dev/shm
	expect_outcome 0 '1000 items stored' restore_in_a_pod "$BUILD"
}

test_a_backup_that_fails_leaves_the_older_file() {
	backed_up_single 1000
	cp "$WORK/backup" "$WORK/good"
	(ulimit -f 100 && expect_outcome 5 'File too large.*replaced no file' at 1 backup "$WORK/backup")
	expect_outcome 5 'No space left on device' eval 'at 1 backup - >/dev/full'
	expect_outcome 5 'No such file' at 1 backup "$WORK/none/backup"
	single 2
	expect_outcome 2 'not of the same cluster' at 1 --server 127.0.0.2 backup "$WORK/backup"
	expect_outcome 2 'not of the same cluster' at 1 --server 127.0.0.2 restore "$WORK/backup"
	cmp "$WORK/backup" "$WORK/good"
	expect_equal "files" "$(echo "$WORK"/backup*)" "$WORK/backup"
	hold_backup at 1
	node_kill a/1
	single 1
	expect_held_to_end 5 'the node has restarted'
	expect_outcome 1 'lacks its end' "$GODWITCTL" backup check "$WORK/backup"
}

test_a_full_target_is_an_error() {
	backed_up_single 20000
	single 2 --set storage.memory=16M
	expect_outcome 5 'do not fit.*raise storage.memory.*nothing was restored' at 2 restore "$WORK/backup"
	expect_outcome 5 'do not fit' at 2 restore --prepare <(cat "$WORK/backup")
	expect_outcome 5 'do not fit.*nothing was restored' at 2 restore <(cat "$WORK/backup")
	expect_equal "keys" "$(at 2 keys)" ""
	single 4 --set storage.memory=32M
	hold_restore at 4
	numbered_items 20000 | sed s/kept:/other:/ | at 4 import 2>"$WORK/output"
	expect_held_to_end 5 'names the full node.*restore has failed'
	single 3 --set storage.memory=16M --set storage.mode=cache
	expect_outcome 5 'will evict.*has evicted.*restore has failed' at 3 restore "$WORK/backup"
}

test_only_what_a_restore_adds_needs_room() {
	backed_up_single 12000
	single 2 --set storage.memory=16M
	expect_outcome 0 'has room' at 2 restore --prepare "$WORK/backup"
	expect_outcome 0 '12000 items stored' at 2 restore "$WORK/backup"
	wait_until 10 has_announced_items 2
	expect_outcome 0 '12000 kept' at 2 restore "$WORK/backup"
	expect_outcome 0 '12000 kept' at 2 restore <(cat "$WORK/backup")
	expect_outcome 0 '12000 items stored' at 2 restore --overwrite "$WORK/backup"
	at 1 flush
	numbered_items 12000 | sed s/kept:/other:/ | at 1 import 2>"$WORK/output"
	at 1 backup "$WORK/backup" >"$WORK/output"
	expect_outcome 5 'do not fit.*nothing was restored' at 2 restore "$WORK/backup"
	at 2 flush
	expect_outcome 0 '12000 items stored' at 2 restore "$WORK/backup"
}

test_the_copy_of_a_pipe_is_encrypted_and_needs_space() {
	local copy
	backed_up_single 1000
	at 1 flush
	(ulimit -f 500 && expect_outcome 5 'cannot be verified: set TMPDIR.*nothing was restored' at 1 restore <(cat "$WORK/backup"))
	TMPDIR=$WORK/none expect_outcome 5 "pipe to $WORK/none, .*nothing was restored" at 1 restore <(cat "$WORK/backup")
	expect_equal "keys" "$(at 1 keys)" ""
	ip netns exec "$(net_name a)" "$GODWITCTL" --server 127.0.0.1 --admin http://127.0.0.1:7780 restore <(held_pipe <"$WORK/backup") >"$WORK/held.log" 2>&1 &
	HELD=$!
	wait_until 20 test -e "$WORK/is-held"
	copy=$(find "/proc/$HELD/fd" -lname '*/godwit-* (deleted)')
	wait_until 10 test -s "$copy"
	expect_equal "readable keys" "$(grep -ac kept: "$copy")" 0
	expect_held_to_end 0 '1000 items stored'
}

has_announced_items() {
	[ "$(at "$1" -o json nodes | fields free_bytes)" -lt 5000000 ] 2>/dev/null
}

# crowded_items COUNT: prints items whose hash tags put them all into partitions that a has a copy of.
crowded_items() {
	ctl a -o json partitions | python3 -c '
import binascii, json, sys
rows = json.load(sys.stdin)["partitions"]
held = [row["partition"] for row in rows if "a" in [row["owner"], *row["backups"]]]
tags = {binascii.crc_hqx(b"%d" % tag, 0) % 16384 * len(rows) // 16384: tag for tag in range(20000)}
for i in range(int(sys.argv[1])):
    print(json.dumps({"key": "{%d}%d" % (tags[held[i % len(held)]], i), "value": "v" * 4000}))' "$1"
}

# restore_crowded COPIES COUNT: no reserve would let a take its share, as in a large cluster.
restore_crowded() {
	local node
	production_form --set storage.memory=32M --set cluster.copies="$1"
	single 9 --set storage.memory=128M
	crowded_items "$2" | at 9 import 2>"$WORK/output"
	at 9 backup "$WORK/backup" >"$WORK/output"
	for node in a b c; do
		GODWIT_TOKEN_FILE=$WORK/secrets/app.secret expect_outcome 5 'the right admin.*nothing was restored' item $node restore "$WORK/backup"
	done
	expect_outcome 0 "partitions to move.*is complete: $2 items stored" item b restore "$WORK/backup"
	cmp <(at 9 export 2>/dev/null | sort) <(item a export 2>/dev/null | sort)
}

test_copies_move_to_where_a_backup_fits() {
	restore_crowded 2 11400
	has_copies a 2
}

test_only_copies_move_to_where_a_backup_fits() {
	restore_crowded 1 22000
}

# Each write that can succeed is made, so all three nodes are full.
test_a_full_store_of_one_copy_fits_into_other_partitions() {
	local node options=(--set storage.memory=16M --set cluster.copies=1 --set storage.snapshot=none)
	PRODUCTION_PLAIN=1 production_form "${options[@]}"
	seq 20000 | awk '{ printf "set k%d 0 0 4000\r\n%04000d\r\n", $1, $1 }' | in_net hub nc -N 10.77.0.1 11211 >"$WORK/replies"
	expect_equal "late writes" "$(tail -n 100 "$WORK/replies" | grep -c ^STORED)" 0
	ctl a --server 10.77.0.1 backup "$WORK/backup" >"$WORK/output" 2>&1
	for node in a b c; do
		node_kill $node
	done
	PRODUCTION_OPTIONS+=(--set storage.partitions=32)
	production_start a b c
	wait_until 60 are_well a b c
	expect_outcome 0 "complete: $(grep -c ^STORED "$WORK/replies") items stored" ctl a --server 10.77.0.1 restore "$WORK/backup"
}

# The file has two sections, unless it is an array. The last item is too large for the cluster.
test_sections_of_a_file_are_stored_together() {
	production_form
	single 9 --set storage.value_size_max=2M
	numbered_items 9000 | at 9 import 2>"$WORK/output"
	at 9 backup "$WORK/backup" >"$WORK/output"
	numbered_items 1000 | item a import 2>"$WORK/output"
	expect_outcome 0 '8000 items stored, 1000 kept' item a restore - <"$WORK/backup"
	cmp <(at 9 export 2>/dev/null | sort) <(item a export 2>/dev/null | sort)
	sed '1s/^/[/; $!s/$/,/; $s/$/]/' "$WORK/backup" >"$WORK/array"
	expect_outcome 5 'does not begin as a backup' item a restore "$WORK/array"
	sed 's/$/\r/; 1s/^/\xef\xbb\xbf/' "$WORK/backup" >"$WORK/crlf"
	expect_outcome 0 ' 0 items stored, 9000 kept' item a restore "$WORK/crlf"
	head -c 1100000 /dev/zero | at 9 set "$(tail -n 2 "$WORK/backup" | grep -o 'kept:[0-9]*')" - >"$WORK/output"
	at 9 backup "$WORK/backup" >"$WORK/output"
	expect_outcome 5 "line $(grep -n value_base64 "$WORK/backup" | cut -d: -f1): .*value_size_max.*restore has failed" item a restore "$WORK/backup"
}

# A frame has room for one of these items.
test_items_share_long_requests_and_outlast_lost_frames() {
	local node requests
	production_form
	numbered_items 20000 | item a import 2>"$WORK/output"
	item a backup "$WORK/backup" >"$WORK/output" 2>&1
	requests=$(counter b requests)
	expect_outcome 0 '20000 kept' item a restore "$WORK/backup"
	expect_at_most "requests for a third of the items" $(($(counter b requests) - requests)) 4000
	item a flush >"$WORK/output" 2>&1
	for node in a b c; do
		in_net $node nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }
			add rule inet wall in ip saddr 10.77.0.254 meta l4proto udp numgen inc mod 100 == 99 drop'
	done
	expect_outcome 0 'is complete' in_net hub "$GODWITCTL" --server 10.77.0.1 --admin 10.77.0.1:7781 restore "$WORK/backup"
	item a export >"$WORK/export" 2>"$WORK/output"
	expect_numbered_items 20000 "$WORK/export"
}

count_gets() {
	echo $(($(counter a op_get) + $(counter b op_get) + $(counter c op_get)))
}

test_owners_send_their_items_unless_they_cannot_be_reached() {
	production_form
	numbered_items 3000 | item a import 2>"$WORK/output"
	expect_outcome 0 'complete: 3000 items' item a backup "$WORK/backup"
	expect_numbered_items 3000 "$WORK/backup"
	[ "$(count_gets)" -lt 1000 ] || fail "the backup has read $(count_gets) items one by one"
	in_net b nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }; add rule inet wall in iif data tcp dport 7781 drop'
	expect_outcome 0 'complete: 3000 items' item a backup "$WORK/backup"
	expect_numbered_items 3000 "$WORK/backup"
}

# expect_listings COUNT: the four commands that list tell of the numbered items.
expect_listings() {
	expect_equal "counted" "$(item a count)" "$1"
	expect_equal "counted by prefix" "$(item a count kept:)" "$1"
	expect_equal "listed" "$(item a keys | sort | cksum)" "$(seq -f kept:%g "$1" | sort | cksum)"
	expect_equal "largest" "$(item a largest | grep -c ' 1000B  kept:')" 20
	item a export kept: >"$WORK/export" 2>"$WORK/output"
	expect_numbered_items "$1" "$WORK/export"
}

# count_connections NET...: how many TCP connections have been opened from there.
count_connections() {
	local net
	for net; do
		in_net "$net" cat /proc/net/snmp
	done | awk '$1 == "Tcp:" { sum += $6 } END { print sum }'
}

# A relayed page would open a connection between the nodes.
test_listings_come_from_the_owners_unless_they_cannot_be_reached() {
	local before
	production_form
	numbered_items 3000 | item a import 2>"$WORK/output"
	before=$(count_connections hub a)
	expect_listings 3000
	[ $(($(count_connections hub a) - before)) -lt 100 ] || fail "the listings have opened a connection for each page"
	item b export kept: >"$WORK/export" 2>"$WORK/output"
	item c export kept: >"$WORK/export" 2>"$WORK/output"
	[ "$(count_gets)" -lt 300 ] || fail "the export has read $(count_gets) items one by one"
	in_net b nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }; add rule inet wall in iif data tcp dport 7781 drop'
	in_net c nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }; add rule inet wall in iif data tcp dport 7781 reject'
	expect_listings 3000
}

# has_records_size PARTITION REGEX
has_records_size() {
	in_net a curl -sS --cacert "$GODWIT_CA_FILE" -H "Authorization: Bearer $LOGIN_SECRET" -o "$WORK/page" \
		"https://127.0.0.1:7781/v1/keys?values=1&after=$1.0.0.0" && grep -aq "records_size.:$2" "$WORK/page"
}

# A replica may take over while the owner still has its lease from the leader.
test_an_owner_that_is_cut_off_sends_no_values() {
	local partition
	production_form
	numbered_items 3000 | item a import 2>"$WORK/output"
	partition=$(ctl a -o json partitions | fields partition owner | awk '$2 == "a" { last = $1 } END { print last }')
	wait_until 10 has_records_size "$partition" '[1-9]'
	fault a data-both on
	wait_until 10 has_records_size "$partition" 0
}

test_owners_send_their_items_if_their_certificate_has_only_a_name() {
	local node
	production_form
	numbered_items 3000 | item a import 2>"$WORK/output"
	"$GODWITCTL" secure init "$WORK/secrets" localhost >"$WORK/output"
	export GODWIT_ADMIN=localhost:7781
	kill -HUP "$(node_pid a)" "$(node_pid b)" "$(node_pid c)"
	for node in a b c; do
		wait_until 10 ctl $node status >"$WORK/output" 2>&1
	done
	expect_outcome 0 'complete: 3000 items' ctl a --server 10.77.0.1 backup "$WORK/backup"
	[ "$(count_gets)" -lt 1000 ] || fail "the backup has read $(count_gets) items one by one"
}

test_a_cluster_of_two_releases_is_backed_up_and_restored() {
	local node
	use_release "$LAST_RELEASE"
	production_prepare
	GODWITD=$OLD_GODWITD production_start a b c
	wait_until 60 are_well a b c
	numbered_items 9000 | item a import 2>"$WORK/output"
	expect_listings 9000
	node_stop c
	production_start c
	wait_until 60 has_copies c 2
	for node in a c; do
		expect_equal "counted at $node" "$(item $node count)" 9000
		expect_equal "listed at $node" "$(item $node keys | sort -u | wc -l)" 9000
		expect_equal "listed at $node by the last release" "$(GODWITCTL=${OLD_GODWITD%/*}/godwitctl item $node keys | sort -u | wc -l)" 9000
		expect_outcome 0 'is complete' item $node backup "$WORK/backup"
		expect_numbered_items 9000 "$WORK/backup"
		item a flush >"$WORK/output" 2>&1
		expect_outcome 0 'complete: 9000 items stored' item $node restore "$WORK/backup"
	done
}

refuses_new_keys() {
	! numbered_items 20 | sed "s/kept:/new$RANDOM:/" | item a import 2>"$WORK/output" && grep -q 'memory is full' "$WORK/output"
}

test_a_full_store_takes_its_own_backup_again() {
	local count
	production_form --set storage.memory=48M
	numbered_items 90000 >"$WORK/items"
	expect_outcome 5 'memory is full' item a import <"$WORK/items"
	item a backup "$WORK/backup" >"$WORK/output" 2>&1
	count=$(grep -c '^{"key"' "$WORK/backup")
	[ "$(count_gets)" -lt $((count / 3)) ] || fail "the backup has read $(count_gets) items one by one"
	item a flush >"$WORK/output"
	expect_outcome 0 "is complete: $count items stored" item a restore "$WORK/backup"
	sleep 17 # the notice ends, and the reserves close
	wait_until 10 refuses_new_keys
	node_kill b
	production_start b
	wait_until 60 ctl b health --ready >"$WORK/output" 2>&1
	wait_until 10 has_copies a 2
	expect_outcome 0 "is complete: 0 items stored, $count kept" item a restore "$WORK/backup"
}

test_a_loss_during_a_backup_or_a_restore_is_an_error() {
	local hold
	production_form --set cluster.copies=1 --set storage.snapshot=none
	numbered_items 3000 | item a import 2>"$WORK/output"
	item a backup "$WORK/backup" >"$WORK/output" 2>&1
	for hold in hold_restore hold_backup; do
		$hold item a
		node_kill b
		production_start b
		expect_held_to_end 5 'may have lost items meanwhile'
		wait_until 30 tells_only_loss a lost
	done
	expect_outcome 0 'earlier loss.*is complete' item a backup "$WORK/backup"
}

# expect_held_to_check_room COUNT: the held restore checks the room, and stores so many items.
expect_held_to_check_room() {
	expect_held_to_end 0 "complete: $1 items stored"
	! grep -E 'not (checked|confirmed)' "$WORK/held.log" || fail "the restore has not checked the room"
}

test_the_room_is_checked_although_the_leader_hangs() {
	local leader asked
	production_form
	numbered_items 3000 | item a import 2>"$WORK/output"
	item a backup "$WORK/backup" >"$WORK/output" 2>&1
	item a flush >"$WORK/output" 2>&1
	leader=$(leader_at a)
	asked=$(printf '%s\n' a b | grep -vx -m 1 "$leader")
	hold_verification item "$asked"
	node_signal "$leader" STOP
	expect_held_to_check_room 3000
	node_kill "$leader"
}

# The items fit only into the reserves, so the question for room and the notice must both reach another member.
test_a_full_store_is_restored_although_the_asked_port_closes() {
	production_form --set storage.memory=48M
	numbered_items 90000 >"$WORK/items"
	expect_outcome 5 'memory is full' item a import <"$WORK/items"
	item a backup "$WORK/backup" >"$WORK/output" 2>&1
	item a flush >"$WORK/output"
	hold_verification item a
	in_net a nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }; add rule inet wall in iif data tcp dport 7781 reject'
	expect_held_to_check_room "$(grep -c '^{"key"' "$WORK/backup")"
}

test_a_cache_that_loses_a_node_makes_no_backup() {
	production_form --set cluster.copies=1 --set storage.snapshot=none --set storage.mode=cache
	numbered_items 3000 | item a import 2>"$WORK/output"
	hold_backup item a
	node_kill b
	expect_held_to_end 5 'the cache may have lost items meanwhile'
}

# The node that is asked stops, so its partitions move, and the list of keys has to go on at another one.
test_a_backup_outlasts_its_node_and_is_restored_beside_the_cluster() {
	PRODUCTION_DELAY_US=500 production_form
	numbered_items 3000 | item a import 2>"$WORK/output"
	store_sizes a
	expect_outcome 5 403 item a --token-file "$WORK/secrets/web.secret" backup "$WORK/backup"
	[ ! -e "$WORK/backup" ] || fail "a user with some keys has made a backup"
	item a snapshot save >"$WORK/output"
	expect_outcome 0 'whole.* 256 of 256 partitions' "$GODWITCTL" snapshot check "$WORK"/{a,b,c}/snapshot
	# Each partition is in two files, so only the files of one node lack some.
	expect_outcome 0 'whole: 3006 items.* 256 of 256 partitions' "$GODWITCTL" snapshot check "$WORK"/{a,b}/snapshot
	cp "$WORK/a/snapshot" "$WORK/copy"
	expect_outcome 1 'incomplete.* 17[0-2] of 256 partitions' "$GODWITCTL" snapshot check "$WORK"/{a/snapshot,copy}
	hold_backup item b
	node_stop b
	sleep 2 # a line of progress is due
	expect_held_to_end 0 'items saved, [0-9]+ %.*the backup is complete: 3006 items'
	single 9 --set storage.partitions=8
	expect_outcome 0 '3006 items stored' at 9 restore "$WORK/backup"
	cmp <(at 9 export 2>/dev/null | sort) <(item a export 2>/dev/null | sort)
}

run_tests
