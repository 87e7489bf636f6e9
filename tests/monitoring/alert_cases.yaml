# SPDX-License-Identifier: BSD-3-Clause
# For `promtool test rules`: each alert fires for the node "bad", and not for "good".
rule_files: [../../scripts/monitoring/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="godwit",instance="bad"}', values: 0+0x60}
      - {series: 'up{job="godwit",instance="good"}', values: 1+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitNodeDown",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_problem{kind="unserved",job="godwit",instance="bad"}', values: 1+0x60}
      - {series: 'godwit_problem{kind="unserved",job="godwit",instance="good"}', values: 1 stale}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitPartitionsUnserved",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_loss_time_seconds{job="godwit",instance="bad",partitions="3,5-9"}', values: 1800000000+0x60}
      - {series: 'godwit_problem{job="godwit",instance="bad",kind="items_lost"}', values: 1+0x60}
      - {series: 'godwit_loss_time_seconds{job="godwit",instance="good",partitions="3"}', values: 1800000000+0x5 stale}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitItemsLost",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_port_up{job="godwit",instance="bad"}', values: 0+0x60}
      - {series: 'godwit_port_up{job="godwit",instance="good"}', values: 1+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitLinkDown",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_worker_stalled_seconds{job="godwit",instance="bad"}', values: 5+0x60}
      - {series: 'godwit_worker_stalled_seconds{job="godwit",instance="good"}', values: 0+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitWorkerStalled",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_replies_total{status="no_space",job="godwit",instance="bad"}', values: 0+5x60}
      - {series: 'godwit_replies_total{status="no_space",job="godwit",instance="good"}', values: 7+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitWritesRefused",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_memory_bytes{kind="free",job="godwit",instance="bad"}', values: 5+0x60}
      - {series: 'godwit_memory_bytes{kind="free",job="godwit",instance="good"}', values: 5+0x60}
      - {series: 'godwit_memory_limit_bytes{job="godwit",instance="bad"}', values: 100+0x60}
      - {series: 'godwit_memory_limit_bytes{job="godwit",instance="good"}', values: 100+0x60}
      - {series: 'godwit_evicted_total{worker="0",job="godwit",instance="bad"}', values: 0+0x60}
      - {series: 'godwit_evicted_total{worker="0",job="godwit",instance="good"}', values: 9+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitMemoryLow",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_dropped_total{reason="session_table_full",job="godwit",instance="bad"}', values: 0+5x60}
      - {series: 'godwit_dropped_total{reason="session_table_full",job="godwit",instance="good"}', values: 7+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitSessionsFull",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_port_missed_total{job="godwit",instance="bad"}', values: 0+500x60}
      - {series: 'godwit_port_missed_total{job="godwit",instance="good"}', values: 0+500x60}
      - {series: 'godwit_dropped_total{reason="tx_full",job="godwit",instance="bad"}', values: 0+500x60}
      - {series: 'godwit_dropped_total{reason="tx_full",job="godwit",instance="good"}', values: 0+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitFramesLost",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_request_duration_seconds_bucket{le="0.01",job="godwit",instance="bad"}', values: 0+900x60}
      - {series: 'godwit_request_duration_seconds_bucket{le="0.01",job="godwit",instance="good"}', values: 0+999x60}
      - {series: 'godwit_request_duration_seconds_bucket{le="0.025",job="godwit",instance="bad"}', values: 0+1000x60}
      - {series: 'godwit_request_duration_seconds_bucket{le="0.025",job="godwit",instance="good"}', values: 0+1000x60}
      - {series: 'godwit_request_duration_seconds_bucket{le="+Inf",job="godwit",instance="bad"}', values: 0+1000x60}
      - {series: 'godwit_request_duration_seconds_bucket{le="+Inf",job="godwit",instance="good"}', values: 0+1000x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitSlowRequests",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_migrations{phase="any",job="godwit",instance="bad"}', values: 1+0x60}
      - {series: 'godwit_migrations{phase="any",job="godwit",instance="good"}', values: 1+0x60}
      - {series: 'godwit_partitions{job="godwit",instance="bad"}', values: 9+0x60}
      - {series: 'godwit_partitions{job="godwit",instance="good"}', values: 0+1x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitMigrationStuck",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_problem{kind="copies_missing",job="godwit",instance="bad"}', values: 1+0x60}
      - {series: 'godwit_problem{kind="copies_missing",job="godwit",instance="good"}', values: _x38 1+0x20}
      - {series: 'godwit_problem{kind="copies_missing",job="godwit",instance="working"}', values: 1+0x60}
      - {series: 'godwit_finding{kind="copies_missing",weight="wait",job="godwit",instance="working"}', values: 1+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitCopiesMissing",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_failovers_total{job="godwit",instance="bad"}', values: 0+0x35 21+0x25}
      - {series: 'godwit_failovers_total{job="godwit",instance="good"}', values: 0+0x5 21+0x55}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitFailover",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_snapshot_failing{job="godwit",instance="bad"}', values: 1+0x60}
      - {series: 'godwit_snapshot_failing{job="godwit",instance="good"}', values: 0+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitSnapshotFailing",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_snapshot_age_seconds{job="godwit",instance="bad"}', values: 1000+0x60}
      - {series: 'godwit_snapshot_age_seconds{job="godwit",instance="good"}', values: 1000+0x60}
      - {series: 'godwit_snapshot_interval_seconds{job="godwit",instance="bad"}', values: 300+0x60}
      - {series: 'godwit_snapshot_interval_seconds{job="godwit",instance="good"}', values: 0+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitSnapshotOld",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_member_sick{job="godwit",instance="bad",member="c"}', values: 1+0x60}
      - {series: 'godwit_problem{job="godwit",instance="bad",kind="member_sick"}', values: 1+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitMemberSick",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_requests_failing{job="godwit",instance="bad",from="a",to="c"}', values: 1+0x60}
      - {series: 'godwit_problem{job="godwit",instance="good",kind="requests_failing"}', values: 1+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitRequestsFailing",instance="bad"}', value: 1}]
  # One saturated worker of two raises no alert, and neither does a peak of five minutes.
  - interval: 1m
    input_series:
      - {series: 'godwit_worker_saturated{job="godwit",instance="bad",worker="0"}', values: 1+0x60}
      - {series: 'godwit_worker_saturated{job="godwit",instance="bad",worker="1"}', values: 1+0x60}
      - {series: 'godwit_worker_saturated{job="godwit",instance="good",worker="0"}', values: 1+0x60}
      - {series: 'godwit_worker_saturated{job="godwit",instance="good",worker="1"}', values: 0+0x35 1+0x25}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitWorkersSaturated",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_clock_offset_seconds{job="godwit",instance="bad"}', values: -3+0x60}
      - {series: 'godwit_clock_offset_seconds{job="godwit",instance="good"}', values: 1+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitClockDiffers",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_certificate_left_seconds{job="godwit",instance="bad"}', values: 86400+0x60}
      - {series: 'godwit_certificate_left_seconds{job="godwit",instance="good"}', values: 8640000+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitCertificateExpiring",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_certificate_left_seconds{job="godwit",instance="bad"}', values: -60+0x60}
      - {series: 'godwit_certificate_left_seconds{job="godwit",instance="good"}', values: 8640000+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitCertificateExpired",instance="bad"}', value: 1}]
  # The scrapes end with the certificate. The other node is down for another reason.
  - interval: 1m
    input_series:
      - {series: 'godwit_certificate_left_seconds{job="godwit",instance="bad"}', values: 630-60x10 stale}
      - {series: 'godwit_certificate_left_seconds{job="godwit",instance="good"}', values: 86400-60x10 stale}
      - {series: 'up{job="godwit",instance="bad"}', values: 1+0x10 0+0x50}
      - {series: 'up{job="godwit",instance="good"}', values: 1+0x10 0+0x50}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing",alertname=~"GodwitCertificateExpired"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_secret_files_unusable{job="godwit",instance="bad"}', values: 1+0x60}
      - {series: 'godwit_secret_files_unusable{job="godwit",instance="good"}', values: 0+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitSecretFileUnusable",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'up{job="godwit",instance="bad"}', values: 1+0x5 stale}
      - {series: 'up{job="godwit-shrunk",instance="gone"}', values: 1+0x5 stale}
      - {series: 'up{job="godwit-shrunk",instance="good"}', values: 1+0x60}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitClusterGone",job="godwit"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_survivable_failures{job="godwit",instance="bad"}', values: 1+0x5 0+0x55}
      - {series: 'godwit_survivable_failures{job="godwit-well",instance="good"}', values: 1+0x60}
      - {series: 'godwit_survivable_failures{job="godwit-single",instance="good"}', values: 0+0x60}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitNoFailureSurvivable",job="godwit"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'godwit_problem{kind="member_dead",job="godwit",instance="bad"}', values: 1+0x60}
      - {series: 'godwit_problem{kind="member_dead",job="godwit",instance="good"}', values: 1 stale}
      - {series: 'godwit_problem{kind="no_share",job="godwit",instance="working"}', values: 1+0x60}
      - {series: 'godwit_finding{kind="no_share",weight="wait",job="godwit",instance="working"}', values: 1+0x60}
      - {series: 'godwit_problem{kind="rebalancing",job="godwit",instance="bad"}', values: 1+0x60}
      - {series: 'godwit_finding{kind="rebalancing",weight="problem",job="godwit",instance="bad"}', values: 1+0x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GodwitClusterProblem",instance="bad"}', value: 2}]
