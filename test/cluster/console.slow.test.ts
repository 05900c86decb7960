import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import type { ClusterConfigInput } from '@ringset/control/config'
import { consoleSecret, createToken, operatorOrigin } from '@ringset/net'
import type { Task } from '@ringset/operations/console-api'
import { KeyOperator, SettingsOperator, TenantOperator } from '@ringset/operations/operators'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { startSingleConsole } from '../support/console.ts'
import { eventually } from '../support/eventually.ts'

interface Answer {
  readonly status: number
  readonly headers: Record<string, unknown>
  readonly text: string
}

const recipient = 'age1qg52axjnq5c32j6fnyjv6xr3w4vpckscktkvmzfr7g7nv3ccrgqsxxszxr'

async function startOne(entry: ClusterConfigInput['entry']) {
  const { test, port } = await startSingleConsole(entry, { recipients: [recipient] })
  /** Unlike `fetch`, it can send any header and path. */
  const send = (path: string, headers: Record<string, string> = {}, body?: object) =>
    new Promise<Answer>((resolve, reject) => {
      const method = body === undefined ? 'GET' : 'POST'
      const all = { ...(body && { 'content-type': 'application/json' }), ...headers }
      request({ host: '127.0.0.1', port, path, method, headers: all }, async answer => {
        const text = Buffer.concat(await answer.toArray()).toString()
        resolve({ status: answer.statusCode!, headers: answer.headers, text })
      })
        .on('error', reject)
        .end(JSON.stringify(body))
    })
  const call = async (uid: string, name: string, body?: object) => {
    const { token } = await test.cluster.control.api.issueToken({ uid, ttlSeconds: 600 })
    const headers = withToken(entry?.signIn === 'demo' ? consoleSecret(test.secret) : token)
    return send(`/console/api/${name}`, headers, body)
  }
  return { test, send, call, port }
}

const ownHeader = { 'x-ringset-console': '1' }
const withToken = (token: string) => ({ ...ownHeader, authorization: `Bearer ${token}` })
let demo: Awaited<ReturnType<typeof startOne>>
let guarded: typeof demo

beforeAll(async () => {
  const roles = { signIn: 'none' as const, administrators: ['ann'], viewers: ['vic'] }
  ;[demo, guarded] = await Promise.all([startOne({ signIn: 'demo' }), startOne(roles)])
})
afterAll(() => Promise.all([demo?.test.close(), guarded?.test.close()]))

/** The console answers from a sample that can be a few hundred milliseconds old. */
const shown = (name: string) =>
  expect.poll(async () => JSON.parse((await guarded.call('vic', name)).text))
const auditOf = async (): Promise<Task[]> =>
  JSON.parse((await guarded.call('vic', 'audit')).text).tasks
const audited = (title: string) =>
  eventually(title, 20_000, async () =>
    (await auditOf()).find(task => task.title === title && task.state !== 'running')
  )

