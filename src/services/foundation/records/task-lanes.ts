import { FairQueue, getOrInsert } from '@ringset/base/collections'

/** The maximum number of concurrent tasks per lane. */
const dueConcurrency = 8
/**
 * The maximum number of running and queued tasks per tenant and lane. Excess tasks stay due and are
 * picked up later.
 */
const laneTasksMax = 2_000

/** The tasks of one tenant in a lane. */
interface Share {
  /** The ids of the running and queued tasks. */
  readonly ids: Set<string>
  readonly waiting: FairQueue<() => Promise<void>>
}

interface Lane {
  readonly shares: Map<string, Share>
  /** The fair queue across tenants, with one item for each waiting task. */
  readonly turns: FairQueue<Share>
  readonly workers: Set<Promise<void>>
}

const newShare = (): Share => ({ ids: new Set(), waiting: new FairQueue(1) })
const newLane = (): Lane => ({ shares: new Map(), turns: new FairQueue(1), workers: new Set() })

/**
 * Runs tasks in independent queues, so that slow tasks delay only those of their own kind. Each
 * queue serves tenants round-robin, and likewise the owners within a tenant.
 */
export class TaskLanes {
  readonly #lanes = new Map<string, Lane>()
  readonly #tenantOf: (owner: string) => string

  constructor(tenantOf = (_owner: string): string => '') {
    this.#tenantOf = tenantOf
  }

  /**
   * Queues a task, unless the lane is full or already has this id.
   * @param task the work to run, which must never reject.
   */
  add(name: string, owner: string, id: string, task: () => Promise<void>): void {
    const { shares, turns, workers } = getOrInsert(this.#lanes, name, newLane)
    const tenant = this.#tenantOf(owner)
    const share = getOrInsert(shares, tenant, newShare)
    const { ids, waiting } = share
    if (ids.has(id) || ids.size >= laneTasksMax) return
    ids.add(id)
    waiting.add(owner, () => task().finally(() => ids.delete(id)), 1)
    turns.add(tenant, share, 1)
    if (workers.size === dueConcurrency) return
    const work = async (): Promise<void> => {
      while (turns.size > 0) await turns.take()!.waiting.take()!()
      workers.delete(worker)
    }
    const worker = work()
    workers.add(worker)
  }

  /** Resolves when the tasks that were added so far have ended. */
  async ended(): Promise<void> {
    await Promise.all([...this.#lanes.values()].flatMap(({ workers }) => [...workers]))
  }
}
