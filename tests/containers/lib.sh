# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# What the tests of containers share, on top of the integration tests' library: the tools, the fence, the image and the verifying client.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../integration/lib.sh"
# shellcheck source=tests/integration/release_lib.sh
. "$TOP/tests/integration/release_lib.sh" # for LAST_RELEASE
PATH=$BUILD/roots/containers/tools/bin:$PATH:/usr/sbin
IMAGE_FILE=$(realpath -m "${IMAGE_FILE:-$BUILD/roots/containers/godwit.tar}")
# shellcheck disable=SC2034 # for the tests
CHART=$TOP/scripts/container/chart
VERSION=$(cat "$TOP/VERSION")

# enter_fence: starts this program anew in a fence, unless it is in one.
enter_fence() {
	[ "${FENCED_NETWORK:-}" = "$(readlink /proc/self/ns/net)" ] || exec "$TOP/tests/containers/fence" bash "$0"
}

# load_image: gives podman the image under the names that `make image` gives it.
load_image() {
	local name
	name=$(podman load --quiet --input "$IMAGE_FILE" | awk 'END { print $NF }')
	podman tag "$name" localhost/godwit:latest "localhost/godwit:$VERSION" || fail "cannot load $IMAGE_FILE: make container-test builds it"
}

# use_chart_of COMMIT: OLD_CHART is the chart of that commit.
use_chart_of() {
	OLD_CHART=$WORK/old-chart
	git -C "$TOP" rev-parse -q --verify "$1^{commit}" >/dev/null 2>&1 || skip "this clone lacks commit $1: git fetch --unshallow"
	mkdir "$OLD_CHART"
	git -C "$TOP" archive "$1:scripts/container/chart" | tar -x -C "$OLD_CHART"
}

# expect_a_lock HOST[:PORT]: redis-py releases its lock by a script.
expect_a_lock() {
	python3 - "$1" >"$WORK/output" 2>&1 <<'END' || fail "a lock does not work"
import redis, sys
lock = redis.from_url(f"redis://{sys.argv[1]}", socket_timeout=10).lock("report", timeout=600)
assert lock.acquire(blocking=False)
lock.release()
assert not lock.locked()
END
}

# announced_nodes ARGUMENT...: prints the HOST:PORT of all owners, as redis-cli gets them.
announced_nodes() {
	redis-cli "$@" cluster nodes | awk '$3 ~ /master/ { sub(/@.*/, "", $2); print $2 }' | sort | xargs
}

# slowly COMMAND...: for wait_until, when each try costs much CPU time.
slowly() {
	"$@" >"$WORK/output" 2>&1 || { sleep 1; return 1; }
}

# ---- the verifying client: see ledger.py ----

# ledger_start DOOR...: returns when each door has had some writes.
ledger_start() {
	rm -f "$WORK/ledger.count"
	GODWIT_LIBRARY=$BUILD/libgodwit.so PYTHONPATH=$TOP/dataplane/client/python \
		python3 -B "$TOP/tests/containers/ledger.py" "ledger:$SECONDS" "$WORK/ledger.count" "$@" >"$WORK/ledger.log" 2>&1 &
	LEDGER=$!
	echo $LEDGER >>"$WORK/pids"
	wait_until 10 test -s "$WORK/ledger.count"
	ledger_goes_on
}

# ledger_has_more COUNTS: whether each door has had 100 acknowledged writes more than these.
ledger_has_more() {
	kill -0 "$LEDGER" 2>/dev/null || fail "the verifying client has ended"
	echo "$1" | cat - "$WORK/ledger.count" | awk 'NR == 1 { split($0, old) } NR == 2 { for (i = 1; i <= NF; i++) if ($i < old[i] + 100) exit 1 }'
}

# ledger_goes_on: waits until each door takes writes.
ledger_goes_on() {
	wait_until 30 slowly ledger_has_more "$(cat "$WORK/ledger.count")"
}

# ledger_end: lets the client read all its keys. LEDGER_RESULT is its last line, and LEDGER_CODE its exit code.
ledger_end() {
	ledger_goes_on
	kill -s TERM "$LEDGER"
	LEDGER_CODE=0
	wait "$LEDGER" || LEDGER_CODE=$?
	sed -i "/^$LEDGER\$/d" "$WORK/pids"
	LEDGER_RESULT=$(tail -n 1 "$WORK/ledger.log")
	echo "     $LEDGER_RESULT"
}

expect_no_loss() {
	ledger_end
	expect_match "the verifying client" "$LEDGER_RESULT" ' 0 lost, 0 wrong, 0 unread'
	expect_equal "its exit code" "$LEDGER_CODE" 0
}
