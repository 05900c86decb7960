import { RingsetError } from '@ringset/core/base/errors.ts'
import type { SetOperator } from '@ringset/operations/operators/set-operator.ts'
import type { LogEnd, RecoveryPlan } from '@ringset/operations/operators/set-recovery.ts'
import { afterEach, describe, expect, it, vi } from 'vitest'
import type { SetScene } from './leave-set.ts'
import { type RecoverOptions, recoverSet, recoveryLines } from './recover-set.ts'

const silent = (replica: number): LogEnd => {
  const node = `n${replica}`
  return { replica, node, state: 'unreachable', lastIndex: 0, lastTerm: 0, applied: 0 }
}
const survivor: LogEnd = {
  replica: 3,
  node: 'n3',
  state: 'sound',
  lastIndex: 812,
  lastTerm: 4,
  applied: 811
}
const plan: RecoveryPlan = {
  set: 's2',
  lost: false,
  awaited: [],
  avoided: [],
  survivor,
  others: [silent(1), silent(2)],
  missingSlots: [],
  moves: [
    { slot: 4, from: 's2', to: 's1' },
    { slot: 5, from: 's2', to: 's1' },
    { slot: 9, from: 's2', to: 's3' }
  ]
}

/** Runs the command on a fake cluster that records the calls. */
async function ran(options: RecoverOptions, sets = ['s1', 's2'], removed = true, planned = plan) {
  const done: string[] = []
  const operator = {
    table: async () => ({ sets: sets.map(id => ({ id })) }),
    planRecovery: async (id: string, from?: number) => {
      done.push(`plan ${id} ${from}`)
      if (!sets.includes(id)) throw new RingsetError('SET_UNKNOWN')
      return planned
    },
    recover: async () => {
      done.push('recover')
      return { moved: 3, total: 3, aborted: [] }
    },
    drainGateways: async () => done.push('drain'),
    remove: async () => {
      done.push('remove')
      return removed
    }
  } as unknown as SetOperator
  const scene: SetScene = {
    operator,
    slowOperator: operator,
    endProgress: () => {},
    target: { control: undefined!, local: undefined, config: () => undefined! },
    work: { signal: new AbortController().signal }
  }
  const written = { out: '', err: '' }
  const kept = { out: process.stdout, err: process.stderr }
  for (const name of ['out', 'err'] as const) {
    vi.spyOn(kept[name], 'write').mockImplementation(chunk => {
      written[name] += chunk
      return true
    })
  }
  const code = await recoverSet(scene, 's2', options).then(
    () => 'done',
    (error: RingsetError) => error.code
  )
  vi.restoreAllMocks()
  return { code, done, ...written }
}

afterEach(() => {
  vi.restoreAllMocks()
  process.exitCode = undefined
})

