import { packet } from '@ringset/protocol/packets'
import { damagedKey, marksKey } from '@ringset/raft'
import { ReplicaGroup } from '@ringset/raft/testing'
import { encodeTable } from '@ringset/routing-table/codec'
import {
  type ArbiterNode,
  announcement,
  bootstrap,
  downAfterMs,
  leading,
  peers
} from '@ringset/test/support/arbiter-node.ts'
import { type Damage, damages, garbage, logIn } from '@ringset/test/support/row-damage.ts'
import { describe, expect, it } from 'vitest'
import { type ArbiterCommand, encodeCommands } from './arbiter-commands.ts'
import { ArbiterMachine } from './arbiter-machine.ts'
import { firstTable } from './first-table.ts'

const log = logIn('test/contract/stored-formats/arbiter.txt')
const kindOf = (key: string): string => key.split('/')[0]!
const recorded = log.flatMap(({ written }) => [...written])
/** The first row of each kind that the recorded log writes. */
const samples = [...Map.groupBy(recorded, ([key]) => kindOf(key)).values()].map(all => all[0]![0])
const cases = samples.flatMap(key => Object.keys(damages).map(it => [key, it as Damage] as const))

class Group extends ReplicaGroup {
  constructor() {
    super({ machine: () => new ArbiterMachine() })
  }

  /** Logs an entry, and returns its results. */
  apply(data: Buffer): unknown {
    let results: unknown
    this.leader().replica!.propose(data, outcome => {
      results = outcome === 'lost' ? outcome : outcome.results
    })
    this.passUntil(() => results !== undefined)
    return results
  }

  damage(ids: readonly number[], changes: Map<string, Buffer | undefined>): void {
    this.pass(1_000)
    for (const id of ids) this.tamper(id, changes)
    this.passUntil(() => this.nodes.every(({ replica }) => !replica!.status().quarantined))
  }

  rowsOf(id: number): Map<string, string | undefined> {
    const keys = [marksKey, ...recorded.map(([key]) => key)]
    return new Map(keys.map(key => [key, this.replica(id).getRow(key)?.toString('hex')]))
  }
}

describe.each(cases)('the row %s is %s', (key, damage) => {
  it.each([[[1]], [[1, 2, 3]]])(
    'on the replicas %j: the group applies the rest of its log',
    ids => {
      const group = new Group()
      const at = log.findIndex(({ written }) => written.has(key)) + 1
      for (const { data } of log.slice(0, at)) group.apply(data)
      const rows = new Map(log.slice(0, at).flatMap(({ written }) => [...written]))
      group.damage(ids, damages[damage](key, rows))
      for (const { data } of log.slice(at)) group.apply(data)
      group.leader()
      group.pass(1_000)
      expect(group.rowsOf(2)).toEqual(group.rowsOf(3))
      expect(group.replica(2).damage().stalledAt).toBe(0)
      if (ids.length === 1) expect(group.rowsOf(2).get(marksKey)).toBeUndefined()
    }
  )
})

describe('a row that is damaged on all replicas', () => {
  const table = firstTable(bootstrap, peers)
  const announce = (id: string, bootId: number): ArbiterCommand => ({
    type: 'announce',
    process: announcement({ id, bootId })
  })
  function withGarbled(key: string) {
    const group = new Group()
    const apply = (...commands: ArbiterCommand[]) => group.apply(encodeCommands(commands))
    apply({ type: 'bootstrap', table: encodeTable(table) }, announce('t1', 1))
    group.damage([1, 2, 3], new Map([[key, garbage]]))
    return apply
  }

  it('begins anew if it is not the table', () => {
    const apply = withGarbled('boots/transfer/t1')
    expect(apply(announce('t1', 2))).toBe('lost')
    expect(apply(announce('t1', 3), announce('t1', 2))).toEqual(['done', 'replaced'])
  })

  it('is not taken for the lack of a table, and a recovery replaces it', () => {
    const apply = withGarbled('table')
    const first = { type: 'bootstrap', table: encodeTable(table) } as const
    expect([apply(first), apply(first)]).toEqual(['lost', ['damaged']])
    const recover = { ...first, type: 'recover', arbiters: peers } as const
    expect([apply(recover), apply(announce('t2', 1))]).toEqual([['done'], ['done']])
  })
})

describe('a leader that reads a garbled row', () => {
  function withGarbled(key: string): ArbiterNode {
    const { node } = leading()
    node.announce()
    node.run(10)
    node.env.take()
    node.replica.damaged = []
    node.replica.tamper(new Map([[key, garbage]]))
    return node
  }

  it.each([...samples, 'boots/transfer/t1', 'marks/s1'])('keeps running: %s', key => {
    const node = withGarbled(key)
    node.announce({ bootId: 12 })
    node.arbiter.onPacket('router/s1/1', packet('WITNESS', { mark: undefined }, { sequence: 1 }))
    node.arbiter.changes.settings()
    for (const report of ['history', 'issuedTable', 'maintenance'] as const) node.arbiter[report]()
    node.run(2 * downAfterMs)
    expect(node.replica.damaged!.map(damagedKey).filter(other => other !== key)).toEqual([])
  })

  it('leaves an announcement to the log if the earlier boots are unknown', () => {
    const node = withGarbled('boots/transfer/t1')
    node.announce({ bootId: 12 })
    node.run(10)
    expect(node.answers()).not.toContain('ANNOUNCE_OK')
    expect(node.replica.deaf).toBe(true)
  })

  it('does not vouch for a set, or call the maintenance lease free', () => {
    const node = withGarbled('marks/s1')
    node.arbiter.onPacket('router/s1/1', packet('WITNESS', { mark: undefined }, { sequence: 1 }))
    expect(node.answers()).toEqual([])
    expect(() => withGarbled('maintenance').arbiter.changes.leaseHolder()).toThrow(
      expect.objectContaining({ code: 'DATA_DAMAGED', facts: { key: 'maintenance' } })
    )
  })

  it('asks for a recovery if the row is the table', () => {
    const node = withGarbled('table')
    node.run(2 * downAfterMs)
    expect(node.arbiter.stateLost).toBe(true)
  })
})
