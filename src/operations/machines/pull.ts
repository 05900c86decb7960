import { createHash } from 'node:crypto'
import { existsSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join, posix, resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { RingsetError } from '@ringset/base'
import { installed } from '@ringset/control/config'
import { editedTextOf } from '@ringset/control/machine'
import { type Deployment, updateDeployment } from '../deploy/deploy.ts'
import { hostsOf, isHost, pathsOf, write } from '../deploy/deploy-folder.ts'
import { missingKeyAdvice } from '../deploy/recovery-key.ts'
import {
  differences,
  parseSources,
  readSources,
  recordDifferences,
  type Sources
} from '../deploy/revisions.ts'
import { earlierConfig } from './earlier-config.ts'
import type { Access } from './site.ts'
import { type Survey, survey } from './survey.ts'

/** A state of the deployment, and the machines that have it. */
interface Copy {
  /** A hash of everything that a pull adopts. It is computed here, so a machine cannot forge it. */
  readonly id: string
  readonly hosts: string[]
  readonly sources: Sources
  readonly revisions: string
  readonly change: string
}

/**
 * Rebuilds the folder of a deployment from its machines, and changes none of them. Without
 * `acceptedId`, all machines must have the same copy, with the keys and the code of the existing
 * folder. The longest list of revisions proves nothing, because root on one machine can write any
 * list. Throws COPY_UNCONFIRMED, MACHINE_FAILED and USAGE.
 * @returns `formerFolder`: where the previous folder was moved.
 */
export async function pullDeployment(
  access: Access,
  host: string,
  acceptedId?: string
): Promise<Deployment & { readonly formerFolder: string | undefined }> {
  const { directory } = access
  const root = resolve(directory)
  const isUsed = existsSync(root) && readdirSync(root).length > 0
  if (isUsed && !existsSync(pathsOf(root).config)) {
    throw new RingsetError('USAGE', `${directory} is neither empty nor a deployment folder`)
  }
  const own = isUsed ? readSources(root) : undefined
  const copies = await readCopies(access, host)
  const { sources, revisions, change } = chooseCopy(access, copies, own, acceptedId)
  const draft = mkdtempSync(`${root}.new-`)
  const formerFolder = isUsed ? `${root}.before-${Date.now()}` : undefined
  try {
    for (const [name, content] of Object.entries(sources))
      write(join(draft, name), Buffer.from(content, 'base64'))
    write(pathsOf(draft).revisions, revisions)
    for (const copy of copies) recordDifferences(draft, copy.sources)
    if (change !== '') write(pathsOf(draft).change, change)
    const key = editedTextOf(pathsOf(root).recoveryKey)
    if (key !== undefined) write(pathsOf(draft).recoveryKey, key)
    const recipients = configIn(sources)?.backup.recipients ?? []
    if (recipients.length > 0 && !recipients.some(recipient => key?.includes(recipient))) {
      access.onWarning(
        `the machines do not have the recovery key. If it is lost, no backup can be restored: ${missingKeyAdvice.remedy}`
      )
    }
    if (formerFolder) renameSync(root, formerFolder)
    renameSync(draft, root)
  } finally {
    rmSync(draft, { recursive: true, force: true })
  }
  return { ...(await updateDeployment(directory)), formerFolder }
}

/**
 * Reads the deployment's copy on each machine, starting with `host`. That first copy alone
 * determines which other machines are queried.
 */
async function readCopies({ shell, onWarning }: Access, host: string): Promise<Copy[]> {
  const first = copyOf(await survey(shell, host))
  if (first === undefined) {
    const text = `${host} has no intact copy of a deployment`
    throw new RingsetError('USAGE', text)
  }
  const copies = [first]
  for (const name of hostsIn(first.sources).filter(name => name !== host)) {
    const found = await survey(shell, name).catch(({ message }: Error) => onWarning(message))
    const copy = found ? copyOf(found) : undefined
    if (found && copy === undefined) onWarning(`${name} has no intact copy of the deployment`)
    if (copy === undefined) continue
    const same = copies.find(({ id }) => id === copy.id)
    if (same === undefined) copies.push(copy)
    else same.hosts.push(name)
  }
  return copies
}

function copyOf({ host, revisions, change, ...found }: Survey): Copy | undefined {
  const sources = parseSources(found.sources)
  if (sources === undefined) return undefined
  const content = JSON.stringify([sources, revisions, change])
  const id = createHash('sha256').update(content).digest('hex').slice(0, 32)
  return { id, hosts: [host], sources, revisions, change }
}

/** Shows the differences. Throws COPY_UNCONFIRMED if the operator has to decide. */
function chooseCopy(
  { directory, onProgress }: Access,
  copies: readonly Copy[],
  own: Sources | undefined,
  acceptedId: string | undefined
): Copy {
  const [first, ...others] = copies as [Copy, ...Copy[]]
  const changes = own === undefined ? [] : differences(own, first.sources)
  const describe = (copy: Copy, base: string, lines: readonly string[]): string[] => [
    `copy ${copy.id} on ${copy.hosts.join(', ')}${lines.length > 0 ? `, compared with ${base}:` : ''}`,
    ...lines.map(line => `  ${line}`)
  ]
  const lines = [
    ...describe(first, directory, changes),
    ...others.flatMap(copy => describe(copy, `that on ${first.hosts[0]}`, compare(first, copy)))
  ]
  const accepted = copies.find(({ id }) => id === acceptedId)
  const doubt =
    acceptedId === undefined
      ? doubtAbout(copies, own)
      : accepted === undefined && `no machine has the copy ${acceptedId}`
  if (doubt) {
    throw new RingsetError('COPY_UNCONFIRMED', [doubt, ...lines].join('\n'), {
      copies: copies.map(({ id }) => id).join()
    })
  }
  if (changes.length + others.length > 0) lines.forEach(onProgress)
  return accepted ?? first
}

function compare(first: Copy, other: Copy): string[] {
  const lines = differences(first.sources, other.sources)
  if (other.change !== first.change) {
    const asFile = ({ change }: Copy) => ({ 'change.json': Buffer.from(change).toString('base64') })
    lines.push(...differences(asFile(first), asFile(other)))
  }
  if (other.revisions !== first.revisions) {
    lines.push(
      `it is ${other.revisions.startsWith(first.revisions) ? 'newer' : 'not newer'}, according to its own revision history`
    )
  }
  return lines
}

function doubtAbout(copies: readonly Copy[], own: Sources | undefined): string | undefined {
  if (copies.length > 1) return 'the machines have different copies of the deployment'
  const { sources, hosts, change } = copies[0]!
  if (own === undefined) {
    const isAlone = hosts.length < 2 && hostsIn(sources).length > 1
    return isAlone ? `no other machine confirms the copy on ${hosts[0]}` : undefined
  }
  if (!isDeepStrictEqual(trustedParts(own), trustedParts(sources))) {
    return 'this would replace the CA, the cluster secret, or code that the nodes run'
  }
  // A machine can claim to be the only one, and any field can redirect users to another server.
  const witnesses = hostsIn(own).filter(name => hosts.includes(name))
  const isConfirmed = witnesses.length >= Math.min(2, hostsIn(own).length)
  if (isConfirmed || (change === '' && isDeepStrictEqual(own, sources))) return undefined
  return 'too few of the machines in the folder confirm these changes'
}

function configIn(sources: Sources) {
  return earlierConfig(`${Buffer.from(sources['cluster.yaml'] ?? '', 'base64')}`)
}

function hostsIn(sources: Sources): string[] {
  const config = configIn(sources)
  return config === undefined ? [] : hostsOf(config).filter(isHost)
}

/** The keys that control cluster membership, and everything that can make a node run code. */
function trustedParts(sources: Sources) {
  const module = configIn(sources)?.hook.module
  const moduleName = module && `secrets/${posix.relative(installed.secrets, module)}`
  const pattern =
    /^(secret|\w+\/authority\.pem|pki\/ca\.pem|secrets\/environment)$|\.([cm]?[jt]s|node|wasm)$/
  const files = Object.entries(sources).filter(
    ([name]) => name === moduleName || pattern.test(name)
  )
  return { module, files: Object.fromEntries(files) }
}
