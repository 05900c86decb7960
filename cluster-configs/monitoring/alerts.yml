# Alert rules for Prometheus. See docs/operate/monitoring.md. After a change, run
# `promtool test rules alerts.test.yml`.
groups:
  - name: ringset-availability
    rules:
      - alert: RingsetNodeDown
        expr: up{job="ringset"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not respond."
          description: Read the log of the node, and start it. If its machine is lost, replace it.

      - alert: RingsetNoLeader
        expr: |
          (
            max by (cluster, group) (ringset_raft_is_leader)
            or 0 * max by (cluster, group) (ringset_set_slots)
          ) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.group }} has no leader."
          description: Start a majority of its replicas, or repair the network between them.

      - alert: RingsetUsersNotServed
        expr: |
          sum by (cluster, set) (ringset_transfer_recent_unserved_requests)
          >= clamp_min(0.05 * sum by (cluster, set) (ringset_transfer_recent_requests), 5)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Requests of the users of {{ $labels.set }} fail, or take over 2 s.
          description: Check the CPUs, the disks and the network of its nodes.

      - alert: RingsetRepeatedElections
        expr: max by (cluster, group) (ringset_raft_recent_elections) >= 10
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }} had {{ $value }} elections in five minutes."
          description: Check the CPUs, the disks and the network of its nodes.

      - alert: RingsetReplicaBehind
        expr: |
          max by (cluster, group, follower) (
            ringset_raft_follower_lag_entries > 1000 or ringset_raft_follower_reachable == 0
          )
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Replica {{ $labels.follower }} of {{ $labels.group }} is far behind or unreachable.
          description: The group tolerates one failure less. Check the disk and the network of the replica.

      - alert: RingsetReplicaInQuarantine
        expr: ringset_raft_quarantined == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The replica of {{ $labels.group }} on {{ $labels.node }} is in quarantine.
          description: It does not vote until a leader has repaired it. Do not stop other replicas.

      - alert: RingsetSlowAcknowledgements
        expr: |
          histogram_quantile(
            0.99, sum by (cluster, node, le) (rate(ringset_transfer_ack_seconds_bucket[5m]))
          ) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: More than 1 % of the messages at {{ $labels.node }} take over half a second.
          description: Compare disk writes and event loop delay in the dashboard. Add a set if load is the cause.

      - alert: RingsetGatewayNearLimit
        expr: ringset_transfer_connections / ringset_transfer_connections_limit > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Gateway {{ $labels.id }} has over 80 % of its connections.
          description: Add a gateway, or raise limits.connectionsPerTransfer and the limit of open files.

      - alert: RingsetGatewayOverloaded
        expr: rate(ringset_transfer_shed_messages_total[2m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Gateway {{ $labels.id }} refuses messages because of overload.
          description: Add a set, or a gateway if its process uses a whole core.

  - name: ringset-machines
    rules:
      - alert: RingsetDiskHangs
        expr: ringset_hung_disk_write_seconds
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "A write of {{ $labels.node }} has not finished after {{ $value | humanizeDuration }}."
          description: Check the disk and the kernel log. Its groups tolerate one failure less.

      - alert: RingsetSlowDisk
        expr: ringset_slow_disk_write_seconds
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "A synced write of {{ $labels.node }} takes {{ $value | humanizeDuration }}."
          description: Move other programs off the disk, or use a faster one.

      - alert: RingsetProcessStarved
        expr: ringset_starved_process_lag_seconds
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.node }} lacks CPU time, and reacts up to {{ $value | humanizeDuration }} late."
          description: Run ringset doctor, which tells a quota, other programs and the host apart.

      - alert: RingsetSlowLink
        expr: ringset_slow_link_bytes_per_second
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The link from {{ $labels.node }} to {{ $labels.peer }} carries only {{ $value | humanize }}B/s."
          description: Transfers continue at this rate. If it is unexpected, check the network.

      - alert: RingsetBrokenLink
        expr: ringset_link_detour
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The link from {{ $labels.node }} to {{ $labels.peer }} is broken. Traffic takes a detour through {{ $labels.via }}."
          description: Check the firewall, routes and MTU between the two machines.

      - alert: RingsetDeliveryDelayed
        expr: ringset_set_outbox_age_seconds > 30
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A message from set {{ $labels.set }} to another set has waited for {{ $value | humanizeDuration }}."
          description: Run ringset status. Check the other set, and the network between the two leaders.

      - alert: RingsetDiskAboveWatermark
        expr: |
          1 - ringset_disk_free_bytes / ringset_disk_size_bytes
          > on (cluster, node) ringset_host_watermark_ratio{resource="disk"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.node }} is above its watermark.
          description: Enlarge the disk, or add a set.

      - alert: RingsetDiskFillsUp
        expr: |
          min by (cluster, disk) (
            ringset_disk_full_in_seconds unless on (cluster, node) ringset_disk_nearly_full == 1
          ) / 86400 < 30
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.disk }} is full in about {{ printf "%.0f" $value }} days.'
          description: Set or shorten retention.maxAgeMs, enlarge the disk, or add a set on other machines.

      - alert: RingsetDiskNearlyFull
        expr: ringset_disk_nearly_full == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The free disk space of {{ $labels.node }} is below the reserve.
          description: Its routers refuse messages. Free some space now.

      - alert: RingsetMemoryAboveWatermark
        expr: |
          1 - ringset_host_memory_available_bytes / ringset_host_memory_bytes
          > on (cluster, node) ringset_host_watermark_ratio{resource="memory"}
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The memory of the machine of {{ $labels.node }} is above its watermark.
          description: Add memory, or lower storage.cacheBytes.

      - alert: RingsetCpuAboveWatermark
        expr: |
          sum by (cluster, node) (rate(ringset_host_cpu_seconds_total{mode="busy"}[5m]))
          / sum by (cluster, node) (rate(ringset_host_cpu_seconds_total[5m]))
          > on (cluster, node) ringset_host_watermark_ratio{resource="cpu"}
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The CPUs of the machine of {{ $labels.node }} are above their watermark.
          description: Move other programs away, or add a machine.

      - alert: RingsetClockDifference
        expr: abs(ringset_time_seconds - timestamp(ringset_time_seconds)) > 2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The clocks of {{ $labels.node }} and of Prometheus differ by over 2 seconds.
          description: Check NTP. Tokens, certificates and the times of messages depend on clocks.

  - name: ringset-data
    rules:
      - alert: RingsetDeletionPending
        expr: ringset_router_pending_policies > 0 or ringset_router_pending_journal_limits > 0
        labels: { severity: warning }
        annotations:
          summary: A lowered limit will delete data on {{ $labels.node }} after its grace period.
          description: Run ringset status. If that is a mistake, undo the change of the settings or the file.

      - alert: RingsetDeletionPostponed
        expr: ringset_router_clock_ahead_seconds > 0
        labels: { severity: warning }
        annotations:
          summary: A set on {{ $labels.node }} deletes expired data late, after an outage or because of a wrong clock.
          description: Run ringset doctor. If a clock is wrong, correct it before retention.graceMs has passed.

      - alert: RingsetDataDamaged
        expr: ringset_storage_repair_pending == 1 or delta(ringset_storage_damaged_files[1h]) > 0
        labels: { severity: critical }
        annotations:
          summary: A database file of {{ $labels.node }} was damaged.
          description: The node repairs it from other replicas. Check the disk, and replace it if it recurs.

      - alert: RingsetSetFenced
        expr: max by (cluster, set) (ringset_set_fenced) > 0
        labels: { severity: critical }
        annotations:
          summary: Set {{ $labels.set }} runs on older copies of its folders, and refuses its users.
          description: Put its newest folders back, or run `ringset recover`.

      - alert: RingsetAccessClosed
        expr: max by (cluster) (ringset_access_closed) > 0
        labels: { severity: critical }
        annotations:
          summary: Users are kept out after a restore or a recovery.
          description: Rerun the interrupted `ringset restore` or `ringset recover`.

      - alert: RingsetInvariantViolated
        expr: |
          max by (cluster, node) (
            ringset_table_conflicts_total > 0
            or ringset_arbiter_state_lost > 0
            or ringset_router_misrouted_total > 0
          )
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.node }} has seen inconsistent routing."
          description: Keep the data and the logs, and run `ringset doctor`.

      - alert: RingsetSinkRefusesEvents
        expr: max by (cluster, sink) (ringset_sink_set_aside_events) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Sink {{ $labels.sink }} has refused events, which are set aside.
          description: Run `ringset events refused SINK`.

      - alert: RingsetSinkBehind
        expr: |
          max by (cluster, sink) (ringset_sink_lag_seconds) > 300
          or max by (cluster, sink) (ringset_sink_missed_events) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Sink {{ $labels.sink }} is more than 5 minutes behind, or has missed events.
          description: Run `ringset events sinks` and `ringset events attempts --failed`.

      # A service is the first word of the names of its handlers.
      - alert: RingsetHandlerGone
        expr: |
          max by (cluster, tenant, service) (label_replace(ringset_handler_instances, "service", "$1", "handler", "([^.]+).*")) == 0
          or
          sum by (cluster, tenant, handler) (rate(ringset_handler_calls_total{handler!="",outcome=~"unavailable"}[1m]))
          > 0.05 * sum by (cluster, tenant, handler) (rate(ringset_handler_calls_total{outcome!="limited"}[1m]))
          and sum by (cluster, tenant, handler) (rate(ringset_handler_calls_total{handler!="",outcome=~"unavailable"}[1m])) > 0.1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No instance serves the handlers of {{ $labels.service }}{{ $labels.handler }}.
          description: Start them. If they are retired, run `ringset grey forget NAME`.

      - alert: RingsetHandlerFailing
        expr: |
          sum by (cluster, tenant, handler, version) (rate(ringset_handler_calls_total{handler!="",outcome=~"failed|timeout|lost"}[1m]))
          > 0.05 * sum by (cluster, tenant, handler, version) (rate(ringset_handler_calls_total{outcome!="limited"}[1m]))
          and sum by (cluster, tenant, handler, version) (rate(ringset_handler_calls_total{handler!="",outcome=~"failed|timeout|lost"}[1m])) > 0.1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Over 5 % of the requests to version {{ $labels.version }} of {{ $labels.handler }} fail.
          description: Run `ringset status`, and read the logs of the instances.

      - alert: RingsetHandlerSaturated
        expr: |
          sum by (cluster, tenant, handler) (rate(ringset_handler_calls_total{handler!="",outcome=~"overloaded"}[1m]))
          > 0.05 * sum by (cluster, tenant, handler) (rate(ringset_handler_calls_total{outcome!="limited"}[1m]))
          and sum by (cluster, tenant, handler) (rate(ringset_handler_calls_total{handler!="",outcome=~"overloaded"}[1m])) > 0.1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Over 5 % of the requests to {{ $labels.handler }} find no room.
          description: Start more instances, or find what makes them slow.

      - alert: RingsetHandlerDegraded
        expr: max by (cluster, tenant, service) (ringset_handler_service_desired_instances - ringset_handler_service_healthy_instances) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Instances of {{ $labels.service }} are missing or unhealthy.
          description: Run `ringset doctor`, which names them.

      - alert: RingsetHandlerRestarting
        expr: max by (cluster, tenant, service) (ringset_handler_service_recent_restarts) >= 3
        labels: { severity: warning }
        annotations:
          summary: An instance of {{ $labels.service }} has restarted {{ $value }} times in 5 minutes.
          description: Run `ringset doctor`, which names it, and read its log.

      - alert: RingsetHandlerRejectedVersion
        expr: max by (cluster, tenant, handler, version) (ringset_handler_serves_rejected) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The rejected version {{ $labels.version }} serves {{ $labels.handler }}, because no other one runs.
          description: Start the stable version, and stop the rejected one.

      - alert: RingsetArchiveLostRows
        expr: |
          max by (cluster) (ringset_archive_missing_messages) > 0
          or time() - max by (cluster) (ringset_archive_last_behind_timestamp_seconds > 0) < 3600
        labels: { severity: critical }
        annotations:
          summary: The archive lacks messages, or had to be refilled in the last hour.
          description: Run `ringset archive status`.

      - alert: RingsetArchiveDown
        expr: min by (cluster) (ringset_archive_up) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The archive cannot be used, so old messages cannot be read and the disks grow.
          description: Run `ringset doctor`.

      - alert: RingsetCertificateExpires
        expr: |
          min by (cluster, node) (ringset_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
          or min by (cluster, node) (ringset_certificate_expires_seconds) - time() < 14 * 86400
          or min by (cluster, node) (ringset_public_certificate_expires_seconds) - time() < 14 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A certificate of {{ $labels.node }} expires within 14 days.
          description: Renew it. The node loads the new files without a restart.

      - alert: RingsetBackupTooOld
        expr: |
          max by (cluster) (ringset_build_info) unless
          time() - max by (cluster) (
            max_over_time(ringset_backup_last_success_timestamp_seconds[26h])
          ) < 26 * 3600
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.cluster }} has no backup from the last 26 hours."
          description: Create one, and check the job that should have done so.

      - alert: RingsetUpgradeNotFinalized
        expr: max by (cluster) (ringset_upgrade_unfinalized_seconds) > 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: An upgrade of {{ $labels.cluster }} has not been finalized for two weeks.
          description: Run `ringset upgrade --finalize`, or roll the upgrade back.

      # Each machine may have its own repository, and one good backup is enough.
      - alert: RingsetPromiseBroken
        expr: |
          max by (cluster, promise) (ringset_promise_broken{promise!="backups"}) == 1 or
          min by (cluster, promise) (ringset_promise_broken{promise="backups"}) == 1
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.cluster }} does not meet the guarantee {{ $labels.promise }}."
          description: Run `ringset doctor`, which has the remedy.

  # The console has no counterpart of these rules, which concern Prometheus itself.
  - name: ringset-scraping
    rules:
      - alert: RingsetNodeNotScraped
        expr: |
          sum by (job) (max by (job, cluster) (ringset_monitored_nodes))
          > count by (job) (up{job="ringset"})
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The cluster has {{ $value }} nodes, and Prometheus scrapes fewer.
          description: Copy nodes.json and hosts.json from the folder monitoring of the deployment again, or add the targets.
