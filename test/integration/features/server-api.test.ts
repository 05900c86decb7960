import { readFileSync } from 'node:fs'
import {
  create,
  type DescMessage,
  type DescMethod,
  fromBinary,
  getOption,
  toBinary
} from '@bufbuild/protobuf'
import { Client, credentials, Metadata, type ServiceError, status } from '@grpc/grpc-js'
import { silentLog } from '@ringset/base'
import { pagesOf } from '@ringset/base/async'
import { required, ServerApi, scope } from '@ringset/net/proto/api'
import { decodePlain, encodePlain, grpcPathOf } from '@ringset/net/rpc'
import { KeyOperator } from '@ringset/operations/operators'
import { type ApiKey, apiScopes } from '@ringset/routing-table/access'
import { HandlerError } from '@ringset/sdk/backend'
import { pathOf } from '@ringset/services/api'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { openApiText } from '../../../cmd/packaging/openapi.ts'
import { dartFiles } from '../../../cmd/packaging/sdk-types/dart-types.ts'
import { reflectionPaths } from '../../../src/services/api/reflection.ts'
import { type ApiCluster, startApiCluster } from '../../support/api-cluster.ts'
import { eventually } from '../../support/eventually.ts'
import { featureCoverage } from '../../support/feature-coverage.ts'
import { declaredMethods } from '../../support/method-examples.ts'

const healthPath = '/grpc.health.v1.Health/Check'
const allScopes = Object.keys(apiScopes)
let cluster: ApiCluster
let keys: KeyOperator
let admin: string
let tenant: string

async function createKey(name: string, permissions: Partial<ApiKey> = {}): Promise<string> {
  const plain = { name, scopes: allScopes, tenant: '', expiresAtMs: 0, callsPerSecond: 0 }
  return (await keys.create({ ...plain, ...permissions })).secret
}

async function post(name: string, request: unknown, key = admin, idempotencyKey?: string) {
  const response = await fetch(`${cluster.url}${name.startsWith('/') ? '' : '/v1/'}${name}`, {
    method: 'POST',
    headers: {
      authorization: `Bearer ${key}`,
      ...(idempotencyKey && { 'idempotency-key': idempotencyKey })
    },
    body: typeof request === 'string' ? request : JSON.stringify(request)
  })
  // biome-ignore lint/suspicious/noExplicitAny: the tests examine JSON.
  const body: any = await response.json()
  return { status: response.status, headers: response.headers, body }
}

async function call(...args: Parameters<typeof post>) {
  const { status, body } = await post(...args)
  expect(status, JSON.stringify(body)).toBe(200)
  return body
}

const codeOf = async (...args: Parameters<typeof post>) => (await post(...args)).body.code
const textsOf = async (place: object) =>
  (await call('list-messages', place)).messages.map(({ text }: { text: string }) => text)

beforeAll(async () => {
  cluster = await startApiCluster({ entry: { signIn: 'accounts', administrators: ['root'] } })
  keys = new KeyOperator(cluster.test.cluster.control)
  admin = await createKey('admin')
  tenant = await createKey('acme', { tenant: 'acme' })
})
afterAll(() => cluster?.test.close())

