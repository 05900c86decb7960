import { Prng } from '@ringset/base'
import { describe, expect, it } from 'vitest'
import { lateUser, userGroups } from './user-names.ts'
import { UserPairs } from './user-pairs.ts'

describe('users who join later', () => {
  it('write to users of their own group, who write back', () => {
    const plan = { users: 8, tenants: 2 }
    const groups = userGroups(plan)
    const pairs = new UserPairs(groups, () => 's1')
    const uid = lateUser(plan, 1)
    expect(uid).toBe('t2-late-2')
    const paths = pairs.join(uid, groups[1]!, 1)
    expect(paths.length).toBeGreaterThan(1)
    for (const { sender, receiver } of paths) {
      expect([sender, receiver]).toContain(uid)
      expect(groups[1]).toContain(sender === uid ? receiver : sender)
    }
    const random = new Prng(1, 'pairs')
    const drawn = Array.from({ length: 500 }, () => pairs.next(random))
    expect(drawn.some(({ sender }) => sender === uid)).toBe(true)
    expect(drawn.some(({ receiver }) => receiver === uid)).toBe(true)
  })
})
