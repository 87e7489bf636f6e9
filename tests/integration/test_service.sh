#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# godwitd as a service: what it tells systemd, its unit, and what `make install` puts where.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"

# start_managed NODE ARGUMENT...: what the manager is told is in $WORK/told.
start_managed() {
	python3 "$TOP/tests/integration/service_manager.py" "$WORK/notify" >"$WORK/told" &
	echo $! >>"$WORK/pids"
	wait_until $READY_S_MAX test -S "$WORK/notify"
	NOTIFY_SOCKET=$WORK/notify node_start "$@"
}

was_told() {
	grep -qx -- "$1" "$WORK/told"
}

feedings() {
	grep -cx WATCHDOG=1 "$WORK/told" || true
}

was_fed_after() {
	[ "$(feedings)" -gt "$1" ]
}

test_a_service_manager_hears_when_a_node_is_ready_and_when_it_stops() {
	net_create a
	start_managed a
	wait_until $READY_S_MAX was_told READY=1
	wait_until $READY_S_MAX was_told WATCHDOG=1
	! was_told STOPPING=1 || fail "it says that it stops"
	node_stop a
	was_told STOPPING=1 || fail "told only: $(cat "$WORK/told")"
}

test_the_watchdog_hears_nothing_while_a_worker_stands_still() {
	local before
	net_create a
	start_managed a
	wait_until $READY_S_MAX was_told WATCHDOG=1
	hold_worker a
	wait_until $READY_S_MAX logged a stalled
	before=$(feedings)
	sleep 2.5
	expect_equal "feedings while the worker is held" "$(feedings)" "$before"
	release_worker
	wait_until $READY_S_MAX was_fed_after "$before"
	node_stop a
}

# install_all FOLDER: as a packager would.
install_all() {
	flock "$BUILD" make -s -C "$TOP" BUILD="${BUILD#"$TOP"/}" "$2" DESTDIR="$1" PREFIX=/usr >"$WORK/output" 2>&1 ||
		fail "make $2"
}

test_everything_that_is_installed_can_be_removed() {
	local root=$WORK/root
	install_all "$root" install
	expect_equal "the unit's program" "$(sed -n 's/^ExecStart=//p' "$root/usr/lib/systemd/system/godwitd.service")" \
		"/usr/bin/godwitd --config /etc/godwit/godwitd.yaml"
	[ -s "$root/usr/lib/wireshark/plugins/godwit.lua" ] || fail "Wireshark gets no dissector"
	install_all "$root" uninstall
	expect_equal "what is left" "$(find "$root" ! -type d)" ""
	install_all "$root" install
	echo "# of an operator" >>"$root/etc/godwit/godwitd.yaml"
	install_all "$root" install
	install_all "$root" uninstall
	expect_equal "what is left of a changed configuration" "$(find "$root" ! -type d)" "$root/etc/godwit/godwitd.yaml"
}

test_an_ordinary_user_can_run_the_configuration_of_the_service() {
	net_create a
	install -m 644 "$TOP/scripts/service/godwitd.yaml" "$WORK/godwitd.yaml"
	chmod 755 "$WORK"
	install -d -o 65534 "$WORK/state"
	in_net a setpriv --reuid=65534 --regid=65534 --clear-groups "$GODWITD" --check-config --config "$WORK/godwitd.yaml" \
		--set storage.snapshot="$WORK/state/snapshot" >"$WORK/output" 2>&1 || fail "$(cat "$WORK/output")"
}

test_the_unit_gives_away_no_right_that_it_does_not_need() {
	local exposure unit=$WORK/godwitd.service
	command -v systemd-analyze >/dev/null || skip "systemd-analyze is not installed"
	sed "s|@BINDIR@|$BUILD|" "$TOP/scripts/service/godwitd.service" >"$unit"
	systemd-analyze verify --man=no "$unit" >"$WORK/output" 2>&1 || fail "$(cat "$WORK/output")"
	expect_equal "complaints about the unit" "$(cat "$WORK/output")" ""
	exposure=$(systemd-analyze security --offline=true "$unit" | sed -n 's/.*exposure level.*: \([0-9]*\)\.\([0-9]\).*/\1\2/p')
	expect_at_most "exposure in tenths" "${exposure:?}" 30
}

test_man_pages_and_completion_come_from_the_programs() {
	local page
	"$TOP/scripts/manual" "$BUILD"
	for page in "$BUILD"/manual/*.[0-9]; do
		grep -q '^\.SH NAME' "$page" || fail "$page has no name"
		! command -v groff >/dev/null || expect_equal "complaints about $page" "$(groff -man -Tutf8 -ww -z "$page" 2>&1)" ""
	done
	grep -q 'storage.memory' "$BUILD/manual/godwitd.yaml.5" || fail "godwitd.yaml(5) has no options"
	expect_equal "words after godwitctl cluster j" "$(bash -c '. "$1"; COMP_WORDS=(godwitctl cluster j); COMP_CWORD=2; _godwitctl
		echo "${COMPREPLY[*]}"' - "$BUILD/manual/godwit.bash")" join
}

run_tests
