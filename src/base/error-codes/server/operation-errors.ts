import {
  causedBy,
  type ErrorCodeEntry,
  entry,
  refusal,
  temporaryRefusal
} from '../error-code-entry.ts'

/** Errors for operators: configuration, data, processes and Raft groups. */
export const operationErrors = {
  ALREADY_RUNNING: refusal(
    101,
    'The data directory or port is already in use by another process.',
    'If a port is in use, find the process with `ss -ltnp` and stop it, or choose another port. If a drill or another command is running, wait for it to finish. Otherwise stop the cluster that uses this data directory (`ringset down`), or choose another `--data`.'
  ),
  NODE_UNKNOWN: refusal(
    103,
    'The cluster has no node of that name.',
    '`ringset status` lists the nodes.'
  ),
  DISK_FAILED: entry(
    104,
    'unknown',
    false,
    'The process stopped because the data disk is full or an I/O operation failed.',
    'Free up disk space, or replace the disk if it is faulty. Then restart the node.'
  ),
  DATA_DAMAGED: causedBy(
    'cluster',
    refusal(
      105,
      'Stored data is damaged: it fails its checksum, cannot be decoded, or contradicts other data.',
      "If a request has failed, retry it in a minute: the other replicas take over if they have the data, and `ringset doctor` reports what cannot be repaired. If a node has stopped, restart it so that the leader can repair the data. If the node does not start because no other replica exists, restore its `db` directory from a backup. If it fails to start for any other reason, move the node's directory elsewhere, but do not delete it. See docs/operate/troubleshooting.md."
    )
  ),
  DATA_GONE: causedBy(
    'cluster',
    refusal(
      1040,
      'The database directory was deleted, replaced or unmounted.',
      'Mount the directory again, move it back, or restore a backup. See docs/operate/troubleshooting.md.'
    )
  ),
  ROW_VERSION_UNKNOWN: refusal(
    187,
    'A stored row has a version that this release cannot read.',
    'A newer release wrote the row, on this node or on the node that sent it. Upgrade this node to the newest release in the cluster.'
  ),
  DATA_LOCKED: refusal(
    106,
    'Another process or client has locked the data.',
    'Stop that process or close that client first.'
  ),
  NO_DESCRIPTORS: entry(
    108,
    'unknown',
    false,
    'The process has reached its limit of open file descriptors.',
    'Raise the limit (`ulimit -n`, or LimitNOFILE in a systemd unit), then restart the node.'
  ),
  DATA_INACCESSIBLE: entry(
    109,
    'unknown',
    false,
    'The operating system denied access to the data directory.',
    'Rerun the command with `sudo`. If the error comes from a node, make its user the owner of the directory (`chown -R`), mount the disk read-write, and restart the node. Operating systems often remount a failing disk read-only.'
  ),
  WRONG_BINDING: refusal(
    118,
    'The installed version of `classic-level` differs from the one that ringset requires.',
    'Install ringset with npm or from the release archive, or make your package manager use the version given in the error message.'
  ),
  USAGE: refusal(107, 'The command line is invalid.', 'Run the command with --help.'),
  NODE_FAILED: refusal(
    110,
    'A node process exited unexpectedly.',
    'Check the end of its log: nodes/ID/node.log in the data directory, or logs/ID.log in the --report folder of a drill.'
  ),
  SLOT_UNKNOWN: refusal(
    145,
    'The cluster has no such slot.',
    'Slots are numbered from 0. `ringset route table` shows the number of slots.'
  ),
  SLOT_MOVING: temporaryRefusal(
    146,
    'The slot is moving to another set.',
    'Wait for the move to finish, or abort it with `ringset set slot abort`.'
  ),
  SLOT_PINNED: refusal(
    149,
    'The slot is pinned to another set.',
    '`ringset set pin list` and `ringset tenant list` show why it is pinned. `ringset set pin remove` removes a pin, and `ringset tenant move` moves a tenant to other sets.'
  ),
  TENANT_UNKNOWN: refusal(
    160,
    'The cluster has no such tenant.',
    '`ringset tenant list` shows the tenants. `ringset tenant add` adds one.'
  ),
  TENANT_OVERLAPS: refusal(
    912,
    'The name is already taken, or the prefix overlaps with that of another tenant.',
    '`ringset tenant list` shows the prefixes, including those of removed tenants. Choose another name or prefix.'
  ),
  TENANT_SEPARATOR_MISSING: refusal(
    915,
    'The cluster has not declared the character that ends the tenant in a name.',
    'Run `ringset tenant separator /` once, or set `cluster.tenantSeparator` before the first start.'
  ),
  TENANT_HAS_NAMES: refusal(
    916,
    'Existing users, groups or rooms would join a tenant.',
    'Choose another id or separator. To make them part of a new tenant, pass `adopt` or `--adopt`.'
  ),
  TENANT_ERASED: refusal(
    917,
    'The tenant is erased, or is being erased.',
    'An erasure cannot be undone, and the id is never reused. Add a tenant with another id.'
  ),
  TOO_MANY_TENANTS: refusal(
    913,
    'The cluster has no slot numbers left for another tenant.',
    'Add the tenant without `--prefix`, so that it needs no slots. A removed tenant can also be added again with its original prefix.'
  ),
  TENANT_IN_USE: refusal(
    914,
    'The tenant still has API keys, or was declared in the initial configuration.',
    'Revoke its keys with `ringset app key revoke`. A tenant declared in the initial configuration cannot be removed.'
  ),
  EPOCH_NOT_KEPT: refusal(
    875,
    'The routing table for this epoch has been discarded, or does not exist yet.',
    'Nodes keep some earlier tables until they restart. `ringset route table --diff` without an epoch shows the last operation.'
  ),
  SET_UNKNOWN: refusal(
    111,
    'The cluster has no set of that name.',
    '`ringset status` lists the sets.'
  ),
  SET_USED: refusal(
    155,
    'That name belongs to an existing or removed set.',
    'Choose another name. Set names cannot be reused.'
  ),
  SET_NOT_EMPTY: temporaryRefusal(
    156,
    'The set still has slots, moves in progress, messages queued for other sets, or data left over from moved slots.',
    '`ringset set remove` waits until the set is empty. `ringset status` shows what remains.'
  ),
  LAST_SET: refusal(
    157,
    'No other set can accept the slots.',
    'Add a set first, or cancel the removal of another set with `ringset set add SET`.'
  ),
  SET_PINNED: refusal(
    158,
    'Users or tenants are pinned to the set.',
    'Remove the pins (see `ringset set pin list`), and move the tenants to other sets (see `ringset tenant list`).'
  ),
  SET_DRAINING: refusal(
    159,
    'The set is being removed and accepts no slots or users.',
    'Choose another set, or cancel the removal with `ringset set add SET`.'
  ),
  SET_LOST: causedBy(
    'cluster',
    refusal(
      161,
      'The set is lost. It accepts no slots or users; its data is read from one replica until the last slot has moved away.',
      'Choose another set. To continue the recovery, run `ringset recover` again without `--history-of`.'
    )
  ),
  FAULT_CONTROL_OFF: refusal(
    125,
    'Fault injection is disabled on the node: `cluster.faultControl` is off.',
    'Let the drill start its own cluster, or see docs/operate/chaos.md to enable drills on a running one.'
  ),
  REPLICA_UNKNOWN: refusal(
    130,
    'The Raft group has no replica with that number.',
    '`ringset status` lists the replicas of each set.'
  ),
  REPLICA_USED: refusal(
    131,
    "A new replica's number must be higher than any number previously used in its Raft group.",
    'Give the new replica a higher number in the configuration and restart its node.'
  ),
  REPLICA_OUTVOTED: refusal(
    189,
    'A comparison has found wrong rows on the replica, so it may not lead.',
    'Wait until it is rebuilt, or specify another replica.'
  ),
  NOT_VOTER: refusal(
    133,
    'The replica is not a voting member of its Raft group.',
    'Promote it first (`ringset set replica promote SET REPLICA`), or specify a voter.'
  ),
  REPLICA_DOWN: temporaryRefusal(
    134,
    'The replica has not responded recently.',
    'Start its node if it is stopped, or else repair its network. Wait until `ringset status` shows the replica as ok, and retry the command.'
  ),
  REPLICA_QUARANTINED: temporaryRefusal(
    135,
    'The replica may have lost data on its disk. It does not vote or count towards a majority until it has caught up.',
    'Wait until `ringset status` shows the replica as ok, and retry the command.'
  ),
  REPLICA_BEHIND: temporaryRefusal(
    136,
    "The replica is too far behind the leader's log.",
    'Wait until `ringset status` shows the replica as ok, and retry the command.'
  ),
  REPLICA_LEADS: temporaryRefusal(
    137,
    'The replica is the leader of its Raft group.',
    'Transfer leadership first (`ringset set replica hand-over SET`).'
  ),
  CHANGE_PENDING: temporaryRefusal(
    138,
    'Another membership change or leadership transfer is in progress.',
    'Wait a moment and retry the command. The change in progress needs a majority to complete.'
  ),
  QUORUM_AT_RISK: temporaryRefusal(
    139,
    'The change would leave the Raft group without a reachable majority.',
    'Bring back the unavailable replicas or links, or add and promote a new replica. Do not stop those that work.'
  ),
  MAINTENANCE_LEASE_LOST: refusal(
    1055,
    'The maintenance lease of this command has expired, because the command was suspended or could not reach the arbiters.',
    'Check the cluster with `ringset status`, and run the command again.'
  ),
  LAST_VOTER: refusal(
    140,
    'The replica is the only voter in its Raft group.',
    'Add and promote another replica first.'
  ),
  VERSION_TOO_OLD: refusal(
    210,
    'This version of ringset is older than the cluster version.',
    'Use the version that the nodes are running. A finalized upgrade can be undone only by restoring an earlier backup.'
  ),
  FORMAT_TOO_OLD: refusal(
    212,
    'The data is from a version of ringset before 3.0.0, or its upgrade to 3.0.0 was not finalized. It was not changed.',
    'Run version 3.0.0 on all nodes, finalize that upgrade with its `upgrade --finalize`, and then upgrade to this version. Restore an older backup with 3.0.0 first. To start without the data, move the data directory away, or specify another one with `--data`.'
  ),
  HAND_OVER_FAILED: entry(
    141,
    'unknown',
    true,
    'The leadership transfer timed out.',
    '`ringset status` shows the leader. Retry the command, or choose another replica.'
  ),
  TRANSFER_UNKNOWN: refusal(
    150,
    'The cluster has no gateway of that name.',
    '`ringset status` lists the gateways of each set.'
  ),
  LAST_TRANSFER: temporaryRefusal(
    151,
    'No other gateway or logic service in the set is up.',
    'Start or undrain another one. `--force` drains a gateway anyway.'
  ),
  SIGN_IN_TOO_OLD: refusal(
    660,
    'This action requires you to have signed in within the last 15 minutes.',
    'Sign in again, then retry.'
  ),
  TOO_MANY_ROOM_BANS: refusal(
    355,
    'The room would exceed its limit of 1,000 banned users.',
    'Lift some existing bans first.'
  )
} as const satisfies Record<string, ErrorCodeEntry>
