import { RingsetError } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import { readDeployment } from '../deploy/deploy.ts'
import { chosenSetId } from '../launch/set-change.ts'
import { freeSetId } from '../launch/set-layout.ts'
import type { SetOperator } from '../operators/set-operator.ts'
import { type Change, mustBeCurrent, openChange, openRequest, runChange } from './machines.ts'
import { layoutOf, type SetRequest } from './placement.ts'
import type { Request } from './plan.ts'
import type { Site } from './site.ts'

/** Installs and removes the nodes of sets on a deployment's machines. */
export class DeployedSets {
  readonly #site: Site

  constructor(site: Site) {
    this.#site = site
  }

  /**
   * The default name for `set add`: the name from an interrupted addition, or the next free one.
   */
  async nextId(operator: SetOperator): Promise<string> {
    const { directory } = this.#site
    const { config } = readDeployment(directory)
    const used = (await operator.table()).sets.map(({ id }) => id)
    const begun =
      openRequest(directory)?.addSet?.id ??
      chosenSetId(dataFolder(directory)) ??
      config.sets.find(({ id }) => !used.includes(id))?.id
    if (begun !== undefined) return begun
    for (;;) {
      const id = freeSetId(config, used, undefined)
      try {
        await operator.mustBeFree(id)
        return id
      } catch (error) {
        if (!(error instanceof RingsetError) || error.code !== 'SET_USED') throw error
        used.push(id)
      }
    }
  }

  /** Whether the set is in the deployment's configuration, or its removal is unfinished. */
  has(id: string): boolean {
    const { directory } = this.#site
    const isConfigured = readDeployment(directory).config.sets.some(set => set.id === id)
    return isConfigured || openRequest(directory)?.removeSet === id
  }

  /**
   * Plans the addition of a set; undefined if the machines have the set already. Makes no changes.
   * Throws USAGE if the set exists, or is being added, with another layout.
   */
  async planAddition(set: SetRequest): Promise<Change | undefined> {
    const { id, processes } = set
    const { config } = readDeployment(this.#site.directory)
    const open = openRequest(this.#site.directory)?.addSet
    const addSet = open?.id === id ? open : set
    const layout = this.has(id) ? layoutOf(config, [set]) : (addSet.processes ?? layoutOf(config))
    if (processes !== undefined && processes !== layout) {
      throw new RingsetError('USAGE', `set ${id} already has the layout \`${layout}\``)
    }
    if (open?.id !== id && this.has(id)) return undefined
    const change = await this.#plan({ addSet }, `set add ${id}`)
    for (const note of change.notes) this.#site.onProgress(note)
    return change
  }

  /**
   * Plans the removal of a set; undefined if the folder does not know the set. Makes no changes.
   */
  async planRemoval(id: string): Promise<Change | undefined> {
    return this.has(id) ? await this.#plan({ removeSet: id }, `set remove ${id}`) : undefined
  }

  run(change: Change): Promise<void> {
    const { steps } = change
    return runChange(this.#site, change, i =>
      this.#site.onProgress(`step ${i + 1} of ${steps.length}: ${steps[i]!.text}`)
    )
  }

  async #plan(part: Partial<Request>, words: string): Promise<Change> {
    const request = { add: [], remove: [], ...part }
    await mustBeCurrent(this.#site, request)
    return await openChange(this.#site.directory, request, `ringset ${words}`, false)
  }
}
