# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# The rounds of redis-cli -c for cluster_drive.py. Each round is a new process, which begins at the first seed that listens.
while read -r key value; do
	for seed in ${SEEDS//,/ }; do
		{ : <>"/dev/tcp/${seed/://}"; } 2>/dev/null && break
	done
	said=$(printf '%s\n' "SET $key $value" "INCR $key" "GET $key" "EVAL \"$SCRIPT\" 1 $key" |
		redis-cli -c -u "redis://$seed" ${CA:+--tls --cacert "$CA" --user "$LOGIN" --pass "$SECRET" --no-auth-warning} 2>&1 | grep -v '^-> Redirected')
	said=${said//$'\n'/ }
	[[ $said =~ ^OK\ [0-9]+\ ([0-9]*\ [0-9]*)$ ]] && echo "${BASH_REMATCH[1]}" || echo "error $said"
done
