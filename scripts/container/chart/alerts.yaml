# SPDX-License-Identifier: BSD-3-Clause
# Alert rules for Prometheus. docs/operations.md has a section for each. The name of the scrape job must begin with "godwit".
groups:
  - name: godwit
    rules:
      - alert: GodwitNodeDown
        expr: up{job=~"godwit.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The node does not answer Prometheus."}
      - alert: GodwitPartitionsUnserved
        expr: godwit_problem{kind=~"unserved|ownerless|no_majority|voters_away|new_era"}
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "Requests for some keys fail."}
      - alert: GodwitItemsLost
        expr: godwit_loss_time_seconds
        labels: {severity: critical}
        annotations: {summary: "Partitions {{ $labels.partitions }} have lost items, last at {{ $value | humanizeTimestamp }}."}
      - alert: GodwitLinkDown
        expr: godwit_port_up == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The data port has no link."}
      - alert: GodwitWorkerStalled
        expr: godwit_worker_stalled_seconds > 0
        labels: {severity: critical}
        annotations: {summary: "A worker answers no requests."}
      - alert: GodwitWritesRefused
        expr: rate(godwit_replies_total{status="no_space"}[5m]) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "Writes are refused, because memory is full."}
      - alert: GodwitMemoryLow
        expr: >-
          godwit_memory_bytes{kind="free"} / ignoring (kind) godwit_memory_limit_bytes < 0.1
          unless on (job, instance) godwit_evicted_total > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "Less than a tenth of storage.memory is free."}
      - alert: GodwitSessionsFull
        expr: rate(godwit_dropped_total{reason="session_table_full"}[5m]) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "New clients get no session."}
      - alert: GodwitFramesLost
        expr: >-
          rate(godwit_port_missed_total[5m])
          + sum without (reason) (rate(godwit_dropped_total{reason=~"tx_full|mailbox_full"}[5m])) > 10
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The node loses more than 10 frames a second."}
      - alert: GodwitSlowRequests
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(godwit_request_duration_seconds_bucket[5m]))) > 0.01
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "More than 1 % of the requests take over 10 ms."}
      - alert: GodwitMigrationStuck
        expr: sum by (job, instance) (godwit_migrations) > 0 and on (job, instance) changes(godwit_partitions[10m]) == 0
        for: 20m
        labels: {severity: warning}
        annotations: {summary: "Partitions are on their way, but none arrives."}
      - alert: GodwitCopiesMissing
        expr: godwit_problem{kind="copies_missing"} unless ignoring (weight) godwit_finding{weight="wait"}
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Partitions have fewer copies than they should: another failure may lose data."}
      - alert: GodwitFailover
        expr: increase(godwit_failovers_total[15m]) > 0
        labels: {severity: warning}
        annotations: {summary: "The node has taken over partitions whose owner failed."}
      - alert: GodwitSnapshotFailing
        expr: godwit_snapshot_failing == 1
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "The node cannot save snapshots."}
      - alert: GodwitSnapshotOld
        expr: godwit_snapshot_age_seconds > 3 * (godwit_snapshot_interval_seconds > 0)
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "The snapshot is older than three intervals."}
      - alert: GodwitMemberSick
        expr: godwit_member_sick
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.member }} {{ $labels.symptom }}. The likely cause is {{ $labels.cause }}."}
      - alert: GodwitRequestsFailing
        expr: godwit_requests_failing
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "Many requests fail, time out, are denied for a removed secret or have to be repeated from {{ $labels.from }} to {{ $labels.to }}."}
      - alert: GodwitWorkersSaturated
        expr: min without (worker) (godwit_worker_saturated) == 1
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "All workers of the node are saturated, so the cluster may need another node."}
      - alert: GodwitClockDiffers
        expr: abs(godwit_clock_offset_seconds) > 2
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The machine's clock differs from those of the other members."}
      - alert: GodwitCertificateExpiring
        expr: 0 < godwit_certificate_left_seconds < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "A certificate expires within 14 days."}
      - alert: GodwitCertificateExpired
        # A scrape over TLS fails from then on, so the time is also counted on from the last samples.
        expr: >-
          godwit_certificate_left_seconds <= 0
          or (last_over_time((godwit_certificate_left_seconds + time())[1d:1m]) - time() <= 0
          and on (job, instance) up == 0)
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "A certificate has expired, so clients cannot connect with TLS."}
      - alert: GodwitSecretFileUnusable
        expr: godwit_secret_files_unusable > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The node cannot use a changed file with keys, a token, users or certificates."}
      - alert: GodwitClusterGone
        expr: group by (job) (last_over_time(up{job=~"godwit.*"}[1d])) unless on (job) up
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "Prometheus finds no node of this cluster any more."}
      - alert: GodwitNoFailureSurvivable
        expr: max by (job) (godwit_survivable_failures) == 0 and max by (job) (max_over_time(godwit_survivable_failures[7d])) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "The cluster no longer survives the failure of a node."}
      - alert: GodwitClusterProblem
        expr: >-
          godwit_problem{kind!~"unserved|ownerless|no_majority|voters_away|new_era|port_down|worker_stalled|full|sessions_full|snapshot_failed|copies_missing|items_lost|clock_differs|member_sick|requests_failing"}
          unless ignoring (weight) godwit_finding{weight="wait"}
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The cluster has a problem that no other alert covers."}
