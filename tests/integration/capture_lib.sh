# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# capture.py at the switch of cluster_lib.sh. It looks for keys that begin with LOAD_NAME.

LOAD_NAME=private-key

# capture_start NODE...: of both networks.
capture_start() {
	local node ports=()
	for node in "$@"; do
		ports+=("data-$node" "control-$node")
	done
	: >"$WORK/capture"
	# The capture needs large socket buffers, also in a case whose programs get the usual ones.
	LD_PRELOAD="" ip netns exec "$(net_name hub)" python3 -B "$TOP/tests/integration/capture.py" $LOAD_NAME "${ports[@]}" >"$WORK/capture" 2>&1 &
	CAPTURE=$!
	echo $CAPTURE >>"$WORK/pids"
	wait_until 20 grep -qs listening "$WORK/capture"
}

capture_end() {
	kill $CAPTURE
	wait $CAPTURE || fail "capture.py: $(cat "$WORK/capture")"
	sed -i "/^$CAPTURE\$/d" "$WORK/pids"
	echo "# $(tail -n 1 "$WORK/capture")"
}

# captured NAME: a count of the last capture.
captured() {
	tail -n 1 "$WORK/capture" | grep -oP "\"$1\": \\K[0-9]+"
}

# expect_captured NAME...
expect_captured() {
	local name
	for name in "$@"; do
		[ "$(captured "$name")" -gt 0 ] || fail "the capture has no $name"
	done
}

expect_nothing_readable() {
	local name
	for name in keys values clear repeated_nonces; do
		expect_equal "$name in the capture" "$(captured $name)" 0
	done
}
