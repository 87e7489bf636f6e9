#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The chart in a real Kubernetes, while pods are killed, hang, or are all deleted.
# shellcheck source=tests/containers/release_lib.sh
. "$(dirname "$0")/release_lib.sh"
enter_fence

has_restarted_once() {
	[ "$(restarts)" = "0 0 1" ]
}

test_a_killed_pod_returns() {
	release_install --set podSecurityContext.runAsUser=1000650000,podSecurityContext.runAsGroup=4711,podSecurityContext.fsGroup=1000650000
	expect_equal "user" "$(in_pod 0 id -u)" 1000650000
	ledger_start_at_services
	signal_pod 2 KILL
	wait_until 30 slowly has_restarted_once
	wait_for_cluster 3
	expect_no_loss
	expect_a_clean_record "0 0 1"
}

test_it_grows_to_five_shrinks_to_three_and_then_fails_over() {
	release_install
	ledger_start_at_services
	kubectl scale statefulset godwit --replicas 5 >/dev/null
	wait_for_cluster 5
	release_upgrade --set disruptionBudget.enabled=false
	expect_equal "replicas after an upgrade" "$(kubectl get statefulset godwit --output 'jsonpath={.spec.replicas}')" 5
	expect_match "the notes" "$(cat "$WORK/notes")" 'changed outside Helm.*replicas=5'
	expect_refused_upgrade replicas=1,copies=1 'would stop all pods at once'
	expect_refused_upgrade memory=2Gi 'no room for two snapshots of 2Gi: follow "More memory"'
	ledger_goes_on
	release_upgrade --force-conflicts --set replicas=3
	wait_until 90 slowly has_owners 3
	ledger_goes_on

	# A pod hangs as on a dead host, before the cluster has forgotten the two that went. All keys are read while it is away.
	signal_pod 1 STOP
	expect_no_loss
	expect_match "the pod" "$(in_pod 0 godwitctl nodes)" 'godwit-1 +dead'
	ledger_start_at_services
	kubectl delete pod godwit-1 --grace-period 1 >/dev/null
	wait_until 90 slowly has_owners 3
	expect_no_loss
	# The check passes once the two are forgotten, two minutes after they went.
	wait_until 120 slowly is_cluster 3
	# Replicas can move at that moment, and their new nodes then save them.
	wait_until 30 slowly in_pod 0 godwitctl cluster check --strict
	expect_a_clean_record
}

# strand_pod NUMBER: ends its process, and leaves the pod on the host `lost`, which has no kubelet.
strand_pod() {
	kubectl create --filename - <<END
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "lost", "labels": {"kubernetes.io/hostname": "lost"}},
 "status": {"capacity": {"cpu": "2", "memory": "4Gi", "pods": "10"}, "conditions": [{"type": "Ready", "status": "True"}]}}
END
	kubectl cordon node
	signal_pod "$1" STOP
	kubectl delete pod "godwit-$1" --grace-period 1
	kubectl wait --for condition=Ready=Unknown node/lost --timeout 120s
	kubectl uncordon node
	expect_equal "the pod's host" "$(kubectl get pod "godwit-$1" --output 'jsonpath={.spec.nodeName}')" lost
}

# These are the steps for a dead host in docs/operations.md.
test_the_pod_of_a_dead_host_is_replaced_with_and_without_its_volume() {
	local volume
	release_install
	ledger_start_at_services
	strand_pod 2 >"$WORK/strand.log"
	ledger_goes_on
	kubectl taint node lost node.kubernetes.io/out-of-service=nodeshutdown:NoExecute >/dev/null
	wait_for_cluster 3

	volume=$(kubectl get pvc data-godwit-2 --output 'jsonpath={.spec.volumeName}')
	signal_pod 2 STOP
	kubectl delete pvc data-godwit-2 --wait=false >/dev/null
	kubectl delete pod godwit-2 --now >/dev/null
	wait_for_cluster 3
	[ "$(kubectl get pvc data-godwit-2 --output 'jsonpath={.spec.volumeName}')" != "$volume" ] || fail "the pod has its old volume"
	kubectl delete node lost >/dev/null
	expect_no_loss
	expect_a_clean_record
}

test_all_pods_are_deleted_and_return_with_their_volumes() {
	release_install
	ledger_start_at_services
	replace_all_pods kubectl delete pods --all --wait=false
	ledger_goes_on
	kubectl scale statefulset godwit --replicas 0 >/dev/null
	wait_until 150 slowly has_ready_pods 0
	kubectl scale statefulset godwit --replicas 3 >/dev/null
	wait_for_cluster 3
	expect_no_loss
	expect_a_clean_record
}

# The chart promises no items here, but a cache must not return old values. Prometheus' user must not force clients to log in.
test_all_pods_of_a_cache_are_deleted_without_volumes() {
	release_install --set mode=cache,copies=1,persistence.enabled=false,metrics.enabled=true
	ledger_start_at_services
	replace_all_pods kubectl delete pods --all --wait=false
	ledger_end
	expect_match "the client that wrote before" "$LEDGER_RESULT" ' 0 wrong, 0 unread'
	ledger_start_at_services
	expect_no_loss
	expect_equal "restarts" "$(restarts)" "0 0 0"
}

kubernetes_start
run_tests
