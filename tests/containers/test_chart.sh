#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What the chart renders and refuses, without a cluster; and the workflows' syntax.
# shellcheck source=tests/containers/lib.sh
. "$(dirname "$0")/lib.sh"
export KUBECONFIG=/dev/null
ALERTS=metrics.enabled=true,metrics.podMonitor.enabled=true,metrics.prometheusRule.enabled=true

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
	expect_refusal resources.limits.memory=2Gi 'set the value .memory. instead'
	expect_refusal resources.limits.cpu=0.2 'below the request'
	expect_refusal resources.limits.cpus=2 cpus
	expect_refusal options.cluster.copies_min=3 'above copies'
	expect_refusal metrics.prometheusRule.enabled=true 'set metrics.podMonitor.enabled=true'
	expect_refusal "$ALERTS,metrics.prometheusRule.disabled={NodeDown}" 'NodeDown, which is no alert'
	expect_refusal tls.enabled=true,tls.serverName=godwit.test 'set tls.existingSecret'
	expect_refusal tls.enabled=true,tls.existingSecret=mine,tls.publicAuthority=true 'set tls.serverName'
	expect_refusal tls.enabled=true,tls.existingSecret=mine,tls.serverName=godwit-peers.shop.svc 'find each other'
	expect_refusal clusterClients.host=godwit.test 'set clusterClients.enabled=true'
	expect_refusal clusterClients.enabled=true,clusterClients.host=godwit.test 'the same for all pods'
	expect_refusal clusterClients.enabled=true,tls.enabled=true,tls.existingSecret=mine,tls.publicAuthority=true,tls.serverName=godwit.test 'set clusterClients.host'
	expect_refusal networkPolicy.enabled=false,networkPolicy.egress.enabled=true 'egress has no effect'
}

test_a_stopped_pod_is_awaited_and_not_forgotten_for_away_seconds() {
	render >"$WORK/rendered"
	[[ $(options) != *away_ms* ]] || fail "the default sets cluster.away_ms"
	render --set awaySeconds=600 >"$WORK/rendered"
	expect_match "options" "$(options)" 'cluster.away_ms=600000 .*cluster.forget_ms=600000 '
	render --set awaySeconds=0 >"$WORK/rendered"
	expect_match "options" "$(options)" 'cluster.away_ms=0 .*cluster.forget_ms=120000 '
	expect_refusal awaySeconds=long awaySeconds
}

test_values_against_the_manual_get_a_warning() {
	local values warning
	expect_equal "warnings for sound values" "$(render --set existingSecret=own,options.resp.scripts=on | sed -n /WARNING/p)" ""
	sed -n '/^```yaml/,/^```/{/^```/!p}' "$TOP/docs/containers.md" | render --values - >"$WORK/rendered"
	expect_equal "the manual's values for production" "$(grep -E 'WARNING|^kind: PrometheusRule' "$WORK/rendered" | grep -v 'later rendering')" "kind: PrometheusRule"
	while read -r values warning; do
		expect_match "warnings for $values" "$(render --kube-version 1.34.0 --set "$values" | grep '^# WARNING')" "$warning"
	done <<'END'
mode=store each later rendering.*cannot release locks
replicas=16 cluster create
networkPolicy.enabled=false,extraEnv[0].name=GODWITD_RESP_SCRIPTS,extraEnv[0].value=on may run scripts
copies=1 when a pod crashes
copies=1,replicas=2 no majority
persistence.enabled=false all its pods stop
handoverSeconds=0 Raise handoverSeconds
saveSeconds=0 Raise saveSeconds
options.cluster.acknowledge=local lose acknowledged writes
disruptionBudget.enabled=false Evictions
users.enabled=true in clear
users.enabled=true,options.data.clear=allow without a login
service.loadBalancerSourceRanges={0.0.0.0/0} keeps nobody out
networkPolicy.enabled=false,options.resp.scripts=on may run scripts
metrics.enabled=true networkPolicy.monitors
metrics.enabled=true,existingSecret=own all write none
resources.limits.cpu=1500m throttled
affinity.nodeAffinity.a=b on one host
failureDomain=zone Before 1.35
options.node.name=one chooses node.name
clusterClients.enabled=true,users.enabled=true,networkPolicy.enabled=false,service.type=NodePort connect to each pod
END
}

