#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Items survive the end of their node: of one by itself, of a member, and of a whole cluster.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
export GODWIT_SERVER=127.0.0.1
ALONE=(--set data.port.kind=socket --set data.address=127.0.0.1/8)

# start [ARGUMENT...]: a node by itself.
start() {
	node_start a "${ALONE[@]}" --set storage.snapshot="$WORK/snapshot" "$@"
}

# is_refused REGEX [ARGUMENT...]: that node does not start, says this, and leaves the file alone.
is_refused() {
	cp "$WORK/snapshot" "$WORK/before"
	node_launch a "${ALONE[@]}" --set storage.snapshot="$WORK/snapshot" "${@:2}"
	node_end a
	expect_equal "exit code" "$NODE_CODE" 1
	expect_match "log" "$(cat "$(node_log a)")" "$1"
	expect_equal "exit code of --check-config" \
		"$(code_of in_net a "$GODWITD" --check-config "${ALONE[@]}" --set storage.snapshot="$WORK/snapshot" "${@:2}")" 1
	expect_match "--check-config" "$(cat "$WORK/output")" "$1"
	cmp "$WORK/before" "$WORK/snapshot" || fail "the file has changed"
}

# store COUNT VALUE
store() {
	seq "$1" | sed "s/.*/{\"key\": \"key-&\", \"value\": \"$2-&\"}/" | ctl a import 2>"$WORK/output" || fail "import"
}

# has COUNT VALUE: whether so many items have what `store` gave them.
has() {
	[ "$(ctl a export 2>/dev/null | sort -u | grep -c "\"key-\([0-9]*\)\".*\"$2-\1\"")" = "$1" ]
}

save() {
	ctl a snapshot save >"$WORK/output" 2>&1 || fail "snapshot save"
}

# file_has FILE COUNT
file_has() {
	[ "$("$GODWITCTL" snapshot check "$1" 2>/dev/null)" = "whole: $2 items can be read" ]
}

contents() {
	ctl a export 2>/dev/null | sed 's/"expires_at_ms":[0-9]*,"ttl_at_export_ms":[0-9]*,"ttl_ms":[0-9]\{7\},/"ttl":"hours",/' | sort | cksum
}

# No SET could store it with this key, but it is one item, and only those can grow by APPEND.
test_a_value_that_grew_is_one_item_after_a_restart() {
	local key
	key=$(printf 'k%.0s' {1..200})
	net_create a
	start
	ctl a set "$key" "$(printf 'v%.0s' {1..1000})" >/dev/null
	ctl a append "$key" "$(printf 'w%.0s' {1..300})" >/dev/null
	node_stop a
	start
	ctl a append "$key" x >/dev/null
	expect_match "value" "$(ctl a get "$key")" '^v{1000}w{300}x$'
}

test_all_kinds_of_items_survive_a_stop_and_an_export() {
	local before version
	net_create a
	start
	node_stop a # an empty file fits any number of partitions
	start --set storage.partitions=1024
	store 500 old
	head -c 300000 /dev/urandom | ctl a set large - >/dev/null
	echo '{"key_base64": "AP8K", "value": "", "flags": 7, "ttl_ms": 7200000}' | ctl a import 2>/dev/null
	before=$(contents) version=$(ctl a exists key-1)
	ctl a set brief x --ttl 30ms >/dev/null
	node_stop a
	! logged a "are lost" || fail "it tells of a loss"
	expect_equal "who may read it" "$(stat -c %a "$WORK/snapshot")" 600
	start --set data.workers=2 # it takes the number of the file
	expect_equal "items" "$(contents)" "$before"
	expect_equal "version" "$(ctl a exists key-1)" "$version"
	node_stop a
	start --set storage.partitions=64
	expect_equal "items in other partitions" "$(contents)" "$before"
	node_stop a
	start --set storage.snapshot=none
	"$GODWITCTL" snapshot export "$WORK/snapshot" 2>/dev/null | ctl a import 2>/dev/null
	expect_equal "imported items" "$(contents)" "$before"
	expect_equal "exit code without snapshots" "$(code_of ctl a snapshot save)" 5
	expect_match "advice" "$(cat "$WORK/output")" 'set storage.snapshot'
}

