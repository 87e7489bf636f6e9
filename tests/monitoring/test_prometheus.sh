#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The alert rules and the dashboard's queries, as Prometheus evaluates them.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"
# shellcheck source=tests/integration/cluster_lib.sh
. "$TOP/tests/integration/cluster_lib.sh"
# shellcheck source=tests/integration/copies_lib.sh
. "$TOP/tests/integration/copies_lib.sh"
# shellcheck source=tests/integration/production_lib.sh
. "$TOP/tests/integration/production_lib.sh"

test_each_alert_fires_when_it_should() {
	local cases=$TOP/tests/monitoring/alert_cases.yaml
	promtool test rules "$cases" >"$WORK/output" 2>&1 || fail "promtool"
	expect_equal "alerts with a case" "$(grep -oP 'alertname="\K\w+' "$cases")" "$(sed -n 's/.*- alert: //p' "$TOP/scripts/monitoring/alerts.yaml")"
}

# has_data QUERY
has_data() {
	in_net a curl -s --data-urlencode "query=$1" http://127.0.0.1:9090/api/v1/query >"$WORK/output" &&
		grep -qE '"value":\[[0-9.]+,"[0-9]' "$WORK/output"
}

# With the variables filled in as Grafana does.
queries() {
	python3 -c 'import json, string, sys
for panel in json.load(sys.stdin)["panels"]:
    for target in panel["targets"]:
        print(string.Template(target["expr"]).substitute(job="godwit", instance=".*", __rate_interval="1m"))' <"$TOP/scripts/monitoring/dashboard.json"
}

start_prometheus() {
	ip netns exec "$(net_name a)" prometheus --config.file="$WORK/prometheus.yaml" --storage.tsdb.path="$WORK/series" \
		--web.listen-address=127.0.0.1:9090 >"$WORK/prometheus.log" 2>&1 &
	echo $! >>"$WORK/pids"
}

test_the_example_of_the_manual_scrapes_the_cluster_of_init() {
	production_form
	{
		echo 'global: {scrape_interval: 1s}'
		sed -n "/^    scrape_configs:/,/^$/ { s/^    //; s/10.0.0./10.77.0./g; s,/etc/prometheus,$WORK/secrets,; p; }" "$TOP/docs/reference/monitoring.md"
	} >"$WORK/prometheus.yaml"
	start_prometheus
	wait_until 30 has_data 'count(godwit_survivable_failures) == 3'
}

test_each_panel_has_data_and_a_lost_link_raises_its_alert() {
	local query
	net_create a
	"$GODWITCTL" secure init "$WORK/secrets" 127.0.0.1 >"$WORK/output"
	node_start a --set storage.snapshot="$WORK/snapshot" --set resp.listen=6379 --set memcached.tls_listen=11212 \
		--set tls.certificate_file="$WORK/secrets/node.pem" --set tls.key_file="$WORK/secrets/node.key"
	cat >"$WORK/prometheus.yaml" <<-END
		global: {scrape_interval: 1s, evaluation_interval: 1s}
		rule_files: ["$TOP/scripts/monitoring/alerts.yaml"]
		scrape_configs: [{job_name: godwit, static_configs: [{targets: ["127.0.0.1:7780"]}]}]
	END
	start_prometheus
	wait_until 30 has_data godwit_info
	ctl a set greeting hello >/dev/null
	ctl a get greeting >/dev/null
	queries >"$WORK/queries"
	while read -r query; do
		wait_until 10 has_data "$query"
	done <"$WORK/queries"
	! has_data 'ALERTS{severity="critical"}' || fail "a healthy node raises an alert"
	in_net a ip link set godwit0 down
	wait_until 10 has_data 'ALERTS{alertname="GodwitLinkDown"}'
}

run_tests
