import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, rmSync } from 'node:fs'
import { getPriority } from 'node:os'
import { join } from 'node:path'
import { judge, parseHistory } from '@ringset/verify/check'
import { afterEach, describe, expect, it } from 'vitest'
import type { ReportCheck } from '../../../src/verify/chaos/report/report-checks.ts'
import type { Receive } from '../../../src/verify/check/values.ts'
import { Drill, taken } from '../../support/drill.ts'
import { drillProblems } from '../../support/drill-deadlines.ts'
import { isExploring } from '../../support/seed.ts'
import { builtProgram } from '../../support/test-cluster.ts'

const scenario = `name: short
seconds: 30
untilDone: true
workload: { users: 12, messagesPerSecond: 20, backends: 1, backendOperationsPerSecond: 5, newDevicesPerSecond: 1 }
faults:
  - { do: kill, target: leader of s1, at: 1, seconds: 0.5 }
  - { do: cut, target: minority of s2, at: 1, seconds: 2 }
  - { do: pause, target: follower of s1, at: 3, seconds: 1 }
  - { do: delay, target: node a1, at: 3, seconds: 1 }
  - { do: moveSlots, slots: 2, at: 4 }
`
/** A short scenario whose faults last until the cleanup at its end. */
const brief = `name: brief
seconds: 1
arbiters: 1
workload: { users: 4, messagesPerSecond: 20, backends: 1 }
faults:
  - { do: kill, target: follower of s1, at: 0.1, seconds: 9 }
  - { do: cut, target: leader of s2, at: 0.1, seconds: 9 }
`

/** The phases in which a drill is interrupted, and the output with which they begin. */
const phases = [
  ['while the cluster starts', '  starting\n'],
  ['while a node is dead and another cut off', 'cut ']
] as const
/** These have less to clean up. */
const quietPhases = [
  ['in the quiet before the faults', '  load\n'],
  ['while everything is mended', '  healing\n'],
  ['at the judgement', '  judging\n']
] as const

describe.skipIf(process.platform !== 'linux')('a chaos drill', () => {
  let drill: Drill
  afterEach(() => rmSync(drill.folder, { recursive: true, force: true }))

  it('loads a cluster, injects faults, checks the result, and leaves only its report', async () => {
    drill = new Drill(
      scenario,
      '--rate',
      '20',
      '--safety-only',
      '--client',
      `${process.execPath} docs/examples/drill-users.mjs`
    )
    await drill.said('  load\n')
    // Unless the machine is busy, the nodes have a lower priority than the simulated users.
    const nodes = [...drill.processes().keys()].map(pid => getPriority(pid))
    expect([getPriority(), Math.min(getPriority() + 5, 19)]).toContain(nodes[0])
    expect(nodes).toEqual(Array(9).fill(nodes[0]))
    const exit = await drill.ended
    const verdict = JSON.parse(drill.output)
    expect(drillProblems(verdict.checks), drill.progress).toEqual([])
    expect(exit, drill.progress).toBe(0)
    expect(verdict).toMatchObject({
      scenario: 'short',
      seed: drill.seed,
      safety: 'pass',
      lost: 0,
      duplicated: 0,
      faults: 4
    })
    expect(drill.progress).toMatch(/killed (s1-.), the leader of s1\n.*restarted \1\n/s)
    const details = new Map(
      (verdict.checks as ReportCheck[]).map(check => [check.name, check.detail])
    )
    expect(details.get('features')).toContain('send to a group, edit, sign in, share a file')
    expect([...details.keys()]).toEqual(
      expect.arrayContaining([
        'groups',
        'sink',
        'presence',
        'liveness',
        'search',
        'unread',
        'replicas'
      ])
    )
    expect(details.get('program')).toBe('the program exited with code 0')
    expect(details.get('program-users')).toContain('stored once, and received once in order')
    expect(details.get('moved-data')).toMatch(
      /2 bans, 2 groups, 5\d\d group members, \d{3} idempotency keys/
    )
    expect(verdict.acked).toBeGreaterThan(100)
    expect(verdict.processors.busyShare).toBeGreaterThan(0)
    expect(verdict.recoveryMs.kill.firstAck.count).toBeGreaterThan(0)
    expect(verdict.recoveryMs.cut.elected.count).toBe(1)
    expect(verdict.operations).toMatchObject([{ action: 'moveSlots', ok: true }])
    expect(readdirSync(drill.report).sort()).toEqual([
      'history.jsonl',
      'hops',
      'junit.xml',
      'logs',
      'program.log',
      'report.html',
      'report.json'
    ])
    const history = readFileSync(join(drill.report, 'history.jsonl'))
    const judged = judge(parseHistory([history]), { without: ['ownership'] })
    expect(judged.verdict).toBe('pass')
    // One device that connects late, and one for each replica whose set was read again.
    const receives = [...parseHistory([history])].filter(({ f }) => f === 'receive')
    const devices = new Set(receives.map(({ value }) => (value as Receive).device))
    expect([...devices]).toEqual(expect.arrayContaining(['d1', 'd3', 'r1', 'r2', 'r3']))
    const follow = (message: string): string => {
      const words = [builtProgram, 'chaos', 'follow', drill.report, message]
      return execFileSync(process.execPath, words, { encoding: 'utf8' })
    }
    // Only nodes record hops, so the response to a back end is not among them.
    const numbers = Array.from({ length: 20 }, (_, i) => `${20 + i}`)
    const ofUser = numbers.find(number => !/backend-\d+ sends message/.test(follow(number)))!
    for (const message of [ofUser, 'm1']) {
      const steps = follow(message)
      expect(steps).toMatch(/sends message.*APPEND: .*APPEND_OK: committed.*term \d/s)
      expect(steps).toContain(`receives message ${message} `)
    }
    expect(readFileSync(join(drill.report, 'report.html'), 'utf8')).toContain('id="message-1"')
    expect(readdirSync(join(drill.report, 'logs'))).toHaveLength(9)
    expect(readdirSync(drill.temporary)).toEqual([])
    expect(drill.processes()).toEqual(new Map())
  })

  it.each([...phases, ...(isExploring ? quietPhases : [])])(
    'leaves nothing behind when it is interrupted %s',
    async (_when, text) => {
      drill = new Drill(brief)
      await drill.said(text)
      const ports = text.includes('starting') ? [] : drill.ports()
      drill.interrupt()
      const exit = await drill.ended
      // In the last phase, the drill may end before it handles the signal.
      if (!text.includes('judging')) {
        expect(exit).toBe(3)
        const loaded = !text.includes('starting')
        if (!loaded) expect(drill.progress).toContain('CANCELLED')
        const junit = readFileSync(join(drill.report, 'junit.xml'), 'utf8')
        expect(junit).toContain(
          loaded ? 'interrupted: ' : 'without a verdict (starting): CANCELLED'
        )
        const file = join(drill.report, 'report.json')
        if (loaded) expect(JSON.parse(readFileSync(file, 'utf8')).verdict).toBe('interrupted')
        expect(ports.length).toBe(text.includes('starting') ? 0 : 23)
      }
      expect(readdirSync(drill.temporary)).toEqual([])
      expect(drill.processes()).toEqual(new Map())
      expect(await taken(ports)).toEqual([])
    }
  )
})
