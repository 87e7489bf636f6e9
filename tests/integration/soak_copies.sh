#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Under a checked load, one of three nodes after the other breaks and is then killed, for SOAK_MINUTES (10). `make soak-copies` runs it.
# The leader is the victim in two of three cases, and every other victim is replaced under a new name.
# SOAK_FAULTS names some of the faults of copies_lib.sh, or "none"; they come in random order, each once in a round.
# Then two of three nodes with three copies are killed together SOAK_PAIRS times (6), with snapshots and without.
# LOAD_RATE paces the load, and KEEP_LOGS names a folder for the logs.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "$0")/copies_lib.sh"

# break_and_kill NODE FAULT: in one of three cases it is repaired shortly before.
break_and_kill() {
	local seconds=$((1 + RANDOM % 9))
	if [ "$2" = none ]; then
		echo "# $1 is killed"
		node_kill "$1"
		return
	fi
	echo "# $1 has the fault $2 for $seconds s"
	fault "$1" "$2" on
	sleep $seconds
	if [ $((RANDOM % 3)) = 0 ]; then
		fault "$1" "$2" off
		sleep 0.$((RANDOM % 10))
		node_kill "$1"
	else
		kill_broken "$1" "$2"
	fi
}

test_no_acknowledged_write_is_lost() {
	local nodes=(a b c) kinds round=() node end count=0
	local -A names=([a]=a [b]=b [c]=c)
	read -ra kinds <<<"${SOAK_FAULTS:-none ${FAULTS[*]}}"
	COPIES+=(--set data.workers=2 --set cluster.forget_ms=10000)
	copies_form a b c
	checked_load_start "${SOAK_VALUE_SIZE:-900}"
	end=$((SECONDS + 60 * ${SOAK_MINUTES:-10}))
	while [ $SECONDS -lt $end ]; do
		[ ${#round[@]} -gt 0 ] || mapfile -t round < <(shuf -e "${kinds[@]}")
		node=${nodes[RANDOM % 3]}
		[ $((RANDOM % 2)) = 0 ] || node=$(leader_at a)
		break_and_kill "$node" "${round[0]}"
		round=("${round[@]:1}")
		sleep $((RANDOM % 3))
		[ $((++count % 2)) = 1 ] || names[$node]=$node$count
		cluster_start "$node" "${COPIES[@]}" --set node.name="${names[$node]}"
		wait_until 60 are_well a b c
	done
	checked_load_end
	expect_match "outcome" "$OUTCOME" ' 0 failed'
	expect_at_most "milliseconds of the slowest request" "$SLOWEST_MS" 5000
}

# is_well_but_for_losses NODE...
is_well_but_for_losses() {
	local node
	for node in "$@"; do
		verdict "$node" --accept-data-loss >"$WORK/check.log"
		[ "$(cat "$WORK/check.log")" = "all is well" ] || { sleep 0.3 && return 1; }
	done
}

# The survivor has every item, so none may be lost. Without disks the two have forgotten their votes, and the cluster cannot know that.
kill_pairs() {
	local pauses=(0 1 4) round pair node began
	COPIES+=(--set cluster.copies=3)
	copies_form a b c
	checked_load_start "${SOAK_VALUE_SIZE:-900}"
	for ((round = 0; round < ${SOAK_PAIRS:-6}; round++)); do
		mapfile -t pair < <(shuf -n 2 -e a b c)
		echo "# $(date -u +%T) ${pair[*]} are killed for ${pauses[round % 3]} s"
		kill -KILL "$(node_pid "${pair[0]}")" "$(node_pid "${pair[1]}")"
		for node in "${pair[@]}"; do
			node_reap "$node"
		done 2>/dev/null
		sleep "${pauses[round % 3]}"
		began=$SECONDS
		for node in "${pair[@]}"; do
			cluster_launch "$node" "${COPIES[@]}"
		done
		wait_until 30 is_well_but_for_losses a b c
		[ -n "${HAS_DISKS:-}" ] || ctl a cluster accept-loss >/dev/null
		wait_until 10 are_well a b c
		echo "# all is well after $((SECONDS - began)) s"
		sleep 0.$((RANDOM % 10))
	done
	checked_load_end
}

test_two_of_three_are_killed_with_snapshots() {
	HAS_DISKS=1
	kill_pairs
}

test_two_of_three_are_killed_without_snapshots() {
	kill_pairs
}

run_tests
