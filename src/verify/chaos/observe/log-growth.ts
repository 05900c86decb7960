import { statSync } from 'node:fs'
import { dataFolder } from '@ringset/control/config'
import type { RunningCluster } from '@ringset/operations/launch'

/** How much the nodes have logged. */
export interface LogGrowth {
  readonly ms: number
  /** The bytes logged per node, largest first. A node appends to the same log after a restart. */
  readonly nodes: readonly { readonly node: string; readonly bytes: number }[]
}

/** Measures how much the node logs have grown since the meter was created. */
export class LogMeter {
  readonly #startMs = performance.now()
  readonly #cluster: Pick<RunningCluster, 'dataDirectory'>
  readonly #before: ReadonlyMap<string, number>

  /** @param nodes the initial node ids. The logs of nodes added later are counted in full. */
  constructor(cluster: Pick<RunningCluster, 'dataDirectory'>, nodes: readonly string[]) {
    this.#cluster = cluster
    this.#before = new Map(nodes.map(node => [node, this.#sizeOf(node)]))
  }

  /** @param nodes the node ids, including those of removed nodes. */
  growth(nodes: readonly string[]): LogGrowth {
    const grown = nodes.map(node => {
      const bytes = this.#sizeOf(node) - (this.#before.get(node) ?? 0)
      return { node, bytes: Math.max(0, bytes) }
    })
    const ms = performance.now() - this.#startMs
    return { ms, nodes: grown.sort((a, b) => b.bytes - a.bytes) }
  }

  #sizeOf(node: string): number {
    const file = dataFolder(this.#cluster.dataDirectory).nodeLogFile(node)
    return statSync(file, { throwIfNoEntry: false })?.size ?? 0
  }
}