describe('the server API', () => {
  it('has a description that is made from api.proto', () => {
    expect(readFileSync('docs/openapi.json', 'utf8'), 'run `npm run gen`').toBe(openApiText())
  })

  it('has types for Dart that are made from the description', () => {
    for (const [path, text] of Object.entries(dartFiles(readFileSync('docs/openapi.json', 'utf8'))))
      expect(readFileSync(`src/sdk/dart/${path}`, 'utf8'), 'run `npm run gen`').toBe(text)
  })

  it('sends, edits, recalls and reads messages', async () => {
    const place = { from: 'ann', to: 'bob' }
    const content = { text: 'two', replyTo: 1, fields: { order: [7] } }
    const sent = await call('send-message', { ...place, text: 'one' })
    expect(sent).toEqual({ session: 'p2p/ann/bob', msgid: 1, atMs: expect.any(Number) })
    await call('send-message', { ...place, content })
    await call('send-message', { ...place, data: 'AAE=' })
    await call('send-message', { ...place, text: 'four' })
    await call('edit-message', { ...place, msgid: 1, text: 'first' })
    await call('recall-message', { ...place, msgid: 4 })
    const read = { uid: 'bob', to: 'ann' }
    expect((await call('list-messages', read)).messages).toMatchObject([
      { text: 'first', editedAtMs: expect.any(Number) },
      { type: 'structured', content },
      { type: 'bytes', data: 'AAE=' },
      { text: '', recalled: true }
    ])
    expect(await textsOf({ ...read, afterMsgid: 1, limit: 1 })).toEqual(['two'])
    expect(await textsOf({ ...read, beforeMsgid: 2 })).toEqual(['first'])
    expect((await call('list-conversations', { uid: 'bob' })).conversations).toMatchObject([
      { peer: 'ann', latest: { msgid: 4 } }
    ])
  })

  it('issues tokens, and shows and ends connections', async () => {
    const { token } = await call('issue-token', { uid: 'cy' })
    await cluster.test.client('cy', { token, deviceId: 'phone', log: silentLog }).connect()
    expect((await call('get-users', { uids: ['cy', 'nobody'] })).users).toMatchObject([
      { online: true, devices: [{ deviceId: 'phone' }] },
      { online: false, devices: [] }
    ])
    expect(await call('ban-user', { uid: 'cy' })).toEqual({
      changed: true,
      connections: 1,
      isPartial: false
    })
    expect((await call('get-users', { uids: ['cy'] })).users[0].bannedSinceMs).toBeGreaterThan(0)
    expect(await call('unban-user', { uid: 'cy' })).toEqual({
      changed: true,
      connections: 0,
      isPartial: false
    })
  })

  it('manages groups and rooms', async () => {
    const group = 'team'
    await call('create-group', { group, owner: 'ann', members: ['bob'], settings: { title: 'T' } })
    const { code } = await call('create-group-invitation', { group })
    await call('join-group', { group, uid: 'dan', invitation: code, exact: true })
    await call('set-group-role', { group, uids: ['bob'], role: 'owner' })
    await call('mute-group-members', { group, uids: ['dan'] })
    expect(await codeOf('send-message', { from: 'dan', group, text: 'x' })).toBe('MEMBER_MUTED')
    await call('update-group', { group, settings: { joining: 'open' } })
    const settings = { title: 'T', joining: 'open' }
    const info = { owner: 'bob', memberCount: 3, settings, invitation: { code } }
    expect(await call('get-group', { group })).toMatchObject(info)
    const reader = await createKey('group-reader', { scopes: ['groups:read'] })
    expect(await call('get-group', { group }, reader)).not.toHaveProperty('invitation')
    const { msgid } = await call('send-message', { from: 'ann', group, text: 'x' })
    expect((await call('list-group-readers', { group, msgid })).unread).toContain('bob')
    expect((await call('list-group-members', { group })).members).toHaveLength(3)

    await call('update-room', { room: 'live', keep: 5, ban: ['eve'], exact: true })
    await call('send-room-message', { room: 'live', from: 'host', text: 'hello' })
    const room = { settings: { keep: 5, banned: ['eve'] }, messages: [{ text: 'hello' }] }
    expect(await call('get-room', { room: 'live' })).toMatchObject(room)
  })

  it('sends notices that users can neither edit nor recall', async () => {
    const client = cluster.test.client('nina')
    const received: unknown[] = []
    client.on('message', ({ from, text, isNotice }) => void received.push([from, text, isNotice]))
    await client.connect()
    await call('create-group', { group: 'news', owner: 'nina' })
    const { msgid } = await call('send-message', { group: 'news', text: 'hi', notice: true })
    await eventually('the notice arrives', 10_000, async () => received[0])
    await call('send-message', { from: 'nina', to: 'olga', text: 'paid', notice: true })
    await eventually('both notices arrive', 10_000, async () => received[1])
    expect(received).toEqual([
      ['', 'hi', true],
      ['nina', 'paid', true]
    ])
    const refused = { code: 'NOT_AUTHOR' }
    await expect(client.edit({ to: 'olga' }, 1, 'forged')).rejects.toMatchObject(refused)
    await expect(client.recall({ group: 'news' }, msgid)).rejects.toMatchObject(refused)
    await call('edit-message', { group: 'news', msgid, text: 'hello' })
    const { conversations } = await call('list-conversations', { uid: 'nina' })
    expect(conversations[1]).toMatchObject({ unread: 1, latest: { text: 'hello', notice: true } })
    await call('recall-message', { group: 'news', msgid })
    expect((await client.history('group/news')).messages).toMatchObject([
      { recalled: true, text: '' }
    ])
    expect(await codeOf('send-message', { group: 'news', text: 'no sender' })).toBe('BAD_UID')
  })

  it.each(['key', 'clientId'])('recognizes 256 replayed messages by their %s', async field => {
    const messages = Array.from({ length: 257 }, (_, i) => ({
      from: 'shop',
      to: 'uma',
      text: 'x',
      [field]: field === 'key' ? `k${i}` : i + 1
    }))
    const { results, failed } = await call('send-messages', { messages })
    const replayed = await call('send-messages', { messages: messages.slice(1) })
    expect([failed, replayed.results]).toEqual([0, results.slice(1)])
  })

  it('marks a notice in an export, and answers a search without words with 400', async () => {
    await call('send-message', { from: 'shop', to: 'eva', text: 'a', notice: true })
    await call('send-message', { from: 'shop', to: 'eva', text: 'b' })
    const notices: unknown[] = []
    let pageToken: string | undefined
    do {
      const page = await call('export-user', { uid: 'eva', pageToken })
      for (const message of page.messages) notices.push(message.notice)
      pageToken = page.nextPageToken
    } while (pageToken !== undefined)
    expect(notices).toEqual([true, undefined])
    expect((await post('search-messages', { uid: 'eva', words: '!' }, admin)).status).toBe(400)
  })

  it('executes a call with an Idempotency-Key once, even after a restart', async () => {
    const message = { from: 'shop', to: 'ida', text: 'once' }
    const batch = { messages: [message, { from: 'shop', group: 'later', text: 'b' }] }
    const first = await call('send-message', message, admin, 'k1')
    const again = await post('send-message', message, admin, 'k1')
    expect([again.body, again.headers.get('idempotent-replayed')]).toEqual([first, 'true'])
    expect((await post('send-message', { ...message, text: 'x' }, admin, 'k1')).status).toBe(422)
    const order = (fields: object) => ({ from: 'shop', to: 'uma', content: { text: 'x', fields } })
    const ordered = await call('send-message', order({ a: 1, b: { c: 2, d: 3 } }), admin, 'k0')
    const reordered = await call('send-message', order({ b: { d: 3, c: 2 }, a: 1 }), admin, 'k0')
    expect(reordered).toEqual(ordered)
    expect(await call('send-messages', batch, admin, 'k2')).toMatchObject({
      failed: 1,
      results: [{ sent: { msgid: 2 } }, { problem: { code: 'GROUP_NOT_FOUND' } }]
    })
    await call('create-group', { group: 'later', owner: 'shop' })
    expect((await call('send-messages', batch, admin, 'k2')).failed).toBe(0)
    const addition = { group: 'later', uids: ['ida'], exact: true }
    await call('add-group-members', addition, admin, 'k3')
    await call('remove-group-members', addition)

    const revoked = await createKey('revoked-while-down')
    await cluster.test.cluster.killNode('n2')
    await keys.revoke('revoked-while-down')
    const started = cluster.test.startAll()
    const firstAnswer = await eventually('an answer about the key', 60_000, async () => {
      const { status } = await post('get-key', {}, revoked).catch(() => ({ status: 503 }))
      return status === 503 ? undefined : status
    })
    expect([firstAnswer, (await post('get-key', {})).status]).toEqual([401, 200])
    await started
    expect((await post('send-message', { ...message, text: 'x' }, admin, 'k1')).status).toBe(422)
    expect(await call('send-message', message, admin, 'k1')).toEqual(first)
    expect(await textsOf({ uid: 'ida', to: 'shop' })).toEqual(['once', 'once'])
    await call('add-group-members', addition, admin, 'k3')
    expect((await call('get-group', { group: 'later' })).memberCount).toBe(1)
  })

  it('refuses malformed requests with a problem', async () => {
    const message = { from: 'ann', to: 'bob', text: 'x' }
    const { headers, body } = await post('send-message', { ...message, txet: 1 })
    expect(headers.get('content-type')).toBe('application/problem+json')
    expect(body).toMatchObject({ status: 400, code: 'BAD_REQUEST', outcome: 'not-done' })
    expect(body.detail).toContain('txet')
    const wrong = ['{', '[]', { ...message, text: 7 }, { ...message, group: 'g' }, { to: 'bob' }]
    for (const request of wrong) expect(await codeOf('send-message', request)).toBe('BAD_REQUEST')
    expect((await post('send-message', { ...message, text: 'x'.repeat(70_000) })).status).toBe(413)
    expect((await post('send-message', ' '.repeat(2 ** 20 + 1))).status).toBe(413)
    expect(await codeOf('nothing', {})).toBe('METHOD_UNKNOWN')
  })

  it('stores texts and numbers unchanged, or refuses them', async () => {
    const send = async (part: string, encoding: BufferEncoding = 'utf8', charset?: string) => {
      const answer = await fetch(`${cluster.url}/v1/send-message`, {
        method: 'POST',
        headers: {
          authorization: `Bearer ${admin}`,
          'content-type': `application/json${charset ? `; charset=${charset}` : ''}`
        },
        body: Buffer.from(`{"from": "exact", "to": "bob", ${part}}`, encoding)
      })
      return answer.status
    }
    const numbers = [
      '1234567890123456789',
      '1234567890123456800',
      '1e-400',
      '0.12345678901234567891'
    ]
    for (const id of [...numbers, '"\\ud83d"', '1, "id": 2']) {
      expect(await send(`"content": {"fields": {"id": ${id}}}`), id).toBe(400)
    }
    const text = '"text": "Grüße"'
    const refused = [send(text, 'latin1'), send(text, 'utf8', 'none'), send('"text": "\\ud83d"')]
    expect(await Promise.all(refused)).toEqual([400, 400, 400])
    await send(text, 'latin1', 'ISO-8859-1')
    await send(text, 'utf8', 'ISO-8859-1')
    await send(text, 'utf16le', 'utf-16le')
    // These bytes are also valid UTF-8.
    await send('"text": "\xc4\xa3"', 'latin1', 'gbk')
    const fields = { id: 2 ** 53 - 1, atoms: 6.02e23, tenth: 0.1, text: '\ufeff\0😀'.repeat(30) }
    await send(`"content": ${JSON.stringify({ text: 'fields', fields })}`)
    const { messages } = await call('list-messages', { uid: 'exact', to: 'bob' })
    expect(messages).toMatchObject([
      ...['Grüße', 'Grüße', 'Grüße', '模'].map(text => ({ text })),
      { content: { fields } }
    ])
  })

  it('serves the same methods by gRPC', async () => {
    const client = new Client(cluster.grpcAddress, credentials.createInsecure())
    const { input, output } = ServerApi.method.sendMessage
    const bytes = toBinary(input, create(input, { from: 'gil', to: 'bob', text: 'grpc' }))
    const send = (request: Buffer, key: string, path = '/ringset.api.v1.ServerApi/SendMessage') =>
      new Promise<Buffer>((resolve, reject) => {
        const metadata = new Metadata()
        metadata.set('authorization', `Bearer ${key}`)
        const same = (value: Buffer) => value
        client.makeUnaryRequest(path, same, same, request, metadata, (error, answer) =>
          error ? reject(error) : resolve(answer!)
        )
      })
    expect(fromBinary(output, await send(Buffer.from(bytes), admin)).msgid).toBe(1n)
    const refusal: ServiceError = await send(Buffer.from(bytes), tenant).catch(error => error)
    expect(refusal.code).toBe(status.PERMISSION_DENIED)
    expect(refusal.metadata.get('ringset-code')).toEqual(['OUTSIDE_TENANT'])
    const unknownField = Buffer.from([...bytes, 15 << 3, 1])
    await expect(send(unknownField, admin)).rejects.toMatchObject({ code: status.INVALID_ARGUMENT })
    await expect(send(unknownField, 'x')).rejects.toMatchObject({ code: status.UNAUTHENTICATED })
    const content = { fields: { id: Number(1234567890123456789n) } }
    const rounded = toBinary(input, create(input, { from: 'gil', to: 'bob', content }))
    const latin1 = Buffer.from(
      Buffer.from(bytes).toString('latin1').replace('grpc', 'grün'),
      'latin1'
    )
    for (const request of [Buffer.from(rounded), latin1]) {
      await expect(send(request, admin)).rejects.toMatchObject({ code: status.INVALID_ARGUMENT })
    }
    await cluster.test.logicClient().serve({
      pair: ({ uid, data }) => (data ? [uid, data] : Promise.reject(new HandlerError('EMPTY')))
    })
    const { request: method } = ServerApi.method
    const asked = { uid: 'gil', device: 'd', name: 'pair' }
    const ask = (data: unknown) =>
      send(encodePlain(method.input, { ...asked, data }), admin, grpcPathOf(method))
    const list = [{ a: null }, 'b']
    expect(decodePlain(method.output, await ask(list))).toEqual({ result: ['gil', list] })
    const empty: ServiceError = await ask(null).catch(error => error)
    expect(empty.metadata.get('ringset-reason')).toEqual(['EMPTY'])
    await expect(cluster.test.cluster.control.api.request(asked)).rejects.toMatchObject({
      facts: { reason: 'EMPTY' }
    })
    const [reflection] = reflectionPaths
    const listServices = Buffer.from([(7 << 3) | 2, 0])
    expect(`${await send(listServices, tenant, reflection)}`).toContain(ServerApi.typeName)
    const symbol = Buffer.from(ServerApi.typeName)
    const findSymbol = Buffer.from([(4 << 3) | 2, symbol.length, ...symbol])
    expect(`${await send(findSymbol, tenant, reflection)}`).toContain('SendMessageRequest')
    const healthName = Buffer.from('grpc.health.v1.Health')
    const findHealth = Buffer.from([(4 << 3) | 2, healthName.length, ...healthName])
    expect(`${await send(listServices, tenant, reflection)}`).toContain(`${healthName}`)
    expect(`${await send(findHealth, tenant, reflection)}`).toContain('NOT_SERVING')
    await expect(send(listServices, 'x', reflection)).rejects.toMatchObject({
      code: status.UNAUTHENTICATED
    })
    const health = (service: string) =>
      send(Buffer.from([10, service.length, ...Buffer.from(service)]), '', healthPath)
    const serving = Buffer.from([8, 1])
    expect([await health(''), await health(ServerApi.typeName)]).toEqual([serving, serving])
    await expect(health('other')).rejects.toMatchObject({ code: status.NOT_FOUND })
    client.close()
  })
})

