import type { Account } from '@ringset/protocol/records'
import { expect, it } from 'vitest'
import type { ServiceContext } from '../context/context.ts'
import { hasLinkSource, mayStillInvite } from './link-sources.ts'

/** `root` is an administrator by configuration, and the key `k` expires at 100. */
function contextWith({ wallMs = 0, root = {} }) {
  const apiKeys = [{ hash: 'k', scopes: ['accounts:write'], expiresAtMs: 100 }]
  return {
    clock: { wallMs: () => wallMs },
    table: () => ({ table: { apiKeys } }),
    config: { entry: { administrators: ['root'], viewers: [] } },
    asBackend: () => ({ request: async () => ({ users: [{ bannedSinceMs: 0, ...root }] }) })
  } as unknown as ServiceContext
}

it('ends a link when its key expires', async () => {
  expect(await mayStillInvite(contextWith({ wallMs: 99 }), { keyHash: 'k' })).toBe(true)
  expect(await mayStillInvite(contextWith({ wallMs: 100 }), { keyHash: 'k' })).toBe(false)
})

it.each([
  [{}, true],
  [{ guest: 'active' }, false],
  [{ bannedSinceMs: 1 }, false]
])('decides about the link of a listed administrator who is %j', async (root, works) => {
  expect(await mayStillInvite(contextWith({ root }), { creatorUid: 'root' })).toBe(works)
})

it('ends the link of a key without accounts:roles when its user is listed as administrator', async () => {
  const account = { role: 'none', link: { keyHash: 'k' } } as Account
  expect(await hasLinkSource(contextWith({}), 'ann', account)).toBe(true)
  expect(await hasLinkSource(contextWith({}), 'root', account)).toBe(false)
})
