import { groupSession } from '@ringset/protocol'
import { blankChange, groupLimits } from '@ringset/protocol/packets'
import { tableLimits } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import { routerTable } from '@ringset/test/support/router-table.ts'
import { RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'

const slotCount = 1_024

/** A group with a member in each set. Only its home set and the last set are running. */
function groupIn(sets: number) {
  const setIds = Array.from({ length: sets }, (_, i) => `s${1_000 + i}`)
  const runs = setIds.map((setId, first) => {
    return { first, count: first === sets - 1 ? slotCount - first : 1, setId, slotEpoch: 1 }
  })
  const template = routerTable(1, [{ first: 0, count: 64, setId: 's1000', slotEpoch: 1 }], setIds)
  const view = compileTable({ ...template.table!, slotCount, runs })
  const members = new Map<string, string>()
  for (let i = 0; members.size < sets; i++) {
    members.set(view.owner(view.slotOf(`u${i}`))!.setId, `u${i}`)
  }
  const [owner, lastSet] = [members.get('s1000')!, setIds.at(-1)!]
  const session = groupSession(owner)
  const world = new RouterWorld(view, ['s1000', lastSet], { transferLeaseMs: 3_600_000 })
  const [home, routed] = [world.leader('s1000').endpoint, world.routedBy(owner)]
  const uids = [...members.values()].filter(uid => uid !== owner)
  for (let id = 1; uids.length > 0; id++) {
    const action = id === 1 ? 'create' : 'add'
    const change = {
      ...blankChange,
      action,
      uids: uids.splice(0, groupLimits.changeUsers)
    } as const
    const changed = world.ask(home, 'GROUP_CHANGE', { uid: owner, session, id, change }, routed)
    expect(changed.kind).toBe('GROUP_CHANGE_OK')
    world.pass(100)
  }
  const send = (clientMsgId: number) => {
    const message = { session, uid: owner, deviceId: 'phone', clientMsgId, type: 0 }
    const answer = world.ask(home, 'APPEND', { ...message, body: Buffer.from('hi') }, routed)
    world.pass(100)
    return answer
  }
  const lastCopy = (): string[] => {
    const uid = members.get(lastSet)!
    const range = { uid, session, from: 1, limit: 100, copy: true }
    const read = world.ask(
      world.leader(lastSet).endpoint,
      'HISTORY_READ',
      range,
      world.routedBy(uid)
    )
    return read.kind === 'HISTORY_READ_OK' ? read.payload.messages.map(it => `${it.body}`) : []
  }
  return { send, lastCopy }
}

describe('a group with members in many sets', () => {
  it.each([256, 257, tableLimits.sets])('gets its messages in all %i', sets => {
    const { send, lastCopy } = groupIn(sets)
    expect(send(1).kind).toBe('APPEND_OK')
    expect(lastCopy().at(-1)).toBe('hi')
  })
})
