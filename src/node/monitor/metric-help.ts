import type { NodeFeature } from '#host/node-feature.ts'

/**
 * The metrics whose names and meanings are stable, by their name in the code. Alert rules and the
 * dashboard use only these. All others are published too.
 */
const coreHelp: Readonly<Record<string, string>> = {
  build_info: 'Always 1. The label holds the ringset version.',
  cluster_version_info: 'Always 1. The label holds the cluster version.',
  upgrade_unfinalized_ms:
    'How long the node has waited for its upgrade to be finalized; otherwise 0.',
  health_finding: '1 for each health check finding, by code, severity and subject.',
  ready: '1 if /readyz responds with 200.',
  time_ms: "The node's clock, as Unix time.",
  table_epoch: "Epoch of the node's routing table.",
  zone_drained: '1 if the node or its zone is drained.',
  settings_version: 'Version of the cluster-wide settings in effect on the node.',
  settings_refused_version: 'The latest settings version if the node rejected it; otherwise 0.',
  process_start_time_ms: 'Process start time, as Unix time.',
  process_cpu_ms_total: 'CPU time of the process.',
  process_resident_memory_bytes: 'Resident memory of the process.',
  process_heap_used_bytes: 'JavaScript heap in use.',
  event_loop_late_ms: "How late the process's ticks fire.",

  host_processors: 'CPUs that the process may use.',
  host_cpu_ms_total: 'Total CPU time of the machine, by mode: busy or idle.',
  host_memory_bytes: 'Memory of the machine, or the memory limit of the container.',
  host_memory_available_bytes: 'Memory that is free or can be reclaimed.',
  host_watermark_ratio: 'Share of a resource (cpu, memory, disk) above which an alert fires.',
  disk_size_bytes: 'Size of the file system that holds the data directory.',
  disk_free_bytes: 'Free space on the file system that holds the data directory.',
  disk_full: '1 if the disk of the data directory has less than 16 MiB free.',
  disk_out_of_inodes: '1 if the disk of the data directory has almost no free inodes.',
  disk_read_only: '1 if the disk of the data directory is mounted read-only.',
  descriptors_exhausted: '1 if no file descriptor was left for a client in the last 30 s.',
  proxy_down: '1 if the proxy in front of this entry point has stopped responding.',
  disk_growth_bytes_per_day:
    'Typical daily growth in disk usage. `disk` names the first of the nodes that share the disk.',
  disk_full_in_ms:
    'Forecast of the time until only the reserve is free, if that is within two years.',
  disk_nearly_full: '1 while the free space is below the reserve, and routers refuse messages.',

  raft_is_leader: '1 if this replica leads its group.',
  raft_term: 'Term of the replica. It rises with each election.',
  raft_recent_elections: 'Term changes in the last five minutes.',
  raft_timeout_factor:
    'Above 1 while the process is starved of CPU time and has extended its election timeout.',
  raft_commit_index: 'Highest log entry that the replica knows to be committed.',
  raft_applied_index: 'Highest log entry that the replica has applied.',
  raft_quarantined: '1 if the replica may have lost data, and does not vote.',
  raft_follower_lag_entries: 'On a leader: committed entries that a follower does not have.',
  raft_follower_reachable: 'On a leader: 1 if a follower responds.',

  set_slots: 'On arbiters: slots of each set in the routing table.',
  access_closed: '1 while users are locked out after a restore or a recovery.',
  set_fenced: '1 if the set is running on stale data directories and rejects all requests.',
  set_users: 'Users of the set who have a conversation.',
  set_sessions: 'Conversations that the set stores.',
  set_messages_total: 'Messages that the replica has stored, including copies from other sets.',
  search_index_memory_bytes: 'Size of the part of the search index that is in memory.',
  search_index_disk_bytes: 'Size of the part of the search index that is in files.',
  router_search_indexed_messages_total: 'Messages that were added to the search index.',
  router_search_scans_total: 'Search requests that scanned messages, because the index was full.',
  router_search_file_failures_total: 'Failed reads and writes of search index files.',
  set_outbox_age_ms:
    'On a leader: how long the oldest item for another set has waited at this leader.',
  set_outbox_items: 'On a leader: items queued for delivery to other sets.',

  users_online: 'Users who are connected to the gateway.',
  transfer_recent_requests: 'User requests in the last 15 s.',
  transfer_recent_unserved_requests:
    'Recent requests that took over 2 s, or failed through a fault of their set.',
  recent_failed_requests:
    'User requests that have recently failed because of the cluster or a dependency.',
  entry_sign_ins_total: "Successful sign-ins at the node's entry points.",
  entry_refused_total: 'HTTP requests that ended with a status of 400 to 499.',
  entry_failed_total: 'HTTP requests that ended with a status of 500 or more.',
  api_calls_total: 'Server API calls.',
  api_refused_total: 'Server API calls that returned a 4xx status.',
  api_failed_total: 'Server API calls that returned a 5xx status.',
  sync_devices: 'HTTP client devices that this node keeps connected.',
  sync_opened_total: 'HTTP client devices that resumed from their stored sync position.',
  sync_events_total: 'Events delivered to HTTP clients.',
  api_call_ms: 'Duration of successful server API calls, except `Sync` and `Request`.',
  handler_requests_total: 'Requests to handlers that the gateway has received.',
  handler_refused_total:
    'Requests that did not reach a handler, for example because no instance was available.',
  handler_failed_total: 'Requests whose handler failed, was lost, or missed the deadline.',
  handler_request_ms: 'Duration of the requests that a handler has answered.',
  handler_calls_total: 'Requests to a handler, by its name, its version and their outcome.',
  handler_call_ms: 'Latency of requests that reached a handler, including failures and timeouts.',
  handler_instances: 'Instances that serve a version of a handler at this gateway.',
  handler_healthy_instances: 'Instances that are not full, ejected or silent.',
  handler_running:
    'Handler calls of any name running on these instances, including calls past their deadline.',
  handler_concurrency: 'Maximum number of concurrent calls on these instances.',
  handler_serves_rejected:
    '1 while a rejected version is serving users because no other version is running.',
  handler_service_desired_instances: 'Desired number of instances of a handler service.',
  handler_service_healthy_instances: 'Instances that are not missing, down, ejected or silent.',
  handler_service_recent_restarts:
    'Highest restart count of any instance in the last five minutes.',
  request_log_records_total: 'Request log records stored by sinks.',
  request_log_dropped_total: 'Request log records that were not delivered to a sink.',
  hook_calls_total: 'Messages that were passed to the hook.',
  hook_rewrites_total: 'Messages that the hook has rewritten.',
  hook_refusals_total: 'Messages that the hook has refused.',
  hook_failures_total: 'Hook calls that failed or timed out.',
  hook_unchecked_in_a_row: 'Consecutive failed hook calls whose messages were allowed unchecked.',
  hook_call_ms: 'Duration of hook calls.',
  groups_created_total: 'Groups that were created.',
  group_messages_total: 'Messages that were sent to groups.',
  router_pending_policies: 'Reduced message retention limits that are still in their grace period.',
  router_pending_journal_limits:
    'Reduced journal retention periods that are still in their grace period.',
  router_clock_ahead_ms:
    "How far a leader's clock is ahead of the clock that it uses for deletion.",
  router_expired_messages_total: 'Messages that retention has deleted in their home set.',
  room_listeners: 'Connections that listen to a room.',

  archive_up: '1 if the leader of the set has read its delivery positions from the archive.',
  archive_missing_messages:
    'Messages of all sets that the archive has lost, until the loss is accepted.',
  archive_last_behind_timestamp_ms: 'When the archive was last found to have lost rows of the set.',
  sink_waiting_events: "The set's events that have not been delivered to the sink.",
  sink_set_aside_events:
    "The set's events that were dead-lettered because the receiver rejected them.",
  sink_lag_ms: "Age of the set's oldest undelivered event.",
  sink_missed_events: 'Events that were deleted before the sink got them, since the last replay.',
  sink_delivered_events_total: "Events acknowledged by the sink's receiver.",
  sink_failed_attempts_total: 'Failed batch deliveries to the sink.',

  transfer_connections: 'Open client connections on the gateway.',
  transfer_connections_limit: "The gateway's client connection limit.",
  transfer_rebalanced_connections_total: 'Clients that the gateway has moved to even out the load.',
  transfer_sends_total: 'Messages that the gateway has received from clients.',
  transfer_acks_total: 'Messages that the gateway has acknowledged.',
  transfer_ack_ms: 'Time from the arrival of a message at a gateway to its result.',
  transfer_pushed_messages_total: 'Messages that the gateway has pushed to clients.',
  transfer_waiting_sign_ins: "Connections waiting in the gateway's sign-in queue.",
  limit_delayed_total: 'How often a rate limit has made a caller wait, by `limit`.',
  limit_refused_total: 'How often a rate limit has refused a request, by `limit`.',
  user_delivery_bytes_total: 'Work spent delivering events to users over HTTP and MQTT.',
  key_work_bytes_total:
    'Work that was charged to API keys, for `limits.workBytesPerSecondPerTenant`.',
  user_work_bytes_total: 'Work that was charged to users, for `limits.readBytesPerSecondPerUser`.',
  user_sent_bytes_total: 'Cost of user packets, for `limits.sendBytesPerSecondPerUser`.',
  transfer_queue_delay_ms: "Time that the gateway's requests spend in queues.",
  transfer_shed_messages_total: 'Messages that the gateway has refused because of overload.',

  client_relayed_connections_total: 'Client connections that gateways have accepted from relays.',
  relay_connections: 'On a relay: client connections that it carries.',
  relay_links: 'On a relay: working links to gateways or to other relays.',
  relay_gateways: 'On a relay: gateways that it can reach.',
  relay_round_trip_ms: 'On a relay: round-trip time of its links.',
  relay_link_failures_total: 'On a relay: links that have failed or could not be opened.',
  relay_unreachable_total: 'On a relay: clients that asked for gateways that it cannot reach.',

  slow_disk_write_ms: 'While the disk is slow: the duration of a synced write.',
  hung_disk_write_ms: 'While the disk is stalled: the age of the write in progress.',
  starved_process_lag_ms:
    'While the process is starved of CPU time: its recurring event loop delay.',
  link_detour:
    '1 while the direct link to `peer` is broken, and the node `via` forwards its traffic.',
  link_detours_total: 'Links that were opened through a detour.',
  link_forwarded_detours: 'Detours of other processes that this node forwards.',
  slow_link_bytes_per_second:
    'Throughput of a slow link to `peer` while packets are queued for it.',

  storage_batch_ms: 'Duration of a write to the database, including fsync.',
  storage_written_bytes_total: 'Bytes that were written to the database.',
  storage_flushed_bytes_total: 'Bytes that LevelDB has written from its write buffer to tables.',
  storage_compacted_bytes_total: 'Bytes written by LevelDB compactions.',
  storage_table_bytes: "Size of the database's table files.",
  storage_cache_bytes: '`storage.cacheBytes`, or its default on this machine.',
  storage_found_reads_total: 'Database reads that found a row.',
  storage_empty_reads_total: 'Database reads that found no row.',
  storage_filtered_reads_total: 'Rows that were known to be absent, without a read.',
  storage_blocking_reads_total: 'Table reads that blocked the event loop.',
  storage_evicted_indexes_total: 'Table indexes evicted from the cache.',
  router_receipt_writes_total: 'On a leader: delivery receipts written to the log.',
  router_uncached_messages_total: 'On a leader: messages that have waited for rows to be read.',
  storage_damaged_files: 'Damaged files that were found since the data directory was created.',
  storage_repair_pending: '1 while a damaged file is not repaired.',
  table_conflicts_total: 'Different routing tables with the same epoch. Must be 0.',
  arbiter_state_lost: '1 while nodes have a newer table than the log of the leading arbiter.',
  router_misrouted_total: 'Requests for a slot that the set should own but does not. Must be 0.',

  certificate_expiry_timestamp_seconds: 'Expiry of the node certificate, as Unix time.',
  secret_differences_total: 'Links to nodes that have a different cluster secret.',
  certificate_expires_ms: 'Expiry of the client port certificate, as Unix time.',
  public_certificate_expires_ms: 'Expiry of the certificate at `entry.publicUrl`, as Unix time.',
  start_duration_ms: 'Time that the node took to start.',
  monitored_nodes: "Nodes with a monitoring port in this node's current configuration file.",
  promise_broken: '1 if this node finds that the deployment does not meet this guarantee.',
  backup_scheduled: '1 if a backup repository is configured.',
  backup_failed: '1 if a scheduled backup has failed since the last complete one.',
  backup_last_success_timestamp_seconds: 'Time of the newest complete backup, as Unix time.'
}

/** The help text of each stable metric of the core and of these features. */
export function metricHelp(features: readonly NodeFeature[]): Readonly<Record<string, string>> {
  return Object.assign({}, coreHelp, ...features.map(({ metrics }) => metrics))
}
