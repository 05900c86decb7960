import { errorCodes } from '@ringset/base'
import { answer, type Packet } from '@ringset/protocol/packets'
import { FakeRoleEnv } from '@ringset/test/support/fake-role-env.ts'
import { describe, expect, it } from 'vitest'
import { ArbiterReports } from './arbiter-reports.ts'

const arbiters = ['arbiter/1', 'arbiter/2', 'arbiter/3']

class Harness {
  readonly env = new FakeRoleEnv('router/s1/1')
  readonly reports: ArbiterReports
  #sequence = 0

  constructor() {
    this.reports = new ArbiterReports(
      this.env,
      () => arbiters,
      () => ++this.#sequence
    )
  }

  /** Sends the same report every 50 ms, and returns the targets. */
  insist(ms: number): string[] {
    for (const endMs = this.env.now + ms; this.env.now < endMs; this.env.now += 50) {
      this.reports.report([7], 3, 'imported')
    }
    return this.env.sent.map(({ to }) => to)
  }

  last(): Packet<'MOVE_REPORT'> {
    return this.env.sent.at(-1)!.packet as Packet<'MOVE_REPORT'>
  }

  refuse(code: 'NOT_LEADER' | 'NO_LEADER' | 'FORBIDDEN', leader: number): boolean | undefined {
    const hint = leader === 0 ? undefined : { setId: 'arbiter', replicaId: leader, term: 1 }
    const payload = { code: errorCodes[code].number, text: '', retryAfterMs: 0, hint }
    return this.reports.onAnswer(answer(this.last(), 'ERROR', payload))
  }
}

describe('reports about moving slots', () => {
  it('are repeated to the one that answers, five times a second', () => {
    const harness = new Harness()
    for (let i = 0; i < 20; i++) {
      harness.insist(200)
      expect(harness.reports.onAnswer(answer(harness.last(), 'MOVE_REPORT_OK', {}))).toBe(false)
    }
    expect(harness.env.sent.map(({ to }) => to)).toEqual(Array(20).fill('arbiter/1'))
    expect(harness.last().payload).toEqual({ slot: 7, epoch: 3, outcome: 'imported' })
  })

  it('go to the next arbiter when one has been silent for a while', () => {
    const harness = new Harness()
    const reported = harness.insist(1_600)
    expect(reported).toEqual([...arbiters, 'arbiter/1'].flatMap(one => [one, one]))
  })

  it('go to the leader immediately after a hint', () => {
    const harness = new Harness()
    harness.insist(50)
    expect(harness.refuse('NOT_LEADER', 3)).toBe(true)
    expect(harness.insist(50)).toEqual(['arbiter/1', 'arbiter/3'])
    expect(harness.refuse('NO_LEADER', 0)).toBe(false)
    expect(harness.insist(50)).toHaveLength(2)
    expect(harness.insist(200).at(-1)).toBe('arbiter/1')
    expect(harness.refuse('FORBIDDEN', 0)).toBe(false)
    expect(harness.insist(200).at(-1)).toBe('arbiter/1')
  })

  it('skip an unreachable arbiter', () => {
    const harness = new Harness()
    harness.env.unreachable.add('arbiter/1')
    expect(harness.insist(400)).toEqual(['arbiter/2'])
  })

  it('recognises its own answers', () => {
    const harness = new Harness()
    harness.insist(50)
    const last = harness.last()
    expect(harness.reports.onAnswer(answer(last, 'MOVE_REPORT_OK', {}))).toBe(false)
    expect(harness.reports.onAnswer(answer(last, 'MOVE_REPORT_OK', {}))).toBeUndefined()
  })

  it('requests the table from each arbiter in turn', () => {
    const harness = new Harness()
    for (let i = 0; i < 8; i++, harness.env.now += 50) harness.reports.pullTable()
    expect(harness.env.sent.map(({ to }) => to)).toEqual([...arbiters, 'arbiter/1'])
    expect(harness.last().kind).toBe('TABLE_PULL')
  })
})
