# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# Runs an empty node on a card under a verified load, and writes what happened into one file. godwit-setup reads this file.

REPORT_ADDRESS=""
REPORT_CLIENT=()
REPORT_LOAD=()
REPORT_SETTINGS=()
REPORT_WORKERS=""
REPORT_LOADS=$(echo {,sealed-}{get,set}{1,16})
REPORT_FILE=godwit-report.txt
REPORT_ADMIN=127.0.0.1:7779
REPORT_START_S_MAX=300
REPORT_LOAD_S_MAX=900
REPORT_CLIENTS=64
REPORT_NODE=""
REPORT_BENCH=""
REPORT_USES=""

# take_report_option OPTION VALUE
take_report_option() {
	[ -n "$2" ] || die 2 "$1: expected a value; see godwit-setup --help"
	case $1 in
	--address)
		[[ $2 =~ ^[0-9.]+/[0-9]+$ ]] || die 2 "--address: expected an address with its prefix, such as 10.77.0.2/24, not '$2'"
		REPORT_ADDRESS=$2
		;;
	--workers)
		[[ $2 =~ ^[1-9][0-9]?(,[1-9][0-9]?)*$ ]] || die 2 "--workers: expected numbers such as 1,2,4, not '$2'"
		REPORT_WORKERS=${2//,/ }
		;;
	--loads)
		[[ $2, =~ ^(none,|((sealed-)?[gs]et16?,)+)$ ]] || die 2 "--loads: expected none, or names such as get1,sealed-set16, not '$2'"
		# shellcheck disable=SC2034 # speed.sh reads it
		REPORT_LOADS=${2//,/ }
		;;
	--client) read -r -a REPORT_CLIENT <<<"$2" ;;
	--bench) read -r -a REPORT_LOAD <<<"$2" ;;
	--set) REPORT_SETTINGS+=(--set "$2") ;;
	--output) REPORT_FILE=$2 ;;
	esac
}

# Prints the powers of two up to half of the CPUs. nproc leaves out the isolated ones, which workers use.
default_workers() {
	local workers cpus=$(($(nproc) + $(read_file "$SYSFS/devices/system/cpu/isolated" | each_cpu | wc -l)))
	for ((workers = 1; workers == 1 || (workers <= cpus / 2 && workers <= 64); workers *= 2)); do
		echo $workers
	done
}

# Copies its input without MAC addresses and IPv4 addresses.
hide_addresses() {
	sed -E 's/([0-9a-fA-F]{2}:){5}[0-9a-fA-F]{2}/MAC/g; s/([0-9]{1,3}\.){3}[0-9]{1,3}/ADDRESS/g'
}

# describe_machine DEVICE
describe_machine() {
	local card=$SYSFS/bus/pci/devices/$1
	echo "== machine"
	godwitd --version
	uname -srm
	echo "$(nproc) CPUs:$(sed -n 's/^model name[^:]*://p' "$PROC/cpuinfo" | head -n 1)"
	grep MemTotal "$PROC/meminfo"
	show_status
	echo "== card $1"
	if [ -d "$card" ]; then
		echo "vendor $(read_file "$card/vendor"), device $(read_file "$card/device"), bound to $(driver_of "$1")"
	else
		"$ETHTOOL" -i "$1"
		"$ETHTOOL" -l "$1"
	fi
}

ask_node() {
	godwitctl --admin $REPORT_ADMIN --timeout 20s -o json "$1"
}