# Without the cluster, the chart cannot tell a new release from a running one.
test_a_rendering_has_the_options_of_the_last_release() {
	local values before
	use_chart_of "$LAST_RELEASE"
	for values in mode=cache existingSecret=own,metrics.enabled=true users.enabled=true,tls.enabled=true; do
		CHART=$OLD_CHART render --set "$values" >"$WORK/rendered"
		before=$(echo "$(options)" --set={data,tcp}.allow=0.0.0.0/0,::/0 |
			sed 's/memcached.connections/tcp.connections/; s/--set=users.guests=on//; s/tcp.order=key/tcp.order=memcached_key/' | xargs -n 1 | sort)
		render --set "$values" >"$WORK/rendered"
		expect_equal "options with $values" "$(options | xargs -n 1 | sort)" "$before"
	done
}

# The pods' root is read-only, so a store without a volume would refuse to start.
test_a_store_without_persistence_saves_nothing() {
	render --set persistence.enabled=false >"$WORK/rendered"
	expect_match "options" "$(options)" 'storage.snapshot=none'
	render --set 'persistence.enabled=false,extraEnv[0].name=GODWITD_STORAGE_SNAPSHOT,extraEnv[0].value=/own/snapshot' >"$WORK/rendered"
	[[ $(options) != *storage.snapshot* ]] || fail "the chart overrides the variable"
}

