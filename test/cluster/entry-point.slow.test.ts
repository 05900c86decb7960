import { connect } from '@ringset/sdk/client'
import { MemoryStore } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { post } from '../support/entry-harness.ts'
import { eventually } from '../support/eventually.ts'
import { TestCluster } from '../support/test-cluster.ts'

let test: TestCluster
let entry: string
beforeAll(async () => {
  test = await TestCluster.startOnThree()
  entry = (await test.status()).entries[0]!.url
})
afterAll(() => test?.close())

it('signs a user in, who sends a message through a gateway of their own set', async () => {
  await using ann = await connect({ entry, user: 'ann' })
  expect(ann.uid).toBe('ann')
  expect(test.gateways(await test.setOf('ann'))).toContain(ann.gateway)
  expect(await ann.send({ to: 'bob' }, 'hello')).toMatchObject({ msgid: 1 })
})

it('is not needed by a user who has signed in before', async () => {
  const store = new MemoryStore()
  const first = await connect({ entry, user: 'bob', store })
  await first.close()
  const offline = 'http://127.0.0.1:1'
  await using again = await connect({ entry: offline, movedFrom: [entry], user: 'bob', store })
  expect(again.deviceId).toBe(first.deviceId)
  const unknown = connect({ entry: offline, user: 'carol', timeoutMs: 500 })
  await expect(unknown).rejects.toMatchObject({ code: 'NO_ENTRY_POINT' })
  const elsewhere = connect({ entry: `${entry}/chat`, user: 'carol', timeoutMs: 500 })
  await expect(elsewhere).rejects.toMatchObject({ code: 'NO_ENTRY_POINT' })
})

it('does not continue the session of another user', async () => {
  const store = new MemoryStore()
  const first = await connect({ entry, user: 'eve', store })
  await first.close()
  const other = connect({ entry, user: 'frank', store })
  await expect(other).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', facts: { owner: 'eve' } })
  await using again = await connect({
    entry: 'http://127.0.0.1:1',
    movedFrom: [entry],
    user: 'eve',
    store
  })
  expect(again.uid).toBe('eve')
})

it('selects gateways for a user with a token of a custom service', async () => {
  await using dora = await connect({ entry, uid: 'dora', token: test.token('dora') })
  expect(test.gateways(await test.setOf('dora'))).toContain(dora.gateway)
})

it('an operator signs out devices, and revokes their tokens and renewal secrets', async () => {
  const logic = test.logicClient()
  const stolen = (await post(`${entry}/v1/login`, { user: 'gus' })).body
  await using online = await connect({ entry, user: 'gus' })
  const ended = new Promise(resolve => online.on('state', ({ error }) => resolve(error?.code)))
  expect(await logic.signOut('gus')).toBe(1)
  expect(await ended).toBe('SIGNED_OUT')
  const renewed = await post(`${entry}/v1/token`, { renewal: stolen.renewal })
  expect(renewed).toMatchObject({ status: 401, body: { code: 'TOKEN_REVOKED' } })
  const thief = connect({ entry, uid: 'gus', token: stolen.token })
  await expect(thief).rejects.toMatchObject({ code: 'TOKEN_REVOKED' })
  await using again = await connect({ entry, user: 'gus' })
  expect(again.uid).toBe('gus')
})

it('refuses an invalid name', async () => {
  const refused = connect({ entry, user: 'a\u0000b' })
  await expect(refused).rejects.toMatchObject({ code: 'BAD_UID' })
})

it('gives the gateways that `ringset route gateways` shows', async () => {
  const { body } = await post(`${entry}/v1/login`, { user: 'ann' })
  const question = { uid: 'ann', address: '', sdkVersion: '', environment: '', schemes: ['ws'] }
  // A node waits only 100 ms for the loads of the gateways, and then answers without them.
  const explained = await eventually('the loads are known', 20_000, async () => {
    const answer = await test.cluster.control.any(({ calls }) => calls.explainGateways(question))
    return answer.gateways.every(({ capacity }) => capacity > 0) && answer
  })
  expect(explained).toMatchObject({ set: await test.setOf('ann'), pool: 'default', rule: '' })
  expect(explained.gateways.flatMap(({ addresses }) => addresses)).toEqual(body.gateways)
  expect(body.gateways).toHaveLength(2)
  for (const { connections, capacity } of explained.gateways) {
    expect(capacity).toBeGreaterThan(connections)
  }
  const wrong = test.cluster.control.any(node =>
    node.calls.explainGateways({ ...question, schemes: ['ftp'] })
  )
  await expect(wrong).rejects.toMatchObject({ code: 'USAGE' })
})
