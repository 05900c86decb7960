import { mkdirSync } from 'node:fs'
import { RingsetError } from '@ringset/base'
import type { ClusterStatus } from '@ringset/control/status'
import { fail, ok, warn } from '@ringset/operations/doctor'
import {
  bytesText,
  clean,
  cutLine,
  durationText,
  paint,
  reportFailure,
  tableLines
} from '@ringset/operations/terminal'
import type { RoutingTable } from '@ringset/routing-table'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { CommanderError } from 'commander'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { findingLines } from './commands/cluster/doctor.ts'
import { clusterEvents } from './output/cluster-events.ts'
import { pictureOf } from './output/rates.ts'
import { statusLines } from './output/status-lines.ts'
import { tableChanges } from './output/table-changes.ts'
import { topJson, topLine } from './output/top-lines.ts'

afterEach(() => vi.restoreAllMocks())

function failed(error: unknown, json = false): { exitCode: number; text: string } {
  let text = ''
  vi.spyOn(process.stderr, 'write').mockImplementation(chunk => {
    text += chunk
    return true
  })
  return { exitCode: reportFailure(error, json), text }
}

describe('failures', () => {
  it('are one line with code and remedy, and an exit code by kind', () => {
    const { exitCode, text } = failed(new RingsetError('NOT_LEADER', 'replica 2 follows'))
    expect(exitCode).toBe(1)
    expect(text).toBe(
      'error NOT_LEADER: replica 2 follows. Send the request to the leader given in the response.\n'
    )
    expect(failed(new RingsetError('UNREACHABLE')).exitCode).toBe(3)
    expect(failed(new RingsetError('TIMEOUT')).exitCode).toBe(3)
    expect(failed(new RingsetError('USAGE')).exitCode).toBe(2)
    expect(failed(new CommanderError(1, 'commander.unknownOption', 'error: no')).text).toMatch(
      /^error USAGE: no\./
    )
    expect(failed(new CommanderError(0, 'commander.helpDisplayed', '')).exitCode).toBe(0)
  })

  it('never show a stack trace or control characters', () => {
    const { exitCode, text } = failed(new TypeError('x is not\na function'))
    expect([exitCode, text.split('\n')[0]]).toEqual([
      1,
      expect.stringMatching(/^error INTERNAL: x is not\./)
    ])
    expect(text).not.toContain('at ')
    const hostile = failed(new RingsetError('BAD_UID', 'bad \u001b[2J\u0007uid')).text
    expect(hostile).toContain('bad  [2J uid')
  })

  it('of files that the user names are no faults of the program', () => {
    const file = import.meta.filename
    const thrownBy = (work: () => void): unknown => {
      try {
        return work()
      } catch (error) {
        return error
      }
    }
    expect(failed(thrownBy(() => mkdirSync(file))).text).toMatch(/^error USAGE: EEXIST: /)
    expect(failed(thrownBy(() => mkdirSync(`${file}/x`))).text).toMatch(/^error USAGE: ENOTDIR: /)
    const denied = Object.assign(new Error('EACCES'), { code: 'EACCES', path: '/x' })
    expect(failed(denied).text).toMatch(/^error DATA_INACCESSIBLE: /)
  })

  it('are one JSON object with --json', () => {
    const { text } = failed(new RingsetError('TIMEOUT', 'late', { ms: 5 }), true)
    expect(JSON.parse(text)).toMatchObject({
      error: { code: 'TIMEOUT', text: 'late', outcome: 'unknown', facts: { ms: 5 } }
    })
  })

  it('with several problems are a list and a summary', () => {
    const lines = failed(new RingsetError('CONFIG_INVALID', 'f:1: a\nf:2: b'))
      .text.trimEnd()
      .split('\n')
    expect(lines.slice(0, 2)).toEqual(['f:1: a', 'f:2: b'])
    expect(lines[2]).toMatch(/^error CONFIG_INVALID: 2 problems\./)
  })
})

