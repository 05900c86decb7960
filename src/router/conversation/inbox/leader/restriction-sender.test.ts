import { brief, UserWorld } from '@ringset/test/support/user-world.ts'
import { expect, it } from 'vitest'

it.each([
  [{ blocked: true }, ['before', '[hidden]'], 0],
  [{ clearedTo: 1 }, ['after'], 1]
])(
  '%j completes itself when the other set is back, also under a new leader',
  (patch, shown, readTo) => {
    const world = new UserWorld()
    const { ann, bob, session } = world.pair('s2')
    world.send(bob, session, 'before')
    world.pass(100)
    for (const id of [1, 2, 3]) world.cut.add(world.node('s2', id).endpoint)
    expect(world.request('SETTINGS', { uid: ann, session, version: 0, patch })).toBe('TIMEOUT')
    world.cut.clear()
    for (const setId of ['s1', 's2']) world.lead(setId, 2)
    world.pass(3_000)
    world.send(bob, session, 'after')
    expect(world.history(ann, session).map(brief)).toEqual(shown)
    expect(world.state(ann, session).readTo).toBe(readTo)
    expect(world.rowsWith('s1', 'restriction-task')).toEqual([])
  }
)
