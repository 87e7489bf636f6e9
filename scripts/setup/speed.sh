# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# The second table of `godwit-setup report`: the peak of each load, which side was its limit, and
# the latency below that peak. godwit-setup reads this file, and report.sh starts the node.

SPEED_TLS_PORT=7778
SPEED_THREADS_MAX=64
# These are the generator's options for its login, and the folder of their files on its machine.
SPEED_LOGIN=()
SPEED_SECRETS=""

# at_client SCRIPT: runs it in a shell of the generator's machine.
at_client() {
	timeout --foreground 60 "${REPORT_CLIENT[@]}" sh <<<"$1"
}

# Copies lists such as "0-2,5" as one CPU on each line.
each_cpu() {
	tr , '\n' | awk -F - '/^[0-9]/ { for (cpu = $1; cpu <= $NF; cpu++) print cpu }'
}

# Prints the CPUs of the cores that the node's workers are pinned to.
cpus_of_node() {
	local cpu
	LC_ALL=C taskset -acp "$REPORT_NODE" | sed -n 's/.*: \([0-9]*\)$/\1/p' | while read -r cpu; do
		read_file "$SYSFS/devices/system/cpu/cpu$cpu/topology/thread_siblings_list" || echo "$cpu"
	done | each_cpu
}

# Prints the CPUs beside the generator's card. Without a device in --port, the route to the node names that card.
cpus_beside_generator() {
	local device
	device="\$(ip -o route get $(status_field address) | sed 's/.* dev \([^ ]*\).*/\1/')"
	[[ ! ${REPORT_LOAD[*]} =~ --port[=\ ](pci|af_xdp|af_packet):([[:alnum:]:._-]+) ]] || device=${BASH_REMATCH[2]}
	at_client "device=$device; cd /sys && cat bus/pci/devices/*\${device:?}/local_cpulist class/net/\$device/device/local_cpulist" 2>/dev/null | each_cpu
}

