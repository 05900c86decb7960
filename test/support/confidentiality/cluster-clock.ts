/*
 * Moves the wall clock of the node, so that delayed effects happen during the test. Each of them
 * is a task record with a due time. This file reads those records, so it also runs new kinds.
 */

import { loadCredential, Pki } from '@ringset/control/pki'
import { routerEndpoint } from '@ringset/protocol'
import { packet, parseRecordKey, type StoredRecord } from '@ringset/protocol/packets'
import { taskRetryMs } from '@ringset/services/records'
import { expect, vi } from 'vitest'
import { hangTimeoutMs } from '../hang-timeout.ts'
import { greetRaw } from '../raw-node.ts'
import { frameOf } from '../raw-peer.ts'
import type { TestCluster } from '../test-cluster.ts'

const leaseMs = 60_000
/** The task of a bot's webhook is a lease, which its holder renews forever. */
const endlessTask = 'bot-delivery'

const collectionOf = ({ key }: StoredRecord): string => parseRecordKey(key).collection

export class ClusterClock {
  readonly #test: TestCluster
  #offsetMs = 0
  #issued: Promise<unknown> | undefined
  #renewal: NodeJS.Timeout | undefined

  constructor(test: TestCluster) {
    this.#test = test
  }

  wallMs(): number {
    return Date.now() + this.#offsetMs
  }

  /** Resolves when all tasks that are due at this time, and those that they create, have run. */
  async advanceTo(wallMs: number): Promise<void> {
    this.#offsetMs = Math.max(this.#offsetMs, Math.ceil(wallMs - Date.now()))
    await this.#sendOffset()
    this.#renewal ??= setInterval(() => this.#sendOffset(), leaseMs / 6)
    const unfinished = async (): Promise<string[]> => {
      const tasks = await this.#tasks()
      // A running task has been postponed by its retry delay.
      return tasks.filter(task => task.dueAtMs <= this.wallMs() + taskRetryMs).map(collectionOf)
    }
    // Overdue messages with the same time are sent in order, up to one retry delay apart.
    const patiently = { timeout: hangTimeoutMs(3 * taskRetryMs), interval: 250 }
    await vi.waitFor(async () => expect(await unfinished()).toEqual([]), patiently)
  }

  /** Runs all tasks that exist now, however far in the future they are due. */
  async advanceToLastTask(): Promise<void> {
    await this.advanceTo(Math.max(...(await this.#tasks()).map(({ dueAtMs }) => dueAtMs)))
  }

  close(): void {
    clearInterval(this.#renewal)
  }

  async #sendOffset(): Promise<void> {
    const noOthers = { links: [], isolatedGroups: [], disk: undefined, pressure: undefined }
    const order = { ...noOthers, clockOffsetMs: this.#offsetMs, leaseMs }
    await this.#test.cluster.control.node('n1').calls.setFaults(order)
  }

  /** Only nodes may scan the records, so this connects as one. */
  async #tasks(): Promise<StoredRecord[]> {
    const { cluster, directory, setIds } = this.#test
    const pki = new Pki(directory)
    this.#issued ??= pki.issue({ role: 'node', name: 'raw' })
    await this.#issued
    const peer = await greetRaw(cluster.config.nodes[0]!.peerPort, {
      credential: loadCredential(pki.folder.issuedFile('node', 'raw')),
      bootId: Date.now(),
      endpoints: [{ index: 0, id: 'control/raw' }]
    })
    const records: StoredRecord[] = []
    try {
      const { endpoints } = (await peer.first('WELCOME')).payload
      for (const setId of setIds) {
        const to = endpoints.find(({ id }) => id === routerEndpoint(setId, 1))!.index
        let after = ''
        do {
          peer.frames.length = 0
          const scan = packet('RECORDS_SCAN', { key: '', after }, { bootId: 1, sequence: 1 })
          peer.write(frameOf(scan, { to, from: 0 }))
          const { payload } = await peer.first('RECORDS_SCAN_OK')
          records.push(...payload.records)
          after = payload.next
        } while (after !== '')
      }
    } finally {
      peer.socket.destroy()
    }
    return records.filter(one => one.isTask && one.dueAtMs > 0 && collectionOf(one) !== endlessTask)
  }
}
