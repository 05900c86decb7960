import { eraMessages, groupSession, isNext, p2pSession, parseSession } from '@ringset/protocol'
import { blankChange, type Message, messageKinds, plainHeader } from '@ringset/protocol/packets'
import { attachmentsKey, encodeValue, fileRecords, keyIn } from '@ringset/protocol/records'
import { breakType } from '@ringset/protocol/testing'
import { assignRuns, ownersOf, type RoutingTable } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import { codeOf } from '@ringset/test/support/codes.ts'
import { route } from '@ringset/test/support/router-entries.ts'
import { routerTable, uidsOf } from '@ringset/test/support/router-table.ts'
import { appendPayload, RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'
import { timelineKey } from '#kernel/state/sessions/timelines.ts'
import { RouterMachine } from '#router-machine.ts'

const runs = [
  { first: 0, count: 20, setId: 's1', slotEpoch: 1 },
  { first: 20, count: 20, setId: 's2', slotEpoch: 1 },
  { first: 40, count: 24, setId: 's3', slotEpoch: 1 }
]
const before = routerTable(1, runs, ['s1', 's2', 's3'])
const [ann, bob] = uidsOf(before, 's1', 2) as [string, string]
const [cleo] = uidsOf(before, 's2', 1) as [string]
const [dora, emil] = uidsOf(before, 's3', 2) as [string, string]

/** Two users whose session has its home in `setId`. */
function homeIn(setId: string, one: string, others: readonly string[]): [string, string] {
  const other = others.find(uid => {
    const session = p2pSession(one, uid)
    return before.owner(before.slotOf(parseSession(session).routingKey))!.setId === setId
  })
  if (other === undefined) throw new Error(`no user has a session with ${one} in ${setId}`)
  return [one, other]
}

class Recovery {
  readonly world = new RouterWorld(before, ['s1', 's2', 's3'], { transferLeaseMs: 600_000 })
  /** Called after each 100 ms of a recovery. */
  duringRecovery = (_step: number): void => {}
  #ids = 0

  send(from: string, to: string, text = 'hi'): number {
    const session = p2pSession(from, to)
    const slot = this.world.view.slotOf(parseSession(session).routingKey)
    const leader = this.world.leader(this.world.view.owner(slot)!.setId)
    const answer = this.world.append(leader.endpoint, from, to, ++this.#ids, text)
    if (answer.kind !== 'APPEND_OK') throw new Error(`refused: ${JSON.stringify(answer.payload)}`)
    return answer.payload.msgid
  }

  number(name: string, count = 1): number {
    const leader = this.world.leader(this.world.view.owner(this.world.view.slotOf(name))!.setId)
    const header = this.world.routedBy(name)
    const answer = this.world.ask(leader.endpoint, 'SEQUENCE', { name, count }, header)
    if (answer.kind !== 'SEQUENCE_OK') throw new Error(`refused: ${JSON.stringify(answer.payload)}`)
    return answer.payload.first
  }

  /** Reads the session between `reader` and `other` from the reader's set. */
  read(reader: string, other: string): Message[] {
    const leader = this.world.leader(this.world.view.owner(this.world.view.slotOf(reader))!.setId)
    const session = p2pSession(reader, other)
    const range = { uid: reader, session, from: 1, limit: 100, copy: true }
    const answer = this.world.ask(
      leader.endpoint,
      'HISTORY_READ',
      range,
      this.world.routedBy(reader)
    )
    if (answer.kind !== 'HISTORY_READ_OK') throw new Error(JSON.stringify(answer.payload))
    return answer.payload.messages
  }

  texts(reader: string, other: string): string[] {
    return this.read(reader, other).map(
      ({ type, body }) => `${type === breakType ? 'break after ' : ''}${body}`
    )
  }

  /** Cuts off a set's replicas until a recovery has waited one second for them. */
  cutUntilRecovery(setId: string): void {
    const endpoints = [1, 2, 3].map(replicaId => this.world.node(setId, replicaId).endpoint)
    for (const endpoint of endpoints) this.world.cut.add(endpoint)
    this.duringRecovery = step => {
      if (step === 10) for (const endpoint of endpoints) this.world.cut.delete(endpoint)
    }
  }

  /** Stops delivering messages to the third replica of s1. */
  goDeaf(): void {
    this.world.pass(1_000)
    this.world.node('s1', 3).replica.deaf = true
  }

  /** Makes these messages between Ann and Bob unreadable on a set's third replica. */
  damage(setId: string, msgids: readonly number[]): void {
    const session = p2pSession(ann, bob)
    const slot = before.slotOf(parseSession(session).routingKey)
    this.world.pass(1_000)
    const { rows } = this.world.node(setId, 3).disk
    for (const msgid of msgids) {
      if (!rows.delete(timelineKey(slot, session, msgid))) throw new Error(`no message ${msgid}`)
    }
  }

  /** Declares a set lost, with its third replica as the survivor, and moves its slots away. */
  lose(lost = 's1', to = (slot: number): string => (slot % 2 === 0 ? 's2' : 's3')): void {
    const { world } = this
    world.pass(2_000)
    for (const replicaId of [1, 2]) world.cut.add(`router/${lost}/${replicaId}`)
    world.groups.get(lost)!.lead(0)
    const table = world.view.table!
    const mine = ownersOf(table.runs).flatMap((owner, slot) => (owner === lost ? [slot] : []))
    const sets = table.sets.map(set =>
      set.id === lost
        ? { ...set, state: 'lost' as const, routers: set.routers.filter(it => it.replicaId === 3) }
        : set
    )
    this.move(mine, to, sets, lost)
    const moved = world.view.table!
    const left = moved.sets.filter(({ id }) => id !== lost)
    world.adopt(compileTable({ ...moved, epoch: moved.epoch + 1, sets: left }))
    world.pass(3_000)
  }

  move(
    slots: readonly number[],
    to: (slot: number) => string,
    sets = this.world.view.table!.sets,
    lost?: string
  ): void {
    const { world } = this
    const table = world.view.table!
    const epoch = table.epoch + 1
    const moves = slots.map(slot => ({ slot, to: to(slot), epoch }))
    const recovery = lost ? { era: (table.recovery?.era ?? 0) + 1, epoch } : table.recovery
    world.adopt(compileTable({ ...table, epoch, moves, sets, recovery }))
    for (let i = 0; world.view.table!.moves.length > 0; i++) {
      if (i === 200) throw new Error('slots do not come')
      world.pass(100)
      if (lost) this.duringRecovery(i)
      this.#arbiter()
    }
  }

  /** Completes the moves whose routers have reported that all data has arrived. */
  #arbiter(): void {
    const { world } = this
    const imported = world
      .take('MOVE_REPORT')
      .filter(({ payload }) => payload.outcome === 'imported')
    let table: RoutingTable = world.view.table!
    const epoch = table.epoch + 1
    for (const { payload } of imported) {
      const move = table.moves.find(({ slot, epoch }) => {
        return slot === payload.slot && epoch === payload.epoch
      })
      if (move === undefined) continue
      table = {
        ...table,
        epoch,
        moves: table.moves.filter(other => other !== move),
        runs: assignRuns(table.runs, new Map([[move.slot, move.to]]), epoch)
      }
    }
    if (table !== world.view.table) world.adopt(compileTable(table))
  }
}

describe('a set that has lost its majority', () => {
  it('continues elsewhere with the data of its last replica, and a break after it', () => {
    const recovery = new Recovery()
    for (const text of ['one', 'two', 'three']) recovery.send(ann, bob, text)
    recovery.goDeaf()
    for (const text of ['four', 'five']) recovery.send(bob, ann, text)
    recovery.lose()
    expect(recovery.texts(ann, bob)).toEqual(['one', 'two', 'three', 'break after 3'])
    expect(recovery.texts(bob, ann)).toEqual(recovery.texts(ann, bob))
    expect(recovery.send(ann, bob, 'six')).toBe(eraMessages + 1)
    recovery.world.pass(1_000)
    expect(recovery.texts(bob, ann).at(-1)).toBe('six')
    expect(recovery.world.node('s1', 3).replica.abandoned).toBe(true)
  })

  it('loses no user of another set, whatever that set has and the last replica lacks', () => {
    const recovery = new Recovery()
    const [one, other] = homeIn('s1', ann, [cleo, dora, emil])
    for (const text of ['one', 'two']) recovery.send(one, other, text)
    recovery.goDeaf()
    for (const text of ['three', 'four']) recovery.send(other, one, text)
    recovery.lose()
    const texts = recovery.texts(other, one)
    expect(texts.slice(0, 4)).toEqual(['one', 'two', 'three', 'four'])
    expect(texts.slice(4)).toEqual([expect.stringContaining('break after')])
    const msgid = recovery.send(one, other, 'five')
    expect(msgid).toBe(eraMessages + 1)
    recovery.world.pass(1_000)
    expect(recovery.read(other, one).at(-1)).toMatchObject({ msgid, body: Buffer.from('five') })
    expect(recovery.read(one, other).at(-1)).toMatchObject({ msgid, body: Buffer.from('five') })
  })

  it.each(['s2', 's3'])('deletes an attachment whose recall only a copy has, in %s', heir => {
    const recovery = new Recovery()
    const { world } = recovery
    const [one, other] = homeIn('s1', ann, [cleo, dora, emil])
    const session = p2pSession(one, other)
    const owner = parseSession(session).routingKey
    const [home, routed] = [world.leader('s1').endpoint, world.routedBy(owner)]
    const append = (id: number, fields: object): void => {
      const message = {
        ...appendPayload(one, other, id, ''),
        header: { ...plainHeader, ...fields }
      }
      expect(codeOf(world.ask(home, 'APPEND', message, routed))).toBe('OK')
    }
    for (const id of [1, 2]) {
      const file = `${id}`.repeat(32)
      const value = encodeValue({ session, uid: one, state: 'ready' })
      const content = { value, dueAtMs: 0, isTask: true }
      const changes = [{ key: keyIn(fileRecords.file, file), version: undefined, content }]
      world.ask(home, 'RECORDS_WRITE', { owner, id, changes }, routed, 'control/n1')
      append(id, { files: [file] })
    }
    recovery.goDeaf()
    append(3, { kind: messageKinds.recall, target: 2 })
    recovery.lose('s1', () => heir)
    const due = world.ask(world.leader(heir).endpoint, 'RECORDS_DUE', { after: '' }, {})
    const key = keyIn(fileRecords.message, attachmentsKey(session, 2))
    expect(due.payload).toMatchObject({ records: [{ key }] })
  })

  it('brings its users up to date with sessions that live elsewhere', () => {
    const recovery = new Recovery()
    const [one, other] = homeIn('s2', cleo, uidsOf(before, 's1', 12))
    recovery.send(one, other, 'one')
    recovery.goDeaf()
    recovery.send(one, other, 'two')
    recovery.lose()
    expect(recovery.texts(other, one)).toEqual(['one', 'two'])
    expect(recovery.send(one, other, 'three')).toBe(3)
    recovery.world.pass(1_000)
    expect(recovery.texts(other, one)).toEqual(['one', 'two', 'three'])
  })

  it('restores a session that only the lost replicas knew from the copy of another set', () => {
    const recovery = new Recovery()
    const [one, other] = homeIn('s1', ann, [cleo, dora, emil])
    recovery.goDeaf()
    recovery.send(one, other, 'lost')
    recovery.lose()
    expect(recovery.send(one, other, 'found')).toBe(eraMessages + 1)
    recovery.world.pass(1_000)
    for (const [reader, peer] of [
      [one, other],
      [other, one]
    ] as const) {
      expect(recovery.texts(reader, peer)).toEqual(['lost', 'break after 1', 'found'])
    }
  })

  it('shows a user the first message that the lost set had acknowledged and not sent there', () => {
    const recovery = new Recovery()
    const { world } = recovery
    const [one, other] = homeIn('s1', ann, uidsOf(before, 's2', 12))
    const { endpoint } = world.leader('s2')
    world.register(endpoint, other, route())
    for (const replicaId of [1, 2]) world.cut.add(`router/s1/${replicaId}`)
    recovery.send(one, other, 'first')
    recovery.lose('s1', () => 's2')
    const session = p2pSession(one, other)
    expect(world.take('DELIVER')).toMatchObject([
      { payload: { items: [{ connIds: [1], page: { session, latest: eraMessages } }] } }
    ])
    const sync = {
      uid: other,
      share: 1,
      cursors: [],
      fromNewest: false,
      position: undefined,
      skip: 0
    }
    const answer = world.ask(endpoint, 'SYNC', sync, world.routedBy(other))
    const messages = [{ msgid: 1 }, { msgid: eraMessages }]
    expect(answer.payload).toMatchObject({ pages: [{ session, messages }] })
  })

  it('does not restart a session that is no longer known anywhere', () => {
    const recovery = new Recovery()
    recovery.goDeaf()
    recovery.send(ann, bob, 'lost')
    recovery.lose()
    expect(recovery.send(ann, bob, 'anew')).toBe(eraMessages + 1)
    recovery.world.pass(1_000)
    expect(recovery.texts(bob, ann)).toEqual(['break after 0', 'anew'])
  })

  it('has a break for each message that damage has destroyed in its last replica', () => {
    const recovery = new Recovery()
    for (const text of ['one', 'two', 'three', 'four', 'five']) recovery.send(ann, bob, text)
    recovery.damage('s1', [2, 3, 5])
    recovery.lose()
    const reported = [
      'one',
      'break after 1',
      'break after 2',
      'four',
      'break after 4',
      'break after 5'
    ]
    expect(recovery.texts(ann, bob)).toEqual(reported)
    expect(recovery.texts(bob, ann)).toEqual(reported)
    expect(recovery.send(ann, bob, 'six')).toBe(eraMessages + 1)
  })

  it.each<[string, number[], string[]]>([
    ['before a break', [2], ['one', 'break after 1', 'break after 2', 'three']],
    ['and the break behind them', [2, eraMessages], ['one', 'break after 1', 'three']]
  ])('comes whole though damage has taken messages %s', (_, msgids, reported) => {
    const recovery = new Recovery()
    for (const text of ['one', 'two']) recovery.send(ann, bob, text)
    recovery.lose('s1', () => 's2')
    recovery.send(ann, bob, 'three')
    recovery.damage('s2', msgids)
    recovery.lose('s2', () => 's3')
    expect(recovery.texts(bob, ann)).toEqual([...reported, `break after ${eraMessages + 1}`])
    const messages = recovery.read(bob, ann)
    for (const [i, message] of messages.entries()) {
      expect(isNext(message, messages[i - 1]?.msgid ?? 0)).toBe(true)
    }
  })

  it('assigns no number of a sequence twice', () => {
    const recovery = new Recovery()
    const names = Array.from({ length: 50 }, (_, i) => `orders-${i}`)
    const inSet = names.filter(name => before.owner(before.slotOf(name))!.setId === 's1')
    const [known, unknown] = inSet as [string, string]
    recovery.number(known)
    recovery.goDeaf()
    const last = [known, unknown].map(name => recovery.number(name, 50_000) + 50_000)
    recovery.lose()
    for (const [i, name] of [known, unknown].entries()) {
      expect(recovery.number(name)).toBeGreaterThan(last[i]!)
    }
  })

  it('can be followed by the loss of the set that took its slots', () => {
    const recovery = new Recovery()
    recovery.send(ann, bob, 'one')
    recovery.goDeaf()
    recovery.lose('s1', () => 's2')
    expect(recovery.send(ann, bob, 'two')).toBe(eraMessages + 1)
    recovery.lose('s2', () => 's3')
    expect(recovery.send(bob, ann, 'three')).toBe(2 * eraMessages + 1)
    expect(recovery.texts(ann, bob)).toEqual([
      'one',
      'break after 1',
      'two',
      `break after ${eraMessages + 1}`,
      'three'
    ])
  })

  it('gives its slots to a set where the remains of another slot wait for it', () => {
    const recovery = new Recovery()
    const [one, other] = homeIn('s2', cleo, uidsOf(before, 's1', 12))
    recovery.send(one, other, 'one')
    recovery.world.pass(1_000)
    recovery.world.cut.add('router/s1/1')
    recovery.send(one, other, 'two')
    recovery.move([before.slotOf(one)], () => 's3')
    recovery.lose('s1', () => 's2')
    expect(recovery.texts(other, one)).toEqual(['one', 'two'])
  })

  it('gives a slot back to a set that has yet to delete what it left behind there', () => {
    const recovery = new Recovery()
    const { world } = recovery
    const [one, other] = homeIn('s2', cleo, [dora, emil, ...uidsOf(before, 's3', 12)])
    recovery.send(one, other, 'one')
    world.pass(1_000)
    recovery.cutUntilRecovery('s3')
    recovery.send(one, other, 'two')
    recovery.move([before.slotOf(one)], () => 's1')
    world.pass(100)
    recovery.send(one, other, 'three')
    recovery.lose('s1', () => 's2')
    expect(recovery.texts(one, other)).toEqual(['one', 'two', 'three', 'break after 3'])
    world.pass(5_000)
    expect(recovery.texts(other, one)).toEqual(recovery.texts(one, other))
  })
  it('shows no user online who was so before the slot left, in a set to which it returns', () => {
    const recovery = new Recovery()
    const { world } = recovery
    const [one, other] = homeIn('s2', cleo, uidsOf(before, 's3', 12))
    const online = (): unknown => {
      const { endpoint } = world.leader('s2')
      return world.ask(endpoint, 'LOOKUP', { uids: [one] }, world.routedBy(one)).payload
    }
    world.register(world.leader('s2').endpoint, one, route())
    expect(online()).toMatchObject({ users: [{ routes: [route()] }] })
    recovery.cutUntilRecovery('s3')
    recovery.send(one, other, 'waits, and so does what is left of the slot')
    recovery.move([before.slotOf(one)], () => 's1')
    recovery.lose('s1', () => 's2')
    expect(online()).toMatchObject({ users: [{ routes: [] }] })
  })
})

describe('the recovery of a set that has gone back in time', () => {
  const [one, other] = homeIn('s1', ann, [cleo, ...uidsOf(before, 's2', 12)])

  /** The conversations in a user's index. */
  function listed({ world }: Recovery, uid: string): string[] {
    const { endpoint } = world.leader(world.view.owner(world.view.slotOf(uid))!.setId)
    const sync = { uid, share: 1, cursors: [], fromNewest: false, position: undefined, skip: 0 }
    const sequence = world.post(endpoint, 'SYNC', sync, world.routedBy(uid))
    world.pass(100)
    const answer = world.answer(sequence)
    return answer.kind === 'SYNC_OK'
      ? answer.payload.pages.map(({ session }) => session).sort()
      : []
  }

  it('takes the messages of a copy in a set that does not get the slot', () => {
    const recovery = new Recovery()
    recovery.send(one, other, 'one')
    const restore = recovery.world.snapshot('s1')
    recovery.send(other, one, 'two')
    restore()
    recovery.lose('s1', () => 's3')
    expect(recovery.texts(one, other)).toEqual(['one', 'two', 'break after 2'])
    expect(recovery.texts(other, one)).toEqual(recovery.texts(one, other))
  })

  it('lists the conversations and groups again that began after the snapshot', () => {
    const recovery = new Recovery()
    const { world } = recovery
    const [, host] = homeIn('s2', ann, uidsOf(before, 's2', 12))
    const restore = world.snapshot('s1')
    for (const peer of [other, host]) recovery.send(peer, ann)
    const groups = [bob, cleo].map((name, id) => {
      const session = groupSession(name)
      const { endpoint } = world.leader(name === bob ? 's1' : 's2')
      const change = { ...blankChange, action: 'create' as const, uids: [ann] }
      const header = world.routedBy(name)
      world.ask(endpoint, 'GROUP_CHANGE', { uid: cleo, session, id, change }, header)
      world.pass(100)
      world.ask(endpoint, 'APPEND', { ...appendPayload(cleo, ann, 1), session }, header)
      return session
    })
    world.pass(1_000)
    const all = [p2pSession(ann, other), p2pSession(ann, host), ...groups].sort()
    expect(listed(recovery, ann)).toEqual(all)
    restore()
    recovery.lose('s1', () => 's3')
    expect(listed(recovery, ann)).toEqual(all)
  })

  it('gets the blocks again that began after the snapshot', () => {
    const recovery = new Recovery()
    const { world } = recovery
    const session = p2pSession(one, other)
    recovery.send(one, other)
    world.pass(1_000)
    const restore = world.snapshot('s1')
    const block = { uid: other, session, version: 0, patch: { blocked: true } }
    world.ask(world.leader('s2').endpoint, 'SETTINGS', block, world.routedBy(other))
    world.pass(1_000)
    restore()
    recovery.lose('s1', () => 's3')
    const rows = { get: (key: string) => world.leader('s3').replica.getRow(key) }
    const { settings } = new RouterMachine()
    expect(settings.restriction(rows, before.slotOf(one), session, other).blocked).toBe(true)
  })

  it('knows the slots that have arrived or returned since, also in a replica that is behind', () => {
    const recovery = new Recovery()
    const { world } = recovery
    const missing = (replicaId: number) => world.node('s1', replicaId).router.missingSlots()
    recovery.move([21], () => 's1')
    recovery.goDeaf()
    const restore = world.snapshot('s1')
    recovery.move([1, 2], () => 's2')
    world.pass(3_000)
    recovery.move([2, 22, 41], () => 's1')
    expect([missing(1), missing(3)]).toEqual([[], [2, 22, 41]])
    restore()
    expect(missing(1)).toEqual([2, 22, 41])
  })

  it('keeps the removal of a member from a group of which only the set of that member knows', () => {
    const recovery = new Recovery()
    const { world } = recovery
    const session = groupSession(bob)
    const home = () => world.leader(world.view.owner(world.view.slotOf(bob))!.setId).endpoint
    const change = (action: 'create' | 'remove', id: number): void => {
      const request = { uid: ann, session, id, change: { ...blankChange, action, uids: [cleo] } }
      world.ask(home(), 'GROUP_CHANGE', request, world.routedBy(bob))
      world.pass(1_000)
    }
    const write = (id: number) =>
      world.ask(home(), 'APPEND', { ...appendPayload(cleo, ann, id), session }, world.routedBy(bob))
    change('create', 1)
    expect(write(1).kind).toBe('APPEND_OK')
    const restore = world.snapshot('s1')
    change('remove', 2)
    restore()
    recovery.lose('s1', () => 's3')
    expect(codeOf(write(2))).toBe('NOT_MEMBER')
  })

  it('uses no msgid twice if the new set goes back to before the first recovery', () => {
    const recovery = new Recovery()
    recovery.send(ann, bob)
    const restore = recovery.world.snapshot('s2')
    recovery.lose('s1', () => 's2')
    const first = recovery.send(ann, bob)
    restore()
    recovery.lose('s2', () => 's3')
    expect(recovery.send(ann, bob)).toBeGreaterThan(first)
  })
})

it('a set that is lost during a move leaves a complete and consistent index', () => {
  const recovery = new Recovery()
  const { world } = recovery
  const others = uidsOf(before, 's3', 200).filter(uid => {
    const home = parseSession(p2pSession(ann, uid)).routingKey
    return home === uid
  })
  recovery.send(ann, bob)
  recovery.goDeaf()
  // The survivor misses these conversations, which fill more than a page of the index.
  const peers = [bob, ...others.slice(0, 40)]
  for (const peer of peers.slice(1)) recovery.send(peer, ann)
  world.cut.add('arbiter/1')
  world.pass(3_000)
  const moves = [{ slot: before.slotOf(ann), to: 's2', epoch: 2 }]
  world.adopt(compileTable({ ...before.table!, epoch: 2, moves }))
  world.pass(1_000)
  world.cut.delete('arbiter/1')
  // The move goes on from the survivor. Keep it unsealed until then.
  world.cut.add(world.leader('s1').endpoint)
  recovery.lose('s1', () => 's2')
  const request = { uid: ann, limit: 100, after: '' }
  const answer = world.ask(
    world.leader('s2').endpoint,
    'CONVERSATIONS',
    request,
    world.routedBy(ann)
  )
  expect(answer.payload).toMatchObject({ total: peers.length })
})
