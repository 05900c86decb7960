import { FairQueue } from '@ringset/core/base'

/** Tasks of one lane that run at once. */
const dueConcurrency = 8
/** Running and waiting tasks of one lane. Further ones stay due, and are found again. */
const laneTasksMax = 2_000

interface Lane {
  /** Of the running and the waiting tasks. */
  readonly ids: Set<string>
  /** The owners take turns, so that many tasks of one owner do not delay those of the others. */
  readonly waiting: FairQueue<() => Promise<void>>
  readonly workers: Set<Promise<void>>
}

/** Runs tasks in independent queues, so that slow tasks delay only those of their own kind. */
export class TaskLanes {
  readonly #lanes = new Map<string, Lane>()

  /** Has no effect if the lane has this id, or is full. @param task never rejects. */
  add(name: string, owner: string, id: string, task: () => Promise<void>): void {
    const lane: Lane = this.#lanes.get(name) ?? {
      ids: new Set(),
      waiting: new FairQueue(1),
      workers: new Set()
    }
    const { ids, waiting, workers } = lane
    this.#lanes.set(name, lane)
    if (ids.has(id) || ids.size >= laneTasksMax) return
    ids.add(id)
    waiting.add(owner, () => task().finally(() => ids.delete(id)), 1)
    if (workers.size === dueConcurrency) return
    const work = async (): Promise<void> => {
      while (waiting.size > 0) await waiting.take()!()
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
