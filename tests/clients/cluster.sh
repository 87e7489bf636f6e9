# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# The rounds of redis-cli -c for cluster_drive.py. Each round is a new process, which begins at the first seed that listens.
while read -r key value; do
	for seed in ${SEEDS//,/ }; do
		said=$(printf '%s\n' "SET $key $value" "INCR $key" "GET $key" "EVAL \"$SCRIPT\" 1 $key" |
			redis-cli -c -u "redis://$seed" ${CA:+--tls --cacert "$CA" --user "$LOGIN" --pass "$SECRET" --no-auth-warning} 2>&1)
		# A refusal that follows a redirection or a reply is an error.
		[[ $said = "Could not connect to Redis at $seed: Connection refused"* ]] || break
	done
	said=$(grep -v '^-> Redirected' <<<"$said")
	said=${said//$'\n'/ }
	[[ $said =~ ^OK\ [0-9]+\ ([0-9]*\ [0-9]*)$ ]] && echo "${BASH_REMATCH[1]}" || echo "error $said"
done
