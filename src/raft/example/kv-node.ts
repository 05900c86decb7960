/* One node of a replicated key-value store: a state machine, and the host of its Raft replica. */

import { randomInt } from 'node:crypto'
import { noMetrics, Prng, silentLog } from '@ringset/base'
import {
  createReplica,
  decodeRaftMessage,
  defaultRaftConfig,
  defaultTickMs,
  defaultTrimLimits,
  encodeRaftMessage,
  type ReplicaId,
  type ReplicaOptions,
  type StateMachine
} from '@ringset/raft'
import { openDatabase } from '@ringset/raft/storage'

type Put = { readonly requestId: string; readonly key: string; readonly value: string }
type Send = (to: ReplicaId, bytes: Buffer) => void

/** All its state is in `rows`, so the library persists it and sends snapshots of it. */
const machine: StateMachine = {
  apply(_index, data, rows) {
    const { requestId, key, value }: Put = JSON.parse(data.toString())
    // A retry may be in the log twice, and must not undo a write between the two entries.
    // A real store would expire these ids.
    if (rows.get(`request/${requestId}`) === undefined) {
      rows.put(`request/${requestId}`, Buffer.from('done'))
      rows.put(`value/${key}`, Buffer.from(value))
    }
    return []
  },
  reset() {}
}

export type KvNode = Awaited<ReturnType<typeof startNode>>

/** Starts a node with the data in `directory`, which is created if it does not exist. */
export async function startNode(id: ReplicaId, directory: string, send: Send) {
  const instruments = { log: silentLog, metrics: noMetrics }
  const database = await openDatabase({
    ...instruments,
    directory,
    clusterNodeIdentity: `example/${id}`,
    onFatal: error => {
      console.error(error)
      process.exit(1)
    }
  })
  let isRunning = true
  let isFlushDue = false
  // Every input needs a flush. One flush per event loop turn lets the inputs share a disk write.
  const flushSoon = (): void => {
    if (isFlushDue) return
    isFlushDue = true
    setImmediate(() => {
      isFlushDue = false
      if (isRunning) replica.flush()
    })
  }
  const options: ReplicaOptions = {
    ...instruments,
    config: { ...defaultRaftConfig, id },
    tickMs: defaultTickMs,
    trim: defaultTrimLimits,
    bootstrap: { voters: [1, 2, 3], outgoing: [], learners: [] },
    store: await database.group('kv'),
    machine,
    clock: { nowMs: () => performance.now(), wallMs: Date.now },
    random: new Prng(randomInt(2 ** 32)),
    send: message => isRunning && send(message.to, encodeRaftMessage(message)),
    wake: flushSoon
  }
  const replica = createReplica(options)
  const ticker = setInterval(() => {
    replica.tick()
    flushSoon()
  }, defaultTickMs)

  return {
    replica,
    receive(bytes: Buffer): void {
      replica.step(decodeRaftMessage(bytes))
      flushSoon()
    },
    /** Resolves with false if the write was refused, or if its outcome is unknown. */
    put: (put: Put) =>
      new Promise<boolean>(resolve => {
        const data = Buffer.from(JSON.stringify(put))
        if (replica.propose(data, outcome => resolve(outcome !== 'lost'))) resolve(false)
        flushSoon()
      }),
    /** A linearizable read. Resolves with false unless a majority confirms this leader. */
    get: (key: string) =>
      new Promise<{ value: string | undefined } | false>(resolve => {
        const lookUp = () => ({ value: replica.getRow(`value/${key}`)?.toString() })
        if (replica.read(isConfirmed => resolve(isConfirmed && lookUp()))) resolve(false)
        flushSoon()
      }),
    /** Goes silent at once, as in a crash. The database is closed so that it can be reopened. */
    kill(): Promise<void> {
      isRunning = false
      clearInterval(ticker)
      return database.close()
    }
  }
}
