import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { get as getSecurely } from 'node:https'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { RingsetError, silentLog } from '@ringset/base'
import { Certificate } from '@ringset/net'
import { verifyToken } from '@ringset/net/testing'
import { benchmark } from '@ringset/test/support/benchmark.ts'
import { certificateFiles, testAuthorities } from '@ringset/test/support/certificates.ts'
import { EntryHarness, get, post } from '@ringset/test/support/entry-harness.ts'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'

const test = new EntryHarness()
let base = ''
beforeAll(async () => {
  base = await test.start({ signIn: 'demo' })
})
afterAll(() => test.close())

it('requests on a connection that was reset are not logged as failures', async () => {
  // This process is blocked while the client runs, so it accepts the connection only after the
  // reset.
  const client = `const socket = net.connect(${new URL(base).port}, '127.0.0.1', () => {
    socket.write('GET /v1/sign-in HTTP/1.1\\r\\nhost: localhost\\r\\n\\r\\n', () => socket.resetAndDestroy())
  })`
  execFileSync(process.execPath, ['--eval', client])
  expect((await get(`${base}/v1/sign-in`)).status).toBe(200)
  expect(test.logged.filter(({ event }) => event === 'entry_failed')).toEqual([])
})

it('a connection without a request is closed without an answer', async () => {
  const hasty = new EntryHarness()
  onTestFinished(() => hasty.close())
  hasty.limits = { ...hasty.limits, requestMs: 50 }
  const { port } = new URL(await hasty.start({ signIn: 'demo' }))
  expect(await text(connect(Number(port), '127.0.0.1'))).toBe('')
})

describe('a sign-in', () => {
  it('returns a token, gateways of the wanted scheme, and a way to get the next token', async () => {
    const method = await get(`${base}/v1/sign-in`)
    expect(method.body).toEqual({ cluster: 'test', method: 'demo' })
    const { status, body } = await post(`${base}/v1/login`, { user: 'ann', schemes: 'tcp' })
    expect(status).toBe(200)
    expect(body).toMatchObject({ uid: 'ann', expiresInMs: 3_600_000, renewableForMs: 604_800_000 })
    expect([...body.gateways, ...body.fallbacks].toSorted()).toEqual([
      'tcp://127.0.0.1:7050',
      'tcp://127.0.0.1:7150'
    ])
    const expiresAtMs = test.wallMs + 3_600_000
    expect(verifyToken([test.secret], body.token, test.wallMs)).toEqual({
      uid: 'ann',
      issuedAtMs: test.wallMs,
      origin: 'demo',
      expiresAtMs
    })

    // The gateways accept only the token.
    expect(verifyToken([test.secret], body.renewal, test.wallMs)).toBe('BAD_TOKEN')
    const asToken = await post(`${base}/v1/token`, { renewal: body.token })
    expect(asToken).toMatchObject({ status: 401, body: { code: 'BAD_TOKEN' } })

    const authorization = `Bearer ${body.token}`
    const listed = await get(`${base}/v1/gateways?schemes=tcp`, { authorization })
    expect(listed.body).toEqual({ gateways: body.gateways, fallbacks: body.fallbacks, relays: [] })
  })

  it.each(['Ann Lee', 'José', '王芳', 'نگار', 'علی\u200cرضا', 'ශ්\u200dරී', '😀'])(
    'accepts the name %s',
    async user => {
      expect((await post(`${base}/v1/login`, { user })).body.uid).toBe(user)
    }
  )

  it('is renewed after the token has expired, and only until its own end', async () => {
    const { body } = await post(`${base}/v1/login`, { user: 'bob' })
    const beforeMs = test.wallMs
    try {
      test.wallMs += 604_800_000 - 60_000
      const renewed = await post(`${base}/v1/token`, { renewal: body.renewal })
      expect(renewed.body).toMatchObject({
        uid: 'bob',
        expiresInMs: 60_000,
        renewableForMs: 60_000
      })
      test.wallMs += 60_000
      const late = await post(`${base}/v1/token`, { renewal: body.renewal })
      expect(late).toMatchObject({ status: 401, body: { code: 'TOKEN_EXPIRED' } })
    } finally {
      test.wallMs = beforeMs
    }
  })

  it('is not renewed after a change of the sign-in method', async () => {
    const { renewal } = (await post(`${base}/v1/login`, { user: 'ann' })).body
    const refused = await post(`${await test.start({})}/v1/token`, { renewal })
    expect(refused).toMatchObject({ status: 401, body: { code: 'BAD_TOKEN' } })
  })

  it('is not renewed after a sign-out, or only with a token that the set refuses', async () => {
    const own = new EntryHarness()
    onTestFinished(() => own.close())
    const url = await own.start({ signIn: 'demo' })
    const issuedAtMs = own.wallMs
    const { renewal } = (await post(`${url}/v1/login`, { user: 'ann' })).body
    own.wallMs += 1_000
    own.notBeforeMs = async () => issuedAtMs + 1
    const refused = await post(`${url}/v1/token`, { renewal })
    expect(refused).toMatchObject({ status: 401, body: { code: 'TOKEN_REVOKED' } })
    own.notBeforeMs = () => Promise.reject(new Error('the set is down'))
    const { token } = (await post(`${url}/v1/token`, { renewal })).body
    expect(verifyToken([own.secret], token, own.wallMs)).toMatchObject({ issuedAtMs })
  })

  it('reports its revocation also after its expiry, and no expiry while that is unknown', async () => {
    const own = new EntryHarness()
    onTestFinished(() => own.close())
    const url = await own.start({ signIn: 'demo' })
    const { renewal } = (await post(`${url}/v1/login`, { user: 'ann' })).body
    const renew = async () => (await post(`${url}/v1/token`, { renewal })).body.code
    own.wallMs += 400 * 86_400_000
    expect(await renew()).toBe('TOKEN_EXPIRED')
    own.notBeforeMs = async () => own.wallMs
    expect(await renew()).toBe('TOKEN_REVOKED')
    own.notBeforeMs = () => Promise.reject(new RingsetError('TIMEOUT'))
    expect(await renew()).toBe('TIMEOUT')
  })

  it('is impossible at an entry point that only serves tokens of others', async () => {
    const refused = await post(`${await test.start({})}/v1/login`, { user: 'ann' })
    expect(refused).toMatchObject({ status: 404, body: { code: 'UNSUPPORTED' } })
  })
})