test_the_most_partitions_survive_a_stop() {
	net_create a
	start --set storage.partitions=4096
	store 100 old
	save
	node_stop a
	start --set storage.partitions=4096
	has 100 old || fail "items are missing"
}

is_longer() {
	[ "$(stat -c %s "$1")" -gt "$2" ]
}

test_a_crash_keeps_what_an_order_or_the_schedule_has_saved() {
	local size
	net_create a
	start --set storage.snapshot_interval_ms=off
	store 100 saved
	save
	node_kill a
	start --set storage.snapshot_interval_ms=off
	is_well a || fail "it tells of a loss, but nothing was written after the save"
	size=$(stat -c %s "$WORK/snapshot")
	store 100 later
	wait_until 10 is_longer "$WORK/snapshot" "$size"
	node_kill a
	start --set storage.snapshot_interval_ms=1s
	accept_loss a 'may have lost items.*may lack writes after 2'
	is_well a || fail "the loss is still told"
	has 100 saved || fail "the order has not saved"
	store 200 later
	wait_until 10 file_has "$WORK/snapshot" 200
	node_kill a
	start
	has 200 later || fail "the schedule has not saved"
}

has_counted() {
	[ "$(counter a op_increment)" -ge 10000 ]
}

# A counter shows each single write that is lost.
test_a_warm_restart_under_load_loses_no_answered_write() {
	local writer
	build_target "${BUILD#"$TOP"/}/tests/integration/counter_client"
	net_create a
	start
	store 20000 old
	LD_LIBRARY_PATH=$BUILD ip netns exec "$(net_name a)" "$BUILD/tests/integration/counter_client" 127.0.0.1 300 32 count \
		>"$WORK/writer.log" 2>&1 &
	writer=$!
	echo $writer >>"$WORK/pids"
	wait_until 20 has_counted
	save
	node_stop a
	start
	wait_until 20 has_counted
	kill $writer
	wait $writer || fail "writes are lost"
	sed -i "/^$writer\$/d" "$WORK/pids"
	has 20000 old || fail "items are lost"
	sed 's/^/     increments: /' "$WORK/writer.log"
}

test_a_damaged_file_is_refused_and_the_rest_can_be_imported() {
	local left
	net_create a
	start
	store 2000 old
	node_stop a
	printf 'damage' | dd of="$WORK/snapshot" bs=1 seek=30000 conv=notrunc status=none
	is_refused 'are damaged. (19[0-9][0-9]) items can still be read'
	truncate -s 50000 "$WORK/snapshot"
	is_refused 'its end is missing.* (1[0-9]{3}) items can still be read'
	left=${BASH_REMATCH[1]}
	mv "$WORK/snapshot" "$WORK/damaged"
	expect_equal "exit code of the check" "$(code_of "$GODWITCTL" snapshot check "$WORK/damaged")" 1
	echo "somebody's notes" >"$WORK/snapshot"
	is_refused 'not a snapshot'
	is_refused 'does not exist: create it' --set storage.snapshot="$WORK/no/snapshot"
	rm "$WORK/snapshot"
	start
	"$GODWITCTL" snapshot export "$WORK/damaged" 2>/dev/null | ctl a import 2>/dev/null
	has "$left" old || fail "expected $left items, not $(ctl a count)"
}

test_a_running_node_notices_what_happens_to_its_file() {
	net_create a
	start
	store 100 old
	save
	mv "$WORK/snapshot" "$WORK/backup"
	wait_until 10 file_has "$WORK/snapshot" 100
	logged a 'the file is gone' || fail "it does not say that the file is gone"
	store 200 new
	mv "$WORK/backup" "$WORK/snapshot"
	wait_until 10 file_has "$WORK/snapshot" 200
	file_has "$WORK"/snapshot.2* 100 || fail "the backup is gone"
	wait_until 10 logged a 'kept a file .*import --keep.*overwrites newer values.*snapshot\.2'
}

