#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Runs in the emulated machine: follows "Bind a card" of docs/bypass.md to the letter, with a NIC at the address that it names, up to
# the last command before the reboot. At the machine's next start it sees what is left. Clients have the NIC 0000:00:04.0.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"
READY_S_MAX=300
END_S_MAX=60
cd "$TOP" || exit

# The commands of the section, one a line, without comments.
commands() {
	sed -n '/^## Bind a card/,/^## /s/^    //p' docs/bypass.md | sed 's/ *#.*//'
}

godwitd_answers() {
	godwitctl --timeout 1s set greeting hello >/dev/null 2>&1
}

# serve COMMAND: runs it as the manual says, until a client was served.
serve() {
	: >"$(node_log manual)"
	# shellcheck disable=SC2086 # words as in a shell
	$1 >>"$(node_log manual)" 2>&1 &
	echo $! >"$WORK/manual.pid"
	echo $! >>"$WORK/pids"
	wait_until $READY_S_MAX node_is_ready manual
	wait_until $READY_S_MAX godwitd_answers
	expect_equal "value" "$(godwitctl get greeting)" hello
	node_stop manual
}

# follow COMMAND
follow() {
	case $1 in
	"apt-get install "*) ;; # is on the disk
	godwitd*) serve "$1" ;;
	*doctor*) $1 || [ $? = 1 ] || fail "$1" ;;
	*) $1 || fail "$1" ;;
	esac
}

test_manual_until_reboot() {
	local command
	while read -r command <&3; do
		echo "     \$ $command"
		follow "$command"
		[[ $command != *" persist" ]] || break
	done 3< <(commands)
	expect_match "last command" "$command" ' persist$'
	touch /root/restarted
}

test_manual_after_reboot() {
	expect_equal "driver" "$(basename "$(readlink /sys/bus/pci/devices/0000:01:00.0/driver)")" vfio-pci
	serve "$(commands | grep -m 1 '^godwitd')"
	follow "$(commands | grep -m 1 ' unbind ')"
}

interface=$(ls /sys/bus/pci/devices/0000:00:04.0/virtio*/net)
ip link set "$interface" up
ip address add 10.77.0.1/24 dev "$interface"
# shellcheck disable=SC2034 # lib.sh reads it
[ -e /root/restarted ] && CASES=test_manual_after_reboot || CASES=test_manual_until_reboot
run_tests
