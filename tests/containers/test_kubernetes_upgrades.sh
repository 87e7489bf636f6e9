#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The chart in a real Kubernetes: upgrades from the last release, upgrades that it refuses, and the procedures of docs/operations.md.
# shellcheck source=tests/containers/release_lib.sh
. "$(dirname "$0")/release_lib.sh"
enter_fence

# last_release_install [ARGUMENT...]: installs the chart and the image of the last release.
last_release_install() {
	local image=localhost/godwit-$LAST_RELEASE file=$BUILD/roots/containers/godwit-$LAST_RELEASE.tar
	[ -f "$file" ] || skip "there is no $file: make container-test builds it, unless IMAGE_FILE is set"
	use_chart_of "$LAST_RELEASE"
	ctr --namespace k8s.io images import "$file" >/dev/null
	ctr --namespace k8s.io images tag --force "$image:latest" "$image:$(git -C "$TOP" show "$LAST_RELEASE:VERSION")" >/dev/null
	CHART=$OLD_CHART release_install --set "image.repository=$image" "$@"
	expect_match "the program" "$(in_pod 0 godwitd --version)" "$LAST_RELEASE"
}

all_secrets() {
	kubectl get secrets --selector app.kubernetes.io/name=godwit --output 'jsonpath={.items[*].data}' | cksum
}

# A release that was first installed with 0.3.0 lacks the mark for later defaults, and must not get scripts by an upgrade.
test_the_last_release_upgrades_in_place() {
	local secrets
	last_release_install
	kubectl annotate service godwit-peers godwit/defaults- >/dev/null
	secrets=$(all_secrets)
	ledger_start_at_services
	replace_all_pods helm upgrade godwit "$CHART" --reuse-values --set image.repository=localhost/godwit
	[[ $(in_pod 0 godwitd --version) != *$LAST_RELEASE* ]] || fail "the pods have the old image"
	expect_equal "secrets" "$(all_secrets)" "$secrets"
	expect_match "a script" "$(redis-cli -h "$SERVICE" eval 'return 1' 1 key)" NOPERM
	release_upgrade
	expect_match "the notes of the next upgrade" "$(cat "$WORK/notes")" 'Locks need scripts'
	expect_no_loss
	expect_a_clean_record
}

# Without volumes, only the hand-overs and the copies keep the items.
test_a_secure_release_gets_the_new_chart_and_then_the_new_image() {
	local secrets
	last_release_install "${SECURE[@]}" --set persistence.enabled=false --server-side=false
	secrets=$(all_secrets)
	secret_of godwit-tls ca.crt >"$WORK/ca.crt"
	ledger_start_as_shop
	replace_all_pods release_upgrade
	expect_match "the program under the new chart" "$(in_pod 0 godwitd --version)" "$LAST_RELEASE"
	expect_a_clean_record
	replace_all_pods release_upgrade --set image.repository=localhost/godwit
	expect_equal "secrets" "$(all_secrets)" "$secrets"
	expect_no_loss
	expect_a_clean_record
}

# No host has this label, so these cases start no pod.
IDLE=(--set 'image.repository=localhost/godwit,nodeSelector.absent=label')

test_harmful_upgrades_are_refused() {
	namespace_create
	"$GODWITCTL" secure init "$WORK/own" localhost >/dev/null
	"$GODWITCTL" user add "$WORK/own/users" prometheus read >"$WORK/own/prometheus.secret" 2>/dev/null
	kubectl create secret generic own --from-file "$WORK/own" >/dev/null
	echo 'all write none *' >>"$WORK/own/users"
	kubectl create secret generic with-all --from-file "$WORK/own" >/dev/null
	helm install godwit "$CHART" "${IDLE[@]}" --set existingSecret=own,replicas=5 >/dev/null

	expect_refused_upgrade metrics.enabled=true 'would lock out all clients'
	release_upgrade --set metrics.enabled=true,existingSecret=with-all
	release_upgrade --set users.enabled=true,tls.enabled=true
	expect_match "the notes" "$(cat "$WORK/notes")" 'WARNING: Clients still need no login'
	expect_refused_upgrade tls.existingSecret=godwit-tls 'Helm would delete the Secret'
	expect_refused_upgrade replicas=4,workers=2 'restart a pod while others go'
	expect_refused_upgrade persistence.size=5Gi 'no upgrade change persistence'
	expect_refused_upgrade persistence.enabled=false 'no upgrade change persistence'
	expect_refused_upgrade nameOverride=other,fullnameOverride=godwit 'has other labels'
	release_upgrade --set replicas=4,persistence.size=3072Mi

	wait_until 30 slowly kubectl get pvc data-godwit-3
	helm uninstall godwit >/dev/null
	expect_match "the notes of a smaller release" "$(helm install godwit "$CHART" "${IDLE[@]}")" 'data-godwit-3 is left from a larger release'
}

