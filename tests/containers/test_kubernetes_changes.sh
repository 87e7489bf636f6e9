#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The chart in a real Kubernetes: its first start, updates, secrets, TLS and users.
# shellcheck source=tests/containers/release_lib.sh
. "$(dirname "$0")/release_lib.sh"
enter_fence

evict() {
	kubectl create --raw "/api/v1/namespaces/$NAMESPACE/pods/$1/eviction" --filename - \
		<<<"{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$1\"}}"
}

test_a_first_start_makes_one_cluster_and_evictions_take_one_pod() {
	release_install
	ledger_start_at_services
	sed -n 's/^    //p' "$WORK/notes" | bash -e -o pipefail >"$WORK/output" || fail "a command of the notes fails"
	expect_match "the notes' commands" "$(cat "$WORK/output")" "all is well.*$(secret_of godwit admin.secret)"
	expect_match "the notes' addresses" "$(cat "$WORK/notes")" "$SERVICE:6379.*$SERVICE:11211.*godwit-peers.$NAMESPACE.svc"
	expect_equal "HTTP without the token" "$(curl -s -o /dev/null -w '%{http_code}' "http://$SERVICE:7780/v1/status")" 401
	expect_a_lock "$SERVICE"

	evict godwit-1 >/dev/null
	expect_equal "a second eviction" "$(code_of evict godwit-2)" 1
	expect_match "its reason" "$(cat "$WORK/output")" 'disruption budget'
	wait_for_cluster 3
	expect_no_loss
	expect_a_clean_record
}

# Without volumes, only the hand-overs and the copies keep the items.
test_a_rolling_update_keeps_items_and_secrets() {
	local secrets
	release_install --set persistence.enabled=false,memory=384Mi
	secrets=$(secret_of godwit admin.secret; secret_of godwit-key cluster.key)
	ledger_start_at_services
	replace_all_pods release_upgrade --set memory=512Mi,workers=2,options.storage.value_size_max=2M
	expect_equal "secrets" "$(secret_of godwit admin.secret; secret_of godwit-key cluster.key)" "$secrets"
	head -c 1500000 /dev/zero | redis-cli -h "$SERVICE" -x set large >"$WORK/output"
	expect_equal "a value that needs the new option" "$(cat "$WORK/output")" OK
	expect_no_loss
	expect_match "libgodwit's requests" "$(grep '^godwit: ' "$WORK/ledger.log")" ' 0 failed'
	expect_a_clean_record

	# Rendered without the cluster, the chart has a new key, which would cut the pods off from each other.
	helm template godwit "$CHART" --set image.repository=localhost/godwit --show-only templates/secrets.yaml >"$WORK/rendered"
	expect_equal "replacing the key" "$(code_of kubectl apply --dry-run=server --filename "$WORK/rendered")" 1
	expect_match "the reason" "$(cat "$WORK/output")" 'godwit-key.*immutable'
}

pods_have_the_key() {
	local pod
	for pod in 0 1 2; do
		in_pod $pod cat /secrets/cluster.key | cmp -s - "$WORK/cluster.key" || return 1
	done
}

# secret_store TOKEN KEY...
secret_store() {
	printf '%s\n' "${@:2}" >"$WORK/cluster.key"
	kubectl create secret generic own --from-literal "admin.secret=$1" --from-file "$WORK/cluster.key" --dry-run=client --output yaml |
		kubectl apply --filename - >/dev/null
}

