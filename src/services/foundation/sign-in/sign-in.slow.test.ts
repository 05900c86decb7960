import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { Limiter } from '@ringset/limits'
import { EntryHarness, post } from '@ringset/test/support/entry-harness.ts'
import { exportJWK, exportSPKI, generateKeyPair, type JWTPayload, SignJWT } from 'jose'
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest'

const test = new EntryHarness()
const folder = mkdtempSync(join(tmpdir(), 'ringset-sign-in-'))
const servers: Server[] = []
afterAll(async () => {
  await test.close()
  for (const server of servers) server.close().closeAllConnections()
  rmSync(folder, { recursive: true, force: true })
})

const secret = 'a shared secret of more than 32 bytes'
const file = (name: string, text: string) => {
  writeFileSync(join(folder, name), `${text}\n`)
  return join(folder, name)
}
const refused = { status: 401, body: { code: 'SIGN_IN_REFUSED' } }

/** @returns the web address of an operator's service. */
async function serve(handler: RequestListener): Promise<string> {
  const server = createServer(handler)
  servers.push(server)
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
}

describe('a JWT', () => {
  const keys = generateKeyPair('ES256', { extractable: true })
  const atSeconds = test.wallMs / 1_000
  const claims = { sub: 'ann', iss: 'id', aud: 'chat', exp: atSeconds + 600 }
  const jwt = async (changes: JWTPayload = {}, key?: Uint8Array) =>
    new SignJWT({ ...claims, ...changes })
      .setProtectedHeader({ alg: key ? 'HS256' : 'ES256', kid: 'k1' })
      .sign(key ?? (await keys).privateKey)

  it('signs its user in until it expires', async () => {
    const publicKeyFile = file('key.pem', await exportSPKI((await keys).publicKey))
    const settings = { publicKeyFile, issuer: 'id', audience: 'chat' }
    const url = `${await test.start({ signIn: 'jwt', jwt: settings })}/v1/login`
    const { status, body } = await post(url, { credential: await jwt() })
    expect(status).toBe(200)
    expect(body).toMatchObject({ uid: 'ann', expiresInMs: 600_000, renewableForMs: 600_000 })

    expect(await post(url, { credential: await jwt({ aud: 'other' }) })).toMatchObject(refused)
    expect(await post(url, { credential: await jwt({ iss: 'other' }) })).toMatchObject(refused)
    expect(await post(url, { credential: 'x.y.z' })).toMatchObject(refused)
    expect(await post(url, { user: 'ann' })).toMatchObject(refused)
    const expired = await post(url, { credential: await jwt({ exp: atSeconds - 60 }) })
    expect(expired).toMatchObject({ status: 401, body: { code: 'TOKEN_EXPIRED' } })
    expect(test.logged).toContainEqual(
      expect.objectContaining({ event: 'sign_in_refused', reason: 'unexpected "iss" claim value' })
    )
    // The public key must not be usable as a shared secret.
    const pem = Buffer.from(await exportSPKI((await keys).publicKey))
    expect(await post(url, { credential: await jwt({}, pem) })).toMatchObject(refused)
  })

  it('may be signed with a shared secret, and name the user in another claim', async () => {
    const settings = { secretFile: file('secret', secret), uidClaim: 'user_id' }
    const url = `${await test.start({ signIn: 'jwt', jwt: settings })}/v1/login`
    const credential = await jwt({ user_id: 'u-7' }, Buffer.from(secret))
    expect((await post(url, { credential })).body.uid).toBe('u-7')
    for (const uid of [7, 'a\nb']) {
      const invalid = await jwt({ user_id: uid }, Buffer.from(secret))
      expect((await post(url, { credential: invalid })).body.code).toBe('BAD_UID')
    }
    const reason = 'the claim "user_id" of the JWT is not a string'
    expect(test.logged).toContainEqual({ event: 'uid_refused', reason, count: 1 })
    expect(await post(url, { credential: await jwt({ user_id: 'u-7' }) })).toMatchObject(refused)
  })

  it('is accepted after junk with the name of its user, also from the same address', async () => {
    const settings = {
      jwt: { secretFile: file('secret', secret) },
      failuresPerMinutePerAddress: 10
    }
    const url = `${await test.start({ signIn: 'jwt', ...settings })}/v1/login`
    const junk = Array.from({ length: 11 }, () => post(url, { user: 'ann', credential: 'junk' }))
    const statuses = (await Promise.all(junk)).map(({ status }) => status)
    expect(statuses.toSorted()).toEqual([...Array(10).fill(401), 429])
    const credential = await jwt({}, Buffer.from(secret))
    expect((await post(url, { user: 'ann', credential })).status).toBe(200)
  })

  it('from before a sign-out is refused', async () => {
    const settings = { secretFile: file('secret', secret) }
    const url = `${await test.start({ signIn: 'jwt', jwt: settings })}/v1/login`
    test.notBeforeMs = async uid => (uid === 'eve' ? test.wallMs - 5_000 : 0)
    const signIn = async (iat: number | undefined) =>
      (
        await post(url, {
          credential: await jwt({ sub: 'eve', ...(iat && { iat }) }, Buffer.from(secret))
        })
      ).body
    expect((await signIn(atSeconds - 6)).code).toBe('TOKEN_REVOKED')
    expect((await signIn(atSeconds - 4)).uid).toBe('eve')
    expect((await signIn(undefined)).code).toBe('TOKEN_REVOKED')
    expect((await signIn(atSeconds + 120)).code).toBe('SIGN_IN_REFUSED')
  })

  it('may be checked with the published keys of a provider', async () => {
    let status = 503
    const jwk = { ...(await exportJWK((await keys).publicKey)), kid: 'k1', alg: 'ES256' }
    const jwksUrl = await serve((_, answer) => {
      answer.writeHead(status).end(JSON.stringify({ keys: [jwk] }))
    })
    const settings = { jwksUrl, issuer: 'id', audience: 'chat' }
    const url = `${await test.start({ signIn: 'jwt', jwt: settings })}/v1/login`
    const unavailable = { status: 503, body: { code: 'UNREACHABLE' } }
    expect(await post(url, { credential: await jwt() })).toMatchObject(unavailable)
    status = 200
    expect((await post(url, { credential: await jwt() })).body.uid).toBe('ann')
  })

  it('needs a key that can be read and a secret that cannot be guessed', async () => {
    const invalid = { code: 'CONFIG_INVALID' }
    const start = (jwt: { secretFile?: string; publicKeyFile?: string }) =>
      test.start({ signIn: 'jwt', jwt })
    await expect(start({ secretFile: join(folder, 'none') })).rejects.toMatchObject(invalid)
    await expect(start({ secretFile: file('short', 'secret') })).rejects.toMatchObject(invalid)
    await expect(start({ publicKeyFile: file('text', 'x') })).rejects.toMatchObject(invalid)
  })
})

