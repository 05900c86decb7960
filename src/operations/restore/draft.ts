/*
 * The *draft* is a private directory with the configuration, secrets and data of the restored
 * cluster. It is complete before the plan is shown, so a bad backup or configuration is found while
 * the former cluster still serves.
 */

import { createHash } from 'node:crypto'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { dataFolder, loadConfig, readCredential, readYaml } from '@ringset/control/config'
import { editedTextOf, textOf } from '@ringset/control/machine'
import { createTurnSecret } from '#deploy/coturn.ts'
import { addressesOf, publicHostOf, readDeployment } from '#deploy/deploy.ts'
import {
  changeSetup,
  hostOfUrl,
  hostsOf,
  pathsOf,
  readSetup,
  write
} from '#deploy/deploy-folder.ts'
import { type ConfigEdit, edited, withPublicAddresses } from '#deploy/edits.ts'
import { addRecoveryKey, type RecoveryBundle, readBundle } from '#deploy/recovery-key.ts'
import { differences, type Sources } from '#deploy/revisions.ts'
import { storeKeyName } from '#deploy/seaweedfs.ts'
import { installSigningKeys, retirementLines, type SigningKey } from '#deploy/signing-keys.ts'
import { addStore } from '#deploy/store-choice.ts'
import { earlierConfig, modernized } from '#machines/earlier-config.ts'
import type { StoredBundle } from './backup-source.ts'

/** The operator's options for a restore. */
export interface RestoreRequest {
  /** The backup to restore: a folder, a name in the repository, or `latest`. */
  readonly backup: string
  /** Default: the target's configuration, or else the backup's. */
  readonly configFile?: string | undefined
  /** A folder with the original's secrets, which takes the place of the recovery bundle. */
  readonly secretsDirectory?: string | undefined
  /** Replaces the target's cluster secret with the backup's. */
  readonly adoptsSecret?: boolean | undefined
  /** A deployment's machines, if they have changed. */
  readonly hosts?: readonly string[] | undefined
  readonly isTrial?: boolean | undefined
  readonly isBreakIn?: boolean | undefined
  readonly acceptsLoss?: boolean | undefined
}

/** Notes to display with the plan. */
export interface PlanNotes {
  readonly steps: string[]
  readonly warnings: string[]
}

/** The draft's configuration and secrets before any host or key was changed. */
export const originalOf = (draft: string): string => join(dirname(draft), 'original')

export const isDeployment = (directory: string): boolean => existsSync(pathsOf(directory).revisions)

/**
 * Writes the configuration and the secrets into the draft. Throws USAGE and SECRET_MISSING.
 * @param directory the target's folder, which is only read.
 * @param stored the recovery bundle from the repository, if there is one.
 * @param keys the signing keys of the operator's recovery keys.
 */
export async function writeDraft(
  directory: string,
  draft: string,
  request: RestoreRequest,
  stored: StoredBundle | undefined,
  keys: readonly SigningKey[] = []
): Promise<PlanNotes> {
  const { sources, revisions } = chooseBundle(directory, request, stored)
  if (sources['cluster.yaml'] === undefined) {
    const text = `neither ${directory} nor this backup has a configuration: specify your copy of the cluster's folder with --secrets, or a file with --config`
    throw new RingsetError('USAGE', text)
  }
  if (sources.secret === undefined && !request.isTrial && !request.isBreakIn) {
    const text = `neither ${directory} nor this backup has the secrets: specify their folder with --secrets. If they are lost, --break-in creates new ones`
    throw new RingsetError('USAGE', text)
  }
  for (const folder of [draft, originalOf(draft)]) {
    for (const [name, content] of Object.entries(sources))
      write(join(folder, name), Buffer.from(content, 'base64'))
    if (revisions !== '') write(pathsOf(folder).revisions, revisions)
  }
  const notes: PlanNotes = { steps: [], warnings: [] }
  if (sources['cluster.yaml'] === stored?.sources['cluster.yaml']) {
    const { text, changes } = modernized(readYaml(pathsOf(draft).config))
    for (const folder of [draft, originalOf(draft)]) write(pathsOf(folder).config, text)
    notes.warnings.push(...changes)
  }
  if (revisions !== '') await moveHosts(draft, request.hosts, notes)
  else if (request.hosts) throw new RingsetError('USAGE', '--hosts is only valid for deployments')
  if (request.isBreakIn) {
    await replaceKeys(directory, draft, keys, notes)
    const changes = stored ? differences(stored.sources, sources) : []
    if (changes.length > 0)
      notes.warnings.push(
        `Check that you made these changes since the backup: ${changes.join('; ')}`
      )
  }
  await installSigningKeys(draft, loadConfig(configFileOf(draft)).backup.recipients, keys)
  if (stored && request.secretsDirectory === undefined)
    notes.warnings.push(...bundleWarnings(readBundle(directory), draft, sources, stored))
  return notes
}