test_only_metrics_without_users_admit_guests() {
	local values users='base64.b64decode(it["data"]["users"]).decode()'
	render --set metrics.enabled=true >"$WORK/rendered"
	expect_match "users" "$(rendered Secret/godwit "$users")" '^all write none \*'
	# The Secret of an earlier rendering is immutable, and may lack that line.
	expect_match "options" "$(options)" 'users.guest_networks=0.0.0.0/0,::/0'
	for values in users.enabled=true metrics.enabled=false; do
		render --set "metrics.enabled=true,$values" >"$WORK/rendered"
		[[ $(rendered Secret/godwit "$users") != *@(none|#)* ]] || fail "the users admit guests with $values"
	done
	for values in users.enabled=true metrics.enabled=false existingSecret=own options.{data.clear=refuse,users.file=/mine,tcp.password_file=/mine}; do
		render --set "metrics.enabled=true,$values" >"$WORK/rendered"
		[[ $(options) != *guest* ]] || fail "guests are admitted with $values"
	done
	for values in options.users.guests={on,off} options.users.guests_comment=ignored 'extraEnv[0].name=GODWITD_USERS_GUESTS,extraEnv[0].value=on'; do
		expect_refusal "$values" 'is no option: remove it.*all write none'
	done
}

lists_of() {
	render --set "$1" >"$WORK/rendered"
	options | xargs -n 1 | sed -n 's/^--set=\(.*allow=\)/\1/p' | xargs
}

test_public_addresses_are_admitted_only_behind_another_guard() {
	local all=0.0.0.0/0,::/0 outside='service.type=LoadBalancer,service.loadBalancerSourceRanges={192.0.2.0/24}'
	expect_equal "behind the NetworkPolicy" "$(lists_of replicas=3)" "data.allow=$all tcp.allow=$all"
	expect_equal "without it" "$(lists_of networkPolicy.enabled=false)" ""
	expect_equal "with users" "$(lists_of networkPolicy.enabled=false,users.enabled=true)" "tcp.allow=$all"
	expect_equal "behind a balancer" "$(lists_of "networkPolicy.enabled=false,$outside")" "tcp.allow=$all"
	expect_match "with guests behind a balancer" "$(lists_of "networkPolicy.enabled=false,metrics.enabled=true,$outside")" '^data.allow=10.0.0.0/8,'
	expect_match "with guests and certificates" "$(lists_of metrics.enabled=true,options.tls.client_ca_file=/ca)" '^data.allow=127.0.0.1 '
	expect_equal "with the user's list" "$(lists_of options.tcp.allow=10.1.0.0/16)" "tcp.allow=10.1.0.0/16"
	expect_equal "with the user's variable" "$(lists_of 'extraEnv[0].name=GODWITD_TCP_ALLOW,extraEnv[0].value=private')" ""
}

test_an_immutable_secret_is_ready_for_metrics() {
	render >"$WORK/rendered"
	expect_equal "keys" "$(rendered Secret/godwit '" ".join(it["data"])')" "admin.secret prometheus.secret users"
	expect_match "users" "$(rendered Secret/godwit 'base64.b64decode(it["data"]["users"])')" '^b.admin .*prometheus read'
}

test_a_pod_is_told_its_host_or_zone() {
	local values
	render >"$WORK/rendered"
	expect_match "by default" "$(options) $(rendered StatefulSet 'container["env"]')" 'cluster.zone=..FAILURE_DOMAIN.*spec.nodeName'
	render --set failureDomain=zone >"$WORK/rendered"
	expect_match "zones" "$(rendered StatefulSet 'container["env"], pod["spec"]["topologySpreadConstraints"]')" 'labels..topology.kubernetes.io/zone.*maxSkew'
	for values in failureDomain=none options.cluster.zone=east 'extraEnv[0].name=GODWITD_CLUSTER_ZONE'; do
		render --set "$values" >"$WORK/rendered"
		[[ $(options) != *FAILURE_DOMAIN* ]] || fail "the host is the zone with $values"
	done
}

# render_subcharts VALUES: of a chart that has Godwit's as `sessions` and as `cache`.
render_subcharts() {
	helm template shop "$WORK/shop" --set "sessions.image.repository=godwit,cache.image.repository=godwit,$1"
}

test_two_subcharts_never_share_their_pods() {
	local values apart=sessions.nameOverride=sessions,cache.nameOverride=cache
	mkdir -p "$WORK/shop/charts"
	cp -r "$CHART" "$WORK/shop/charts/godwit"
	cat >"$WORK/shop/Chart.yaml" <<END
{apiVersion: v2, name: shop, version: 1.0.0, dependencies: [{name: godwit, version: "*", alias: sessions},
  {name: godwit, version: "*", alias: cache, condition: cache.enabled}]}
END
	for values in cache.mode=cache sessions.fullnameOverride=a,cache.fullnameOverride=b "$apart,sessions.fullnameOverride=a,cache.fullnameOverride=a"; do
		expect_equal "exit code with $values" "$(code_of render_subcharts "$values")" 1
		expect_match "its message" "$(cat "$WORK/output")" 'give each its own nameOverride'
	done
	render_subcharts "$apart" >"$WORK/rendered"
	expect_match "the cache's Service" "$(rendered Service/shop-cache 'it["spec"]["selector"]')" "name': 'cache'"
	render_subcharts cache.enabled=false,sessions.fullnameOverride=a >"$WORK/rendered"
	expect_match "a single alias" "$(rendered Service/a 'it["spec"]["selector"]')" "name': 'godwit'"
}

# `helm upgrade --reuse-values` renders the new templates with the values.yaml of the installation, which may be that of 0.3.0.
test_the_values_of_the_first_chart_are_enough() {
	local values
	use_chart_of d8efbfc8
	cp -r "$CHART" "$WORK/chart"
	cp "$OLD_CHART/values.yaml" "$WORK/chart"
	for values in mode=cache tls.enabled=true,tls.existingSecret=mine,users.enabled=true "$ALERTS" resources.limits.cpu=2 clusterClients.enabled=true,tls.enabled=true,tls.existingSecret=mine; do
		CHART=$WORK/chart render --set "existingSecret=own,$values" >"$WORK/rendered"
		render --set "existingSecret=own,$values" | diff - "$WORK/rendered" >"$WORK/output" || fail "the objects differ with $values"
	done
}

test_the_usual_values_reach_the_objects() {
	render --set "$ALERTS,tls.enabled=true" --values - >"$WORK/rendered" <<END
commonLabels: {team: shop, app.kubernetes.io/name: other}
commonAnnotations: {owner: ann}
resources: {limits: {cpu: 2, memory: 1024Mi}, requests: {cpu: 1}}
initContainers: [{name: before}]
extraContainers: [{name: beside}]
extraObjects: [{apiVersion: v1, kind: ConfigMap, metadata: {name: more}}]
networkPolicy: {egress: {enabled: true, rules: [{ports: [{port: 4317}]}]}}
END
	expect_equal "labels and annotations" "$(rendered ConfigMap '{(m["labels"]["team"], m["labels"]["app.kubernetes.io/name"], m["annotations"]["owner"])
		for m in [other["metadata"] for other in [pod, *objects] if other is not it]}')" "{('shop', 'godwit', 'ann')}"
	expect_equal "a further object" "$(rendered ConfigMap 'it["metadata"]["name"]')" more
	expect_equal "resources" "$(rendered StatefulSet 'container["resources"]')" "{'requests': {'cpu': 1, 'memory': '1Gi'}, 'limits': {'cpu': 2, 'memory': '1Gi'}}"
	expect_equal "containers" "$(rendered StatefulSet '[c["name"] for c in pod["spec"]["initContainers"] + pod["spec"]["containers"]]')" "['before', 'godwit', 'beside']"
	expect_match "egress" "$(rendered NetworkPolicy 'it["spec"]["policyTypes"], it["spec"]["egress"]')" 'Egress.*podSelector.*53.*4317'
}

# alerts_pass_for JOB: whether the rendered alerts pass the cases of alerts.yaml if the metrics have that job.
alerts_pass_for() {
	sed "s|^rule_files:.*|rule_files: [$WORK/rules]|; s|job=\"godwit\"|job=\"$1\"|g" "$TOP/tests/monitoring/alert_cases.yaml" >"$WORK/cases"
	promtool test rules "$WORK/cases" >"$WORK/output" 2>&1
}

test_the_alerts_watch_only_their_release() {
	render --set "$ALERTS" >"$WORK/rendered"
	rendered PrometheusRule 'yaml.dump(it["spec"])' >"$WORK/rules"
	alerts_pass_for "$(rendered PodMonitor 'it["spec"]["podMetricsEndpoints"][0]["relabelings"][0]["replacement"]')" || fail "an alert is wrong"
	! alerts_pass_for godwit/shop/other || fail "the alerts fire for another release"
	expect_equal "alerts for another release" "$(sed -n 's/^ *got: *//p' "$WORK/output" | sort -u)" nil
	render --set "$ALERTS,metrics.prometheusRule.disabled={GodwitFailover}" >"$WORK/rendered"
	expect_equal "a disabled alert" "$(rendered PrometheusRule '"GodwitFailover" in str(it)')" False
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

test_cluster_clients_get_their_port_only_on_request() {
	local object values waits='[c["command"] for c in pod["spec"].get("initContainers", [])]'
	render --set existingSecret=own >"$WORK/rendered"
	! grep -E 'port: 7379|resp.cluster|slots|POD_NAME' "$WORK/rendered" || fail "the default values serve cluster clients"
	render --set clusterClients.enabled=true >"$WORK/rendered"
	expect_match "in clear" "$(options)" 'cluster_advertise=..POD_IP. .*resp.cluster_listen=....:7379'
	expect_equal "waits with an address" "$(rendered StatefulSet "$waits")" "[]"
	for object in StatefulSet Service/godwit Service/godwit-peers NetworkPolicy; do
		expect_match "ports of $object" "$(rendered $object it)" "ort': 7379"
	done
	render --set clusterClients.enabled=true,tls.enabled=true >"$WORK/rendered"
	expect_match "with TLS" "$(options)" 'cluster_advertise=..POD_NAME..godwit-peers.shop.svc --set=resp.cluster_tls_listen='
	expect_equal "waits with a name" "$(rendered StatefulSet "$waits")" "[['sleep', '35']]"
	# shellcheck disable=SC2016 # Kubernetes expands it
	render --set 'clusterClients.enabled=true,clusterClients.host=$(POD_NAME).godwit.test,clusterClients.dnsSeconds=0' >"$WORK/rendered"
	expect_match "other names" "$(options) $(rendered StatefulSet "$waits")" 'cluster_advertise=..POD_NAME..godwit.test .* \[\]$'
	for values in clusterClients.enabled=true options.storage.slots=on 'extraEnv[0].name=GODWITD_RESP_CLUSTER_LISTEN,extraEnv[0].value=*:1'; do
		expect_match "the mark with $values" "$(render --set "$values")" 'godwit/slots: "on"'
	done
}

minimum_of_partitions() {
	render --set "$1" >"$WORK/rendered"
	rendered StatefulSet '[it["value"] for it in container["env"] if it["name"] == "GODWITD_STORAGE_PARTITIONS_MIN"], [it for it in container["args"] if "partitions" in it]'
}

# An exact number would keep the pods of an existing cluster from starting.
test_a_new_cluster_gets_256_partitions_by_a_minimum() {
	local values
	for values in mode={cache,store}; do
		expect_equal "with $values" "$(minimum_of_partitions "$values")" "(['256'], [])"
	done
	expect_equal "with a number" "$(minimum_of_partitions options.storage.partitions=32)" "(['256'], ['--set=storage.partitions=32'])"
	expect_equal "with a minimum" "$(minimum_of_partitions options.storage.partitions_min=512)" "([], ['--set=storage.partitions_min=512'])"
	expect_equal "with a variable" "$(minimum_of_partitions 'extraEnv[0].name=GODWITD_STORAGE_PARTITIONS_MIN,extraEnv[0].value=x')" "(['x'], [])"
}

# A copy of the chart reads the running StatefulSet from a file instead of the cluster.
test_an_upgrade_gives_no_minimum_to_pods_that_lack_it() {
	cp -r "$CHART" "$WORK/chart"
	sed -i 's/lookup "apps\/v1" "StatefulSet" .* | toJson/.Files.Get "running.json"/' "$WORK/chart/templates/_release.tpl"
	render >"$WORK/rendered"
	rendered StatefulSet '__import__("json").dumps(it)' >"$WORK/chart/running.json"
	expect_equal "of a new release" "$(CHART=$WORK/chart minimum_of_partitions replicas=3)" "(['256'], [])"
	sed -i 's/{"name": "GODWITD_STORAGE_PARTITIONS_MIN"[^}]*}, //' "$WORK/chart/running.json"
	expect_equal "of an old release" "$(CHART=$WORK/chart minimum_of_partitions replicas=3)" "([], [])"
}

test_a_cache_orders_only_memcached_commands_by_key() {
	render --set mode=cache >"$WORK/rendered"
	expect_match "options" "$(options)" 'tcp.order=memcached_key'
	render --set mode=cache,options.tcp.order=connection >"$WORK/rendered"
	expect_match "options" "$(options)" 'tcp.order=connection'
}

test_the_order_of_a_cache_can_be_left_to_the_node() {
	local value
	for value in options.tcp.order={null,auto} 'options.tcp\.order=null'; do
		render --set "mode=cache,$value" >"$WORK/rendered"
		[[ $(options) != *tcp.order* ]] || fail "tcp.order is set with $value"
	done
}

test_the_name_of_the_image_changes_no_option() {
	local value before values=mode=cache,metrics.enabled=true,existingSecret=own
	render --set $values >"$WORK/rendered"
	before=$(options)
	for value in image.tag={latest,2026.01.05} "image.digest=sha256:$(printf %064d 0)"; do
		render --set "$values,$value" >"$WORK/rendered"
		expect_equal "options with $value" "$(options)" "$before"
	done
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
	expect_equal "limits" "$(rendered StatefulSet 'container["resources"]["limits"]')" "{'cpu': 3, 'example.com/vf': 1, 'hugepages-2Mi': '2Gi', 'memory': '3072Mi'}"
	expect_equal "requests equal limits" "$(rendered StatefulSet 'container["resources"]["requests"] == container["resources"]["limits"]')" True
}

# `kubectl drain` refuses a pod with an emptyDir, so only a pod without a volume has one.
test_each_pod_has_a_disk_for_the_copy_of_a_pipe() {
	local places='[v["value"] for v in container["env"] if v["name"] == "TMPDIR"], [v["name"] for v in pod["spec"]["volumes"] if "emptyDir" in v]'
	render >"$WORK/rendered"
	expect_equal "with a volume" "$(rendered StatefulSet "$places")" "(['/data'], [])"
	render --set persistence.enabled=false >"$WORK/rendered"
	expect_equal "without a volume" "$(rendered StatefulSet "$places")" "([], ['godwit-temporary'])"
	expect_match "its mount" "$(rendered StatefulSet 'container["volumeMounts"]')" "'godwit-temporary', 'mountPath': '/var/tmp'"
	render --set 'persistence.enabled=false,extraVolumeMounts[0].name=own,extraVolumeMounts[0].mountPath=/var/tmp' >"$WORK/rendered"
	expect_equal "with the user's mount" "$(rendered StatefulSet "$places")" "([], [])"
}

test_the_workflows_pass_actionlint() {
	actionlint "$TOP"/.github/workflows/*.yml >"$WORK/output" 2>&1 || fail "actionlint fails"
}

run_tests
