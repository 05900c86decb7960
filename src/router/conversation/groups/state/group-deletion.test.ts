import { decodeGroupEvent, messageKinds, plainHeader } from '@ringset/protocol/packets'
import { far, GroupWorld, msgidsOf, near } from '@ringset/test/support/group-world.ts'
import { expect, it } from 'vitest'
import { expiryStep } from '#conversation/retention/state/timer-steps.ts'

const [owner, local, former] = near
const [remote, stranger] = far
const marker = 'SECRET'

/** A group that has the marker in everything that it can store. */
function filled(setIds?: string[]): GroupWorld {
  const made = new GroupWorld({}, setIds)
  const texts = { title: `${marker} 1`, description: marker, joining: 'open' } as const
  made.change(owner, 'create', { uids: [local, remote, former], settings: texts })
  made.caller = 'client/a'
  made.change('', 'update', { settings: { title: `${marker} 2`, data: { marker } } })
  made.change(owner, 'invite', { invite: marker.repeat(3) })
  const target = made.send(remote, marker) as number
  for (const kind of [messageKinds.edit, messageKinds.reaction]) {
    expect(made.send(remote, marker, { ...plainHeader, kind, target })).toBeTypeOf('number')
  }
  made.change(former, 'leave')
  return made
}

/** The keys of the rows that contain the marker, on any replica. */
function traces(made: GroupWorld): string[] {
  made.pass(2_000)
  const keys = [...made.nodes.values()].flatMap(({ disk }) => {
    return [...disk.rows].filter(([, value]) => value.includes(marker)).map(([key]) => key)
  })
  return [...new Set(keys)]
}

it('removes the messages, titles, data and events from every replica', () => {
  const made = filled()
  expect(traces(made).length).toBeGreaterThan(5)
  made.connect(remote)
  expect(made.change(owner, 'delete')).toBe('changed')
  expect(traces(made)).toEqual([])
  const [event] = made.pushed(remote)[0]!.messages
  expect(decodeGroupEvent(event!.body)).toMatchObject({ action: 'dissolve', owner: '' })
  // A device that was offline gets the event too.
  expect(made.catchUp(local)[0]).toBe(event!.msgid)
})

it('shows nothing from the moment of the deletion, while the messages are still stored', () => {
  const made = filled()
  // Expiry waits while the leader's clock is far ahead.
  made.leader('s1').env.wallMs = () => 2 ** 45
  made.change('', 'delete')
  for (const uid of [owner, remote, former]) {
    expect(made.listed(uid)).toBeUndefined()
    expect(made.info(uid)).toBe('GROUP_NOT_FOUND')
    expect(made.send(uid)).toBe('GROUP_NOT_FOUND')
    expect(msgidsOf(made.history(uid)).length).toBe(1)
    expect(msgidsOf(made.history(uid, true)).length).toBe(1)
  }
  expect([made.history(''), made.history(stranger)]).toEqual(Array(2).fill('GROUP_NOT_FOUND'))
  expect(traces(made).length).toBeGreaterThan(0)
})

it('deletes a dissolved group, with its former title', () => {
  const made = filled()
  made.change(owner, 'dissolve')
  expect(made.change(owner, 'delete')).toBe('NOT_OWNER')
  expect(made.change('', 'delete')).toBe('changed')
  expect(traces(made)).toEqual([])
})

it('is only for the owner and for back ends, and can be repeated', () => {
  const made = filled()
  const results = [local, stranger, owner, owner, '', stranger].map(uid =>
    made.change(uid, 'delete')
  )
  expect(results.join(' ')).toBe('NOT_OWNER NOT_MEMBER changed unchanged unchanged GROUP_NOT_FOUND')
})

it.each([true, false])('never gives the name out again, if the group existed: %s', existed => {
  const made = existed ? filled() : new GroupWorld()
  made.caller = 'client/a'
  if (!existed) expect(made.change('', 'delete')).toBe('GROUP_NOT_FOUND')
  expect(made.change('', 'delete', { untilMs: 1 })).toBe('changed')
  made.pass(2_000)
  expect(made.change('', 'create', { uids: [owner] })).toBe('GROUP_NAME_TAKEN')
  made.caller = 'logic/l1'
  expect(made.change(owner, 'create')).toBe('GROUP_EXISTS')
  expect(made.change(stranger, 'join')).toBe('GROUP_NOT_FOUND')
  const names = { slot: made.view.slotOf(made.name), groups: true, after: '' }
  made.caller = 'client/a'
  expect(made.get(made.name, 'NAMES', names).names).toEqual([])
})

it('deletes in bounded steps, and reaches a set that was cut off', () => {
  const made = filled()
  const large = marker.repeat(10_000)
  for (let i = 0; i < 40; i++) made.send(owner, large)
  for (const { endpoint, setId } of made.nodes.values()) if (setId === 's2') made.cut.add(endpoint)
  made.change('', 'delete')
  made.pass(2_000)
  const notices = msgidsOf(made.history(owner)).length - 1
  expect(notices).toBe(Math.ceil((40 * large.length) / expiryStep.sizeBytes))
  made.cut.clear()
  made.pass(10_000)
  expect(traces(made)).toEqual([])
  expect(made.listed(remote)).toBeUndefined()
})

it('continues after a failover and a move of the home', () => {
  const made = filled(['s1', 's2', 's3'])
  const { env } = made.leader('s1')
  env.wallMs = () => 2 ** 45
  made.change('', 'delete')
  made.move(made.name, 's3')
  made.lead('s3', 2)
  made.pass(5_000)
  expect(traces(made)).toEqual([])
})
