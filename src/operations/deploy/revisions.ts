import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { parseJson } from '@ringset/base/input'
import { textOf } from '@ringset/control/machine'
import { z } from 'zod'
import { pathsOf, write } from './deploy-folder.ts'
import { signingKeysName } from './signing-keys.ts'

/*
 * The file `revisions` has a line for each state that the folder has had: a hash of its sources.
 * Each machine keeps that file and the sources. A folder may change a machine only if the machine's
 * revisions are a prefix of its own. This stops an outdated copy of the folder, which a counter
 * would accept after enough edits.
 */

/**
 * The deployment's source files. All other files are derived from them or are only used locally.
 */
const sourceNames = 'cluster.yaml setup.yaml secret credential pki public secrets store turn'.split(
  ' '
)

const isSource = (path: string): boolean =>
  sourceNames.includes(path.split('/')[0]!) && !path.split('/').includes('..')

export const sourcesSchema = z.record(z.string().refine(isSource), z.base64())

/** Each file's base64 content, by path. */
export type Sources = z.infer<typeof sourcesSchema>

export function readSources(directory: string, names = sourceNames): Sources {
  const filesAt = (name: string): [string, string][] => {
    const path = join(directory, name)
    if (!existsSync(path)) return []
    if (!statSync(path).isDirectory()) return [[name, readFileSync(path, 'base64')]]
    return readdirSync(path)
      .sort()
      .flatMap(inner => filesAt(`${name}/${inner}`))
  }
  return Object.fromEntries(names.flatMap(filesAt))
}

/** Parses the deployment's sources. Returns undefined if the text is empty or damaged. */
export function parseSources(text: string): Sources | undefined {
  return sourcesSchema.safeParse(parseJson(text)).data
}

/** The sources from which the machine folders were last written. */
export function generatedSources(directory: string): Sources | undefined {
  const { machines } = pathsOf(directory)
  const [host] = existsSync(machines) ? readdirSync(machines) : []
  return host === undefined
    ? undefined
    : parseSources(textOf(join(machines, host, 'sources.json')) ?? '')
}

/** Returns the changed files that are installed on machines, excluding the configuration. */
function changedFiles(before: Sources, after: Sources): string[] {
  const isForMachines = (name: string): boolean =>
    // Node certificates are added and removed along with configuration changes.
    name.startsWith('pki/node-')
      ? name in before && name in after
      : name === `pki/${signingKeysName}` ||
        /^(secret|credential|setup\.yaml|secrets\/.*|(pki\/ca|public\/(certificate|key))\.pem)$/.test(
          name
        )
  return Object.keys({ ...before, ...after }).filter(
    name => isForMachines(name) && before[name] !== after[name]
  )
}

const changedAtSchema = z.record(z.string(), z.number())

/** Maps each installed file to the revision that last changed it. */
function readChangedAt(directory: string): Record<string, number> {
  return changedAtSchema.safeParse(parseJson(textOf(pathsOf(directory).changedAt))).data ?? {}
}

/** The files that have changed since the machine folders were written. */
function editedNames(directory: string): string[] {
  const generated = generatedSources(directory)
  return generated ? changedFiles(generated, readSources(directory)) : []
}

/**
 * Returns the keys, certificates and secrets that are known to be outdated on some machine.
 * @param installedRevision the lowest revision on any machine.
 */
export function uninstalledNames(directory: string, installedRevision: number): string[] {
  const later = Object.entries(readChangedAt(directory))
    .filter(([, revision]) => revision > installedRevision)
    .map(([name]) => name)
  return [...new Set([...later, ...editedNames(directory)])]
}

export const readRevisions = (directory: string): string =>
  textOf(pathsOf(directory).revisions) ?? ''

/**
 * Adds a revision if the sources have changed. Returns the files for each machine. Must be called
 * before the machine folders are written.
 */
export function recordRevision(directory: string): Record<string, string> {
  const sources = JSON.stringify(readSources(directory))
  const line = `${createHash('sha256').update(sources).digest('hex').slice(0, 16)}\n`
  const before = readRevisions(directory)
  const revisions = before.endsWith(line) ? before : before + line
  write(pathsOf(directory).revisions, revisions)
  recordChanges(directory, editedNames(directory))
  return { revisions, 'sources.json': sources }
}

/** After a folder is rebuilt, records which files differ from a machine's `other` sources. */
export function recordDifferences(directory: string, other: Sources): void {
  recordChanges(directory, changedFiles(other, readSources(directory)))
}

/** Attributes the changes of these files to the newest revision. */
function recordChanges(directory: string, names: readonly string[]): void {
  const changedAt = readChangedAt(directory)
  const revision = readRevisions(directory).split('\n').length - 1
  for (const name of names) changedAt[name] = revision
  write(pathsOf(directory).changedAt, JSON.stringify(changedAt))
}

/**
 * Describes the differences. Lists changed lines for the configuration and the plan, and only the
 * file name for anything else.
 */
export function differences(before: Sources, after: Sources): string[] {
  const linesOf = (content: string) => `${Buffer.from(content, 'base64')}`.split('\n')
  return Object.keys({ ...before, ...after }).flatMap(name => {
    const old = before[name]
    const next = after[name]
    if (old === next) return []
    if (old === undefined || next === undefined)
      return `${name} is ${next === undefined ? 'removed' : 'new'}`
    if (!['cluster.yaml', 'setup.yaml', 'change.json'].includes(name)) return `${name} is replaced`
    const removed = linesOf(old)
    const added = linesOf(next).filter(line => {
      const at = removed.indexOf(line)
      if (at >= 0) removed.splice(at, 1)
      return at < 0
    })
    return [`${name}:`, ...removed.map(line => `- ${line}`), ...added.map(line => `+ ${line}`)]
  })
}