pod_template() {
	kubectl get statefulset godwit --output 'jsonpath={.spec.template}'
}

# The last release admits guests by a comment in the users.
test_guests_of_the_last_release_stay_or_stop_the_upgrade() {
	local before comment
	namespace_create
	use_chart_of "$LAST_RELEASE"
	comment=$(grep '^# This line' "$OLD_CHART/templates/_helpers.tpl")
	"$GODWITCTL" secure init "$WORK/own" localhost >/dev/null
	"$GODWITCTL" user add "$WORK/own/users" prometheus read >"$WORK/own/prometheus.secret" 2>/dev/null
	echo "$comment" >>"$WORK/own/users"
	kubectl create secret generic own --from-file "$WORK/own" >/dev/null
	helm install godwit "$OLD_CHART" "${IDLE[@]}" --set existingSecret=own,metrics.enabled=true >/dev/null
	before=$(pod_template)
	expect_refused_upgrade replicas=3 'add the line .all write none \*. to the key .users. of the Secret own'
	expect_equal "the pods" "$(pod_template)" "$before"
	echo 'all write none *' >>"$WORK/own/users"
	kubectl create secret generic own --from-file "$WORK/own" --dry-run=client --output yaml | kubectl replace -f - >/dev/null
	release_upgrade
	[[ $(pod_template) != *guest* ]] || fail "the pods still have an option for guests"
	sed -i '/^all /d' "$WORK/own/users"
	kubectl create secret generic closed --from-file "$WORK/own" >/dev/null
	expect_refused_upgrade existingSecret=closed 'also at the data port'
	release_upgrade --set existingSecret=closed,options.data.clear=allow
	helm uninstall godwit >/dev/null

	helm install godwit "$OLD_CHART" "${IDLE[@]}" --set metrics.enabled=true >/dev/null
	release_upgrade
	expect_match "generated users" "$(secret_of godwit users)" '^all write none \*'

	# A Secret from `helm template` is immutable, and has only the comment if metrics came later.
	{ echo "$comment"; secret_of godwit users | grep sha256; } | base64 -w 0 >"$WORK/users"
	kubectl patch secret godwit --patch "{\"immutable\": true, \"data\": {\"users\": \"$(cat "$WORK/users")\"}}" --field-manager helm >/dev/null
	release_upgrade --force-conflicts
	expect_match "the pods beside an immutable Secret" "$(pod_template)" 'users.guest_networks=0.0.0.0/0'
	release_upgrade --set users.enabled=true
	[[ $(pod_template) != *guest* ]] || fail "users.enabled has left the guests in"
}

test_only_named_clients_get_scripts() {
	local count values
	namespace_create
	while read -r count values; do
		helm install godwit "$CHART" "${IDLE[@]}" --dry-run=server --values - <<<"$values" >"$WORK/rendered"
		expect_equal "options for scripts with $values" "$(sed -n /set=resp.scripts=on/p "$WORK/rendered" | wc -l)" "$count"
	done <<'END'
1 {}
1 networkPolicy: {clients: [{namespaceSelector: {matchLabels: {team: shop}}}]}
0 networkPolicy: {enabled: false}
0 networkPolicy: {clients: [{namespaceSelector: {}}]}
0 networkPolicy: {clients: [{namespaceSelector: {matchExpressions: [{key: team, operator: DoesNotExist}]}}]}
0 networkPolicy: {clients: [{ipBlock: {cidr: 192.0.2.0/24}}]}
0 users: {enabled: true}
0 options: {resp.scripts: auto}
0 extraEnv: [{name: GODWITD_RESP_SCRIPTS, value: "off"}]
END
}

render_and_apply() {
	helm template godwit "$CHART" --namespace "$NAMESPACE" "${IDLE[@]}" "${SECURE[@]}" | kubectl apply --filename -
}