/** Names what the draft takes from an unverified bundle, and a secret that it does not take. */
function bundleWarnings(
  { sources: own, revisions }: RecoveryBundle,
  draft: string,
  chosen: Sources,
  stored: StoredBundle
): string[] {
  const final = readBundle(draft).sources
  const contentOf = (name: string) => Buffer.from(stored.sources[name]!, 'base64')
  const taken = [...new Set(stored.unverified)].filter(name => {
    // The configuration is edited after it is chosen, whereas `--break-in` replaces the keys.
    const content = name.endsWith('.yaml') ? chosen[name] : final[name]
    return content === stored.sources[name] && content !== own[name]
  })
  const warnings = taken.map(name => {
    const sum = createHash('sha256').update(contentOf(name)).digest('hex').slice(0, 16)
    const kind = /\.([cm]?[jt]s|node|wasm)$|^secrets\/environment$/.test(name) ? 'code' : 'file'
    return `Installs the unverified ${kind} ${name} (SHA-256 ${sum}).`
  })
  if (taken.includes('cluster.yaml')) {
    const text = `${contentOf('cluster.yaml')}`
    const config = earlierConfig(isDeployment(draft) ? withPublicAddresses(text) : text)
    const fields = config && {
      'hook.module': config.hook.module,
      'hook.url': config.hook.url,
      'backup.to': config.backup.to,
      'backup.recipients': config.backup.recipients.join(', '),
      'the hosts': hostsOf(config).join(', ')
    }
    for (const [field, value] of Object.entries(fields ?? {}))
      if (value) warnings.push(`The unverified configuration sets ${field} to ${value}.`)
  }
  const isSpare = revisions !== '' && revisions.split('\n')[0] !== stored.revisions.split('\n')[0]
  if (isSpare && final.secret === own.secret && own.secret !== stored.sources.secret)
    warnings.push(
      "This deployment keeps its own cluster secret. To use the backup's, add --adopt-secret."
    )
  return warnings
}

/**
 * Prefers the target's own files, which are newer than any backup, unless an option overrides them.
 */
function chooseBundle(
  directory: string,
  { configFile, secretsDirectory, adoptsSecret, isTrial, hosts }: RestoreRequest,
  stored: RecoveryBundle | undefined
): RecoveryBundle {
  if (secretsDirectory !== undefined) readCredential(dataFolder(secretsDirectory).secretFile)
  const kept = secretsDirectory === undefined ? stored : readBundle(secretsDirectory)
  const own = readBundle(directory)
  const isNew = (host: string) => !hostsOf(readDeployment(directory).config).includes(host)
  if (own.revisions !== '' && (configFile !== undefined || (isTrial && hosts?.some(isNew)))) {
    const text = `${directory} already contains a deployment: specify a new folder for the other cluster with --data`
    throw new RingsetError('USAGE', text)
  }
  const base = own.sources.secret === undefined && kept ? kept : own
  // A deployment that has lost only its secret keeps its other files.
  const sources = { ...base.sources, ...(own.revisions === '' ? {} : own.sources) }
  if (adoptsSecret && kept?.sources.secret === undefined)
    throw new RingsetError('USAGE', 'this backup has no secret: specify its folder with --secrets')
  if (kept?.sources.secret && (secretsDirectory !== undefined || adoptsSecret))
    sources.secret = kept.sources.secret
  if (configFile !== undefined) loadConfig(configFile)
  const config = configFile ? readFileSync(configFile, 'base64') : own.sources['cluster.yaml']
  if (config !== undefined) return { ...own, sources: { ...sources, 'cluster.yaml': config } }
  return { sources: { ...kept?.sources, ...sources }, revisions: kept?.revisions ?? '' }
}

function editConfig(draft: string, edit: ConfigEdit): void {
  const path = pathsOf(draft).config
  write(path, edited(readYaml(path), edit))
}

/**
 * Reassigns the nodes of each lost machine to a new machine. A machine that stays keeps its nodes.
 */