# Removes the file as soon as it is there, until all reports tell of it at once.
removal_is_told() {
	rm -f "$WORK/snapshot"
	ctl a snapshot status | grep -q '^failure at .*the file is gone' &&
		in_net a curl -s http://127.0.0.1:7780/metrics | grep '^godwit_snapshot_failing 1' >/dev/null &&
		! is_well a
}

test_a_save_that_waits_is_told_as_a_failure() {
	net_create a
	start
	store 100 old
	save
	wait_until 60 removal_is_told
	save
	is_well a || fail "the failure is still told"
	file_has "$WORK/snapshot" 100 || fail "the order has not saved"
}

test_a_file_that_did_not_fit_is_kept() {
	local n
	net_create a
	start --set storage.memory=64M
	for n in $(seq 40); do head -c 1000000 /dev/zero | ctl a set "large-$n" - >/dev/null; done
	node_stop a
	start --set storage.memory=32M --set storage.eviction=on
	node_stop a
	file_has "$WORK"/snapshot.2* 40 || fail "the whole file is gone"
}

# A disk of 256 KiB at $DISK, which goes with the process that has it mounted.
create_disk() {
	mkdir "$WORK/disk"
	# shellcheck disable=SC2016
	unshare --mount sh -c 'mount -t tmpfs -o size=256k disk "$0" && touch "$0/ready" && exec sleep 600' "$WORK/disk" &
	echo $! >>"$WORK/pids"
	DISK=/proc/$!/root$WORK/disk
	wait_until 10 test -e "$DISK/ready"
}

fill_disk() {
	! head -c 256k /dev/zero >"$DISK/filler" 2>/dev/null || fail "the disk has room"
}

test_a_file_stays_if_it_cannot_be_rewritten_for_other_partitions() {
	net_create a
	start
	store 100 old
	node_stop a
	create_disk
	cp "$WORK/snapshot" "$DISK/snapshot"
	fill_disk
	node_launch a "${ALONE[@]}" --set storage.snapshot="$DISK/snapshot" --set storage.partitions=16
	node_end a
	expect_equal "exit code" "$NODE_CODE" 1
	logged a 'cannot rewrite .* make room on the disk' || fail "the log does not say what to do"
	cmp "$WORK/snapshot" "$DISK/snapshot" || fail "the file has changed"
	printf damage | dd of="$WORK/snapshot" bs=1 seek=200 conv=notrunc status=none
	is_refused 'damaged.* items can still be read' --set storage.partitions=16
}

test_a_full_disk_loses_nothing() {
	net_create a
	create_disk
	start --set storage.snapshot="$DISK/snapshot"
	store 100 old
	save
	fill_disk
	store 200 new
	expect_equal "exit code" "$(code_of ctl a snapshot save)" 5
	expect_match "reason" "$(cat "$WORK/output")" 'has not saved: No space left'
	expect_match "metrics" "$(in_net a curl -s http://127.0.0.1:7780/metrics)" 'godwit_snapshot_failing 1'
	expect_match "check" "$(ctl a cluster check 2>&1 || true)" 'cannot save snapshots'
	file_has "$DISK/snapshot" 100 || fail "the old snapshot is gone"
	node_signal a TERM
	wait_until 10 logged a 'make room on the disk now'
	rm "$DISK/filler"
	node_end a
	expect_equal "exit code when there is room again" "$NODE_CODE" 0
	fill_disk
	start --set storage.snapshot="$DISK/snapshot" --set cluster.handover_ms=0
	has 200 new || fail "items are lost"
	node_signal a TERM
	node_end a
	expect_equal "exit code when there is none" "$NODE_CODE" 1
	file_has "$DISK/snapshot" 200 || fail "the old snapshot is gone"
}

# ---- clusters ----