test_a_second_rendering_changes_no_secret() {
	local secrets
	namespace_create
	render_and_apply >/dev/null
	secrets=$(all_secrets)
	expect_equal "exit code" "$(code_of render_and_apply)" 1
	expect_equal "refused Secrets" "$(grep -c 'field is immutable' "$WORK/output")" 3
	expect_equal "secrets" "$(all_secrets)" "$secrets"
}

test_a_backup_is_restored_beside_the_live_release() {
	release_install
	seq 1000 | sed 's/.*/set key& value&/' | redis-cli -h "$SERVICE" >/dev/null
	head -c 900000 /dev/urandom | tee "$WORK/large" | redis-cli -h "$SERVICE" -x set large >/dev/null
	ledger_start_at_services
	kubectl exec godwit-0 -- godwitctl backup - >"$WORK/items.backup" 2>"$WORK/backup.log"
	kubectl exec -i godwit-0 -- godwitctl backup check - <"$WORK/items.backup" >>"$WORK/backup.log"
	head -c -100 "$WORK/items.backup" >"$WORK/cut.backup"
	! kubectl exec -i godwit-0 -- godwitctl backup check - <"$WORK/cut.backup" >>"$WORK/backup.log" 2>&1 || fail "a cut backup passes the check"
	redis-cli -h "$SERVICE" set key1 newer >/dev/null

	volumes_create "$NAMESPACE-restored" 1
	helm install godwit-restored "$CHART" --set image.repository=localhost/godwit --wait >/dev/null
	kubectl exec -i godwit-restored-0 -- godwitctl restore - <"$WORK/items.backup" >>"$WORK/backup.log" 2>&1
	seq -f 'get key%g' 1000 | redis-cli -h "godwit-restored.$NAMESPACE.svc" | cmp - <(seq -f value%g 1000) || fail "the restored items differ"
	cmp --bytes 900000 <(redis-cli -h "godwit-restored.$NAMESPACE.svc" get large) "$WORK/large" || fail "the large item differs"
	expect_equal "the live release's item" "$(redis-cli -h "$SERVICE" get key1)" newer
	helm uninstall godwit-restored >/dev/null
	kubectl delete pvc --selector app.kubernetes.io/instance=godwit-restored --timeout 150s >/dev/null
	expect_equal "claims" "$(kubectl get pvc --output name | wc -l)" 3
	wait_for_cluster 3
	expect_no_loss
	expect_a_clean_record
}

test_memory_grows_beyond_the_first_volumes() {
	release_install
	ledger_start_at_services
	kubectl patch pvc data-godwit-{0,1,2} --patch '{"spec": {"resources": {"requests": {"storage": "6Gi"}}}}' >/dev/null
	kubectl delete statefulset godwit --cascade=orphan >/dev/null
	expect_refused_upgrade memory=2Gi,persistence.size=6Gi 'set replicas to that number'
	replace_all_pods release_upgrade --set memory=2Gi,persistence.size=6Gi,replicas=3
	expect_equal "limits" "$(pods '.spec.containers[0].resources.limits.memory' | xargs)" "2Gi 2Gi 2Gi"
	expect_a_lock "$SERVICE"
	expect_no_loss
	expect_a_clean_record
}

# put_tls KEY=FILE[,KEY=FILE]
put_tls() {
	kubectl create secret generic godwit-tls --from-file "$1" --dry-run=client --output json | kubectl patch secret godwit-tls --patch-file /dev/stdin >/dev/null
}

pods_have_the_new_certificate() {
	local address
	for address in $(pods .status.podIP); do
		curl -fsS --cacert "$WORK/new/ca.pem" --resolve "$SERVICE:7780:$address" "https://$SERVICE:7780/v1/live" || return 1
	done
}

test_a_new_authority_needs_no_restart() {
	release_install "${SECURE[@]}"
	"$GODWITCTL" secure init "$WORK/new" localhost godwit "$SERVICE" >/dev/null
	secret_of godwit-tls ca.crt | cat - "$WORK/new/ca.pem" >"$WORK/ca.crt"
	put_tls "ca.crt=$WORK/ca.crt"
	ledger_start_as_shop
	put_tls "tls.crt=$WORK/new/node.pem,tls.key=$WORK/new/node.key"
	wait_until 60 slowly pods_have_the_new_certificate
	put_tls "ca.crt=$WORK/new/ca.pem"
	release_upgrade
	expect_equal "the authority after an upgrade" "$(secret_of godwit-tls ca.crt)" "$(cat "$WORK/new/ca.pem")"
	expect_no_loss
	expect_a_clean_record
}

kubernetes_start
run_tests
