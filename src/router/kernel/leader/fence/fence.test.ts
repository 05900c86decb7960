import { p2pSession, parseSession } from '@ringset/protocol'
import type { LogPosition, Packet } from '@ringset/protocol/packets'
import { compileTable } from '@ringset/routing-table/codec'
import { codeOf } from '@ringset/test/support/codes.ts'
import { route } from '@ringset/test/support/router-entries.ts'
import { twoSetTable, uidsOf } from '@ringset/test/support/router-table.ts'
import { RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'

const table = twoSetTable()
const waitMs = 3_000
const [ann, bob] = uidsOf(table, 's1', 2) as [string, string]
const homeOf = (uid: string): string =>
  table.owner(table.slotOf(parseSession(p2pSession(ann, uid)).routingKey))!.setId
/**
 * Users of s2. Ann's session with the first is homed in s1, and her session with the second in s2.
 */
const [guest, host] = ['s1', 's2'].map(setId => {
  return uidsOf(table, 's2', 20).find(uid => homeOf(uid) === setId)!
}) as [string, string]

class World extends RouterWorld {
  #ids = 0

  constructor() {
    super(table, ['s1', 's2'], { limits: { witnessWaitMs: waitMs } })
    this.pass(200)
  }

  /** Sends a message from Ann, and returns its msgid or the error code. */
  send(to: string): number | string | undefined {
    const { endpoint } = this.leader(to === host ? 's2' : 's1')
    const answer = this.append(endpoint, ann, to, ++this.#ids)
    return answer.kind === 'APPEND_OK' ? answer.payload.msgid : codeOf(answer)
  }

  writeRecord(isHousekeeping: boolean): void {
    const changes = [{ key: 'u/sign-in/1', version: undefined, content: undefined }]
    const write = { owner: ann, id: ++this.#ids, changes, isHousekeeping }
    const { endpoint } = this.leader('s1')
    expect(
      codeOf(this.ask(endpoint, 'RECORDS_WRITE', write, this.routedBy(ann), 'control/n1'))
    ).toBe('OK')
  }

  get fence() {
    return this.leader('s1').router.status().fence
  }

  /** Registers a device of Ann in the set that has her slot. */
  connect(highWaterMark?: LogPosition) {
    const { endpoint } = this.leader(this.view.owner(this.view.slotOf(ann))!.setId)
    const request = { uid: ann, route: route({ connSeq: ++this.#ids }), issuedAtMs: 2 ** 48 }
    const answer = this.ask(endpoint, 'REGISTER', { ...request, highWaterMark }, this.routedBy(ann))
    return (answer as Packet<'REGISTER_OK'>).payload
  }

  /** Runs `whileCut` while s1 is cut off from all witnesses. */
  isolate(whileCut: () => void): void {
    this.cutOff('s2')
    this.cut.add('arbiter/1')
    whileCut()
    this.cut.clear()
    this.pass(3_000)
  }

  cutOff(setId: string): void {
    for (const replicaId of [1, 2, 3]) this.cut.add(`router/${setId}/${replicaId}`)
  }
}

describe('a set that has gone back in time', () => {
  it.each([
    ['sent', guest],
    ['received', host]
  ])('is fenced by the set with which it has exchanged one lost message: %s', (_, peer) => {
    const world = new World()
    world.send(peer)
    world.pass(2_000)
    const restore = world.snapshot('s1')
    world.send(peer)
    restore()
    expect(world.send(bob)).toBe('SET_UNAVAILABLE')
    expect(world.fence).toMatchObject({ witness: 's2' })
  })

  it('is fenced by the arbiters, and counts the messages that it lacks', () => {
    const world = new World()
    world.send(bob)
    const restore = world.snapshot('s1')
    for (const to of [guest, guest, guest, bob, bob]) world.send(to)
    world.pass(1_200)
    restore()
    expect(world.fence).toMatchObject({ witness: '', messages: 5, uncopied: 2 })
  })

  it('stays fenced under a leader that reaches no witness', () => {
    const world = new World()
    const restore = world.snapshot('s1')
    world.send(guest)
    restore()
    world.cutOff('s2')
    world.cut.add('arbiter/1')
    world.lead('s1', 2)
    world.pass(2 * waitMs)
    expect(world.send(bob)).toBe('SET_UNAVAILABLE')
  })

  it('serves without its witnesses, and sends them nothing before the first contact fences it', () => {
    const world = new World()
    const restore = world.snapshot('s1')
    world.send(guest)
    world.cutOff('s2')
    world.cut.add('arbiter/1')
    restore()
    expect(world.send(guest)).toBe('ROUTER_BEHIND')
    world.pass(waitMs)
    expect([world.send(guest), world.send(guest)]).toEqual([1, 2])
    world.carried = []
    world.cut.clear()
    world.pass(3_000)
    expect(world.send(guest)).toBe('SET_UNAVAILABLE')
    expect(world.carried.filter(({ packet }) => packet.kind === 'CHANNEL')).toEqual([])
  })

  it('serves again with its newest disks', () => {
    const world = new World()
    const restoreStale = world.snapshot('s1')
    world.send(guest)
    world.pass(1_200)
    const restoreNewest = world.snapshot('s1')
    restoreStale()
    world.pass(2_000)
    expect(world.fence).toBeDefined()
    restoreNewest()
    expect(world.send(guest)).toBe(2)
  })

  it.each(['arbiter/1', 's2'])('does so after it has served unchecked and met %s first', first => {
    const world = new World()
    world.pass(1_200)
    const restoreStale = world.snapshot('s1')
    // Only s2 learns of this message if the arbiters are contacted first.
    if (first !== 's2') world.cut.add('arbiter/1')
    world.send(guest)
    world.pass(1_200)
    const restoreNewest = world.snapshot('s1')
    world.isolate(() => {
      restoreStale()
      world.pass(2 * waitMs)
      world.cut.delete(first)
      world.pass(waitMs)
    })
    expect(world.fence).toBeDefined()
    restoreNewest()
    expect(world.send(guest)).toBe(2)
  })

  it('does so when its witnesses get their newest disks afterwards', () => {
    const world = new World()
    const restoreStale = world.snapshot('s1')
    world.send(bob)
    world.pass(1_200)
    const [restoreNewest, newestMarks] = [world.snapshot('s1'), world.marks.get('s1')!]
    world.marks.clear()
    restoreStale()
    world.writeRecord(false)
    world.pass(2_000)
    restoreNewest()
    expect(world.send(bob)).toBe('SET_UNAVAILABLE')
    world.marks.set('s1', newestMarks)
    world.leader('s1').router.onPeer('arbiter/1', true, false)
    world.pass(2_000)
    expect(world.send(bob)).toBe(2)
  })
})

describe('a fenced set', () => {
  it.each([1, 2])('counts the messages of its fork, after %s starts', starts => {
    const world = new World()
    const restore = world.snapshot('s1')
    world.send(bob)
    world.pass(1_200)
    world.isolate(() => {
      restore()
      world.pass(waitMs + 200)
      expect(world.send(bob)).toBe(1)
      if (starts === 2) world.snapshot('s1')()
    })
    expect(world.fence).toMatchObject({ accepted: 1 })
  })

  it('counts none without a fork, although an earlier start was unchecked', () => {
    const world = new World()
    world.isolate(() => {
      world.snapshot('s1')()
      world.pass(waitMs + 200)
      expect(world.send(bob)).toBe(1)
    })
    const restore = world.snapshot('s1')
    world.send(bob)
    world.pass(1_200)
    restore()
    expect(world.fence).toMatchObject({ accepted: 0 })
  })
})

describe('a set whose log and routing table disagree about a move', () => {
  /** Moves Bob to s2, and then adopts a newer table from a history without that move. */
  function afterLostMove() {
    const world = new World()
    world.move(bob, 's2')
    const moved = world.view.table!
    world.adopt(compileTable({ ...table.table!, epoch: moved.epoch + 1 }))
    return { world, moved }
  }

  it('is fenced if it gave the slot away, and if it received the slot', () => {
    const { world } = afterLostMove()
    expect([world.send(guest), world.send(host)]).toEqual(['SET_UNAVAILABLE', 'SET_UNAVAILABLE'])
  })

  it('stays fenced under a new leader', () => {
    const { world } = afterLostMove()
    world.lead('s1', 2)
    expect(world.send(guest)).toBe('SET_UNAVAILABLE')
  })

  it('serves again with a table that has the move', () => {
    const { world, moved } = afterLostMove()
    world.adopt(compileTable({ ...moved, epoch: moved.epoch + 2 }))
    world.pass(200)
    expect([world.send(guest), world.send(host)]).toEqual([1, 1])
  })

  it('is fenced if its log lacks the move, even though no witness responds', () => {
    const world = new World()
    const restore = world.snapshot('s1')
    world.move(bob, 's2')
    world.isolate(() => {
      restore()
      world.pass(waitMs + 200)
      expect(world.send(guest)).toBe('SET_UNAVAILABLE')
    })
  })
})

describe('a healthy set', () => {
  it('does not wait for its witnesses after an ordinary election', () => {
    const world = new World()
    world.send(guest)
    world.pass(2 * waitMs + 100)
    world.cutOff('s2')
    world.cut.add('arbiter/1')
    world.lead('s1', 2)
    expect(world.send(bob)).toBe(1)
  })

  it('is not fenced by the marks in a restored backup', () => {
    const world = new World()
    const restore = world.snapshot('s1')
    world.send(guest)
    world.marks.clear()
    world.adopt(compileTable({ ...table.table!, clusterId: 'ba9876543210' }))
    world.lead('s2', 2)
    restore()
    expect(world.send(bob)).toBe(1)
  })
})

describe('a lost branch with only an election and presence', () => {
  it('leaves no mark that fences the set, and its gateway must register its devices again', () => {
    const world = new World()
    world.send(bob)
    const kept = world.connect().position
    const restore = world.snapshot('s1')
    world.lead('s1', 2)
    const lost = world.connect().position
    world.pass(1_200)
    restore()
    expect(world.send(bob)).toBe(2)
    const renew = ({ index, branch }: LogPosition) => {
      const { transferId, transferBootId } = route()
      const lease = {
        transferId,
        transferBootId,
        connections: 1,
        registrations: [{ index, branch: branch! }]
      }
      return codeOf(
        world.ask(world.leader('s1').endpoint, 'RENEW', lease, {}, `transfer/${transferId}`)
      )
    }
    expect([renew(kept), renew(lost)]).toEqual(['OK', 'TRANSFER_EXPIRED'])
  })

  it.each([true, false])('may also have a record, if it is housekeeping: %s', isHousekeeping => {
    const world = new World()
    const restore = world.snapshot('s1')
    world.writeRecord(isHousekeeping)
    world.pass(1_200)
    restore()
    expect(world.send(bob)).toBe(isHousekeeping ? 1 : 'SET_UNAVAILABLE')
  })
})
