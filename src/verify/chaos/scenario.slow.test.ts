import { Prng } from '@ringset/base'
import { parseConfig } from '@ringset/control/config'
import { describe, expect, it } from 'vitest'
import {
  namesOf,
  nodesOf,
  parseTarget,
  selectionsOf,
  setsOn,
  type Target
} from './faults/targets.ts'
import { findScenario, parseScenario, shippedScenarios } from './scenario-files.ts'

const router = (set: string, replica: number) => ({ role: 'router' as const, set, replica })
const config = parseConfig({
  cluster: { name: 'test' },
  sets: [{ id: 's1' }, { id: 's2' }],
  nodes: ['s1', 's2'].flatMap((set, s) =>
    [1, 2, 3].map(replica => ({
      id: `${set}-${replica}`,
      zone: 'abc'[replica - 1]!,
      peerPort: 7_000 + s * 100 + replica,
      controlPort: 7_050 + s * 100 + replica,
      roles: [
        router(set, replica),
        ...(s === 0 ? [{ role: 'arbiter' as const, replica }] : []),
        ...(replica === 1
          ? [
              { role: 'transfer' as const, id: `${set}-t`, set, tcpPort: 7_090 + s * 100 },
              { role: 'logic' as const, id: `${set}-l`, set }
            ]
          : [])
      ]
    }))
  )
})
const leaders = new Map([
  ['s1', 's1-2'],
  ['arbiter', 's1-3']
])
const names = namesOf(config)
const pick = (text: string, seed = 1, taken: readonly string[] = []): string[] =>
  nodesOf(
    parseTarget(text, names) as Target,
    config,
    leaders,
    new Prng(seed),
    id => !taken.includes(id)
  )

describe('scenarios', () => {
  it('that are built in are valid, and named like their files', () => {
    const all = shippedScenarios()
    expect(all.length).toBeGreaterThanOrEqual(9)
    expect(new Set(all.map(({ name }) => name)).size).toBe(all.length)
    for (const { name, topic, faults, externalFaults, randomFaults } of all) {
      expect(topic, name).toBeDefined()
      expect(findScenario(name).name).toBe(name)
      expect(faults.length === 0).toBe(externalFaults || randomFaults)
    }
  })

  /** Problems of a scenario with these lines, without the file position. */
  const problemsOf = (...lines: string[]): string[] => {
    try {
      parseScenario(['name: a', 'about: it does something', ...lines].join('\n'), 'x')
    } catch (error) {
      expect(error).toMatchObject({ code: 'CONFIG_INVALID' })
      return (error as Error).message.split('\n').map(line => line.replace(/^x:/, ''))
    }
    return []
  }
  const faultProblems = (fault: string): string[] =>
    problemsOf('faults:', `  - { ${fault} }`).map(line => line.replace(/^\d+:\d+: faults/, ''))

  it('with errors are refused with the line and rule of every problem', () => {
    const found = problemsOf(
      'speed: 3',
      'seconds: 5',
      'workload: { users: many, backends: 2 }',
      'faults:',
      '  - { do: melt, target: everything, at: 1 }',
      '  - { do: kill, tarqet: everything, every: 6, slots: 3 }',
      '  - { do: handOver, target: leader of s77, at: 1, seconds: 4 }'
    )
    expect(found).toEqual([
      '3:1: speed is unknown [unknown-field]',
      '5:20: workload.users must be a number [invalid-type]',
      expect.stringMatching(
        /^7:11: faults\[0\]\.do must be kill, .* or removeSet \[invalid-value\]$/
      ),
      '8:5: faults[1] needs a `target` [required]',
      '8:5: faults[1] is after the end of the load (5 s) [within-load]',
      '8:17: faults[1].tarqet is unknown; did you mean target? [unknown-field]',
      '8:54: faults[1].slots has no effect on `kill`; it applies to `moveSlots` [no-effect]',
      '9:29: faults[2].target names the unknown group s77; the groups are any, s1, s2, arbiter [target]',
      '9:60: faults[2].seconds has no effect on `handOver` [no-effect]'
    ])
  })

  it.each([
    ['do: kill, target: everything', /needs `at` .* or `every`/],
    ['do: kill, target: leeder of s1, at: 1', /target must be everything/],
    ['do: kill, target: node s1-t1, at: 1', /unknown node s1-t1; the nodes are s1-a/],
    ['do: kill, target: clients, at: 1', /no effect with `clients`/],
    ['do: cut, from: node s1-a, to: node s1-a, at: 1', /no effect with the same node/],
    ['do: drain, target: leader of arbiter, at: 1', /no effect on nodes without a gateway/],
    ['do: drain, target: node s1-c, at: 1', /no effect on nodes without a gateway/],
    ['do: clockOffset, target: zone a, offsetMs: 0, at: 1', /offsetMs has no effect/],
    ['do: flap, target: zone a, flapMs: 1000, at: 1', /flapMs has no effect unless it is shorter/],
    ['do: removeSet, at: 1', /no effect without `addSet`/],
    ['do: kill, at: 1', /needs a `target`/],
    ['do: cut, at: 1', /needs either `target` .* or `from`/],
    ['do: cut, target: zone a, from: zone b, at: 1', /needs either `target`/],
    ['do: cut, target: zone a, to: zone b, at: 1', /to has no effect without `from`/],
    [
      'do: kill, target: zone a, from: zone b, at: 1',
      /from has no effect on `kill`; it applies to `cut`/
    ],
    ['do: moveSlots, target: zone a, at: 1', /target has no effect on `moveSlots`/],
    ['do: kill, target: everything, every: 10, times: 3', /times is more than the 2 that fit/],
    ['do: kill, target: everything, at: 1, times: 3', /times has no effect without `every`/],
    [
      'do: kill, target: everything, at: 30',
      /is after the end of the load \(30 s\) \[within-load\]/
    ]
  ])('have no fault that lacks something, or says what has no effect: %s', (fault, expected) => {
    expect(faultProblems(fault)).toEqual([expect.stringMatching(expected)])
  })

  it.each([
    ['untilDone: true', /untilDone has no effect without faults/],
    ['leastSeconds: 31', /leastSeconds is more than `seconds`/],
    ['expect: { refusals: 0 }', /expect.refusals has no effect without operations/],
    ['expect: { firstAckMs: 500 }', /expect.firstAckMs has no effect without faults/],
    ['expect: { convergeMs: 500 }', /expect.convergeMs has no effect without faults/],
    [
      'expect: { wrongOnlineMs: 1, usersBackMs: 1 }\nfaults: [{ do: pause, target: zone a, at: 1 }]',
      /wrongOnlineMs has no effect without a fault that kills a gateway/
    ],
    [
      'expect: { usersBackMs: 1 }\nlayout: split\nfaults: [{ do: kill, target: leader of s1, at: 1 }]',
      /usersBackMs has no effect without a fault that disconnects users/
    ],
    ['workload: { users: 3, tenants: 2 }', /requires at least two users per tenant/],
    ['workload: { users: 2, largeMessages: 1 }', /largeMessages makes each user send 614400 bytes/],
    ['workload: { backends: 0, backendOperationsPerSecond: 9 }', /without `backends`/],
    [
      'workload: { secondDevices: 0, reconnectsPerSecond: 3 }',
      /reconnectsPerSecond has no effect without `secondDevices`/
    ],
    ['sets: 1\nfaults: [{ do: moveSlots, at: 1 }]', /no effect with only one set/],
    ['faults: [', /\[yaml\]/]
  ])('have no field without effect: %s', (line, expected) => {
    expect(problemsOf(line)).toEqual([expect.stringMatching(expected)])
  })

  it('for a running cluster are refused with all names that this cluster does not have', () => {
    const nodes = ['s1-1', 'x', 'y'].map(id => `{ do: kill, target: node ${id}, at: 1 }`)
    const text = `{ name: a, about: it does something, faults: [${nodes}] }`
    const { faults } = parseScenario(text, 'x', 'running')
    expect(() => selectionsOf(faults, names)).toThrow(/^faults\[1\].* node x;.*\n.* node y;/)
  })

  it('are not read from a device without an end', () => {
    expect(() => findScenario('/dev/zero')).toThrow(/exceeds 4194304 bytes/)
  })

  it('are objects', () => {
    for (const text of ['[]', '']) {
      expect(() => parseScenario(text, 'x')).toThrow(/^x:1:1: must be a mapping \[invalid-type\]$/)
    }
  })

  it('that do not exist are refused with a list of the existing ones', () => {
    expect(() => findScenario('leader-kil')).toThrow(/leader-kill/)
    expect(() => findScenario('./nowhere.yaml')).toThrow(/nowhere\.yaml: cannot be read \(ENOENT\)/)
  })
})

