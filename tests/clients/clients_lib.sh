# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# These functions start the nodes n1 to n4 from the files of `godwitctl init`, at 127.0.0.1 to 127.0.0.4 of the network a.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"
# shellcheck source=tests/integration/resp_lib.sh
. "$TOP/tests/integration/resp_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$TOP/tests/integration/production_lib.sh"

# This folder has a link to the Node.js that npm has installed the libraries for. It may be newer than the one in /usr/bin.
export NODE_PATH=$BUILD/clients/node_modules PATH=$BUILD/clients/bin:$PATH
PRODUCTION_SUBJECT=

# init_files --store|--cache [OPTION...]: afterwards clients find CA, LOGIN and SECRET in their environment, and trust that CA.
init_files() {
	net_create a
	"$GODWITCTL" init "$WORK/secrets" "$@" 127.0.0.{1,2,3} >"$WORK/output"
	"$GODWITCTL" secure init "$WORK/secrets" 127.0.0.{1,2,3,4} >"$WORK/output"
	production_log_in
	SECRET=$(cat "$WORK/secrets/app.secret")
	export {CA,SSL_CERT_FILE,NODE_EXTRA_CA_CERTS}="$GODWIT_CA_FILE" LOGIN=app SECRET
}

# open_in_clear OPTION PORT: adds a port for libraries without TLS, and admits them as docs/reference/security.md says.
open_in_clear() {
	PRODUCTION_SUBJECT=$1 CLEAR_PORT=$2
	echo 'all write none *' >>"$WORK/secrets/users"
	unset CA LOGIN SECRET
}

# member NUMBER [ARGUMENT...]
member() {
	local host=127.0.0.$1 disk=$WORK/a/$1
	mkdir -p "$disk"
	sed "s,/etc/godwit,$WORK/secrets,; s,/var/lib/godwit,$disk,; s,\*:,$host:," "$WORK/secrets/godwitd.yaml" >"$disk/godwitd.yaml"
	production_launch "a/$1" --set node.name="n$1" --set data.address="$host/8" ${CLEAR_PORT:+--set "$PRODUCTION_SUBJECT=$host:$CLEAR_PORT"} "${@:2}"
	wait_until $READY_S_MAX node_is_ready "a/$1"
}

# join NUMBER...: starts these nodes, and waits until they have their shares.
join() {
	local number
	for number; do
		member "$number"
	done
	for number; do
		wait_until 60 has_share "n$number"
	done
	wait_until 60 is_safe
}

# metrics_of NUMBER...
metrics_of() {
	local hosts=("${@/#/https://127.0.0.}")
	in_net a curl -s --cacert "$GODWIT_CA_FILE" -u "admin:$LOGIN_SECRET" "${hosts[@]/%/:7781/metrics}"
}