# pods_answer CODE TOKEN
pods_answer() {
	local address
	for address in $(pods .status.podIP); do
		[ "$(curl -s -o /dev/null -w '%{http_code}' --oauth2-bearer "$2" "http://$address:7780/v1/status")" = "$1" ] || return 1
	done
}

# The key changes in the three steps of docs/reference/security.md. Each step has a new token, too, which shows that the nodes have read it.
test_a_changed_secret_is_used_without_a_restart() {
	local old new keys token=the-token-of-step-0 step=0
	old=$("$GODWITCTL" cluster key) new=$("$GODWITCTL" cluster key)
	namespace_create
	secret_store $token "$old"
	release_install --set existingSecret=own
	expect_equal "Secrets of the chart" "$(kubectl get secrets --selector app.kubernetes.io/name=godwit --output name)" ""
	ledger_start_at_services
	for keys in "$old $new" "$new $old" "$new"; do
		token=the-token-of-step-$((++step))
		# shellcheck disable=SC2086 # one or two keys
		secret_store $token $keys
		wait_until 30 slowly pods_answer 200 $token
		pods_have_the_key || fail "a pod has the new token, but not the new key"
	done
	pods_answer 401 the-token-of-step-0 || fail "the first token still works"
	expect_a_clean_record

	# A new pod knows only the new key, so it joins only if the others use that.
	kubectl delete pod godwit-2 >/dev/null
	wait_for_cluster 3
	expect_no_loss
	expect_a_clean_record
}

# https USER PATH [ARGUMENT...]: prints the status.
https() {
	curl -s -o "$WORK/body" -w '%{http_code}' --cacert "$WORK/ca.crt" --oauth2-bearer "$(secret_of godwit "$1.secret")" "${@:3}" "https://$SERVICE:7780$2"
}

test_tls_and_users_guard_every_port_through_an_update() {
	local redis=(redis-cli --no-auth-warning --tls --cacert "$WORK/ca.crt")
	release_install "${SECURE[@]}"
	secret_of godwit-tls ca.crt >"$WORK/ca.crt"
	ledger_start_as_shop

	redis+=(-h "$SERVICE")
	expect_match "no login" "$("${redis[@]}" get ledger:x 2>&1)" NOAUTH
	expect_match "another's key" "$("${redis[@]}" --user shop --pass "$(secret_of godwit shop.secret)" get bank:gold 2>&1)" NOPERM
	expect_equal "Redis' port in clear" "$(code_of redis-cli -h "$SERVICE" ping)" 1
	expect_equal "the data port in clear" "$(code_of "$GODWITCTL" --server "godwit-peers.$NAMESPACE.svc" get ledger:x)" 5
	in_pod 0 godwitctl set greeting hello >/dev/null
	expect_equal "Prometheus' metrics" "$(https prometheus /metrics)" 200
	expect_match "these metrics" "$(grep -c '^godwit_items' "$WORK/body")" '^[1-9]'
	expect_equal "an item for Prometheus" "$(https prometheus /v1/items/greeting)" 403

	# The client keeps its secret and its authority, so the upgrade must keep them too.
	replace_all_pods release_upgrade --set podAnnotations.round=second --set-json 'users.accounts.reports={"right": "read", "keys": ["*"]}'
	expect_equal "a new user" "$(https reports /v1/items/greeting) $(cat "$WORK/body")" "200 hello"
	expect_no_loss
	expect_a_clean_record
}

# The pods get new addresses, while DNS keeps its answers for 30 s.
test_a_cluster_client_follows_the_pods_through_an_update() {
	local secret nodes node
	release_install "${SECURE[@]}" --set clusterClients.enabled=true
	expect_match "the notes" "$(cat "$WORK/notes")" "$SERVICE:7379"
	secret_of godwit-tls ca.crt >"$WORK/ca.crt"
	secret=$(secret_of godwit shop.secret)
	nodes=$(REDISCLI_AUTH=$secret announced_nodes -h "$SERVICE" -p 7379 --tls --cacert "$WORK/ca.crt" --user shop)
	expect_equal "announced names" "$nodes" "$(echo godwit-{0,1,2}".godwit-peers.$NAMESPACE.svc:7379")"
	for node in $nodes; do
		openssl s_client -connect "$node" -CAfile "$WORK/ca.crt" -verify_hostname "${node%:*}" -verify_return_error \
			</dev/null >"$WORK/output" 2>&1 || fail "the certificate does not name $node"
	done
	expect_refused_upgrade clusterClients.enabled=false 'set options.storage.slots=on'
	release_upgrade --dry-run=server --set clusterClients.enabled=false,options.storage.slots=on

	LOGIN_USER=shop LOGIN_SECRET=$secret LOGIN_CA_FILE=$WORK/ca.crt ledger_start "cluster=$SERVICE:7379"
	replace_all_pods release_upgrade --set podAnnotations.round=second
	expect_no_loss
	expect_match "the client's requests" "$LEDGER_RESULT" ' 0 failed'
	expect_a_clean_record
}

# No host matches the selector, because the refusal needs no running pod.
test_no_upgrade_gives_a_cluster_slots() {
	local values
	namespace_create
	helm install godwit "$CHART" --set image.repository=localhost/godwit,nodeSelector.host=none >"$WORK/notes"
	for values in clusterClients.enabled=true options.storage.slots=on options.resp.cluster_listen=7379; do
		expect_refused_upgrade $values 'created without slots.*restore a backup'
	done
}

# The pods are told to take the test's authority for one of their system. Its certificate does not name localhost.
test_a_public_certificate_and_a_quota_are_served() {
	namespace_create
	"$GODWITCTL" secure init "$WORK/own" godwit.test >/dev/null
	kubectl create secret tls public --cert "$WORK/own/node.pem" --key "$WORK/own/node.key" >/dev/null
	kubectl create configmap system --from-file "$WORK/own/ca.pem" >/dev/null
	kubectl create quota cpus --hard limits.cpu=6 >/dev/null
	release_install --values - <<END
users: {enabled: true}
tls: {enabled: true, existingSecret: public, serverName: godwit.test, publicAuthority: true}
resources: {limits: {cpu: 2}}
failureDomain: zone
networkPolicy: {egress: {enabled: true}}
extraEnv: [{name: SSL_CERT_FILE, value: /system/ca.pem}]
extraVolumes: [{name: system, configMap: {name: system}}]
extraVolumeMounts: [{name: system, mountPath: /system}]
END
	in_pod 0 godwitctl set greeting hello >/dev/null
	expect_equal "the item at another pod" "$(in_pod 1 godwitctl get greeting)" hello
	in_pod 0 test -s /etc/ssl/certs/ca-certificates.crt || fail "the image has no public authorities"
}

kubernetes_start
run_tests
