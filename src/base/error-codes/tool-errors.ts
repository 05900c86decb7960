import {
  causedBy,
  type ErrorCodeEntry,
  entry,
  refusal,
  temporaryRefusal
} from './error-code-entry.ts'
import { featureToolErrors } from './feature-tool-errors.gen.ts'

/** The codes that only the CLI and the console raise. The SDKs are built without them. */
export const toolErrors = {
  ...featureToolErrors,
  API_KEY_UNKNOWN: refusal(
    464,
    'No API key has this name.',
    '`ringset app key list` shows all keys.'
  ),
  BACKUP_INCOMPLETE: refusal(
    378,
    'The folder does not contain a complete backup.',
    'Copy the whole folder again, or use another backup.'
  ),
  BACKUP_DAMAGED: refusal(
    379,
    'A backup file failed checksum or signature verification, or its rows contradict each other.',
    'Use another copy of the backup, or an older backup.'
  ),
  BACKUP_LACKS_FILES: refusal(
    603,
    'Some attachments were missing from the file store when the backup was taken.',
    'Mount the store, or restore the files with `ringset restore BACKUP --stores-only`. If they are lost permanently, run `backup create` once with `--accept-loss`.'
  ),
  REPOSITORY_FAILED: refusal(
    760,
    'The directory or bucket for scheduled backups is not usable.',
    'Check `backup.to` and its credentials. Existing backups are not affected.'
  ),
  BACKUP_KEY_MISSING: refusal(
    761,
    'The backup is encrypted, and no matching private key was given.',
    'Add the matching key to the `--recovery-key` file, which can hold several keys, one per line. Keys are created by `ringset deploy init`, `ringset backup keygen` and `ringset restore --break-in`.'
  ),
  BACKUP_UNSIGNED: refusal(
    768,
    'No available recovery key has signed the backup, so it may be forged.',
    'Choose a signed backup from `ringset backup list`, and delete any that you did not make. For a backup from before 4.1.0 or without a signing key, add `--accept-unsigned`, and check the plan.'
  ),
  TAKEOVER_REFUSED: refusal(
    601,
    'A store or the backup belongs to an unrelated cluster, or the restore would be incomplete.',
    'Check that the configured stores match the backup. See docs/operate/backup.md.'
  ),
  FOLDER_NOT_EMPTY: refusal(
    380,
    'The folder already contains data.',
    'Choose a new folder. Backups and restores never overwrite data.'
  ),
  SUPERVISED: refusal(
    390,
    'The nodes in this data directory are managed by a supervisor such as systemd.',
    'Start and stop the nodes with the supervisor. `ringset set` needs `-c FILE`.'
  ),
  RESTART_FAILED: entry(
    392,
    'unknown',
    true,
    'The supervisor did not restart the node.',
    "Check the node's log, and make sure that the supervisor restarts processes that exit with code 75. Start the node, then retry the command."
  ),
  NO_ARBITER: temporaryRefusal(
    394,
    'No arbiter that could be used to rebuild the arbiter group is responding.',
    'Start a node with a new arbiter (a new number, `join: true`, an empty folder), and add its address to `--connect`.'
  ),
  TABLE_LOST: temporaryRefusal(
    395,
    'A set has used a routing table newer than that of any reachable node.',
    "Start the other nodes, or restore an arbiter's data directory. If no copy of the table remains, restore a backup."
  ),
  MACHINE_FAILED: entry(
    396,
    'unknown',
    true,
    "A command failed on one of the deployment's machines.",
    'The machine must accept `ssh` logins as root or as a user with passwordless `sudo`; use `--ssh` to override the command. Fix the problem, then rerun the command to resume.'
  ),
  DEPLOYMENT_DIFFERS: refusal(
    398,
    'The deployment folder is out of date, or belongs to a different deployment.',
    'Use the folder from which the last change was made, or rebuild it with `ringset deploy pull --machine HOST`.'
  ),
  COPY_UNCONFIRMED: refusal(
    762,
    "The machines' copies of the deployment differ from each other, or contain different keys or code than the local folder.",
    'Nothing was changed. If you made these changes, rerun the command with `--accept` and the id of that copy. Otherwise accept the copy that you trust, and replace the machines that hold a different one.'
  ),
  PROMISE_WEAKENED: refusal(
    763,
    "This change would reduce the deployment's fault tolerance.",
    'Nothing was changed. To proceed, rerun the command with `--accept-risk`. See docs/operate/machines.md.'
  ),
  BACKUP_NEEDED: refusal(
    767,
    'A backup is required before the upgrade can be finalized.',
    'The cluster version has not changed. Fix the backup failure, then run `ringset upgrade --finalize`. If you have another backup, add `--accept-risk`.'
  ),
  CHANGE_WITHOUT_EFFECT: refusal(
    766,
    'A change to the configuration file would not take effect.',
    'Nothing was changed. Undo that edit. docs/operate/settings.md lists such settings.'
  ),
  DEPLOYED: refusal(
    764,
    "This command manages processes started by `up`, but this deployment's nodes run as system services.",
    'On a machine, `systemctl stop ringset.target` stops its nodes, and `start` starts them. From the deployment folder, `ringset deploy install` starts all nodes, `ringset node restart` restarts them, `ringset set` changes the sets, `ringset chaos run --attach` injects faults, and `ringset deploy uninstall` stops everything.'
  ),
  FOLDER_READ_ONLY: refusal(
    765,
    'The folder is on a file system that is mounted read-only.',
    'Choose another directory. In a container, only the data directory and the mounted volumes are writable. If the disk should be writable, check the kernel log: a failing disk is often remounted read-only.'
  ),
  MACHINE_UNFIT: refusal(
    399,
    'A machine does not meet the installation requirements.',
    'Fix the reported problem, then retry the command.'
  ),
  ACME_FAILED: temporaryRefusal(
    397,
    'The certificate authority did not issue a public certificate.',
    'Every IPv4 and IPv6 address of the public hostname must point to a running cluster machine with port 80 open. The machines retry hourly and whenever you run `ringset deploy install`.'
  ),
  NOT_RUNNING: refusal(
    102,
    'No cluster is running from this data directory.',
    'If you started the cluster in another folder, run the command there. Or specify its data directory with `--data`, or a node with `--connect`. To start a new cluster here, run `ringset up`.'
  ),
  PREFIX_REUSED: refusal(
    925,
    'This prefix matches users, groups or invitations left by a removed tenant, which the new tenant would inherit.',
    'Nothing was changed. Choose another prefix, or rerun the command with `--yes`.'
  ),
  SINK_BEHIND: refusal(
    926,
    'A sink has undelivered events. Adding a tenant now would block all slot moves until they are delivered.',
    'Nothing was changed. Fix or remove the sink, and resolve its dead-lettered events: see `ringset app events sinks`.'
  ),
  SET_ALIVE: refusal(
    162,
    'The set has a leader or can elect one, so it is not lost.',
    'If the set has a leader, `ringset set remove` moves its slots away without data loss. If it has none, wait for the election.'
  ),
  NO_SURVIVOR: temporaryRefusal(
    163,
    "None of the replicas that hold the set's data is responding.",
    'Start a node whose data directory still exists. If no data directory exists, see docs/operate/recovery.md.'
  ),
  SURVIVOR_BEHIND: refusal(
    164,
    'Recovering from this replica would lose data, because another reachable replica is more up to date.',
    'Omit `--history-of`. If the other replica must not be used, stop its node first.'
  ),
  HISTORIES_DIVERGED: refusal(
    990,
    'The replicas of a Raft group have diverged because some were started from stale data directories.',
    "Run `ringset recover` to compare the nodes' histories, then choose one with `--history-of`."
  ),
  PLAN_UNCONFIRMED: refusal(
    991,
    'The command cannot be undone and requires confirmation.',
    'Review the plan, and rerun the command with `--yes`.'
  ),
  LOSS_NOT_ACCEPTED: refusal(
    165,
    'The command may lose acknowledged messages and requires explicit confirmation.',
    'Review the output, power off the machines listed as not responding, and rerun the command with `--yes`.'
  ),
  HISTORY_INVALID: refusal(
    120,
    'The history file contains a malformed line.',
    'Check the line against docs/reference/history-format.md. The last line may be incomplete if the run was interrupted.'
  ),
  DRILL_UNABLE: refusal(
    126,
    'This cluster or machine does not support a step of the scenario.',
    'Remove the unsupported step, choose another scenario, or omit the option.'
  ),
  RECORD_DAMAGED: refusal(
    169,
    'A state file written by an earlier command is malformed.',
    'No messages are affected. For `cluster.json`, stop the node processes, delete the file, and run `ringset up`. For `drill.json`, delete the file; `ringset status` then shows nodes that are down and gateways that are draining.'
  ),
  NOT_JOINING: refusal(
    132,
    'The node has no replica waiting to join this Raft group.',
    'Give the node a router role for the set, or an arbiter role, with a new number and `join: true`, and start it. Its directory must not contain data from an earlier replica of the group.'
  ),
  ZONE_DECIDES: temporaryRefusal(
    142,
    'After this change, a single zone failure would leave the Raft group without a majority.',
    'Choose a node in another zone, or use `--force`.'
  ),
  ZONE_UNKNOWN: refusal(
    936,
    'The cluster has no nodes in this zone.',
    "Run `ringset status` to see each node's zone."
  ),
  ZONE_NEEDED: temporaryRefusal(
    937,
    'The other nodes cannot take over from this zone or node: they lack a majority, a required role or enough capacity.',
    'Repair or add other nodes, or undrain one. Use `--force` to move as much of the load as possible.'
  ),
  NOT_LOCAL: refusal(
    581,
    'Test traffic and fault injection require a cluster started with `ringset up`.',
    'For other clusters, use `ringset chaos run --attach`.'
  ),
  CONSOLE_SECRET_WRONG: refusal(
    661,
    'The console secret is missing or incorrect.',
    'Open the link that `ringset console` prints.'
  ),
  LAST_ENTRY_POINT: refusal(
    582,
    'This node hosts the last working entry point, so the console would be unable to bring it back.',
    'Restore another entry point first, or use `ringset node`.'
  ),
  ACTION_IN_PROGRESS: causedBy(
    'caller',
    temporaryRefusal(
      583,
      'Another long-running console action is in progress.',
      'Wait for it to finish, or stop it.'
    )
  ),
  SET_NOT_PREPARED: refusal(
    584,
    'No new set is configured, and the console cannot start nodes on other machines.',
    'Add the set and its roles to the configuration of all machines, and start or restart their nodes. Then add it here. See docs/operate/machines.md.'
  ),
  BACKUP_HAS_NO_ROOM: refusal(
    585,
    "Free space on the console's backup disk is less than twice `storage.reserveBytes`.",
    'Delete old backups, or set `console.backupFolder` to a folder on another disk.'
  )
} as const satisfies Record<string, ErrorCodeEntry>
