#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# How long a million items of 16 + 32 bytes take to save and to load, and what saving does to requests. As root, after `make`. The file
# goes to $TMPDIR; ROUNDS (3) and RATE (3k requests a second) may be set.
#
# The worker spins on CPU 0, and the node's other threads have the other CPUs, as in production. The generator interrupts the worker when it
# has something to do: on a CPU that is idle in between, it would measure how long that takes to wake. SHARED=1 pins nothing.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"

ON_WORKER=() BESIDE=()
if [ -z "${SHARED:-}" ]; then
	NODE_DEFAULTS+=(--set data.cores=0 --set data.idle=spin)
	ON_WORKER=(chrt --fifo 1 taskset -c 0) BESIDE=(taskset -c 1)
fi

start() {
	node_start a --set data.port.kind=socket --set data.address=127.0.0.1/8 --set storage.memory=256M --set storage.snapshot="$WORK/snapshot"
}

bench() {
	in_net a "${ON_WORKER[@]}" "$BUILD/godwit-bench" --server 127.0.0.1 --keys 1M --quiet "$@"
}

# Three seconds of 95 % GETs and 5 % SETs. Latency counts from the planned time, so a late generator hides nothing.
latency() {
	bench --mix get=95,set=5 --rate "${RATE:-3k}" --warmup 1 --duration 3 --late-share 100 --json - | "${BESIDE[@]}" python3 -c 'import json, sys
print("GET p50 {p50:.0f} us, p99 {p99:.0f} us".format(**json.load(sys.stdin)["operations"]["get"]["latency_us"]))'
}

# took saved|loaded: what the node has logged last.
took() {
	sed -n "s/.*snapshot: $1 //p" "$(node_log a)" | tail -n 1
}

# Orders one save after the other over one connection, so that no program starts during the measurement.
keep_saving() {
	ip netns exec "$(net_name a)" "${BESIDE[@]}" python3 -c 'import http.client, time
node = http.client.HTTPConnection("127.0.0.1", 7780)
while True:
    node.request("POST", "/v1/snapshot", "{}", {"Content-Type": "application/json"})
    node.getresponse().read()
    time.sleep(0.5)' &
	ORDERS=$!
}

# For comparison, another program replaces a file of the same size as often, through the page cache.
keep_writing() {
	"${BESIDE[@]}" python3 -c 'import os, sys, time
block = os.urandom(65536)
while True:
    with open(sys.argv[1] + ".tmp", "wb", 0) as file:
        for _ in range(1000):
            file.write(block)
            time.sleep(0.0007)
        os.fsync(file.fileno())
    os.rename(file.name, sys.argv[1])' "$WORK/other" &
	WRITER=$!
	echo $WRITER >>"$WORK/pids"
}

# Both saves of a round write the same items, and each replaces a file of the same size.
test_a_save_beside_few_requests() {
	net_create a
	start
	bench --load 1M --ops 16 --duration 0 >/dev/null
	ctl a snapshot save >/dev/null
	for _ in $(seq "${ROUNDS:-3}"); do
		bench --mix get=1,set=1 --rate 20 --warmup 0 --duration 3 --late-share 100 >/dev/null &
		sleep 1
		ctl a snapshot save >/dev/null
		wait $!
		echo "save beside 20 requests a second: $(took saved)"
		node_stop a
		echo "save at the stop:                 $(took saved)"
		start
	done
}

test_snapshots() {
	net_create a
	start
	bench --load 1M --ops 16 --duration 0 >/dev/null
	for _ in $(seq "${ROUNDS:-3}"); do
		echo "requests alone:        $(latency)"
		keep_writing
		echo "beside another writer: $(latency)"
		kill $WRITER
		sed -i "/^$WRITER\$/d" "$WORK/pids"
		keep_saving
		echo "requests beside saves: $(latency)"
		logged a 'snapshot: saved' || fail "no save has ended"
		echo "save beside requests:  $(took saved)"
		kill $ORDERS
		node_stop a
		echo "save at the stop:      $(took saved)"
		dd if="$WORK/snapshot" iflag=nocache count=0 status=none
		start
		echo "load from the disk:    $(took loaded)"
		expect_equal "items" "$(ctl a count)" 1000000
	done
}

run_tests
