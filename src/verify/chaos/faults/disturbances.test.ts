import { threeNodes as config } from '@ringset/test/support/three-nodes.ts'
import { describe, expect, it } from 'vitest'
import type { ScenarioFault } from '../scenario.ts'
import { parseScenario } from '../scenario-files.ts'
import { faultRequestOf, linkDisturbances, nodeDisturbances } from './disturbances.ts'

function fault(text: string): ScenarioFault {
  const head = 'name: a\nabout: it does something\nfaults:\n'
  return parseScenario(`${head}  - { ${text}, at: 1 }`, 'a.yaml', 'running').faults[0]!
}

/** Describes each fault as `node: peer direction what`. */
function told(text: string, from: readonly string[], to: readonly string[] | undefined): string[] {
  return [...linkDisturbances(fault(text), config, from, to)].flatMap(([node, { links }]) =>
    links.map(({ peer, direction, cut, flapMs, delayMs, lossShare, bytesPerSecond }) => {
      const what = [cut && 'cut', flapMs, delayMs, lossShare, bytesPerSecond].filter(Boolean)
      return `${node}: ${peer} ${direction} ${what.join(' ')}`
    })
  )
}

describe('a link fault', () => {
  it('cuts a link at both ends', () => {
    expect(told('do: cut, target: node n1', ['n1'], ['n2'])).toEqual([
      'n1: n2 both cut',
      'n2: n1 both cut'
    ])
    expect(told('do: flap, target: node n1, flapMs: 70', ['n1'], ['n2'])).toEqual([
      'n1: n2 both cut 70',
      'n2: n1 both cut 70'
    ])
  })

  it('cuts one direction of a link', () => {
    expect(told('do: cutOneWay, target: node n1', ['n1'], ['n2', 'n3'])).toEqual([
      'n1: n2 out cut',
      'n1: n3 out cut',
      'n2: n1 in cut',
      'n3: n1 in cut'
    ])
  })

  it('delays each direction once', () => {
    expect(told('do: delay, target: node n1, delayMs: 9', ['n1'], ['n2'])).toEqual([
      'n1: n2 out 9',
      'n2: n1 out 9'
    ])
    expect(told('do: loss, target: everything, share: 0.5', ['n1', 'n2'], ['n1', 'n2'])).toEqual([
      'n1: n2 out 0.5',
      'n2: n1 out 0.5'
    ])
  })

  it('affects clients at the node', () => {
    const text = 'do: bandwidth, from: node n1, to: clients, bytesPerSecond: 700'
    expect(told(text, ['n1'], undefined)).toEqual(['n1: clients both 700'])
  })

  it('identifies a node by its address while the link is being opened', () => {
    const faults = linkDisturbances(fault('do: cut, target: node n1'), config, ['n1'], ['n2'])
    expect(faults.get('n1')!.links[0]!.address).toBe('127.0.0.1:7002')
  })
})

describe('the command to a node', () => {
  const slow = fault('do: slowDisk, target: node n1, delayMs: 30, jitterMs: 5')
  const late = fault('do: clockOffset, target: node n1, offsetMs: -90')
  const of = (action: Parameters<typeof nodeDisturbances>[0], given = slow) =>
    nodeDisturbances(action, given, ['n1']).get('n1')!

  it('is empty without faults', () => {
    expect(faultRequestOf([], 7)).toEqual({
      links: [],
      isolatedGroups: [],
      leaseMs: 7,
      disk: undefined,
      clockOffsetMs: 0
    })
  })

  it('combines all faults: delays and offsets are added', () => {
    const cut = linkDisturbances(fault('do: cut, target: node n1'), config, ['n1'], ['n2'])
    const all = [
      of('slowDisk'),
      of('slowDisk'),
      of('syncError'),
      of('diskFull'),
      of('clockOffset', late),
      cut.get('n1')!
    ]
    const { links, disk, clockOffsetMs } = faultRequestOf(all, 7)
    expect(disk).toEqual({ delayMs: 60, jitterMs: 10, failure: 'full' })
    expect([links.length, clockOffsetMs]).toEqual([1, -90])
    expect(faultRequestOf([of('syncError')], 7).disk).toEqual({
      delayMs: 0,
      jitterMs: 0,
      failure: 'sync'
    })
  })

  it('contains the highest pressure of each kind', () => {
    const scarce = of('cpuPressure', fault('do: cpuPressure, target: node n1, stalledShare: 0.3'))
    const full = of('memoryPressure')
    const { pressure } = faultRequestOf([scarce, of('cpuPressure'), full, full], 7)
    expect(pressure).toEqual({ stalledShare: 0.8, heldBytes: 2 ** 28 })
  })

  it('does not exceed the limits of the protocol', () => {
    const { disk } = faultRequestOf([of('stuckDisk'), of('slowDisk')], 7)
    expect(disk).toEqual({ delayMs: 60_000, jitterMs: 5, failure: '' })
  })
})