describe('a service of the operator', () => {
  const known = { user: 'ann', password: 'right' }

  it('decides who a user is, and its failure is not a refusal', async () => {
    const url = await serve(async (request, answer) => {
      const { user, password } = (await json(request)) as Record<string, string>
      if (request.headers.authorization !== `Bearer ${secret}`) answer.writeHead(500).end()
      else if (user === 'large') answer.end('x'.repeat(20_000))
      else if (user === 'moved') answer.writeHead(302, { location: '/' }).end()
      else if (user === 'silent') answer.flushHeaders()
      else if (user === 'invalid') answer.end('{}')
      else if (password !== 'right') answer.writeHead(403).end()
      else answer.end(JSON.stringify({ uid: `id-of-${user}` }))
    })
    const webhook = { url, secretFile: file('hook', secret), timeoutMs: 300 }
    const login = `${await test.start({ signIn: 'webhook', webhook })}/v1/login`
    expect((await post(login, known)).body.uid).toBe('id-of-ann')
    for (const [user, fault] of [
      ['x'.repeat(59), 'is 65 bytes, but the limit is 64'],
      ['a\u3000b', 'contains the character U+3000']
    ]) {
      const body = { code: 'BAD_UID', message: `the uid from the sign-in service ${fault}` }
      expect(await post(login, { ...known, user })).toMatchObject({ status: 400, body })
    }
    for (const user of ['invalid', 'large', 'moved', 'silent']) {
      const unavailable = { status: 503, body: { code: 'UNREACHABLE' } }
      expect(await post(login, { ...known, user }), user).toMatchObject(unavailable)
    }
    const reason = expect.stringMatching(/: it returned status 200 without a uid$/)
    expect(test.logged).toContainEqual(expect.objectContaining({ event: 'entry_failed', reason }))
    expect(await post(login, { ...known, password: 'wrong' })).toMatchObject(refused)
  })

  it('is protected from guesses, per user and per address', async () => {
    const url = await serve(async (request, answer) => {
      const { password } = (await json(request)) as Record<string, string>
      answer.writeHead(password === 'right' ? 200 : 401).end('{"uid":"ann"}')
    })
    const webhook = { url, secretFile: file('hook', secret) }
    const limits = { failuresPerMinutePerUser: 2, failuresPerMinutePerAddress: 3 }
    const login = `${await test.start({ signIn: 'webhook', webhook, ...limits })}/v1/login`
    const guess = (user: string) => post(login, { user, password: 'guess' })
    const limited = { status: 429, body: { code: 'RATE_LIMITED' } }
    for (let i = 0; i < 5; i++) expect((await post(login, known)).status).toBe(200)
    // Parallel guesses count too.
    const guesses = await Promise.all([guess('ann'), guess(' ANN'), guess('\uff41nn')])
    expect(guesses.map(({ status }) => status).toSorted()).toEqual([401, 401, 429])
    expect(await post(login, known)).toMatchObject(limited)
    expect(await guess('bob')).toMatchObject(refused)
    expect(await guess('eve')).toMatchObject(limited)
  })

  it('has short keys for the limits of long names', async () => {
    const url = await serve((_, answer) => answer.writeHead(401).end())
    const webhook = { url, secretFile: file('hook', secret) }
    const login = `${await test.start({ signIn: 'webhook', webhook })}/v1/login`
    const take = vi.spyOn(Limiter.prototype, 'of')
    onTestFinished(() => take.mockRestore())
    expect(await post(login, { user: '\ufdfa'.repeat(256) })).toMatchObject(refused)
    expect(Math.max(...take.mock.calls.map(([key]) => key.length))).toBeLessThan(100)
  })

  it('admits users to familiar networks while others guess their passwords', async () => {
    const url = await serve(async (request, answer) => {
      const { password } = (await json(request)) as Record<string, string>
      answer.writeHead(password === 'right' ? 200 : 401).end('{"uid":"ann"}')
    })
    const webhook = { url, secretFile: file('hook', secret) }
    const limits = { failuresPerMinutePerUser: 1, trustedProxies: ['127.0.0.1'] }
    let login = `${await test.start({ signIn: 'webhook', webhook, ...limits })}/v1/login`
    const from = async (address: string, password: string): Promise<number> => {
      const answer = await post(login, { user: 'ann', password }, { 'x-forwarded-for': address })
      return answer.status
    }
    expect(await from('10.0.0.1', 'right')).toBe(200)
    // Another user's credential does not make a network a known source.
    const borrowed = { ...known, credential: 'of eve' }
    expect((await post(login, borrowed, { 'x-forwarded-for': '10.0.0.3' })).status).toBe(200)
    expect(await from('10.0.0.2', 'guess')).toBe(401)
    expect(await from('10.0.0.3', 'right')).toBe(429)
    expect(await from('10.0.0.1', 'right')).toBe(200)
    expect(await from('10.0.0.1', 'guess')).toBe(401)
    expect(await from('10.0.0.1', 'right')).toBe(429)

    // Another entry point also recognizes the network, and recognizes the device on any network.
    const device = { ...known, deviceKey: 'a secret of the laptop' }
    test.nowMs += 60_000
    expect((await post(login, device)).status).toBe(200)
    login = `${await test.start({ signIn: 'webhook', webhook, ...limits })}/v1/login`
    expect(await from('10.0.0.2', 'guess')).toBe(401)
    expect(await from('10.0.0.1', 'right')).toBe(200)
    const beside = { 'x-forwarded-for': '10.0.0.2' }
    expect((await post(login, { ...known, deviceKey: secret }, beside)).status).toBe(429)
    expect((await post(login, device, beside)).status).toBe(200)
    await test.store.erase('ann')
    const left = [...test.store.stored.values()].filter(({ key }) => key.includes('known-name'))
    // An earlier test has given the name to another uid, which keeps its own copy.
    expect(left.filter(({ owner }) => owner !== 'id-of-ann')).toEqual([])
  })
})
