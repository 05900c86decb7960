import { once } from 'node:events'
import { request } from 'node:http'
import { json } from 'node:stream/consumers'
import { RingsetError } from '@ringset/base'
import { operatorOrigin } from '@ringset/net'
import { EntryHarness, get, post } from '@ringset/test/support/entry-harness.ts'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { z } from 'zod'

const test = new EntryHarness()
let base = ''
let onBody = (): void => {}
beforeAll(async () => {
  test.services = [
    ({ routes }) => {
      routes.app.addHook('preParsing', async () => onBody())
      const query = z.object({ count: z.coerce.number().max(5).default(1) })
      routes.add(
        { method: 'GET', path: '/echo', summary: '', access: 'user', query },
        async call => ({
          uid: call.caller.uid,
          ...call.query
        })
      )
      routes.add({ method: 'POST', path: '/look', summary: '', access: 'viewer' }, async () => ({}))
    }
  ]
  const limits = { requestsPerMinutePerUser: 5, requestsPerMinutePerAddress: 6 }
  base = `${await test.start({ ...limits, administrators: ['root'], viewers: ['vera'] })}/v1`
})
afterAll(() => test.close())

const codeOf = async (uid: string) => (await get(`${base}/echo`, test.bearer(uid))).body.code

it('a route gets its caller and checked arguments', async () => {
  const ann = test.bearer('ann')
  expect((await get(`${base}/echo?count=3`, ann)).body).toEqual({ uid: 'ann', count: 3 })
  expect((await get(`${base}/echo?count=6`, ann)).body.code).toBe('BAD_REQUEST')
  expect((await get(`${base}/echo`)).body.code).toBe('BAD_TOKEN')
})

it('a route with a role refuses other users', async () => {
  const statusOf = async (uid: string) =>
    (await post(`${base}/look`, {}, test.bearer(uid, operatorOrigin))).status
  expect(await Promise.all(['root', 'vera', 'ann'].map(statusOf))).toEqual([200, 200, 403])
})

it('users who share an address have a limit each', async () => {
  for (const uid of ['a', 'b']) {
    for (let i = 0; i < 5; i++) expect(await codeOf(uid)).toBeUndefined()
    expect(await codeOf(uid)).toBe('RATE_LIMITED')
  }
})

it('a request whose body arrives after a sign-out is refused', async () => {
  const headers = { ...test.bearer('vera', operatorOrigin), 'content-type': 'application/json' }
  const held = request(`${base}/look`, { method: 'POST', headers })
  onBody = () => {
    onBody = () => {}
    test.notBeforeMs = async uid => (uid === 'vera' ? test.wallMs + 1 : 0)
    test.nowMs += 2_000
    held.end('{}')
  }
  held.flushHeaders()
  const [response] = await once(held, 'response')
  expect(await json(response)).toMatchObject({ code: 'TOKEN_REVOKED' })
})

it('a sign-out counts within a second, and the last answer of a set counts while it is down', async () => {
  expect([await codeOf('eve'), await codeOf('bob')]).toEqual([undefined, undefined])
  test.notBeforeMs = async uid => (uid === 'eve' ? test.wallMs + 1 : 0)
  test.nowMs += 1_000
  expect(await codeOf('eve')).toBe('TOKEN_REVOKED')
  test.notBeforeMs = () => Promise.reject(new RingsetError('SET_UNAVAILABLE'))
  test.nowMs += 2_000
  const codes = [await codeOf('eve'), await codeOf('bob'), await codeOf('new')]
  expect(codes).toEqual(['TOKEN_REVOKED', undefined, 'SET_UNAVAILABLE'])
})
