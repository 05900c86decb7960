import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { RingsetError } from '../../../base/errors.ts'
import { loadConfig } from '../../../config/config.ts'
import type { Scenario } from '../scenario.ts'
import { parseScenario, shippedScenarios } from '../scenario-files.ts'
import { mustLetBeDisturbed, withRunningCluster } from './attach.ts'
import {
  consentText,
  damaging,
  disturbing,
  needProcesses,
  needThrowAway,
  tooTight
} from './attach-rules.ts'

const scenarioOf = (...faults: string[]): Scenario => {
  const lines = faults.map(fault => `  - { ${fault}, at: 1 }`)
  return parseScenario(`name: a\nproves: it does something\nfaults:\n${lines.join('\n')}`, 'a')
}
const kill = 'do: kill, target: everything'
const cut = 'do: cut, target: zone a'

describe('a scenario for a running cluster', () => {
  it('has requirements', () => {
    const all = scenarioOf(
      kill,
      kill,
      cut,
      'do: slowDisk, target: zone a',
      'do: diskFull, target: zone a',
      'do: wipe, target: zone a',
      'do: roll, target: zone a',
      'do: moveSlots',
      'do: addSet',
      'do: nearlyFullDisk, target: zone a'
    )
    expect(needThrowAway(all)).toEqual(['addSet', 'nearlyFullDisk'])
    expect(needProcesses(all)).toEqual(['kill', 'diskFull', 'wipe', 'roll', 'nearlyFullDisk'])
    expect(disturbing(all)).toEqual(['cut', 'slowDisk', 'diskFull'])
    expect(damaging(all)).toEqual(['wipe'])
  })

  it('needs limits that admit its users', () => {
    const usual = loadConfig('cluster-configs/local.yaml')
    const tight = (limits: object, entry: object = {}) =>
      tooTight(scenarioOf(kill), {
        ...usual,
        limits: { ...usual.limits, ...limits },
        entry: { ...usual.entry, ...entry }
      })
    expect(tight({})).toEqual([])
    expect(tight({ bodyBytes: 256, sendBytesPerSecondPerUser: 0 })).toEqual([])
    expect(tight({}, { signIn: 'none', requestsPerMinutePerAddress: 30 })).toEqual([])
    expect(tight({ connectionsPerAddress: 50 }, { requestsPerMinutePerAddress: 30 })).toEqual([
      '`limits.connectionsPerAddress` must be at least 260, not 50',
      '`entry.requestsPerMinutePerAddress` must be at least 120, not 30'
    ])
  })

  it('needs the least values that the documentation lists', () => {
    const usual = loadConfig('cluster-configs/local.yaml')
    const limits = Object.fromEntries(Object.keys(usual.limits).map(field => [field, 1]))
    const lowest = {
      ...usual,
      limits: limits as typeof usual.limits,
      entry: { ...usual.entry, requestsPerMinutePerAddress: 1 }
    }
    const scenario = scenarioOf(kill)
    const [, table = ''] = readFileSync('docs/operate/chaos.md', 'utf8').split(
      'least value for a drill |'
    )
    const listed = [...table.matchAll(/^\| (`.+) \| ([\d,]+)(?: × .+ \+ (\d+))?/gm)].flatMap(
      ([, settings = '', first = '', more]) => {
        const value = Number(first.replaceAll(',', ''))
        const least = more === undefined ? value : value * scenario.workload.users + Number(more)
        const names = settings.split(', if')[0]!.split(', ')
        return names.map(name => `${name} must be at least ${least}, not 1`)
      }
    )
    expect(tooTight(scenario, lowest)).toEqual(listed)
  })

  it('is described before the operator consents', () => {
    const link = 'do: delay, from: leader of s1, to: clients'
    const text = consentText(scenarioOf(kill, link, 'do: moveSlots'), 33, 'cluster c')
    expect(text).toContain('cluster c for 33 s')
    expect(text).toContain('kill everything at 1 s; delay leader of s1 – clients at 1 s; moveSlots')
    expect(text).toContain('40 test users named ringset-probe-… send 100 messages per second')
    expect(text).not.toContain('damages')
    expect(consentText(scenarioOf('do: wipe, target: zone a'), 9, 'c')).toContain('wipe damages')
  })

  it('is refused before any request if it is impossible', async () => {
    const attach = { data: '/nowhere', acceptOutages: true, acceptDamage: true }
    const start = (scenario: Scenario, connect?: string) =>
      withRunningCluster({ scenario, seconds: 1, attach: { ...attach, connect } }, async () => {})
    const unable = { code: 'DRILL_UNABLE' }
    await expect(start(scenarioOf('do: addSet'))).rejects.toMatchObject(unable)
    await expect(start(scenarioOf(kill), '127.0.0.1:1')).rejects.toMatchObject(unable)
    await expect(start(scenarioOf(kill))).rejects.toMatchObject({ code: 'NOT_RUNNING' })
  })

  it('is refused with a list of the nodes without fault control', async () => {
    const config = { nodes: ['n1', 'n2', 'n3'].map(id => ({ id })) }
    const cluster = (off: readonly string[], code: 'FAULT_CONTROL_OFF' | 'UNREACHABLE') => ({
      config,
      node: (id: string) => ({
        calls: {
          setFaults: async () => {
            if (off.includes(id)) throw new RingsetError(code)
            return {}
          }
        }
      })
    })
    const scenario = scenarioOf(kill, cut)
    await mustLetBeDisturbed(scenario, cluster([], 'FAULT_CONTROL_OFF'))
    const some = mustLetBeDisturbed(scenario, cluster(['n1', 'n3'], 'FAULT_CONTROL_OFF'))
    await expect(some).rejects.toMatchObject({ code: 'FAULT_CONTROL_OFF' })
    await expect(some).rejects.toThrow('`cluster.faultControl` for cut; it is off on n1, n3')
    const silent = mustLetBeDisturbed(scenario, cluster(['n2'], 'UNREACHABLE'))
    await expect(silent).rejects.toMatchObject({ code: 'UNREACHABLE' })
  })

  it('is classified for each built-in scenario', () => {
    const free = shippedScenarios().filter(one => needThrowAway(one).length === 0)
    expect(free.map(({ name }) => name)).toContain('everything-at-once')
    expect(free.map(({ name }) => name)).not.toContain('add-set-under-load')
  })
})
