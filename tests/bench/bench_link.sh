#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Measures the speed of copies in an idle cluster of `godwitctl init`, and their queue at the switch's port to a node. As root, after `make`.
# A fourth node joins. Only its build changes, because the target sets the window of its pipes.
#
# Usage: bench_link.sh [NAME=VALUE...]
#
#	OLD         the build folder of another release, which is measured too
#	RATE        the port's rate as tc writes it, such as 1gbit (no limit)
#	ROUND_TRIP  microseconds that are added to each round trip (0)
#	MEGABYTES   the cluster's data (480)
#	VALUE_SIZE  the bytes of a value (8000)
#	ROUNDS      measurements of each build (3)
# shellcheck source=tests/integration/link_lib.sh
. "$(dirname "$0")/../integration/link_lib.sh"

declare MEGABYTES=480 ROUND_TRIP=0 VALUE_SIZE=8000 ROUNDS=3 "$@"
PRODUCTION_OPTIONS=(--set storage.memory=$((MEGABYTES + 256))M --set node.memory_max=$((MEGABYTES + 1536))M)
[ "$ROUND_TRIP" = 0 ] || PRODUCTION_DELAY_US=$((ROUND_TRIP / 2))

# measure LABEL NODE MEGABYTES COMMAND...: the node gets so much. The last fifth is not measured, because few pipes are left then.
measure() {
	[ -z "${RATE:-}" ] || limit_port "$2" "$RATE"
	watch_link hub "data-$2" $(($3 * 4 / 5)) "${@:4}" >"$WORK/output"
	printf '%s: queue %4d KB, p90 %4d KB, %4d MB/s\n' "$1" "$QUEUE_KB" "$QUEUE_P90_KB" $((KB_PER_S / 1000)) | tee -a "$WORK/rows"
}

median_speed() {
	awk -v label="$1:" '$1 == label { print $(NF - 1) }' "$WORK/rows" | sort -n | awk '{ speeds[NR] = $1 } END { print speeds[int((NR + 1) / 2)] }'
}

compare_speeds() {
	[ -z "${OLD:-}" ] || echo "the median speed is $(($(median_speed new) * 100 / $(median_speed old))) % of the old one"
}

clear_disk() {
	find "$WORK/$1" -mindepth 1 ! -name godwitd.yaml -delete
}

# join_once LABEL BUILD
join_once() {
	GODWITD=$2/godwitd measure "$1" d $((MEGABYTES / 2)) start_d
	await_check 60 d
	ctl d cluster leave >"$WORK/output" 2>&1
	node_end d
	clear_disk d
}

test_joins() {
	local round
	form_filled "$MEGABYTES" "$VALUE_SIZE"
	for ((round = 0; round < ROUNDS; round++)); do
		[ -z "${OLD:-}" ] || join_once old "$OLD"
		join_once new "$BUILD"
	done
	compare_speeds
}

run_tests
