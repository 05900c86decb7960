import { type Packet, plainHeader } from '@ringset/protocol/packets'
import { codeOf } from '@ringset/test/support/codes.ts'
import { far, GroupWorld, msgidsOf, near } from '@ringset/test/support/group-world.ts'
import { describe, expect, it } from 'vitest'
import { expiryHoldMaxMs } from '#conversation/retention/leader/base-readers.ts'
import { defaultRouterLimits, type RouterLimits } from '#kernel/limits.ts'
import { encodeEra, eraKey } from '#kernel/state/eras.ts'
import { slotPrefix } from '#kernel/state/rows/row-keys.ts'

const [owner, writer, leaver] = near
const [bob, cid] = far
const retention = { ...defaultRouterLimits.retention, graceMs: 0, maxCount: 2 }

/** All members are in the home set at first. Their roster takes about 50 KB. */
class RosterWorld extends GroupWorld {
  readonly locals = Array.from({ length: 1_200 }, (_, i) => `${i}`.padEnd(60, 'x')).filter(
    uid => this.view.owner(this.view.slotOf(uid))!.setId === 's1'
  )
  /** If true, the owner sends ten messages per second. */
  isBusy = false
  /** Whether a piece would arrive after the timeout of its call. */
  isLate = (_piece: Buffer): boolean => false
  readonly #inTransit: (() => void)[] = []
  #ticks = 0

  constructor(limits: Partial<RouterLimits> = { retention, pageBytes: 2_000 }) {
    super({ limits: { largeGroupAbove: 2, ...limits } })
    this.#delayPieces()
    this.change(owner, 'create', { uids: [writer, leaver] })
    for (let at = 0; at < this.locals.length; at += 200) {
      this.change(owner, 'add', { uids: this.locals.slice(at, at + 200) })
    }
  }

  expire(): void {
    const msgid = this.send(owner) as number
    for (let i = 0; i < 3; i++) this.send(owner)
    this.passUntil(() => this.first > msgid)
  }

  /** The sizes of the bases and pieces that sets have sent. */
  get piecesBytes(): number[] {
    return this.carried.flatMap(({ packet }) => basesIn(packet).map(({ length }) => length))
  }

