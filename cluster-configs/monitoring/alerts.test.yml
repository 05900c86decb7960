# For `promtool test rules`. Each test has series on both sides of the threshold, and checks that
# the alert is silent a minute before it is due.
rule_files:
  - alerts.yml

tests:
  - name: NodeDown
    interval: 1m
    input_series:
      - series: up{job="ringset",instance="a"}
        values: 0x20
      - series: up{job="ringset",instance="b"}
        values: 1x20
      - series: up{job="other",instance="c"}
        values: 0x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetNodeDown",alertstate="firing"}
        eval_time: 0m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetNodeDown",alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { value: 1, labels: '{job="ringset",instance="a",severity="warning"}' }

  - name: NoLeader
    interval: 1m
    input_series:
      - series: ringset_raft_is_leader{cluster="c",node="n1",group="router/s1"}
        values: 0x20
      - series: ringset_raft_is_leader{cluster="c",node="n1",group="router/s2"}
        values: 0x20
      - series: ringset_raft_is_leader{cluster="c",node="n2",group="router/s2"}
        values: 1x20
      - series: ringset_set_slots{cluster="c",node="n1",group="router/s2"}
        values: 512x20
      - series: ringset_set_slots{cluster="c",node="n1",group="router/s3"}
        values: 512x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetNoLeader",alertstate="firing"}
        eval_time: 0m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetNoLeader",alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { value: 1, labels: '{cluster="c",group="router/s1",severity="critical"}' }
          - { value: 1, labels: '{cluster="c",group="router/s3",severity="critical"}' }

  - name: UsersNotServed
    interval: 1m
    input_series:
      - series: ringset_transfer_recent_requests{cluster="c",set="s1"}
        values: 100x20
      - series: ringset_transfer_recent_unserved_requests{cluster="c",set="s1"}
        values: 6x20
      - series: ringset_transfer_recent_requests{cluster="c",set="s2"}
        values: 1000x20
      - series: ringset_transfer_recent_unserved_requests{cluster="c",set="s2"}
        values: 6x20
      - series: ringset_transfer_recent_requests{cluster="c",set="s3"}
        values: 4x20
      - series: ringset_transfer_recent_unserved_requests{cluster="c",set="s3"}
        values: 4x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetUsersNotServed",alertstate="firing"}
        eval_time: 0m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetUsersNotServed",alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { value: 1, labels: '{cluster="c",set="s1",severity="critical"}' }

  - name: RepeatedElections
    interval: 1m
    input_series:
      - series: ringset_raft_recent_elections{cluster="c",node="n1",group="router/s1"}
        values: 9 10
      - series: ringset_raft_recent_elections{cluster="c",node="n1",group="router/s2"}
        values: 9 9
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetRepeatedElections",alertstate="firing"}
        eval_time: 0m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetRepeatedElections",alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { value: 1, labels: '{cluster="c",group="router/s1",severity="warning"}' }

  - name: ReplicaBehind
    interval: 1m
    input_series:
      - series: ringset_raft_follower_lag_entries{cluster="c",node="n1",group="router/s1",follower="2"}
        values: 1001x20
      - series: ringset_raft_follower_lag_entries{cluster="c",node="n1",group="router/s1",follower="3"}
        values: 0x20
      - series: ringset_raft_follower_reachable{cluster="c",node="n1",group="router/s1",follower="3"}
        values: 0x20
      - series: ringset_raft_follower_lag_entries{cluster="c",node="n1",group="router/s1",follower="4"}
        values: 900x20
      - series: ringset_raft_follower_reachable{cluster="c",node="n1",group="router/s1",follower="4"}
        values: 1x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetReplicaBehind",alertstate="firing"}
        eval_time: 4m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetReplicaBehind",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { value: 1, labels: '{cluster="c",group="router/s1",follower="2",severity="warning"}' }
          - { value: 1, labels: '{cluster="c",group="router/s1",follower="3",severity="warning"}' }

  - name: ReplicaInQuarantine
    interval: 1m
    input_series:
      - series: ringset_raft_quarantined{cluster="c",node="n1",group="router/s1"}
        values: 1x20
      - series: ringset_raft_quarantined{cluster="c",node="n2",group="router/s1"}
        values: 1 1 0x18
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetReplicaInQuarantine",alertstate="firing"}
        eval_time: 4m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetReplicaInQuarantine",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",group="router/s1",severity="warning"}' }

  - name: SlowAcknowledgements
    interval: 1m
    input_series:
      - series: ringset_transfer_ack_seconds_bucket{cluster="c",node="n1",le="0.256"}
        values: 0+950x20
      - series: ringset_transfer_ack_seconds_bucket{cluster="c",node="n1",le="0.512"}
        values: 0+950x20
      - series: ringset_transfer_ack_seconds_bucket{cluster="c",node="n1",le="1.024"}
        values: 0+1000x20
      - series: ringset_transfer_ack_seconds_bucket{cluster="c",node="n1",le="+Inf"}
        values: 0+1000x20
      - series: ringset_transfer_ack_seconds_bucket{cluster="c",node="n2",le="0.256"}
        values: 0+995x20
      - series: ringset_transfer_ack_seconds_bucket{cluster="c",node="n2",le="0.512"}
        values: 0+995x20
      - series: ringset_transfer_ack_seconds_bucket{cluster="c",node="n2",le="1.024"}
        values: 0+1000x20
      - series: ringset_transfer_ack_seconds_bucket{cluster="c",node="n2",le="+Inf"}
        values: 0+1000x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetSlowAcknowledgements",alertstate="firing"}
        eval_time: 5m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetSlowAcknowledgements",alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",severity="warning"}' }

  - name: GatewayNearLimit
    interval: 1m
    input_series:
      - series: ringset_transfer_connections{cluster="c",node="n1",id="t1"}
        values: 81x20
      - series: ringset_transfer_connections_limit{cluster="c",node="n1",id="t1"}
        values: 100x20
      - series: ringset_transfer_connections{cluster="c",node="n1",id="t2"}
        values: 80x20
      - series: ringset_transfer_connections_limit{cluster="c",node="n1",id="t2"}
        values: 100x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetGatewayNearLimit",alertstate="firing"}
        eval_time: 4m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetGatewayNearLimit",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",id="t1",severity="warning"}' }

  - name: GatewayOverloaded
    interval: 1m
    input_series:
      - series: ringset_transfer_shed_messages_total{cluster="c",node="n1",id="t1"}
        values: 0+5x20
      - series: ringset_transfer_shed_messages_total{cluster="c",node="n1",id="t2"}
        values: 0 9x19
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetGatewayOverloaded",alertstate="firing"}
        eval_time: 5m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetGatewayOverloaded",alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",id="t1",severity="warning"}' }

  - name: DiskHangs
    interval: 1m
    input_series:
      - series: ringset_hung_disk_write_seconds{cluster="c",node="n1"}
        values: 6x5
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetDiskHangs",alertstate="firing"}
        eval_time: 0m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetDiskHangs",alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",severity="critical"}' }

  - name: SlowDisk
    interval: 1m
    input_series:
      - series: ringset_slow_disk_write_seconds{cluster="c",node="n1"}
        values: 6x5
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetSlowDisk",alertstate="firing"}
        eval_time: 1m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetSlowDisk",alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",severity="warning"}' }

  - name: ProcessStarved
    interval: 1m
    input_series:
      - series: ringset_starved_process_lag_seconds{cluster="c",node="n1"}
        values: 6x5
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetProcessStarved",alertstate="firing"}
        eval_time: 1m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetProcessStarved",alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",severity="warning"}' }

  - name: SlowLink
    interval: 1m
    input_series:
      - series: ringset_slow_link_bytes_per_second{cluster="c",node="n1",peer="n2"}
        values: 6x5
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetSlowLink",alertstate="firing"}
        eval_time: 1m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetSlowLink",alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",peer="n2",severity="warning"}' }

  - name: BrokenLink
    interval: 1m
    input_series:
      - series: ringset_link_detour{cluster="c",node="n1",peer="n2",via="n3"}
        values: 1x5
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetBrokenLink",alertstate="firing"}
        eval_time: 1m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetBrokenLink",alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",peer="n2",via="n3",severity="warning"}' }

  - name: DeliveryDelayed
    interval: 1m
    input_series:
      - series: ringset_set_outbox_age_seconds{cluster="c",node="n1",set="s1"}
        values: 29 29 31 91
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetDeliveryDelayed",alertstate="firing"}
        eval_time: 2m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetDeliveryDelayed",alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",set="s1",severity="critical"}' }

  - name: DiskAboveWatermark
    interval: 1m
    input_series:
      - series: ringset_disk_free_bytes{cluster="c",node="n1"}
        values: 14x20
      - series: ringset_disk_size_bytes{cluster="c",node="n1"}
        values: 100x20
      - series: ringset_host_watermark_ratio{cluster="c",node="n1",resource="disk"}
        values: 0.85x20
      - series: ringset_disk_free_bytes{cluster="c",node="n2"}
        values: 16x20
      - series: ringset_disk_size_bytes{cluster="c",node="n2"}
        values: 100x20
      - series: ringset_host_watermark_ratio{cluster="c",node="n2",resource="disk"}
        values: 0.85x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetDiskAboveWatermark",alertstate="firing"}
        eval_time: 4m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetDiskAboveWatermark",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",severity="warning"}' }

  - name: DiskFillsUp
    interval: 1m
    input_series:
      - series: ringset_disk_full_in_seconds{cluster="c",node="m1",disk="m1"}
        values: 2600000x70
      - series: ringset_disk_full_in_seconds{cluster="c",node="m2",disk="m2"}
        values: 1641600x70
      - series: ringset_disk_full_in_seconds{cluster="c",node="m2-s1",disk="m2"}
        values: 1650000x70
      - series: ringset_disk_full_in_seconds{cluster="c",node="m3",disk="m3"}
        values: 0x70
      - series: ringset_disk_nearly_full{cluster="c",node="m3"}
        values: 1x70
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetDiskFillsUp",alertstate="firing"}
        eval_time: 59m
    alert_rule_test:
      - alertname: RingsetDiskFillsUp
        eval_time: 60m
        exp_alerts:
          - exp_labels: { cluster: c, disk: m2, severity: warning }
            exp_annotations:
              summary: The disk of m2 is full in about 19 days.
              description: Set or shorten retention.maxAgeMs, enlarge the disk, or add a set on other machines.

  - name: DiskNearlyFull
    interval: 1m
    input_series:
      - series: ringset_disk_nearly_full{cluster="c",node="n1"}
        values: 1x20
      - series: ringset_disk_nearly_full{cluster="c",node="n2"}
        values: 0x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetDiskNearlyFull",alertstate="firing"}
        eval_time: 0m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetDiskNearlyFull",alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",severity="critical"}' }

  - name: MemoryAboveWatermark
    interval: 1m
    input_series:
      - series: ringset_host_memory_available_bytes{cluster="c",node="n1"}
        values: 9x20
      - series: ringset_host_memory_bytes{cluster="c",node="n1"}
        values: 100x20
      - series: ringset_host_watermark_ratio{cluster="c",node="n1",resource="memory"}
        values: 0.9x20
      - series: ringset_host_memory_available_bytes{cluster="c",node="n2"}
        values: 11x20
      - series: ringset_host_memory_bytes{cluster="c",node="n2"}
        values: 100x20
      - series: ringset_host_watermark_ratio{cluster="c",node="n2",resource="memory"}
        values: 0.9x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetMemoryAboveWatermark",alertstate="firing"}
        eval_time: 9m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetMemoryAboveWatermark",alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",severity="warning"}' }

  - name: CpuAboveWatermark
    interval: 1m
    input_series:
      - series: ringset_host_cpu_seconds_total{cluster="c",node="n1",mode="busy"}
        values: 0+54x20
      - series: ringset_host_cpu_seconds_total{cluster="c",node="n1",mode="idle"}
        values: 0+6x20
      - series: ringset_host_watermark_ratio{cluster="c",node="n1",resource="cpu"}
        values: 0.85x20
      - series: ringset_host_cpu_seconds_total{cluster="c",node="n2",mode="busy"}
        values: 0+48x20
      - series: ringset_host_cpu_seconds_total{cluster="c",node="n2",mode="idle"}
        values: 0+12x20
      - series: ringset_host_watermark_ratio{cluster="c",node="n2",resource="cpu"}
        values: 0.85x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetCpuAboveWatermark",alertstate="firing"}
        eval_time: 10m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetCpuAboveWatermark",alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",severity="warning"}' }

  - name: ClockDifference
    interval: 1m
    input_series:
      - series: ringset_time_seconds{cluster="c",node="n1"}
        values: -3+60x20
      - series: ringset_time_seconds{cluster="c",node="n2"}
        values: 1+60x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetClockDifference",alertstate="firing"}
        eval_time: 4m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetClockDifference",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",severity="warning"}' }

  - name: DeletionPending
    interval: 1m
    input_series:
      - series: ringset_router_pending_policies{cluster="c",node="n1"}
        values: 0 0 1
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetDeletionPending",alertstate="firing"}
        eval_time: 1m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetDeletionPending",alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",severity="warning"}' }

  - name: DeletionPostponed
    interval: 1m
    input_series:
      - series: ringset_router_clock_ahead_seconds{cluster="c",node="n1"}
        values: 0 0 3600
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetDeletionPostponed",alertstate="firing"}
        eval_time: 1m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetDeletionPostponed",alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",severity="warning"}' }

  - name: DataDamaged
    interval: 1m
    input_series:
      - series: ringset_storage_damaged_files{cluster="c",node="n1"}
        values: 0 0 1x18
      - series: ringset_storage_damaged_files{cluster="c",node="n2"}
        values: 2x20
      - series: ringset_storage_repair_pending{cluster="c",node="n2"}
        values: 0x20
      - series: ringset_storage_repair_pending{cluster="c",node="n3"}
        values: 0 0 1x18
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetDataDamaged",alertstate="firing"}
        eval_time: 1m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetDataDamaged",alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",severity="critical"}' }
          - { value: 1, labels: '{cluster="c",node="n3",severity="critical"}' }

  - name: SetFenced
    interval: 1m
    input_series:
      - series: ringset_set_fenced{cluster="c",node="n1",set="s1"}
        values: 0x20
      - series: ringset_set_fenced{cluster="c",node="n1",set="s2"}
        values: 0 1x19
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetSetFenced",alertstate="firing"}
        eval_time: 0m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetSetFenced",alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { value: 1, labels: '{cluster="c",set="s2",severity="critical"}' }

  - name: AccessClosed
    interval: 1m
    input_series:
      - series: ringset_access_closed{cluster="c",node="n1"}
        values: 0 1x19
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetAccessClosed",alertstate="firing"}
        eval_time: 0m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetAccessClosed",alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { value: 1, labels: '{cluster="c",severity="critical"}' }

  - name: InvariantViolated
    interval: 1m
    input_series:
      - series: ringset_table_conflicts_total{cluster="c",node="n1"}
        values: _ 1x19
      - series: ringset_router_misrouted_total{cluster="c",node="n2"}
        values: 0x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetInvariantViolated",alertstate="firing"}
        eval_time: 0m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetInvariantViolated",alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",severity="critical"}' }

  - name: ArchiveLostRows
    interval: 1m
    input_series:
      - series: ringset_archive_missing_messages{cluster="gaps"}
        values: 0 3x70
      - series: ringset_archive_last_behind_timestamp_seconds{cluster="refilled"}
        values: 0 60x70
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetArchiveLostRows",alertstate="firing"}
        eval_time: 0m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetArchiveLostRows",alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { value: 1, labels: '{cluster="gaps",severity="critical"}' }
          - { value: 1, labels: '{cluster="refilled",severity="critical"}' }
      - expr: ALERTS{alertname="RingsetArchiveLostRows",cluster="refilled"}
        eval_time: 62m

  - name: ArchiveDown
    interval: 1m
    input_series:
      - series: ringset_archive_up{cluster="c",set="s1"}
        values: 0x10
      - series: ringset_archive_up{cluster="c",set="s2"}
        values: 1x10
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetArchiveDown",alertstate="firing"}
        eval_time: 4m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetArchiveDown",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { value: 1, labels: '{cluster="c",severity="warning"}' }

  - name: CertificateExpires
    interval: 1m
    input_series:
      - series: ringset_certificate_expiry_timestamp_seconds{cluster="c",node="n1"}
        values: 1123200x20
      - series: ringset_certificate_expiry_timestamp_seconds{cluster="c",node="n2"}
        values: 1296000x20
      - series: ringset_certificate_expires_seconds{cluster="c",node="n3"}
        values: 1123200x20
      - series: ringset_public_certificate_expires_seconds{cluster="c",node="n4"}
        values: 1123200x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetCertificateExpires",alertstate="firing"}
        eval_time: 9m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetCertificateExpires",alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",severity="warning"}' }
          - { value: 1, labels: '{cluster="c",node="n3",severity="warning"}' }
          - { value: 1, labels: '{cluster="c",node="n4",severity="warning"}' }

  - name: SinkRefusesEvents
    interval: 1m
    input_series:
      - series: ringset_sink_set_aside_events{cluster="c",sink="strict"}
        values: 1x10
      - series: ringset_sink_set_aside_events{cluster="c",sink="good"}
        values: 0x10
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetSinkRefusesEvents",alertstate="firing"}
        eval_time: 4m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetSinkRefusesEvents",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { value: 1, labels: '{cluster="c",severity="warning",sink="strict"}' }

  - name: SinkBehind
    interval: 1m
    input_series:
      - series: ringset_sink_lag_seconds{cluster="c",sink="late"}
        values: 301x10
      - series: ringset_sink_lag_seconds{cluster="c",sink="busy"}
        values: 299x10
      - series: ringset_sink_missed_events{cluster="c",sink="lossy"}
        values: 1x10
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetSinkBehind",alertstate="firing"}
        eval_time: 4m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetSinkBehind",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { value: 1, labels: '{cluster="c",severity="warning",sink="late"}' }
          - { value: 1, labels: '{cluster="c",severity="warning",sink="lossy"}' }

  - name: UpgradeNotFinalized
    interval: 1m
    input_series:
      - series: ringset_upgrade_unfinalized_seconds{cluster="held",node="first"}
        values: 1209540+60x3
      - series: ringset_upgrade_unfinalized_seconds{cluster="held",node="last"}
        values: 0+60x3
      - series: ringset_upgrade_unfinalized_seconds{cluster="finalized",node="first"}
        values: 1209540 0x2
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetUpgradeNotFinalized",alertstate="firing"}
        eval_time: 1m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetUpgradeNotFinalized",alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { value: 1, labels: '{cluster="held",severity="warning"}' }

  - name: BackupTooOld
    interval: 1m
    input_series:
      - series: ringset_build_info{cluster="old"}
        values: 1x70
      - series: ringset_build_info{cluster="never"}
        values: 1x70
      - series: ringset_build_info{cluster="restarted"}
        values: 1x70
      - series: ringset_backup_last_success_timestamp_seconds{cluster="old"}
        values: -93600x70
      - series: ringset_backup_last_success_timestamp_seconds{cluster="restarted"}
        values: -3600 stale
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetBackupTooOld",alertstate="firing"}
        eval_time: 59m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetBackupTooOld",alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - { value: 1, labels: '{cluster="old",severity="warning"}' }
          - { value: 1, labels: '{cluster="never",severity="warning"}' }

  - name: PromiseBroken
    interval: 1m
    input_series:
      - series: ringset_promise_broken{cluster="c",node="a",promise="file-copies"}
        values: 1x20
      - series: ringset_promise_broken{cluster="c",node="b",promise="file-copies"}
        values: 0x20
      - series: ringset_promise_broken{cluster="c",node="a",promise="backups"}
        values: 1x20
      - series: ringset_promise_broken{cluster="c",node="b",promise="backups"}
        values: 0x20
      - series: ringset_promise_broken{cluster="d",node="a",promise="backups"}
        values: 1x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetPromiseBroken",alertstate="firing"}
        eval_time: 14m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetPromiseBroken",alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { value: 1, labels: '{cluster="c",promise="file-copies",severity="critical"}' }
          - { value: 1, labels: '{cluster="d",promise="backups",severity="critical"}' }

  - name: HandlerGone
    interval: 15s
    input_series:
      - series: ringset_handler_instances{cluster="c",handler="orders.get"}
        values: 0x40
      - series: ringset_handler_instances{cluster="c",handler="shop.old"}
        values: 0x40
      - series: ringset_handler_instances{cluster="c",handler="shop.new"}
        values: 2x40
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetHandlerGone",alertstate="firing"}
        eval_time: 0m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetHandlerGone",alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { value: 1, labels: '{cluster="c",service="orders",severity="critical"}' }

  - name: HandlerFailing
    interval: 15s
    input_series:
      - series: ringset_handler_calls_total{cluster="c",handler="a",version="1",outcome="ok"}
        values: 0+90x40
      - series: ringset_handler_calls_total{cluster="c",handler="a",version="1",outcome="timeout"}
        values: 0+10x40
      - series: ringset_handler_calls_total{cluster="c",handler="b",version="1",outcome="ok"}
        values: 0+960x40
      - series: ringset_handler_calls_total{cluster="c",handler="b",version="1",outcome="timeout"}
        values: 0+40x40
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetHandlerFailing",alertstate="firing"}
        eval_time: 2m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetHandlerFailing",alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { value: 1, labels: '{cluster="c",handler="a",version="1",severity="critical"}' }

  - name: HandlerSaturated
    interval: 15s
    input_series:
      - series: ringset_handler_calls_total{cluster="c",handler="a",version="1",outcome="ok"}
        values: 0+90x40
      - series: ringset_handler_calls_total{cluster="c",handler="a",version="1",outcome="overloaded"}
        values: 0+10x40
      - series: ringset_handler_calls_total{cluster="c",handler="b",version="1",outcome="ok"}
        values: 0+960x40
      - series: ringset_handler_calls_total{cluster="c",handler="b",version="1",outcome="overloaded"}
        values: 0+40x40
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetHandlerSaturated",alertstate="firing"}
        eval_time: 2m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetHandlerSaturated",alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { value: 1, labels: '{cluster="c",handler="a",severity="warning"}' }

  - name: HandlerDegraded
    interval: 1m
    input_series:
      - series: ringset_handler_service_desired_instances{cluster="c",service="a"}
        values: 2 2 2 2
      - series: ringset_handler_service_healthy_instances{cluster="c",service="a"}
        values: 2 1 1 1
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetHandlerDegraded",alertstate="firing"}
        eval_time: 1m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetHandlerDegraded",alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { value: 1, labels: '{cluster="c",service="a",severity="warning"}' }

  - name: HandlerRestarting
    interval: 1m
    input_series:
      - series: ringset_handler_service_recent_restarts{cluster="c",service="a"}
        values: 1 2 3 3
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetHandlerRestarting",alertstate="firing"}
        eval_time: 1m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetHandlerRestarting",alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { value: 1, labels: '{cluster="c",service="a",severity="warning"}' }

  - name: HandlerRejectedVersion
    interval: 1m
    input_series:
      - series: ringset_handler_serves_rejected{cluster="c",handler="a"}
        values: 0 1 1 1
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetHandlerRejectedVersion",alertstate="firing"}
        eval_time: 1m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetHandlerRejectedVersion",alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { value: 1, labels: '{cluster="c",handler="a",severity="critical"}' }

  - name: NodeNotScraped
    interval: 1m
    input_series:
      - series: up{job="ringset",instance="a"}
        values: 1x40
      - series: up{job="ringset",instance="b"}
        values: 0x40
      - series: ringset_monitored_nodes{job="ringset",cluster="c",node="a"}
        values: 2x19 3x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetNodeNotScraped",alertstate="firing"}
        eval_time: 34m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetNodeNotScraped",alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - { value: 1, labels: '{job="ringset",severity="warning"}' }
