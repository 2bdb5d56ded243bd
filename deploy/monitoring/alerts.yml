# Alert rules for Prometheus. They expect the jobs `synod-replica`, `synod-gateway` and `node`, as in prometheus.yml.
# The job `synod-gateway` has the gateways of every kind: for etcd's clients, of a service, and for the public.
#
# An operator may be able to read only its own replica, so the rules judge the cluster by what one process reports.
# Counters start again at each epoch, so most rules look only at their increase. `runbook` names a page of the manual.
# A replica may lie, so its alerts lead to no procedure that gives up data or acts against another replica. They lead to
# the status, which hears all replicas.
groups:
  - name: synod-replica
    rules:
      # A newcomer has no admin pages while it fetches the state, so it counts as down until then.
      - alert: SynodReplicaDown
        expr: up{job="synod-replica"} == 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: Replica {{ $labels.instance }} does not serve its metrics.
          runbook: docs/operating/failures.md#replicas-are-down

      # Service discovery drops a target instead of reporting it as down. The alert ends after a day, so silence it for
      # that long when you remove a replica.
      - alert: SynodReplicaVanished
        expr: |
          max_over_time(count by (job, cluster) (up{job="synod-replica"})[1d:1m])
          unless count by (job, cluster) (up{job="synod-replica"})
          >= max_over_time(count by (job, cluster) (up{job="synod-replica"})[1d:1m])
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Prometheus has fewer replicas among its targets than it had within the last day.
          runbook: docs/operating/failures.md#prometheus-has-lost-a-target

      - alert: SynodNothingMonitored
        expr: absent(up{job="synod-replica"}) and on () absent(up{job="synod-gateway"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Prometheus has neither a replica nor a gateway among its targets.
          runbook: docs/operating/failures.md#prometheus-has-lost-a-target

      - alert: SynodReplicaNotReady
        expr: synod_ready{job="synod-replica"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Replica {{ $labels.instance }} lacks a quorum, lags, recovers, diverges or runs twice.
          runbook: docs/operating/failures.md#check-the-cluster

      # Two replicas have one connection in each direction.
      - alert: SynodPeerMissing
        expr: synod_connections{job="synod-replica", peer=~"replica-.+"} < 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Replica {{ $labels.instance }} is not connected to {{ $labels.peer }}, or only in one direction.
          runbook: docs/operating/failures.md#a-replica-is-cut-off

      # With 3f+1 replicas, a third of them is more than f. The replica itself is not among its peers.
      - alert: SynodTooManyPeersMissing
        expr: |
          3 * count without (peer) (synod_connections{job="synod-replica", peer=~"replica-.+"} < 2)
          > count without (peer) (synod_connections{job="synod-replica", peer=~"replica-.+"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Replica {{ $labels.instance }} is cut off from a third of the replicas or more.
          runbook: docs/operating/failures.md#a-replica-is-cut-off

      - alert: SynodRequestsStuck
        expr: synod_pending{job="synod-replica"} > 0 and changes(synod_executed{job="synod-replica"}[3m]) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Requests wait at replica {{ $labels.instance }}, and it executes none.
          runbook: docs/operating/failures.md#requests-wait-and-none-is-executed

      # 128 is the default checkpoint interval. If your cluster has another one, put it here.
      - alert: SynodCheckpointStuck
        expr: |
          synod_executed{job="synod-replica"} - synod_checkpoint{job="synod-replica"} > 128
          and changes(synod_checkpoint{job="synod-replica"}[3m]) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No checkpoint becomes stable at replica {{ $labels.instance }}.
          runbook: docs/operating/failures.md#check-the-cluster

      # Healthy replicas also change the view now and then, to try whether another primary is faster.
      - alert: SynodPrimaryKeepsChanging
        expr: changes(synod_view{job="synod-replica"}[15m]) > 5
        labels: {severity: warning}
        annotations:
          summary: Replica {{ $labels.instance }} has changed its view more than five times in 15 minutes.
          runbook: docs/operating/failures.md#the-primary-keeps-changing

      - alert: SynodTransferStuck
        expr: |
          synod_transfer_entries{job="synod-replica"} > 0
          and changes(synod_transfer_entries_fetched{job="synod-replica"}[3m]) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Replica {{ $labels.instance }} fetches the state, and makes no progress.
          runbook: docs/operating/failures.md#check-the-cluster

      - alert: SynodEpochChanged
        expr: changes(synod_epoch{job="synod-replica"}[15m]) > 0
        labels: {severity: info}
        annotations:
          summary: Replica {{ $labels.instance }} has entered a new epoch, so the cluster was changed.
          runbook: docs/operating/failures.md#check-the-cluster

      # This needs a Prometheus that reads several replicas of the cluster.
      - alert: SynodEpochBehind
        expr: synod_epoch{job="synod-replica"} < on (cluster) group_left () max by (cluster) (synod_epoch{job="synod-replica"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Replica {{ $labels.instance }} is in an earlier epoch than another replica reports.
          runbook: docs/operating/failures.md#check-the-cluster

      - alert: SynodReplicaAccused
        expr: synod_accused{job="synod-replica"} > 0
        labels: {severity: critical}
        annotations:
          summary: Replica {{ $labels.instance }} says that it holds evidence against a replica.
          runbook: docs/operating/failures.md#check-the-cluster

      # The reason `foreign` means only that the peer has another descriptor.
      - alert: SynodPeerSendsBadFrames
        expr: |
          sum without (reason) (
            increase(synod_frames_refused_total{job="synod-replica", peer=~"replica-.+", reason!="foreign"}[15m])
          ) > 0
        labels: {severity: warning}
        annotations:
          summary: Replica {{ $labels.instance }} has refused frames of {{ $labels.peer }}.
          runbook: docs/operating/failures.md#check-the-cluster

      - alert: SynodReplicaDiverges
        expr: increase(synod_state_differences_total{job="synod-replica"}[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: Replica {{ $labels.instance }} has computed another state than the others.
          runbook: docs/operating/failures.md#a-replica-diverges

      - alert: SynodServicePanics
        expr: increase(synod_service_panics_total{job="synod-replica"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: An operation has panicked at replica {{ $labels.instance }}.
          runbook: docs/operating/failures.md#an-operation-panics

      - alert: SynodFilesDamaged
        expr: increase(synod_damaged_files_total{job="synod-replica"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: Replica {{ $labels.instance }} has found damaged files.
          runbook: docs/operating/failures.md#files-are-damaged

      - alert: SynodMemoryNearlyFull
        expr: process_resident_memory_bytes{job="synod-replica"} > 0.9 * (synod_memory_limit_bytes{job="synod-replica"} > 0)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Replica {{ $labels.instance }} uses more than nine tenths of its limit of memory.
          runbook: docs/operating/README.md#memory

      - alert: SynodDiskNearlyFull
        expr: synod_disk_free_bytes{job="synod-replica"} < 2 * synod_disk_needed_bytes{job="synod-replica"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Replica {{ $labels.instance }} has less than twice the free disk space that it needs.
          runbook: docs/operating/failures.md#a-disk-is-full

      - alert: SynodDiskFull
        expr: synod_disk_full{job="synod-replica"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Replica {{ $labels.instance }} takes no writes, because its disk is full.
          runbook: docs/operating/failures.md#a-disk-is-full

      - alert: SynodDeletionsWait
        expr: synod_disk_settling{job="synod-replica"} == 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: Replica {{ $labels.instance }} takes no deletions, because checkpoints have not freed its disk yet.
          runbook: docs/operating/failures.md#a-disk-is-full

      - alert: SynodDiskTooSmall
        expr: synod_disk_free_bytes{job="synod-replica"} < synod_disk_growth_bytes{job="synod-replica"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The disk of replica {{ $labels.instance }} can be full before the quota and the budgets are.
          runbook: docs/operating/failures.md#a-disk-is-too-small

      # A short burst of writes into an empty budget is no reason to wake anybody.
      - alert: SynodBudgetFillingUp
        expr: |
          0 < synod_budget_full_in_seconds{job="synod-replica"} <= 7 * 24 * 3600
          and synod_budget_used_bytes{job="synod-replica"} >= 0.1 * synod_budget_bytes{job="synod-replica"}
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.budget }} budget of {{ $labels.client }} will be full within a week at today's rate.
          runbook: docs/operating/failures.md#a-budget-is-full

      - alert: SynodBudgetNearlyFull
        expr: 0.8 <= synod_budget_used_bytes{job="synod-replica"} / synod_budget_bytes{job="synod-replica"} < 1
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.budget }} budget of {{ $labels.client }} is more than 80% full.
          runbook: docs/operating/failures.md#a-budget-is-full

      - alert: SynodBudgetFull
        expr: synod_budget_used_bytes{job="synod-replica"} >= synod_budget_bytes{job="synod-replica"}
        labels: {severity: critical}
        annotations:
          summary: The {{ $labels.budget }} budget of {{ $labels.client }} is full, so its writes are refused.
          runbook: docs/operating/failures.md#a-budget-is-full

      - alert: SynodClientSuspended
        expr: synod_suspended_clients{job="synod-replica"} > 0
        labels: {severity: critical}
        annotations:
          summary: Replica {{ $labels.instance }} says that an operator has suspended a client.
          runbook: docs/operating/failures.md#a-key-is-refused

      # Operators who are voting together need no alert.
      - alert: SynodProposalWaiting
        expr: synod_waiting_proposals{job="synod-replica"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Replica {{ $labels.instance }} says that a proposal waits for the votes of operators.
          runbook: docs/operating/monitoring.md#a-proposal-waits

      - alert: SynodClockWrong
        expr: abs(synod_clock_seconds{job="synod-replica"} - timestamp(synod_clock_seconds{job="synod-replica"})) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The clock of replica {{ $labels.instance }} differs from that of Prometheus by more than a minute.
          runbook: docs/operating/failures.md#a-clock-is-wrong

      - alert: SynodErasureUnfinished
        expr: synod_erasure_pending{job="synod-replica"} == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Replica {{ $labels.instance }} may still have a value that was erased an hour ago.
          runbook: docs/operating/history.md#erase-a-leaked-value

      # This is a quarter of the default view timeout.
      - alert: SynodDiskSlow
        expr: histogram_quantile(0.99, rate(synod_log_sync_seconds_bucket{job="synod-replica"}[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One in a hundred syncs takes more than 250 ms at replica {{ $labels.instance }}.
          runbook: docs/operating/monitoring.md#where-the-time-goes

  - name: synod-gateway
    rules:
      - alert: SynodGatewayDown
        expr: up{job="synod-gateway"} == 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: Gateway {{ $labels.instance }} does not serve its metrics.
          runbook: docs/operating/failures.md#when-a-gateway-cannot-vouch

      # Sidecars come and go, so only the last gateway of a cluster counts.
      - alert: SynodGatewaysVanished
        expr: |
          count by (job, cluster) (max_over_time(up{job="synod-gateway"}[1d]))
          unless count by (job, cluster) (up{job="synod-gateway"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Prometheus has no gateway among its targets, but had one within the last day.
          runbook: docs/operating/failures.md#prometheus-has-lost-a-target

      - alert: SynodGatewayWritesRefused
        expr: synod_gateway_writes_refused{job="synod-gateway"} == 1
        labels: {severity: critical}
        annotations:
          summary: The store refuses the writes of gateway {{ $labels.instance }}, with the cause `{{ $labels.cause }}`.
          runbook: docs/operating/failures.md#why-writes-stop

      - alert: SynodGatewayWithoutQuorum
        expr: synod_gateway_has_quorum{job="synod-gateway"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Gateway {{ $labels.instance }} reaches too few replicas to order a write.
          runbook: docs/operating/failures.md#when-a-gateway-cannot-vouch

      - alert: SynodGatewayMissesReplica
        expr: synod_gateway_replica_answers{job="synod-gateway"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Gateway {{ $labels.instance }} misses replica {{ $labels.replica }} ({{ $labels.operator }}).
          runbook: docs/operating/failures.md#replicas-are-down

      # A replica that has lied once is faulty for the rest of the epoch, so this rule looks at the count itself.
      - alert: SynodWrongAnswers
        expr: |
          synod_gateway_wrong_answers_total{job="synod-gateway"} > 0
          unless ignoring (operator, replica) synod_gateway_too_many_faulty{job="synod-gateway"} == 1
        labels: {severity: critical}
        annotations:
          summary: Replica {{ $labels.replica }} ({{ $labels.operator }}) has lied to gateway {{ $labels.instance }}.
          runbook: docs/operating/failures.md#a-replica-gives-wrong-answers

      # So many liars can outvote the correct replicas, so this alert names none, and the one above is silent.
      - alert: SynodTooManyFaulty
        expr: synod_gateway_too_many_faulty{job="synod-gateway"} == 1
        labels: {severity: critical}
        annotations:
          summary: Answers of gateway {{ $labels.instance }} may be wrong, because too many replicas disagree.
          runbook: docs/operating/failures.md#too-many-replicas-are-faulty

      - alert: SynodClusterLostWrites
        expr: synod_gateway_behind{job="synod-gateway"} == 1
        labels: {severity: critical}
        annotations:
          summary: Gateway {{ $labels.instance }} has noticed that the cluster has lost acknowledged writes.
          runbook: docs/operating/failures.md#the-cluster-has-fallen-behind

      - alert: SynodUnreadableValues
        expr: increase(synod_gateway_unreadable_values_total{job="synod-gateway"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: Gateway {{ $labels.instance }} has read values that it cannot decrypt.
          runbook: docs/etcd/encryption.md#check-the-values

      - alert: SynodKeyringUnusable
        expr: synod_gateway_keyring_unusable{job="synod-gateway"} == 1
        labels: {severity: critical}
        annotations:
          summary: The keyring of gateway {{ $labels.instance }} is lost or damaged, so it would not start again.
          description: >-
            The gateway goes on working. Move a damaged keyring.toml aside, and run `synod keyring trust OWNER` for the
            gateway's folder.
          runbook: docs/etcd/encryption.md#check-the-values

      - alert: SynodRotationDue
        expr: synod_gateway_rotations_due{job="synod-gateway"} > 0
        labels: {severity: critical}
        annotations:
          summary: Gateway {{ $labels.instance }} says that an encrypted prefix needs a new secret.
          description: >-
            A reader was revoked, or the prefix takes no values since a restore. Its owner has to run
            `synod keyring rotate`.
          runbook: docs/etcd/encryption.md#rotate

      - alert: SynodStoreNearlyFull
        expr: |
          synod_gateway_store_bytes{job="synod-gateway"}
          / (synod_gateway_store_quota_bytes{job="synod-gateway"} > 0) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The store behind gateway {{ $labels.instance }} has used more than 80% of its quota.
          runbook: docs/operating/failures.md#the-store-is-full

      - alert: SynodServiceNearlyFull
        expr: synod_service_gauge{job="synod-replica", name="synod_quota_used"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The service on replica {{ $labels.instance }} has used more than 80% of its quota.
          runbook: docs/embedding/running.md#the-state-is-full

  # The files of metrics end with their machine. These rules go on firing for as long as it is a target.
  - name: synod-jobs
    rules:
      - alert: SynodJobMachineDown
        expr: up{job="node", cluster!=""} == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} does not serve the metrics of its backups or checks.'
          runbook: docs/operating/monitoring.md#backups-and-other-regular-jobs

      - alert: SynodJobNeverRan
        expr: |
          up{job="node", cluster!=""} == 1
          unless on (instance) synod_backup_success_timestamp_seconds{job="node"}
          unless on (instance) synod_drill_timestamp_seconds{job="node"}
          unless on (instance) synod_keyring_check_timestamp_seconds{job="node"}
          unless on (instance) synod_witness_timestamp_seconds{job="node"}
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} reports neither a backup nor a check.'
          runbook: docs/operating/monitoring.md#backups-and-other-regular-jobs

  - name: synod-backups
    rules:
      - alert: SynodNoBackups
        expr: |
          count by (cluster) (up{job="synod-replica"} or up{job="synod-gateway"})
          unless on (cluster) synod_backup_success_timestamp_seconds{job="node"}
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: No machine reports backups of the cluster {{ $labels.cluster }}.
          runbook: docs/operating/backup.md#set-up-nightly-backups

      # The time is 0 until the first backup succeeds. Looking back a week also notices a file that has vanished.
      # The second line ignores the series without the label `file` that a machine had before its upgrade from 1.1.0.
      - alert: SynodBackupTooOld
        expr: |
          time() - max_over_time(synod_backup_success_timestamp_seconds{job="node"}[7d]) > 26 * 3600
          unless on (instance, file) count by (instance) (synod_backup_success_timestamp_seconds{job="node", file!=""})
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has saved no backup for more than a day.'
          runbook: docs/operating/backup.md#set-up-nightly-backups

      - alert: SynodDrillFailed
        expr: synod_drill_failed{job="node"} > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} could not restore a backup.'
          runbook: docs/operating/backup.md#try-a-snapshot

      # The time is 0 until the first drill ends, which may take hours.
      - alert: SynodDrillTooOld
        expr: time() - synod_drill_timestamp_seconds{job="node"} > 8 * 24 * 3600
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has not tried a restore for more than a week.'
          runbook: docs/operating/backup.md#try-a-snapshot

  - name: synod-keyring
    rules:
      - alert: SynodNoKeyringCheck
        expr: |
          count by (cluster) (synod_gateway_keyring_generations{job="synod-gateway"} > 0)
          unless on (cluster) synod_keyring_check_timestamp_seconds{job="node"}
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The cluster {{ $labels.cluster }} has encrypted values, and no machine reports a check of them.
          runbook: docs/etcd/encryption.md#check-the-values

      - alert: SynodKeyringCheckFailed
        expr: synod_keyring_check_problems{job="node"} > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has found plain or unreadable values, or a rotation that is due.'
          runbook: docs/etcd/encryption.md#check-the-values

      # This has the form of SynodBackupTooOld. The time is 0 until the first check ends.
      - alert: SynodKeyringCheckTooOld
        expr: |
          time() - max_over_time(synod_keyring_check_timestamp_seconds{job="node"}[7d]) > 26 * 3600
          unless on (instance, file) count by (instance) (synod_keyring_check_timestamp_seconds{job="node", file!=""})
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has not checked the encrypted values for more than a day.'
          runbook: docs/etcd/encryption.md#check-the-values

  - name: synod-witness
    rules:
      - alert: SynodHistoryRefuted
        expr: synod_witness_refuted{job="node"} > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has found that the history was rolled back or rewritten.'
          runbook: docs/operating/history.md#witnesses

      - alert: SynodWitnessTooOld
        expr: time() - max_over_time(synod_witness_timestamp_seconds{job="node"}[7d]) > 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has not checked the history for more than a day.'
          runbook: docs/operating/history.md#witnesses