describe('the console in demo mode', () => {
  it('answers only its own pages on loopback', async () => {
    const statusWith = async (headers: Record<string, string>) =>
      (await demo.send('/console/api/overview', headers)).status
    // What a plain `proxy_pass` sends.
    expect(await statusWith(ownHeader)).toBe(401)
    expect(await statusWith(withToken(demo.test.token('ann')))).toBe(401)
    const own = withToken(consoleSecret(demo.test.secret))
    expect(await statusWith({ ...own, origin: `http://localhost:${demo.port}` })).toBe(200)
    expect(await statusWith({})).toBe(400)
    expect(await statusWith({ ...ownHeader, host: `rebound.example:${demo.port}` })).toBe(400)
    expect(await statusWith({ ...ownHeader, 'x-forwarded-for': '192.0.2.1' })).toBe(400)
    expect(await statusWith({ ...ownHeader, origin: 'https://other.example' })).toBe(400)
    expect(await statusWith({ ...ownHeader, origin: 'null' })).toBe(400)
    const other = await demo.send(
      '/console/api/run',
      { ...ownHeader, origin: 'http://127.0.0.1:3000' },
      { do: 'backup' }
    )
    expect([other.status, other.headers['access-control-allow-origin']]).toEqual([403, undefined])
    const page = await demo.send('/console/')
    expect(page.headers['content-security-policy']).toContain("frame-ancestors 'none'")
  })

  it('charts the messages of the server API', async () => {
    await demo.test.cluster.control.api.sendMessage({ from: 'ann', to: 'bob', text: 'hello' })
    await eventually('a point with the message', 60_000, async () => {
      const { columns } = JSON.parse((await demo.call('x', 'history')).text)
      return columns['messages/s1']?.some((rate: number) => rate > 0)
    })
  })

  it('takes no path from a request, and does not kill its last entry point', async () => {
    const run = async (action: object) =>
      JSON.parse((await demo.call('x', 'run', action)).text).code
    expect(await run({ do: 'add-set', set: '../s3' })).toBe('BAD_REQUEST')
    expect(await run({ do: 'backup', folder: '/tmp' })).toBe('BAD_REQUEST')
    expect(await run({ do: 'kill', node: 'n2' })).toBe('NODE_UNKNOWN')
    expect(await run({ do: 'kill', node: 'n1' })).toBe('LAST_ENTRY_POINT')
    const reports = join(demo.test.directory, 'reports')
    for (const name of ['real', 'linked']) mkdirSync(join(reports, name), { recursive: true })
    writeFileSync(join(reports, 'real', 'report.html'), '<title>a: pass</title>')
    symlinkSync(join(demo.test.directory, 'secret'), join(reports, 'linked', 'report.html'))
    const listed = JSON.parse((await demo.call('x', 'reports')).text).reports
    expect(listed).toMatchObject([{ name: 'real', title: 'a: pass' }])
    const page = await demo.send(`/${listed[0].path}`)
    expect(page.headers['content-security-policy']).toMatch(/^sandbox;/)
    const later = listed[0].path.replace(/\d+/, `${Date.now() + 1e9}`)
    for (const path of [later, 'console/reports/real', 'console/reports/..%2Fsecret']) {
      expect((await demo.send(`/${path}`)).status, path).toBe(404)
    }
  })
})

