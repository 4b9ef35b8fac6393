# promtool test rules outages.test.yml
# Whole situations, and the alerts that each must raise. A scrape is 15 s, so x39 lasts 10 minutes.
rule_files: [alerts.yml]
evaluation_interval: 15s
tests:
  - name: every node comes up without its data, and a restore ends that
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x119
      - series: up{job="quorate",instance="b"}
        values: 1x119
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x39 stale _x39 1x39
      - series: quorate_raft_has_leader{job="quorate",instance="b"}
        values: 1x39 stale _x39 1x39
      - series: quorate_node_waiting{job="quorate",instance="a"}
        values: 0x39 1x39 0x39
      - series: quorate_node_waiting{job="quorate",instance="b"}
        values: 0x39 1x39 0x39
      - series: up{job="quorate-other",instance="z"}
        values: 1x119
      - series: quorate_raft_has_leader{job="quorate-other",instance="z"}
        values: 1x119
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[14m]))
        eval_time: 14m
        exp_samples: []
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="QuorateNotServing"}', value: 1 }
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="QuorateNotServing"}', value: 1 }
      - { expr: 'ALERTS{severity="critical"}', eval_time: 23m, exp_samples: [] }

  - name: one node loads for long, and the others are down
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x119
      - series: up{job="quorate",instance="b"}
        values: 0x119
      - series: up{job="quorate",instance="c"}
        values: 0x119
      - series: quorate_node_loading{job="quorate",instance="a"}
        values: 1x119
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="QuorateNotServing"}', value: 1 }

  - name: every node is down
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x39 0x79
      - series: up{job="quorate",instance="b"}
        values: 1x39 0x79
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x39 stale
      - series: quorate_raft_has_leader{job="quorate",instance="b"}
        values: 1x39 stale
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[12m]))
        eval_time: 12m
        exp_samples: []
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="QuorateNotServing"}', value: 1 }
          - { labels: '{alertname="QuorateQuorumLost"}', value: 1 }

  - name: the targets of one of two clusters vanish
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x39 stale
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x39 stale
      - series: up{job="quorate-other",instance="z"}
        values: 1x119
      - series: quorate_raft_has_leader{job="quorate-other",instance="z"}
        values: 1x119
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[14m]))
        eval_time: 14m
        exp_samples: []
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="QuorateAbsent"}', value: 1 }
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 29m
        exp_samples:
          - { labels: '{alertname="QuorateAbsent"}', value: 1 }

  - name: no job has quorate in its name
    interval: 15s
    input_series: []
    alert_rule_test:
      - alertname: QuorateAbsent
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "Prometheus has no target for any Quorate cluster"
              runbook: docs/guides/runbooks.md#quorateabsent

  - name: the nodes reach each other, but elect nobody
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x119
      - series: up{job="quorate",instance="b"}
        values: 1x119
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x39 0x79
      - series: quorate_raft_has_leader{job="quorate",instance="b"}
        values: 1x39 0x79
      - series: quorate_raft_voters{job="quorate",instance="a"}
        values: 3x119
      - series: quorate_raft_voters{job="quorate",instance="b"}
        values: 3x119
      - series: quorate_raft_voters_reachable{job="quorate",instance="a"}
        values: 2x119
      - series: quorate_raft_voters_reachable{job="quorate",instance="b"}
        values: 2x119
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="QuorateNoLeader"}', value: 1 }
          - { labels: '{alertname="QuorateNotServing"}', value: 1 }

  - name: a leader lasts for one scrape in every minute
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x39 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 19m
        exp_samples:
          - { labels: '{alertname="QuorateNotServing"}', value: 1 }

  - name: a crash loop is scraped once in two minutes
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x39 0x6 1 0x6 1 0x6 1 0x6 1 0x6 1 0x6 1
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x39 stale _x6 1 stale _x6 1 stale _x6 1 stale _x6 1 stale _x6 1 stale _x6 1
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 19m
        exp_samples:
          - { labels: '{alertname="QuorateNotServing"}', value: 1 }

  - name: every scrape finds a new process
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x119
      - series: process_start_time_seconds{job="quorate",instance="a"}
        values: 1x39 2+15x79
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 17m
        exp_samples:
          - { labels: '{alertname="QuorateNotServing"}', value: 1 }
      - expr: group by (alertname) (ALERTS{alertstate="firing",alertname="QuorateNodeRestarting"})
        eval_time: 17m
        exp_samples:
          - { labels: '{alertname="QuorateNodeRestarting"}', value: 1 }

  - name: a leader without clients cannot commit its first entry
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_raft_is_leader{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_raft_last_log_index{job="quorate",instance="a"}
        values: 7x39 8x79
      - series: quorate_raft_commit_index{job="quorate",instance="a"}
        values: 7x119
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[11m]))
        eval_time: 11m
        exp_samples: []
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 13m
        exp_samples:
          - { labels: '{alertname="QuorateNotCommitting"}', value: 1 }

  - name: writes stay pending
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_raft_proposals_pending{job="quorate",instance="a"}
        values: 3x119
      - series: quorate_raft_commit_index{job="quorate",instance="a"}
        values: 0+9x39 351x79
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[12m]))
        eval_time: 12m
        exp_samples: []
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 14m
        exp_samples:
          - { labels: '{alertname="QuorateNotCommitting"}', value: 1 }

  - name: a follower that is cut off keeps an uncommitted entry
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_raft_is_leader{job="quorate",instance="b"}
        values: 0x119
      - series: quorate_raft_last_log_index{job="quorate",instance="b"}
        values: 8x119
      - series: quorate_raft_commit_index{job="quorate",instance="a"}
        values: 7x119
      - series: quorate_raft_commit_index{job="quorate",instance="b"}
        values: 7x119
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[20m]))
        eval_time: 20m
        exp_samples: []

  - name: one disk of three is full, and one is stalled
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_disk_state{job="quorate",instance="a",state="full"}
        values: 1x119
      - series: quorate_disk_state{job="quorate",instance="b",state="stalled"}
        values: 1x119
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 2m
        exp_samples:
          - { labels: '{alertname="QuorateDiskFull"}', value: 1 }
          - { labels: '{alertname="QuorateDiskStalled"}', value: 1 }

  - name: the store is full
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_store_bytes{job="quorate",instance="a"}
        values: 100x119
      - series: quorate_store_max_bytes{job="quorate",instance="a"}
        values: 100x119
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="QuorateStoreNearlyFull"}', value: 1 }

  - name: the CA expires
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_certificate_expiry_timestamp_seconds{job="quorate",instance="a",kind="ca"}
        values: 600x119
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[10m]))
        eval_time: 10m
        exp_samples: []
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="QuorateCertificateExpired"}', value: 1 }

  - name: an expired user is idle, and then tries to connect
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_certificate_expiry_timestamp_seconds{job="quorate",instance="a",kind="user"}
        values: 0x119
      - series: quorate_auth_refusals_total{job="quorate",instance="a",reason="certificate"}
        values: 0x39 1+1x79
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[10m]))
        eval_time: 10m
        exp_samples: []
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="QuorateCertificateExpired"}', value: 1 }

  - name: in a rolling restart under load, a loads for long, b replays its log, and the leader c causes an election
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x19 0 1x98
      - series: up{job="quorate",instance="b"}
        values: 1x49 0 1x68
      - series: up{job="quorate",instance="c"}
        values: 1x79 0 1x38
      - series: process_start_time_seconds{job="quorate",instance="a"}
        values: 1x19 stale 2x98
      - series: process_start_time_seconds{job="quorate",instance="b"}
        values: 1x49 stale 2x68
      - series: process_start_time_seconds{job="quorate",instance="c"}
        values: 1x79 stale 2x38
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x19 stale _x24 1x34 0 1x38
      - series: quorate_raft_has_leader{job="quorate",instance="b"}
        values: 1x49 stale 0x19 1x8 0 1x38
      - series: quorate_raft_has_leader{job="quorate",instance="c"}
        values: 1x79 stale 0 1x37
      - series: quorate_raft_applied_index{job="quorate",instance="b"}
        values: 0+9x49 stale 0+20x19 639+9x48
      - series: quorate_raft_commit_index{job="quorate",instance="b"}
        values: 0+9x49 stale 441x19 639+9x48
      - series: quorate_raft_commit_index{job="quorate",instance="c"}
        values: 0+9x79 stale 729+9x38
      - series: quorate_raft_proposals_pending{job="quorate",instance="c"}
        values: 2x79 stale 0x38
      - series: quorate_requests_total{job="quorate",instance="a",code="ok"}
        values: 0+10x119
      - series: quorate_requests_total{job="quorate",instance="a",code="noLeader"}
        values: 0x79 50x3 100x35
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[29m]))
        eval_time: 29m
        exp_samples: []
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",alertname="QuorateNodeRestarting"}[29m]))
        eval_time: 29m
        exp_samples: []

  - name: three planned restarts are no crash loop, but a fourth is
    interval: 1m
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x119
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x119
      - series: process_start_time_seconds{job="quorate",instance="a"}
        values: 1x9 2x9 3x9 4x9 5x9
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",alertname="QuorateNodeRestarting"}[39m]))
        eval_time: 39m
        exp_samples: []
      - expr: group by (alertname) (ALERTS{alertstate="firing",alertname="QuorateNodeRestarting"})
        eval_time: 41m
        exp_samples:
          - { labels: '{alertname="QuorateNodeRestarting"}', value: 1 }

  - name: a node crashes so soon that it is rarely scraped
    interval: 1m
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1 0x17 1 0x17 1 0x17
      - series: process_start_time_seconds{job="quorate",instance="a"}
        values: 1 stale _x17 2 stale _x17 3 stale
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing",alertname="QuorateNodeRestarting"})
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="QuorateNodeRestarting"}', value: 1 }

  - name: a replacement is reported from its first sample, through a restart of the leader, until it is confirmed
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x119
      - series: up{job="quorate",instance="b"}
        values: 1x119
      - series: quorate_raft_has_leader{job="quorate",instance="b"}
        values: 1x119
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x59 stale _x9 1x49
      - series: quorate_member_provisional{job="quorate",instance="a",member="c.5f01c2"}
        values: _x40 1x19 stale _x9 1x29 0x19
      - series: quorate_member_provisional{job="quorate",instance="b",member="c.5f01c2"}
        values: _x40 1x59 0x19
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",alertname="QuorateMemberReplaced"}[9m]))
        eval_time: 9m
        exp_samples: []
      - expr: group by (alertname) (ALERTS{alertstate="firing",alertname="QuorateMemberReplaced"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateMemberReplaced"}', value: 1 }
      - expr: group by (alertname) (ALERTS{alertstate="firing",alertname="QuorateMemberReplaced"})
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="QuorateMemberReplaced"}', value: 1 }
      - { expr: 'ALERTS{alertname="QuorateMemberReplaced"}', eval_time: 26m, exp_samples: [] }

  - name: no client trusts the new key, and only status requests succeed
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_certificate_expiry_timestamp_seconds{job="quorate",instance="a",kind="ca"}
        values: 999999999x79
      - series: quorate_connections_rejected_total{job="quorate",instance="a",reason="reset"}
        values: 0x39 1+3x39
      - series: quorate_requests_total{job="quorate",instance="a",type="Put",code="ok"}
        values: 0+9x39 351x39
      - series: quorate_requests_total{job="quorate",instance="a",type="Status",code="ok"}
        values: 0+9x79
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[15m]))
        eval_time: 15m
        exp_samples: []
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 17m
        exp_samples:
          - { labels: '{alertname="QuorateClientsLockedOut"}', value: 1 }

  - name: every call of etcd's API is unauthenticated
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_auth_refusals_total{job="quorate",instance="a",reason="unauthenticated"}
        values: 0+3x79
      - series: quorate_requests_total{job="quorate",instance="a",type="etcd.Range",code="unauthenticated"}
        values: 0+9x79
      - series: quorate_requests_total{job="quorate",instance="a",type="etcd.Authenticate",code="ok"}
        values: 0+9x79
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 17m
        exp_samples:
          - { labels: '{alertname="QuorateClientsLockedOut"}', value: 1 }

  - name: the connection limit keeps every client out
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_connections_rejected_total{job="quorate",instance="a",reason="tooManyConnections"}
        values: 0+3x79
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 17m
        exp_samples:
          - { labels: '{alertname="QuorateClientsLockedOut"}', value: 1 }

  - name: an idle cluster without TLS gets TCP probes
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_connections_rejected_total{job="quorate",instance="a",reason="reset"}
        values: 0+3x79
      - series: quorate_connections_rejected_total{job="quorate",instance="a",reason="closed"}
        values: 0+3x79
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[20m]))
        eval_time: 20m
        exp_samples: []

  - name: an idle cluster with TLS gets probes, calls of a removed member, and one wrong password
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_certificate_expiry_timestamp_seconds{job="quorate",instance="a",kind="ca"}
        values: 999999999x79
      - series: quorate_connections_rejected_total{job="quorate",instance="a",reason="closed"}
        values: 0+3x79
      - series: quorate_connections_rejected_total{job="quorate",instance="a",reason="timeout"}
        values: 0+3x79
      - series: quorate_connections_rejected_total{job="quorate",instance="a",reason="retired"}
        values: 0+3x79
      - series: quorate_auth_refusals_total{job="quorate",instance="a",reason="password"}
        values: 0x19 3x59
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[20m]))
        eval_time: 20m
        exp_samples: []

  - name: one client is refused, and another node serves a native client
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_certificate_expiry_timestamp_seconds{job="quorate",instance="a",kind="ca"}
        values: 999999999x79
      - series: quorate_connections_rejected_total{job="quorate",instance="a",reason="reset"}
        values: 0+3x79
      - series: quorate_requests_total{job="quorate",instance="b",type="Get",code="ok"}
        values: 0+9x79
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[20m]))
        eval_time: 20m
        exp_samples: []

  - name: one client is refused beside a client of etcd
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_auth_refusals_total{job="quorate",instance="a",reason="certificate"}
        values: 0+3x79
      - series: quorate_requests_total{job="quorate",instance="a",type="etcd.Txn",code="ok"}
        values: 0+9x79
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[20m]))
        eval_time: 20m
        exp_samples: []

  - name: one client is refused beside clients that only watch
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_auth_refusals_total{job="quorate",instance="a",reason="certificate"}
        values: 0+3x79
      - series: quorate_store_watches{job="quorate",instance="a"}
        values: 2x79
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[20m]))
        eval_time: 20m
        exp_samples: []

  - name: a removed or waiting node has an expired certificate, and refuses the clients that still call it
    interval: 15s
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x79
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x79
      - series: up{job="quorate",instance="b"}
        values: 1x79
      - series: quorate_node_waiting{job="quorate",instance="b"}
        values: 1x79
      - series: quorate_certificate_expiry_timestamp_seconds{job="quorate",instance="b",kind="certificate"}
        values: 0x79
      - series: quorate_requests_total{job="quorate",instance="b",type="Put",code="noLeader"}
        values: 0+9x79
      - series: quorate_auth_refusals_total{job="quorate",instance="b",reason="certificate"}
        values: 0+3x79
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[20m]))
        eval_time: 20m
        exp_samples: []
