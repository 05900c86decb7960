import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { reasonOf } from '@ringset/base'
import {
  type ClusterConfig,
  changedFields,
  checkConfigFile,
  configurationId,
  contentId,
  describeProblem,
  homeZoneOf,
  installed,
  isDeployment,
  readYaml
} from '@ringset/control/config'

/** The current state of a node's configuration file. */
export interface PresentFile {
  /** The configuration in the file, or the startup configuration if the file cannot be used. */
  readonly config: ClusterConfig
  /** Identifies the file's content. Always set in deployments, which alone need it. */
  readonly id: string
  readonly unusable?: string
  /** The fields and files whose changes need a restart of this node. */
  readonly changed: readonly string[]
}

interface WatchOptions {
  /** The configuration that the node started with. */
  readonly config: ClusterConfig
  readonly nodeId: string
  /**
   * The path of the configuration file. Undefined if the configuration has not come from a file.
   */
  readonly configFile: string | undefined
  readonly secretsDirectory: string
}

const rereadMs = 1_000

/** Compares the files that a node has read at startup with their current content. */
export class ConfigWatch {
  readonly #options: WatchOptions
  /**
   * The contents of the hook's module and of the environment file at the start, by path. The node
   * reloads all other files automatically.
   */
  readonly #codeFiles: ReadonlyMap<string, string>
  #text: string | undefined
  #parsed: PresentFile
  #changedFiles: string[] = []
  #readAtMs = Number.NEGATIVE_INFINITY

  constructor(options: WatchOptions) {
    const { config, secretsDirectory } = options
    const paths = [config.hook.module ?? [], environmentFile(secretsDirectory)].flat()
    this.#options = options
    this.#codeFiles = new Map(paths.map(path => [path, contentOf(path)]))
    this.#parsed = { config, id: '', changed: [] }
    // If the text never changes, it is not checked a second time.
    const idOf = (text: string): string => (isDeployment(config) ? configurationId(text) : '')
    this.#readFile(text => ({ ...this.#parsed, id: idOf(text) }))
  }

  /** Reads the files at most once a second, unless `isUrgent`. */
  present(isUrgent = false): PresentFile {
    if (isUrgent || performance.now() - this.#readAtMs >= rereadMs) {
      this.#readAtMs = performance.now()
      this.#readFile(text => this.#compare(text))
      this.#changedFiles = [...this.#codeFiles].flatMap(([path, content]) =>
        contentOf(path) === content ? [] : path
      )
    }
    return { ...this.#parsed, changed: [...this.#parsed.changed, ...this.#changedFiles] }
  }

  /**
   * Counts the lines in the `revisions` file next to the configuration. Returns 0 if unreadable.
   */
  revision(): number {
    const { configFile } = this.#options
    if (configFile === undefined) return 0
    try {
      return readFileSync(join(dirname(configFile), 'revisions'), 'utf8').split('\n').length - 1
    } catch {
      return 0
    }
  }

  #readFile(examine: (text: string) => PresentFile): void {
    const { configFile, config } = this.#options
    if (configFile === undefined) return
    try {
      const text = readYaml(configFile)
      if (text !== this.#text) this.#parsed = examine(text)
      this.#text = text
    } catch (error) {
      this.#text = undefined
      this.#parsed = { config, id: '', changed: [], unusable: reasonOf(error) }
    }
  }

  #compare(text: string): PresentFile {
    const { config: started, nodeId, configFile } = this.#options
    const { value: config, problems, raw } = checkConfigFile(configFile!, text)
    if (config === undefined) {
      const unusable = describeProblem(configFile!, problems[0]!)
      return { config: started, id: '', changed: [], unusable }
    }
    // Other nodes and new sets reach this node through the routing table.
    const changed = changedFields(started, config)
    if (!isDeepStrictEqual(ownPart(started, nodeId), ownPart(config, nodeId))) changed.push('nodes')
    const hasMoved = ({ id }: { id: string }) =>
      started.sets.some(set => set.id === id) && homeZoneOf(started, id) !== homeZoneOf(config, id)
    if (config.sets.some(hasMoved)) changed.push('sets')
    return { config, id: contentId(raw), changed }
  }
}

/**
 * The entry of a node in the configuration, without `join`. That field matters only until a replica
 * is added.
 */
function ownPart({ nodes }: ClusterConfig, nodeId: string): object | undefined {
  const node = nodes.find(({ id }) => id === nodeId)
  return node && { ...node, roles: node.roles.map(role => ({ ...role, join: false })) }
}

/**
 * The path of the environment file. Under systemd, the data directory contains only symbolic links
 * to the secrets.
 */
function environmentFile(secretsDirectory: string): string {
  return join(
    secretsDirectory === installed.data ? installed.secrets : secretsDirectory,
    'environment'
  )
}

function contentOf(path: string): string {
  try {
    return createHash('sha256').update(readFileSync(path)).digest('hex')
  } catch {
    return ''
  }
}