# Sets SPEED_CPUS to those that the generator can have for itself, isolated ones too. Those beside its card come first.
# The machine's first CPU is left to the system.
find_cpus() {
	local taken=none
	[ ${#REPORT_CLIENT[@]} -gt 0 ] || taken=$(cpus_of_node)
	# shellcheck disable=SC2016 # the other shell expands it
	mapfile -t SPEED_CPUS < <(at_client 'LC_ALL=C taskset -cp $$
		taskset -c "$(cat /sys/devices/system/cpu/isolated)" grep Cpus_allowed_list /proc/self/status' 2>/dev/null |
		sed 's/.*:[[:space:]]*//' | each_cpu | sort -nu | grep -vxF "$taken" | tail -n +2 |
		awk -v near=" $(cpus_beside_generator | xargs) " '{ print !index(near, " " $1 " "), $1 }' | sort -sn -k 1,1 | cut -d ' ' -f 2 | head -n $SPEED_THREADS_MAX)
}

# generate THREADS OPTION...: asks for the keys that are stored. It succeeds also if the result is not valid.
generate() {
	local own=(--warmup 0.5 --duration 2) given
	[[ ${REPORT_LOAD[*]} == *--workers* || $1 -gt ${#SPEED_CPUS[@]} ]] || own+=(--cpus "$(tr ' ' , <<<"${SPEED_CPUS[*]::$1}")")
	read -r -a given < <(sed -E 's/--load/--keys/g; s/--verify//g; s/--(rate|json)[= ][^ ]*//g' <<<"${REPORT_LOAD[*]}")
	run_generator "$1" "${own[@]}" --keys "$REPORT_KEYS" "${SPEED_LOGIN[@]}" "${given[@]}" "${@:2}"
	cat "$REPORT_WORK/load" >>"$REPORT_WORK/runs"
	grep -q '^  throughput *[1-9]' "$REPORT_WORK/load"
}

# load_field NAME: prints the first word behind that name in the generator's last result.
load_field() {
	awk -v name="$1" '$1 == name { print $2 }' "$REPORT_WORK/load"
}

# Prints the sums from which judge_peak computes the node's figures.
read_work() {
	ask_node status | tr -d '",:' | awk '$1 == "busy_us" { print $1 workers++, $2 }
		$1 == "operations" && workers { sum += $2 } END { printf "operations %.0f\n", sum }'
	show_counters | grep -E '^(frames_received|busy_turns) '
}

# judge_peak OPS_PER_SECOND GENERATOR_PERCENT BEFORE AFTER: prints the busy time of the node's busiest
# worker, the mean burst, the generator's busy time, and the limit. Small bursts keep a worker busy
# long before it is full, so if both sides are busy, the node is the limit only with large bursts.
judge_peak() {
	awk -v rate="$1" -v generator="$2" 'FILENAME == ARGV[1] { before[$1] = $2; next }
		{ more[$1] = $2 - before[$1] }
		/^busy_us/ && more[$1] > busiest { busiest = more[$1] }
		END {
			node = more["operations"] ? busiest / 1e4 * rate / more["operations"] : 0
			burst = more["busy_turns"] ? more["frames_received"] / more["busy_turns"] : 0
			limit = node >= 90 && (burst >= 16 || generator < 90) ? "node" : generator >= 90 ? "generator" : "network"
			printf "%.0f%% %.1f %d%% %s\n", (node > 100 ? 100 : node), burst, generator, limit
		}' "$3" "$4"
}

# find_peak THREADS OPTION...: doubles the threads until the node is the limit, the CPUs are used up, or
# the rate stops growing. It sets SPEED_PEAK to the threads, the rate and the judgement of the best run,
# and SPEED_END to the reason why the generator got no more threads.
find_peak() {
	local threads=$1 rate
	SPEED_PEAK=()
	while true; do
		[[ ${#SPEED_CPUS[@]} = 0 || $threads -le ${#SPEED_CPUS[@]} ]] || threads=${#SPEED_CPUS[@]}
		read_work >"$REPORT_WORK/before"
		SPEED_END="the run with $threads threads failed or was not valid"
		generate "$threads" "${@:2}" && [ "$(load_field result)" = valid ] || return 0
		SPEED_END="$threads threads were no faster"
		read_work >"$REPORT_WORK/after"
		rate=$(load_field throughput)
		[ "$rate" -gt "${SPEED_PEAK[1]:-0}" ] || return 0
		threads=$(sed -n '1s/.*, \([0-9]*\) worker.*/\1/p' "$REPORT_WORK/load")
		read -r -a SPEED_PEAK <<<"$threads $rate $(judge_peak "$rate" "$(load_field generator)" "$REPORT_WORK"/{before,after})"
		SPEED_END="its machine has no more free CPUs"
		[ "$threads" -lt $SPEED_THREADS_MAX ] || SPEED_END="it has at most $SPEED_THREADS_MAX threads"
		[[ ${REPORT_LOAD[*]} != *--workers* ]] || SPEED_END="--bench sets its threads"
		[[ ${SPEED_PEAK[5]} != node && $threads -lt ${#SPEED_CPUS[@]} && ${REPORT_LOAD[*]} != *--workers* ]] || return 0
		threads=$((threads * 2))
	done
}

print_speed() {
	printf '%-8s %-13s %-8s %-10s %-5s %-6s %-10s %-10s %-22s %s\n' "$@"
}

# measure_load WORKERS LOAD: adds its row to the table.
measure_load() {
	local name=${2#sealed-} percent latencies=()
	local options=(--mix "${name::3}=1" --ops "${name:3}")
	find_peak "$1" "${options[@]}"
	if [ ${#SPEED_PEAK[@]} = 0 ]; then
		printf '%-8s %-13s %s\n' "$1" "$2" "not measured: the generator had no valid result"
		return
	fi
	[ "${SPEED_PEAK[5]}" != generator ] || echo "The generator got no more threads for $2 with $1 workers, because $SPEED_END." >>"$REPORT_WORK/ends"
	for percent in 50 80; do
		generate "${SPEED_PEAK[0]}" "${options[@]}" --timeout 20ms --rate $((SPEED_PEAK[1] * percent / 100 + 1))
		latencies+=("$(awk -v name="${name::3}" '$1 == name && NF == 10 { printf "%.0f/%.0f/%.0f", $6, $8, $9 }
			$1 == "result" && $2 == "valid" { is_valid = 1 } END { print is_valid ? "" : "?" }' "$REPORT_WORK/load")")
	done
	print_speed "$1" "$2" "${SPEED_PEAK[@]}" "${latencies[@]}"
} >>"$REPORT_WORK/speed"

# Makes a certificate and a user for this report alone, and gives the generator's machine their files.
# That machine reaches this one at the address that SSH came from, or else at the shared interface.
make_secrets() {
	local folder=$REPORT_WORK/secrets host=127.0.0.1
	if [ ${#REPORT_CLIENT[@]} -gt 0 ]; then
		# shellcheck disable=SC2016 # the other machine expands it
		host=$(SSH_CLIENT="" at_client 'echo "${SSH_CLIENT%% *}"')
		host=${host:-$(status_field address)}
	fi
	godwitctl secure init "$folder" "$host" >/dev/null && godwitctl user add "$folder/users" report write --all-keys >"$folder/secret" 2>/dev/null || return 1
	[[ $host != *:* ]] || host=[$host]
	SPEED_TLS=$host:$SPEED_TLS_PORT
	SPEED_SECRETS=$(at_client "folder=\$(mktemp -d) && cd \"\$folder\" && echo '$(cat "$folder/ca.pem")' >ca.pem &&
		echo '$(cat "$folder/secret")' >secret && pwd") && [ -n "$SPEED_SECRETS" ]
}

remove_secrets() {
	[ -z "$SPEED_SECRETS" ] || at_client "rm '$SPEED_SECRETS/ca.pem' '$SPEED_SECRETS/secret' && rmdir '$SPEED_SECRETS'"
}

# start_sealed_node WORKERS: starts a node with users, and stores the keys. If it fails, SPEED_END says why.
start_sealed_node() {
	local folder=$REPORT_WORK/secrets
	SPEED_END="the secrets could not be made, or not be given to the generator"
	[ -n "$SPEED_SECRETS" ] || make_secrets || return 1
	SPEED_LOGIN=(--admin "$SPEED_TLS" --ca-file "$SPEED_SECRETS/ca.pem" --token-file "$SPEED_SECRETS/secret")
	export GODWIT_TOKEN_FILE=$folder/admin.secret
	SPEED_END="the node with users did not start; the report has its log"
	start_node "$1" --set tls.certificate_file="$folder/node.pem" --set tls.key_file="$folder/node.key" \
		--set users.file="$folder/users" --set admin.tls_listen="$SPEED_TLS" --set data.clear=refuse || return 1
	SPEED_END="the generator could not store the keys; it needs port $SPEED_TLS_PORT of this host to log in"
	run_generator "$1" --load "$REPORT_KEYS" "${SPEED_LOGIN[@]}" "${REPORT_LOAD[@]}" --duration 0
}

# measure_loads WORKERS PATTERN: measures those loads of --loads that match.
measure_loads() {
	local load
	for load in $REPORT_LOADS; do
		[[ ! $load =~ $2 ]] || { find_cpus && measure_load "$1" "$load"; }
	done
}

# measure_sealed WORKERS
measure_sealed() {
	local SPEED_LOGIN GODWIT_TOKEN_FILE
	[[ $REPORT_LOADS == *sealed* ]] || return 0
	: >"$REPORT_WORK/log"
	if start_sealed_node "$1"; then
		measure_loads "$1" ^sealed
	else
		printf '%-8s %-13s %s\n' "$1" sealed "not measured: $SPEED_END" >>"$REPORT_WORK/speed"
	fi
	stop_programs
	sed "1i == log with users and data.workers=$1" "$REPORT_WORK/log" >>"$REPORT_WORK/details"
}

show_speed() {
	[ -s "$REPORT_WORK/speed" ] || return 0
	echo
	print_speed WORKERS LOAD THREADS OPS/S NODE BURST GENERATOR LIMIT "AT 50 %" "AT 80 %"
	cat "$REPORT_WORK/speed"
	echo
	echo "NODE and GENERATOR are busy time. The last columns are p50/p99/p99.9 in microseconds, at that share of the peak."
	! grep -qF '?' "$REPORT_WORK/speed" || echo "A ? marks a run that was not valid, because datagrams were lost or sent late."
	! grep -q '% *network ' "$REPORT_WORK/speed" ||
		echo "Where the limit is the network, both sides had time to spare: see MISSED and the link's speed, or raise --outstanding in --bench."
	grep -q '% *generator ' "$REPORT_WORK/speed" || return 0
	cat "$REPORT_WORK/ends"
	echo -n "Where the generator was the limit, the node can do more: "
	if [[ ${REPORT_LOAD[*]} == *--port* ]]; then
		echo "remove that cause, or load it from several machines."
	else
		echo "give the generator a bound card, by --bench '--port pci:ADDRESS --ip IP/BITS'."
	fi
}