# member NUMBER [ARGUMENT...]: node 1 has no seeds, the others join it.
member() {
	local seeds=127.0.0.1:7800
	[ "$1" != 1 ] || seeds=none
	socket_node "$1" --set data.workers=1 --set storage.partitions=16 --set storage.snapshot="$WORK/n$1" --set cluster.join=$seeds \
		--set cluster.probe_ms=250 --set cluster.auto_rebalance=off "${@:2}"
}

# form NUMBER...: node 1 and these, with 1,000 items.
form() {
	local number states="n1=alive "
	member 1
	ctl a cluster create >/dev/null
	for number in "$@"; do
		member "$number"
		states+="n$number=alive "
	done
	wait_until 30 sees_states a "$states"
	store 1000 old
	wait_until 30 ctl a rebalance >/dev/null 2>&1
}

# restart_all SIGNAL: all three get it at the same moment.
restart_all() {
	local n pids=("$(node_pid a/1)" "$(node_pid a/2)" "$(node_pid a/3)")
	kill -s STOP "${pids[@]}"
	kill -s "$1" "${pids[@]}"
	{
		kill -s CONT "${pids[@]}" || true
		for n in 1 2 3; do node_end a/$n; done
	} 2>/dev/null
	for n in 1 2 3; do member $n; done
}