describe('the console with sign-in', () => {
  it('lets viewers read and administrators act', async () => {
    expect((await guarded.send('/console/api/overview', ownHeader)).status).toBe(401)
    expect((await guarded.call('bob', 'overview')).status).toBe(403)
    await shown('overview').toMatchObject({
      verdict: { title: 'Data is at risk: set s1 has one copy' }
    })
    for (const name of ['plan', 'run', 'stop']) {
      expect((await guarded.call('vic', name, { do: 'backup', id: '' })).status).toBe(403)
    }
    await guarded.call('ann', 'run', { do: 'backup' })
    expect(await audited('Create a backup')).toMatchObject({ actor: 'ann', state: 'done' })
    const plan = await guarded.call('ann', 'plan', { do: 'backup' })
    expect(plan.text).toContain(`Only the recovery key for ${recipient}`)
    // The backup is encrypted, and as the last good one it does not expire yet.
    const { nodes } = await guarded.test.cluster.control.sample()
    const { leftovers } = nodes[0]!.status!
    expect(leftovers).toMatchObject([{ expiresAtMs: 0 }])
    expect(readdirSync(leftovers[0]!.path)).toEqual([
      'backups',
      'encrypted-backup.json',
      'expires.json'
    ])
    await guarded.call('ann', 'run', { do: 'drain', gateway: 's1-t1' })
    expect((await audited('Drain gateway s1-t1')).text).toContain(
      `(LAST_TRANSFER). ${new RingsetError('LAST_TRANSFER').remedy}`
    )
  })

  it('lets no administrator lock their own account, and calls only confirmed methods', async () => {
    const refusalOf = async (method: string, request: object) => {
      const { text } = await guarded.call('ann', 'run', { do: 'call', method, request })
      return JSON.parse(text).code
    }
    for (const method of ['banUser', 'deactivateUser']) {
      expect(await refusalOf(method, { uid: 'ann' })).toBe('FORBIDDEN')
    }
    expect(await refusalOf('issueToken', { uid: 'bob' })).toBe('BAD_REQUEST')
    expect(await refusalOf('banUser', { uid: 7 })).toBe('BAD_REQUEST')
  })

  it('refuses the tokens of back ends, and destructive actions after an old sign-in', async () => {
    const { test, send } = guarded
    expect((await send('/console/api/keys', withToken(test.token('ann')))).status).toBe(403)
    const old = withToken(
      createToken(test.secret, 'ann', Date.now() + 1e6, Date.now() - 1e6, operatorOrigin)
    )
    expect((await send('/console/api/keys', old)).status).toBe(200)
    const { text } = await send('/console/api/run', old, {
      do: 'call',
      method: 'banUser',
      request: { uid: 'bob' }
    })
    expect(text).toContain('SIGN_IN_TOO_OLD')
  })

  it('signs out a token whose time of issue is in the future', async () => {
    const { test } = guarded
    const token = createToken(test.secret, 'zed', Date.now() + 1e6, Date.now() + 29_000)
    await test.client('zed', { token }).connect()
    await test.logicClient().signOut('zed')
    await expect(test.client('zed', { token }).connect()).rejects.toMatchObject({
      code: 'TOKEN_REVOKED'
    })
  })

  it('shows neither content nor secrets, and logs the changes of the command line', async () => {
    const { test, call } = guarded
    await call('ann', 'run', { do: 'trace', uid: 'bob', minutes: 1 })
    await audited('Trace bob for 1 minute')
    const token = test.token('bob')
    const bob = test.client('bob', { token })
    await bob.connect()
    await bob.send({ to: 'carl' }, 'confidential')
    const group = test.logicClient().group('team')
    await group.create({ members: ['bob', 'carl'] })
    const { code } = await group.invite()
    const permissions = {
      name: 'orders',
      scopes: ['tokens'],
      tenant: '',
      expiresAtMs: 0,
      callsPerSecond: 0
    }
    const { key } = await new KeyOperator(test.cluster.control).create(permissions)
    await shown('keys').toMatchObject([{ name: 'orders' }])
    await shown('user?name=bob').toMatchObject({
      set: 's1',
      conversationCount: 2,
      devices: [{ gateway: 's1-t1' }]
    })
    const names = [
      'user?name=bob',
      'group?name=team',
      'trace?name=bob',
      'keys',
      'overview',
      'doctor'
    ]
    const texts = await Promise.all(names.map(async name => (await call('vic', name)).text))
    const [, team, trace] = texts.map(text => JSON.parse(text))
    expect(team).toMatchObject({ owner: 'bob', memberCount: 2 })
    expect(trace.events).toContainEqual(expect.objectContaining({ kind: 'SEND', bodyBytes: 12 }))
    expect(trace.events).toContainEqual(
      expect.objectContaining({ kind: 'ACK', tookMs: expect.any(Number) })
    )
    for (const secret of ['confidential', token, code, key.hash])
      expect(texts.join()).not.toContain(secret)
    expect(await audited('Create the API key orders')).toMatchObject({ via: 'control' })
  })

  it('can be switched off', async () => {
    await new SettingsOperator(guarded.test.cluster.control).set({ 'console.enabled': false })
    expect((await guarded.call('ann', 'overview')).status).toBe(404)
    expect((await guarded.send('/console/')).status).toBe(404)
    expect((await guarded.send('/v1/sign-in')).status).toBe(200)
  })
})

it('takes the typed id of a tenant without slots, unless it is unknown or erased', async () => {
  const { control } = demo.test.cluster
  await new TenantOperator(control).declareSeparator('=')
  for (const tenant of ['acme', 'gone']) await control.api.createTenant({ tenant, adopt: true })
  await control.api.eraseTenant({ tenant: 'gone' })
  const issue = async (asked: object) => (await demo.call('ann', 'issue', asked)).text
  const keyOf = (tenant: string) =>
    issue({ do: 'key', name: tenant, scopes: ['users:read'], tenant, days: 0 })
  expect(JSON.parse((await demo.call('ann', 'choices')).text).tenantSeparator).toBe('=')
  expect(await keyOf('acme')).toContain('rsk_')
  expect(await keyOf('typo')).toContain('TENANT_UNKNOWN')
  expect(await keyOf('gone')).toContain('TENANT_ERASED')
  const link = { do: 'team-link', limit: 1, days: 1, prefix: 'typo=' }
  expect(await issue(link)).toContain('TENANT_UNKNOWN')
})
