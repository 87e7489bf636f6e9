#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What the chart renders and refuses, without a cluster; and the workflows' syntax.
# shellcheck source=tests/containers/lib.sh
. "$(dirname "$0")/lib.sh"
export KUBECONFIG=/dev/null

render() {
	helm template godwit "$CHART" --namespace shop --set image.repository=localhost/godwit "$@"
}

# rendered KIND EXPRESSION: prints a Python expression over `it`, the first such object in $WORK/rendered. `pod` and `container` are the StatefulSet's.
rendered() {
	python3 - "$WORK/rendered" "$1" "$2" <<'END'
import base64, sys, yaml
objects = [it for it in yaml.safe_load_all(open(sys.argv[1])) if it]
pod = next(it for it in objects if it["kind"] == "StatefulSet")["spec"]["template"]
container = pod["spec"]["containers"][0]
it = next((it for it in objects if sys.argv[2] in (it["kind"], it["kind"] + "/" + it["metadata"]["name"])), None)
print(eval(sys.argv[3]))
END
}

options() {
	rendered StatefulSet '" ".join(container["args"])'
}

# expect_refusal VALUES MESSAGE
expect_refusal() {
	expect_equal "exit code with $1" "$(code_of render --set "$1")" 1
	expect_match "message for $1" "$(cat "$WORK/output")" "$2"
}

test_the_chart_passes_lint_and_has_the_version_of_the_sources() {
	helm lint --strict "$CHART" --set image.repository=localhost/godwit >"$WORK/output" || fail "helm lint fails"
	expect_equal "versions" "$(helm show chart "$CHART" | sed -n 's/^\(appV\|v\)ersion: //p' | xargs)" "$VERSION $VERSION"
}

test_nonsense_is_refused_with_its_reason() {
	expect_refusal image.repository= 'image.repository is empty.*make image'
	expect_refusal image.repository=localhost/godwit:1 'move that to image.tag'
	expect_equal "exit code for a name" "$(code_of helm template 1st-cache "$CHART" --set image.repository=localhost/godwit)" 1
	expect_match "its message" "$(cat "$WORK/output")" 'begin with a letter'
	expect_refusal mode=cash "/mode.*'store', 'cache'"
	expect_refusal replicaCount=3 "'replicaCount' not allowed"
	expect_refusal persistence.enable=false "/persistence.*'enable' not allowed"
	expect_refusal copies=4 '/copies.*maximum'
	expect_refusal memory=512m '/memory.*Mi.Gi'
	expect_refusal memory=128Mi 'memory is too small'
	expect_refusal replicas=2 'two replicas cannot fail over'
	expect_refusal replicas=1 'lower copies or raise replicas'
	expect_refusal 'users.accounts.shop.right=write,users.accounts.shop.keys={a}' 'set users.enabled=true'
	expect_refusal 'users.enabled=true,users.accounts.shop.right=all,users.accounts.shop.keys={a}' "/right.*'read', 'write', 'admin'"
	expect_refusal 'users.enabled=true,users.accounts.admin.right=read,users.accounts.admin.keys={a}' 'choose another name'
	expect_refusal 'users.enabled=true,users.accounts.shop.right=read,users.accounts.shop.keys={shop:*}' 'leave out \*'
	expect_refusal 'users.enabled=true,users.accounts.shop.right=admin,users.accounts.shop.keys={a}' 'an admin has all keys'
	expect_refusal memory=2Gi,persistence.size=3Gi 'no room for two snapshots'
	expect_refusal users.enabled=true,service.type=NodePort 'as ipBlock'
	expect_refusal tls.existingSecret=mine 'set tls.enabled=true'
	expect_refusal metrics.podMonitor.enabled=true 'set metrics.enabled=true'
	expect_refusal service.type=LoadBalancer 'anyone outside'
	expect_refusal options.cluster.bootstrap=on 'a cluster of its own'
	expect_refusal options.storage.mode=cache 'set the value .mode. instead'
	expect_refusal dataNetwork.kind=af_xdp 'needs dataNetwork.attachment'
}

