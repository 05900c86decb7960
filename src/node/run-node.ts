import { RingsetError } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import { prepareSecrets } from '@ringset/control/pki'
import { stayDown } from './faults/process-faults.ts'
import { LevelChanged } from './guards/level-guard.ts'
import { Node, type NodeOptions, type RunningNode } from './node.ts'
import { createLog } from './observe/log.ts'
import { foundingOnce } from './sole-groups.ts'

/**
 * The maximum number of automatic restarts within an hour. Beyond it, the process exits and leaves
 * any restart to its supervisor.
 */
const restartsMax = 5
const hourMs = 3_600_000
/** The timeout for closing the node, after which the process exits anyway. */
const closeMs = 10_000

/**
 * Starts one node of a cluster in this process. Throws before any port is opened when the
 * configuration or data of the node is invalid. If the database is damaged, the node restarts
 * within the process, and the other replicas restore the data. It also restarts when it begins or
 * ends its wait for an upgrade.
 */
export async function runNode(options: NodeOptions): Promise<RunningNode> {
  const { config, nodeId, dataDirectory } = options
  if (await prepareSecrets(dataDirectory, config, options)) {
    const log = createLog({ level: config.log.level, base: { node: nodeId } })
    const note = 'only nodes that start from this folder are accepted'
    log.warn('secrets_created', { folder: dataDirectory, note })
  }
  await stayDown(dataFolder(dataDirectory).nodeFolder(nodeId))
  const node = new RestartingNode(options)
  await foundingOnce(options, dataFolder(dataDirectory), () => node.start())
  return node
}

class RestartingNode implements RunningNode {
  readonly stopped: Promise<void>
  readonly #options: NodeOptions
  readonly #restartsMs: number[] = []
  #node: Node
  #stopping = false
  #settle!: { resolve(): void; reject(error: unknown): void }

  constructor(options: NodeOptions) {
    this.#options = options
    this.#node = new Node(options)
    this.stopped = new Promise((resolve, reject) => {
      this.#settle = { resolve, reject }
    })
    this.stopped.catch(() => {})
  }

  async start(): Promise<void> {
    await this.#node.start()
    this.#follow()
  }

  stop(graceful = true): Promise<void> {
    this.#stopping = true
    return this.#node.stop(graceful)
  }

  #follow(): void {
    this.#node.stopped.then(
      () => this.#settle.resolve(),
      error => this.#restart(error).catch(this.#settle.reject)
    )
  }

  async #restart(error: unknown): Promise<void> {
    const nowMs = performance.now()
    const recent = this.#restartsMs.filter(atMs => nowMs - atMs < hourMs)
    const damaged = error instanceof RingsetError && error.code === 'DATA_DAMAGED'
    const restarts = damaged || error instanceof LevelChanged
    if (!restarts || this.#stopping || recent.length >= restartsMax) throw error
    this.#restartsMs.push(nowMs)
    const giveUp = setTimeout(() => this.#settle.reject(error), closeMs)
    await this.#node.close()
    clearTimeout(giveUp)
    if (this.#stopping && damaged) throw error
    if (this.#stopping) return this.#settle.resolve()
    this.#node = new Node(this.#options)
    await this.start()
  }
}
