import { type LogFacts, silentLog } from '@ringset/base'
import type { RequestOf } from '@ringset/control/interface'
import { FaultTime } from '@ringset/test/support/fault-time.ts'
import { afterEach, describe, expect, it } from 'vitest'
import { FaultHandler } from './fault-handler.ts'
import { NodeFaults } from './node-faults.ts'

const time = new FaultTime()
const faults = new NodeFaults({
  nowMs: () => time.nowMs(),
  float: () => time.random(),
  after: (ms, run) => time.after(ms, run),
  block: () => {},
  heapLeftBytes: () => 2 ** 32
})
afterEach(() => faults.stop())

const cut = {
  peer: 'n2',
  address: '127.0.0.1:7002',
  direction: 'both',
  cut: true,
  flapMs: 0,
  delayMs: 0,
  jitterMs: 0,
  lossShare: 0,
  bytesPerSecond: 0
}
const request = (change: Partial<RequestOf<'setFaults'>>): RequestOf<'setFaults'> => {
  return {
    links: [],
    leaseMs: 5_000,
    disk: undefined,
    clockOffsetMs: 0,
    pressure: undefined,
    isolatedGroups: [],
    ...change
  }
}
const healed = request({ leaseMs: 0 })
const slow = { delayMs: 20, jitterMs: 0, failure: '' }

describe('faults of the control interface', () => {
  it('are rejected unless the configuration permits them', () => {
    expect(() => new FaultHandler(undefined, silentLog).set(healed)).toThrow(
      expect.objectContaining({ code: 'FAULT_CONTROL_OFF' })
    )
  })

  it('are injected, removed and logged', () => {
    const told: [string, LogFacts | undefined][] = []
    const warn = (event: string, facts?: LogFacts) => void told.push([event, facts])
    const handler = new FaultHandler(faults, { ...silentLog, warn })
    handler.set(request({ links: [cut] }))
    handler.set(request({ links: [cut] }))
    expect(faults.links.size).toBe(1)
    handler.set(request({ disk: slow, clockOffsetMs: -7 }))
    expect([faults.links.size, faults.clockOffsetMs]).toEqual([0, -7])
    handler.set(healed)
    expect(faults.clockOffsetMs).toBe(0)
    expect(told).toEqual([
      ['fault_control_enabled', undefined],
      ['node_disturbed', { links: 1, clockOffsetMs: 0 }],
      [
        'node_disturbed',
        { links: 0, delayMs: 20, jitterMs: 0, failure: 'none', clockOffsetMs: -7 }
      ],
      ['node_disturbed', { links: 0, clockOffsetMs: 0 }]
    ])
  })

  it('change only the wall clock of this node', () => {
    const clock = faults.disturbed({ nowMs: () => 3, wallMs: () => 1_000 })
    const handler = new FaultHandler(faults, silentLog)
    const read = (): number[] => [clock.nowMs(), clock.wallMs()]
    expect(read()).toEqual([3, 1_000])
    handler.set(request({ clockOffsetMs: 250 }))
    expect(read()).toEqual([3, 1_250])
    handler.set(request({ clockOffsetMs: -400 }))
    expect(read()).toEqual([3, 600])
    handler.set(healed)
    expect(read()).toEqual([3, 1_000])
  })

  it('end with their lease unless it is renewed', () => {
    const handler = new FaultHandler(faults, silentLog)
    const pressure = { stalledShare: 0.5, heldBytes: 2 ** 21 }
    const all = request({ links: [cut], clockOffsetMs: 9, pressure, leaseMs: 1_000 })
    handler.set(all)
    time.advance(900)
    handler.set(all)
    time.advance(900)
    expect([faults.links.size, faults.clockOffsetMs]).toEqual([1, 9])
    expect(faults.pressure.heldBytes).toBe(2 ** 21)
    time.advance(100)
    expect([faults.links.size, faults.clockOffsetMs, time.timers]).toEqual([0, 0, 0])
    expect(faults.pressure.heldBytes).toBe(0)
  })

  it.each<[Partial<RequestOf<'setFaults'>>, object]>([
    [{ leaseMs: 0 }, {}],
    [{ leaseMs: 60_001 }, {}],
    [{}, { direction: 'up' }],
    [{}, { peer: '' }],
    [{}, { address: 'a'.repeat(301) }],
    [{}, { delayMs: 60_001 }],
    [{}, { jitterMs: 60_001 }],
    [{}, { flapMs: 9 }],
    [{}, { lossShare: 1.1 }],
    [{}, { lossShare: Number.NaN }],
    [{ links: Array.from({ length: 1_025 }, () => cut) }, {}],
    [{ disk: { ...slow, delayMs: 60_001 } }, {}],
    [{ disk: { ...slow, failure: 'half' } }, {}],
    [{ clockOffsetMs: 1e12 + 1 }, {}],
    [{ clockOffsetMs: Number.NaN }, {}],
    [{ pressure: { stalledShare: 0.96, heldBytes: 0 } }, {}],
    [{ pressure: { stalledShare: Number.NaN, heldBytes: 0 } }, {}],
    [{ pressure: { stalledShare: 0, heldBytes: 2 ** 30 + 1 } }, {}]
  ])('are rejected without any effect when one is invalid: %j %j', (change, ofLink) => {
    const handler = new FaultHandler(faults, silentLog)
    const given = request({ links: [{ ...cut, ...ofLink }], ...change })
    expect(() => handler.set(given)).toThrow(expect.objectContaining({ code: 'USAGE' }))
    expect([faults.links.size, faults.clockOffsetMs]).toEqual([0, 0])
  })
})

describe('faults for deployments', () => {
  it('isolate one set until the lease ends', () => {
    new FaultHandler(faults, silentLog).set(request({ isolatedGroups: ['s1'] }))
    expect(faults.isolates('router/s1/2', 'logic/l1')).toBe(true)
    expect(faults.isolates('arbiter/1', 'router/s1/2')).toBe(true)
    expect(faults.isolates('router/s10/2', 'arbiter/1')).toBe(false)
    time.advance(5_000)
    expect(faults.isolates('router/s1/2', 'logic/l1')).toBe(false)
  })

  it('end a process only with permission, a supervisor and a timeout', () => {
    const crashes: number[] = []
    const crash = (own: NodeFaults | undefined, supervised: boolean, forMs: number) => () =>
      new FaultHandler(own, silentLog).failProcess(
        { crash: true, forMs },
        { supervised, crash: ms => crashes.push(ms) }
      )
    const coded = (code: string) => expect.objectContaining({ code })
    expect(crash(undefined, true, 1)).toThrow(coded('FAULT_CONTROL_OFF'))
    expect(crash(faults, false, 1)).toThrow(coded('NOT_SUPERVISED'))
    expect(crash(faults, true, 60_001)).toThrow(coded('USAGE'))
    crash(faults, true, 700)()
    expect(crashes).toEqual([700])
  })
})
