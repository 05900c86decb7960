import { loadConfig, parseConfig } from '@ringset/control/config'
import { clusterFile } from '@ringset/operations/deploy'
import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { gatewayAddresses } from '../../traffic/addresses.ts'
import type { Scenario } from '../scenario.ts'
import { findScenario, parseScenario, shippedScenarios } from '../scenario-files.ts'
import { withRunningCluster } from './attach.ts'
import {
  type Abilities,
  consentText,
  damaging,
  disturbing,
  fitted,
  needProcesses,
  needThrowAway,
  obstacle,
  tooTight
} from './attach-rules.ts'

const scenarioOf = (...faults: string[]): Scenario => {
  const lines = faults.map(fault => `  - { ${fault}, at: 1 }`)
  return parseScenario(`name: a\nabout: it does something\nfaults:\n${lines.join('\n')}`, 'a')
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
    expect(needProcesses(all)).toEqual(['diskFull', 'wipe', 'nearlyFullDisk'])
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

  it('names each limit that is too low, with its least value', () => {
    const usual = loadConfig('cluster-configs/local.yaml')
    const limits = Object.fromEntries(Object.keys(usual.limits).map(field => [field, 1]))
    const lowest = {
      ...usual,
      limits: limits as typeof usual.limits,
      entry: { ...usual.entry, requestsPerMinutePerAddress: 1 }
    }
    expect(tooTight(scenarioOf(kill), lowest)).toEqual([
      '`limits.bodyBytes` must be at least 256, not 1',
      '`limits.sendBytesPerSecondPerUser` must be at least 16384, not 1',
      '`limits.readBytesPerSecondPerUser` must be at least 131072, not 1',
      '`limits.newConversationsPerHour` must be at least 60, not 1',
      '`limits.connectionsPerSecondPerAddress` must be at least 10, not 1',
      '`limits.connectionsPerAddress` must be at least 260, not 1',
      '`limits.connectionsPerTransfer` must be at least 260, not 1',
      '`entry.requestsPerMinutePerAddress` must be at least 120, not 1'
    ])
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
    const start = (scenario: Scenario) =>
      withRunningCluster({ scenario, seconds: 1, attach }, async () => {})
    const unable = { code: 'DRILL_UNABLE' }
    await expect(start(scenarioOf('do: addSet'))).rejects.toMatchObject(unable)
    await expect(start(scenarioOf(kill))).rejects.toMatchObject({ code: 'NOT_RUNNING' })
  })

  it('is classified for each built-in scenario', () => {
    const free = shippedScenarios().filter(scenario => needThrowAway(scenario).length === 0)
    expect(free.map(({ name }) => name)).toContain('everything-at-once')
    expect(free.map(({ name }) => name)).not.toContain('add-set-under-load')
  })
})

describe('a deployment on three machines', () => {
  const deployed = (processes: 'machine' | 'set') => {
    const hosts = ['10.0.0.1', '10.0.0.2', '10.0.0.3']
    const publicUrl = 'https://chat.example.com'
    return parseConfig(
      parse(clusterFile({ name: 'c', hosts, publicUrl, sets: 3, proxies: hosts, processes }))
    )
  }
  const config = deployed('machine')
  const reason = (scenario: Scenario, ofSome: Partial<Abilities['nodes'][number]> = {}) => {
    const usual = { faultControl: true, supervised: true }
    const nodes = config.nodes.map(({ id }) => ({ id, ...usual, ...(id !== 'm2' && ofSome) }))
    return obstacle(fitted(scenario, config), { config, hasProcesses: false, nodes })?.message
  }

  it('has gateways for the users of a drill, although none has a TCP port', () => {
    expect([...gatewayAddresses(config).keys()]).toContain('wss://chat.example.com/gateway/s1-t1')
  })

  it('can run the main drills after the opt-in', () => {
    const names = ['leader-kill', 'minority-partition', 'set-down', 'zone-down']
    for (const scenario of shippedScenarios().filter(({ name }) => names.includes(name))) {
      expect(reason(scenario)).toBeUndefined()
      expect(reason(scenario, { faultControl: false })).toMatch(/faultControl.*off on m1, m3/)
    }
    expect(reason(findScenario('observe'), { faultControl: false })).toBeUndefined()
  })

  it('refuses faults that could not end by themselves', () => {
    expect(reason(scenarioOf(kill), { supervised: false })).toContain('a supervisor for kill')
    expect(reason(scenarioOf(`${kill}, seconds: 61`))).toContain('at most 60 s')
    expect(reason(scenarioOf('do: wipe, target: zone a'))).toContain('`ringset up` for wipe')
  })

  it('does not lose its other sets with the processes of one', () => {
    const down = scenarioOf('do: kill, target: all of s2')
    expect(fitted(down, config).faults[0]!.do).toBe('isolate')
    expect(fitted(down, deployed('set'))).toEqual(down)
  })
})
