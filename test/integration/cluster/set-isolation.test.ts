import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import type { ClusterConfigInput } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { KeyOperator } from '@ringset/operations/operators'
import { tenantOwner } from '@ringset/protocol/records'
import type { TableView } from '@ringset/routing-table'
import { apiScopes } from '@ringset/routing-table/access'
import { compileTable } from '@ringset/routing-table/codec'
import { Files, Push } from '@ringset/sdk/internal/client'
import { demoGroup } from '@ringset/services/sign-in'
import { connectAsync } from '@ringset/tools/mqtt.ts'
import { SignJWT } from 'jose'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { parse, stringify } from 'yaml'
import { Directory } from '../../../src/sdk/client/directory/directory.ts'
import { providerUser } from '../../../src/services/foundation/accounts/oidc-provider.ts'
import { launchBrowser } from '../../support/browser.ts'
import { CommandLine } from '../../support/command-line.ts'
import { featureCoverage } from '../../support/feature-coverage.ts'
import { isolationCalls, type Json } from '../../support/isolation-calls.ts'
import { type CallMethod, declaredMethods, prepareExample } from '../../support/method-examples.ts'
import { TestProvider } from '../../support/oidc-provider.ts'
import { visit } from '../../support/page-person.ts'
import { allowLoopback, PushEndpoint } from '../../support/push-endpoint.ts'
import { isGateRun, sample } from '../../support/sample.ts'
import { TestCluster } from '../../support/test-cluster.ts'

const features = [...(await featureCoverage())]
const featureCalls = features.flatMap(([name, { duringOutage }]) =>
  duringOutage ? [[name, duringOutage] as const] : []
)

type Roles = ClusterConfigInput['nodes'][number]['roles']

const sets = ['s1', 's2']
const password = 'nine herons wade'
const secret = 'a'.repeat(64)
const soon = { timeout: 30_000 }
const unavailable = { code: 'SET_UNAVAILABLE' }
const ports = await freePorts(17)
const entryPort = ports.pop()!
const apiPort = ports.pop()!
const hookPort = ports.pop()!
const mqttPorts = Object.fromEntries(sets.map(set => [set, ports.pop()!]))
const entry = `http://127.0.0.1:${entryPort}`
const apiOrigin = `http://127.0.0.1:${apiPort}`
/** The operations in the OpenAPI descriptions, such as `GET http://…/v1/files/{id}`. */
const declared = new Set<string>()
const webhook = createServer(async (request, response) => {
  const { user } = (await json(request)) as { user: string }
  response.end(JSON.stringify({ uid: user }))
})
/** Keyed by tenant; empty for the key without one. */
const keys: Record<string, string> = {}
let test: TestCluster
let view: TableView
let cli: CommandLine
let provider: TestProvider
let endpoint: PushEndpoint

async function request(
  url: string,
  body?: object,
  token = '',
  method = body ? 'POST' : 'GET',
  idempotencyKey = ''
): Promise<Json> {
  const headers = {
    authorization: `Bearer ${token}`,
    'x-ringset-console': '1',
    ...(idempotencyKey && { 'idempotency-key': idempotencyKey }),
    ...(body && { 'content-type': 'application/json' })
  }
  const response = await fetch(url, { method, headers, body: body ? JSON.stringify(body) : null })
  const answer = JSON.parse((await response.text()) || '{}')
  if (response.ok) return answer
  throw Object.assign(new Error(`${url}: ${JSON.stringify(answer)}`), answer)
}

function atEntry(operation: string, body?: object, token?: string) {
  const [path, method] = operation.split(' ').reverse()
  return request(`${entry}/v1/${path}`, body, token, method)
}
const api = (name: string, body = {}, tenant = '', idempotencyKey = '') =>
  request(`${apiOrigin}/v1/${name}`, body, keys[tenant], 'POST', idempotencyKey)
const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'OK',
    error => error.code
  )