describe('terminal', () => {
  it('aligns words to the left and numbers to the right', () => {
    expect(
      tableLines(
        ['id', 'count'],
        [
          ['a', 5],
          ['longer', 12_345]
        ]
      )
    ).toEqual(['id      count', 'a           5', 'longer  12345'])
  })

  it('ignores control characters in text of users, and cuts lines by visible characters', () => {
    expect(clean('a\u001b[2Jb\u0000c\nd\u009be')).toBe('a [2Jb c d e')
    expect(cutLine(`${paint('red', 'red', true)} and more`, 5)).toBe(
      `${paint('red', 'red', true)} a`
    )
    expect(cutLine('short', 80)).toBe('short')
  })

  it('formats sizes and durations', () => {
    expect([bytesText(0), bytesText(1536), bytesText(150 * 2 ** 20)]).toEqual([
      '0 B',
      '1.5 KiB',
      '150 MiB'
    ])
    expect([5.4, 1500, 90_000, 600_000, 1e7, 2e8].map(durationText)).toEqual([
      '5 ms',
      '1.5 s',
      '90 s',
      '10 min',
      '2.8 h',
      '2.3 d'
    ])
  })
})

const entry = {
  nodeId: 'n1',
  bootId: 1,
  address: 'h:1',
  state: 'up' as const,
  version: '1',
  weight: 1
}
const base: RoutingTable = {
  clusterId: '0000000000aa',
  epoch: 1,
  slotCount: 16,
  runs: [{ first: 0, count: 16, setId: 's1', slotEpoch: 1 }],
  moves: [],
  grey: [],
  tenants: [],
  level: 1,
  pins: [],
  arbiters: [],
  sets: [
    {
      id: 's1',
      zone: 'z',
      state: 'active',
      weight: 1,
      transfers: [],
      logics: [{ id: 'l1', ...entry }],
      routers: []
    }
  ]
}

describe('table changes', () => {
  it('are none between equal tables', () => {
    expect(tableChanges(base, { ...base, epoch: 2 })).toEqual([])
  })

  it('list moved slots as ranges, and all added, removed or changed processes', () => {
    const after: RoutingTable = {
      ...base,
      runs: [
        { first: 0, count: 4, setId: 's1', slotEpoch: 1 },
        { first: 4, count: 1, setId: 's2', slotEpoch: 2 },
        { first: 5, count: 3, setId: 's1', slotEpoch: 1 },
        { first: 8, count: 8, setId: 's2', slotEpoch: 2 }
      ],
      moves: [{ slot: 1, to: 's2', epoch: 2 }],
      pins: [{ match: 'uid', value: 'ann', setId: 's2' }],
      sets: [
        {
          ...base.sets[0]!,
          state: 'draining',
          logics: [
            { id: 'l1', ...entry, bootId: 2 },
            { id: 'l2', ...entry }
          ]
        }
      ]
    }
    expect(tableChanges(base, after)).toEqual([
      '9 slots: set s1 → s2 (4, 8–15)',
      'set s1: state active → draining',
      'logic l1: bootId 1 → 2',
      'logic l2 was added',
      'move of slot 1 was added',
      'pin uid ann was added'
    ])
    expect(tableChanges(after, base)).toContain('logic l2 was removed')
  })
})

const group = { leader: 'n1', term: 1, commit: 1, joint: false, replicas: [] }
const set = {
  id: 's1',
  state: 'active',
  slots: 1,
  users: 0,
  sessions: 0,
  appends: 0,
  leaving: 0,
  outboxes: [],
  router: group,
  logics: [],
  transfers: []
}
const nodeView = {
  id: 'n1',
  zone: 'z',
  state: 'running',
  pid: 1,
  epoch: 1,
  uptimeMs: 1,
  scrub: null,
  version: '3.0.0',
  knownLevel: 1,
  rssBytes: 1,
  cpuMicros: 1,
  eventLoopP99Ms: 1,
  roles: [],
  controlAddress: ''
}
const status: ClusterStatus = {
  clusterVersion: '3.0',
  level: 1,
  cluster: 'c',
  mode: 'production',
  clusterId: '',
  epoch: 1,
  arbiter: group,
  sets: [set],
  moves: [],
  sinks: [],
  entries: [],
  nodes: [nodeView]
}

