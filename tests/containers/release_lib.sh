# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# Installs the chart for a case, into a namespace of its own that enforces the "restricted" standard, and looks at its pods.
# The verifying client uses Redis' and memcached's ports through the Service, and libgodwit through the name of all pods.
# shellcheck source=tests/containers/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source=tests/containers/kubernetes_lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/kubernetes_lib.sh"

# ---- a release ----

# shellcheck disable=SC2034 # for the tests
SECURE=(--set 'tls.enabled=true,users.enabled=true,metrics.enabled=true' --set-json 'users.accounts.shop={"right": "write", "keys": ["ledger:"]}')

namespace_create() {
	NAMESPACE=case-$CASE_NUMBER
	SERVICE=godwit.$NAMESPACE.svc
	trap 'namespace_clean; case_clean' EXIT
	kubectl config set-context --current --namespace "$NAMESPACE" >/dev/null
	kubectl create namespace "$NAMESPACE" >/dev/null
	kubectl label namespace "$NAMESPACE" pod-security.kubernetes.io/enforce=restricted >/dev/null
	volumes_create "$NAMESPACE" 5
}

# kubelet deletes the log of a pod that has gone, so the case keeps links to them.
keep_pod_logs() {
	mkdir -p "$WORK/pods"
	cp -rln "$SITE/log/pods/${NAMESPACE}_"* "$WORK/pods" 2>/dev/null || true
}

namespace_clean() {
	local pod
	set +e
	keep_pod_logs
	for pod in godwit-{0..4}; do
		cat "$WORK"/pods/*_"$pod"_*/godwit/*.log 2>/dev/null | sort -s -k 1,1 | cut -d ' ' -f 4- | tee "/var/log/$NAMESPACE-$pod.log" >"$WORK/$pod.log"
	done
	cp "$WORK/ledger.log" "/var/log/$NAMESPACE-ledger.log"
	{ kubectl get pods --output wide; kubectl get events --field-selector type=Warning; } >"$WORK/kubernetes.log"
	kubectl delete statefulsets --all --wait=false
	kubectl delete pods --all --force --grace-period 0
	kubectl delete namespace "$NAMESPACE" --wait=false
} >/dev/null 2>&1

# release_install [ARGUMENT...]: returns when three pods are one cluster.
release_install() {
	[ -n "${NAMESPACE:-}" ] || namespace_create
	helm install godwit "$CHART" --set image.repository=localhost/godwit,image.pullPolicy=Never "$@" >"$WORK/notes"
	wait_for_cluster 3
}

release_upgrade() {
	helm upgrade godwit "$CHART" --reset-then-reuse-values "$@" >"$WORK/notes"
}

# expect_refused_upgrade VALUES MESSAGE
expect_refused_upgrade() {
	expect_equal "exit code of an upgrade with $1" "$(code_of release_upgrade --set "$1")" 1
	expect_match "its message" "$(cat "$WORK/output")" "$2"
}

ledger_start_at_services() {
	ledger_start "redis=$SERVICE:6379" "memcached=$SERVICE:11211" "godwit=godwit-peers.$NAMESPACE.svc"
}

# ledger_start_as_shop: for a release with TLS and that user. The client trusts $WORK/ca.crt.
ledger_start_as_shop() {
	LOGIN_USER=shop LOGIN_SECRET=$(secret_of godwit shop.secret) LOGIN_CA_FILE=$WORK/ca.crt LOGIN_ADMIN=$SERVICE:7780 ledger_start_at_services
}

# secret_of SECRET KEY
secret_of() {
	kubectl get secret "$1" --output "jsonpath={.data.${2//./\\.}}" | base64 -d
}

# ---- pods ----

# in_pod NUMBER COMMAND...
in_pod() {
	kubectl exec "godwit-$1" -- "${@:2}"
}

# pods FIELD: a line for each pod.
pods() {
	kubectl get pods --output "jsonpath={range .items[*]}{$1}{'\n'}{end}"
}

restarts() {
	pods '.status.containerStatuses[0].restartCount' | xargs
}

# signal_pod NUMBER SIGNAL: to its godwitd, without Kubernetes' knowledge.
signal_pod() {
	local container
	container=$(kubectl get pod "godwit-$1" --output 'jsonpath={.status.containerStatuses[0].containerID}')
	ctr --namespace k8s.io tasks kill --signal "$2" "${container#*//}"
}

# has_ready_pods COUNT: and no others.
has_ready_pods() {
	keep_pod_logs
	kubectl get pods --no-headers | awk -v count="$1" '$2 == "1/1" && $3 == "Running" { ready++ } END { exit !(ready == count && NR == count) }'
}

# has_owners COUNT: whether so many pods are ready, and own partitions of one cluster.
has_owners() {
	has_ready_pods "$1" && [ "$(in_pod 0 godwitctl nodes | awk '$2 == "alive" && $4 > 0' | wc -l)" = "$1" ]
}

is_cluster() {
	has_owners "$1" && in_pod 0 godwitctl cluster check
}

wait_for_cluster() {
	wait_until 90 slowly is_cluster "$1"
}

# are_all_new OLD_IDS: whether none of these pods is left.
are_all_new() {
	keep_pod_logs
	! pods .metadata.uid | grep -qFx "$1"
}

# replace_all_pods COMMAND...: runs the command, and waits for a cluster of three other pods.
replace_all_pods() {
	local old
	old=$(pods .metadata.uid)
	"$@" >/dev/null
	wait_until 180 slowly are_all_new "$old"
	wait_for_cluster 3
}

# Nothing was reported as lost, and no container has ended without being told to.
expect_a_clean_record() {
	in_pod 0 godwitctl cluster check --strict >"$WORK/output" 2>&1 || fail "the strict check fails"
	expect_equal "restarts" "$(restarts)" "${1:-0 0 0}"
}
