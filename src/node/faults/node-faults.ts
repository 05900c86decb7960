import { getHeapStatistics } from 'node:v8'
import { type Clock, Prng } from '@ringset/base'
import { LinkFaults } from '@ringset/net'
import type { EndpointId } from '@ringset/protocol'
import { DiskFaults } from '@ringset/raft/storage'
import { PressureFaults, type PressurePorts } from './pressure-faults.ts'

/** Clock and random numbers for fault injection. */
export interface NodeFaultPorts extends PressurePorts {
  nowMs(): number
  /** A value in [0, 1). */
  float(): number
}

/**
 * The faults that a process injects into itself. Does not exist when `cluster.faultControl` is off.
 */
export class NodeFaults {
  readonly links: LinkFaults
  readonly disk: DiskFaults
  readonly pressure: PressureFaults
  /** The wall clock offset. A positive value sets the clock ahead. */
  clockOffsetMs = 0
  /** All packets are dropped for endpoints whose ids start with one of these prefixes. */
  #isolated: readonly string[] = []
  readonly #ports: NodeFaultPorts
  #cancelLease: (() => void) | undefined

  constructor(ports: NodeFaultPorts) {
    this.#ports = ports
    this.links = new LinkFaults({
      nowMs: () => ports.nowMs(),
      random: () => ports.float(),
      after: (ms, run) => ports.after(ms, run)
    })
    this.disk = new DiskFaults(ports)
    this.pressure = new PressureFaults(ports)
  }

  /** A clock with the injected offset. */
  disturbed({ nowMs, wallMs }: Clock): Clock {
    return { nowMs, wallMs: () => wallMs() + this.clockOffsetMs }
  }

  /** @param groups the Raft groups to isolate, given as set ids or `arbiter`. */
  isolate(groups: readonly string[]): void {
    this.#isolated = groups.map(group => (group === 'arbiter' ? 'arbiter/' : `router/${group}/`))
  }

  /** Whether a packet between these roles is lost. */
  isolates(to: EndpointId, from: EndpointId): boolean {
    return this.#isolated.some(prefix => to.startsWith(prefix) || from.startsWith(prefix))
  }

  /** Blocks the event loop. Unlike SIGSTOP, this needs no other process to resume it. */
  pause(ms: number): void {
    this.#ports.block(ms)
  }

  /** Removes all faults after `leaseMs`, unless the lease is renewed before then. */
  renew(leaseMs: number): void {
    this.#cancelLease?.()
    this.#cancelLease = this.#ports.after(leaseMs, () => this.stop())
  }

  /** Removes all faults. */
  stop(): void {
    this.#cancelLease?.()
    this.#cancelLease = undefined
    this.links.stop()
    this.isolate([])
    this.disk.set(undefined)
    this.pressure.set(undefined)
    this.clockOffsetMs = 0
  }
}

/** Uses the clock and random numbers of this process. */
export function createNodeFaults(bootId: number): NodeFaults {
  const random = new Prng(bootId, 'faults')
  return new NodeFaults({
    nowMs: () => performance.now(),
    float: () => random.float(),
    after: (ms, run) => {
      const timer = setTimeout(run, ms)
      return () => clearTimeout(timer)
    },
    block: ms => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
    heapLeftBytes: () => {
      const heap = getHeapStatistics()
      return heap.heap_size_limit - heap.used_heap_size
    }
  })
}
