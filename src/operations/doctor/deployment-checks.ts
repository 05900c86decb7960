import { existsSync } from 'node:fs'
import { type DataFolder, installed } from '../../config/data-folder.ts'
import { textOf } from '../../config/text-of.ts'
import type { ClusterSample } from '../../services/control/cluster-control.ts'
import { holderLives } from '../launch/launch-lock.ts'
import { type Finding, fail, warn } from './finding.ts'

/** Empty unless the folder is that of a deployment, or the data folder of one of its machines. */
export function deploymentChecks(folder: DataFolder, { nodes }: ClusterSample): Finding[] {
  if (folder.changeFile !== installed.change && !existsSync(folder.connectFile)) return []
  const hasBackups = nodes.some(
    ({ status }) =>
      status?.metrics.backup_scheduled || status?.metrics.backup_last_success_timestamp_seconds
  )
  const remedy = 'set `backup.to`: see docs/operate/one-server.md#backups'
  return [
    ...unfinishedChange(folder),
    ...(hasBackups ? [] : [warn('backups', 'there is no backup, and none is scheduled', remedy)])
  ]
}

function unfinishedChange({ changeFile, rollLockFile }: DataFolder): Finding[] {
  const text = textOf(changeFile)
  if (text === undefined) return []
  const { command, done, steps } = JSON.parse(text)
  const place = `step ${done + 1} of ${steps.length}`
  if (holderLives(textOf(rollLockFile) ?? '')) {
    return [warn('change', `\`${command}\` is at ${place}`, 'wait until it ends')]
  }
  const finding = `a change is unfinished at ${place}: continue it with \`${command} --yes\``
  return [fail('change', finding, 'run that command where the folder of the deployment is')]
}