describe('status', () => {
  it('has a line about moving slots', () => {
    const way = (slot: number, from: string, to: string) => ({ slot, from, to, epoch: 3 })
    const moves = [way(1, 's1', 's2'), way(2, 's1', 's2'), way(7, 's2', 's1')]
    const linesOf = (shown: ClusterStatus) =>
      statusLines({ atMs: 0, status: shown, perSecond: new Map(), cores: new Map() }, false)
    expect(linesOf({ ...status, moves })).toContain('3 slots moving, s1 → s2: 1..2; s2 → s1: 7')
    expect(linesOf(status).join()).not.toContain('moving')
  })

  it('has the web address', () => {
    const entries = [{ id: 'e1', node: 'n1', url: 'http://127.0.0.1:7080', console: true }]
    const picture = { atMs: 0, perSecond: new Map(), cores: new Map() }
    const lines = statusLines({ ...picture, status: { ...status, entries } }, false)
    expect(lines).toContain('web http://127.0.0.1:7080')
  })

  it('shows zones if there are several', () => {
    const nodes = [nodeView, { ...nodeView, id: 'n2', zone: 'y' }]
    const textOf = (shown: ClusterStatus) =>
      statusLines({ atMs: 0, status: shown, perSecond: new Map(), cores: new Map() }, false).join(
        '\n'
      )
    expect(textOf({ ...status, nodes })).toMatch(/node\s+zone\s+state[\s\S]*n2\s+y\s+running/)
    expect(textOf(status)).not.toContain('zone')
  })
})

describe('events and rates', () => {
  it('describe the changes between two samples', () => {
    expect(clusterEvents(status, status)).toEqual([])
    const later: ClusterStatus = {
      ...status,
      epoch: 2,
      sets: [{ ...set, state: 'unavailable', router: { ...group, leader: null, term: 2 } }],
      nodes: [{ ...nodeView, pid: 2 }]
    }
    expect(clusterEvents(status, later)).toEqual([
      'table epoch 1 → 2',
      'set s1: leader n1 → none (term 2)',
      'set s1: active → unavailable',
      'node n1: restarted as pid 2'
    ])
  })

  it('are per second, and 0 after a restart of a process', () => {
    const transfers = [{ id: 't1', set: 's1', acks: 30, pushes: 5 }]
    const sample = (atMs: number, acks: number, pushes: number) => ({
      atMs,
      table: undefined,
      nodes: [
        {
          id: 'n1',
          controlAddress: '',
          error: undefined,
          status: statusWith({ transfers: [{ ...transfers[0]!, acks, pushes }] })
        }
      ]
    })
    const first = pictureOf(sample(1000, 30, 5))
    expect(first.perSecond.get('s1')).toEqual({ messages: 0, acks: 0, pushes: 0, commits: 0 })
    expect(pictureOf(sample(3000, 130, 1), first).perSecond.get('s1')).toEqual({
      messages: 0,
      acks: 50,
      pushes: 0,
      commits: 0
    })
  })

  it('count the messages that no gateway has seen, across a change of the leader', () => {
    const sample = (atMs: number, bootId: number, ...counts: number[]) => ({
      atMs,
      table: undefined,
      nodes: counts.map((acceptedMessages, i) => {
        const routers = [{ set: 's1', acceptedMessages, raft: { replica: i + 1 } }]
        const status = statusWith({ nodeId: `n${i}`, bootId, routers })
        return { id: status.nodeId, controlAddress: '', error: undefined, status }
      })
    })
    const first = pictureOf(sample(1000, 1, 100, 7))
    const rateAt = (later: ReturnType<typeof sample>) => pictureOf(later, first).perSecond.get('s1')
    expect(rateAt(sample(3000, 1, 120, 15))).toMatchObject({ messages: 14, acks: 0 })
    expect(rateAt(sample(3000, 2, 120, 15))).toMatchObject({ messages: 0 })
  })

  it('include entries and CPU time, but not across a restart or without a leader', () => {
    const sample = (atMs: number, pid: number, commit: number, cpuMicros: number) => {
      const raft = { replica: 1, role: commit === 0 ? 'follower' : 'leader', term: 1, commit }
      const fields = { pid, process: { cpuMicros }, routers: [{ set: 's1', raft }] }
      const status = statusWith(fields)
      const node = { id: 'n1', controlAddress: '', error: undefined, status }
      return { atMs, table: undefined, nodes: [node] }
    }
    const first = pictureOf(sample(1_000, 1, 100, 0))
    const second = pictureOf(sample(3_000, 1, 160, 500_000), first)
    expect(second.perSecond.get('s1')?.commits).toBe(30)
    expect(second.cores.get('n1')).toBe(0.25)
    const none = pictureOf(sample(4_000, 2, 0, 900_000), second)
    expect([none.perSecond.get('s1')?.commits, none.cores.get('n1')]).toEqual([0, 0])
    const again = pictureOf(sample(5_000, 2, 170, 900_000), none)
    expect(again.perSecond.get('s1')?.commits).toBe(0)
  })
})