describe('administration', () => {
  const operator = () => cluster.test.cluster.control.api

  async function atEntry(path: string, body: object) {
    const headers = { 'content-type': 'application/json' }
    const request = { method: 'POST', headers, body: JSON.stringify(body) }
    return (await (await fetch(`${cluster.entry}/v1/${path}`, request)).json()) as {
      token: string
      renewal: string
    }
  }

  it('refuses a user name that is not the uid, and records all callers', async () => {
    const typed = { uid: 'Dana' }
    const { uid } = await operator().inviteAccount(typed)
    await call('update-profile', typed)
    for (const method of ['ban-user', 'erase-user', 'sign-out-user', 'export-user']) {
      const refusal = { code: 'USER_UNKNOWN', detail: expect.stringContaining(uid) }
      expect((await post(method, typed)).body).toMatchObject(refusal)
    }
    expect(await codeOf('update-room', { room: 'r', ban: [typed.uid] })).toBe('USER_UNKNOWN')
    await expect(operator().banUser(typed)).rejects.toMatchObject({ code: 'USER_UNKNOWN' })
    await call('kick-user', { ...typed, exact: true })
    await call('issue-token', { uid: 'routine' })
    await operator().issueToken({ uid })
    await call('ban-user', { uid })
    await call('erase-user', { uid })
    await operator().eraseUser({ uid })

    const { code } = await call('invite-account', { uid: 'root' })
    const { renewal } = await atEntry('invitation/accept', { code, password: 'nine herons wade' })
    const { token } = await atEntry('token', { renewal })
    const headers = { authorization: `Bearer ${token}`, 'x-ringset-console': '1' }
    const lines = async () => {
      const answer = await fetch(`${cluster.entry}/console/api/audit`, { headers })
      const { tasks } = (await answer.json()) as { tasks: Record<string, string>[] }
      return tasks.map(({ via, state, title }) => `${via} ${state}: ${title}`)
    }
    await expect
      .poll(lines, { timeout: 30_000 })
      .toEqual(
        expect.arrayContaining([
          `control done: Invite ${uid}`,
          `api failed: Ban ${typed.uid}`,
          `control done: Issue a token for ${uid}`,
          `api done: Ban ${uid}`,
          `api done: Erase ${uid}`,
          `control done: Erase ${uid}`
        ])
      )
    expect((await lines()).join()).not.toContain('routine')
  })

  it('lets no key lock out its creator, or the last administrator', async () => {
    const { code } = await operator().inviteAccount({ uid: 'vera', role: 'administrator' })
    const { renewal } = await atEntry('invitation/accept', { code, password: 'ten herons wade' })
    const { token } = await atEntry('token', { renewal })
    const issued = await fetch(`${cluster.entry}/console/api/issue`, {
      method: 'POST',
      headers: {
        authorization: `Bearer ${token}`,
        'x-ringset-console': '1',
        'content-type': 'application/json'
      },
      body: JSON.stringify({ do: 'key', name: 'own', scopes: allScopes, tenant: '', days: 0 })
    })
    const { secret } = (await issued.json()) as { secret: string }
    const expectRefusals = async (key: string, reason: string) => {
      for (const method of ['ban-user', 'deactivate-user', 'erase-user', 'set-account-role']) {
        const request = { uid: 'vera', ...(method === 'set-account-role' && { role: 'none' }) }
        const refusal = { code: 'FORBIDDEN', detail: expect.stringContaining(reason) }
        expect((await post(method, request, key)).body, method).toMatchObject(refusal)
      }
    }
    await expectRefusals(secret, 'your account')
    await call('ban-user', { uid: 'root' }, secret)
    await expectRefusals(admin, 'last administrator')
    await call('unban-user', { uid: 'root' })
    await call('ban-user', { uid: 'vera' })
  })

  it('gives a narrow key no way to a role, and no unrecorded export', async () => {
    const key = await createKey('hr', { scopes: ['accounts:write'] })
    await call('invite-account', { uid: 'plain' }, key)
    await call('reset-account', { uid: 'Plain' }, key)
    expect(await codeOf('set-account-role', { uid: 'plain', role: 'viewer' })).toBe('FORBIDDEN')
    await call('reset-account', { uid: 'plain' })
    await call('set-account-role', { uid: 'plain', role: 'viewer' })
    for (const method of ['invite-account', 'reset-account']) {
      for (const uid of ['plain', ' ROOT'])
        expect(await codeOf(method, { uid }, key)).toBe('SCOPE_MISSING')
      expect(await codeOf(method, { uid: 'acme-x' }, tenant)).toBe('TENANT_NOT_ISOLATED')
    }
    const promotion = { uid: 'acme-x', role: 'administrator' }
    expect(await codeOf('invite-account', promotion, key)).toBe('SCOPE_MISSING')
    expect(await codeOf('invite-account', { uid: 'plain', role: 'none' }, key)).toBe(
      'SCOPE_MISSING'
    )
    expect(await codeOf('set-account-role', promotion, tenant)).toBe('SCOPE_MISSING')
    const { nextPageToken: pageToken } = await call('export-user', { uid: 'ann' })
    expect(await codeOf('export-user', { uid: 'bob', pageToken })).toBe('BAD_REQUEST')
  })

  it('lists each user, group and account once, and for a tenant only its own', async () => {
    const members = Array.from({ length: 450 }, (_, i) => `acme-${['m', '李', '😀'][i % 3]}${i}`)
    await call('create-group', { group: 'acme-all', owner: 'outsider', members, exact: true })
    await call('create-group', { group: 'others', owner: 'outsider' })
    for (const uid of ['acme-m0', 'acme-new']) await call('update-profile', { uid })
    for (const uid of ['acme-new', 'zoe']) await call('invite-account', { uid, role: 'viewer' })
    for (const method of ['ban-user', 'unban-user', 'sign-out-user', 'erase-user']) {
      expect(await codeOf(method, { uid: 'acme-new' }, tenant)).toBe('SCOPE_MISSING')
    }
    const listed = async (what: string, key: string) => {
      const names: string[] = []
      for await (const page of pagesOf(request => call(`list-${what}`, request, key))) {
        for (const { uid, group } of page[what]) names.push(uid ?? group)
      }
      return names.sort()
    }
    const own = await createKey('own-lists', { tenant: 'acme', callsPerSecond: 1e6 })
    const all = await createKey('all-lists', { callsPerSecond: 1e6 })
    await expect
      .poll(() => listed('users', own), { timeout: 30_000 })
      .toEqual([...members, 'acme-new'].sort())
    expect(await listed('users', all)).toEqual(expect.arrayContaining([...members, 'outsider']))
    expect(await listed('groups', own)).toEqual(['acme-all'])
    expect(await listed('groups', all)).toContain('others')
    expect(await listed('accounts', own)).toEqual(['acme-new'])
    expect(await listed('accounts', all)).toContain('zoe')
  })

  it('refuses at once to schedule a message that its user could not send', async () => {
    const message = { from: 'till', text: 'x', atMs: Date.now() + 3_600_000 }
    expect(await codeOf('schedule-message', { ...message, to: 'buyer' })).toBe('USER_UNKNOWN')
    await call('schedule-message', { ...message, to: 'till' })
    await call('send-message', { from: 'till', to: 'buyer', text: 'x' })
    await call('schedule-message', { ...message, to: 'buyer' })
  })

  it('names the limit and the remedy when the schedule of a user is full', async () => {
    const message = { from: 'hoarder', to: 'hoarder', text: 'x'.repeat(60_000) }
    const add = () => post('schedule-message', { ...message, atMs: Date.now() + 3_600_000 })
    for (let i = 0; i < 15; i++) await add()
    expect((await add()).body).toMatchObject({
      code: 'STORAGE_QUOTA_EXCEEDED',
      detail: expect.stringMatching(/300 .*CancelScheduled/)
    })
  })

  it('gives a key that acts as a guest the limits of that guest', async () => {
    const uid = 'visitor'
    await call('invite-account', { uid: 'hidden' })
    await call('create-group', { group: 'visited', owner: 'host', exact: true })
    expect((await post('invite-guest', { uid, groups: ['visited', 'typo'] })).body).toMatchObject({
      code: 'GROUP_NOT_FOUND',
      detail: expect.stringContaining('typo')
    })
    await call('invite-guest', { uid, groups: ['visited'] })
    const settings = { joining: 'open', history: 'all', reading: 'anyone' }
    await call('create-group', { group: 'plaza', owner: 'host', settings, exact: true })
    const { token } = await call('issue-token', { uid })
    const later = { text: 'x', atMs: Date.now() + 3_600_000 }
    for (const [method, request, code] of [
      ['request', { uid, device: 'd', name: 'orders.get' }, 'FORBIDDEN'],
      ['send-typing', { uid, to: 'hidden' }, 'USER_UNKNOWN'],
      ['update-conversation', { uid, to: 'hidden', settings: { pinned: true } }, 'USER_UNKNOWN'],
      ['mark-read', { uid, to: 'hidden', msgid: 1 }, 'USER_UNKNOWN'],
      ['follow-thread', { uid, group: 'plaza', thread: 1 }, 'NOT_MEMBER'],
      ['schedule-message', { from: uid, to: 'hidden', ...later }, 'USER_UNKNOWN'],
      ['schedule-message', { from: uid, group: 'plaza', ...later }, 'NOT_MEMBER']
    ] as const) {
      for (const key of [token, admin])
        expect(await codeOf(method, request, key), method).toBe(code)
    }
  })

  it('changes pins, timers and privacy settings with the permissions of a user', async () => {
    const at = { uid: 'pat', group: 'pinboard' }
    await call('create-group', { group: at.group, owner: 'pat', members: ['pia'], exact: true })
    const content = { text: 'x', mentions: ['pat'] }
    const { msgid } = await call('send-message', { from: 'pia', group: at.group, content })
    await expect
      .poll(() => call('list-mentions', { uid: 'pat' }))
      .toMatchObject({ messages: [{ msgid }] })
    for (const pinned of [true, false]) {
      await call('pin-message', { ...at, msgid, pinned })
      await expect.poll(() => call('list-pins', at)).toEqual({ msgids: pinned ? [msgid] : [] })
    }
    const policy = { maxAgeMs: 60_000, maxCount: 0 }
    expect(await codeOf('update-retention', { ...at, uid: 'pia', policy }, admin)).toBe('NOT_ADMIN')
    await call('update-retention', { ...at, policy })
    expect(await call('update-retention', at)).toMatchObject({ policy })
    await call('update-privacy', { uid: 'pat', firstMessage: 'request' })
    const privacy = await call('update-privacy', { uid: 'pat', notify: 'mentions' })
    expect(privacy).toMatchObject({ firstMessage: 'request', notify: 'mentions', blocked: [] })
    await call('ban-user', { uid: 'pat', exact: true })
    expect(await codeOf('list-webhooks', at, admin)).toBe('BANNED')
  })

  it('adds, lists and removes reactions', async () => {
    const { msgid, session } = await call('send-message', { from: 'rita', to: 'rob', text: 'x' })
    const reaction = { uid: 'rob', session, msgid, emoji: '👍' }
    await call('add-reaction', reaction)
    expect(await call('list-reactors', reaction)).toEqual({ uids: ['rob'] })
    expect((await post('add-reaction', { ...reaction, uid: 'eve' })).status).toBe(403)
    await call('remove-reaction', reaction)
    expect(await call('list-reactors', reaction)).toEqual({ uids: [] })
  })
})