describe('a hostile request gets a coded error', () => {
  it.each([
    ['no user', {}, 400, 'BAD_UID'],
    ['a control character', { user: 'a\u0000b' }, 400, 'BAD_UID'],
    ['an invisible character', { user: 'ann\u200d' }, 400, 'BAD_UID'],
    ['a non-joiner between Latin letters', { user: 'an\u200cn' }, 400, 'BAD_UID'],
    ['a non-joiner where letters do not join', { user: 'ر\u200cضا' }, 400, 'BAD_UID'],
    ['two non-joiners', { user: 'علی\u200c\u200cرضا' }, 400, 'BAD_UID'],
    ['reversed text', { user: '\u202enna' }, 400, 'BAD_UID'],
    ['a second space', { user: 'ann  b' }, 400, 'BAD_UID'],
    ['a space at the end', { user: 'ann ' }, 400, 'BAD_UID'],
    ['a wide space', { user: 'ann\u3000b' }, 400, 'BAD_UID'],
    ['a second encoding of the same text', { user: 'ame\u0301' }, 400, 'BAD_UID'],
    ['a character of private use', { user: 'ann\ue000' }, 400, 'BAD_UID'],
    ['an unpaired surrogate', '{"user":"\\ud800"}', 400, 'BAD_REQUEST'],
    ['a long name', { user: 'x'.repeat(257) }, 400, 'BAD_REQUEST'],
    ['a wrong type', { user: ['ann'] }, 400, 'BAD_REQUEST'],
    ['an unknown scheme', { user: 'ann', schemes: 'ws,ftp' }, 400, 'BAD_REQUEST'],
    ['a prototype', '{"__proto__":{"user":"ann"}}', 400, 'BAD_REQUEST'],
    ['half a body', '{"user":', 400, 'BAD_REQUEST'],
    ['a large body', { user: 'x'.repeat(20_000) }, 413, 'BAD_REQUEST']
  ])('%s', async (_, body, status, code) => {
    expect(await post(`${base}/v1/login`, body)).toMatchObject({ status, body: { code } })
  })

  it('another content type, which browsers send without asking', async () => {
    const refused = await post(`${base}/v1/login`, '{"user":"ann"}', {
      'content-type': 'text/plain'
    })
    expect(refused).toMatchObject({ status: 415, body: { code: 'BAD_REQUEST' } })
  })

  it('no token, and an unknown path', async () => {
    const noToken = { status: 401, body: { code: 'BAD_TOKEN' } }
    expect(await get(`${base}/v1/gateways`)).toMatchObject(noToken)
    const nothing = { status: 404, body: { code: 'BAD_REQUEST' } }
    expect(await get(`${base}/v1/users`)).toMatchObject(nothing)
    const unreadable = { status: 400, body: { code: 'BAD_REQUEST' } }
    expect(await get(`${base}/%ff`)).toMatchObject(unreadable)
  })

  it('bytes that are not HTTP', async () => {
    const answer = await raw('CONNECT\r\n\r\n')
    expect(answer).toMatch(/^HTTP\/1.1 400 [\s\S]*"code":"BAD_REQUEST"/)
  })

  it('a demo sign-in through a foreign host name or a proxy', async () => {
    const { port } = new URL(base)
    const request = 'GET /v1/sign-in HTTP/1.1\r\nconnection: close\r\nhost: '
    expect(await raw(`${request}evil.example:${port}\r\n\r\n`)).toMatch(/^HTTP\/1.1 400 /)
    expect(await raw(`${request}127.0.0.1\r\nvia: 1.1 proxy\r\n\r\n`)).toMatch(/^HTTP\/1.1 400 /)
    const from = (origin: string) => raw(`${request}127.0.0.1\r\norigin: ${origin}\r\n\r\n`)
    expect(await from('https://chat.example')).toMatch(/^HTTP\/1.1 403 /)
    expect(await from('http://localhost:5173')).toMatch(/^HTTP\/1.1 200 /)
    expect(await raw(`${request}[::1]:${port}\r\n\r\n`)).toMatch(/^HTTP\/1.1 200 /)
  })

  function raw(sent: string): Promise<string> {
    const socket = connect(Number(new URL(base).port), '127.0.0.1')
    socket.write(sent)
    return text(socket)
  }
})

