#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Three nodes with storage.mode: cache, of which n3 is killed. Clients have their default settings and are connected to the survivors.
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/memcached_lib.sh
. "$(dirname "$0")/memcached_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"

# cache_form PARTITIONS [ARGUMENT...]: until each node has its share. A busy machine can delay a healthy node beyond the default wait_ms, which would count as a miss.
cache_form() {
	local options=(--set storage.mode=cache --set tcp.wait_ms=6000 --set storage.partitions="$1" "${@:2}")
	net_create a
	memcached_node 1 "${options[@]}"
	memcached_node 2 "${options[@]}" --set tcp.threads=1
	memcached_node 3 "${options[@]}"
	wait_until 20 is_shared "$1"
}

is_shared() {
	[ "$(ctl a -o json partitions | fields owner | sort | uniq -c | awk -v least=$(($1 / 3)) '$1 >= least' | wc -l)" = 3 ] && is_well a
}

# Whether both survivors see that they serve all partitions.
have_taken_over() {
	local number owners
	for number in 1 2; do
		owners=$(ctl a --admin "127.0.0.$number:7780" -o json partitions | fields owner state | sort -u | xargs)
		[ "$owners" = "n1 owned n2 owned" ] || return 1
	done
}

# kill_and_recover: n3 dies, and the survivors take over by themselves.
kill_and_recover() {
	local begin=${EPOCHREALTIME/./}
	touch "$WORK/killed"
	node_kill a/3
	wait_until 20 have_taken_over
	echo "# taken over after $(((${EPOCHREALTIME/./} - begin) / 1000)) ms"
	touch "$WORK/recovered"
}

# Whether the check tells of the dead member and of nothing else. A case that fails shows what it said.
tells_no_loss() {
	verdict a --strict >"$WORK/output" || true
	[ "$(cut -d : -f 1 "$WORK/output" | tr -s ' ')" = "problem n3 is dead and owns no partitions" ]
}

# values_of KEY...: the keys that one get finds, sorted. The value of each is its key.
values_of() {
	say "get $*" | awk '$1 == "VALUE" { key = $2; getline; print $0 == key ? key : "wrong:" key; next } $0 != "END"' | sort | xargs
}

store() {
	local key commands=
	for key; do
		commands+="set $key 0 0 ${#key}\r\n$key\r\n"
	done
	expect_equal "stored" "$(say "${commands}mn" | grep -cx STORED)" $#
}

test_the_keys_of_a_killed_node_miss_and_the_survivors_take_over() {
	local keys=(key{10..69}) others
	cache_form 4 --set cluster.probe_ms=250
	store "${keys[@]}"
	others=$(for number in 1 2; do
		printf 'lru_crawler metadump all\r\nquit\r\n' | in_net a nc "127.0.0.$number" 11211
	done | sed -n 's/^key=\([^ ]*\) .*/\1/p' | sort | xargs)
	[ -n "$others" ] && [ "$others" != "${keys[*]}" ] || fail "the keys are not shared: $others"
	node_kill a/3
	expect_equal "keys after the kill" "$(values_of "${keys[@]}")" "$others"
	wait_until 20 have_taken_over
	expect_equal "keys after the takeover" "$(values_of "${keys[@]}")" "$others"
	store "${keys[@]}"
	expect_equal "keys that were stored again" "$(values_of "${keys[@]}")" "${keys[*]}"
	wait_until 20 tells_no_loss
}

has_moved() {
	[ "$(moves_done)" -ge "$1" ]
}

# kill_during CLIENT...: partitions move until these clients have ended, and n3 is killed meanwhile.
kill_during() {
	local mover client enough=$(($(moves_done) + 5))
	move_during 64 3 "$@" &
	mover=$!
	echo $mover >>"$WORK/pids"
	wait_until 20 has_moved $enough
	kill_and_recover
	wait $mover || fail "a client has failed"
	sed -i "/^$mover\$/d" "$WORK/pids"
	for client; do
		echo "# $client: $(cat "$WORK/$client")"
	done
}

has_stored() {
	[ ! -e "$WORK/$1.code" ] || fail "$1 has ended: $(cat "$WORK/$1")"
	[ -e "$WORK/$1.ready" ]
}

# clients_survive COPIES
clients_survive() {
	local client number=0 clients=(dalli sessions bmemcached)
	cache_form 64 --set cluster.copies="$1"
	[ "$1" = 1 ] || wait_until 20 has_copies a "$1"
	for client in "${clients[@]}"; do
		start_client "$client" /usr/bin/python3 "$HERE/cache_clients.py" "$client" "127.0.0.$((number++ % 2 + 1)):11211" "$1" "$WORK"
	done
	for client in "${clients[@]}"; do
		wait_until 20 has_stored "$client"
	done
	kill_during "${clients[@]}"
	# all their other commands
	in_net a ruby "$HERE/memcached_client.rb" 0 127.0.0.1:11211 >"$WORK/output" 2>&1 || fail "Dalli fails"
	in_net a php "$HERE/memcached_sessions.php" 0 127.0.0.2:11211 >"$WORK/output" 2>&1 || fail "PHP's sessions fail"
	in_net a /usr/bin/python3 "$HERE/memcached_clients.py" bmemcached 1 127.0.0.1:11211 >"$WORK/output" 2>&1 || fail "bmemcached fails"
	wait_until 20 tells_no_loss
}

test_with_one_copy_clients_get_no_wrong_value() {
	clients_survive 1
}

test_with_two_copies_clients_miss_nothing() {
	clients_survive 2
}

# capable_survives COPIES -a|-b: memccapable has a cluster of its own, for it removes all items.
capable_survives() {
	cache_form 64 --set cluster.copies="$1"
	[ "$1" = 1 ] || wait_until 20 has_copies a "$1"
	start_client memccapable bash "$HERE/cache_capable.sh" 127.0.0.1 "$2" "$WORK"
	kill_during memccapable
	wait_until 20 tells_no_loss
}

test_with_one_copy_it_stays_capable_in_text() {
	capable_survives 1 -a
}

test_with_one_copy_it_stays_capable_in_binary() {
	capable_survives 1 -b
}

test_with_two_copies_it_stays_capable_in_text() {
	capable_survives 2 -a
}

test_with_two_copies_it_stays_capable_in_binary() {
	capable_survives 2 -b
}

# A client whose time-out is shorter than the node's wait connects again and repeats, without end.
test_a_node_without_a_majority_keeps_no_client_waiting() {
	cache_form 16
	node_kill a/2
	node_kill a/3
	# The node sends its clients away 3 s after that line, so the client watches the log itself.
	expect_equal "misses" "$(in_net a timeout 40 ruby -rdalli -e 'sleep 0.02 until File.read(ARGV[0]).include?("cannot reach a majority")
		c = Dalli::Client.new("127.0.0.1"); p (1..40).count { |i| c.get("k#{i}").nil? }' "$(node_log a/1)")" 40
}

run_tests
