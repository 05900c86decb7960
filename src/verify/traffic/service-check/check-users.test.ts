import { RingsetError } from '@ringset/core/base/errors.ts'
import { refusal } from '@ringset/core/roles/route'
import { describe, expect, it } from 'vitest'
import { CheckUsers, refused } from './check-users.ts'

async function problemsOf(error: RingsetError): Promise<number> {
  const users = new CheckUsers({
    addresses: [],
    webAddresses: [],
    origin: undefined,
    secret: Buffer.alloc(32),
    signal: new AbortController().signal
  })
  await refused(users, 'write to others', 'FORBIDDEN', () => Promise.reject(error))
  return users.wrong.length + users.late.length
}

describe('a message that must be refused', () => {
  it.each([false, true])('needs the expected reason; retried: %s', async retried => {
    expect(await problemsOf(refusal(new RingsetError('FORBIDDEN'), retried))).toBe(0)
    expect(await problemsOf(refusal(new RingsetError('BAD_SESSION'), retried))).toBe(1)
  })

  it('needs a response', async () => {
    expect(await problemsOf(new RingsetError('CANCELLED'))).toBe(1)
  })
})