const setOf = (uid: string) => view.owner(view.slotOf(uid))!.setId
const uidsOf = (people: { uid: string }[]) => people.map(({ uid }) => uid)

async function invited(uid: string, more = {}, tenant = ''): Promise<string> {
  const { code } = await api('invite-account', { uid, ...more }, tenant)
  const { renewal } = await atEntry('invitation/accept', { code, password })
  return (await atEntry('token', { renewal })).token
}

/** The new process has nothing in its caches. */
async function restartEntry(settings: ClusterConfigInput['entry']): Promise<void> {
  const file = join(test.directory, 'config.yaml')
  await test.cluster.killNode('front')
  writeFileSync(file, stringify({ ...parse(readFileSync(file, 'utf8')), entry: settings }))
  await test.cluster.startNode('front')
  for (const url of [`${entry}/v1/openapi.json`, `${apiOrigin}/openapi.json`]) {
    const { paths } = await request(url)
    const { origin } = new URL(url)
    for (const [path, methods] of Object.entries<object>(paths)) {
      for (const method of Object.keys(methods))
        declared.add(`${method.toUpperCase()} ${origin}${path}`)
    }
  }
}

/** Collects the requests of the tests and of the SDK whose results they check. */
function recordRequests(requests: string[]): () => void {
  const { fetch } = globalThis
  const spy = vi.spyOn(globalThis, 'fetch').mockImplementation((url, options) => {
    requests.push(`${options?.method ?? 'GET'} ${`${url}`.replace(/\?.*/, '')}`)
    return fetch(url, options)
  })
  return () => spy.mockRestore()
}

beforeAll(async () => {
  const node = (id: string, roles: Roles) => ({
    id,
    peerPort: ports.pop()!,
    controlPort: ports.pop()!,
    roles
  })
  const setNode = (set: string) =>
    node(set, [
      { role: 'router', set, replica: 1 },
      { role: 'logic', id: `${set}-l`, set },
      {
        role: 'transfer',
        id: `${set}-t`,
        set,
        tcpPort: ports.pop(),
        wsPort: ports.pop(),
        mqttPort: mqttPorts[set]
      }
    ])
  await once(webhook.listen(hookPort, '127.0.0.1'), 'listening')
  provider = await TestProvider.start(entry, {})
  endpoint = await PushEndpoint.start()
  const tenants = sets.map(set => ({ id: `of-${set}`, prefix: `${set}.`, slots: 2 }))
  test = await TestCluster.start({
    ...allowLoopback,
    cluster: { name: 'isolation', slotCount: 64, tenants: tenants.slice(1), isolateTenants: true },
    entry: { signIn: 'accounts' },
    push: { delayMs: 0, pauseMs: 0 },
    nodes: [
      node('a1', [{ role: 'arbiter', replica: 1 }]),
      node('front', [
        { role: 'entry', id: 'e1', httpPort: entryPort },
        { role: 'api', id: 'api1', httpPort: apiPort }
      ]),
      ...sets.map(setNode)
    ]
  })
  cli = new CommandLine(test.directory, test.directory)
  // One tenant is declared, and the other one is added.
  await cli.json('tenant', 'add', tenants[0]!.id, '--prefix', tenants[0]!.prefix)
  for (const set of sets) {
    await cli.json('set', 'pin', 'add', '--tenant', `of-${set}`, '--set', set)
    await cli.json('set', 'pin', 'add', '--group', `club-${set}`, '--set', set)
  }
  view = compileTable(await test.newestTable())
  for (const tenant of ['', ...tenants.map(({ id }) => id)]) {
    const key = { name: `key${tenant}`, tenant, expiresAtMs: 0, callsPerSecond: 0 }
    const scopes = Object.keys(apiScopes)
    keys[tenant] = (await new KeyOperator(test.cluster.control).create({ ...key, scopes })).secret
  }
})
afterAll(async () => {
  webhook.close()
  endpoint?.close()
  await provider?.close()
  await test?.close()
})

