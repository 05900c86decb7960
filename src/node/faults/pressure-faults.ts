/** Injected resource pressure. */
export interface Pressure {
  /** Blocks the event loop for this share of each 100 ms, as if other processes used the CPU. */
  readonly stalledShare: number
  /** Additional heap memory in small objects, as with a leak. */
  readonly heldBytes: number
}

export interface PressurePorts {
  /** Calls `run` once. Returns a function that cancels it. */
  after(ms: number, run: () => void): () => void
  /** Blocks the event loop without using a CPU. */
  block(ms: number): void
  /** How much the heap can grow until it reaches its limit. */
  heapLeftBytes(): number
}

/** The period over which Linux enforces a container's CPU quota. */
const periodMs = 100
/** The heap grows in steps of a few milliseconds, so that the node keeps running between them. */
const stepBytes = 2 ** 20
const stepMs = 10
/** Size of an object with one field, and of the reference to it. */
const objectBytes = 40
/** The part of the heap that is left to the node, which would crash at the limit. */
const spareBytes = 256 * 2 ** 20
const none: Pressure = { stalledShare: 0, heldBytes: 0 }

/** Consumes CPU time and memory in this process. */
export class PressureFaults {
  readonly #ports: PressurePorts
  readonly #held: object[][] = []
  #pressure = none
  #cancelStall: (() => void) | undefined
  #cancelFill: (() => void) | undefined

  constructor(ports: PressurePorts) {
    this.#ports = ports
  }

  /** The part of the additional memory that is already allocated. */
  get heldBytes(): number {
    return this.#held.length * stepBytes
  }

  /**
   * @param pressure the pressure to apply. If omitted, removes the faults and releases all memory.
   */
  set(pressure = none): void {
    const { stalledShare, heldBytes } = this.#pressure
    this.#pressure = pressure
    if (pressure.stalledShare !== stalledShare) {
      this.#cancelStall?.()
      if (pressure.stalledShare > 0) this.#stallNext()
    }
    if (pressure.heldBytes !== heldBytes) {
      this.#cancelFill?.()
      this.#held.length = 0
      this.#fill()
    }
  }

  #stallNext(): void {
    const stalledMs = periodMs * this.#pressure.stalledShare
    this.#cancelStall = this.#ports.after(periodMs - stalledMs, () => {
      this.#ports.block(stalledMs)
      this.#stallNext()
    })
  }

  #fill(): void {
    if (this.heldBytes >= this.#pressure.heldBytes) return
    if (this.#ports.heapLeftBytes() > spareBytes) {
      const length = Math.floor(stepBytes / objectBytes)
      this.#held.push(Array.from({ length }, (_, value) => ({ value })))
    }
    this.#cancelFill = this.#ports.after(stepMs, () => this.#fill())
  }
}
