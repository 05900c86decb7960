import { ByteWriter } from '@ringset/base/encoding'
import { blankChange } from '@ringset/protocol/packets'
import type { RoutingTable, TableView } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import { describe, expect, it } from 'vitest'
import { withTenant } from '../../src/arbiter/tenants.ts'
import { beginEntry, finishEntry } from '../../src/router/kernel/state/entries.ts'
import { divisionPrefix } from '../../src/router/kernel/state/splits/divisions.ts'
import { RouterMachine } from '../../src/router/router-machine.ts'
import { codeOf } from '../support/codes.ts'
import { MapRows } from '../support/map-rows.ts'
import * as entries from '../support/router-entries.ts'
import { routerTable } from '../support/router-table.ts'
import { appendPayload, RouterWorld } from '../support/router-world.ts'

const [leader, otherLeader] = ['router/s1/1', 'router/s2/1']
const before = routerTable(1, [{ first: 0, count: 64, setId: 's1', slotEpoch: 1 }], ['s1', 's2'])

function withAcme({ table }: TableView): TableView {
  const epoch = table!.epoch + 1
  const next = withTenant(table!, { id: 'acme', prefix: 'acme-' }, epoch) as RoutingTable
  return compileTable({ ...next, epoch })
}

/** A user without a tenant who has the same original slot. */
const neighbourOf = (name: string): string =>
  Array.from({ length: 999 }, (_, i) => `user-${i}`).find(
    uid => before.slotOf(uid) === before.slotOf(name)
  )!