# survive_crashes_and_a_stop [REPORT]: what the crashes leave in the check. The second crash comes before any new save.
survive_crashes_and_a_stop() {
	net_create a
	form 2 3
	wait_until 10 ctl a snapshot save >/dev/null 2>&1
	for _ in first second; do
		restart_all KILL
		wait_until 30 has 1000 old
	done
	[ $# = 0 ] || accept_loss a "$1"
	store 1000 new
	wait_until 30 is_well a
	restart_all TERM
	wait_until 30 has 1000 new
	wait_until 30 is_well a
}

test_a_cluster_survives_that_all_nodes_crash_or_stop() {
	survive_crashes_and_a_stop
}

test_a_cluster_with_copies_survives_it_too() {
	NODE_DEFAULTS+=(--set cluster.copies=2)
	survive_crashes_and_a_stop '16 partitions .* may have lost items'
}

# The disk of node 3 is full until the power fails, so only the files of the others have what it has taken from them.
lose_power_during_a_join() {
	net_create a
	create_disk
	form 2
	member 3 --set storage.snapshot="$DISK/n3"
	wait_until 30 sees_states a "n1=alive n2=alive n3=alive "
	wait_until 10 ctl a snapshot save >/dev/null 2>&1
	fill_disk
	wait_until 30 ctl a rebalance >/dev/null 2>&1
	wait_until 30 owns a n3 5
	expect_equal "exit code of a save" "$(code_of ctl a snapshot save)" 5
	cp "$DISK/n3" "$WORK/n3"
	file_has "$WORK/n3" 0 || fail "node 3 has saved items"
	restart_all KILL
	wait_until 60 has 1000 old
}

test_saved_items_outlive_a_power_failure_during_a_join() {
	lose_power_during_a_join
}

test_saved_items_outlive_it_with_copies_too() {
	NODE_DEFAULTS+=(--set cluster.copies=2)
	lose_power_during_a_join
}

test_an_old_file_does_not_bring_back_what_others_own() {
	net_create a
	form 2
	wait_until 10 ctl a snapshot save >/dev/null 2>&1
	cp "$WORK/n2" "$WORK/backup"
	node_stop a/2
	file_has "$WORK/n2" 0 || fail "it has saved what it handed over"
	store 1000 new
	cp "$WORK/backup" "$WORK/n2"
	member 2
	wait_until 30 ctl a migrate 15 n2 >/dev/null 2>&1
	wait_until 30 logged a/2 'restored partitions=0 left_out=8'
	has 1000 new || fail "old values are back"
	# without an order, because a partition has come
	wait_until 10 logged a/2 'saved items=[1-9]'
	cp "$WORK/backup" "$WORK/snapshot"
	expect_match "its check" "$(ctl a snapshot check --wide - <"$WORK/snapshot")" 'saved under node.name n2'
	expect_match "its check in a pipe" "$(ctl a snapshot check "$WORK/snapshot" 2>&1)" 'node.name n2.*whole.*The file has'
	expect_match "its check in JSON" "$(ctl a -o json snapshot check "$WORK/snapshot")" '"members": \["n2"\]'
	is_refused 'saved with storage.partitions=16' --set storage.partitions=32
	is_refused 'another node.name.*set node.name to n2' --set storage.partitions=16 --set cluster.listen=127.0.0.3:7800 --set cluster.insecure_bus=on
}

test_a_member_that_is_started_by_itself_spares_its_file() {
	local key alone=(--set storage.partitions=16 --set storage.snapshot="$WORK/n2" --set storage.snapshot_interval_ms=1s)
	net_create a
	cp "$TOP"/tests/integration/snapshots/772d6b6-n2.snapshot "$WORK/n2"
	cp "$WORK/n2" "$WORK/before"
	chmod 600 "$WORK/n2"
	expect_equal "exit code of the check" "$(code_of in_net a "$GODWITD" --check-config "${ALONE[@]}" "${alone[@]}")" 0
	expect_match "check" "$(cat "$WORK/output")" 'a member of a cluster has saved this file'
	start "${alone[@]}"
	logged a 'a member of a cluster has saved this file' || fail "no warning"
	key=$(ctl a export 2>/dev/null | grep -o 'key-[0-9]*' | sed -n 1p)
	chmod 640 "$WORK/n2"
	node_stop a
	cmp "$WORK/before" "$WORK/n2" || fail "the file has changed"
	start "${alone[@]}"
	chmod 640 "$WORK/n2" # only its ctime changes
	node_stop a
	cmp "$WORK/before" "$WORK/n2" || fail "the file has changed after a chmod to the same mode"
	start "${alone[@]}"
	ctl a delete "$key" >/dev/null
	wait_until 10 logged a 'kept a file'
	cmp "$WORK/before" "$WORK"/n2.2* || fail "the member's file is gone"
	store 100 new
	node_stop a
	file_has "$WORK/n2" 100 || fail "its own writes are lost"
}

# last_line_of_check [COMMAND...]: of both streams, of a check that ends with 0 and has the usual line on stdout.
last_line_of_check() {
	local check=(in_net a "$@" "$GODWITD" --check-config "${ALONE[@]}" --set storage.partitions=16 --set storage.snapshot="$WORK/state/snapshot")
	[[ $("${check[@]}" 2>/dev/null) == 'the configuration is good' ]] || echo "another stdout"
	"${check[@]}" >"$WORK/output" 2>&1 || echo "exit code $?"
	tail -n 1 "$WORK/output"
}

test_check_config_has_doubts_when_rights_are_missing() {
	local user=(setpriv --reuid=65534 --regid=65534 --clear-groups)
	net_create a
	chmod 755 "$WORK"
	install -d "$WORK/state"
	expect_match "root's folder" "$(last_line_of_check "${user[@]}")" '^the node may not start[^0-9]*$'
	expect_match "advice" "$(cat "$WORK/output")" 'cannot write to the directory.*chown'
	chown 65534 "$WORK/state"
	install -m 600 "$TOP/tests/integration/snapshots/772d6b6-alone.snapshot" "$WORK/state/snapshot"
	expect_match "root's file" "$(last_line_of_check "${user[@]}")" '^the node may not start[^0-9]*$'
	expect_match "advice" "$(cat "$WORK/output")" 'cannot load.*chown'
	expect_match "root's file, checked by root" "$(last_line_of_check)" '^the node may not start[^0-9]*$'
	chown 65534 "$WORK/state/snapshot"
	expect_equal "the user's file" "$(last_line_of_check "${user[@]}")" 'the configuration is good'
	expect_equal "the user's file, checked by root" "$(last_line_of_check)" 'the configuration is good'
}

test_a_file_that_is_strange_to_the_cluster_is_put_aside() {
	net_create a
	start --set storage.partitions=16 --set storage.snapshot="$WORK/n2"
	store 50 own
	node_stop a
	form 2
	wait_until 10 logged a/2 'snapshot: saved'
	has 1000 old || fail "the cluster's items have changed"
	file_has "$WORK"/n2.2* 50 || fail "the node's own items are gone"
}

# Two members, each the backup of the other. Node 1 is then left with the last copy of node 2's partitions, and is restarted.
restart_with_the_last_copy() {
	NODE_DEFAULTS+=(--set cluster.copies=2)
	net_create a
	form 2
	wait_until 30 eval '[ "$(ctl a partitions | grep -c " 2/2 ")" = 16 ]'
	wait_until 10 ctl a snapshot save >/dev/null 2>&1
	store 1000 new
	node_kill a/2
	wait_until 30 sees_states a "n1=alive n2=dead "
	node_stop a/1
	member 1
}

test_a_stop_saves_the_last_copy() {
	restart_with_the_last_copy
	wait_until 30 ctl a cluster remove n2 --is-off >/dev/null 2>&1
	wait_until 30 has 1000 new
}

test_the_last_copy_wins_over_the_older_file_of_its_owner() {
	restart_with_the_last_copy
	member 2
	wait_until 30 has 1000 new
}

# Node 1 takes over from node 2, and loses that with its disk.
test_the_file_of_an_earlier_owner_counts() {
	NODE_DEFAULTS+=(--set cluster.copies=2)
	net_create a
	form 2
	member 3 --set cluster.weight=0
	wait_until 30 is_well a
	wait_until 10 ctl a snapshot save >/dev/null 2>&1
	cp "$WORK/n1" "$WORK/backup"
	node_kill a/2
	wait_until 30 owns a n1 16
	node_kill a/1
	mv "$WORK/backup" "$WORK/n1"
	member 2
	member 1
	wait_until 30 has 1000 old
	wait_until 10 eval 'ctl a cluster check | grep -q "16 partitions .* may have lost items"'
}

# founder NUMBER [ARGUMENT...]: a member that has all three as seeds; node 1 may create a cluster.
founder() {
	member "$1" --set cluster.join=127.0.0.1:7800,127.0.0.2:7800,127.0.0.3:7800 \
		--set cluster.bootstrap="$([ "$1" = 1 ] && echo on || echo off)" "${@:2}"
}

saves_only_its_own() {
	ctl a snapshot save >"$WORK/output" 2>&1 && ! grep -q '^former partitions at n1' "$WORK/output"
}

# Node 1 loses its file in a power cut. LEFT: the items of the others.
cut_power() {
	net_create a
	form 2 3
	wait_until 20 saves_only_its_own
	kill -s STOP "$(node_pid a/1)" "$(node_pid a/2)" "$(node_pid a/3)"
	for n in 1 2 3; do node_kill a/$n; done
	LEFT=$((1000 - $("$GODWITCTL" snapshot export "$WORK/n1" 2>/dev/null | wc -l)))
	mv "$WORK/n1" "$WORK/lost"
}

test_a_cluster_goes_on_without_bootstrap() {
	cut_power
	mv "$WORK/lost" "$WORK/n1"
	for n in 3 2 1; do founder $n --set cluster.bootstrap=off; done
	wait_until 30 has 1000 old
	wait_until 30 is_well a
}

test_an_empty_founder_joins_those_who_remember() {
	cut_power
	for n in 2 3 1; do founder $n; done
	wait_until 30 has $LEFT old
	accept_loss a
}

test_an_empty_founder_that_came_first_gives_way() {
	cut_power
	founder 1
	wait_until 10 ctl a set meanwhile value >/dev/null 2>&1
	member 2
	member 3
	wait_until 40 has $LEFT old
	wait_until 10 logged a/1 'kept a file'
	file_has "$WORK"/n1.2* 1 || fail "what it was given meanwhile is gone"
	accept_loss a 'A snapshot was of another cluster'
}

# It has neither seeds nor cluster.bootstrap, and its port has to be made again.
test_a_founder_by_command_gives_way_once() {
	cut_power
	member 1 --set data.port.kind=tap --set data.port.device=gw0 --set data.address=10.90.0.2/24 --
	ctl a cluster create >/dev/null
	member 2
	member 3
	wait_until 40 sees_states a "n1=alive n2=alive n3=alive "
	expect_equal "starts" "$(grep -c ' node: ready ' "$(node_log a/1)")" 2
}

test_a_founder_without_snapshots_keeps_its_items() {
	cut_power
	founder 1 --set storage.snapshot=none
	wait_until 10 ctl a set meanwhile value >/dev/null 2>&1
	member 2 --set cluster.join=127.0.0.1:7800,127.0.0.3:7800
	wait_until 30 logged a/2 'continues the cluster that this node knew'
	logged a/1 'refused a node of another cluster' || fail "the founder does not name the old member"
	expect_equal "the item" "$(ctl a get meanwhile)" value
}

test_a_version_is_not_given_twice() {
	local versions=()
	net_create a
	start
	node_stop a
	cp "$WORK/snapshot" "$WORK/backup"
	for file in "$WORK/snapshot" "$WORK/snapshot" none none; do
		cp "$WORK/backup" "$WORK/snapshot"
		start --set storage.snapshot="$file"
		versions+=("$(ctl a set key value)")
		node_stop a
	done
	expect_equal "different versions" "$(printf '%s\n' "${versions[@]}" | sort -u | wc -l)" 4
}

test_files_of_772d6b6_open() {
	net_create a
	cp "$TOP/tests/integration/snapshots/772d6b6-alone.snapshot" "$WORK/snapshot"
	start --set storage.partitions=16
	has 20 old || fail "items of a single node are missing"
	node_stop a
	for n in 1 2; do
		cp "$TOP/tests/integration/snapshots/772d6b6-n$n.snapshot" "$WORK/n$n"
		member $n
	done
	wait_until 30 has 20 old
}

# expect_file_after_empty_start COMMAND...: a member starts once before its volume is mounted, and the command runs then.
expect_file_after_empty_start() {
	local items
	net_create a
	form 2
	wait_until 10 ctl a snapshot save >/dev/null 2>&1
	node_kill a/2
	mv "$WORK/n2" "$WORK/volume"
	items=$("$GODWITCTL" snapshot export "$WORK/volume" 2>/dev/null | wc -l)
	member 2
	wait_until 30 ctl a count >/dev/null 2>&1
	"$@"
	node_stop a/2
	mv "$WORK/volume" "$WORK/n2"
	member 2
	wait_until 30 logged a/2 'kept a file'
	file_has "$WORK"/n2.2* "$items" || fail "its items are gone"
}

test_a_file_is_kept_when_its_partitions_were_served_empty() {
	expect_file_after_empty_start true
}

test_a_file_is_kept_after_an_accepted_loss() {
	expect_file_after_empty_start ctl a cluster accept-loss
}

# Its 64 sections, one for each partition, take longer than a step of the start may.
test_a_slow_load_says_how_far_it_is() {
	cc -shared -fPIC -x c -o "$WORK/slow_disk.so" - <<-'END'
		#include <sys/syscall.h>
		#include <unistd.h>
		ssize_t pread(int fd, void *bytes, size_t size, off_t at)
		{
			usleep(size > 10000 ? 100000 : 0);
			return syscall(SYS_pread64, fd, bytes, size, at);
		}
	END
	net_create a
	start
	in_net a "$BUILD/godwit-bench" --load 2k --value-size 1000 --duration 0 --quiet >"$WORK/load.log" 2>&1
	node_stop a
	LD_PRELOAD=$WORK/slow_disk.so start
	expect_match "log" "$(cat "$(node_log a)")" '(snapshot: loading percent=[0-9]{1,2} items=[0-9]+.*){2}snapshot: loaded items=2000'
	! logged a 'snapshot: this step of the start takes long' || fail "a load that proceeds is warned of"
}

run_tests
