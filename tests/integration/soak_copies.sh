#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Under a checked load, one of three nodes after the other breaks and is then killed, for SOAK_MINUTES (10). `make soak-copies` runs it.
# The leader is the victim in two of three cases, and every other victim is replaced under a new name.
# SOAK_FAULTS names some of the faults of copies_lib.sh, or "none"; they come in random order, each once in a round.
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

run_tests
