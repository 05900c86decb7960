import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { grouped, RingsetError } from '@ringset/base'
import { replaceFile, textOf } from '@ringset/control/machine'
import pMap from 'p-map'
import { type BenchCluster, logicClientOf } from '../bench-cluster.ts'
import { type ConversationGraph, type PopulationShape, uidOf } from './conversation-graph.ts'

const appendsAtOnce = 1_024
const appendTimeoutMs = 60_000
const progressMs = 2_000

/** The file that records what a kept data directory contains. */
interface PopulationRecord {
  /** The options that determine the data. */
  readonly content: object
  /** The number of conversations known to exist. All those with a lower index have been created. */
  readonly created: number
}

/** The conversations in a data directory. Their creation can be interrupted and resumed. */
export class StoredPopulation {
  readonly #content: object

  constructor(shape: PopulationShape, layout: string) {
    // In a skewed population, the conversations do not depend on the number of users online.
    const { online: _, ...skewed } = shape
    this.#content = { layout, ...('users' in shape ? skewed : shape) }
  }

  /**
   * Counts existing conversations. Throws INVALID_ARGUMENT if they belong to another population.
   */
  createdIn(directory: string): number {
    const text = textOf(fileIn(directory))
    if (text === undefined) return 0
    const { content, created } = JSON.parse(text) as PopulationRecord
    if (isDeepStrictEqual(content, this.#content)) return created
    const other = `${directory} contains another population: ${JSON.stringify(content)}`
    throw new RingsetError('INVALID_ARGUMENT', other)
  }

  /** Appends one message to each missing conversation. Returns their number. */
  async complete(
    own: BenchCluster,
    { starters, partners, conversations }: ConversationGraph,
    onProgress: (text: string) => void
  ): Promise<number> {
    const directory = own.cluster.dataDirectory
    const before = this.createdIn(directory)
    await using client = logicClientOf(own, appendTimeoutMs)
    // Use fixed ids, so that a retry after an interruption is deduplicated.
    const message = { deviceId: 'first', clientMsgId: 1, body: Buffer.alloc(64) }
    const inProgress = new Set<number>()
    let next = before
    const save = (): number => {
      const record = { content: this.#content, created: Math.min(next, ...inProgress) }
      replaceFile(fileIn(directory), JSON.stringify(record satisfies PopulationRecord))
      return record.created
    }
    const create = async (): Promise<void> => {
      const at = next++
      inProgress.add(at)
      await client.append({ ...message, uid: uidOf(starters[at]!), to: uidOf(partners[at]!) })
      inProgress.delete(at)
    }
    save()
    using _reports = setInterval(() => {
      if (own.isClosing()) return
      onProgress(`${grouped(save())} of ${grouped(conversations)} conversations`)
    }, progressMs)
    await pMap(starters.subarray(before), create, { concurrency: appendsAtOnce })
    return save() - before
  }
}

function fileIn(directory: string): string {
  return join(directory, 'population.json')
}
