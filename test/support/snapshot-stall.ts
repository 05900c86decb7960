import { monitorEventLoopDelay } from 'node:perf_hooks'
import { runTimesOf } from '@ringset/control/machine'
import type { Rows, StateMachine } from '@ringset/raft'
import { LevelGroup } from './level-group.ts'

/** Rows per entry while the state is filled, and during the snapshot. */
const rowsPerEntry = 500
const rowsMeanwhile = 20
const valueBytes = 100

/**
 * Each entry changes rows like a router does: a few change every time, many are new. Its data
 * contains their first number and count.
 */
class RowMachine implements StateMachine {
  apply(_index: number, data: Buffer, rows: Rows): unknown[] {
    const first = data.readUInt32BE()
    const end = first + data.readUInt32BE(4)
    for (let row = first; row < end; row++) {
      const value = Buffer.alloc(valueBytes, row & 0xff)
      value.writeUInt32BE(row)
      if (row % 4 === 0) rows.put(keyOf(row), value)
      else rows.add(keyOf(row), value)
    }
    return [end - first]
  }

  reset(): void {}
}

function keyOf(row: number): string {
  return `${(row % 1024).toString(16).padStart(4, '0')}/session/p2p:user${row}:user${row + 1}`
}

/** CPU time of the main thread; wall time if the system does not report it. */
function mainThreadMs(): number {
  const times = runTimesOf('self')
  return times ? times.ranNs / 1e6 : performance.now()
}

export interface LoopStats {
  /** Longest delay of the event loop. */
  readonly maxMs: number
  readonly p99Ms: number
  /**
   * Longest CPU time of one turn of the loop. It does not include delays caused by other processes.
   */
  readonly busyMs: number
}

/** Measures every turn of the event loop. The system counts CPU time in steps of up to 4 ms. */
class LoopMeter {
  readonly #delay = monitorEventLoopDelay({ resolution: 1 })
  #busyMs = 0
  #beforeMs = mainThreadMs()

  constructor() {
    this.#delay.enable()
  }

  turn(): void {
    const nowMs = mainThreadMs()
    this.#busyMs = Math.max(this.#busyMs, nowMs - this.#beforeMs)
    this.#beforeMs = nowMs
  }

  stop(): LoopStats {
    this.#delay.disable()
    const toMs = (nanoseconds: number): number => nanoseconds / 1e6
    const { max } = this.#delay
    return { maxMs: toMs(max), p99Ms: toMs(this.#delay.percentile(99)), busyMs: this.#busyMs }
  }
}

/** Measures an idle loop, whose delays are due to the machine. */
export async function measureIdleLoop(forMs: number): Promise<LoopStats> {
  const meter = new LoopMeter()
  const endMs = performance.now() + forMs
  while (performance.now() < endMs) {
    await new Promise(resolve => setImmediate(resolve))
    meter.turn()
  }
  return meter.stop()
}

export interface StallStats extends LoopStats {
  readonly rows: number
  /** From the restart of the replica to the last row. */
  readonly tookMs: number
}

/**
 * Three replicas in this process, each with its own LevelDB. One is down while the others fill the
 * state. It then restarts and receives a snapshot, while the group continues to work. All share the
 * event loop, so its delay is at least that of a single replica.
 */
export async function measureSnapshotStall(folder: string, rows: number): Promise<StallStats> {
  const group = new LevelGroup(folder, {
    machine: () => new RowMachine(),
    trim: { trailingEntries: 4, trailingBytes: 1 << 20 },
    writeBufferBytes: 16 << 20
  })
  await group.start(1, 2, 3)
  const { id: leader } = await group.leader()
  const away = leader === 3 ? 2 : 3
  await group.stop(away)
  const write = (first: number, count: number): Promise<number> => {
    const data = Buffer.alloc(8)
    data.writeUInt32BE(first)
    data.writeUInt32BE(count, 4)
    return group.write(data)
  }
  for (let first = 0; first < rows; first += rowsPerEntry) await write(first, rowsPerEntry)
  await group.pass(1_000)

  await group.start(away)
  const meter = new LoopMeter()
  group.onTurn = () => meter.turn()
  const startMs = performance.now()
  const { commit } = group.node(leader).replica.status()
  let next = 0
  while (group.node(away).replica.status().applied < commit) {
    await write((next++ * rowsMeanwhile) % rows, rowsMeanwhile)
  }
  const stats = meter.stop()
  const tookMs = performance.now() - startMs
  for (const row of [0, 1, Math.floor(rows / 2), rows - 1]) {
    const value = group.node(away).replica.getRow(keyOf(row))
    if (value?.readUInt32BE() !== row) throw new Error(`row ${row} did not arrive`)
  }
  await group.stop(...group.nodes.keys())
  return { ...stats, rows, tookMs }
}