describe('targets', () => {
  it('select nodes', () => {
    expect(pick('everything')).toHaveLength(6)
    expect(pick('node s2-3')).toEqual(['s2-3'])
    expect(pick('leader of s1')).toEqual(['s1-2'])
    expect(pick('leader of arbiter')).toEqual(['s1-3'])
    expect(pick('leader of s2')).toEqual([])
    expect(pick('all of s2')).toEqual(['s2-1', 's2-2', 's2-3'])
    expect(pick('all of arbiter')).toEqual(['s1-1', 's1-2', 's1-3'])
    expect(pick('followers of s1')).toEqual(['s1-1', 's1-3'])
    expect(pick('followers of s2')).toEqual([])
    expect(pick('minority of s1')).toEqual(['s1-2'])
    expect(pick('majority of s1')).toEqual(['s1-1', 's1-3'])
    expect(pick('zone b')).toEqual(['s1-2', 's2-2'])
    expect(pick('clients')).toEqual([])
    expect(pick('transfer of s1')).toEqual(['s1-1'])
    expect(pick('logic of any', 3)[0]).toMatch(/^s[12]-1$/)
  })

  it('select a random matching node', () => {
    const seeds = Array.from({ length: 60 }, (_, seed) => seed)
    const drawn = (text: string) => new Set(seeds.flatMap(seed => pick(text, seed)))
    expect([...drawn('follower of s1')].sort()).toEqual(['s1-1', 's1-3'])
    expect(drawn('router of any').size).toBe(6)
  })

  it('do not select nodes with an active fault', () => {
    expect(pick('leader of s1', 1, ['s1-2'])).toEqual([])
    expect(pick('all of s2', 1, ['s2-1'])).toEqual(['s2-2', 's2-3'])
    for (let seed = 0; seed < 20; seed++) {
      expect(pick('follower of s1', seed, ['s1-1'])).toEqual(['s1-3'])
    }
  })

  it('determine the affected sets', () => {
    expect(setsOn(['s1-2', 's2-1'], config)).toEqual(['s1', 's2'])
    expect(setsOn([], config)).toEqual([])
  })

  it.each(['leader', 'leader of s3', 'node x', 'zone x', 'king of s1', 'transfer of arbiter', ''])(
    'are refused if they are invalid: %j',
    text => {
      expect(parseTarget(text, names)).toBeTypeOf('string')
    }
  )
})