describe('ringset set recover', () => {
  it('counts the loss of a fenced set, and names the sets that it waits for', () => {
    const fence = { witness: 's1', index: 900, messages: 40, uncopied: 10, accepted: 7 }
    const text = recoveryLines({ ...plan, fence, awaited: ['s3'] }, []).join('\n')
    expect(text).toContain('Set s2 is fenced')
    expect(text).toMatch(/at least 40 acknowledged messages\. Lost: 10, .* other sets: 30\./)
    expect(text).toContain('accepted up to 7 messages after it was rolled back')
    expect(text).toContain('Set s3 has no leader')
  })

  it.each([
    ['fenced', { witness: 's1', index: 900, messages: 0, uncopied: 0, accepted: 0 }],
    ['lost', undefined]
  ])('names the slots that the replica of a %s set lacks, and what to repeat', async (_, fence) => {
    const run = (options: RecoverOptions) =>
      ran(options, undefined, true, { ...plan, fence, missingSlots: [4, 5, 9] })
    for (const options of [{}, { acceptLoss: true } as const]) {
      const { out, err } = await run(options)
      expect(out).toMatch(/lacks 3 slots of the set: 4\.\.5,9\. Everything of their users .* lost/)
      expect(out).toContain('restore a backup instead')
      expect(out).not.toMatch(/Lost: |at least 0/)
      expect(out + err).toMatch(/changes of guests, roles .*ringset open/)
      expect(JSON.parse((await run({ ...options, json: true })).out).missingSlots).toEqual([
        4, 5, 9
      ])
    }
    expect((await ran({})).out).not.toContain('backup')
  })

  it('changes nothing without consent, and prints the possible loss', async () => {
    const { code, done, out } = await ran({ from: 3 })
    expect([code, done]).toEqual(['LOSS_NOT_ACCEPTED', ['plan s2 3']])
    expect(out.split('\n').slice(0, 5)).toEqual([
      'Set s2 has no leader and cannot elect one. With --accept-loss it is removed permanently. Its name cannot be reused.',
      '',
      expect.stringMatching(/^replica +node +log/),
      expect.stringMatching(/^ +1 +n1 +unreachable/),
      expect.stringMatching(/^ +2 +n2 +unreachable/)
    ])
    expect(out).toMatch(/ 3 +n3 +ends at entry 812 of term 4 +is read/)
    expect(out).toContain(
      '3 slots move to other sets, which read them from replica 3 on n3: 2 to s1, 1 to s3'
    )
    expect(out).toContain('do not send them again')
    expect(out).toMatch(
      /do not respond: replica 1 on n1, replica 2 on n2\. They must never start again/
    )
  })

  it('prints a JSON object before it fails', async () => {
    const { code, out } = await ran({ json: true })
    expect(code).toBe('LOSS_NOT_ACCEPTED')
    expect(JSON.parse(out)).toEqual({ ...plan, nodes: [] })
  })

  it('marks the set as lost, moves its slots, drains its gateways and removes it', async () => {
    const { code, done, out, err } = await ran({ acceptLoss: true, json: true })
    expect([code, done]).toEqual(['done', ['plan s2 undefined', 'recover', 'drain', 'remove']])
    expect(err).toContain('read from replica 3 on n3, ends at entry 812 of term 4')
    expect(JSON.parse(out)).toMatchObject({
      set: 's2',
      moved: 3,
      total: 3,
      aborted: [],
      removed: true,
      survivor: { replica: 3 },
      others: [{ replica: 1 }, { replica: 2 }]
    })
  })

  it('fails when the set is still there at the end', async () => {
    const { out } = await ran({ acceptLoss: true }, undefined, false)
    expect(out).toMatch(/^set s2 is not removed yet, 3 of 3 slots moved/)
    expect(process.exitCode).toBe(1)
  })

  it('rejects unknown sets', async () => {
    expect((await ran({ acceptLoss: true }, ['s1'])).code).toBe('SET_UNKNOWN')
  })

  it('shows a recovery in progress, and a replica in quarantine', () => {
    const doubtful: LogEnd = { ...survivor, state: 'quarantined' }
    const lines = recoveryLines({ ...plan, lost: true, survivor: doubtful, others: [] }, ['n3'])
    const text = lines.join('\n')
    expect(text).toContain('has already started')
    expect(text).toContain('812 of term 4, in quarantine')
    expect(text).toContain('no other replica is left to check')
    expect(text).toContain('Then these nodes are stopped: n3')
    expect(text).not.toContain('must never start again')
  })

  it('reports damage, and how to read a damaged replica with newer data', () => {
    const damaged: LogEnd = { ...survivor, replica: 1, node: 'n1', state: 'damaged' }
    const later = { ...damaged, lastIndex: 813 }
    const told = (read: LogEnd, other: LogEnd): string =>
      recoveryLines({ ...plan, survivor: read, others: [other] }, []).join('\n')
    expect(told(damaged, silent(2))).toContain('Replica 1 is damaged: some of its data')
    expect(told(survivor, later)).toMatch(/ 1 +n1 +ends at entry 813 of term 4, damaged/)
    expect(told(survivor, later)).toContain('use --from 1')
    expect(told(survivor, damaged)).not.toContain('--from')
  })

  it('reports the loss of all data when the replica is empty', () => {
    const empty: LogEnd = { ...survivor, state: 'quarantined', lastIndex: 0, lastTerm: 0 }
    const text = recoveryLines({ ...plan, survivor: empty }, []).join('\n')
    expect(text).toMatch(/ 3 +n3 +empty +is read/)
    expect(text).toContain('- All data of the set: no reachable replica holds any.')
    expect(text).not.toContain('quarantine')
  })
})