const nameFields = 'uid uids from to owner members group groups removedGroups room session'.split(
  ' '
)
/** A tenant may restrict other users in its own groups. */
const restrictions = /^(Remove|Mute|Unmute)GroupMembers|^DeclineGroupRequests/

/** Other tests cover these. */
const withoutNames = [
  /^(CreateTeamLink|SetAccountRole|ListCreations|TakeOverCreation)$/,
  ...[...(await featureCoverage()).values()].flatMap(coverage => coverage.withoutNames ?? [])
]

/** A field that only looks like a name, such as a phone number in `to`, is declared as text. */
const declaresNames = ({ localName }: DescMethod): boolean =>
  Object.values(declaredMethods.find(({ name }) => name === localName)!.names).some(
    role => role !== 'text'
  )

/** A request within the tenant, except for the `foreign` field. */
function requestOf({ fields }: DescMessage, foreign?: string): object {
  const has = (name: string) => fields.some(({ jsonName }) => jsonName === name)
  const places = has('session') && has('group') ? ['to', 'group', 'session'].filter(has) : []
  const place = places.find(name => name === foreign) ?? places[0]
  const entries = fields.flatMap(field => {
    const name = field.jsonName
    const isName = nameFields.includes(name) && (!places.includes(name) || name === place)
    if (!isName && !getOption(field, required)) return []
    const text = name === 'session' ? 'p2p/acme-a/other' : name === foreign ? 'other' : 'acme-a'
    const other = name === 'role' ? 'admin' : ['msgid', 'thread'].includes(name) ? 1 : 'x'
    const value = field.message ? requestOf(field.message, foreign) : isName ? text : other
    return [[name, field.fieldKind === 'list' ? [value] : value]]
  })
  return Object.fromEntries(entries)
}

