# One test for each rule: `promtool test rules alerts.test.yml`. A series has one value for each minute.
# The instance `a` must raise the alert, but not too early. All other series must raise none.
rule_files:
  - alerts.yml
tests:
  - name: a replica that stays away counts, and a restart does not
    interval: 1m
    input_series:
      - {series: 'up{job="synod-replica", instance="a"}', values: 1 0x10}
      - {series: 'up{job="synod-replica", instance="b"}', values: 1 1 1 1 0 1x5}
    alert_rule_test:
      - {alertname: SynodReplicaDown, eval_time: 3m}
      - alertname: SynodReplicaDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-replica, instance: a}
            exp_annotations:
              summary: Replica a does not serve its metrics.
              runbook: docs/operating/failures.md#replicas-are-down

  - name: one direction is too few, and clients need not be connected
    interval: 1m
    input_series:
      - {series: 'synod_connections{job="synod-replica", instance="a", peer="replica-1"}', values: 2 1x10}
      - {series: 'synod_connections{job="synod-replica", instance="a", peer="replica-2"}', values: 2x11}
      - {series: 'synod_connections{job="synod-replica", instance="a", peer="clients"}', values: 0x11}
    alert_rule_test:
      - {alertname: SynodPeerMissing, eval_time: 5m}
      - alertname: SynodPeerMissing
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a, peer: replica-1}
            exp_annotations:
              summary: Replica a is not connected to replica-1, or only in one direction.
              runbook: docs/operating/failures.md#a-replica-is-cut-off

  - name: two of four replicas are too many, and two of seven are not
    interval: 1m
    input_series:
      - {series: 'synod_connections{job="synod-replica", instance="a", peer="replica-1"}', values: 0x10}
      - {series: 'synod_connections{job="synod-replica", instance="a", peer="replica-2"}', values: 2x4 0x5}
      - {series: 'synod_connections{job="synod-replica", instance="a", peer="replica-3"}', values: 2x10}
      - {series: 'synod_connections{job="synod-replica", instance="b", peer="replica-1"}', values: 0x10}
      - {series: 'synod_connections{job="synod-replica", instance="b", peer="replica-2"}', values: 0x10}
      - {series: 'synod_connections{job="synod-replica", instance="b", peer="replica-3"}', values: 2x10}
      - {series: 'synod_connections{job="synod-replica", instance="b", peer="replica-4"}', values: 2x10}
      - {series: 'synod_connections{job="synod-replica", instance="b", peer="replica-5"}', values: 2x10}
      - {series: 'synod_connections{job="synod-replica", instance="b", peer="replica-6"}', values: 2x10}
    alert_rule_test:
      - {alertname: SynodTooManyPeersMissing, eval_time: 5m}
      - alertname: SynodTooManyPeersMissing
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-replica, instance: a}
            exp_annotations:
              summary: Replica a is cut off from a third of the replicas or more.
              runbook: docs/operating/failures.md#a-replica-is-cut-off

  - name: requests that wait count only while none is executed
    interval: 1m
    input_series:
      - {series: 'synod_pending{job="synod-replica", instance="a"}', values: 0x4 5x10}
      - {series: 'synod_executed{job="synod-replica", instance="a"}', values: 7x15}
      - {series: 'synod_pending{job="synod-replica", instance="b"}', values: 5x15}
      - {series: 'synod_executed{job="synod-replica", instance="b"}', values: 0+9x15}
    alert_rule_test:
      - {alertname: SynodRequestsStuck, eval_time: 6m}
      - alertname: SynodRequestsStuck
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-replica, instance: a}
            exp_annotations:
              summary: Requests wait at replica a, and it executes none.
              runbook: docs/operating/failures.md#requests-wait-and-none-is-executed

  - name: a checkpoint that is overdue counts, and neither a busy nor an idle replica does
    interval: 1m
    input_series:
      - {series: 'synod_executed{job="synod-replica", instance="a"}', values: 200 300x10}
      - {series: 'synod_checkpoint{job="synod-replica", instance="a"}', values: 128x11}
      - {series: 'synod_executed{job="synod-replica", instance="b"}', values: 200+128x11}
      - {series: 'synod_checkpoint{job="synod-replica", instance="b"}', values: 0+128x11}
      - {series: 'synod_executed{job="synod-replica", instance="c"}', values: 200x11}
      - {series: 'synod_checkpoint{job="synod-replica", instance="c"}', values: 128x11}
    alert_rule_test:
      - {alertname: SynodCheckpointStuck, eval_time: 5m}
      - alertname: SynodCheckpointStuck
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a}
            exp_annotations:
              summary: No checkpoint becomes stable at replica a.
              runbook: docs/operating/failures.md#check-the-cluster

  - name: six changes count, and a jump or a new epoch is one change
    interval: 1m
    input_series:
      - {series: 'synod_view{job="synod-replica", instance="a"}', values: 0+1x10}
      - {series: 'synod_view{job="synod-replica", instance="b"}', values: 1 40 40 0x7}
    alert_rule_test:
      - {alertname: SynodPrimaryKeepsChanging, eval_time: 5m}
      - alertname: SynodPrimaryKeepsChanging
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a}
            exp_annotations:
              summary: Replica a has changed its view more than five times in 15 minutes.
              runbook: docs/operating/failures.md#the-primary-keeps-changing

  - name: a transfer counts only while it stands still
    interval: 1m
    input_series:
      - {series: 'synod_transfer_entries{job="synod-replica", instance="a"}', values: 0 900x15}
      - {series: 'synod_transfer_entries_fetched{job="synod-replica", instance="a"}', values: 0x16}
      - {series: 'synod_transfer_entries{job="synod-replica", instance="b"}', values: 900x16}
      - {series: 'synod_transfer_entries_fetched{job="synod-replica", instance="b"}', values: 0+9x16}
    alert_rule_test:
      - {alertname: SynodTransferStuck, eval_time: 10m}
      - alertname: SynodTransferStuck
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a}
            exp_annotations:
              summary: Replica a fetches the state, and makes no progress.
              runbook: docs/operating/failures.md#check-the-cluster

  - name: a new epoch is reported
    interval: 1m
    input_series:
      - {series: 'synod_epoch{job="synod-replica", instance="a"}', values: 0x4 1x5}
      - {series: 'synod_epoch{job="synod-replica", instance="b"}', values: 3x10}
    alert_rule_test:
      - {alertname: SynodEpochChanged, eval_time: 4m}
      - alertname: SynodEpochChanged
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: info, job: synod-replica, instance: a}
            exp_annotations:
              summary: Replica a has entered a new epoch, so the cluster was changed.
              runbook: docs/operating/failures.md#check-the-cluster

  - name: epochs are compared within a cluster
    interval: 1m
    input_series:
      - {series: 'synod_epoch{job="synod-replica", instance="a", cluster="x"}', values: 0x15}
      - {series: 'synod_epoch{job="synod-replica", instance="b", cluster="x"}', values: 0 1x14}
      - {series: 'synod_epoch{job="synod-replica", instance="c", cluster="y"}', values: 5x15}
    alert_rule_test:
      - {alertname: SynodEpochBehind, eval_time: 10m}
      - alertname: SynodEpochBehind
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a, cluster: x}
            exp_annotations:
              summary: Replica a is in an earlier epoch than another replica reports.
              runbook: docs/operating/failures.md#check-the-cluster

  - name: evidence counts at once
    interval: 1m
    input_series:
      - {series: 'synod_accused{job="synod-replica", instance="a"}', values: 0 0 1}
    alert_rule_test:
      - {alertname: SynodReplicaAccused, eval_time: 1m}
      - alertname: SynodReplicaAccused
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-replica, instance: a}
            exp_annotations:
              summary: Replica a says that it holds evidence against a replica.
              runbook: docs/operating/failures.md#check-the-cluster

  - name: a bad frame of a replica counts, and neither a client nor another descriptor does
    interval: 1m
    input_series:
      - series: 'synod_frames_refused_total{job="synod-replica", instance="a", peer="replica-1", reason="a bad length"}'
        values: 0x4 1x5
      - series: 'synod_frames_refused_total{job="synod-replica", instance="a", peer="replica-2", reason="foreign"}'
        values: 0+1x10
      - series: 'synod_frames_refused_total{job="synod-replica", instance="a", peer="clients", reason="a bad length"}'
        values: 0+1x10
    alert_rule_test:
      - {alertname: SynodPeerSendsBadFrames, eval_time: 4m}
      - alertname: SynodPeerSendsBadFrames
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a, peer: replica-1}
            exp_annotations:
              summary: Replica a has refused frames of replica-1.
              runbook: docs/operating/failures.md#check-the-cluster

  - name: a counter that rises counts, and one that starts again at a new epoch does not
    interval: 1m
    input_series:
      - {series: 'synod_state_differences_total{job="synod-replica", instance="a"}', values: 0x4 1x10}
      - {series: 'synod_state_differences_total{job="synod-replica", instance="b"}', values: 3x4 0x10}
    alert_rule_test:
      - {alertname: SynodReplicaDiverges, eval_time: 4m}
      - alertname: SynodReplicaDiverges
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-replica, instance: a}
            exp_annotations:
              summary: Replica a has computed another state than the others.
              runbook: docs/operating/failures.md#a-replica-diverges

  - name: a counter that rises counts, and one that starts again at a new epoch does not
    interval: 1m
    input_series:
      - {series: 'synod_service_panics_total{job="synod-replica", instance="a"}', values: 0x4 1x10}
      - {series: 'synod_service_panics_total{job="synod-replica", instance="b"}', values: 3x4 0x10}
    alert_rule_test:
      - {alertname: SynodServicePanics, eval_time: 4m}
      - alertname: SynodServicePanics
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a}
            exp_annotations:
              summary: An operation has panicked at replica a.
              runbook: docs/operating/failures.md#an-operation-panics

  - name: a counter that rises counts, and one that starts again at a new epoch does not
    interval: 1m
    input_series:
      - {series: 'synod_damaged_files_total{job="synod-replica", instance="a"}', values: 0x4 1x10}
      - {series: 'synod_damaged_files_total{job="synod-replica", instance="b"}', values: 3x4 0x10}
    alert_rule_test:
      - {alertname: SynodFilesDamaged, eval_time: 4m}
      - alertname: SynodFilesDamaged
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a}
            exp_annotations:
              summary: Replica a has found damaged files.
              runbook: docs/operating/failures.md#files-are-damaged

  - name: less than twice the need counts
    interval: 1m
    input_series:
      - {series: 'synod_disk_free_bytes{job="synod-replica", instance="a"}', values: 900 199x15}
      - {series: 'synod_disk_needed_bytes{job="synod-replica", instance="a"}', values: 100x16}
      - {series: 'synod_disk_free_bytes{job="synod-replica", instance="b"}', values: 200x16}
      - {series: 'synod_disk_needed_bytes{job="synod-replica", instance="b"}', values: 100x16}
    alert_rule_test:
      - {alertname: SynodDiskNearlyFull, eval_time: 10m}
      - alertname: SynodDiskNearlyFull
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a}
            exp_annotations:
              summary: Replica a has less than twice the free disk space that it needs.
              runbook: docs/operating/failures.md#a-disk-is-full

  - name: a full disk counts after a minute
    interval: 1m
    input_series:
      - {series: 'synod_disk_full{job="synod-replica", instance="a"}', values: 0 1x5}
      - {series: 'synod_disk_full{job="synod-replica", instance="b"}', values: 0x6}
    alert_rule_test:
      - {alertname: SynodDiskFull, eval_time: 1m}
      - alertname: SynodDiskFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-replica, instance: a}
            exp_annotations:
              summary: Replica a takes no writes, because its disk is full.
              runbook: docs/operating/failures.md#a-disk-is-full

  - name: deletions that wait for checkpoints count after ten minutes
    interval: 1m
    input_series:
      - {series: 'synod_disk_settling{job="synod-replica", instance="a"}', values: 1x12}
      - {series: 'synod_disk_settling{job="synod-replica", instance="b"}', values: 1x4 0 1x6}
    alert_rule_test:
      - alertname: SynodDeletionsWait
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-replica, instance: a}
            exp_annotations:
              summary: Replica a takes no deletions, because checkpoints have not freed its disk yet.
              runbook: docs/operating/failures.md#a-disk-is-full

  - name: one slow sync in ten counts, and one in a thousand does not
    interval: 1m
    input_series:
      - {series: 'synod_log_sync_seconds_bucket{job="synod-replica", instance="a", le="0.16384"}', values: 0+900x15}
      - {series: 'synod_log_sync_seconds_bucket{job="synod-replica", instance="a", le="0.65536"}', values: 0+1000x15}
      - {series: 'synod_log_sync_seconds_bucket{job="synod-replica", instance="a", le="+Inf"}', values: 0+1000x15}
      - {series: 'synod_log_sync_seconds_bucket{job="synod-replica", instance="b", le="0.16384"}', values: 0+999x15}
      - {series: 'synod_log_sync_seconds_bucket{job="synod-replica", instance="b", le="0.65536"}', values: 0+1000x15}
      - {series: 'synod_log_sync_seconds_bucket{job="synod-replica", instance="b", le="+Inf"}', values: 0+1000x15}
    alert_rule_test:
      - {alertname: SynodDiskSlow, eval_time: 10m}
      - alertname: SynodDiskSlow
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a}
            exp_annotations:
              summary: One in a hundred syncs takes more than 250 ms at replica a.
              runbook: docs/operating/monitoring.md#where-the-time-goes

  - name: a gateway that stays away counts, and a restart does not
    interval: 1m
    input_series:
      - {series: 'up{job="synod-gateway", instance="a"}', values: 1 0x10}
      - {series: 'up{job="synod-gateway", instance="b"}', values: 1 1 1 1 0 1x5}
    alert_rule_test:
      - {alertname: SynodGatewayDown, eval_time: 3m}
      - alertname: SynodGatewayDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-gateway, instance: a}
            exp_annotations:
              summary: Gateway a does not serve its metrics.
              runbook: docs/operating/failures.md#when-a-gateway-cannot-vouch

  - name: a gateway of any kind that has no quorum counts after a minute
    interval: 1m
    input_series:
      - {series: 'synod_gateway_has_quorum{job="synod-gateway", instance="a"}', values: 1 0x5}
      - {series: 'synod_gateway_has_quorum{job="synod-gateway", instance="b"}', values: 1 0 1x4}
    alert_rule_test:
      - {alertname: SynodGatewayWithoutQuorum, eval_time: 1m}
      - alertname: SynodGatewayWithoutQuorum
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-gateway, instance: a}
            exp_annotations:
              summary: Gateway a reaches too few replicas to order a write.
              runbook: docs/operating/failures.md#when-a-gateway-cannot-vouch

  - name: a replica that stays silent counts, and a restart does not
    interval: 1m
    input_series:
      - series: 'synod_gateway_replica_answers{job="synod-gateway", instance="a", operator="bob", replica="1"}'
        values: 1 0x9
      - series: 'synod_gateway_replica_answers{job="synod-gateway", instance="a", operator="carol", replica="2"}'
        values: 1x4 0 1x4
    alert_rule_test:
      - {alertname: SynodGatewayMissesReplica, eval_time: 5m}
      - alertname: SynodGatewayMissesReplica
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-gateway, instance: a, operator: bob, replica: "1"}
            exp_annotations:
              summary: Gateway a misses replica 1 (bob).
              runbook: docs/operating/failures.md#replicas-are-down

  - name: lost writes count at once
    interval: 1m
    input_series:
      - {series: 'synod_gateway_behind{job="synod-gateway", instance="a"}', values: 0 0 1}
    alert_rule_test:
      - {alertname: SynodClusterLostWrites, eval_time: 1m}
      - alertname: SynodClusterLostWrites
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-gateway, instance: a}
            exp_annotations:
              summary: Gateway a has noticed that the cluster has lost acknowledged writes.
              runbook: docs/operating/failures.md#the-cluster-has-fallen-behind

  - name: more than four fifths of the quota count
    interval: 1m
    input_series:
      - {series: 'synod_gateway_store_bytes{job="synod-gateway", instance="a"}', values: 10 81x10}
      - {series: 'synod_gateway_store_quota_bytes{job="synod-gateway", instance="a"}', values: 100x11}
      - {series: 'synod_gateway_store_bytes{job="synod-gateway", instance="b"}', values: 80x11}
      - {series: 'synod_gateway_store_quota_bytes{job="synod-gateway", instance="b"}', values: 100x11}
    alert_rule_test:
      - {alertname: SynodStoreNearlyFull, eval_time: 5m}
      - alertname: SynodStoreNearlyFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-gateway, instance: a}
            exp_annotations:
              summary: The store behind gateway a has used more than 80% of its quota.
              runbook: docs/operating/failures.md#the-store-is-full

  - name: the quota of a service counts, and its own numbers do not
    interval: 1m
    input_series:
      - {series: 'synod_service_gauge{job="synod-replica", instance="a", name="synod_quota_used"}', values: 0.8 0.81x10}
      - {series: 'synod_service_gauge{job="synod-replica", instance="b", name="orders"}', values: 5x11}
    alert_rule_test:
      - {alertname: SynodServiceNearlyFull, eval_time: 5m}
      - alertname: SynodServiceNearlyFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a, name: synod_quota_used}
            exp_annotations:
              summary: The service on replica a has used more than 80% of its quota.
              runbook: docs/embedding/running.md#the-state-is-full

  - name: a replica that is no target any more counts, and one with a new address does not
    interval: 1m
    input_series:
      - {series: 'up{job="synod-replica", instance="a", cluster="x"}', values: 1x3 stale}
      - {series: 'up{job="synod-replica", instance="b", cluster="x"}', values: 1x20}
      - {series: 'up{job="synod-replica", instance="c", cluster="y"}', values: 1x3 stale}
      - {series: 'up{job="synod-replica", instance="d", cluster="y"}', values: _x5 1x15}
    alert_rule_test:
      - {alertname: SynodReplicaVanished, eval_time: 8m}
      - alertname: SynodReplicaVanished
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-replica, cluster: x}
            exp_annotations:
              summary: Prometheus has fewer replicas among its targets than it had within the last day.
              runbook: docs/operating/failures.md#prometheus-has-lost-a-target

  - name: a Prometheus without any target counts
    interval: 1m
    input_series:
      - {series: 'up{job="synod-gateway", instance="b"}', values: 1x3 stale}
    alert_rule_test:
      - {alertname: SynodNothingMonitored, eval_time: 8m}
      - alertname: SynodNothingMonitored
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-replica}
            exp_annotations:
              summary: Prometheus has neither a replica nor a gateway among its targets.
              runbook: docs/operating/failures.md#prometheus-has-lost-a-target

  - name: the last gateway counts when it is no target any more
    interval: 1m
    input_series:
      - {series: 'up{job="synod-gateway", instance="a", cluster="x"}', values: 1x3 stale}
      - {series: 'up{job="synod-gateway", instance="b", cluster="y"}', values: 1x3 stale}
      - {series: 'up{job="synod-gateway", instance="c", cluster="y"}', values: 1x20}
    alert_rule_test:
      - {alertname: SynodGatewaysVanished, eval_time: 8m}
      - alertname: SynodGatewaysVanished
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-gateway, cluster: x}
            exp_annotations:
              summary: Prometheus has no gateway among its targets, but had one within the last day.
              runbook: docs/operating/failures.md#prometheus-has-lost-a-target

  - name: a replica that stays unready counts
    interval: 1m
    input_series:
      - {series: 'synod_ready{job="synod-replica", instance="a"}', values: 1 0x10}
      - {series: 'synod_ready{job="synod-replica", instance="b"}', values: 0 0 1x10}
    alert_rule_test:
      - {alertname: SynodReplicaNotReady, eval_time: 5m}
      - alertname: SynodReplicaNotReady
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a}
            exp_annotations:
              summary: Replica a lacks a quorum, lags, recovers, diverges or runs twice.
              runbook: docs/operating/failures.md#check-the-cluster

  - name: memory counts from nine tenths of the limit on, if there is a limit
    interval: 1m
    input_series:
      - {series: 'process_resident_memory_bytes{job="synod-replica", instance="a"}', values: 90 91x5}
      - {series: 'synod_memory_limit_bytes{job="synod-replica", instance="a"}', values: 100x6}
      - {series: 'process_resident_memory_bytes{job="synod-replica", instance="b"}', values: 91x6}
      - {series: 'synod_memory_limit_bytes{job="synod-replica", instance="b"}', values: 0x6}
    alert_rule_test:
      - {alertname: SynodMemoryNearlyFull, eval_time: 1m}
      - alertname: SynodMemoryNearlyFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a}
            exp_annotations:
              summary: Replica a uses more than nine tenths of its limit of memory.
              runbook: docs/operating/README.md#memory

  - name: a disk counts that the budgets can fill
    interval: 1m
    input_series:
      - {series: 'synod_disk_free_bytes{job="synod-replica", instance="a"}', values: 99x15}
      - {series: 'synod_disk_growth_bytes{job="synod-replica", instance="a"}', values: 50 100x14}
      - {series: 'synod_disk_free_bytes{job="synod-replica", instance="b"}', values: 100x15}
      - {series: 'synod_disk_growth_bytes{job="synod-replica", instance="b"}', values: 100x15}
    alert_rule_test:
      - {alertname: SynodDiskTooSmall, eval_time: 10m}
      - alertname: SynodDiskTooSmall
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a}
            exp_annotations:
              summary: The disk of replica a can be full before the quota and the budgets are.
              runbook: docs/operating/failures.md#a-disk-is-too-small

  - name: a forecast counts from a tenth of the budget on, and only within a week
    interval: 1m
    input_series:
      - {series: 'synod_budget_bytes{job="synod-replica", instance="a", client="c", budget="live"}', values: 100x9}
      - {series: 'synod_budget_used_bytes{job="synod-replica", instance="a", client="c", budget="live"}', values: 8+1x9}
      - {series: 'synod_budget_full_in_seconds{job="synod-replica", instance="a", client="c", budget="live"}', values: 5000x9}
      - {series: 'synod_budget_bytes{job="synod-replica", instance="b", client="c", budget="live"}', values: 100x9}
      - {series: 'synod_budget_used_bytes{job="synod-replica", instance="b", client="c", budget="live"}', values: 50x9}
      - {series: 'synod_budget_full_in_seconds{job="synod-replica", instance="b", client="c", budget="live"}', values: 700000x9}
    alert_rule_test:
      - {alertname: SynodBudgetFillingUp, eval_time: 2m}
      - alertname: SynodBudgetFillingUp
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a, client: c, budget: live}
            exp_annotations:
              summary: The live budget of c will be full within a week at today's rate.
              runbook: docs/operating/failures.md#a-budget-is-full

  - name: four fifths of a budget count at once
    interval: 1m
    input_series:
      - {series: 'synod_budget_bytes{job="synod-replica", instance="a", client="c", budget="live"}', values: 100x9}
      - {series: 'synod_budget_used_bytes{job="synod-replica", instance="a", client="c", budget="live"}', values: 78+1x9}
    alert_rule_test:
      - {alertname: SynodBudgetNearlyFull, eval_time: 1m}
      - alertname: SynodBudgetNearlyFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a, client: c, budget: live}
            exp_annotations:
              summary: The live budget of c is more than 80% full.
              runbook: docs/operating/failures.md#a-budget-is-full

  - name: a full budget counts at once
    interval: 1m
    input_series:
      - {series: 'synod_budget_bytes{job="synod-replica", instance="a", client="c", budget="live"}', values: 100x9}
      - {series: 'synod_budget_used_bytes{job="synod-replica", instance="a", client="c", budget="live"}', values: 98+1x9}
    alert_rule_test:
      - {alertname: SynodBudgetFull, eval_time: 1m}
      - alertname: SynodBudgetFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-replica, instance: a, client: c, budget: live}
            exp_annotations:
              summary: The live budget of c is full, so its writes are refused.
              runbook: docs/operating/failures.md#a-budget-is-full

  - name: a suspension counts at once
    interval: 1m
    input_series:
      - {series: 'synod_suspended_clients{job="synod-replica", instance="a"}', values: 0 0 1}
    alert_rule_test:
      - {alertname: SynodClientSuspended, eval_time: 1m}
      - alertname: SynodClientSuspended
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-replica, instance: a}
            exp_annotations:
              summary: Replica a says that an operator has suspended a client.
              runbook: docs/operating/failures.md#a-key-is-refused

  - name: a proposal counts once it has waited for a quarter of an hour, and until it is decided
    interval: 1m
    input_series:
      - {series: 'synod_waiting_proposals{job="synod-replica", instance="a"}', values: 1x16 0}
      - {series: 'synod_waiting_proposals{job="synod-replica", instance="b"}', values: 1x5 0x11}
    alert_rule_test:
      - {alertname: SynodProposalWaiting, eval_time: 14m}
      - alertname: SynodProposalWaiting
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a}
            exp_annotations:
              summary: Replica a says that a proposal waits for the votes of operators.
              runbook: docs/operating/monitoring.md#a-proposal-waits
      - {alertname: SynodProposalWaiting, eval_time: 17m}

  - name: a clock is wrong once it has differed by more than a minute for five minutes
    interval: 1m
    input_series:
      - {series: 'synod_clock_seconds{job="synod-replica", instance="a"}', values: 90+60x10}
      - {series: 'synod_clock_seconds{job="synod-replica", instance="b"}', values: 30+60x10}
    alert_rule_test:
      - {alertname: SynodClockWrong, eval_time: 4m}
      - alertname: SynodClockWrong
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a}
            exp_annotations:
              summary: The clock of replica a differs from that of Prometheus by more than a minute.
              runbook: docs/operating/failures.md#a-clock-is-wrong

  - name: an erasure may take an hour
    interval: 1m
    input_series:
      - {series: 'synod_erasure_pending{job="synod-replica", instance="a"}', values: 1x70}
    alert_rule_test:
      - {alertname: SynodErasureUnfinished, eval_time: 59m}
      - alertname: SynodErasureUnfinished
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-replica, instance: a}
            exp_annotations:
              summary: Replica a may still have a value that was erased an hour ago.
              runbook: docs/operating/history.md#erase-a-leaked-value

  - name: a refusal of writes counts at once, with its cause
    interval: 1m
    input_series:
      - {series: 'synod_gateway_writes_refused{job="synod-gateway", instance="a", cause="quota"}', values: 0 0 1}
      - {series: 'synod_gateway_writes_refused{job="synod-gateway", instance="a", cause="key"}', values: 0x3}
    alert_rule_test:
      - {alertname: SynodGatewayWritesRefused, eval_time: 1m}
      - alertname: SynodGatewayWritesRefused
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-gateway, instance: a, cause: quota}
            exp_annotations:
              summary: The store refuses the writes of gateway a, with the cause `quota`.
              runbook: docs/operating/failures.md#why-writes-stop

  - name: one wrong answer counts, until the counter starts again
    interval: 1m
    input_series:
      - series: 'synod_gateway_wrong_answers_total{job="synod-gateway", instance="a", operator="dave", replica="3"}'
        values: 0 1x180 0
      - series: 'synod_gateway_wrong_answers_total{job="synod-gateway", instance="a", operator="bob", replica="1"}'
        values: 0x182
      - {series: 'synod_gateway_too_many_faulty{job="synod-gateway", instance="a"}', values: 0x182}
    alert_rule_test:
      - {alertname: SynodWrongAnswers, eval_time: 0m}
      - alertname: SynodWrongAnswers
        eval_time: 1m
        exp_alerts: &wrong_answers
          - exp_labels: {severity: critical, job: synod-gateway, instance: a, operator: dave, replica: "3"}
            exp_annotations:
              summary: Replica 3 (dave) has lied to gateway a.
              runbook: docs/operating/failures.md#a-replica-gives-wrong-answers
      - {alertname: SynodWrongAnswers, eval_time: 181m, exp_alerts: *wrong_answers}
      - {alertname: SynodWrongAnswers, eval_time: 182m}

  - name: nobody is named when more replicas are outvoted than may be faulty
    interval: 1m
    input_series:
      - series: 'synod_gateway_wrong_answers_total{job="synod-gateway", instance="a", operator="dave", replica="3"}'
        values: 0 1
      - series: 'synod_gateway_wrong_answers_total{job="synod-gateway", instance="a", operator="bob", replica="1"}'
        values: 0 1
      - {series: 'synod_gateway_too_many_faulty{job="synod-gateway", instance="a"}', values: 0 1}
    alert_rule_test:
      - {alertname: SynodTooManyFaulty, eval_time: 0m}
      - {alertname: SynodWrongAnswers, eval_time: 1m}
      - alertname: SynodTooManyFaulty
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-gateway, instance: a}
            exp_annotations:
              summary: Answers of gateway a may be wrong, because too many replicas disagree.
              runbook: docs/operating/failures.md#too-many-replicas-are-faulty

  - name: a backup is too old after 26 hours, also when its machine has vanished
    interval: 1h
    input_series:
      - {series: 'synod_backup_success_timestamp_seconds{job="node", instance="vanished"}', values: 3600x2}
      - {series: 'synod_backup_success_timestamp_seconds{job="node", instance="nightly"}', values: 3600x24 90000x10}
    alert_rule_test:
      - {alertname: SynodBackupTooOld, eval_time: 26h}
      - alertname: SynodBackupTooOld
        eval_time: 28h
        exp_alerts:
          - exp_labels: {severity: warning, job: node, instance: vanished}
            exp_annotations:
              summary: vanished has saved no backup for more than a day.
              runbook: docs/operating/backup.md#set-up-nightly-backups

  - name: a gateway tells of values that it cannot decrypt, and of a keyring that it cannot use
    interval: 1m
    input_series:
      - {series: 'synod_gateway_unreadable_values_total{job="synod-gateway", instance="a"}', values: 0x4 2x80}
      - {series: 'synod_gateway_keyring_unusable{job="synod-gateway", instance="a"}', values: 0x4 1x4}
    alert_rule_test:
      - {alertname: SynodUnreadableValues, eval_time: 3m}
      - {alertname: SynodKeyringUnusable, eval_time: 3m}
      - {alertname: SynodUnreadableValues, eval_time: 80m}
      - alertname: SynodUnreadableValues
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-gateway, instance: a}
            exp_annotations:
              summary: Gateway a has read values that it cannot decrypt.
              runbook: docs/etcd/encryption.md#check-the-values
      - alertname: SynodKeyringUnusable
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-gateway, instance: a}
            exp_annotations:
              summary: The keyring of gateway a is lost or damaged, so it would not start again.
              description: >-
                The gateway goes on working. Move a damaged keyring.toml aside, and run `synod keyring trust OWNER` for
                the gateway's folder.
              runbook: docs/etcd/encryption.md#check-the-values

  - name: a rotation is due until the owner has rotated every prefix
    interval: 1m
    input_series:
      - {series: 'synod_gateway_rotations_due{job="synod-gateway", instance="a"}', values: 0x4 2x2 1x2 0x4}
      - {series: 'synod_gateway_rotations_due{job="synod-gateway", instance="b"}', values: 0x15}
    alert_rule_test:
      - {alertname: SynodRotationDue, eval_time: 3m}
      - {alertname: SynodRotationDue, eval_time: 12m}
      - alertname: SynodRotationDue
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-gateway, instance: a}
            exp_annotations:
              summary: Gateway a says that an encrypted prefix needs a new secret.
              description: >-
                A reader was revoked, or the prefix takes no values since a restore. Its owner has to run
                `synod keyring rotate`.
              runbook: docs/etcd/encryption.md#rotate

  - name: the check of encrypted values has found a problem, and then stops running
    interval: 1m
    input_series:
      - {series: 'synod_keyring_check_problems{job="node", instance="a"}', values: 0x4 3x4}
      - {series: 'synod_keyring_check_timestamp_seconds{job="node", instance="a"}', values: 3600x9}
    alert_rule_test:
      - {alertname: SynodKeyringCheckFailed, eval_time: 3m}
      - {alertname: SynodKeyringCheckTooOld, eval_time: 26h}
      - alertname: SynodKeyringCheckFailed
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: node, instance: a}
            exp_annotations:
              summary: a has found plain or unreadable values, or a rotation that is due.
              runbook: docs/etcd/encryption.md#check-the-values
      - alertname: SynodKeyringCheckTooOld
        eval_time: 28h
        exp_alerts:
          - exp_labels: {severity: warning, job: node, instance: a}
            exp_annotations:
              summary: a has not checked the encrypted values for more than a day.
              runbook: docs/etcd/encryption.md#check-the-values

  - name: a drill fails, and no further one runs
    interval: 5m
    input_series:
      - {series: 'synod_drill_failed{job="node", instance="a"}', values: 0x4 1x4}
      # The last drill lies almost eight days before the test, because promtool evaluates every minute of it.
      - {series: 'synod_drill_timestamp_seconds{job="node", instance="a"}', values: -684000x120}
    alert_rule_test:
      - {alertname: SynodDrillFailed, eval_time: 15m}
      - {alertname: SynodDrillTooOld, eval_time: 1h}
      - alertname: SynodDrillFailed
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: critical, job: node, instance: a}
            exp_annotations:
              summary: a could not restore a backup.
              runbook: docs/operating/backup.md#try-a-snapshot
      - alertname: SynodDrillTooOld
        eval_time: 9h
        exp_alerts:
          - exp_labels: {severity: warning, job: node, instance: a}
            exp_annotations:
              summary: a has not tried a restore for more than a week.
              runbook: docs/operating/backup.md#try-a-snapshot

  - name: each cluster needs a machine that reports backups
    interval: 5m
    input_series:
      - {series: 'up{job="synod-replica", cluster="saved"}', values: 1x30}
      - {series: 'up{job="synod-gateway", cluster="forgotten"}', values: 1x30}
      - {series: 'synod_backup_success_timestamp_seconds{job="node", cluster="saved"}', values: 60x30}
    alert_rule_test:
      - {alertname: SynodNoBackups, eval_time: 50m}
      - alertname: SynodNoBackups
        eval_time: 2h
        exp_alerts:
          - exp_labels: {severity: warning, cluster: forgotten}
            exp_annotations:
              summary: No machine reports backups of the cluster forgotten.
              runbook: docs/operating/backup.md#set-up-nightly-backups

  - name: a machine that is dead or has never run its job is noticed beside others that work
    interval: 5m
    input_series:
      - {series: 'up{job="node", cluster="c", instance="backup"}', values: 1x30}
      - {series: 'up{job="node", cluster="c", instance="checker"}', values: 1x30}
      - {series: 'up{job="node", cluster="c", instance="witness"}', values: 1x30}
      - {series: 'up{job="node", cluster="c", instance="idle"}', values: 1x30}
      - {series: 'up{job="node", cluster="c", instance="dead"}', values: 0x30}
      - {series: 'up{job="node", instance="unrelated"}', values: 1x5 0x25}
      - {series: 'up{job="node", instance="unrelated too"}', values: 1x30}
      - {series: 'synod_backup_success_timestamp_seconds{job="node", cluster="c", instance="backup"}', values: 60x30}
      - {series: 'synod_keyring_check_timestamp_seconds{job="node", cluster="c", instance="checker"}', values: 60x30}
      - {series: 'synod_witness_timestamp_seconds{job="node", cluster="c", instance="witness"}', values: 60x30}
    alert_rule_test:
      - {alertname: SynodJobMachineDown, eval_time: 50m}
      - alertname: SynodJobMachineDown
        eval_time: 2h
        exp_alerts:
          - exp_labels: {severity: warning, job: node, cluster: c, instance: dead}
            exp_annotations:
              summary: dead does not serve the metrics of its backups or checks.
              runbook: docs/operating/monitoring.md#backups-and-other-regular-jobs
      - alertname: SynodJobNeverRan
        eval_time: 2h
        exp_alerts:
          - exp_labels: {severity: warning, job: node, cluster: c, instance: idle}
            exp_annotations:
              summary: idle reports neither a backup nor a check.
              runbook: docs/operating/monitoring.md#backups-and-other-regular-jobs

  - name: one job does not hide another on its machine, and an upgrade raises no alert
    interval: 5m
    input_series:
      - {series: 'synod_backup_success_timestamp_seconds{job="node", instance="a"}', values: 60x2}
      - {series: 'synod_backup_success_timestamp_seconds{job="node", instance="a", file="good"}', values: _x3 0+300x330}
      - {series: 'synod_backup_success_timestamp_seconds{job="node", instance="a", file="bad"}', values: _x3 0x330}
      - {series: 'synod_keyring_check_timestamp_seconds{job="node", instance="a"}', values: 60x2}
      - {series: 'synod_keyring_check_timestamp_seconds{job="node", instance="a", file="check"}', values: _x3 0+300x330}
    alert_rule_test:
      - {alertname: SynodKeyringCheckTooOld, eval_time: 27h}
      - alertname: SynodBackupTooOld
        eval_time: 27h
        exp_alerts:
          - exp_labels: {severity: warning, job: node, instance: a, file: bad}
            exp_annotations:
              summary: a has saved no backup for more than a day.
              runbook: docs/operating/backup.md#set-up-nightly-backups

  - name: a cluster needs a check of its values if a gateway has a keyring
    interval: 5m
    input_series:
      - {series: 'synod_gateway_keyring_generations{job="synod-gateway", cluster="plain"}', values: 0x30}
      - {series: 'synod_gateway_keyring_generations{job="synod-gateway", cluster="checked"}', values: 1x30}
      - {series: 'synod_gateway_keyring_generations{job="synod-gateway", cluster="unchecked"}', values: 2x30}
      - {series: 'synod_keyring_check_timestamp_seconds{job="node", cluster="checked"}', values: 60x30}
    alert_rule_test:
      - alertname: SynodNoKeyringCheck
        eval_time: 2h
        exp_alerts:
          - exp_labels: {severity: warning, cluster: unchecked}
            exp_annotations:
              summary: The cluster unchecked has encrypted values, and no machine reports a check of them.
              runbook: docs/etcd/encryption.md#check-the-values

  - name: a witness has refuted the history, and then stops running
    interval: 1m
    input_series:
      - {series: 'synod_witness_refuted{job="node", instance="a"}', values: 0x4 1x4}
      - {series: 'synod_witness_timestamp_seconds{job="node", instance="a"}', values: 3600x9}
    alert_rule_test:
      - {alertname: SynodHistoryRefuted, eval_time: 3m}
      - {alertname: SynodWitnessTooOld, eval_time: 26h}
      - alertname: SynodHistoryRefuted
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: node, instance: a}
            exp_annotations:
              summary: a has found that the history was rolled back or rewritten.
              runbook: docs/operating/history.md#witnesses
      - alertname: SynodWitnessTooOld
        eval_time: 28h
        exp_alerts:
          - exp_labels: {severity: warning, job: node, instance: a}
            exp_annotations:
              summary: a has not checked the history for more than a day.
              runbook: docs/operating/history.md#witnesses
