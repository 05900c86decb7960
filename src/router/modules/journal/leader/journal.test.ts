import { p2pSession, parseSession } from '@ringset/protocol'
import type { PayloadOf, SinkProgress } from '@ringset/protocol/packets'
import { compileTable } from '@ringset/routing-table/codec'
import { route } from '@ringset/test/support/router-entries.ts'
import { twoSetTable } from '@ringset/test/support/router-table.ts'
import { RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'
import type { Archive, Inventory } from '#conversation/retention/leader/archive.ts'
import { RouterMachine } from '#router-machine.ts'

const view = twoSetTable()
const slot = view.slotOf(parseSession(p2pSession('ann', 'bob')).routingKey)
const { setId } = view.owner(slot)!
const feed = { id: 'feed', isArchive: false }
const archive = { id: 'archive', isArchive: true }

function worldWith(sinks: (typeof feed)[], keepMs = 1_000) {
  const events = { keepMs, backlogMs: 10_000, sinks }
  const world = new RouterWorld(view, ['s1', 's2'], { events })
  const leader = (set = setId) => world.leader(set).endpoint
  let sent = 0
  return {
    world,
    events,
    send(count: number): void {
      for (let i = 0; i < count; i++) world.append(leader(), 'ann', 'bob', ++sent)
    },
    /** Pulls and acknowledges batches until none remain. */
    drain(sink: string, set = setId) {
      const exporter = { sink, bootId: 1 }
      world.ask(leader(set), 'EVENTS_LEASE', { ...exporter, error: '' })
      const found: PayloadOf<'EVENTS_PULL_OK'>['events'] = []
      let delivered: SinkProgress[] = []
      do {
        const request = { ...exporter, lane: 0, lanes: 1, limit: 25, delivered }
        const sequence = world.post(leader(set), 'EVENTS_PULL', request)
        world.pass(400)
        const batch = world.answer(sequence).payload as PayloadOf<'EVENTS_PULL_OK'>
        found.push(...batch.events)
        delivered = batch.progress
      } while (delivered.length > 0)
      return found
    },
    archivedBeforeMs(): number {
      const { journal } = new RouterMachine()
      return journal.archivedBeforeMs({ get: key => world.leader(setId).replica.getRow(key) }, slot)
    },
    status: () => world.leader(setId).router.sinks()[0]!
  }
}

const upTo = (last: number, first = 1) =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i)

