import { Prng } from '@ringset/base'
import { p2pSession, parseSession } from '@ringset/protocol'
import type { LiveRow, Rows } from '@ringset/raft'
import { describe, expect, it } from 'vitest'
import { ChangeLog, changesKept, type SessionChange } from '#kernel/state/change-log.ts'
import { RowCatalog } from '#kernel/state/rows/row-kind.ts'
import { ChangeIndex, type UserChanges } from './change-index.ts'

/** An in-memory change log, plus a plain list of all its changes. */
class Stage {
  readonly all: SessionChange[] = []
  applied = 0
  index: ChangeIndex
  readonly #newIndex: () => ChangeIndex
  readonly #catalog = new RowCatalog(1)
  readonly #log = new ChangeLog(this.#catalog)
  readonly stored = new Map<string, Buffer | LiveRow>()
  readonly #rows = {
    get: (key: string) => {
      const row = this.stored.get(key)
      return row === undefined || Buffer.isBuffer(row) ? row : row.encode()
    },
    put: (key: string, row: Buffer | LiveRow) => void this.stored.set(key, row)
  } as Rows

  constructor(capacity: number, seed = 1) {
    const parts = {
      env: { random: new Prng(seed) },
      machine: { changes: this.#log },
      rows: this.#rows,
      replica: { status: () => ({ applied: this.applied }) }
    }
    this.#newIndex = () => new ChangeIndex(parts as never, capacity)
    this.index = this.#newIndex()
  }

  apply(changes: readonly (readonly [session: string, members: number])[]): void {
    const index = ++this.applied
    for (const [session, members] of changes) {
      this.#log.add(index, session, members)
      this.all.push({ index, session, members })
    }
    this.#catalog.flush(this.#rows)
  }

  restart(): void {
    this.#catalog.reset()
    this.index = this.#newIndex()
  }

  changesOf(uid: string, since: number, sessionsMax = 1_000): UserChanges {
    const steps = this.index.changesOf(uid, since, sessionsMax)
    for (;;) {
      const { done, value } = steps.next()
      if (done) return value
    }
  }
}

describe('the changes of a user', () => {
  it.each([1, 2, 3, 4, 5])('are exact or reported as unknown, seed %i', seed => {
    const random = new Prng(seed)
    const stage = new Stage(128, seed)
    const uids = ['a', 'a/b', 'a%2Fb', 'ab', 'é', ...Array.from({ length: 60 }, (_, i) => `u${i}`)]
    const anyUid = (): string => uids[random.below(random.below(uids.length) + 1)]!
    let known = 0
    for (let step = 0; step < 1_500; step++) {
      const count = random.below(20) === 0 ? random.below(150) : random.below(4)
      const change = () => [p2pSession(anyUid(), anyUid()), 1 + random.below(3)] as const
      stage.apply(Array.from({ length: count }, change))
      if (random.below(200) === 0) stage.restart()
      const uid = anyUid()
      const since = Math.max(stage.applied - random.below(40), 0)
      const later = stage.all.filter(({ index }) => index > since)
      const expected = later.filter(({ session, members }) => {
        const parts = parseSession(session)
        return (
          parts.type === 'p2p' &&
          parts.members.some((member, i) => member === uid && (members >> i) & 1)
        )
      })
      const { index, sessions } = stage.changesOf(uid, since)
      expect(index).toBe(stage.applied)
      if (sessions === undefined) {
        expect(stage.all.filter(change => change.index >= since).length).toBeGreaterThanOrEqual(64)
      } else {
        expect(sessions).toEqual(new Set(expected.map(({ session }) => session)))
        known++
      }
    }
    expect(known).toBeGreaterThan(700)
  })

  it('are known for a silent user, however many changes others have', () => {
    const stage = new Stage(128)
    stage.apply([['p2p/ann/bob', 3]])
    for (let i = 0; i < 1_000; i++) {
      stage.apply([['p2p/cid/dan', 3]])
      expect(stage.changesOf('ann', 1).sessions).toEqual(new Set())
    }
    expect(stage.changesOf('ann', 0).sessions).toBeUndefined()
    expect(stage.changesOf('cid', 1).sessions).toBeUndefined()
  })

  it('need no index of the whole log after a restart, if the position is recent', () => {
    const stage = new Stage(changesKept)
    for (let i = 0; i < 10_000; i++) stage.apply([[p2pSession('shop', `c${i}`), 3]])
    stage.restart()
    for (const behind of [1, 16, 17, 900]) {
      const { done, value } = stage.index.changesOf('shop', stage.applied - behind, 1_000).next()
      expect(done).toBe(true)
      expect([...value!.sessions!].sort()).toEqual(
        stage.all
          .slice(-behind)
          .map(({ session }) => session)
          .sort()
      )
    }
    expect(stage.changesOf('c0', 0).sessions).toEqual(new Set([p2pSession('shop', 'c0')]))
  })

  it('are unknown for a position in the future, and above the limit', () => {
    const stage = new Stage(128)
    stage.apply(['b', 'c', 'd'].map(peer => [`p2p/a/${peer}`, 3]))
    expect(stage.changesOf('a', 2).sessions).toBeUndefined()
    expect(stage.changesOf('a', 0, 2).sessions).toBeUndefined()
    expect(stage.changesOf('a', 0, 3).sessions?.size).toBe(3)
  })

  it('take a bounded number of rows, which are used again', () => {
    const stage = new Stage(changesKept)
    const changes = Array.from({ length: 4_096 }, (_, i) => [`p2p/a/u${i}`, 2] as const)
    for (let i = 0; i < 130; i++) stage.apply(changes)
    stage.apply([['p2p/a/b', 3]])
    stage.restart()
    expect(stage.stored.size).toBe(8_192 + 1)
    expect(stage.changesOf('a', 3).sessions).toEqual(new Set(['p2p/a/b']))
    expect(stage.changesOf('a', 1).sessions).toBeUndefined()
  })
})