describe('after the split of a slot', () => {
  it('a command that was written by the older table has no effect', () => {
    const ignore = (): void => {}
    const listener = { appended: ignore, changed: ignore, registered: ignore }
    const machine = new RouterMachine(listener as never)
    const rows = new MapRows()
    const split = withAcme(before)
    const writer = new ByteWriter()
    beginEntry(writer, 64, [], split.table!.splits)
    machine.apply(1, entries.entryOf(entries.ownAll), rows)
    machine.apply(2, finishEntry(writer, 0, entries.entryWallMs), rows)
    const errorsBy = (view: TableView, uid: string, index: number) => {
      const entry = entries.entryOf(
        entries.append(view, { from: uid, to: uid, clientMsgId: 1 }),
        entries.register(view, uid, entries.route()),
        entries.raiseSequence(view, uid, 5)
      )
      return machine.apply(index, entry, rows).map(result => (result as { error?: string }).error)
    }
    expect(errorsBy(before, 'acme-ann', 3)).toEqual(Array(3).fill('STALE_SLOT'))
    expect(errorsBy(before, 'ann', 4)).toEqual(Array(3).fill(undefined))
    expect(errorsBy(split, 'acme-ann', 5)).toEqual(Array(3).fill(undefined))
  })

  it('callers that know other splits are redirected or refused', () => {
    const world = new RouterWorld(before, ['s1', 's2'])
    const old = world.routedBy('acme-ann')
    const send = (id: number, header: object, from = 'client/c1', to = leader) =>
      codeOf(world.ask(to, 'APPEND', appendPayload('acme-ann', 'acme-ann', id), header, from))
    const split = withAcme(before)
    const slot = split.slotOf('acme-ann')
    expect(send(1, { ...old, slot, epoch: 2 })).toBe('ROUTER_BEHIND')
    world.adopt(split)
    // The first request arrives before the log has the split.
    expect(send(1, { ...old, slot, epoch: 2 })).toBe('OK')
    expect(send(2, { ...old, epoch: 1 })).toBe('STALE_SLOT')
    expect(send(2, { ...old, epoch: 2 }, 'logic/l1')).toBe('STALE_SLOT')
    expect(send(2, { ...old, slot, epoch: 2 })).toBe('OK')
    world.move('acme-ann', 's2')
    expect(send(3, { ...old, epoch: world.view.epoch })).toBe('STALE_SLOT')
    const payload = appendPayload('acme-ann', 'acme-ann', 3)
    const answer = world.ask(otherLeader, 'APPEND', payload, world.routedBy('acme-ann'))
    expect(answer.payload).toMatchObject({ msgid: 3 })
  })

  it("a probe finds the slots of a tenant's groups, however old they are", () => {
    const world = new RouterWorld(before, ['s1', 's2'])
    const names: string[] = []
    const create = (name: string): void => {
      const change = { ...blankChange, action: 'create', uids: [] as string[] } as const
      const creation = { session: `group/${name}`, uid: 'acme-ann', id: 1, change }
      expect(codeOf(world.ask(leader, 'GROUP_CHANGE', creation, world.routedBy(name)))).toBe('OK')
      if (name.startsWith('acme-')) names.push(name)
    }
    const expectAllFound = (): void => {
      const { view } = world
      const slot = view.slotOf(names[0]!) & ~63
      const request = { slot, groups: true, after: '', scansAhead: true, prefix: 'acme-' }
      const header = { epoch: view.epoch, slot, slotEpoch: view.owner(slot)!.slotEpoch }
      const { scanned } = world.ask(leader, 'NAMES', request, header).payload
      const used = scanned!.filter(({ isEmpty }) => !isEmpty).map(found => found.slot)
      const expected = new Set(names.map(name => view.slotOf(name))).difference(new Set([slot]))
      expect(new Set(used)).toEqual(expected)
    }
    for (const name of ['acme-a', 'acme-b', 'other', 'acmf-a']) create(name)
    expectAllFound()
    create('acme-c')
    expectAllFound()
    world.adopt(withAcme(before))
    world.pass(1_000)
    expectAllFound()
    create('acme-d')
    expectAllFound()
    world.move('acme-d', 's2')
    world.move('acme-d', 's1')
    expectAllFound()
  })

  it('the division waits for a leader whose rows are undisputed, and says so', () => {
    const world = new RouterWorld(before, ['s1', 's2'])
    const { replica, router, disk } = world.leader('s1')
    const divisions = () => [...disk.rows.keys()].filter(key => key.startsWith(divisionPrefix))
    replica.isDisputed = true
    world.adopt(withAcme(before))
    world.pass(2_000)
    expect(divisions()).toHaveLength(64)
    expect(router.heldSlots()).toEqual([{ reason: 'undivided', count: 64, firstSlot: 0 }])

    replica.isDisputed = false
    world.pass(20_000)
    expect(divisions()).toEqual([])
    expect(router.heldSlots()).toEqual([])
  })

  it('the messages of a group go only to the sets of its members', () => {
    const world = new RouterWorld(before, ['s1', 's2'])
    const session = 'group/acme-team'
    const change = { ...blankChange, action: 'create', uids: ['acme-bob'] } as const
    const creation = {
      session,
      uid: 'acme-ann',
      id: 1,
      change: { ...change, uids: [...change.uids] }
    }
    expect(codeOf(world.ask(leader, 'GROUP_CHANGE', creation, world.routedBy('acme-team')))).toBe(
      'OK'
    )
    world.adopt(withAcme(before))
    for (const name of ['acme-ann', 'acme-bob', 'acme-team']) world.move(name, 's2')
    world.carried = []
    const message = { ...appendPayload('acme-ann', 'acme-bob', 1), session }
    expect(codeOf(world.ask(otherLeader, 'APPEND', message, world.routedBy('acme-team')))).toBe(
      'OK'
    )
    world.pass(200)
    expect(world.carried.filter(({ packet }) => packet.kind === 'CHANNEL')).toEqual([])
    const left = [...world.leader('s1').disk.rows.keys()].filter(key => /^0.*acme/.test(key))
    expect(left).toEqual([])
  })

  it('a parent that moves at once takes no group of the tenant along', () => {
    const world = new RouterWorld(before, ['s1', 's2'])
    const change = { ...blankChange, action: 'create' as const, uids: [] }
    const creation = { session: 'group/acme-team', uid: 'acme-ann', id: 1, change }
    world.ask(leader, 'GROUP_CHANGE', creation, world.routedBy('acme-team'))
    world.adopt(withAcme(before))
    world.move(neighbourOf('acme-ann'), 's2')
    expect([...world.leader('s2').disk.rows.keys()].filter(key => key.includes('acme'))).toEqual([])
  })

  it('a slot that waits for a sink does not delay another one of the same move', () => {
    const events = { keepMs: 60_000, backlogMs: 60_000, sinks: [{ id: 'hook', isArchive: false }] }
    const world = new RouterWorld(before, ['s1', 's2'], { events })
    world.append(leader, 'acme-ann', 'acme-ann', 1)
    world.adopt(withAcme(before))
    const held = world.view.slotOf('acme-ann')
    const isFree = (slot: number): boolean => slot !== before.slotOf('acme-ann')
    const free = [0, 1].find(isFree)!
    const epoch = world.view.epoch + 1
    const moves = [free, held].map(slot => ({ slot, to: 's2', epoch }))
    world.adopt(compileTable({ ...world.view.table!, epoch, moves }))
    world.pass(2_000)
    const reports = world.take('MOVE_REPORT').map(({ payload }) => payload)
    expect(new Set(reports.flatMap(({ slot, slots = [slot] }) => slots))).toEqual(new Set([free]))
  })

  it('its slots are not sealed while a sink lacks earlier events', () => {
    const events = { keepMs: 60_000, backlogMs: 60_000, sinks: [{ id: 'hook', isArchive: false }] }
    const world = new RouterWorld(before, ['s1', 's2'], { events })
    world.append(leader, 'acme-ann', 'acme-ann', 1)
    world.adopt(withAcme(before))
    world.append(leader, 'acme-ann', 'acme-ann', 2)
    expect(() => world.move('acme-ann', 's2')).toThrow('the slot is not imported')
    const sink = { sink: 'hook', bootId: 1 }
    world.ask(leader, 'EVENTS_LEASE', { ...sink, error: '' }, {}, 'control/n1')
    const msgids: unknown[] = []
    let delivered: never[] = []
    for (let i = 0; i < 3; i++) {
      const pull = { ...sink, lane: 0, lanes: 1, limit: 10, delivered }
      const answer = world.ask(leader, 'EVENTS_PULL', pull, {}, 'control/n1')
      if (answer.kind !== 'EVENTS_PULL_OK') throw new Error(codeOf(answer))
      msgids.push(answer.payload.events.map(({ item: { fact } }) => 'msgid' in fact && fact.msgid))
      delivered = answer.payload.progress as never[]
    }
    expect(msgids).toEqual([[1], [2], []])
    world.pass(1_000)
    expect(world.take('MOVE_REPORT').map(({ payload }) => payload.outcome)).toContain('imported')
  })
})
