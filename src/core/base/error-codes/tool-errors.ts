import { type ErrorCodeEntry, entry, refusal, temporaryRefusal } from './error-code-entry.ts'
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
    'A file of the backup does not match its checksum.',
    'Use another copy of the backup, or an older backup.'
  ),
  BACKUP_LACKS_FILES: refusal(
    603,
    'Files of messages were missing in their store when the backup was made.',
    'Mount the store, or put the files back with `ringset restore BACKUP --stores-only`. If they are lost permanently, run `backup create` once with `--accept-loss`.'
  ),
  REPOSITORY_FAILED: refusal(
    760,
    'The folder or the bucket of the scheduled backups cannot be used.',
    'Check `backup.to` and its credentials. The earlier backups are unchanged.'
  ),
  BACKUP_KEY_MISSING: refusal(
    761,
    'The backup is encrypted, and no matching private key was given.',
    'Name the recovery key with `--recovery-key`. It is the file from `ringset deploy init` or `ringset backup keygen`.'
  ),
  TAKEOVER_REFUSED: refusal(
    601,
    'A store or the backup belongs to an unrelated cluster, or data would be missing.',
    'Check the stores in the configuration, and the backup. See docs/operate/backup.md.'
  ),
  FOLDER_NOT_EMPTY: refusal(
    380,
    'The folder already contains data.',
    'Choose a new folder. Backups and restores never overwrite data.'
  ),
  SUPERVISED: refusal(
    390,
    'A supervisor such as systemd runs the nodes of this data folder.',
    'Start and stop the nodes with the supervisor. `ringset set` needs `-c FILE`.'
  ),
  RESTART_FAILED: entry(
    392,
    'unknown',
    true,
    'The supervisor did not restart the node.',
    'Read the log of the node at its supervisor, which must start a process again after exit code 75. Start the node, then retry the command.'
  ),
  NO_ARBITER: temporaryRefusal(
    394,
    'No arbiter responds that could continue the group.',
    'Start a node with a new arbiter (a new number, `join: true`, an empty folder), and add its address to `--connect`.'
  ),
  TABLE_LOST: temporaryRefusal(
    395,
    'A set has acted on a newer routing table than any node that responds has.',
    'Start the other nodes, or restore the folder of an arbiter. If the table is on no disk any more, restore a backup.'
  ),
  MACHINE_FAILED: entry(
    396,
    'unknown',
    true,
    'A command has failed on a machine of the deployment.',
    'The machine must accept `ssh`, as root or with `sudo` without a password; `--ssh` names another command. Correct the cause, then retry the command: it continues.'
  ),
  DEPLOYMENT_DIFFERS: refusal(
    398,
    'The folder is older than the deployment on a machine, or belongs to another one.',
    'Use the folder that has made the last change, or rebuild it with `ringset deploy pull --machine HOST`.'
  ),
  COPY_UNCONFIRMED: refusal(
    762,
    'The machines have different copies of the deployment, or theirs has other keys or code than the folder.',
    'Nothing was changed. If you have made these changes, rerun the command with `--accept` and the id of that copy. Otherwise accept the copy that you know, and replace the machines that have another one.'
  ),
  PROMISE_WEAKENED: refusal(
    763,
    'After this change, the deployment would survive fewer losses.',
    'Nothing was changed. If you want that, rerun the command with `--accept-risk`. See docs/operate/guarantees.md.'
  ),
  BACKUP_NEEDED: refusal(
    767,
    'An upgrade of a deployment becomes final only after a backup.',
    'The cluster version has not changed. Repair the backup, then run `ringset upgrade --finalize`. If you have another backup, add `--accept-risk`.'
  ),
  CHANGE_WITHOUT_EFFECT: refusal(
    766,
    'A change of the configuration file would not take effect.',
    'Nothing was changed. Undo that edit. docs/operate/guarantees.md lists such settings.'
  ),
  DEPLOYED: refusal(
    764,
    'The command controls the processes of `up`, and the nodes of a deployment are services.',
    'On a machine, `systemctl stop ringset.target` stops its nodes, and `start` starts them. With the folder of the deployment, `ringset deploy install` starts all, `ringset node restart` restarts them, `ringset set` changes the sets, `ringset chaos run --attach` injects faults, and `ringset deploy uninstall` stops all.'
  ),
  FOLDER_READ_ONLY: refusal(
    765,
    'The folder is on a file system that is mounted read-only.',
    'Name another folder. In a container, only the data folder and the mounted volumes can be written. If the disk should be writable, read the log of the kernel: a failing disk is often remounted read-only.'
  ),
  MACHINE_UNFIT: refusal(
    399,
    'A machine lacks something that the installation needs.',
    'Correct this, then retry the command.'
  ),
  ACME_FAILED: temporaryRefusal(
    397,
    'The certificate authority has issued no public certificate.',
    'All addresses of the public name, also those of IPv6, must belong to running machines of the cluster, with port 80 open. The machines try again each hour, and at `ringset deploy install`.'
  ),
  NOT_RUNNING: refusal(
    102,
    'No cluster runs from this data folder.',
    'If a supervisor such as systemd runs the nodes, name their data folder with `--data`, or a node with `--connect`. To start a cluster on this machine, run `ringset up`.'
  ),
  PREFIX_REUSED: refusal(
    925,
    'Users, groups or invitations of a removed tenant have this prefix, and would join the new tenant.',
    'Nothing was changed. Choose another prefix, or rerun the command with `--yes`.'
  ),
  SINK_BEHIND: refusal(
    926,
    'A sink lacks events. After a new tenant, no slot could move until the sink has them.',
    'Nothing was changed. Repair or remove the sink, and resolve its refused events: see `ringset app events sinks`.'
  ),
  SET_ALIVE: refusal(
    162,
    'The set has a leader or can elect one, so it is not lost.',
    'If the set has a leader, `ringset set remove` moves its slots away without data loss. If it has none, wait for the election.'
  ),
  NO_SURVIVOR: temporaryRefusal(
    163,
    'No replica of the set that holds data responds.',
    'Start a node whose data folder still exists. If no data folder exists, see docs/operate/recovery.md.'
  ),
  SURVIVOR_BEHIND: refusal(
    164,
    'Another reachable replica has newer data than the given one, so avoidable data loss would follow.',
    'Omit `--history-of`. If the other replica must not be used, stop its node first.'
  ),
  HISTORIES_DIVERGED: refusal(
    990,
    'Replicas of a group have different histories, because some were started from older folders.',
    'Run `ringset recover` to see which node has what, and choose a history with `--history-of`.'
  ),
  PLAN_UNCONFIRMED: refusal(
    991,
    'The command cannot be undone and needs a confirmation.',
    'Read the plan, and rerun the command with `--yes`.'
  ),
  LOSS_NOT_ACCEPTED: refusal(
    165,
    'The command may lose acknowledged messages and needs explicit consent.',
    'Read the output of the command, switch off the machines that it names as not responding, and rerun it with `--yes`.'
  ),
  HISTORY_INVALID: refusal(
    120,
    'A line of the history has an invalid format.',
    'Compare the line with docs/reference/history-format.md. The last line may be incomplete if the run was interrupted.'
  ),
  DRILL_UNABLE: refusal(
    126,
    'This cluster or machine does not support a step of the scenario.',
    'Remove what the message names, choose another scenario, or omit the option.'
  ),
  RECORD_DAMAGED: refusal(
    169,
    'A file in which a command records its processes or changes is malformed.',
    'No messages are affected. For `cluster.json`, end the processes of the nodes, delete the file, and run `ringset up`. For `drill.json`, delete the file; `ringset status` then shows nodes that are down and gateways that are draining.'
  ),
  NOT_JOINING: refusal(
    132,
    'The node runs no replica of the group that is waiting to be added.',
    'Give the node a router role of the set, or an arbiter role, with a new number and `join: true`, and start it. Its folder must have no data of an earlier replica of the group.'
  ),
  ZONE_DECIDES: temporaryRefusal(
    142,
    'After the change, the failure of one zone would cost the group its majority.',
    'Choose a node in another zone, or use `--force`.'
  ),
  ZONE_UNKNOWN: refusal(
    936,
    'No node of the cluster is in this zone.',
    'See `ringset status` for the zones of the nodes.'
  ),
  ZONE_NEEDED: temporaryRefusal(
    937,
    'The other zones lack a majority, a role or the capacity to do the work of this zone.',
    'Repair or add nodes in the other zones. With `--force`, the work that can move does so.'
  ),
  NOT_LOCAL: refusal(
    581,
    'Test traffic and faults need a cluster that `ringset up` has started.',
    'For other clusters, use `ringset chaos run --attach`.'
  ),
  CONSOLE_SECRET_WRONG: refusal(
    661,
    'The secret of the console is missing or wrong.',
    'Open the link that `ringset console` prints.'
  ),
  LAST_ENTRY_POINT: refusal(
    582,
    'This node has the last working entry point, so the console could not restore it.',
    'Restore another entry point first, or use `ringset node`.'
  ),
  ACTION_IN_PROGRESS: temporaryRefusal(
    583,
    'Another long action of the console is running.',
    'Wait for its end, or stop it.'
  ),
  SET_NOT_PREPARED: refusal(
    584,
    'The configuration has no new set, and the console cannot start nodes on other machines.',
    'Add the set and its roles to the configuration of all machines, and start or restart their nodes. Then add it here. See docs/operate/machines.md.'
  ),
  BACKUP_HAS_NO_ROOM: refusal(
    585,
    'The disk for backups of the console has less than twice `storage.reserveBytes` free.',
    'Delete old backups, or set `console.backupFolder` to a folder on another disk.'
  )
} as const satisfies Record<string, ErrorCodeEntry>
