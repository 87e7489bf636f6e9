# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# These functions fill the cluster of production_lib.sh, and count what its nodes send over the bus and write to their disks.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/copies_lib.sh"
# shellcheck source=tests/integration/migration_lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/migration_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/production_lib.sh"

# meter_bus [SELECTOR-OF-TC...]: from now on the kernel counts the bus's packets, with their headers, as they leave the hosts.
meter_bus() {
	local node port
	for node in "${PRODUCTION_HOSTS[@]}"; do
		in_net "$node" tc qdisc add dev data root handle 1: htb
		in_net "$node" tc class add dev data parent 1: classid 1:1 htb rate 100gbit burst 10m cburst 10m quantum 65536
		for port in sport dport; do
			in_net "$node" tc filter add dev data parent 1: protocol ip u32 match ip $port 7800 0xffff "$@" flowid 1:1
		done
	done
}

# limit_links RATE: the switch delivers at most so much to each host, and drops what would wait for over 20 ms.
limit_links() {
	local node
	for node in "${PRODUCTION_HOSTS[@]}"; do
		in_net hub tc qdisc add dev "data-$node" root tbf rate "$1" burst 128k latency 20ms
	done
}

sum_sent() {
	awk '$1 == "Sent" { sum += $2 } END { printf "%.0f\n", sum }'
}

link_bytes() {
	in_net hub tc -s qdisc show | sum_sent
}

bus_bytes() {
	local node
	for node in "${PRODUCTION_HOSTS[@]}"; do
		in_net "$node" tc -s class show dev data
	done | sum_sent
}

# saves_of NODE: prints the size of each snapshot that the node has saved, in all its lives.
saves_of() {
	find "$WORK" -maxdepth 1 -name "$1.log*" -exec sed -n 's/.*snapshot: saved .*bytes=\([0-9]*\).*/\1/p' {} +
}

# Prints the bytes of all snapshots that the nodes have written.
written_bytes() {
	find "$WORK" -maxdepth 1 -name '[a-d].log*' -exec sed -n 's/.*snapshot: saved .*bytes=\([0-9]*\).*/Sent \1/p' {} + | sum_sent
}

# data_bytes NODE: prints the size of the keys and values of all its copies.
data_bytes() {
	ctl "$1" -o json memory | fields name data_bytes | awk -v node="$1" '$1 == node { print $2 }'
}

# generate ARGUMENT...: runs godwit-bench against the cluster.
generate() {
	in_net hub "$BUILD/godwit-bench" --server 10.77.0.1 --admin "$LOGIN_ADMIN" --follow-map --quiet "$@"
}

# is_none_saving NODE...
is_none_saving() {
	local node
	for node in "$@"; do
		api "$node" GET /v1/snapshot/local | tr -d ' \n' | grep -q '"state":"idle"' || { sleep 0.3 && return 1; }
	done
}

# await_saves SECONDS NODE...: if a change of partitions causes a save, it begins 2 s later, and nothing shows that before.
await_saves() {
	sleep 3
	wait_until "$1" is_none_saving "${@:2}"
}

has_replaced_c() {
	! ctl a partitions | grep -qw c && has_copies a 2 || { sleep 0.3 && false; }
}
