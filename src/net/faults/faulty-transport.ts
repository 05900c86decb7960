import type { RingsetError } from '@ringset/base'
import type { Transport, TransportOwner } from '../transports/transport.ts'
import { DelayLine, type FaultPorts, freeLine, type LinePlan } from './delay-line.ts'

/**
 * Injects faults between a transport and its owner. Inserts itself when it is constructed, and
 * removes itself when there are no faults and no data in transit.
 */
export class FaultyTransport implements Transport, TransportOwner {
  owner: TransportOwner
  transport: Transport
  readonly #out: DelayLine
  readonly #in: DelayLine
  #reading: boolean
  /** Bytes received before incoming data was cut; undefined while data arrives. */
  #heardBytes: number | undefined
  #changing = false
  /** True if the connection has closed, but the cut prevents this side from noticing. */
  #closedUnheard = false
  #destroyed = false

  constructor(owner: TransportOwner, ports: FaultPorts) {
    const { transport } = owner
    this.owner = owner
    this.transport = transport
    this.#reading = transport.reading
    owner.transport = this
    transport.owner = this
    const onReset = (): void => transport.reset()
    this.#out = new DelayLine(ports, {
      deliver: bytes => {
        if (bytes === undefined) transport.end()
        else if (transport.writable) transport.write(bytes)
      },
      onRoom: () => this.drained(),
      onReset
    })
    this.#in = new DelayLine(ports, {
      deliver: bytes => this.owner.received(bytes!),
      onRoom: () => this.#flow(),
      onReset
    })
  }

  disturb(out: LinePlan, into: LinePlan): void {
    this.#changing = true
    if (into.cut !== this.#in.plan.cut) {
      this.#heardBytes = into.cut ? this.transport.bytesRead : undefined
    }
    this.#out.plan = out
    this.#in.plan = into
    this.#changing = false
    if (this.#closedUnheard && !into.cut) this.closed()
    this.#flow()
  }

  /** Removes the faults of both directions. Data in transit still arrives in order. */
  heal(): void {
    this.disturb(freeLine, freeLine)
  }

  #flow(): void {
    this.transport.reading = this.#reading && !this.#in.full
    if (this.#changing || !this.#out.idle || !this.#in.idle) return
    this.owner.transport = this.transport
    this.transport.owner = this.owner
  }

  get reading(): boolean {
    return this.#reading
  }

  set reading(reading: boolean) {
    this.#reading = reading
    this.#flow()
  }

  get writable(): boolean {
    return this.transport.writable
  }

  /** Excludes data that is merely delayed: as on a long-distance link, it counts as sent. */
  get pendingBytes(): number {
    const { cut, bytesPerSecond } = this.#out.plan
    const waitingBytes = cut || bytesPerSecond > 0 ? this.#out.bytes : 0
    return waitingBytes + this.transport.pendingBytes
  }

  get full(): boolean {
    return this.#out.full || this.transport.full
  }

  get bytesRead(): number {
    return this.#heardBytes ?? this.transport.bytesRead
  }

  get error(): Error | null {
    return this.#destroyed ? null : this.transport.error
  }

  authenticated(): void {
    this.transport.authenticated?.()
  }

  /** Writes a copy of `bytes`. */
  write(bytes: Buffer): void {
    this.#out.push(Buffer.from(bytes))
    this.#flow()
  }

  end(): void {
    this.#out.push(undefined)
  }

  destroy(): void {
    this.#destroyed = true
    this.#stop()
    if (this.#closedUnheard) this.closed()
    else this.transport.destroy()
  }

  reset(): void {
    this.transport.reset()
  }

  /** Copies the chunk if it has to be delayed. */
  received(chunk: Buffer): void {
    if (this.#in.idle) {
      this.owner.received(chunk)
      return
    }
    this.#in.push(Buffer.from(chunk))
    this.#flow()
  }

  drained(): void {
    if (!this.full) this.owner.drained()
  }

  failed(error: RingsetError): void {
    this.owner.failed(error)
  }

  closed(): void {
    this.#closedUnheard = this.#in.plan.cut && !this.#destroyed
    if (this.#closedUnheard) return
    this.#stop()
    this.owner.closed()
  }

  #stop(): void {
    this.#out.stop()
    this.#in.stop()
  }
}