describe('a key', () => {
  it('reaches only the methods of its scopes', async () => {
    // Gateways check the scope `handlers`.
    for (const name of allScopes.filter(scope => scope !== 'handlers')) {
      const key = await createKey(`not-${name}`, {
        scopes: allScopes.filter(scope => scope !== name)
      })
      const methods = ServerApi.methods.filter(method => getOption(method, scope) === name)
      expect(methods, name).not.toEqual([])
      for (const method of methods)
        expect(await codeOf(pathOf(method), {}, key)).toBe('SCOPE_MISSING')
    }
    const open = ServerApi.methods.filter(method => !allScopes.includes(getOption(method, scope)))
    expect(open.map(({ name }) => name)).toEqual(['GetKey'])
  })

  it('with a tenant imports only into that tenant', async () => {
    const origin = { source: 'irc', prefix: 'acme-' }
    const own = { ...origin, id: 'c', name: 'irc', members: ['acme-a'] }
    const { session } = await call('import-conversation', own, tenant)
    const messages = [{ position: 1, atMs: 1, from: 'other' }]
    for (const [method, request] of [
      ['import-users', { source: 'irc', users: [{ id: 'a' }] }],
      ['import-users', { ...origin, users: [{ id: 'a', uid: 'other' }] }],
      ['import-conversation', { ...own, members: ['other'] }],
      ['import-messages', { ...origin, id: 'c', session: 'group/team' }],
      ['import-messages', { ...origin, id: 'c', session, messages }]
    ] as const)
      expect(await codeOf(method, request, tenant)).toBe('OUTSIDE_TENANT')
  })

  it('with a tenant is refused for a foreign name in any field of any method', async () => {
    for (const method of ServerApi.methods.filter(
      method => declaresNames(method) && !withoutNames.some(one => one.test(method.name))
    )) {
      const inner = method.input.fields.find(({ name }) => name === 'messages')?.message
      const names = (inner ?? method.input).fields
        .map(({ jsonName }) => jsonName)
        .filter(name => nameFields.includes(name))
        .filter(name => name !== 'uids' || !restrictions.test(method.name))
      expect(names, method.name).not.toEqual([])
      for (const name of names) {
        const code = await codeOf(pathOf(method), requestOf(method.input, name), tenant)
        expect(code, `${method.name}.${name}`).toBe('OUTSIDE_TENANT')
      }
    }
  })

  it('with a tenant ends no call of others, and sees no servers', async () => {
    for (const place of ['p2p/acme-a/b', 'group/b', 'room/b'])
      expect(await codeOf('end-call', { place }, tenant)).toBe('OUTSIDE_TENANT')
    expect(await codeOf('get-call-servers', {}, tenant)).toBe('SCOPE_MISSING')
  })

  it('with a tenant creates no team link for other users', async () => {
    expect(await codeOf('create-team-link', { limit: 1 }, tenant)).toBe('OUTSIDE_TENANT')
  })

  it('with a tenant does not see the other conversations of its users', async () => {
    await call('send-message', { from: 'acme-a', to: 'acme-b', text: 'inside' }, tenant)
    await call('send-message', { from: 'stranger', to: 'acme-b', text: 'outside' })
    const first = await call('list-conversations', { uid: 'acme-b', limit: 1 }, tenant)
    expect(first.conversations).toEqual([])
    expect(Buffer.from(first.nextPageToken, 'base64url').includes('stranger')).toBe(false)
    const request = { uid: 'acme-b', pageToken: first.nextPageToken }
    const second = await call('list-conversations', request, tenant)
    expect(second.conversations).toMatchObject([{ peer: 'acme-a' }])
  })

  it('with a tenant gets no scheduled item about other conversations', async () => {
    const uid = 'acme-e'
    const atMs = Date.now() + 3_600_000
    for (const to of ['acme-f', 'alien']) {
      const { session, msgid } = await call('send-message', { from: uid, to, text: 'x' })
      await call('schedule-message', { from: uid, to, text: `for ${to}`, atMs })
      await call('create-reminder', { uid, text: `about ${to}`, about: { session, msgid }, atMs })
    }
    for (const method of ['list-scheduled', 'export-user']) {
      const textOf = async (key: string) => JSON.stringify(await call(method, { uid }, key))
      const found = async (key: string) => (await textOf(key)).match(/(for|about) a[\w-]+/g)?.sort()
      expect(await found(admin), method).toHaveLength(4)
      expect(await found(tenant), method).toEqual(['about acme-f', 'for acme-f'])
      expect(await textOf(tenant), method).not.toContain('alien')
    }
  })

  it('with a tenant cannot tell whether a word occurs outside it', async () => {
    await call('create-group', {
      group: 'board',
      owner: 'stranger',
      members: ['acme-s'],
      exact: true
    })
    await call('send-message', { from: 'acme-s', to: 'acme-t', text: 'plan' })
    await call('send-message', { from: 'stranger', to: 'acme-s', text: 'merger plan' })
    await call('send-message', { from: 'stranger', group: 'board', text: 'merger plan' })
    const search = (words: string, key: string, limit = 1) =>
      call('search-messages', { uid: 'acme-s', words, limit }, key)
    await expect.poll(async () => (await search('plan', admin, 9)).messages).toHaveLength(3)
    expect(await search('merger', tenant)).toEqual(await search('absent', tenant))
    expect((await search('plan', tenant)).messages).toMatchObject([{ text: 'plan' }])
  })

  it('has a rate limit, for which each message of a batch counts', async () => {
    const key = await createKey('slow', { callsPerSecond: 1 })
    const messages = Array.from({ length: 100 }, () => ({ from: 'a', to: 'b', text: 'x' }))
    await call('send-messages', { messages }, key)
    const { status, headers } = await post('get-key', {}, key)
    expect(status).toBe(429)
    expect(Number(headers.get('retry-after'))).toBeGreaterThan(60)
    await call('get-key', {})
  })

  it('ends by expiry and by revocation, and is stored only as a hash', async () => {
    const expired = await createKey('expired', { expiresAtMs: Date.now() - 1 })
    expect(await codeOf('get-key', {}, expired)).toBe('API_KEY_EXPIRED')
    const key = await createKey('brief')
    await call('get-key', {}, key)
    expect(JSON.stringify(await cluster.test.newestTable())).not.toContain(key.slice(4))
    await expect(createKey('brief')).rejects.toMatchObject({ code: 'API_KEY_EXISTS' })
    expect((await keys.revoke('brief')).pending).toEqual([])
    expect(await codeOf('get-key', {}, key)).toBe('API_KEY_INVALID')
  })
})
