# promtool test rules archive.test.yml
rule_files: [alerts.yml]
tests:
  - name: a cluster without an archive, and a sound archiver that restarts once
    interval: 1m
    input_series:
      - { series: 'up{job="quorate-a",instance="a"}', values: 1x20 }
      - { series: 'quorate_raft_has_leader{job="quorate-a",instance="a"}', values: 1x20 }
      - { series: 'up{job="archiver-b",cluster_job="quorate-b"}', values: 1x8 0 1x10 }
      - { series: 'quorate_archive_lag_seconds{job="archiver-b"}', values: 1x8 stale 45 1x9 }
    promql_expr_test:
      - { expr: "count_over_time(ALERTS[20m])", eval_time: 20m }

  - name: the lag grows, although restarts reset it
    interval: 1m
    input_series:
      - series: quorate_archive_lag_seconds{job="archiver-b"}
        values: 1x5 60 120 0 60 120 0 60 120 1x10
    alert_rule_test:
      - { alertname: QuorateArchiveLagging, eval_time: 8m }
      - alertname: QuorateArchiveLagging
        eval_time: 12m
        exp_alerts:
          - exp_labels: { job: archiver-b, severity: warning }
            exp_annotations:
              summary: "The archive of archiver-b is more than 30 seconds behind"
              runbook: docs/guides/runbooks.md#quoratearchivelagging
      - { alertname: QuorateArchiveLagging, eval_time: 18m }

  - name: one archiver never starts, one keeps crashing, and service discovery drops the third
    interval: 1m
    input_series:
      - { series: 'up{job="quorate-a",instance="a"}', values: 1x20 }
      - { series: 'quorate_raft_has_leader{job="quorate-a",instance="a"}', values: 1x20 }
      - { series: 'up{job="never",cluster_job="quorate-b"}', values: 0x20 }
      - { series: 'up{job="crashing",cluster_job="quorate-b"}', values: 1 0 0 1 0 0 1 0 0 1 0 0 1 }
      - series: quorate_archive_lag_seconds{job="crashing"}
        values: 1 stale _ 1 stale _ 1 stale _ 1 stale _ 1
      - { series: 'quorate_archive_lag_seconds{job="dropped"}', values: 1x4 stale }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="QuorateArchiverDown",job="never"}', value: 1 }
          - { labels: '{alertname="QuorateArchiverDown",job="crashing"}', value: 1 }
          - { labels: '{alertname="QuorateArchiverDown",job="dropped"}', value: 1 }

  - name: only a current archive of the same cluster makes up for an old backup
    interval: 1m
    input_series:
      - { series: 'quorate_backup_last_success_timestamp_seconds{job="a"}', values: -100000x70 }
      - { series: 'quorate_backup_last_success_timestamp_seconds{job="b"}', values: -100000x70 }
      - { series: 'quorate_archive_lag_seconds{job="archiver-a",cluster_job="a"}', values: 1x70 }
      - { series: 'quorate_archive_lag_seconds{job="archiver-b",cluster_job="b"}', values: 99x70 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="QuorateBackupTooOld",alertstate="firing"})
        eval_time: 65m
        exp_samples: [{ labels: '{job="b"}', value: 1 }]
