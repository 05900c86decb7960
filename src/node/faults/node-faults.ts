import type { Clock } from '../../base/ports.ts'
import { Prng } from '../../base/prng.ts'
import { LinkFaults } from '../../net/faults/link-faults.ts'
import { DiskFaults } from '../../storage/disk-faults.ts'
import { PressureFaults, type PressurePorts } from './pressure-faults.ts'

/** Clock and random numbers for fault injection. */
export interface NodeFaultPorts extends PressurePorts {
  nowMs(): number
  /** From 0 to less than 1. */
  float(): number
}

/**
 * The faults that a process injects into itself. Does not exist when `cluster.faultControl` is off.
 */
export class NodeFaults {
  readonly links: LinkFaults
  readonly disk: DiskFaults
  readonly pressure: PressureFaults
  /** Offset of the wall clock; positive: ahead. */
  clockOffsetMs = 0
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

  /** Removes all faults after this time, unless it is called again. */
  renew(leaseMs: number): void {
    this.#cancelLease?.()
    this.#cancelLease = this.#ports.after(leaseMs, () => this.stop())
  }

  /** Removes all faults. */
  stop(): void {
    this.#cancelLease?.()
    this.#cancelLease = undefined
    this.links.stop()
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
    block: ms => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
  })
}