test_values_reach_the_objects() {
	render >"$WORK/rendered"
	expect_equal "limits" "$(rendered StatefulSet 'container["resources"]["limits"]')" "{'memory': '1Gi'}"
	expect_equal "command" "$(rendered StatefulSet 'container.get("command")')" None

	render --api-versions security.openshift.io/v1 >"$WORK/rendered"
	expect_equal "ids under OpenShift" "$(rendered StatefulSet '{"runAsUser", "fsGroup"} & set(pod["spec"]["securityContext"])')" "set()"

	printf 'options:\n  cluster.copies_min: 2\n  migration: {jobs: 3}\n  data.allow: [10.0.0.0/8, 192.0.2.7]\n' >"$WORK/values"
	render --values "$WORK/values" --set replicas=7,workers=4,networkPolicy.clients=null,separateHosts=required,nodeSelector.disk=fast >"$WORK/rendered"
	expect_match "options" "$(options)" 'copies_min=2 .*expect=3 .*data.allow=10.0.0.0/8,192.0.2.7 .*migration.jobs=3 '
	expect_equal "rules without clients" "$(rendered NetworkPolicy '[rule["ports"][-1] for rule in it["spec"]["ingress"]]')" \
		"[{'endPort': 7703, 'port': 7700, 'protocol': 'UDP'}]"
	expect_match "placement" "$(rendered StatefulSet 'pod["spec"]["nodeSelector"], pod["spec"]["affinity"]')" 'fast.*requiredDuringScheduling'

	render --set replicas=1,copies=1,metrics.enabled=true,metrics.podMonitor.enabled=true,tls.enabled=true,tls.existingSecret=mine >"$WORK/rendered"
	expect_match "a single pod" "$(options)" 'expect=1 '
	expect_match "users for metrics alone" "$(rendered Secret/godwit 'base64.b64decode(it["data"]["users"])')" 'all write none \*.*prometheus read sha256:[0-9a-f]{64} .n'
	expect_match "scraping" "$(rendered PodMonitor 'it["spec"]["podMetricsEndpoints"]')" "prometheus.secret.*https.*'mine'"
	expect_equal "a certificate of the chart" "$(rendered Secret/godwit-tls it)" None
}

test_a_cache_keeps_order_by_key() {
	render --set mode=cache >"$WORK/rendered"
	expect_match "options" "$(options)" 'tcp.order=key'
	render --set mode=cache,options.tcp.order=connection >"$WORK/rendered"
	expect_match "options" "$(options)" 'tcp.order=connection'
}

test_an_image_that_may_be_older_gets_no_order() {
	local value
	for value in image.tag={0.3.0,v0.3.0-2,latest,2026.01.05} "image.digest=sha256:$(printf %064d 0)" options.tcp.order={null,auto} 'options.tcp\.order=null'; do
		render --set "mode=cache,$value" >"$WORK/rendered"
		[[ $(options) != *tcp.order* ]] || fail "tcp.order is set with $value"
	done
	render --set mode=cache,image.tag=0.4.0 >"$WORK/rendered"
	expect_match "options" "$(options)" 'tcp.order=key'
}

test_a_second_network_is_rendered() {
	local network=(--set 'dataNetwork.attachment=fast,dataNetwork.allow={192.0.2.0/24}')
	render "${network[@]}" --set dataNetwork.kind=af_xdp >"$WORK/rendered"
	expect_match "annotation" "$(rendered StatefulSet 'pod["metadata"]["annotations"]')" 'fast@net1'
	expect_match "options" "$(options)" 'advertise=..POD_IP.:7800 .*data.address=net1 .*data.allow=192.0.2.0/24 .*kind=af_xdp '
	expect_match "capabilities" "$(rendered StatefulSet 'container["securityContext"]')" SYS_ADMIN

	# shellcheck disable=SC2016 # Kubernetes expands it
	render "${network[@]}" --set 'dataNetwork.kind=sriov,dataNetwork.resource=example.com/vf,dataNetwork.address=192.0.2.1$(POD_INDEX)/24' >"$WORK/rendered"
	expect_match "options" "$(options)" 'device=env:PCIDEVICE_EXAMPLE_COM_VF .*kind=pci '
	expect_equal "limits" "$(rendered StatefulSet 'container["resources"]["limits"]')" "{'cpu': 3, 'example.com/vf': 1, 'hugepages-2Mi': '2Gi', 'memory': '1Gi'}"
	expect_equal "requests equal limits" "$(rendered StatefulSet 'container["resources"]["requests"] == container["resources"]["limits"]')" True
}

test_the_workflows_pass_actionlint() {
	actionlint "$TOP"/.github/workflows/*.yml >"$WORK/output" 2>&1 || fail "actionlint fails"
}

run_own_tests
