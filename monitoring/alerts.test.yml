# promtool test rules alerts.test.yml
# Each alert stays quiet at first, and for the series that are sound.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1 0 1 0x9
      - series: quorate_raft_has_leader{job="quorate",instance="b"}
        values: 1x12
    alert_rule_test:
      - { alertname: QuorateNoLeader, eval_time: 3m }
      - alertname: QuorateNoLeader
        eval_time: 4m
        exp_alerts:
          - exp_labels: { job: quorate, instance: a, severity: critical }
            exp_annotations:
              summary: "a has no leader"
              runbook: docs/guides/runbooks.md#quoratenoleader

  - interval: 1m
    input_series:
      - series: quorate_raft_voters{job="quorate",instance="a"}
        values: 4x20
      - series: quorate_raft_voters{job="quorate",instance="b"}
        values: 4x20
      - series: quorate_raft_voters_reachable{job="quorate",instance="a"}
        values: 1x20
      - series: quorate_raft_voters_reachable{job="quorate",instance="b"}
        values: 3x9 2x10
    alert_rule_test:
      - { alertname: QuorateQuorumLost, eval_time: 12m }
      - alertname: QuorateQuorumLost
        eval_time: 13m
        exp_alerts:
          - exp_labels: { job: quorate, severity: critical }
            exp_annotations:
              summary: "No node of quorate reaches a majority of the voters"
              runbook: docs/guides/runbooks.md#quoratequorumlost

  - interval: 1m
    input_series:
      - series: quorate_raft_has_leader{job="quorate",instance="a"}
        values: 1x30
      - series: quorate_peer_connected{job="quorate",instance="a",peer="b"}
        values: 0x30
      - series: quorate_raft_has_leader{job="quorate",instance="b"}
        values: 0x30
      - series: quorate_peer_connected{job="quorate",instance="b",peer="a"}
        values: 0x30
    alert_rule_test:
      - { alertname: QuorateMemberDown, eval_time: 19m }
      - alertname: QuorateMemberDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: quorate, peer: b, severity: warning }
            exp_annotations:
              summary: "b of quorate is down"
              runbook: docs/guides/runbooks.md#quoratememberdown

  - interval: 1m
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 0x30
      - series: up{job="quorate",instance="b"}
        values: 1x30
    alert_rule_test:
      - { alertname: QuorateNotScraped, eval_time: 19m }
      - alertname: QuorateNotScraped
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: quorate, instance: a, severity: warning }
            exp_annotations:
              summary: "Prometheus cannot scrape a"
              runbook: docs/guides/runbooks.md#quoratenotscraped

  - interval: 1m
    input_series:
      - series: quorate_peer_lagging{job="quorate",instance="a",peer="b"}
        values: 1x5
      - series: quorate_peer_connected{job="quorate",instance="a",peer="b"}
        values: 1x5
      - series: quorate_peer_lagging{job="quorate",instance="a",peer="c"}
        values: 1x5
      - series: quorate_peer_connected{job="quorate",instance="a",peer="c"}
        values: 0x5
    alert_rule_test:
      - { alertname: QuorateMemberLagging, eval_time: 1m }
      - alertname: QuorateMemberLagging
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: quorate, peer: b, severity: warning }
            exp_annotations:
              summary: "b of quorate does not keep up with the leader"
              runbook: docs/guides/runbooks.md#quoratememberlagging

  - interval: 1m
    input_series:
      - series: quorate_node_waiting{job="quorate",instance="a"}
        values: 1x15
    alert_rule_test:
      - { alertname: QuorateNodeWaiting, eval_time: 9m }
      - alertname: QuorateNodeWaiting
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: quorate, instance: a, severity: warning }
            exp_annotations:
              summary: "a is not a member: it has no data, or was removed"
              runbook: docs/guides/runbooks.md#quoratenodewaiting

  - interval: 1m
    input_series:
      - series: quorate_raft_leader_changes_total{job="quorate",instance="a"}
        values: 0x19 1 2 3x19 4+1x19
    alert_rule_test:
      - { alertname: QuorateFrequentElections, eval_time: 30m }
      - alertname: QuorateFrequentElections
        eval_time: 55m
        exp_alerts:
          - exp_labels: { job: quorate, severity: warning }
            exp_annotations:
              summary: "quorate has had at least 4 elections in 15 minutes"
              runbook: docs/guides/runbooks.md#quoratefrequentelections

  - interval: 1m
    input_series:
      - series: quorate_disk_state{job="quorate",instance="a",state="full"}
        values: 0 1x5
      - series: quorate_disk_state{job="quorate",instance="a",state="ok"}
        values: 1 0x5
    alert_rule_test:
      - { alertname: QuorateDiskFull, eval_time: 1m }
      - alertname: QuorateDiskFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: quorate, instance: a, state: full, severity: critical }
            exp_annotations:
              summary: "a cannot write: its disk is full"
              runbook: docs/guides/runbooks.md#quoratediskfull

  - interval: 1m
    input_series:
      - series: quorate_disk_state{job="quorate",instance="a",state="lost"}
        values: 0 0 1
    alert_rule_test:
      - { alertname: QuorateFilesLost, eval_time: 1m }
      - alertname: QuorateFilesLost
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: quorate, instance: a, state: lost, severity: critical }
            exp_annotations:
              summary: "a has lost its files: save a backup before you stop it"
              runbook: docs/guides/runbooks.md#quoratefileslost

  - interval: 1m
    input_series:
      - series: quorate_disk_free_bytes{job="quorate",instance="a"}
        values: 9000000000-50000000x30
      - series: quorate_disk_snapshot_bytes{job="quorate",instance="a"}
        values: 1000000x30
      - series: quorate_disk_free_bytes{job="quorate",instance="b"}
        values: 9000000000-1000000x30
      - series: quorate_disk_snapshot_bytes{job="quorate",instance="b"}
        values: 1000000x30
    alert_rule_test:
      - { alertname: QuorateDiskFillingUp, eval_time: 10m }
      - alertname: QuorateDiskFillingUp
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: quorate, instance: a, severity: warning }
            exp_annotations:
              summary: "The disk of a is nearly full, or will be in 4 hours"
              runbook: docs/guides/runbooks.md#quoratediskfillingup

  - interval: 1m
    input_series:
      - series: quorate_disk_state{job="quorate",instance="a",state="stalled"}
        values: 0 1x5
    alert_rule_test:
      - { alertname: QuorateDiskStalled, eval_time: 1m }
      - alertname: QuorateDiskStalled
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: quorate, instance: a, state: stalled, severity: critical }
            exp_annotations:
              summary: "A write to the disk of a does not finish"
              runbook: docs/guides/runbooks.md#quoratediskstalled

  - interval: 1m
    input_series:
      - series: quorate_disk_sync_duration_seconds_bucket{job="quorate",instance="a",le="0.05"}
        values: 0+0x30
      - series: quorate_disk_sync_duration_seconds_bucket{job="quorate",instance="a",le="0.3"}
        values: 0+100x30
      - series: quorate_disk_sync_duration_seconds_bucket{job="quorate",instance="a",le="+Inf"}
        values: 0+100x30
      - series: quorate_disk_sync_duration_seconds_bucket{job="quorate",instance="b",le="0.05"}
        values: 0+100x30
      - series: quorate_disk_sync_duration_seconds_bucket{job="quorate",instance="b",le="0.3"}
        values: 0+100x30
      - series: quorate_disk_sync_duration_seconds_bucket{job="quorate",instance="b",le="+Inf"}
        values: 0+100x30
    alert_rule_test:
      - { alertname: QuorateDiskSlow, eval_time: 10m }
      - alertname: QuorateDiskSlow
        eval_time: 11m
        exp_alerts:
          - exp_labels: { job: quorate, instance: a, severity: warning }
            exp_annotations:
              summary: "1 % of the syncs of a take more than 100 ms"
              runbook: docs/guides/runbooks.md#quoratediskslow

  - interval: 1m
    input_series:
      - series: quorate_peer_round_trip_seconds_bucket{job="quorate",instance="a",peer="b",le="0.05"}
        values: 0+0x30
      - series: quorate_peer_round_trip_seconds_bucket{job="quorate",instance="a",peer="b",le="0.3"}
        values: 0+100x30
      - series: quorate_peer_round_trip_seconds_bucket{job="quorate",instance="a",peer="b",le="+Inf"}
        values: 0+100x30
      - series: quorate_peer_round_trip_seconds_bucket{job="quorate",instance="a",peer="c",le="0.05"}
        values: 0+100x30
      - series: quorate_peer_round_trip_seconds_bucket{job="quorate",instance="a",peer="c",le="0.3"}
        values: 0+100x30
      - series: quorate_peer_round_trip_seconds_bucket{job="quorate",instance="a",peer="c",le="+Inf"}
        values: 0+100x30
    alert_rule_test:
      - { alertname: QuorateNetworkSlow, eval_time: 10m }
      - alertname: QuorateNetworkSlow
        eval_time: 11m
        exp_alerts:
          - exp_labels: { job: quorate, instance: a, peer: b, severity: warning }
            exp_annotations:
              summary: "1 % of the round trips from a to b take more than 100 ms"
              runbook: docs/guides/runbooks.md#quoratenetworkslow

  - interval: 1m
    input_series:
      - series: quorate_event_loop_delay_seconds_count{job="quorate",instance="a"}
        values: 0+600x30
      - series: quorate_event_loop_delay_seconds_bucket{job="quorate",instance="a",le="0.15"}
        values: 0+598x30
      - series: quorate_event_loop_delay_seconds_count{job="quorate",instance="b"}
        values: 0+600x30
      - series: quorate_event_loop_delay_seconds_bucket{job="quorate",instance="b",le="0.15"}
        values: 0+600x30
    alert_rule_test:
      - { alertname: QuorateEventLoopBlocked, eval_time: 10m }
      - alertname: QuorateEventLoopBlocked
        eval_time: 15m
        exp_alerts:
          - exp_labels: { job: quorate, instance: a, severity: warning }
            exp_annotations:
              summary: "a keeps pausing for more than 150 ms"
              runbook: docs/guides/runbooks.md#quorateeventloopblocked

  - interval: 1m
    input_series:
      - series: quorate_request_duration_seconds_bucket{job="quorate",instance="a",type="Put",le="0.05"}
        values: 0+0x30
      - series: quorate_request_duration_seconds_bucket{job="quorate",instance="a",type="Put",le="0.3"}
        values: 0+100x30
      - series: quorate_request_duration_seconds_bucket{job="quorate",instance="a",type="Put",le="+Inf"}
        values: 0+100x30
      - series: quorate_request_duration_seconds_bucket{job="quorate",instance="a",type="Status",le="0.05"}
        values: 0+0x30
      - series: quorate_request_duration_seconds_bucket{job="quorate",instance="a",type="Status",le="0.3"}
        values: 0+100x30
      - series: quorate_request_duration_seconds_bucket{job="quorate",instance="a",type="Status",le="+Inf"}
        values: 0+100x30
    alert_rule_test:
      - { alertname: QuorateRequestsSlow, eval_time: 10m }
      - alertname: QuorateRequestsSlow
        eval_time: 11m
        exp_alerts:
          - exp_labels: { job: quorate, type: Put, severity: warning }
            exp_annotations:
              summary: "1 % of the Put requests of quorate take more than 150 ms"
              runbook: docs/guides/runbooks.md#quoraterequestsslow

  - interval: 1m
    input_series:
      - series: quorate_requests_total{job="quorate",instance="a",code="ok"}
        values: 0+90x30
      - series: quorate_requests_total{job="quorate",instance="a",code="notLeader"}
        values: 0+100x30
      - series: quorate_requests_total{job="quorate",instance="a",code="overloaded"}
        values: 0+6x30
    alert_rule_test:
      - { alertname: QuorateRequestsFailing, eval_time: 10m }
      - alertname: QuorateRequestsFailing
        eval_time: 11m
        exp_alerts:
          - exp_labels: { job: quorate, severity: warning }
            exp_annotations:
              summary: "More than 1 % of the requests to quorate fail"
              runbook: docs/guides/runbooks.md#quoraterequestsfailing

  - interval: 1m
    input_series:
      - series: quorate_requests_total{job="quorate",instance="a",code="ok"}
        values: 0+90x30
      - series: quorate_requests_total{job="quorate",instance="a",code="noLeader"}
        values: 0+10x30
    alert_rule_test:
      - { alertname: QuorateRequestsFailing, eval_time: 5m }
      - alertname: QuorateRequestsFailing
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: quorate, severity: critical }
            exp_annotations:
              summary: "More than 5 % of the requests to quorate fail"
              runbook: docs/guides/runbooks.md#quoraterequestsfailing

  - interval: 1m
    input_series:
      - series: quorate_raft_proposals_failed_total{job="quorate",instance="a"}
        values: 0 50x29 51+1x30
    alert_rule_test:
      - { alertname: QuorateProposalsFailing, eval_time: 20m }
      - alertname: QuorateProposalsFailing
        eval_time: 50m
        exp_alerts:
          - exp_labels: { job: quorate, severity: warning }
            exp_annotations:
              summary: "The leaders of quorate keep losing writes that are in flight"
              runbook: docs/guides/runbooks.md#quorateproposalsfailing

  - interval: 1m
    input_series:
      - series: quorate_store_bytes{job="quorate",instance="a"}
        values: 95x9 96x9
      - series: quorate_store_max_bytes{job="quorate",instance="a"}
        values: 100x20
    alert_rule_test:
      - { alertname: QuorateStoreNearlyFull, eval_time: 14m }
      - alertname: QuorateStoreNearlyFull
        eval_time: 15m
        exp_alerts:
          - exp_labels: { job: quorate, severity: critical }
            exp_annotations:
              summary: "The store of quorate is at more than 95 % of its quota"
              runbook: docs/guides/runbooks.md#quoratestorenearlyfull

  - interval: 1m
    input_series:
      - series: quorate_store_bytes{job="quorate",instance="a"}
        values: 0+5x150
      - series: quorate_store_max_bytes{job="quorate",instance="a"}
        values: 1000x150
    alert_rule_test:
      - { alertname: QuorateStoreFillingUp, eval_time: 100m }
      - alertname: QuorateStoreFillingUp
        eval_time: 135m
        exp_alerts:
          - exp_labels: { job: quorate, severity: warning }
            exp_annotations:
              summary: "The store of quorate will reach its quota in 4 hours"
              runbook: docs/guides/runbooks.md#quoratestorefillingup

  - interval: 1m
    input_series:
      - series: quorate_store_hash_mismatch{job="quorate",instance="a"}
        values: 0 1x5
    alert_rule_test:
      - { alertname: QuorateStateDiverged, eval_time: 1m }
      - alertname: QuorateStateDiverged
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: quorate, instance: a, severity: critical }
            exp_annotations:
              summary: "The state of a differs from the leader's"
              runbook: docs/guides/runbooks.md#quoratestatediverged

  - interval: 1m
    input_series:
      - series: quorate_disk_snapshot_check_failed{job="quorate",instance="a"}
        values: 0 1x5
    alert_rule_test:
      - { alertname: QuorateSnapshotCheckFailed, eval_time: 1m }
      - alertname: QuorateSnapshotCheckFailed
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: quorate, instance: a, severity: critical }
            exp_annotations:
              summary: "a keeps its log, because a snapshot failed its check"
              runbook: docs/guides/runbooks.md#quoratesnapshotcheckfailed

  - interval: 1m
    input_series:
      - series: process_resident_memory_bytes{job="quorate",instance="a"}
        values: 91x15
      - series: quorate_memory_limit_bytes{job="quorate",instance="a"}
        values: 100x15
      - series: process_resident_memory_bytes{job="quorate",instance="b"}
        values: 90x15
      - series: quorate_memory_limit_bytes{job="quorate",instance="b"}
        values: 100x15
    alert_rule_test:
      - { alertname: QuorateMemoryNearLimit, eval_time: 9m }
      - alertname: QuorateMemoryNearLimit
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: quorate, instance: a, severity: warning }
            exp_annotations:
              summary: "a uses more than 90 % of its memory"
              runbook: docs/guides/runbooks.md#quoratememorynearlimit

  - interval: 30s
    input_series:
      - series: quorate_memory_budget_refusals_total{job="quorate",instance="a",use="replies"}
        values: 0+3x20
      - series: quorate_memory_budget_disconnects_total{job="quorate",instance="a"}
        values: 0x20
      - series: quorate_memory_budget_refusals_total{job="quorate",instance="b",use="replies"}
        values: 0x20
      - series: quorate_memory_budget_disconnects_total{job="quorate",instance="b"}
        values: 0+1x20
      # One burst raises no alert.
      - series: quorate_memory_budget_refusals_total{job="quorate",instance="c",use="replies"}
        values: 0 900x19
      - series: quorate_memory_budget_disconnects_total{job="quorate",instance="c"}
        values: 0 4x19
    alert_rule_test:
      - { alertname: QuorateMemoryBudgetFull, eval_time: 4m }
      - alertname: QuorateMemoryBudgetFull
        eval_time: 7m
        exp_alerts:
          - exp_labels: { job: quorate, instance: a, severity: warning }
            exp_annotations:
              summary: "a refuses or disconnects clients for lack of memory"
              runbook: docs/guides/runbooks.md#quoratememorybudgetfull
          - exp_labels: { job: quorate, instance: b, severity: warning }
            exp_annotations:
              summary: "b refuses or disconnects clients for lack of memory"
              runbook: docs/guides/runbooks.md#quoratememorybudgetfull

  - interval: 1m
    input_series:
      - series: quorate_certificate_expiry_timestamp_seconds{job="quorate",instance="a",kind="user"}
        values: 2000000x15
      - series: quorate_certificate_expiry_timestamp_seconds{job="quorate",instance="a",kind="certificate"}
        values: 50000x15
      - series: quorate_certificate_lifetime_seconds{job="quorate",instance="a",kind="certificate"}
        values: 86400x15
      - series: quorate_certificate_expiry_timestamp_seconds{job="quorate",instance="a",kind="ca"}
        values: 9000000x15
    alert_rule_test:
      - { alertname: QuorateCertificateExpiring, eval_time: 9m }
      - alertname: QuorateCertificateExpiring
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: quorate, kind: user, severity: warning }
            exp_annotations:
              summary: "A certificate of kind user of quorate expires within 30 days"
              runbook: docs/guides/runbooks.md#quoratecertificateexpiring

  - interval: 1m
    input_series:
      - series: quorate_backup_last_success_timestamp_seconds{job="quorate",instance="a"}
        values: 0x59 3600x59 0x1700
    alert_rule_test:
      - { alertname: QuorateBackupTooOld, eval_time: 1679m }
      - alertname: QuorateBackupTooOld
        eval_time: 1682m
        exp_alerts:
          - exp_labels: { job: quorate, severity: warning }
            exp_annotations:
              summary: "quorate has had no backup for 26 hours"
              runbook: docs/guides/runbooks.md#quoratebackuptooold

  - interval: 1m
    input_series:
      - series: quorate_auth_refusals_total{job="quorate",instance="a",reason="password"}
        values: 0+30x30
      - series: quorate_auth_refusals_total{job="quorate",instance="a",reason="plaintext"}
        values: 0+1x30
    alert_rule_test:
      - { alertname: QuorateAuthRefusals, eval_time: 10m }
      - alertname: QuorateAuthRefusals
        eval_time: 15m
        exp_alerts:
          - exp_labels: { job: quorate, reason: password, severity: warning }
            exp_annotations:
              summary: "quorate keeps refusing clients: password"
              runbook: docs/guides/runbooks.md#quorateauthrefusals

  # With every node down, only Prometheus itself can tell.
  - interval: 1m
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 0x9
      - series: up{job="quorate",instance="b"}
        values: 1 1 0x7
      - series: up{job="shop",instance="c"}
        values: 0x9
    alert_rule_test:
      - { alertname: QuorateQuorumLost, eval_time: 4m }
      - alertname: QuorateQuorumLost
        eval_time: 5m
        exp_alerts:
          - exp_labels: { job: quorate, severity: critical }
            exp_annotations:
              summary: "No node of quorate reaches a majority of the voters"
              runbook: docs/guides/runbooks.md#quoratequorumlost

  - interval: 1m
    input_series:
      - series: quorate_handler_failures_total{job="quorate",instance="a"}
        values: 0x9 1x30
    alert_rule_test:
      - { alertname: QuorateHandlersFailing, eval_time: 9m }
      - alertname: QuorateHandlersFailing
        eval_time: 11m
        exp_alerts:
          - exp_labels: { job: quorate, severity: warning }
            exp_annotations:
              summary: "A handler of the state machine of quorate throws, or is stopped"
              runbook: docs/guides/runbooks.md#quoratehandlersfailing
      - { alertname: QuorateHandlersFailing, eval_time: 25m }

  - interval: 1m
    input_series:
      - series: quorate_timers_postponed{job="quorate",instance="a"}
        values: 1x2 0x6 1x9 0x19
      - series: quorate_timers_overdue_seconds{job="quorate",instance="a"}
        values: 5x29 90x9
    alert_rule_test:
      - { alertname: QuorateTimersLate, eval_time: 8m }
      - alertname: QuorateTimersLate
        eval_time: 17m
        exp_alerts: &timersLate
          - exp_labels: { job: quorate, severity: warning }
            exp_annotations:
              summary: "Timers of the state machine of quorate keep failing, or are overdue"
              runbook: docs/guides/runbooks.md#quoratetimerslate
      - { alertname: QuorateTimersLate, eval_time: 28m }
      - { alertname: QuorateTimersLate, eval_time: 37m, exp_alerts: *timersLate }
