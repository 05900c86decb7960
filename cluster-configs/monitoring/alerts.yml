# Alert rules for Prometheus. See docs/operate/monitoring.md. After a change, run
# `promtool test rules alerts.test.yml`.
groups:
  # What a node cannot report itself.
  - name: ringset-observed
    rules:
      - alert: RingsetNodeDown
        expr: up{job="ringset"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not respond."
          description: Read the log of the node, and start it. If its machine is lost, replace it.

      # No node is left to report the cause. In a deployment, each scrape passes the machine's proxy.
      - alert: RingsetClusterUnreachable
        expr: max by (cluster) (up{job="ringset"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No node responds, so the nodes, their machines or their proxies are down.
          description: Run `ringset doctor`, and `systemctl status ringset-proxy` on the machines.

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

      - alert: RingsetNoGateway
        expr: max by (cluster, set) (ringset_set_slots) > 0 unless on (cluster, set) ringset_users_online
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No gateway of set {{ $labels.set }} responds.
          description: Start a node with a gateway of this set.

      - alert: RingsetClockDifference
        expr: abs(ringset_time_seconds - timestamp(ringset_time_seconds)) > 2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The clocks of {{ $labels.node }} and of Prometheus differ by over 2 seconds.
          description: Check NTP. Tokens, certificates and the times of messages depend on clocks.

      # A repair can end between two scrapes.
      - alert: RingsetRecentDamage
        expr: delta(ringset_storage_damaged_files[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: A database file of {{ $labels.node }} was damaged in the last hour.
          description: Check the disk, and replace it if this recurs.

      - alert: RingsetNodeNotScraped
        expr: |
          sum by (job) (max by (job, cluster) (ringset_monitored_nodes))
          > count by (job) (up{job="ringset"})
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The cluster has {{ $value }} nodes, and Prometheus scrapes fewer.
          description: Copy nodes.json and hosts.json from the folder monitoring of the deployment again, or add the targets.

  # `npm run docs` generates this group from the health checks.
  - name: ringset-findings
    rules:
      - alert: RingsetSetLost
        expr: max by (cluster, subject) (ringset_health_finding{code="SetLost"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Set lost: {{ $labels.subject }}"
          description: "To continue the recovery, run: ringset recover."
      - alert: RingsetSetFenced
        expr: max by (cluster, subject) (ringset_health_finding{code="SetFenced"})
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: "Set fenced: {{ $labels.subject }}"
          description: "Restore its latest data directories, or run `ringset recover`."
      - alert: RingsetHistoryAbandoned
        expr: max by (cluster, subject) (ringset_health_finding{code="HistoryAbandoned"})
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: "History abandoned: {{ $labels.subject }}"
          description: "Keep the node's data, and export the messages: ringset recover."
      - alert: RingsetAccessClosed
        expr: max by (cluster, subject) (ringset_health_finding{code="AccessClosed"})
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: "Access closed: {{ $labels.subject }}"
          description: "Rerun the interrupted `ringset recover` or `ringset restore`."
      - alert: RingsetSlotsClosed
        expr: max by (cluster, subject) (ringset_health_finding{code="SlotsClosed"})
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: "Slots closed: {{ $labels.subject }}"
          description: "Rerun the interrupted `ringset recover` or `ringset restore`."
      - alert: RingsetClusterReplaced
        expr: max by (cluster, subject) (ringset_health_finding{code="ClusterReplaced"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Cluster replaced: {{ $labels.subject }}"
          description: "Send this cluster's users to the other cluster and stop this one, or run `ringset restore --stores-only` here."
      - alert: RingsetInvariantViolated
        expr: max by (cluster, subject) (ringset_health_finding{code="InvariantViolated"})
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: "Invariant violated: {{ $labels.subject }}"
          description: "Keep the data and the logs, and see docs/operate/troubleshooting.md."
      - alert: RingsetArbiterStateLost
        expr: max by (cluster, subject) (ringset_health_finding{code="ArbiterStateLost"})
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: "Arbiter state lost: {{ $labels.subject }}"
          description: "Restore the arbiters' latest data directories, or run `ringset recover`."
      - alert: RingsetSeveralClusters
        expr: max by (cluster, subject) (ringset_health_finding{code="SeveralClusters"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Several clusters: {{ $labels.subject }}"
          description: "Use separate folders, ports and secrets for each cluster; if a node has the `table.bin` of another cluster, stop it, delete the file and start it."
      - alert: RingsetArbiterMoved
        expr: max by (cluster, subject) (ringset_health_finding{code="ArbiterMoved"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Arbiter moved: {{ $labels.subject }}"
          description: "Check that its node can reach the arbiter leader."
      - alert: RingsetDataGone
        expr: max by (cluster, subject) (ringset_health_finding{code="DataGone"})
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: "Data gone: {{ $labels.subject }}"
          description: "Do not stop the node: its open files are the only copy. Free up space in its data directory so that it can save them; `storage_rescue_failed` in its log gives the reason."
      - alert: RingsetDataDamaged
        expr: max by (cluster, subject) (ringset_health_finding{code="DataDamaged"})
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: "Data damaged: {{ $labels.subject }}"
          description: "Check the disk. The repair starts half a minute after all other replicas of its groups are healthy; a group of one or two replicas first needs an additional replica (docs/operate/troubleshooting.md)."
      - alert: RingsetReplicaStalled
        expr: max by (cluster, subject) (ringset_health_finding{code="ReplicaStalled"})
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: "Replica stalled: {{ $labels.subject }}"
          description: "From cluster version 6.0 on, it is rebuilt as soon as a majority has applied that entry, so start any replica that is down (docs/operate/troubleshooting.md#a-row-is-damaged)."
      - alert: RingsetRowsDamaged
        expr: max by (cluster, subject) (ringset_health_finding{code="RowsDamaged"})
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: "Rows damaged: {{ $labels.subject }}"
          description: "`row_damaged` in its log gives the keys. The other replicas repair the rows if they have them; otherwise only a backup does (docs/operate/troubleshooting.md#a-row-is-damaged)."
      - alert: RingsetSettingsRefused
        expr: max by (cluster, subject) (ringset_health_finding{code="SettingsRefused"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Settings refused: {{ $labels.subject }}"
          description: "`settings_refused` in its log gives the reason; correct its configuration file or the settings."
      - alert: RingsetUpgradeNotFinalized
        expr: max by (cluster, subject) (ringset_health_finding{code="UpgradeNotFinalized"})
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "Upgrade not finalized: {{ $labels.subject }}"
          description: "Run `ringset upgrade --finalize`, or roll the upgrade back."
      - alert: RingsetReplicaOutvoted
        expr: max by (cluster, subject) (ringset_health_finding{code="ReplicaOutvoted"})
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: "Replica outvoted: {{ $labels.subject }}"
          description: "The replica is rebuilt as soon as all other replicas of its group are healthy. Check its disk and memory (docs/operate/troubleshooting.md#replicas-differ)."
      - alert: RingsetReplicasDisagree
        expr: max by (cluster, subject) (ringset_health_finding{code="ReplicasDisagree"})
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: "Replicas disagree: {{ $labels.subject }}"
          description: "Nothing is overwritten: snapshots, splits and moves of the differing rows wait. Start any replica that is down, or choose the right one with `ringset set replica compare SET --trust REPLICA` (docs/operate/troubleshooting.md#replicas-differ)."
      - alert: RingsetReplicasDiffered
        expr: max by (cluster, subject) (ringset_health_finding{code="ReplicasDiffered"})
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "Replicas differed: {{ $labels.subject }}"
          description: "Check the disk and memory of that node, and the kept rows (docs/operate/troubleshooting.md#replicas-differ). This warning ends after a day."
      - alert: RingsetSlotMoveHeld
        expr: max by (cluster, subject) (ringset_health_finding{code="SlotMoveHeld"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Slot move held: {{ $labels.subject }}"
          description: "The slots stay where they are. Settle the dispute, or repair the rows (docs/operate/troubleshooting.md#replicas-differ)."
      - alert: RingsetComparisonOverdue
        expr: max by (cluster, subject) (ringset_health_finding{code="ComparisonOverdue"})
        for: 60m
        labels: { severity: warning }
        annotations:
          summary: "Comparison overdue: {{ $labels.subject }}"
          description: "Run: ringset set replica compare."
      - alert: RingsetRepeatedElections
        expr: max by (cluster, subject) (ringset_health_finding{code="RepeatedElections"})
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "Repeated elections: {{ $labels.subject }}"
          description: "Check CPU, disk and network usage on its nodes with `ringset node top`."
      - alert: RingsetNoRoutingTable
        expr: max by (cluster, subject) (ringset_health_finding{code="NoRoutingTable"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No routing table: {{ $labels.subject }}"
          description: "Start a majority of the arbiters."
      - alert: RingsetNoLogic
        expr: max by (cluster, subject) (ringset_health_finding{code="NoLogic"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No logic: {{ $labels.subject }}"
          description: "Start a node with a logic service for this set."
      - alert: RingsetNoEntryPoint
        expr: max by (cluster, subject) (ringset_health_finding{code="NoEntryPoint"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No entry point: {{ $labels.subject }}"
          description: "Start a node with the role `entry`; until then, users cannot sign in or renew tokens."
      - alert: RingsetNoApiServer
        expr: max by (cluster, subject) (ringset_health_finding{code="NoApiServer"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No api server: {{ $labels.subject }}"
          description: "Start a node with the role `api`; until then, HTTP and gRPC clients cannot connect."
      - alert: RingsetUsersNotServed
        expr: max by (cluster, subject) (ringset_health_finding{code="UsersNotServed"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Users not served: {{ $labels.subject }}"
          description: "Check CPU, disk and network usage on its nodes with `ringset node top`."
      - alert: RingsetDeliveryDelayed
        expr: max by (cluster, subject) (ringset_health_finding{code="DeliveryDelayed"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Delivery delayed: {{ $labels.subject }}"
          description: "Check the receiving set, and the network between the two leaders."
      - alert: RingsetNodeIsolated
        expr: max by (cluster, subject) (ringset_health_finding{code="NodeIsolated"})
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: "Node isolated: {{ $labels.subject }}"
          description: "Start the other machines; if they are running, check this machine's network and firewall."
      - alert: RingsetReplicaUnreachable
        expr: max by (cluster, subject) (ringset_health_finding{code="ReplicaUnreachable"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Replica unreachable: {{ $labels.subject }}"
          description: "Check its node and the network to its leader, and search their logs for `link_failed`."
      - alert: RingsetReplicaNotConfigured
        expr: max by (cluster, subject) (ringset_health_finding{code="ReplicaNotConfigured"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Replica not configured: {{ $labels.subject }}"
          description: "Add the role to the configuration and restart the node, or remove the replica."
      - alert: RingsetReplicaInQuarantine
        expr: max by (cluster, subject) (ringset_health_finding{code="ReplicaInQuarantine"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Replica in quarantine: {{ $labels.subject }}"
          description: "The leader will repair it; until then do not stop other replicas, and check its disk."
      - alert: RingsetReplicaBehind
        expr: max by (cluster, subject) (ringset_health_finding{code="ReplicaBehind"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Replica behind: {{ $labels.subject }}"
          description: "If it does not catch up, check its disk and its network."
      - alert: RingsetRoleDownInTable
        expr: max by (cluster, subject) (ringset_health_finding{code="RoleDownInTable"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Role down in table: {{ $labels.subject }}"
          description: "Check the network between the node and the arbiters. If its log shows announcer.refused with code 71, another process has used the same id: stop that process, and restart this node."
      - alert: RingsetGatewayCutOff
        expr: max by (cluster, subject) (ringset_health_finding{code="GatewayCutOff"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Gateway cut off: {{ $labels.subject }}"
          description: "Check the network between its node and the other nodes of its set."
      - alert: RingsetRelayUnlinked
        expr: max by (cluster, subject) (ringset_health_finding{code="RelayUnlinked"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Relay unlinked: {{ $labels.subject }}"
          description: "Check that it is running, and that it can reach the `relayPort` of each gateway; `relay_link_failed` in its log gives the reason."
      - alert: RingsetDiskFull
        expr: max by (cluster, subject) (ringset_health_finding{code="DiskFull"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Disk full: {{ $labels.subject }}"
          description: "Free some space on it, or enlarge it."
      - alert: RingsetDiskOutOfInodes
        expr: max by (cluster, subject) (ringset_health_finding{code="DiskOutOfInodes"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Disk out of inodes: {{ $labels.subject }}"
          description: "Delete files on it; `du --inodes` shows where they are."
      - alert: RingsetDiskReadOnly
        expr: max by (cluster, subject) (ringset_health_finding{code="DiskReadOnly"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Disk read only: {{ $labels.subject }}"
          description: "Read the kernel log, because a failing disk is often remounted read-only; then mount it read-write, or replace it."
      - alert: RingsetDescriptorsExhausted
        expr: max by (cluster, subject) (ringset_health_finding{code="DescriptorsExhausted"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Descriptors exhausted: {{ $labels.subject }}"
          description: "Raise the limit (`ulimit -n`, LimitNOFILE, fs.file-max), and restart the node."
      - alert: RingsetProxyDown
        expr: max by (cluster, subject) (ringset_health_finding{code="ProxyDown"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Proxy down: {{ $labels.subject }}"
          description: "Read the log of the proxy, and start it."
      - alert: RingsetDiskHangs
        expr: max by (cluster, subject) (ringset_health_finding{code="DiskHangs"})
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Disk hangs: {{ $labels.subject }}"
          description: "Read the kernel log; if the disk does not recover, replace the machine (docs/operate/machines.md)."
      - alert: RingsetSlowDisk
        expr: max by (cluster, subject) (ringset_health_finding{code="SlowDisk"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Slow disk: {{ $labels.subject }}"
          description: "Check the disk with `iostat -x` and the kernel log, and move other programs off it, or use a faster one."
      - alert: RingsetProcessStarved
        expr: max by (cluster, subject) (ringset_health_finding{code="ProcessStarved"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Process starved: {{ $labels.subject }}"
          description: "Give the node more CPU time: raise its quota, move other programs away, or use a larger machine."
      - alert: RingsetSlowLink
        expr: max by (cluster, subject) (ringset_health_finding{code="SlowLink"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Slow link: {{ $labels.subject }}"
          description: "Data transfers continue at this rate; if the rate is unexpected, check the network between the two machines."
      - alert: RingsetBrokenLink
        expr: max by (cluster, subject) (ringset_health_finding{code="BrokenLink"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Broken link: {{ $labels.subject }}"
          description: "Check the firewall, routes and MTU between the two machines; traffic returns to the direct link once it is stable."
      - alert: RingsetBackendDetour
        expr: max by (cluster, subject) (ringset_health_finding{code="BackendDetour"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Backend detour: {{ $labels.subject }}"
          description: "Check the firewall, routes and MTU between the back end and the peer port of the node."
      - alert: RingsetSlowAcknowledgements
        expr: max by (cluster, subject) (ringset_health_finding{code="SlowAcknowledgements"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Slow acknowledgements: {{ $labels.subject }}"
          description: "Compare disk writes and event loop delay; add a set if load is the cause."
      - alert: RingsetGatewayNearLimit
        expr: max by (cluster, subject) (ringset_health_finding{code="GatewayNearLimit"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Gateway near limit: {{ $labels.subject }}"
          description: "Add a gateway, or raise `limits.connectionsPerTransfer` and the open file limit."
      - alert: RingsetGatewayOverloaded
        expr: max by (cluster, subject) (ringset_health_finding{code="GatewayOverloaded"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Gateway overloaded: {{ $labels.subject }}"
          description: "Add a set, or a gateway if its process uses a whole core."
      - alert: RingsetMemoryAboveWatermark
        expr: max by (cluster, subject) (ringset_health_finding{code="MemoryAboveWatermark"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Memory above watermark: {{ $labels.subject }}"
          description: "Add memory, or lower `storage.cacheBytes`."
      - alert: RingsetCpuAboveWatermark
        expr: max by (cluster, subject) (ringset_health_finding{code="CpuAboveWatermark"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Cpu above watermark: {{ $labels.subject }}"
          description: "Move other programs away, or add a machine."
      - alert: RingsetDiskNearlyFull
        expr: max by (cluster, subject) (ringset_health_finding{code="DiskNearlyFull"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Disk nearly full: {{ $labels.subject }}"
          description: "Free disk space: below the reserve, routers reject messages."
      - alert: RingsetDiskAboveWatermark
        expr: max by (cluster, subject) (ringset_health_finding{code="DiskAboveWatermark"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Disk above watermark: {{ $labels.subject }}"
          description: "Free some space, enlarge the disk, or add a set."
      - alert: RingsetDiskFillsUp
        expr: max by (cluster, subject) (ringset_health_finding{code="DiskFillsUp"})
        for: 60m
        labels: { severity: warning }
        annotations:
          summary: "Disk fills up: {{ $labels.subject }}"
          description: "Set or shorten `retention.maxAgeMs`, enlarge the disk, or add a set on other machines."
      - alert: RingsetKeysDiffer
        expr: max by (cluster, subject) (ringset_health_finding{code="KeysDiffer"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Keys differ: {{ $labels.subject }}"
          description: "Copy the right files to these machines; nodes reload them within 2 s."
      - alert: RingsetCreatorHasLeft
        expr: max by (cluster, subject) (ringset_health_finding{code="CreatorHasLeft"})
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "Creator has left: {{ $labels.subject }}"
          description: "Replace it, or take it over; `ringset user creations` lists what is affected."
      - alert: RingsetKeyFileInvalid
        expr: max by (cluster, subject) (ringset_health_finding{code="KeyFileInvalid"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Key file invalid: {{ $labels.subject }}"
          description: "Replace the file before the node restarts; its log gives the reason."
      - alert: RingsetCertificateExpires
        expr: max by (cluster, subject) (ringset_health_finding{code="CertificateExpires"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Certificate expires: {{ $labels.subject }}"
          description: "Renew it; the node loads the new files without a restart."
      - alert: RingsetCertificateExpired
        expr: max by (cluster, subject) (ringset_health_finding{code="CertificateExpired"})
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: "Certificate expired: {{ $labels.subject }}"
          description: "Renew it; the node loads the new files without a restart."
      - alert: RingsetBackendCertificateExpires
        expr: max by (cluster, subject) (ringset_health_finding{code="BackendCertificateExpires"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Backend certificate expires: {{ $labels.subject }}"
          description: "Run `ringset deploy pki renew NAME`, and restart the back end with the new file: it cannot reconnect with an expired one."
      - alert: RingsetClockWrong
        expr: max by (cluster, subject) (ringset_health_finding{code="ClockWrong"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Clock wrong: {{ $labels.subject }}"
          description: "Use NTP: messages and tokens contain the wall-clock time."
      - alert: RingsetDeletionPending
        expr: max by (cluster, subject) (ringset_health_finding{code="DeletionPending"})
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "Deletion pending: {{ $labels.subject }}"
          description: "If the lowered limit is a mistake, run `ringset config rollback`, or correct the configuration file and restart."
      - alert: RingsetDeletionPostponed
        expr: max by (cluster, subject) (ringset_health_finding{code="DeletionPostponed"})
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "Deletion postponed: {{ $labels.subject }}"
          description: "If a clock is wrong, correct it before `retention.graceMs` has passed; after that time, deletions catch up."
      - alert: RingsetArchiveRemoved
        expr: max by (cluster, subject) (ringset_health_finding{code="ArchiveRemoved"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Archive removed: {{ $labels.subject }}"
          description: "Restore its sink, or remove the archive as described in docs/operate/archive.md."
      - alert: RingsetArchiveDown
        expr: max by (cluster, subject) (ringset_health_finding{code="ArchiveDown"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Archive down: {{ $labels.subject }}"
          description: "Check the sink's address, and then the database; `ringset backup archive status` suggests a fix."
      - alert: RingsetArchiveRefilled
        expr: max by (cluster, subject) (ringset_health_finding{code="ArchiveRefilled"})
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "Archive refilled: {{ $labels.subject }}"
          description: "Run `ringset backup archive status`. This is expected after taking the archive back from another cluster; otherwise find the cause."
      - alert: RingsetArchiveLostRows
        expr: max by (cluster, subject) (ringset_health_finding{code="ArchiveLostRows"})
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: "Archive lost rows: {{ $labels.subject }}"
          description: "Check the sink's address. `ringset backup archive status` lists the messages, and `ringset backup archive refill BACKUP` restores them."
      - alert: RingsetSinkPaused
        expr: max by (cluster, subject) (ringset_health_finding{code="SinkPaused"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Sink paused: {{ $labels.subject }}"
          description: "Run `ringset app events resume SINK`."
      - alert: RingsetSinkBehind
        expr: max by (cluster, subject) (ringset_health_finding{code="SinkBehind"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Sink behind: {{ $labels.subject }}"
          description: "If the sink fails, fix the receiver, and check it with `ringset app events test SINK`; if the receiver is slow, raise the sink's `concurrency`. If `ringset app events attempts` shows no attempts, start a node with a logic for each set, and give all nodes the same `events.sinks`."
      - alert: RingsetSinkMisconfigured
        expr: max by (cluster, subject) (ringset_health_finding{code="SinkMisconfigured"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Sink misconfigured: {{ $labels.subject }}"
          description: "Fix the receiver, and check it with `ringset app events test SINK`."
      - alert: RingsetSinkRefusesEvents
        expr: max by (cluster, subject) (ringset_health_finding{code="SinkRefusesEvents"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Sink refuses events: {{ $labels.subject }}"
          description: "See `ringset app events refused SINK`, fix the receiver, and run `ringset app events resend SINK`."
      - alert: RingsetSinkMissedEvents
        expr: max by (cluster, subject) (ringset_health_finding{code="SinkMissedEvents"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Sink missed events: {{ $labels.subject }}"
          description: "Recover what you can from the message history; `ringset app events replay SINK` clears this warning."
      - alert: RingsetRequestsFailing
        expr: max by (cluster, subject) (ringset_health_finding{code="RequestsFailing"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Requests failing: {{ $labels.subject }}"
          description: "Resolve the other findings first; `entry_failed` and `api_failed` in the log give the reason."
      - alert: RingsetHookFailing
        expr: max by (cluster, subject) (ringset_health_finding{code="HookFailing"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Hook failing: {{ $labels.subject }}"
          description: "Repair the service or module in the `hook` section; `hook_failed` in the log gives the reason. Allowing failures stores messages unchecked, including any that were written to make the hook fail. Only if the hook fails for everybody: ringset config set hook.onFailure allow."
      - alert: RingsetSignInFailing
        expr: max by (cluster, subject) (ringset_health_finding{code="SignInFailing"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Sign in failing: {{ $labels.subject }}"
          description: "Check the sign-in service; `entry_failed` in the log gives the reason."
      - alert: RingsetFileStoreFailing
        expr: max by (cluster, subject) (ringset_health_finding{code="FileStoreFailing"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "File store failing: {{ $labels.subject }}"
          description: "Check the store in the `files` section; `entry_failed` or `api_failed` in the log gives the reason. If it has lost files, see docs/operate/backup.md#repair-a-store."
      - alert: RingsetArchiveReadsFailing
        expr: max by (cluster, subject) (ringset_health_finding{code="ArchiveReadsFailing"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Archive reads failing: {{ $labels.subject }}"
          description: "Check the archive's database; `ringset backup archive status` suggests a fix."
      - alert: RingsetMediaServerFailing
        expr: max by (cluster, subject) (ringset_health_finding{code="MediaServerFailing"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Media server failing: {{ $labels.subject }}"
          description: "Check the servers in `calls.mediaServers`; `entry_failed` in the log gives the reason."
      - alert: RingsetSmsGatewayFailing
        expr: max by (cluster, subject) (ringset_health_finding{code="SmsGatewayFailing"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Sms gateway failing: {{ $labels.subject }}"
          description: "Check the gateway in the `sms` section; `api_failed` in the log gives the reason."
      - alert: RingsetHookBypassed
        expr: max by (cluster, subject) (ringset_health_finding{code="HookBypassed"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Hook bypassed: {{ $labels.subject }}"
          description: "Repair the hook; `hook_failed` in the log gives the reason."
      - alert: RingsetPromiseBroken
        expr: max by (cluster, subject) (ringset_health_finding{code="PromiseBroken"})
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: "Promise broken: {{ $labels.subject }}"
          description: "Run `ringset doctor` to see how to restore this guarantee."
      - alert: RingsetBackupTooOld
        expr: max by (cluster, subject) (ringset_health_finding{code="BackupTooOld"})
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "Backup too old: {{ $labels.subject }}"
          description: "Create a backup, and check the scheduled backup job."
      - alert: RingsetLeftoverExpires
        expr: max by (cluster, subject) (ringset_health_finding{code="LeftoverExpires"})
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "Leftover expires: {{ $labels.subject }}"
          description: "Delete the folder now, or keep it by deleting its `expires.json`."
      - alert: RingsetHandlerGone
        expr: max by (cluster, subject) (ringset_health_finding{code="HandlerGone"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Handler gone: {{ $labels.subject }}"
          description: "Start its instances. If the handler is retired: ringset app canary forget NAME."
      - alert: RingsetHandlerStopped
        expr: max by (cluster, subject) (ringset_health_finding{code="HandlerStopped"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Handler stopped: {{ $labels.subject }}"
          description: "Start its instances. If the handler is retired: ringset app canary forget NAME."
      - alert: RingsetHandlerFailing
        expr: max by (cluster, subject) (ringset_health_finding{code="HandlerFailing"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Handler failing: {{ $labels.subject }}"
          description: "Read the logs of its instances. If a new version fails: ringset app canary undo VERSION. The gateways log `handler_user_paused` for a user who crashes instances."
      - alert: RingsetHandlerSaturated
        expr: max by (cluster, subject) (ringset_health_finding{code="HandlerSaturated"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Handler saturated: {{ $labels.subject }}"
          description: "Start more instances, raise their `concurrency`, or find what makes them slow. Restart instances whose handlers hang."
      - alert: RingsetTenantHandlerFailing
        expr: max by (cluster, subject) (ringset_health_finding{code="TenantHandlerFailing"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Tenant handler failing: {{ $labels.subject }}"
          description: "Tell the tenant, whose own instances are missing, failing or busy."
      - alert: RingsetHandlerDegraded
        expr: max by (cluster, subject) (ringset_health_finding{code="HandlerDegraded"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Handler degraded: {{ $labels.subject }}"
          description: "Start or repair the instances. If fewer are intended, set their number in `handlers.services`."
      - alert: RingsetHandlerRestarting
        expr: max by (cluster, subject) (ringset_health_finding{code="HandlerRestarting"})
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "Handler restarting: {{ $labels.subject }}"
          description: "Check the logs of the instance and its supervisor."
      - alert: RingsetHandlerRejectedVersion
        expr: max by (cluster, subject) (ringset_health_finding{code="HandlerRejectedVersion"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Handler rejected version: {{ $labels.subject }}"
          description: "Start the stable version, and stop the rejected one. To accept it after all: ringset app canary promote VERSION."
      - alert: RingsetPushFailing
        expr: max by (cluster, subject) (ringset_health_finding{code="PushFailing"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Push failing: {{ $labels.subject }}"
          description: "Allow it to resolve hostnames and to open HTTPS connections; `push_failed` in the log gives the reason, and `ringset user push test UID` tries again."