it('one address cannot take the connections of the others', async () => {
  const { port } = new URL(await test.start({ signIn: 'demo' }))
  const open = (localAddress: string) =>
    connect({ port: Number(port), host: '127.0.0.1', localAddress }).on('error', () => {})
  const held = Array.from({ length: 120 }, () => open('127.0.0.2'))
  const refused = held.map(socket => new Promise(resolve => socket.once('close', resolve)))
  try {
    await Promise.any(refused)
    const { status } = await get(`http://127.0.0.1:${port}/v1/sign-in`)
    expect(status).toBe(200)
  } finally {
    for (const socket of held) socket.destroy()
  }
})

it('many addresses cannot either: their connections make room', async () => {
  const port = Number(new URL(await test.start({ signIn: 'demo' })).port)
  const open = (localAddress: string) =>
    connect({ port, host: '127.0.0.1', localAddress }).on('error', () => {})
  const oldest = open('127.0.0.2')
  await once(oldest, 'connect')
  const held = Array.from({ length: 110 }, (_, i) => open(`127.0.1.${1 + (i % 11)}`))
  try {
    await Promise.any(held.map(socket => once(socket, 'close')))
    expect((await get(`http://127.0.0.1:${port}/v1/sign-in`)).status).toBe(200)
    const request = 'GET /v1/sign-in HTTP/1.1\r\nhost: localhost\r\n'
    oldest.write(`${request}\r\n${request}connection: close\r\n\r\n`)
    expect((await text(oldest)).match(/HTTP\/1.1 200 /g)).toHaveLength(2)
  } finally {
    for (const socket of held) socket.destroy()
  }
})

describe('requests of one address', () => {
  it('are limited, and the answer says for how long', async () => {
    const url = await test.start({ requestsPerMinutePerAddress: 2 })
    expect((await get(`${url}/v1/sign-in`)).status).toBe(200)
    expect((await get(`${url}/v1/sign-in`)).status).toBe(200)
    const refused = await get(`${url}/v1/sign-in`)
    expect(refused).toMatchObject({
      status: 429,
      body: { code: 'RATE_LIMITED', retryAfterMs: 30_000 }
    })
    expect(refused.headers.get('retry-after')).toBe('30')
  })

  it('are counted for the client behind a trusted proxy, and only there', async () => {
    const limit = { requestsPerMinutePerAddress: 1 }
    const from = (address: string) => ({ 'x-forwarded-for': `1.1.1.1, ${address}` })
    const behind = `${await test.start({ ...limit, trustedProxies: ['127.0.0.0/8'] })}/v1/sign-in`
    expect((await get(behind, from('9.9.9.9'))).status).toBe(200)
    expect((await get(behind, from('9.9.9.8'))).status).toBe(200)
    expect((await get(behind, from('9.9.9.9'))).status).toBe(429)
    // Some proxies append the client port, even to other trusted proxies' addresses.
    expect((await get(behind, from('9.9.9.9:1234'))).status).toBe(429)
    expect((await get(behind, from('9.9.9.9, 127.0.0.2:443'))).status).toBe(429)
    expect((await get(behind, from('[2001:db8::1]:1'))).status).toBe(200)
    expect((await get(behind, from('2001:db8::1'))).status).toBe(429)
    expect(test.logged.filter(({ event }) => event === 'proxy_not_trusted')).toEqual([])
    const direct = `${await test.start(limit)}/v1/sign-in`
    expect((await get(direct, from('9.9.9.9'))).status).toBe(200)
    expect((await get(direct, from('9.9.9.8'))).status).toBe(429)
    const line = { event: 'proxy_not_trusted', address: '127.0.0.1', count: 1 }
    expect(test.logged.filter(({ event }) => event === line.event)).toEqual([line])
  })
})