  /** Delays each piece by one tick. */
  #delayPieces(): void {
    for (const { router } of this.nodes.values()) {
      const onPacket = router.onPacket.bind(router)
      router.onPacket = (from, packet) => {
        const bases = basesIn(packet)
        if (bases.length === 0) onPacket(from, packet)
        else if (!bases.some(this.isLate)) this.#inTransit.push(() => onPacket(from, packet))
      }
    }
  }

  override pass(ms: number): void {
    for (let passed = 0; passed < ms; passed += 10) {
      for (const deliver of this.#inTransit.splice(0)) deliver()
      super.pass(10)
      if (this.isBusy && ++this.#ticks % 10 === 0) this.send(owner)
    }
  }

  passUntil(isDone: () => boolean): void {
    for (let ticks = 0; !isDone(); ticks++) {
      if (ticks > 3_000) throw new Error('it does not happen')
      this.pass(10)
    }
  }

  /** The rows of a kind, without the areas in their keys. */
  rowsOf(setId: string, kind: string): Record<string, string> {
    const rows = [...this.leader(setId).disk.rows].filter(([key]) => key.includes(`/${kind}/`))
    const plain = (key: string): string => key.replace(/\/\d+(\/\d+)$/, '$1')
    return Object.fromEntries(rows.map(([key, row]) => [plain(key), row.toString('hex')]))
  }

  countRows(setId: string, kind: string): number {
    return [...this.leader(setId).disk.rows.keys()].filter(key => key.includes(`/${kind}`)).length
  }

  get first(): number {
    const range = { uid: '', session: this.session, from: 1, limit: 1, copy: false }
    return this.get(this.name, 'HISTORY_READ', range).first
  }

  expectSameCopies(): void {
    this.pass(8_000)
    expect(this.piecesBytes.length).toBeGreaterThan(2)
    for (const kind of ['group-bucket', 'group-activity', 'thread-involvements']) {
      expect(this.rowsOf('s2', kind), kind).toEqual(this.rowsOf('s1', kind))
      expect(this.countRows('s2', kind), kind).toBe(this.countRows('s1', kind))
    }
    expect(this.countRows('s2', 'group-staged')).toBe(0)
  }
}

function basesIn({ kind, payload }: Packet): Buffer[] {
  if (kind === 'SLOT_READ_OK') return (payload.bases ?? []).map(({ base }) => base)
  return kind === 'HISTORY_READ_OK' && payload.base ? [payload.base] : []
}

describe('the base of a large group', () => {
  it('comes in pieces, while leaders and members change, with senders and threads', () => {
    const made = new RosterWorld()
    const thread = { root: made.send(owner) as number, broadcast: false, author: '' }
    made.send(writer, 'reply', { ...plainHeader, thread })
    made.send(leaver)
    made.expire()
    made.change(owner, 'add', { uids: [bob] })
    made.passUntil(() => made.piecesBytes.length >= 4)
    made.lead('s2', 2)
    made.passUntil(() => made.piecesBytes.length >= 8)
    expect(made.listed(bob)).toBeUndefined()

    // The new leader does not know of the reader, and deletes messages.
    for (const replica of [1, 2, 3]) made.cut.add(made.node('s2', replica).endpoint)
    made.lead('s1', 2)
    made.change(owner, 'remove', { uids: made.locals.slice(0, 100) })
    made.expire()
    made.cut.clear()
    made.expectSameCopies()
    expect(made.countRows('s2', 'thread-involvements')).toBe(2)
    expect(made.listed(bob)).toMatchObject({ group: { memberCount: made.locals.length - 96 } })
    expect(Math.max(...made.piecesBytes)).toBeLessThan(3_000)
    expect(Math.max(...made.groups.get('s2')!.log.map(({ data }) => data.length))).toBeLessThan(
      9_000
    )
  })

  it.each([
    ['a new member', (made: RosterWorld) => made.change(owner, 'add', { uids: [bob] })],
    ['a moved member', (made: RosterWorld) => made.move(writer, 's2')],
    ['a moved home', (made: RosterWorld) => made.move(made.name, 's2')]
  ])('is complete for %s, although messages expire all the time', (_, cause) => {
    const made = new RosterWorld({ retention, pageBytes: 600 })
    made.expire()
    made.isBusy = true
    cause(made)
    made.passUntil(() => made.countRows('s2', 'group-info') > 0)
    made.isBusy = false
    made.expectSameCopies()
  })

  it('comes in smaller pieces over a slow link', () => {
    const made = new RosterWorld({ retention })
    made.expire()
    for (const { env } of made.nodes.values()) env.link.windowBytes = 8_192
    made.isLate = ({ length }) => length > 10_000
    made.change(owner, 'add', { uids: [bob] })
    made.passUntil(() => made.countRows('s2', 'group-info') > 0)
    made.expectSameCopies()
  })

  it('does not keep messages for ever for a reader that never finishes', () => {
    const made = new RosterWorld()
    made.expire()
    made.isLate = () => true
    made.change(owner, 'add', { uids: [bob] })
    made.pass(100)
    const { first } = made
    for (let i = 0; i < 3; i++) made.send(owner)
    made.pass(4_000)
    expect(made.first).toBe(first)
    const { endpoint } = made.leader('s1')
    const range = { uid: '', session: made.session, from: 1, limit: 1, copy: false }
    for (let ms = 0; ms < expiryHoldMaxMs; ms += 4_000) {
      for (const { env } of made.nodes.values()) env.now += 4_000
      made.post(endpoint, 'HISTORY_READ', range, made.routedBy(made.name), 'router/s2/1')
      made.settle()
    }
    made.passUntil(() => made.first > first)
  })
})

it('a pull takes few large events at a time', () => {
  const made = new RosterWorld({})
  made.change(owner, 'add', { uids: [bob] })
  made.pass(1_000)
  const pages = made.carried.flatMap(({ packet }) =>
    packet.kind === 'HISTORY_READ_OK' ? [packet.payload.messages.map(({ body }) => body)] : []
  )
  expect(Math.max(...pages.map(bodies => Buffer.concat(bodies).length))).toBeLessThan(32_768)
  expect(made.listed(bob)).toBeDefined()
})

it('a large roster is restated in steps, and a lost member gets no message meanwhile', () => {
  const made = new RosterWorld({})
  made.change(owner, 'add', { uids: [bob] })
  made.pass(3_000)
  const slot = made.view.slotOf(made.name)
  const earlier = new Map(made.leader('s1').disk.rows)
  made.change(owner, 'add', { uids: [cid] })
  for (const uid of [bob, cid]) made.connect(uid)
  made.pass(3_000)
  earlier.set(eraKey(slot), encodeEra(1))
  for (const replica of [1, 2, 3])
    made.node('s1', replica).replica.rewind(slotPrefix(slot), earlier)

  const message = { session: made.session, uid: owner, deviceId: 'phone', clientMsgId: 9_000 }
  const append = { ...message, type: 0, body: Buffer.from('secret') }
  for (let attempt = 0; attempt < 2; attempt++) {
    const answer = made.ask(made.leader('s1').endpoint, 'APPEND', append, made.routedBy(made.name))
    expect(codeOf(answer)).toBe('SLOT_SEALED')
  }
  made.lead('s1', 2)
  made.pass(200)
  const msgid = made.send(owner, 'secret')
  expect(made.pushed(bob).flatMap(msgidsOf)).toContain(msgid)
  expect(made.pushed(cid).flatMap(msgidsOf)).not.toContain(msgid)
  expect(made.rowsOf('s2', 'group-bucket')).toEqual(made.rowsOf('s1', 'group-bucket'))
})
