import { RingsetError } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import {
  enlistSet,
  freeSetId,
  newSetLayout,
  placeSet,
  type RunningCluster,
  retireSet,
  startSet
} from '@ringset/operations/launch'
import { type CarriedSlots, type MovePace, SetOperator } from '@ringset/operations/operators'
import type { Ledger } from '../../traffic/ledger.ts'

const patienceMs = 60_000

/** Adds sets to a cluster on this machine and removes them, as `ringset set` does. */
export class SetActions {
  readonly #cluster: RunningCluster
  readonly #signal: AbortSignal
  readonly #over: AbortSignal
  readonly #ledger: Ledger
  readonly #added: string[] = []
  /** Serialises the operations, so that a set is removed only after it has been added. */
  #turn: Promise<unknown> = Promise.resolve()

  /**
   * @param signal when aborted, no new operation starts.
   * @param over when aborted, operations do not wait for nodes.
   */
  constructor(cluster: RunningCluster, signal: AbortSignal, over: AbortSignal, ledger: Ledger) {
    this.#ledger = ledger
    this.#cluster = cluster
    this.#signal = signal
    this.#over = over
  }

  /** Adds a set, and resolves with a description of the result. */
  add(pace: MovePace): Promise<string> {
    return this.#inTurn(() => this.#add(pace))
  }

  /** Removes the set that was added last. */
  remove(pace: MovePace): Promise<string> {
    return this.#inTurn(() => this.#remove(pace))
  }

  #inTurn(work: () => Promise<string>): Promise<string> {
    const result = this.#turn.then(work)
    this.#turn = result.catch(() => {})
    return result
  }

  async #add({ atOnce, perSecond }: MovePace): Promise<string> {
    const cluster = this.#cluster
    const signal = this.#signal
    const { control } = cluster
    const operator = new SetOperator(control, patienceMs, this.#over)
    const listed = (await operator.table()).sets.map(({ id }) => id)
    const folder = dataFolder(cluster.dataDirectory)
    const id = freeSetId(cluster.config, listed, folder)
    await placeSet(cluster, await newSetLayout(id, 1, cluster.config, folder))
    await startSet(cluster, id)
    await enlistSet(control, cluster.config, id, { operator, signal })
    this.#added.push(id)
    return `added ${id}, ${this.#moved(await operator.fill(id, { atOnce, perSecond, signal }))}`
  }

  async #remove({ atOnce, perSecond }: MovePace): Promise<string> {
    const signal = this.#signal
    const id = this.#added.pop()
    if (id === undefined)
      throw new RingsetError(
        'USAGE',
        'there is no set to remove, because the drill has not added one'
      )
    const operator = new SetOperator(this.#cluster.control, patienceMs, this.#over)
    const carried = this.#moved(await operator.drain(id, { atOnce, perSecond, signal }))
    await operator.drainGateways(id, { signal })
    if (!(await operator.remove(id, { signal }))) {
      throw new RingsetError('CANCELLED', `the load ended before ${id} was removed`)
    }
    await retireSet(this.#cluster, id)
    return `removed ${id}, ${carried}`
  }

  /** Describes the moves. Throws CANCELLED if a slot did not move, since the drill needs all to. */
  #moved(carried: CarriedSlots): string {
    this.#ledger.add('move a slot', 'ok', carried.moved)
    this.#ledger.add('move a slot', 'unknown', carried.total - carried.moved)
    const text = `${carried.moved} of ${carried.total} slots moved`
    if (carried.moved < carried.total) throw new RingsetError('CANCELLED', text)
    return text
  }
}