describe('pages of other sites', () => {
  const signIn = async (url: string, origin: string) => {
    const headers = { origin, 'access-control-request-method': 'POST' }
    const preflight = await fetch(`${url}/v1/login`, { method: 'OPTIONS', headers })
    const answer = await post(`${url}/v1/login`, { user: 'ann' }, { origin })
    // The page can read each response.
    expect(preflight.ok).toBe(true)
    for (const { headers } of [preflight, answer]) {
      expect(headers.get('access-control-allow-origin')).toBe(origin)
    }
    return answer.body.code ?? 'OK'
  }

  it('may use the entry point only if their origin is configured', async () => {
    const url = await test.start({}, undefined, undefined, ['https://chat.example'])
    expect(await signIn(url, 'https://chat.example')).toBe('UNSUPPORTED')
    expect(await signIn(url, url)).toBe('UNSUPPORTED')
    for (const origin of ['https://chat.example.evil', 'http://localhost:5173', 'null']) {
      expect(await signIn(url, origin)).toBe('ORIGIN_REFUSED')
    }
  })

  it('may sign in demo users if they are from loopback', async () => {
    expect(await signIn(base, 'http://localhost:5173')).toBe('OK')
    expect(await signIn(base, 'https://localhost.example')).toBe('ORIGIN_REFUSED')
  })
})

describe('the chat page', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-entry-'))
  afterAll(() => rmSync(folder, { recursive: true, force: true }))

  it('is served with strict headers, and its hashed files may be cached', async () => {
    const page = join(folder, 'page')
    mkdirSync(join(page, 'assets'), { recursive: true })
    writeFileSync(join(page, 'index.html'), '<!doctype html>')
    writeFileSync(join(page, 'assets', 'main-1a2b.js'), '1')
    writeFileSync(join(folder, 'secret'), 'x')
    const url = await test.start({ signIn: 'demo' }, page)
    const index = await fetch(url)
    expect(await index.text()).toBe('<!doctype html>')
    expect(Object.fromEntries(index.headers)).toMatchObject({
      'cache-control': 'no-cache',
      'content-security-policy': expect.stringContaining("default-src 'none'; script-src 'self'"),
      'referrer-policy': 'no-referrer',
      'x-content-type-options': 'nosniff'
    })
    const script = await fetch(`${url}/assets/main-1a2b.js`)
    expect(script.headers.get('cache-control')).toBe('public, max-age=31536000, immutable')
    expect((await fetch(`${url}/..%2fsecret`)).status).toBeGreaterThanOrEqual(400)
  })

  it('that is not built is a page that says so', async () => {
    const answer = await fetch(base)
    expect([answer.status, await answer.text()]).toEqual([
      404,
      expect.stringContaining('not built')
    ])
  })
})

it('is closed although a browser has opened a connection in advance', async () => {
  const own = new EntryHarness()
  const { port } = new URL(await own.start({ signIn: 'demo' }))
  const unused = connect(Number(port), '127.0.0.1')
  await once(unused, 'connect')
  const startedMs = performance.now()
  await own.close()
  benchmark('ms to close the server', performance.now() - startedMs, 5_000)
  unused.destroy()
})

it('speaks HTTPS with a certificate', async () => {
  const certificate = new Certificate(certificateFiles('first'), silentLog)
  const url = await test.start({ signIn: 'demo' }, undefined, certificate)
  const answer = await new Promise<IncomingMessage>((resolve, reject) =>
    getSecurely(`${url}/v1/none`, { ca: [...testAuthorities] }, resolve).on('error', reject)
  )
  expect(answer.statusCode).toBe(404)
  answer.destroy()
  certificate.close()
})
