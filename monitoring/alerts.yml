# Alert rules for Quorate. Give each cluster a job of its own, with "quorate" in its name.
groups:
  - name: quorate
    rules:
      # Nodes that wait, load or are down export no has_leader, so its absence counts as 0. An average,
      # because a brief recovery must not reset the alert. A node in a crash loop does not count.
      - alert: QuorateNotServing
        expr: |
          avg_over_time((
            max by (job) (quorate_raft_has_leader unless changes(process_start_time_seconds[2m]) > 2)
              or 0 * max by (job) (up{job=~".*quorate.*"} or quorate_build_info)
          )[5m:15s]) < 0.5
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has served nothing for most of the last 5 minutes"
          runbook: docs/guides/runbooks.md#quoratenotserving

      # Service discovery drops the targets of deleted pods, and then no other rule has any data.
      - alert: QuorateAbsent
        expr: |
          group by (job) (max_over_time(up{job=~".*quorate.*"}[1d])) unless group by (job) (up{job=~".*quorate.*"})
            or absent(up{job=~".*quorate.*"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus has no target for {{ or $labels.job `any Quorate cluster` }}"
          runbook: docs/guides/runbooks.md#quorateabsent

      # Heartbeats can keep a leader in office although no follower stores its entries.
      - alert: QuorateNotCommitting
        expr: |
          max by (job) (max_over_time((
            quorate_raft_last_log_index > quorate_raft_commit_index and quorate_raft_is_leader == 1
              or quorate_raft_proposals_pending > 0
          )[1m:15s]))
            and max by (job) (quorate_raft_commit_index) <= max by (job) (quorate_raft_commit_index offset 1m)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The leader of {{ $labels.job }} commits nothing"
          runbook: docs/guides/runbooks.md#quoratenotcommitting

      # A client that does not trust the node breaks off its TLS handshake, which counts as a reset. So can a
      # TCP probe, but only on a node without TLS, which has no certificate.
      - alert: QuorateClientsLockedOut
        expr: |
          sum by (job) (
            (
              sum by (job, instance) (rate(quorate_auth_refusals_total[2m])) > 0
                or rate(quorate_connections_rejected_total{reason="tooManyConnections"}[2m]) > 0
                or rate(quorate_connections_rejected_total{reason="reset"}[2m]) > 0
                  and on (job, instance) quorate_certificate_expiry_timestamp_seconds
            ) unless on (job, instance) quorate_node_waiting == 1
          )
            unless on (job) rate(quorate_requests_total{
              type=~"(etcd.)?(Get|Range|Put|Delete|DeleteRange|Txn|Apply|Query|Watch|Lease.*|Lock|Unlock|Campaign|Proclaim|Leader)",
              code=~"ok|conditionFailed"
            }[2m]) > 0
            unless on (job) quorate_store_watches > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} keeps refusing clients, and serves none"
          runbook: docs/guides/runbooks.md#quorateclientslockedout

      # A restarted node replays its log before it looks for the leader.
      - alert: QuorateNoLeader
        expr: quorate_raft_has_leader == 0 unless quorate_raft_applied_index < quorate_raft_commit_index
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no leader"
          runbook: docs/guides/runbooks.md#quoratenoleader

      - alert: QuorateQuorumLost
        expr: |
          max by (job) (quorate_raft_voters_reachable - quorate_raft_voters / 2) <= 0
            or max by (job) (up{job=~".*quorate.*"}) == 0
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "No node of {{ $labels.job }} reaches a majority of the voters"
          runbook: docs/guides/runbooks.md#quoratequorumlost

      # A node without a leader is left out: it may be the one that is cut off.
      - alert: QuorateMemberDown
        expr: |
          max by (job, peer) (
            quorate_peer_connected and ignoring (peer) quorate_raft_has_leader == 1
          ) == 0
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.peer }} of {{ $labels.job }} is down"
          runbook: docs/guides/runbooks.md#quoratememberdown

      - alert: QuorateNotScraped
        expr: up{job=~".*quorate.*"} == 0
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}"
          runbook: docs/guides/runbooks.md#quoratenotscraped

      - alert: QuorateMemberLagging
        expr: max by (job, peer) (quorate_peer_lagging == 1 and quorate_peer_connected == 1)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.peer }} of {{ $labels.job }} does not keep up with the leader"
          runbook: docs/guides/runbooks.md#quoratememberlagging

      - alert: QuorateNodeWaiting
        expr: quorate_node_waiting == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not a member: it has no data, or was removed"
          runbook: docs/guides/runbooks.md#quoratenodewaiting

      # A key rotation takes two restarts. Prometheus sees only a few starts of a node that soon crashes.
      - alert: QuorateNodeRestarting
        expr: |
          changes(process_start_time_seconds{job=~".*quorate.*"}[1h]) >= 4
            or changes(process_start_time_seconds{job=~".*quorate.*"}[1h]) >= 2 and avg_over_time(up[1h]) < 0.25
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps restarting"
          runbook: docs/guides/runbooks.md#quoratenoderestarting

      # This is replicated state and not a counter, so no restart or election loses it.
      - alert: QuorateMemberReplaced
        expr: max by (job, member) (quorate_member_provisional and ignoring (member) quorate_raft_has_leader == 1) == 1
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.job }} has replaced a member automatically, and is not confirmed"
          runbook: docs/guides/runbooks.md#quoratememberreplaced

      - alert: QuorateFrequentElections
        expr: max by (job) (increase(quorate_raft_leader_changes_total[15m])) >= 4
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has had at least 4 elections in 15 minutes"
          runbook: docs/guides/runbooks.md#quoratefrequentelections

      - alert: QuorateDiskFull
        expr: quorate_disk_state{state="full"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot write: its disk is full"
          runbook: docs/guides/runbooks.md#quoratediskfull

      # The next snapshot is written while the last one is still there, and may be larger.
      - alert: QuorateDiskFillingUp
        expr: |
          quorate_disk_free_bytes < 2 * quorate_disk_snapshot_bytes + 256 * 2^20
            or predict_linear(quorate_disk_free_bytes[1h], 4 * 3600) < 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full, or will be in 4 hours"
          runbook: docs/guides/runbooks.md#quoratediskfillingup

      - alert: QuorateFilesLost
        expr: quorate_disk_state{state="lost"} == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has lost its files: save a backup before you stop it"
          runbook: docs/guides/runbooks.md#quoratefileslost

      - alert: QuorateDiskStalled
        expr: quorate_disk_state{state="stalled"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A write to the disk of {{ $labels.instance }} does not finish"
          runbook: docs/guides/runbooks.md#quoratediskstalled

      # The thresholds of time suit the default election timeout of 300 ms. Scale them with yours.
      - alert: QuorateDiskSlow
        expr: |
          histogram_quantile(0.99, rate(quorate_disk_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "1 % of the syncs of {{ $labels.instance }} take more than 100 ms"
          runbook: docs/guides/runbooks.md#quoratediskslow

      - alert: QuorateNetworkSlow
        expr: |
          histogram_quantile(0.99, rate(quorate_peer_round_trip_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "1 % of the round trips from {{ $labels.instance }} to {{ $labels.peer }} take more than 100 ms"
          runbook: docs/guides/runbooks.md#quoratenetworkslow

      - alert: QuorateEventLoopBlocked
        expr: |
          increase(quorate_event_loop_delay_seconds_count[5m])
            - ignoring (le) increase(quorate_event_loop_delay_seconds_bucket{le="0.15"}[5m]) >= 3
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps pausing for more than 150 ms"
          runbook: docs/guides/runbooks.md#quorateeventloopblocked

      - alert: QuorateRequestsSlow
        expr: |
          histogram_quantile(0.99, sum by (job, type, le) (
            rate(quorate_request_duration_seconds_bucket{type=~"(etcd.)?(Get|Range|Put|Delete|DeleteRange|Txn)"}[5m])
          )) > 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "1 % of the {{ $labels.type }} requests of {{ $labels.job }} take more than 150 ms"
          runbook: docs/guides/runbooks.md#quoraterequestsslow

      # Only the cluster's own faults count. A redirect or a failed condition is an answer.
      - alert: QuorateRequestsFailing
        expr: |
          sum by (job) (rate(quorate_requests_total{code=~"noLeader|leadershipLost|proposalDropped|overloaded|storageFull"}[5m]))
            / sum by (job) (rate(quorate_requests_total[5m])) > 0.01
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "More than 1 % of the requests to {{ $labels.job }} fail"
          runbook: docs/guides/runbooks.md#quoraterequestsfailing

      # The window is much shorter than the wait, or the refusals of one election would be enough.
      - alert: QuorateRequestsFailing
        expr: |
          sum by (job) (
            rate(quorate_requests_total{code=~"noLeader|leadershipLost|proposalDropped|overloaded|storageFull"}[2m])
              unless on (job, instance) quorate_node_waiting == 1
          )
            / sum by (job) (rate(quorate_requests_total[2m])) > 0.05
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "More than 5 % of the requests to {{ $labels.job }} fail"
          runbook: docs/guides/runbooks.md#quoraterequestsfailing

      - alert: QuorateProposalsFailing
        expr: sum by (job) (increase(quorate_raft_proposals_failed_total[5m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The leaders of {{ $labels.job }} keep losing writes that are in flight"
          runbook: docs/guides/runbooks.md#quorateproposalsfailing

      # Refusals, bad arguments and a full state do not count.
      - alert: QuorateHandlersFailing
        expr: sum by (job) (increase(quorate_handler_failures_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "A handler of the state machine of {{ $labels.job }} throws, or is stopped"
          runbook: docs/guides/runbooks.md#quoratehandlersfailing

      - alert: QuorateTimersLate
        expr: max by (job) (quorate_timers_postponed > 0 or quorate_timers_overdue_seconds > 60)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Timers of the state machine of {{ $labels.job }} keep failing, or are overdue"
          runbook: docs/guides/runbooks.md#quoratetimerslate

      - alert: QuorateStoreNearlyFull
        expr: max by (job) (quorate_store_bytes / quorate_store_max_bytes) > 0.95
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The store of {{ $labels.job }} is at more than 95 % of its quota"
          runbook: docs/guides/runbooks.md#quoratestorenearlyfull

      # A first import grows fast too, so the store must be half full.
      - alert: QuorateStoreFillingUp
        expr: |
          max by (job) (
            predict_linear(quorate_store_bytes[1h], 4 * 3600) > quorate_store_max_bytes
            and quorate_store_bytes > quorate_store_max_bytes / 2
          )
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "The store of {{ $labels.job }} will reach its quota in 4 hours"
          runbook: docs/guides/runbooks.md#quoratestorefillingup

      - alert: QuorateStateDiverged
        expr: quorate_store_hash_mismatch == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The state of {{ $labels.instance }} differs from the leader's"
          runbook: docs/guides/runbooks.md#quoratestatediverged

      - alert: QuorateSnapshotCheckFailed
        expr: quorate_disk_snapshot_check_failed == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} keeps its log, because a snapshot failed its check"
          runbook: docs/guides/runbooks.md#quoratesnapshotcheckfailed

      - alert: QuorateMemoryNearLimit
        expr: process_resident_memory_bytes / quorate_memory_limit_bytes > 0.9
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses more than 90 % of its memory"
          runbook: docs/guides/runbooks.md#quoratememorynearlimit

      - alert: QuorateMemoryBudgetFull
        expr: |
          sum without (use) (rate(quorate_memory_budget_refusals_total[2m]))
            + rate(quorate_memory_budget_disconnects_total[2m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses or disconnects clients for lack of memory"
          runbook: docs/guides/runbooks.md#quoratememorybudgetfull

      # Tools renew a short-lived certificate after two thirds of its life, which is no cause for alarm.
      - alert: QuorateCertificateExpiring
        expr: |
          min by (job, kind) (
            quorate_certificate_expiry_timestamp_seconds - time() < 30 * 86400
            unless quorate_certificate_expiry_timestamp_seconds - time()
              > quorate_certificate_lifetime_seconds / 4
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A certificate of kind {{ $labels.kind }} of {{ $labels.job }} expires within 30 days"
          runbook: docs/guides/runbooks.md#quoratecertificateexpiring

      # A user may be out of use, so its certificate counts only while clients are refused.
      - alert: QuorateCertificateExpired
        expr: |
          min by (job, kind) (
            (
              quorate_certificate_expiry_timestamp_seconds{kind!="user"}
                or quorate_certificate_expiry_timestamp_seconds{kind="user"}
                  and on (job) rate(quorate_auth_refusals_total{reason=~"certificate|unauthenticated"}[5m]) > 0
            ) unless on (job, instance) quorate_node_waiting == 1
          ) < time()
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A certificate of kind {{ $labels.kind }} of {{ $labels.job }} has expired"
          runbook: docs/guides/runbooks.md#quoratecertificateexpired

      # A node forgets its last backup when it restarts, so this looks back over two days. The archiver of an
      # idle cluster needs no new backup. Its label cluster_job names the job of its cluster.
      - alert: QuorateBackupTooOld
        expr: |
          time() - max by (job) (max_over_time(quorate_backup_last_success_timestamp_seconds[2d]))
            > 26 * 3600
            unless on (job) label_replace(
              group by (cluster_job) (quorate_archive_lag_seconds < 30), "job", "$1", "cluster_job", "(.*)"
            )
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has had no backup for 26 hours"
          runbook: docs/guides/runbooks.md#quoratebackuptooold

      # A median, because each restart of the archiver resets its lag.
      - alert: QuorateArchiveLagging
        expr: quantile_over_time(0.5, quorate_archive_lag_seconds[5m]) > 30
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The archive of {{ $labels.job }} is more than 30 seconds behind"
          runbook: docs/guides/runbooks.md#quoratearchivelagging

      # An archiver is expected where a target has this label, or where one has run within a day.
      - alert: QuorateArchiverDown
        expr: |
          avg_over_time((
            group by (job) (quorate_archive_lag_seconds)
              or 0 * group by (job) (up{cluster_job=~".*quorate.*"})
          )[5m:15s]) < 0.5
            or group by (job) (max_over_time(quorate_archive_lag_seconds[1d]))
              unless group by (job) (max_over_time(quorate_archive_lag_seconds[3m]))
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The archiver of {{ $labels.job }} is down, or keeps crashing"
          runbook: docs/guides/runbooks.md#quoratearchiverdown

      - alert: QuorateAuthRefusals
        expr: sum by (job, reason) (rate(quorate_auth_refusals_total[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} keeps refusing clients: {{ $labels.reason }}"
          runbook: docs/guides/runbooks.md#quorateauthrefusals