# Prints the limits of memory of this control group and those above it, in bytes.
group_limits() {
	local group
	read_file "$PROC/self/cgroup" | sed -n -E 's/^[0-9]+:(memory)?:(.*)/\/\1\2/p' | while read -r group; do
		while [ -n "$group" ]; do
			grep -shx '[0-9]*' "$SYSFS/fs/cgroup$group"/memory.{max,limit_in_bytes}
			group=${group%/*}
		done
	done
}

# memory_mib WORKERS: prints enough memory for keys that do not fit the CPU's caches. Half of the free huge
# pages stay for the generator, and the node needs some for packets.
memory_mib() {
	local folder size free=0 mib=$(($1 < 16 ? 256 * $1 : 4096))
	for folder in "$SYSFS"/kernel/mm/hugepages/hugepages-*kB; do
		size=${folder##*-}
		[ ! -d "$folder" ] || free=$((free + $(read_file "$folder/free_hugepages") * ${size%kB} / 1024))
	done
	free=$((free > 0 ? free / 2 - 64 - 27 * $1 : $(meminfo MemAvailable) / 4096))
	# The index and the generator need memory of the control group, too.
	for size in $(group_limits); do
		free=$((size >> 22 < free ? size >> 22 : free))
	done
	echo $((free < 256 ? 256 : free < mib ? free : mib))
}

# start_node WORKERS [ARGUMENT...]: fails if the node does not get ready. Only the node knows what its
# options leave for items, so one that exits is tried with the least memory.
start_node() {
	local mib
	mib=$(memory_mib "$1")
	launch_node "$mib" "$@" && return 0
	[ "$mib" -gt 256 ] && ! kill -0 "$REPORT_NODE" 2>/dev/null && launch_node 256 "$@"
}

# launch_node MIB WORKERS [ARGUMENT...]
launch_node() {
	local deadline=$((SECONDS + REPORT_START_S_MAX))
	: >"$REPORT_WORK/log"
	godwitd --set node.name=report --set storage.memory="$1M" "${REPORT_SETTINGS[@]}" --set admin.listen=$REPORT_ADMIN \
		--set data.workers="$2" "${@:3}" >>"$REPORT_WORK/log" 2>&1 &
	REPORT_NODE=$!
	until grep -q ' node: ready ' "$REPORT_WORK/log" && ask_node status | grep -q '"link_up": true'; do
		kill -0 "$REPORT_NODE" 2>/dev/null && [ $SECONDS -lt $deadline ] || return 1
		sleep 0.2
	done
}

# The node has a deadline of its own for stopping.
stop_programs() {
	local pid
	for pid in $REPORT_BENCH $REPORT_NODE; do
		kill "$pid" 2>/dev/null
		wait "$pid"
	done
	REPORT_NODE="" REPORT_BENCH=""
}

# status_field NAME: prints the first such field of the status that was read last.
status_field() {
	sed -n -E "s/^ *\"$1\": \"?([^\",]*).*/\1/p" "$REPORT_WORK/status" | head -n 1
}

# run_generator THREADS OPTION...: each worker of the node gets at least REPORT_CLIENTS clients, which send in turn from their own
# ports. The errors of --client may name users and hosts, so they go to the terminal only.
run_generator() {
	local code=0 sessions=$(((REPORT_CLIENTS + $1 - 1) / $1))
	timeout --foreground $REPORT_LOAD_S_MAX "${REPORT_CLIENT[@]}" godwit-bench --server "$(status_field address):$(status_field udp_port)" \
		--checksum --retries 20 --quiet --workers "$1" --sessions $((sessions < 4 ? 4 : sessions)) --spread "${@:2}" >"$REPORT_WORK/load" &
	REPORT_BENCH=$!
	wait $REPORT_BENCH || code=$?
	REPORT_BENCH=""
	return $code
}

# run_load WORKERS: the keys fill half of the node's memory. Items of other sizes might not fit, so they are few.
run_load() {
	REPORT_KEYS=$(($(status_field limit_bytes) / 128))
	[ "$REPORT_KEYS" -le $((1 << 25)) ] || REPORT_KEYS=$((1 << 25))
	[[ ${REPORT_LOAD[*]} != *-size* ]] || REPORT_KEYS=100k
	run_generator "$1" --load $REPORT_KEYS --mix get=95,set=5 --duration 5 "${REPORT_LOAD[@]}" --verify
}

# Prints the node's and the driver's counters that are not 0.
show_counters() {
	ask_node counters | tr -d '",:' | awk '$1 == "driver_counters" { is_driver = 1; next }
		is_driver { if ($2 != 0 && NF == 2) print "driver", $1, $2; next }
		$1 == "name" { name = $2 }
		$1 == "value" && $2 != 0 { print name, $2 }'
}

print_row() {
	printf '%-8s %-14s %-7s %-9s %-10s %-8s %s\n' "$@" | tee -a "$REPORT_WORK/table"
}

# try_workers WORKERS: prints a row of the table, and adds the details to the report. It fails unless the load was verified.
try_workers() {
	local result=verified part rate
	for part in status load counters runs; do
		: >"$REPORT_WORK/$part"
	done
	if start_node "$1"; then
		ask_node status >"$REPORT_WORK/status"
		run_load "$1" || result="FAILED: the load ended with exit code $?"
		sleep 1.2 # The node reads the driver's counters once a second.
		ask_node status >"$REPORT_WORK/status"
		show_counters >"$REPORT_WORK/counters"
		if [ "$result" = verified ] && [[ $(status_field driver) == xdp_* ]] && ! grep -q node_xdp_received "$REPORT_WORK/counters"; then
			result="FAILED: no request came by XDP"
		fi
	else
		result="FAILED: the node did not start, or has no link"
		tail -n 3 "$REPORT_WORK/log" >&2
	fi
	[ ! -s "$REPORT_WORK/status" ] ||
		REPORT_USES="The node uses cipher $(status_field cipher), index $(status_field index), io_uring $(status_field io_uring)."
	for part in load counters; do
		echo "== $part with data.workers=$1"
		cat "$REPORT_WORK/$part"
	done >>"$REPORT_WORK/details"
	rate=$(awk '$1 == "throughput" { print $2 }' "$REPORT_WORK/load")
	print_row "$1" "$(status_field driver)" "$(status_field queues)" "$(status_field steering)" "$rate" "$(status_field rx_missed)" "$result"
	[ "$result" != verified ] || measure_loads "$1" '^[gs]et'
	stop_programs
	sed "1i == log with data.workers=$1" "$REPORT_WORK/log" >>"$REPORT_WORK/details"
	[ "$result" = verified ] || return 1
	measure_sealed "$1"
	echo "== runs with data.workers=$1" | cat - "$REPORT_WORK/runs" >>"$REPORT_WORK/details"
}

# Prints the value of data.allow that admits the generator's machine, whose address may be public. A list has at most 16 addresses.
generator_addresses() {
	{
		echo private
		at_client 'ip -o -4 address show scope global' 2>/dev/null | sed -n 's|.* inet \([0-9.]*\).*|\1|p' | head -n 16
	} | paste -sd ,
}

# choose_port DEVICE: puts the port's options before those of --set.
choose_port() {
	local port=(--set data.port.device="$1")
	if [[ $1 == *:* ]]; then
		check_device "$1"
		[ -n "$REPORT_ADDRESS" ] || die 2 "report: a PCI card needs --address, a free address of its network"
		port+=(--set data.port.kind=pci)
	else
		[ -n "$1" ] && [ -d "$SYSFS/class/net/$1" ] || die 2 "report: expected a PCI address or an interface, not '$1'"
		[[ ${#REPORT_CLIENT[@]} -gt 0 || ${REPORT_LOAD[*]} == *--port* ]] ||
			die 2 "report: this host's own requests would not pass $1: name another machine with --client 'ssh HOST'"
		port+=(--set data.port.kind=af_xdp --set data.port.xdp=shared)
	fi
	[ -z "$REPORT_ADDRESS" ] || port+=(--set data.address="$REPORT_ADDRESS")
	[ ${#REPORT_CLIENT[@]} = 0 ] || port+=(--set data.allow="$(generator_addresses)")
	REPORT_SETTINGS=("${port[@]}" "${REPORT_SETTINGS[@]}")
}

# write_report DEVICE
write_report() {
	local workers program code=0
	choose_port "$1"
	need_root
	if [ "$DRY_RUN" = 1 ]; then
		run godwitd "${REPORT_SETTINGS[@]}"
		echo "with these numbers of workers: ${REPORT_WORKERS:-$(default_workers | xargs)}"
		return
	fi
	PATH=$PATH:$(dirname "$ME"):$(dirname "$ME")/../build
	for program in godwitd godwitctl; do
		command -v $program >/dev/null || die 1 "$program is missing: install the packages godwit and godwit-tools"
	done
	true 2>/dev/null >>"$REPORT_FILE" || die 1 "cannot write $REPORT_FILE: name another file with --output"
	REPORT_WORK=$(mktemp -d) || die 1 "cannot create a temporary directory"
	trap 'stop_programs; remove_secrets; rm -rf "$REPORT_WORK"' EXIT
	trap 'exit 130' INT TERM
	describe_machine "$1" >"$REPORT_WORK/details" 2>&1
	print_row WORKERS DRIVER QUEUES STEERING OPS/S MISSED RESULT
	for workers in ${REPORT_WORKERS:-$(default_workers)}; do
		try_workers "$workers" || code=1
	done
	show_speed | tee -a "$REPORT_WORK/table"
	[ -z "$REPORT_USES" ] || echo "$REPORT_USES" | tee -a "$REPORT_WORK/table"
	cat "$REPORT_WORK/table" "$REPORT_WORK/details" | hide_addresses >"$REPORT_FILE" || die 1 "cannot write $REPORT_FILE"
	echo "the report is in $REPORT_FILE"
	return $code
}