const outages = sample([sets, sets.toReversed()], 1).slice(isGateRun ? 1 : 0)

describe.each(outages)('while %s is down, users of %s', (down, up) => {
  const group = `club-${down}`
  const userOf = (name: string, set = up, suffix = ''): string =>
    Array.from({ length: 99 }, (_, i) => `${name}-${i}${suffix}`).find(uid => setOf(uid) === set)!
  const clientOf = (uid: string) => test.client(uid, { entry, addresses: test.gateways(up) })
  const hasProfile = async ({ token }: { token: string }) =>
    expect((await atEntry('profile', undefined, token)).handle).not.toBe('')
  const requests: string[] = []
  let ann = ''
  let bob = ''
  let absent = ''
  let pushKey = ''

  beforeAll(async () => {
    ann = userOf('ann')
    bob = userOf('bob')
    absent = userOf('absent', down)
    for (const uid of [ann, bob, absent]) await api('update-profile', { uid, name: uid })
    const client = clientOf(ann)
    await client.connect()
    await client.group(group).create({ members: [bob] })
    await client.send({ group }, 'before')
    await vi.waitUntil(async () => (await client.search('before')).messages.length > 0, soon)
    pushKey = await new Push(client).key()
    await client.close()
    await api('update-room', { room: absent, keep: 5 })
    await api('send-room-message', { room: absent, from: userOf('eve'), text: 'secret' })
    await test.cluster.killNode(down)
    await restartEntry({ signIn: 'accounts' })
    const ban = () => codeOf(api('ban-user', { uid: absent }))
    await vi.waitUntil(async () => (await ban()) === unavailable.code, soon)
    return recordRequests(requests)
  })

  it('are invited, sign in and are administered, with an audit', async () => {
    const root = userOf('root')
    const uid = userOf('eve')
    const token = await invited(root, { role: 'administrator' })
    await api('invite-account', { uid })
    await hasProfile(await atEntry('login', { user: root, password }))
    const accounts = await api('list-accounts')
    expect([uidsOf(accounts.accounts), accounts.isPartial]).toEqual([[uid, root], true])
    expect(await cli.run('user', 'list', '--all')).toMatchObject({
      code: 5,
      stdout: expect.stringContaining(ann)
    })
    await api('set-account-role', { uid, role: 'viewer' })
    await api('reset-account', { uid })
    for (const verb of ['kick', 'sign-out', 'unban', 'ban']) await api(`${verb}-user`, { uid })
    expect(await codeOf(clientOf(uid).connect())).toBe('BANNED')
    const exported = await cli.run('user', 'export', bob)
    expect([exported.code, JSON.parse(exported.stdout)]).toMatchObject([
      5,
      { isPartial: true, messages: [{}, { text: 'before' }] }
    ])
    expect(await cli.run('user', 'erase', uid, '--yes')).toMatchObject({
      code: 5,
      stdout: `${uid} is erased\n`
    })
    const tasks = expect.arrayContaining([
      expect.objectContaining({ title: `Ban ${uid}`, state: 'done' })
    ])
    await expect
      .poll(() => request(`${entry}/console/api/audit`, undefined, token), soon)
      .toEqual({ tasks, isPartial: true })
  })

  it('have profiles, and find each other', async () => {
    const directory = new Directory(clientOf(ann))
    for (const name of ['Carl', 'Dora', 'Finn', 'Gus', 'Hal', 'Ida', 'Max', 'Pia']) {
      const uid = userOf(name)
      const { handle } = await new Directory(clientOf(uid)).update({ name, status: 'here' })
      expect(uidsOf(await directory.search(name))).toEqual([uid])
      expect((await directory.resolve(handle)).uid).toBe(uid)
    }
    const { profiles, isPartial } = await directory.list()
    expect([uidsOf(profiles), isPartial]).toEqual([expect.arrayContaining([ann, bob]), true])
    expect((await directory.search('absent')).isPartial).toBe(true)
    await expect(directory.update({ handle: absent })).rejects.toMatchObject(unavailable)
    await expect
      .poll(async () => (await cli.run('route', absent)).stdout, soon)
      .toContain(`set ${down} is down`)
  })

  it('use files, push, MQTT and the search', async () => {
    const sender = clientOf(ann)
    const receiver = clientOf(bob)
    const push = new Push({ deviceId: 'laptop', request: receiver.request.bind(receiver) })
    expect(await push.key()).toBe(pushKey)
    // Addresses in both sets.
    for (let i = 0; i < 8; i++) await push.subscribe(endpoint.subscription(`${up}-${i}`))
    const session = { username: ann, password: test.token(ann), clientId: 'lamp', clean: false }
    const mqtt = await connectAsync(
      `mqtt://127.0.0.1:${mqttPorts[up]}`,
      { ...session, protocolVersion: 5 },
      false
    )
    await mqtt.publishAsync(`users/${bob}/messages`, 'herons', { qos: 1 }).finally(() => mqtt.end())
    await expect.poll(() => endpoint.payloadsOf(`${up}-7`), soon).toMatchObject([{ from: ann }])
    await push.unsubscribe()
    await sender.connect()
    const file = await new Files(sender).upload({ to: bob }, new Blob(['notes']), { name: 'a.txt' })
    await sender.send({ to: bob }, { text: 'egrets', files: [file] })
    expect(await (await new Files(receiver).download({ to: ann }, file)).text()).toBe('notes')
    expect((await sender.search('egrets')).messages).toHaveLength(1)
  })

  it('send and receive by HTTP, which a user of the other set cannot', async () => {
    const call = (uid: string, name: string, body: object) =>
      request(`${apiOrigin}/v1/${name}`, body, test.token(uid), 'POST', 'a')
    const device = { device: 'laptop', waitSeconds: 0 }
    const { next: since } = await call(bob, 'sync', device)
    const { msgid } = await call(ann, 'send-message', { to: bob, text: 'storks' })
    const { events } = await call(bob, 'sync', { ...device, since, waitSeconds: 50 })
    expect(events).toMatchObject([{ msgid }])
    expect(await call(bob, 'mark-read', { to: ann, msgid })).toMatchObject({ unread: 0 })
    await call(bob, 'update-conversation', { to: ann, settings: { pinned: true } })
    await call(bob, 'send-typing', { to: ann, typing: true })
    const headers = { authorization: `Bearer ${test.token(bob)}` }
    const stream = await fetch(`${apiOrigin}/v1/events?device=phone`, { headers })
    await stream.body!.cancel()
    expect(stream.status).toBe(200)
    const group = userOf('birds')
    await call(ann, 'create-group', { group })
    const root = await call(ann, 'send-message', { group, text: 'storks' })
    await call(ann, 'follow-thread', { group, thread: root.msgid })
    await expect(call(absent, 'sync', device)).rejects.toMatchObject(unavailable)
    await test.logicClient().serve({ whoami: ({ uid }) => uid })
    const whoami = { device: 'laptop', name: 'whoami' }
    expect(await call(bob, 'request', whoami)).toEqual({ result: bob })
    await expect(call(absent, 'request', whoami)).rejects.toMatchObject(unavailable)
  })

  it('miss nothing in a tenant of that set', async () => {
    const uid = `${up}.tim`
    const tenant = `of-${up}`
    const token = await invited(uid, {}, tenant)
    await atEntry('update-profile', { handle: 'timothy' }, token)
    const whole = (list: string) => ({ [list]: [{ uid }], isPartial: false })
    expect(await atEntry('find-profiles', {}, token)).toMatchObject(whole('profiles'))
    expect(await api('list-accounts', {}, tenant)).toMatchObject(whole('accounts'))
    expect(await api('list-users', {}, tenant)).toMatchObject(whole('users'))
    for (const after of ['a'.repeat(1_024), '字'.repeat(1_024)]) {
      expect(await codeOf(atEntry('find-profiles', { pageToken: after }, token))).toBe(
        'BAD_REQUEST'
      )
    }
    let pageToken: string | undefined
    do pageToken = (await api('export-user', { uid, pageToken }, tenant)).nextPageToken
    while (pageToken)
    await api('erase-user', { uid }, tenant)
    await expect.poll(() => api('list-accounts', {}, tenant), soon).toMatchObject({ accounts: [] })
  })

  it.each([...Object.entries(isolationCalls), ...featureCalls])(
    'use the operations of %s',
    (_, call) =>
      call({ api, atEntry, invited, password, nameOf: (stem, suffix) => userOf(stem, up, suffix) })
  )

  it('manage a tenant unless the other set has its record', async () => {
    const tenant = `of-${up}`
    const expected = setOf(tenantOwner(tenant)) === up ? 'OK' : unavailable.code
    for (const verb of ['get', 'update', 'suspend', 'resume'])
      expect(await codeOf(api(`${verb}-tenant`, { tenant })), verb).toBe(expected)
    await expect.poll(() => codeOf(api('list-users', {}, tenant)), soon).toBe('OK')
    expect(await codeOf(api('create-tenant', { tenant: 'new' }))).toBe('TENANT_SEPARATOR_MISSING')
    for (const verb of ['export', 'erase'])
      expect(await codeOf(api(`${verb}-tenant`, { tenant: 'new' })), verb).toBe('TENANT_UNKNOWN')
  })

  it('call each method with its example, at each port', async () => {
    const uid = userOf('ada')
    const peer = userOf('ben')
    const group = userOf('stage')
    const [token] = await Promise.all([invited(uid, { role: 'administrator' }), invited(peer)])
    await api('create-group', { group, owner: uid, members: [peer] })
    const { msgid: old } = await api('send-message', { from: uid, group, text: 'cranes' })
    const { paths } = await request(`${entry}/v1/openapi.json`)
    const call: CallMethod = ({ path }, body) => api(path, body, '', randomUUID())
    const failures: string[] = []
    for (const [i, method] of declaredMethods.entries()) {
      if (features.some(([, { needsEverySet }]) => needsEverySet?.test(method.name))) continue
      // These examples begin by adding a tenant, which looks for its names in every set.
      if (method.name.endsWith('Tenant')) continue
      const names = { name: userOf(`ex${i}`), bot: userOf(`ex${i}`, up, ':bot') }
      const stage = { ...names, uid, peer, group, old, text: 'cranes' }
      const example = await prepareExample(method, stage, call)
      const code = await codeOf(call(method, example))
      if (method.example.needs ? code === unavailable.code : code !== 'OK')
        failures.push(`${method.name}: ${code}`)
      // An entry point acts as the caller, whom it may refuse for reasons other than the outage.
      const route = [method.path, `admin/${method.path}`].find(one => `/v1/${one}` in paths)
      if (route === undefined) continue
      const { schema } = paths[`/v1/${route}`].post.requestBody.content['application/json']
      const fields = Object.entries({ session: `group/${group}`, ...example })
      const accepted = Object.fromEntries(fields.filter(([field]) => field in schema.properties))
      if ((await codeOf(atEntry(route, accepted, token))) === unavailable.code)
        failures.push(`${route} at the entry point`)
    }
    expect(failures).toEqual([])
  })

  it('sign in for the first time with a JWT and with a webhook', async () => {
    const secretFile = join(test.directory, 'sign-in-secret')
    writeFileSync(secretFile, secret, { mode: 0o600 })
    await restartEntry({ signIn: 'jwt', jwt: { secretFile } })
    const jwt = new SignJWT({ sub: userOf('jwt') }).setProtectedHeader({ alg: 'HS256' })
    const credential = await jwt.setIssuedAt().setExpirationTime('1h').sign(Buffer.from(secret))
    await hasProfile(await atEntry('login', { credential }))
    await restartEntry({
      signIn: 'webhook',
      webhook: { url: `http://127.0.0.1:${hookPort}`, secretFile }
    })
    await hasProfile(await atEntry('login', { user: userOf('hook'), password }))
  })

  it('sign in and out at an identity provider', async () => {
    await restartEntry({
      signIn: 'oidc',
      publicUrl: entry,
      oidc: provider.settings(test.directory)
    })
    for (let i = 0, signedIn = 0; signedIn < 3; i++) {
      const subject = `${up}-${i}`
      const { oidc } = test.cluster.config.entry
      const admitting = { ...oidc, admission: { ...oidc.admission, values: ['*'] } }
      const { uid } = providerUser(admitting, { iss: provider.issuer, sub: subject })
      const email = `${subject}@example.org`
      if (setOf(uid) !== up || setOf(email) !== up) continue
      provider.users[subject] = { email, email_verified: true }
      const { url } = await atEntry('oidc/start', { secret })
      const response = (await provider.signIn(url, subject)).search.slice(1)
      const callback = await fetch(`${entry}/v1/oidc/callback?${response}`, { redirect: 'manual' })
      expect(callback.status).toBeLessThan(400)
      const { renewal } = await atEntry('oidc/finish', { secret, response })
      await hasProfile(await atEntry('token', { renewal }))
      await atEntry('oidc/logout', {
        logout_token: await provider.logoutToken({ sid: provider.sessions.at(-1) })
      })
      expect(await codeOf(atEntry('token', { renewal }))).toBe('TOKEN_REVOKED')
      signedIn++
    }
  })

  it('get the group of the demo, if it is in their set', async () => {
    await restartEntry({ signIn: 'demo' })
    const expected = setOf(demoGroup.name) === up ? 'OK' : unavailable.code
    await expect.poll(() => codeOf(atEntry('demo-group', {})), soon).toBe(expected)
  })

  it('have tried every declared operation', () => {
    const isTried = (operation: string) => {
      const pattern = new RegExp(`^${operation.replaceAll(/{\w+}/g, '[^/]+')}$`)
      return requests.some(request => pattern.test(request))
    }
    expect(declared.size).toBeGreaterThan(100)
    expect([...declared].filter(operation => !isTried(operation))).toEqual([])
  })

  it('read a group of the other set, and their messages wait for it', async () => {
    const member = clientOf(bob)
    const outsider = clientOf(userOf('demo'))
    await hasProfile(await atEntry('login', { user: outsider.uid }))
    await Promise.all([member.connect(), outsider.connect()])
    expect(await member.group(group).info()).toMatchObject({ owner: ann, memberCount: 2 })
    expect(uidsOf(await member.group(group).members())).toEqual([ann, bob])
    await expect(member.group(group).leave()).rejects.toMatchObject(unavailable)
    await expect(outsider.group(group).members()).rejects.toMatchObject(unavailable)

    const browser = await launchBrowser()
    onTestFinished(() => browser.close())
    const person = await visit(browser, entry, [])
    await person.signIn(ann)
    await person.go(`group/${group}`)
    await person.message('before').waitFor()
    await person.write('during')
    const reason = person.page.getByText('This conversation is temporarily unavailable')
    await reason.waitFor()
    await person.picture('set-down')
    await test.startAll()
    await reason.waitFor({ state: 'hidden' })
    await expect
      .poll(() => api('get-erasure', { uid: userOf('eve') }), soon)
      .toMatchObject({ isPartial: false })
    expect((await api('get-room', { room: absent })).messages).toEqual([])
    await expect.poll(async () => (await member.search('during')).messages, soon).toHaveLength(1)
  })
})
