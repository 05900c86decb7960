import { type ErrorCodeEntry, entry, refusal, temporaryRefusal } from '../error-code-entry.ts'

/** Errors for operators: configuration, data, processes and Raft groups. */
export const operationErrors = {
  ALREADY_RUNNING: refusal(
    101,
    'A process already uses this data folder or port.',
    'If the message names a port, `ss -ltnp` shows which process uses it: stop that process, or choose another port. If it names a drill or another command, wait until that ends. Otherwise stop the cluster of this data folder (`ringset down`), or choose another `--data`.'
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
    'The disk of the data folder is full, or a read or write failed. The process stops.',
    'Free space on the disk, or replace the disk if it fails. Then start the node again.'
  ),
  DATA_DAMAGED: refusal(
    105,
    'Checksum verification of the data folder failed.',
    'Start the node again: the leader repairs the data. If the node does not start because no other replica exists, restore its `db` folder from a backup. In all other cases move the folder of the node away, but do not delete it. See docs/operate/troubleshooting.md.'
  ),
  DATA_GONE: refusal(
    1040,
    'The database directory was deleted, replaced or unmounted.',
    'Mount the directory again, move it back, or restore a backup. See docs/operate/troubleshooting.md.'
  ),
  ROW_VERSION_UNKNOWN: refusal(
    187,
    'A stored row has a version that this release cannot read.',
    'A newer release wrote the row, on this node or on the node that sent it. Upgrade this node to the newest release in the cluster.'
  ),
  DATA_LOCKED: refusal(
    106,
    'Another process or client has locked the data.',
    'First stop that process or close that client.'
  ),
  NO_DESCRIPTORS: entry(
    108,
    'unknown',
    false,
    'The process has reached its limit of open file descriptors.',
    'Raise the limit (`ulimit -n`, or LimitNOFILE in a systemd unit), then start the node again.'
  ),
  DATA_INACCESSIBLE: entry(
    109,
    'unknown',
    false,
    'The operating system denies access to the data folder.',
    'Run a command with `sudo`. If a node fails, change the owner of the folder to its user (`chown -R`), and mount the disk for writing. Operating systems often remount a failing disk read-only. Then start the node again.'
  ),
  WRONG_BINDING: refusal(
    118,
    'The package `level` uses another version of `classic-level` than the one that ringset needs.',
    'Install ringset with npm or from its archive, or make your package manager use the version in the message.'
  ),
  USAGE: refusal(107, 'The command line is invalid.', 'Run the command with --help.'),
  NODE_FAILED: refusal(
    110,
    'A node process exited unexpectedly.',
    'Read the end of its log: nodes/ID/node.log in the data folder, or logs/ID.log in the --report folder of a drill.'
  ),
  SLOT_UNKNOWN: refusal(
    145,
    'The cluster has no such slot.',
    'Slots are numbered from 0. `ringset route table` shows the number of slots.'
  ),
  SLOT_MOVING: temporaryRefusal(
    146,
    'The slot is moving to another set.',
    'Wait until the move ends, or abort it with `ringset set slot abort`.'
  ),
  SLOT_PINNED: refusal(
    149,
    'The slot is pinned to another set.',
    '`ringset set pin list` and `ringset tenant list` show what holds it. `ringset set pin remove` removes a pin, and `ringset tenant move` changes the sets of a tenant.'
  ),
  TENANT_UNKNOWN: refusal(
    160,
    'The cluster has no such tenant.',
    '`ringset tenant list` shows the tenants. `ringset tenant add` adds one.'
  ),
  TENANT_OVERLAPS: refusal(
    912,
    'Another tenant has this name, or some of the names with this prefix.',
    '`ringset tenant list` shows the prefixes, also those of removed tenants. Choose another name or prefix.'
  ),
  TOO_MANY_TENANTS: refusal(
    913,
    'The cluster has no slot numbers left for another tenant.',
    'A removed tenant can be added again with its prefix. Further prefixes need another cluster.'
  ),
  TENANT_IN_USE: refusal(
    914,
    'The tenant has API keys, or was declared before the first start.',
    'Revoke its keys with `ringset app key revoke`. A declared tenant cannot be removed.'
  ),
  EPOCH_NOT_KEPT: refusal(
    875,
    'The routing table of this epoch is no longer kept, or does not exist yet.',
    'Nodes keep some earlier tables until they restart. `ringset route table --diff` without an epoch shows the last operation.'
  ),
  SET_UNKNOWN: refusal(
    111,
    'The cluster has no set of that name.',
    '`ringset status` lists the sets.'
  ),
  SET_USED: refusal(
    155,
    'Another set of the cluster has or had that name.',
    'Choose another name. Names of sets cannot be reused.'
  ),
  SET_NOT_EMPTY: temporaryRefusal(
    156,
    'The set still has slots, moves, messages for other sets, or data of slots that have moved.',
    '`ringset set remove` waits until the set is empty. `ringset status` shows what is left.'
  ),
  LAST_SET: refusal(
    157,
    'No other set of the cluster accepts slots.',
    'Add a set first, or cancel the removal of another set with `ringset set add`.'
  ),
  SET_PINNED: refusal(
    158,
    'Users are pinned to the set, or a tenant is kept in it.',
    'Remove the pins that `ringset set pin list` shows, and move the tenants that `ringset tenant list` shows in that set.'
  ),
  SET_DRAINING: refusal(
    159,
    'The set is being removed and accepts no slots or users.',
    'Choose another set, or cancel the removal with `ringset set add`.'
  ),
  SET_LOST: refusal(
    161,
    'The set is lost. It accepts no slots or users; its data is read from one replica until the last slot has moved away.',
    'Choose another set. To continue the recovery, run `ringset recover` again without `--history-of`.'
  ),
  FAULT_CONTROL_OFF: refusal(
    125,
    'Fault injection is disabled on the node: `cluster.faultControl` is off.',
    'A drill that starts its own cluster needs no preparation. For a running cluster see docs/operate/chaos.md.'
  ),
  REPLICA_UNKNOWN: refusal(
    130,
    'The group has no replica with that number.',
    '`ringset status` lists the replicas of each set.'
  ),
  REPLICA_USED: refusal(
    131,
    'The number of a new replica must be higher than all numbers that its group has used.',
    'Give the new replica a higher number in the configuration and start its node again.'
  ),
  NOT_VOTER: refusal(
    133,
    'The replica has no vote in its group.',
    'Promote it first (`ringset set replica promote SET REPLICA`), or name a voter.'
  ),
  REPLICA_DOWN: temporaryRefusal(
    134,
    'The replica has not responded recently.',
    'Start its node, wait until `ringset status` shows the replica as ok, and retry the command.'
  ),
  REPLICA_QUARANTINED: temporaryRefusal(
    135,
    'The replica may have lost data on its disk. It does not vote or count towards a majority until it has caught up.',
    'Wait until `ringset status` shows the replica as ok, and retry the command.'
  ),
  REPLICA_BEHIND: temporaryRefusal(
    136,
    'The replica is too far behind the log of the leader.',
    'Wait until `ringset status` shows the replica as ok, and retry the command.'
  ),
  REPLICA_LEADS: temporaryRefusal(
    137,
    'The replica is the leader of its group.',
    'First hand leadership over (`ringset set replica hand-over SET`).'
  ),
  CHANGE_PENDING: temporaryRefusal(
    138,
    'Another change of the members or the leader of the group is in progress.',
    'Wait a moment and retry the command. The change in progress needs a majority to complete.'
  ),
  QUORUM_AT_RISK: temporaryRefusal(
    139,
    'The change would leave the group without a reachable majority.',
    'First restart the other replicas, or add and promote a new one.'
  ),
  LAST_VOTER: refusal(
    140,
    'The replica is the only voter of its group.',
    'Add and promote another replica first.'
  ),
  VERSION_TOO_OLD: refusal(
    210,
    'This version of ringset is older than the cluster version.',
    'Use the version that the nodes run. A finalized upgrade can be undone only by restoring an earlier backup.'
  ),
  FORMAT_TOO_OLD: refusal(
    212,
    'The data is from a version of ringset before 3.0.0, or its upgrade to 3.0.0 was not finalized. It was not changed.',
    'Run version 3.0.0 on all nodes, finalize that upgrade with its `upgrade --finalize`, and then upgrade to this version. Restore an older backup with 3.0.0 first. To start without the data, move the data folder away, or name another one with `--data`.'
  ),
  HAND_OVER_FAILED: entry(
    141,
    'unknown',
    true,
    'The hand-over of leadership timed out.',
    '`ringset status` shows the leader. Retry the command, or name another replica.'
  ),
  TRANSFER_UNKNOWN: refusal(
    150,
    'The cluster has no gateway of that name.',
    '`ringset status` lists the gateways of each set.'
  ),
  LAST_TRANSFER: temporaryRefusal(
    151,
    'No other gateway or logic service of the set is up.',
    'Start another one or cancel its drain. `--force` drains a gateway anyway.'
  ),
  SIGN_IN_TOO_OLD: refusal(
    660,
    'This action needs a sign-in of the last 15 minutes.',
    'Sign in again, and retry it.'
  ),
  TOO_MANY_ROOM_BANS: refusal(
    355,
    'More than 1,000 users would be banned from the room.',
    'Lift earlier bans first.'
  )
} as const satisfies Record<string, ErrorCodeEntry>
