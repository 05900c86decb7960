import { existsSync } from 'node:fs'
import {
  type BackupSettings,
  checkConfigText,
  configurationId,
  type DataFolder,
  installed
} from '@ringset/control/config'
import { adviceFor, type Finding, shortList, withoutReplaced } from '@ringset/control/health'
import type { ClusterSample } from '@ringset/control/interface'
import { textOf } from '@ringset/control/machine'
import { pathsOf } from '../deploy/deploy-folder.ts'
import { withPublicAddresses } from '../deploy/edits.ts'
import { missingKeyAdvice } from '../deploy/recovery-key.ts'
import { uninstalledNames } from '../deploy/revisions.ts'
import { installedSigningKeys, signingKeysName, unsignedAdvice } from '../deploy/signing-keys.ts'
import { holderLives } from '../launch/launch-lock.ts'
import { fail, warn } from './finding.ts'

/**
 * Runs the deployment checks. They apply only to a deployment folder, or to the data directory of a
 * deployed machine.
 */
export function deploymentChecks(folder: DataFolder, sample: ClusterSample): Finding[] {
  if (folder.changeFile === installed.change) return unfinishedChange(folder)
  if (!existsSync(folder.connectFile)) return []
  const unfinished = unfinishedChange(folder)
  if (unfinished.length > 0) return unfinished
  const members = withoutReplaced(sample)
  return [
    ...uninstalledEdits(folder, members),
    ...uninstalledFiles(folder, members),
    ...missingKey(folder)
  ]
}

function missingKey(folder: DataFolder): Finding[] {
  const text = withPublicAddresses(textOf(pathsOf(folder.root).config) ?? '')
  const backup = checkConfigText(text).config?.backup
  if (backup?.to === undefined) return []
  if (backup.recipients.length > 0) return missingSigningKeys(folder, backup)
  return [warn('backups', missingKeyAdvice.text, missingKeyAdvice.remedy)]
}

/** Reports recovery keys whose signing key is not among the cluster's `secrets`. */
export function missingSigningKeys(secrets: DataFolder, backup: BackupSettings): Finding[] {
  const advice = unsignedAdvice(backup.recipients, installedSigningKeys(secrets.root))
  return advice ? [warn('backups', advice.text, advice.remedy)] : []
}

/**
 * Reports keys, certificates and secrets that are not installed yet. Nodes report only the revision
 * of these files, not their contents.
 */
function uninstalledFiles({ root }: DataFolder, sample: ClusterSample): Finding[] {
  const revisions = sample.nodes.flatMap(({ status }) => status?.installedRevision || [])
  const changed = uninstalledNames(root, Math.min(...revisions))
  if (changed.length === 0) return []
  const text = `changes in ${root} are not installed: ${changed.join(', ')}`
  // An upgrade adds the signing key by itself, and a partly upgraded cluster is healthy.
  const report = changed.every(name => name === `pki/${signingKeysName}`) ? warn : fail
  return [report('configuration', text, adviceFor(sample).install)]
}

/** Reports edits that have not been installed. The edited file exists only on this computer. */
function uninstalledEdits({ root }: DataFolder, sample: ClusterSample): Finding[] {
  const path = pathsOf(root).config
  const text = textOf(path)
  if (text === undefined) return []
  let id = ''
  try {
    id = configurationId(withPublicAddresses(text))
  } catch {
    // Treat invalid YAML as different from every installed configuration.
  }
  const others = sample.nodes.filter(({ status }) => (status?.configurationId || id) !== id)
  if (others.length === 0) return []
  const finding = `${path} differs from the file of ${shortList(others.map(node => node.id))}`
  const remedy = `${adviceFor(sample).install}; if this folder is outdated, run \`ringset deploy pull\``
  return [fail('configuration', finding, remedy)]
}

function unfinishedChange({ changeFile, rollLockFile }: DataFolder): Finding[] {
  const text = textOf(changeFile)
  if (text === undefined) return []
  const { command, done, steps } = JSON.parse(text)
  const place = `step ${done + 1} of ${steps.length}`
  if (holderLives(textOf(rollLockFile) ?? '')) {
    return [warn('change', `\`${command}\` is at ${place}`, 'wait for it to finish')]
  }
  const finding = `a change is unfinished at ${place}: resume it with \`${continuationOf(command)}\``
  return [
    fail('change', finding, 'run that command on the computer that has the deployment folder')
  ]
}

/** Returns the command that resumes a change. `ringset set` does not need `--yes`. */
export function continuationOf(command: string): string {
  return command.startsWith('ringset set ') ? command : `${command} --yes`
}
