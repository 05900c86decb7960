import { type Log, RingsetError } from '@ringset/base'
import { processFaultMaxMs, type RequestOf } from '@ringset/control/interface'
import type { LinkFault } from '@ringset/net'
import type { DiskFault } from '@ringset/raft/storage'
import type { NodeFaults } from './node-faults.ts'
import type { Pressure } from './pressure-faults.ts'

const leaseMaxMs = 60_000
const delayMaxMs = 60_000
const flapMinMs = 10
const faultsMax = 1_024
const nameMax = 300
const clockOffsetMaxMs = 1e12
const stalledShareMax = 0.95
const heldBytesMax = 2 ** 30

/** Injects faults into this node for a drill, if the configuration permits it. */
export class FaultHandler {
  readonly #faults: NodeFaults | undefined
  readonly #log: Log
  #told = nothing

  constructor(faults: NodeFaults | undefined, log: Log) {
    this.#faults = faults
    this.#log = log
    if (faults !== undefined) log.warn('fault_control_enabled')
  }

  /** Throws FAULT_CONTROL_OFF, and USAGE for an invalid request, which then has no effect. */
  set(request: RequestOf<'setFaults'>): void {
    const faults = this.#faults
    if (faults === undefined) throw new RingsetError('FAULT_CONTROL_OFF')
    const { links, leaseMs, disk, clockOffsetMs, pressure, isolatedGroups } = request
    mustBe(
      isolatedGroups.every(group => group.length <= nameMax),
      'a name is too long'
    )
    mustBe(
      links.length + isolatedGroups.length <= faultsMax,
      `at most ${faultsMax} faults are allowed`
    )
    mustBe(
      Math.abs(clockOffsetMs) <= clockOffsetMaxMs,
      `a clock offset must be at most ${clockOffsetMaxMs} ms`
    )
    const ofLinks = links.map(checkedLink)
    const ofDisk = disk === undefined ? undefined : checkedDisk(disk)
    const ofProcess = pressure === undefined ? undefined : checkedPressure(pressure)
    const ofGroups = isolatedGroups.length > 0 && { isolated: isolatedGroups.join(' ') }
    const facts = { links: links.length, ...ofDisk, clockOffsetMs, ...ofProcess, ...ofGroups }
    const told = JSON.stringify(facts)
    if (told === nothing) faults.stop()
    else {
      mustBe(leaseMs >= 1 && leaseMs <= leaseMaxMs, `a lease must last 1 to ${leaseMaxMs} ms`)
      faults.links.set(ofLinks)
      faults.isolate(isolatedGroups)
      faults.disk.set(ofDisk)
      faults.clockOffsetMs = clockOffsetMs
      faults.pressure.set(ofProcess)
      faults.renew(leaseMs)
    }
    if (told === this.#told) return
    this.#told = told
    this.#log.warn('node_disturbed', facts)
  }

  /** Throws FAULT_CONTROL_OFF, NOT_SUPERVISED and USAGE. */
  failProcess(
    { crash, forMs }: RequestOf<'failProcess'>,
    host: { readonly supervised: boolean; crash(downMs: number): void }
  ): void {
    if (this.#faults === undefined) throw new RingsetError('FAULT_CONTROL_OFF')
    mustBe(
      forMs >= 1 && forMs <= processFaultMaxMs,
      `a fault must last 1 to ${processFaultMaxMs} ms`
    )
    if (crash && !host.supervised) throw new RingsetError('NOT_SUPERVISED')
    this.#log.warn('node_disturbed', { crash, forMs })
    if (crash) host.crash(forMs)
    else this.#faults.pause(forMs)
  }
}

const nothing = JSON.stringify({ links: 0, clockOffsetMs: 0 })

function checkedLink(fault: RequestOf<'setFaults'>['links'][number]): LinkFault {
  const { peer, address, direction, flapMs, delayMs, jitterMs, lossShare } = fault
  mustBe(
    peer !== '' && peer.length <= nameMax && address.length <= nameMax,
    'the peer is missing or too long'
  )
  mustBe(Math.max(delayMs, jitterMs) <= delayMaxMs, `a delay must be at most ${delayMaxMs} ms`)
  mustBe(flapMs === 0 || flapMs >= flapMinMs, `the flap interval must be at least ${flapMinMs} ms`)
  mustBe(lossShare >= 0 && lossShare <= 1, 'the loss rate must be between 0 and 1')
  if (direction !== 'out' && direction !== 'in' && direction !== 'both') {
    throw new RingsetError('USAGE', 'the direction must be out, in or both')
  }
  return { ...fault, direction }
}

function checkedDisk({
  delayMs,
  jitterMs,
  failure
}: NonNullable<RequestOf<'setFaults'>['disk']>): DiskFault {
  mustBe(Math.max(delayMs, jitterMs) <= delayMaxMs, `a delay must be at most ${delayMaxMs} ms`)
  if (failure !== '' && failure !== 'full' && failure !== 'sync') {
    throw new RingsetError('USAGE', 'the failure must be full or sync')
  }
  return { delayMs, jitterMs, failure: failure === '' ? 'none' : failure }
}

function checkedPressure({ stalledShare, heldBytes }: Pressure): Pressure {
  const share = stalledShare >= 0 && stalledShare <= stalledShareMax
  mustBe(share, `the stalled fraction must be at most ${stalledShareMax}`)
  mustBe(heldBytes <= heldBytesMax, `the memory to allocate must be at most ${heldBytesMax} bytes`)
  return { stalledShare, heldBytes }
}

function mustBe(holds: boolean, rule: string): void {
  if (!holds) throw new RingsetError('USAGE', rule)
}
