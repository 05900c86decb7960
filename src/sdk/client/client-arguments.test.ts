import { expect, it } from 'vitest'
import { connect, createClient } from './node/node.ts'

const entry = 'http://127.0.0.1:1'
const argument = { code: 'INVALID_ARGUMENT', outcome: 'not-done' }

it('a client needs options with exactly one way to sign in', async () => {
  const rule = 'options must have either `user`, or `uid` and `token`'
  expect(() => createClient(undefined as never)).toThrow(`${rule}, not neither`)
  await expect(connect(undefined as never)).rejects.toMatchObject(argument)
  const both = { entry, user: 'ann', uid: 'ann', token: 'good' }
  expect(() => createClient(both)).toThrow(`${rule}, not both`)
})

it('calls before the first sign-in refer to `connect`', async () => {
  await using client = createClient({ entry, user: 'ann' })
  const error = { code: 'NOT_CONNECTED', outcome: 'not-done' }
  await expect(client.send({ to: 'bob' }, 'hello')).rejects.toMatchObject(error)
  await expect(client.history('p2p/ann/bob')).rejects.toMatchObject(error)
})

it('`sendAll` refuses what it cannot iterate, and reports wrong drafts one by one', async () => {
  await using client = createClient({ entry, user: 'ann' })
  for (const drafts of [undefined, { to: 'bob', body: 'hello' }]) {
    expect(() => client.sendAll(drafts as never)).toThrow(expect.objectContaining(argument))
  }
  for await (const { error } of client.sendAll(['hello'] as never)) {
    expect(error).toMatchObject(argument)
  }
  expect.assertions(3)
})
