import { createHash } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync
} from 'node:fs'
import { dirname, join } from 'node:path'
import { lock } from './process-lock.ts'

export interface BuildOptions {
  /** The folder that contains `dist`. */
  readonly root: string
  /** Files and folders below `root` that determine the result. Tests in them are ignored. */
  readonly inputs: readonly string[]
  /** Writes the complete content of `dist` into an empty folder. */
  build(folder: string): Promise<void>
  /** Whether a process may still load files of an earlier build. */
  mayBeRunning(): boolean
}

/** Describes a complete build. It is absent while the files of `dist` are replaced. */
interface Manifest {
  readonly fingerprint: string
  readonly files: readonly string[]
}

const manifestName = 'build.json'
/**
 * The staging folder is a sibling of `dist`, so it is on the same file system and has the same
 * relative paths to the sources.
 */
const stagingPrefix = '.ringset-build-'
/** Entry files reference the other files, so they are replaced last. */
const entryFile = /(^|\/)(ringset\.js|index\.html|service-worker\.js)$/

/**
 * Builds `dist` unless it is current. Each file is replaced atomically, and a failed build changes
 * nothing. Concurrent calls share one build. An interrupted build is repaired by the next call.
 */
export async function updateDist(options: BuildOptions): Promise<void> {
  const { root, inputs } = options
  const dist = join(root, 'dist')
  if (isCurrent(dist, fingerprintOf(root, inputs))) return
  await using _lock = await lock(join(root, 'node_modules/.cache/ringset-build-lock'))
  const fingerprint = fingerprintOf(root, inputs)
  if (isCurrent(dist, fingerprint)) return

  for (const name of readdirSync(root)) {
    if (name.startsWith(stagingPrefix)) remove(join(root, name))
  }
  const staging = mkdtempSync(join(root, stagingPrefix))
  try {
    await options.build(staging)
    const files = filesOf(staging, readdirSync(staging))
    remove(join(dist, manifestName))
    moveFiles(staging, dist, files)
    if (!options.mayBeRunning()) removeOthers(dist, files)
    // Do not mark the build as current if an input changed meanwhile, because the output may
    // reflect either version.
    if (fingerprintOf(root, inputs) !== fingerprint) return
    const manifest: Manifest = { fingerprint, files }
    writeFileSync(join(staging, manifestName), JSON.stringify(manifest))
    moveFiles(staging, dist, [manifestName])
  } finally {
    remove(staging)
  }
}

function isCurrent(dist: string, fingerprint: string): boolean {
  try {
    const built = JSON.parse(readFileSync(join(dist, manifestName), 'utf8')) as Manifest
    return built.fingerprint === fingerprint && built.files.every(f => existsSync(join(dist, f)))
  } catch {
    return false
  }
}

/** Hashes file contents, because a checkout or copy changes modification times. */
function fingerprintOf(root: string, inputs: readonly string[]): string {
  const hash = createHash('sha256')
  for (const path of filesOf(root, inputs)) {
    if (path.endsWith('.test.ts')) continue
    const content = readFileSync(join(root, path))
    hash.update(`${path}\0${content.length}\0`).update(content)
  }
  return hash.digest('hex')
}

/** The files at or below `paths`, sorted and relative to `root`. */
function filesOf(root: string, paths: readonly string[]): string[] {
  return paths.toSorted().flatMap(path => {
    const stats = statSync(join(root, path), { throwIfNoEntry: false })
    if (!stats?.isDirectory()) return stats?.isFile() ? [path] : []
    const children = readdirSync(join(root, path)).map(name => join(path, name))
    return filesOf(root, children)
  })
}

function moveFiles(from: string, to: string, files: readonly string[]): void {
  const entries = files.filter(file => entryFile.test(file))
  for (const file of [...files.filter(file => !entries.includes(file)), ...entries]) {
    mkdirSync(dirname(join(to, file)), { recursive: true })
    renameSync(join(from, file), join(to, file))
  }
}

/** Removes the files of earlier builds from the folders that this build has written. */
function removeOthers(dist: string, files: readonly string[]): void {
  const current = new Set(files)
  const folders = new Set(files.map(file => file.split('/')[0]!))
  for (const file of filesOf(dist, [...folders])) if (!current.has(file)) remove(join(dist, file))
}

function remove(path: string): void {
  rmSync(path, { recursive: true, force: true, maxRetries: 3 })
}