describe('top', () => {
  const transfer = {
    id: 't1',
    node: 'n1',
    state: 'up',
    addresses: [],
    acks: 0,
    sends: 0,
    pushes: 0
  }
  const picture = {
    atMs: 0,
    status: {
      ...status,
      sets: [
        { ...set, transfers: [{ ...transfer, connections: 3 }] },
        { ...set, id: 's2', state: 'unavailable', router: { ...group, leader: null } }
      ],
      nodes: [nodeView, { ...nodeView, id: 'n2', state: 'unreachable' }]
    },
    perSecond: new Map([['s1', { messages: 1_234.56, acks: 1_234.56, pushes: 2, commits: 9 }]]),
    cores: new Map([['n1', 0.12345]])
  }

  it('prints one line per sample without a terminal', () => {
    expect(topLine(picture)).toMatch(
      /^\d{4}-\S+Z {2}sent 1,235\/s {2}pushed 2\/s {2}commits 9\/s {2}3 conns {2}epoch 1 {2}s1 n1 1235\/s {2}s2 no leader 0\/s {2}unreachable: n2$/
    )
  })

  it('prints one JSON object with --json', () => {
    expect(topJson(picture)).toMatchObject({
      connections: 3,
      perSecond: { acks: 1_234.6, pushes: 2, commits: 9 },
      sets: [
        { id: 's1', leader: 'n1', connections: 3, perSecond: { acks: 1_234.6 } },
        { id: 's2', leader: null, perSecond: { acks: 0, pushes: 0, commits: 0 } }
      ],
      nodes: [
        { id: 'n1', cores: 0.123 },
        { id: 'n2', state: 'unreachable', cores: 0 }
      ]
    })
  })

  it('shows rates first, because a narrow terminal cuts the end of lines', () => {
    const head = statusLines(picture, true).find(line => line.startsWith('set '))!
    expect(head.indexOf('commits/s')).toBeGreaterThan(0)
    expect(head.indexOf('commits/s')).toBeLessThan(60)
  })
})

describe('doctor', () => {
  const findings = [ok('a', 'fine'), warn('b', 'hm', 'do this'), fail('c', 'no', 'or that')]

  it('prints the checks that passed only on request', () => {
    expect(findingLines(findings.slice(0, 1))).toHaveLength(1)
    expect(findingLines(findings, true)).toContain('ok    a  fine')
  })

  it('prints the problems with their remedies, and one line for the rest', () => {
    expect(findingLines(findings)).toEqual([
      'fail  c  no',
      '      → or that',
      'warn  b  hm',
      '      → do this',
      '',
      '1 ok, 1 warning, 1 failed; --verbose lists all checks'
    ])
  })
})