describe('the journal', () => {
  it('fills each page of the feed from all slots, in the order of time', () => {
    const { world } = worldWith([feed], 1e6)
    const slotOf = (peer: string) => view.slotOf(parseSession(p2pSession('ann', peer)).routingKey)
    const peers = upTo(40)
      .map(i => `u${i}`)
      .filter(peer => view.owner(slotOf(peer))!.setId === setId)
    const { endpoint } = world.leader(setId)
    const sent = upTo(250).map(i => {
      const peer = peers[i % 5 === 0 ? i % peers.length : 0]!
      world.append(endpoint, 'ann', peer, i)
      world.pass(1)
      return p2pSession('ann', peer)
    })
    const positions = new Map(peers.map(peer => [slotOf(peer), 0]))
    const pages = upTo(3).map(() => {
      const after = [...positions].map(([slot, position]) => ({ slot, position }))
      const page = world.ask(endpoint, 'EVENTS_READ', { after, fromMs: 0, limit: 100 })
        .payload as PayloadOf<'EVENTS_READ_OK'>
      for (const { slot, position } of page.events) positions.set(slot, position)
      return page
    })
    expect(pages.map(({ events, more }) => [events.length, more])).toEqual([
      [100, true],
      [100, true],
      [50, false]
    ])
    const facts = pages.flatMap(({ events }) => events.map(({ item }) => item.fact))
    expect(facts).toMatchObject(sent.map(session => ({ session })))
  })

  it('takes the lease from an exporter in a drained zone, unless that is the only one', () => {
    const { world } = worldWith([feed])
    const asks = (node: string): unknown => {
      const request = { sink: feed.id, bootId: 1, error: '' }
      const { endpoint } = world.leader(setId)
      return world.ask(endpoint, 'EVENTS_LEASE', request, {}, `control/${node}`).payload
    }
    const [yes, no] = [{ granted: true }, { granted: false }]
    expect(['n1', 'n2'].map(asks)).toEqual([yes, no])
    const drainedZones = [{ zone: 'east', nodes: ['n1'] }]
    world.adopt(compileTable({ ...view.table!, epoch: view.epoch + 1, drainedZones }))
    expect(['n1', 'n2', 'n1'].map(asks)).toEqual([yes, yes, no])
    world.pass(4_000)
    expect(asks('n1')).toEqual(yes)
  })

  it('keeps events for a sink beyond their time, and reports those that it must drop', () => {
    const { world, send, drain, status } = worldWith([feed])
    send(40)
    world.pass(6_000)
    send(30)
    expect(status()).toMatchObject({ waiting: 70, missed: 0, lagMs: 6_000 })
    world.pass(6_000)
    expect(status()).toMatchObject({ waiting: 30, missed: 40 })
    const [gap, ...rest] = drain('feed')
    expect(gap).toMatchObject({ position: 40, item: { fact: { type: 'gap', missed: 40 } } })
    expect(rest.map(({ position }) => position)).toEqual(upTo(70, 41))
    world.pass(2_000)
    const keys = [...world.leader(setId).disk.rows.keys()]
    expect(keys.filter(key => key.includes('journal-block'))).toEqual([])
  })

  it('gives an archive the messages from before it, and knows what the archive has', () => {
    const { world, events, send, drain, archivedBeforeMs } = worldWith([], 0)
    send(30)
    events.sinks.push(archive)
    world.pass(1_100)
    expect(archivedBeforeMs()).toBe(0)
    expect(drain('archive').map(({ item }) => item.fact)).toMatchObject(
      upTo(30).map(msgid => ({ msgid }))
    )
    expect(archivedBeforeMs()).toBe(Number.POSITIVE_INFINITY)
    send(1)
    const { env } = world.leader(setId)
    expect(archivedBeforeMs()).toBe(env.wallMs())
    const earlierMs = env.wallMs() - 5_000
    env.wallMs = () => earlierMs
    send(1)
    expect(archivedBeforeMs()).toBe(earlierMs)
  })

  it('checks the archive regularly, and reports what the last check found', () => {
    let found: Inventory | string = 'unreachable'
    const inspect: Archive['inspect'] = (_, done) => done(found)
    const events = { keepMs: 0, backlogMs: 10_000, sinks: [archive] }
    const world = new RouterWorld(view, ['s1', 's2'], { events, archive: { inspect } as Archive })
    const health = () => world.leader(setId).router.archive()
    world.pass(500)
    expect(health()).toMatchObject({ error: 'unreachable' })
    found = { positions: new Map(), missing: 3 }
    world.pass(1_000)
    expect(health()).toMatchObject({ error: 'unreachable' })
    world.pass(1_500)
    expect(health()).toMatchObject({ error: '', missing: 3 })
  })

  it('ends with the true presence after a quick reconnect and the death of a gateway', () => {
    const { world, drain } = worldWith([feed], 60_000)
    const own = view.owner(view.slotOf('ann'))!.setId
    const leader = world.leader(own).endpoint
    const [first, second] = [1, 2].map(connId => route({ connId, connSeq: connId }))
    world.register(leader, 'ann', first!)
    world.register(leader, 'ann', second!)
    world.ask(leader, 'UNREGISTER', { uid: 'ann', route: first! }, world.routedBy('ann'))
    world.pass(3_000)
    const online = { devices: [first!.deviceId] }
    expect(drain('feed', own).map(({ item }) => item.fact)).toMatchObject([
      { type: 'connected', ...online },
      { type: 'disconnected', reason: 'replaced', ...online },
      { type: 'connected', ...online },
      { type: 'disconnected', reason: 'lost', devices: [] }
    ])
  })
})