async function moveHosts(
  draft: string,
  wanted: readonly string[] | undefined,
  { steps, warnings }: PlanNotes
): Promise<void> {
  if (wanted === undefined) return
  const { config, setup } = readDeployment(draft)
  const before = hostsOf(config)
  const publicUrl = config.entry.publicUrl!
  const publicHost = await publicHostOf({ hosts: wanted, publicUrl, acme: setup.acme })
  const after = wanted.map(host => (host === hostOfUrl(publicUrl) && publicHost) || host)
  if (new Set(after).size !== before.length) {
    const text = `--hosts must list one machine for each of ${before.join(', ')}. For another layout, restore into a folder from \`ringset deploy init\``
    throw new RingsetError('USAGE', text)
  }
  const added = after.filter(host => !before.includes(host))
  const lost = before.filter(host => !after.includes(host))
  const moves = new Map(lost.map((host, i) => [host, added[i]!]))
  const addProxies = (await Promise.all(after.map(addressesOf))).flat()
  const former = (await Promise.all(lost.map(addressesOf))).flat()
  const removeProxies = former.filter(address => !addProxies.includes(address))
  editConfig(draft, { moveHosts: { moves, publicHost }, addProxies, removeProxies })
  changeSetup(draft, { seaweedfs: setup.seaweedfs?.map(host => moves.get(host) ?? host) })
  for (const { id } of config.nodes.filter(({ host }) => moves.has(host)))
    rmSync(dataFolder(draft).issuedFile('node', id), { force: true })
  for (const [from, to] of moves) steps.push(`move the nodes of ${from} to ${to}`)
  if (setup.seaweedfs?.some(host => moves.has(host)))
    steps.push('start SeaweedFS empty, and keep what remains of it with the former data')
  warnings.push(`${hostOfUrl(publicUrl)} must resolve to ${after.join(', ')}.`)
  const known = ['127.0.0.1', ...addProxies, ...removeProxies]
  const others = config.cluster.proxies.filter(address => !known.includes(address))
  if (others.length > 0)
    warnings.push(`\`proxies\` in cluster.yaml still trusts ${others.join(', ')}.`)
  if (config.cluster.relays.length > 0)
    warnings.push('Afterwards, update each relay with `ringset deploy relay init`.')
}

/**
 * Replaces every key that ringset has generated. Later steps recreate the keys that are deleted
 * here.
 */
async function replaceKeys(
  directory: string,
  draft: string,
  keys: readonly SigningKey[],
  notes: PlanNotes
): Promise<void> {
  const generated = ['secret', 'credential', 'pki', 'store', 'public/acme-key.pem']
  for (const name of [...generated, `secrets/${storeKeyName}`])
    rmSync(join(draft, name), { recursive: true, force: true })
  const { seaweedfs, coturn } = readSetup(draft)
  if (seaweedfs) addStore(draft, { kind: 'seaweedfs' }, seaweedfs)
  if (coturn) createTurnSecret(draft)
  notes.steps.push('replace the cluster secret and the CA, which signs all users out')
  notes.warnings.push(
    'Back ends, relays, operators and Prometheus need new certificates, and services that create tokens need the new secret.',
    'Replace the API keys yourself, and also the keys of the public certificate, S3, databases, the identity provider and webhooks.'
  )
  const { recipients } = loadConfig(configFileOf(draft)).backup
  if (recipients.length === 0) return
  // Use a new recovery key, or an intruder with the old key could read the new secrets in the next
  // backup.
  const { recoveryKey } = pathsOf(draft)
  write(recoveryKey, editedTextOf(pathsOf(directory).recoveryKey) ?? '')
  editConfig(draft, { recipients: [await addRecoveryKey(recoveryKey)] })
  // Retire the old keys, because the intruder could copy their signing keys from a server.
  const retired = retirementLines([...recipients, ...keys.map(key => key.recipient)], Date.now())
  write(recoveryKey, `${textOf(recoveryKey)}${retired}`)
  notes.steps.push('replace the recovery key; earlier backups still need the old one')
}

/** Writes the draft's configuration as the nodes will read it, and returns that file. */
export function configFileOf(draft: string): string {
  const { configFile } = dataFolder(draft)
  const text = isDeployment(draft) ? readDeployment(draft).text : readYaml(pathsOf(draft).config)
  write(configFile, text)
  return configFile
}

/** Copies the draft's configuration and secrets into the target's folder. May be retried. */
export function adoptDraft(directory: string, draft: string, replacedName: string): void {
  const key = editedTextOf(pathsOf(draft).recoveryKey)
  if (key !== undefined) write(pathsOf(directory).recoveryKey, key)
  const before = readBundle(directory).sources
  const { sources, revisions } = readBundle(draft)
  for (const name of Object.keys({ ...before, ...sources })) {
    if (before[name] === sources[name]) continue
    const file = name === 'cluster.yaml' && revisions === '' ? 'config.yaml' : name
    if (before[name] !== undefined)
      write(join(directory, replacedName, file), Buffer.from(before[name], 'base64'))
    if (sources[name] === undefined) rmSync(join(directory, file))
    else write(join(directory, file), Buffer.from(sources[name], 'base64'))
  }
  if (revisions !== '' && !isDeployment(directory)) write(pathsOf(directory).revisions, revisions)
}
