import { type ErrorCodeEntry, entry, refusal, temporaryRefusal } from '../error-code-entry.ts'

/** Errors for operators of several machines: supervisors, and the recovery of the arbiters. */
export const machineErrors = {
  SUPERVISED: refusal(
    390,
    'A supervisor such as systemd runs the nodes of this data folder.',
    'Start and stop the nodes with the supervisor. `ringset set` needs `-c FILE`.'
  ),
  NOT_SUPERVISED: refusal(
    391,
    'The node has no supervisor that would start it again.',
    'Run `ringset roll` on the machine of the node, with its data folder as `--data`.'
  ),
  RESTART_FAILED: entry(
    392,
    'unknown',
    true,
    'The supervisor did not restart the node.',
    'Read the log of the node at its supervisor, which must start a process again after exit code 75. Start the node, then retry the command.'
  ),
  ARBITERS_ALIVE: refusal(
    393,
    'The arbiters have a leader or can elect one, so they need no recovery.',
    'Replace a dead arbiter with `ringset arbiter add`, `promote` and `remove`. If there is no leader, check the network between the arbiters.'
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
    'Use the folder that has made the last change, or rebuild it with `ringset deploy pull --from HOST`.'
  ),
  COPY_UNCONFIRMED: refusal(
    762,
    'The machines have different copies of the deployment, or theirs has other keys or code than the folder.',
    'Nothing was changed. If you have made these changes, rerun the command with `--accept` and the id of that copy. Otherwise accept the copy that you know, and replace the machines that have another one.'
  ),
  PROMISE_WEAKENED: refusal(
    763,
    'After this change, the deployment would survive fewer losses.',
    'Nothing was changed. If you want that, rerun the command with `--accept-risk`. See docs/operate/promises.md.'
  ),
  BACKUP_NEEDED: refusal(
    767,
    'An upgrade of a deployment becomes final only after a backup.',
    'The cluster version has not changed. Repair the backup, then run `ringset upgrade --finalize`. If you have another backup, add `--accept-risk`.'
  ),
  CHANGE_WITHOUT_EFFECT: refusal(
    766,
    'A change of the configuration file would not take effect.',
    'Nothing was changed. Undo that edit. docs/operate/promises.md lists such settings.'
  ),
  DEPLOYED: refusal(
    764,
    'The command controls the processes of `up`, and the nodes of a deployment are services.',
    'On a machine, `systemctl stop ringset.target` stops its nodes, and `start` starts them. With the folder of the deployment, `ringset deploy install` starts all, `ringset roll` restarts them, `ringset set` changes the sets, `ringset chaos run --attach` injects faults, and `ringset deploy uninstall` stops all.'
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
  )
} as const satisfies Record<string, ErrorCodeEntry>
