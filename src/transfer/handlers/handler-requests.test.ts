import { errorCodeOf } from '@ringset/base'
import { answer, type PayloadOf, packet } from '@ringset/protocol/packets'
import { highestLevel, type RoutingTable } from '@ringset/routing-table'
import type { ApiKey } from '@ringset/routing-table/access'
import { compileTable } from '@ringset/routing-table/codec'
import { withStableChanges } from '@ringset/routing-table/handlers'
import { TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { expect, it } from 'vitest'

const done = { outcome: 'done', reason: '', data: Buffer.from('"result"') } as const

class Harness extends TransferHarness {
  #sequence = 0

  /** The name of each key is also its secret. */
  keys(...keys: (Pick<ApiKey, 'name' | 'scopes'> & Partial<ApiKey>)[]): void {
    const plain = { tenant: '', createdAtMs: 0, expiresAtMs: 0, callsPerSecond: 0 }
    const apiKeys = keys.map(key => ({ ...plain, hash: key.name.padStart(64, '0'), ...key }))
    const table = this.view.table!
    this.view = compileTable({
      ...table,
      epoch: table.epoch + 1,
      apiKeys: keys.length > 0 ? apiKeys : undefined
    })
    this.transfer.onTable()
  }

  change(fields: Partial<RoutingTable>): void {
    const table = this.view.table!
    this.view = compileTable({ ...table, ...fields, epoch: table.epoch + 1 })
    this.transfer.onTable()
  }

  /** Offers an HTTP endpoint. */
  endpoint(id: number, problem = '', version = '1'): void {
    const identity = { instance: `e${id}`, instanceId: id, startedAtMs: id, version, key: '' }
    const offer = {
      ...identity,
      names: ['orders.get'],
      isStopping: false,
      report: { ...report, running: 1 }
    }
    this.transfer.handlers.offer(`endpoint/${id}`, offer, {
      tenant: '',
      problem,
      isBlocked: problem === 'no answer'
    })
  }

  get service() {
    return this.transfer.handlers.instances.services()[0]
  }

  /** Returns `ok`, or the refusal code. */
  offer(id: number, change: Partial<PayloadOf<'OFFER'>> = {}): string {
    const identity = { instance: `i${id}`, instanceId: id, startedAtMs: id, version: '1' }
    const offer = { ...identity, names: ['orders.get'], key: '', isStopping: false, ...change }
    this.transfer.onPacket(`client/${id}`, packet('OFFER', offer))
    const [refusal] = this.take('ERROR')
    return refusal ? errorCodeOf(refusal.packet.payload.code) : this.take('OFFER_OK') && 'ok'
  }

  request(connId: number, change: Partial<PayloadOf<'REQUEST'>> = {}): void {
    const sequence = ++this.#sequence
    const plain = { name: 'orders.get', id: `${sequence}`, mode: 'once', timeoutMs: 4_000 } as const
    const request = { ...plain, data: Buffer.from('"content"'), ...change }
    this.client(connId, packet('REQUEST', request, { bootId: 9, sequence }))
  }

  errors(connId: number): string[] {
    return this.links.take(connId, 'ERROR').map(({ payload }) => errorCodeOf(payload.code))
  }
}

it('a key registers only the names of its scopes, and only while it is valid', () => {
  const h = new Harness()
  const expiresAtMs = h.env.wallMs() + 1_000
  h.keys(
    { name: 'a', scopes: ['handlers:orders'] },
    { name: 'b', scopes: ['tokens'] },
    { name: 'c', scopes: ['handlers'], expiresAtMs }
  )
  expect(h.offer(1, { key: 'f' })).toBe('API_KEY_INVALID')
  expect(h.offer(1, { key: 'b' })).toBe('SCOPE_MISSING')
  for (const name of ['ordersx.get', 'bank.orders', 'order']) {
    expect(h.offer(1, { key: 'a', names: ['orders.get', name] })).toBe('SCOPE_MISSING')
  }
  expect([h.offer(1, { key: 'a' }), h.offer(2, { key: 'c', names: ['x'] })]).toEqual(['ok', 'ok'])
  const connId = h.online()
  // A repeated offer cannot add a name.
  h.offer(1, { key: 'a', names: ['bank.pay'] })
  h.request(connId, { name: 'bank.pay' })
  h.pass(2_100)
  expect(h.errors(connId)).toEqual(['NO_HANDLER'])
  expect(h.offer(2, { key: 'c' })).toBe('API_KEY_EXPIRED')
  h.request(connId)
  h.keys()
  expect(h.errors(connId)).toEqual(['HANDLER_LOST'])
  expect(h.offer(1, { key: 'a' })).toBe('API_KEY_INVALID')
})

it('the instances of one key have a limit of handlers, which leaves room for other keys', () => {
  const h = new Harness()
  h.keys({ name: 'a', scopes: ['handlers'] }, { name: 'b', scopes: ['handlers'] })
  const names = Array.from({ length: 256 }, (_, i) => `orders.n${i}`)
  const answers = Array.from({ length: 17 }, (_, i) => h.offer(i + 1, { key: 'a', names }))
  expect(answers).toEqual([...Array(16).fill('ok'), 'OVERLOADED'])
  expect(h.offer(18, { key: 'b', names })).toBe('ok')
})

it('a key whose instances change all the time is slowed, and displaces no metrics', () => {
  const h = new Harness()
  h.keys({ name: 'a', scopes: ['handlers'] }, { name: 'b', scopes: ['handlers'] })
  expect(h.offer(1, { key: 'b' })).toBe('ok')
  const replace = (instanceId: number): string => {
    const names = Array.from({ length: 256 }, (_, i) => `n${instanceId}-${i}`)
    return h.offer(2, { key: 'a', instanceId, names })
  }
  const answers = Array.from({ length: 60 }, (_, i) => replace(10 + i))
  expect(answers).toEqual([...Array(48).fill('ok'), ...Array(12).fill('RATE_LIMITED')])
  expect(h.offer(3, { key: 'b' })).toBe('ok')
  expect(h.transfer.handlers.figures.has({ tenant: '', name: 'orders.get', version: '' })).toBe(
    true
  )
  h.pass(1_000)
  expect(replace(100)).toBe('ok')
})

it('a tenant has a limit of handlers and of their series, whatever keys it has', () => {
  const h = new Harness()
  h.keys(...['a', 'b'].map(name => ({ name, scopes: ['handlers'], tenant: 'acme' })))
  const names = Array.from({ length: 256 }, (_, i) => `orders.n${i}`)
  const offer = (id: number, key: string, version: string) => h.offer(id, { key, names, version })
  expect([offer(1, 'a', '1'), offer(2, 'a', '2'), offer(3, 'b', '2')]).toEqual(Array(3).fill('ok'))
  expect(offer(4, 'b', '3')).toBe('OVERLOADED')
  h.transfer.handlers.instances.remove('client/1')
  expect(offer(4, 'b', '3')).toBe('ok')
  const { figures } = h.transfer.handlers
  figures.of({ tenant: 'acme', name: 'orders.n0', version: '3' }, h.env.nowMs())
  expect(figures.all()).toHaveLength(768)
})

it.for([['tokens'], ['handlers:bank']])('an instance ends when its key has only %s', scopes => {
  const h = new Harness()
  h.keys({ name: 'a', scopes: ['handlers'] })
  h.offer(1, { key: 'a' })
  const connId = h.online()
  h.keys({ name: 'a', scopes })
  h.request(connId)
  expect(h.take('HANDLE')).toEqual([])
  expect(h.offer(1, { key: 'a' })).toBe('SCOPE_MISSING')
})

it('only a service of a node can name the user, and only the chosen instance can answer', () => {
  const h = new Harness()
  const connId = h.online()
  h.offer(1)
  h.offer(2, { names: ['other'] })
  h.request(connId)
  const [handle] = h.take('HANDLE')
  expect(handle!.packet.payload).toMatchObject({ uid: h.uid, deviceId: 'phone', tenant: '' })

  h.client(connId, handle!.packet)
  h.transfer.onPacket('client/2', handle!.packet)
  expect(h.errors(connId)).toEqual(['UNEXPECTED_PACKET'])
  expect(h.take('HANDLE')).toEqual([])

  h.transfer.onPacket('client/2', answer(handle!.packet, 'HANDLE_OK', done))
  expect(h.links.take(connId, 'REQUEST_OK')).toEqual([])
  h.reply(handle!, 'HANDLE_OK', done)
  expect(h.links.take(connId, 'REQUEST_OK')).toHaveLength(1)
  expect(h.records).toMatchObject([
    { name: 'orders.get', uid: h.uid, outcome: 'ok', instance: 'i1' }
  ])
  expect(JSON.stringify(h.records)).not.toMatch(/content|result|Buffer/)
})

it('an instance that never answers fills only its own queue, and no request is sent again', () => {
  const h = new Harness({ unackedPerConnection: 2 })
  const connId = h.online()
  h.offer(1)
  for (let i = 0; i < 33; i++) h.request(connId)
  expect(h.errors(connId)).toEqual(['OVERLOADED'])
  h.send(connId)
  expect(h.take('APPEND')).toHaveLength(1)
  h.pass(4_100)
  expect(h.take('HANDLE')).toHaveLength(32)
  expect(h.errors(connId)).toEqual(Array(32).fill('TIMEOUT'))
  expect(h.transfer.handlers.pending).toBe(0)
  h.pass(2_000)
  expect(h.transfer.handlers.instances.all()).toEqual([])
})

it('a request waits for an instance, and a stopping one gets no more', () => {
  const h = new Harness()
  const connId = h.online()
  h.request(connId)
  h.pass(1_000)
  h.offer(1)
  const [handle] = h.take('HANDLE')
  expect(handle!.packet.payload.timeoutMs).toBe(3_000)
  h.offer(1, { isStopping: true })
  h.request(connId)
  h.pass(2_100)
  h.reply(handle!, 'HANDLE_OK', done)
  expect(h.take('HANDLE')).toEqual([])
  expect(h.errors(connId)).toEqual(['NO_HANDLER'])
  expect(h.links.take(connId, 'REQUEST_OK')).toHaveLength(1)
  h.offer(1, { instanceId: 2 })
  h.request(connId)
  expect(h.take('HANDLE')).toHaveLength(1)
})

it('requests and results are charged to the budget of the user', () => {
  const h = new Harness({ readBytesPerSecond: 50_000 })
  const connId = h.online()
  h.offer(1)
  h.request(connId)
  h.reply(h.take('HANDLE')[0]!, 'HANDLE_OK', { ...done, data: Buffer.alloc(250_000) })
  h.request(connId)
  expect(h.errors(connId)).toEqual(['RATE_LIMITED'])
})

it('an instance cannot keep a request in a loop, or send a malformed refusal', () => {
  const h = new Harness()
  const connId = h.online()
  h.offer(1)
  h.request(connId)
  h.reply(h.take('HANDLE')[0]!, 'HANDLE_OK', { ...done, outcome: 'stranger' })
  h.request(connId)
  h.reply(h.take('HANDLE')[0]!, 'HANDLE_OK', { ...done, outcome: 'refused', reason: 'a\nb' })
  expect(h.errors(connId)).toEqual(['HANDLER_FAILED', 'HANDLER_FAILED'])
})

/** Answers the next HANDLE, and returns the target instance and the `accepts` value. */
function asked(h: Harness, outcome: PayloadOf<'HANDLE_OK'>['outcome']): string {
  const [handle] = h.take('HANDLE')
  h.reply(handle!, 'HANDLE_OK', { ...done, outcome })
  return `${handle!.to} ${handle!.packet.payload.accepts}`
}

it.for([
  ['is stopping', { isStopping: true }],
  ['has another version', { version: '2' }]
] as const)('a retry first reaches an instance that %s', ([, change]) => {
  const h = new Harness()
  const connId = h.online()
  h.offer(2)
  h.offer(1, { ...change, startedAtMs: 3 })
  const [lookUp, usual] = ['client/1 knownRequest', 'client/2 any']
  h.request(connId)
  expect(asked(h, 'done')).toBe(usual)
  h.request(connId, { mode: 'keyed' })
  expect(asked(h, 'done')).toBe(lookUp)
  h.request(connId, { mode: 'recover' })
  expect([asked(h, 'forgotten'), asked(h, 'done')]).toEqual(['client/2 knownRequest', lookUp])
  for (const outcome of ['forgotten', 'stranger'] as const) {
    h.request(connId, { mode: 'keyed' })
    expect([asked(h, outcome), asked(h, 'done')]).toEqual([lookUp, usual])
  }
  h.request(connId, { mode: 'keyed' })
  expect(asked(h, 'done')).toBe(usual)
  expect(h.links.take(connId, 'REQUEST_OK')).toHaveLength(6)
})

it('the only instance answers retries while it stops, and its end fails no new request', () => {
  const h = new Harness()
  const connId = h.online()
  h.offer(1, { isStopping: true })
  h.request(connId, { mode: 'recover' })
  expect(asked(h, 'done')).toBe('client/1 knownRequest')
  h.request(connId, { mode: 'keyed' })
  expect(h.take('HANDLE')).toHaveLength(1)
  h.transfer.handlers.instances.remove('client/1')
  h.offer(2)
  expect(asked(h, 'done')).toBe('client/2 any')
  expect(h.links.take(connId, 'REQUEST_OK')).toHaveLength(2)
})

const report = {
  hasAffinity: true,
  concurrency: 8,
  running: 0,
  requests: 0,
  failures: 0,
  guests: 0,
  peers: 0
}

/** Answers the look-ups as instances that do not know the request, and returns the next HANDLE. */
function placed(h: Harness) {
  for (;;) {
    const handle = h.take('HANDLE')[0]!
    if (handle.packet.payload.accepts === 'any') return handle
    h.reply(handle, 'HANDLE_OK', { ...done, outcome: 'forgotten' })
  }
}

function withInstances(change: Partial<typeof report> = {}) {
  const h = new Harness()
  for (const id of [1, 2, 3]) h.offer(id, { report: { ...report, ...change } })
  return { h, connId: h.online() }
}

it.for([
  ['keyed', ['HANDLER_LOST', 'HANDLER_CRASHED', 'HANDLER_CRASHED']],
  ['once', ['HANDLER_LOST', 'HANDLER_LOST', 'RATE_LIMITED']]
] as const)('%s requests that crash their instances end two of three', ([mode, errors]) => {
  const { h, connId } = withInstances()
  for (let i = 0; i < 3; i++) {
    h.request(connId, { mode, id: 'poison' })
    if (i < 2) h.transfer.onPeer(placed(h).to, false)
    h.pass(100)
  }
  expect(h.errors(connId)).toEqual(errors)
  expect(h.take('HANDLE')).toEqual([])
})

const uidsOfSet = (h: Harness): string[] =>
  Array.from({ length: 40 }, (_, i) => `u${i}`).filter(
    uid => h.view.owner(h.view.slotOf(uid))?.setId === 's1'
  )

it('a user whose requests crash instances after their answers is paused, and nobody else', () => {
  const h = new Harness()
  const connIds = uidsOfSet(h)
    .slice(0, 4)
    .map(uid => h.online(uid))
  const [culprit = 0, ...others] = connIds
  for (let id = 1; id <= 4; id++) {
    h.offer(id, { report })
    for (const connId of others) h.request(connId)
    h.take('HANDLE')
    h.pass(20)
    h.request(culprit)
    asked(h, 'done')
    h.transfer.onPeer(`client/${id}`, false)
    h.pass(100)
  }
  h.offer(5, { report })
  for (const connId of connIds) h.errors(connId)
  for (const connId of connIds) h.request(connId)
  expect(connIds.map(connId => h.errors(connId))).toEqual([['RATE_LIMITED'], [], [], []])
})

it.for(['once', 'keyed'] as const)('crashes of a canary count until its rollback: %s', mode => {
  const h = new Harness()
  const connId = h.online()
  const request = () => h.request(connId, { mode, id: 'poison' })
  h.change({ grey: [{ version: '2', percent: 100, uids: [], prefixes: [] }] })
  for (const id of [1, 2, 3]) h.offer(id, { report, version: id === 1 ? '1' : '2' })
  for (let i = 0; i < 2; i++) {
    request()
    h.transfer.onPeer(placed(h).to, false)
    h.pass(100)
  }
  h.errors(connId)
  request()
  expect(h.errors(connId)).toEqual([mode === 'once' ? 'RATE_LIMITED' : 'HANDLER_CRASHED'])
  h.change({ grey: [] })
  request()
  expect(h.errors(connId)).toEqual([])
  expect(placed(h).to).toBe('client/1')
})

it('a user whose requests block an instance again and again is paused', () => {
  const h = new Harness()
  const connId = h.online()
  for (let i = 0; i < 4; i++) {
    h.offer(1, { report })
    h.request(connId)
    h.pass(6_000)
  }
  h.offer(1, { report })
  h.request(connId)
  expect(h.errors(connId)).toEqual([...Array(4).fill('TIMEOUT'), 'RATE_LIMITED'])
})

it('a request overflows from a full instance, and its retry finds the result', () => {
  const { h, connId } = withInstances()
  h.request(connId, { mode: 'keyed' })
  const home = placed(h)
  const busy = { ...done, outcome: 'busy' } as const
  h.reply(home, 'HANDLE_OK', { ...busy, detail: { cause: 'full', retryAfterMs: 0 } })
  const host = placed(h)
  expect([host.to === home.to, host.packet.payload.isGuest]).toEqual([false, true])
  h.reply(host, 'HANDLE_OK', done)
  h.pass(100)
  h.request(connId, { mode: 'keyed', id: host.packet.payload.id })
  expect(asked(h, 'done')).toBe(`${host.to} knownRequest`)
  // A user who hits the per-user limit does not spill over to the other instances.
  h.request(connId)
  h.reply(placed(h), 'HANDLE_OK', { ...busy, detail: { cause: 'user', retryAfterMs: 0 } })
  expect(h.errors(connId)).toEqual(['OVERLOADED'])
})

it('failures of several users eject an instance, and those of one user do not', () => {
  const h = new Harness()
  h.offer(1, { report })
  const uids = uidsOfSet(h)
  const states = uids.slice(0, 3).map(uid => {
    const connId = h.online(uid)
    for (let i = 0; i < 6; i++) {
      h.request(connId)
      asked(h, 'failed')
    }
    return h.transfer.handlers.instances.all()[0]!.stateAt(h.env.now)
  })
  expect(states).toEqual(['up', 'up', 'ejected'])
  const first = h.transfer.handlers.instances.all()[0]!
  first.heard(h.env.now + 11_000)
  expect(first.shownStateAt(h.env.now + 11_000)).toBe('recovering')
  h.offer(2, { report })
  for (const uid of uids.slice(3)) {
    h.request(h.online(uid))
    expect(asked(h, 'done')).toBe('client/2 any')
  }
})

it('a returning gateway places no request until it has all instances again', () => {
  const h = new Harness()
  const connId = h.online()
  h.offer(1, { report: { ...report, peers: 2 } })
  h.request(connId, { mode: 'keyed' })
  h.pass(1_000)
  expect(h.take('HANDLE')).toEqual([])
  h.offer(2, { report: { ...report, peers: 2 } })
  expect(h.take('HANDLE')).toHaveLength(1)
})

it('without affinity, the requests of one user go where the load is least', () => {
  const { h, connId } = withInstances({ hasAffinity: false })
  for (let i = 0; i < 3; i++) h.request(connId)
  expect(new Set(h.take('HANDLE').map(({ to }) => to)).size).toBe(3)
})

it('data with too many values reaches no instance', () => {
  const { h, connId } = withInstances()
  h.request(connId, { data: Buffer.from(JSON.stringify(Array(20_000).fill([]))) })
  expect(h.errors(connId)).toEqual(['REQUEST_TOO_LARGE'])
})

const stable = { tenant: '', name: 'orders.get', version: '1' }

function withStable(fields: Partial<RoutingTable> = {}): Harness {
  const h = new Harness()
  h.change({ level: highestLevel, stableVersions: [stable], ...fields })
  return h
}

/** Whether the gateway asks for another stable version within 70 s of these offers. */
function promotes(h: Harness, offer: () => void): boolean {
  for (let i = 0; i < 70; i++) {
    offer()
    h.pass(1_000)
  }
  return h.take('STABLE_REPORT').length > 0
}

it.for([
  ['orders', false],
  ['', false],
  ['bank', true]
] as const)(
  'a version that is rejected for "%s" replaces a stable one: %s',
  ([service, isPromoted]) => {
    const h = withStable({ rejectedVersions: [{ service, version: '2' }] })
    expect(promotes(h, () => h.offer(2, { version: '2' }))).toBe(isPromoted)
    const table = h.view.table!
    // A report may have been sent before the rejection.
    expect(withStableChanges(table, [{ ...stable, from: '1', to: '2' }]) !== table).toBe(isPromoted)
    expect(withStableChanges(table, [{ ...stable, to: '2' }])).toMatchObject({
      stableVersions: [{ version: '2' }],
      rejectedVersions: isPromoted ? [{ service }] : undefined
    })
    h.offer(3, { version: '3' })
    expect(h.transfer.handlers.instances.poolsOf('orders.get', '')[0]!.members.version).toBe(
      isPromoted ? '2' : '3'
    )
  }
)

it('an endpoint that is down gets no request, and its version stays the stable one', () => {
  const h = withStable()
  const offer = () => {
    h.endpoint(1, 'status 502')
    h.endpoint(2, '', '2')
  }
  offer()
  h.request(h.online())
  expect(asked(h, 'done')).toBe('endpoint/2 any')
  expect(promotes(h, offer)).toBe(false)
  expect(h.service).toMatchObject({ desired: 2, healthy: 1 })
})

it('a lost instance is missing until it is replaced, and a drained one is not', () => {
  const h = withStable()
  for (const id of [1, 2, 3]) h.offer(id)
  h.offer(3, { isStopping: true })
  for (const id of [2, 3]) h.transfer.onPeer(`client/${id}`, false)
  expect(h.service).toMatchObject({ desired: 2, healthy: 1, missing: ['i2'] })
  h.offer(2)
  expect(h.service).toMatchObject({ desired: 2, healthy: 2, missing: [], restarts: 0 })
  for (const [id, next] of [
    [2, 4],
    [4, 5],
    [1, 6]
  ] as const) {
    h.transfer.onPeer(`client/${id}`, false)
    h.offer(next)
  }
  expect(h.service).toMatchObject({ desired: 2, healthy: 2, restarts: 2, restarted: 'i5' })
})

it('a user whose other requests succeed is not blamed for an instance in a crash loop', () => {
  const h = new Harness()
  const connId = h.online()
  for (let id = 1; id <= 8; id++) {
    h.offer(id, { report })
    h.request(connId)
    expect(h.errors(connId)).toEqual([])
    asked(h, 'done')
    h.pass(500)
    h.request(connId)
    h.transfer.onPeer(placed(h).to, false)
    expect(h.errors(connId)).toEqual(['HANDLER_LOST'])
    h.pass(100)
  }
})

it('harmless requests do not excuse a user whom the crashes follow to another instance', () => {
  const { h, connId } = withInstances()
  for (let i = 0; i < 2; i++) {
    h.request(connId)
    asked(h, 'done')
    h.pass(500)
    h.request(connId)
    h.transfer.onPeer(placed(h).to, false)
    h.pass(100)
  }
  h.request(connId)
  expect(h.errors(connId).at(-1)).toBe('RATE_LIMITED')
})

it.for(['drain', 'stop'])('a %s of the gateway lets a request at an endpoint finish', kind => {
  const h = new Harness()
  const connId = h.online()
  h.endpoint(1)
  h.request(connId, { timeoutMs: 10_000 })
  const open = placed(h)
  for (let i = 0; i < 6; i++) {
    if (kind === 'stop') expect(h.transfer.stopping()).toBe(false)
    else h.transfer.departure.drain(10, true)
    h.endpoint(1)
    h.pass(1_000)
  }
  expect(h.links.take(connId, 'RECONNECT')).toEqual([])
  h.request(connId)
  expect(h.errors(connId)).toEqual(['OVERLOADED'])
  h.reply(open, 'HANDLE_OK', done)
  expect(h.links.take(connId, 'REQUEST_OK')).toHaveLength(1)
  h.pass(100)
  expect(h.links.take(connId, 'RECONNECT')).toHaveLength(1)
})

function withEndpoints() {
  const h = withStable()
  const repair = () => {
    for (const id of [1, 2, 3]) h.endpoint(id)
  }
  repair()
  return { h, repair, connId: h.online() }
}

it('a key that crashes endpoints behind a proxy is stopped, with one attempt after a repair', () => {
  const { h, repair, connId } = withEndpoints()
  const request = () => h.request(connId, { mode: 'keyed', id: 'poison' })
  const detail = { cause: 'lost', retryAfterMs: 0 } as const
  for (const crashes of [2, 1, 0]) {
    for (let i = 0; i < crashes; i++) {
      request()
      const handle = placed(h)
      h.reply(handle, 'HANDLE_OK', { ...done, outcome: 'failed', detail })
      h.endpoint(Number(handle.to.at(-1)), 'status 502')
      h.pass(100)
    }
    request()
    expect(h.errors(connId)).toEqual([...Array(crashes).fill('HANDLER_FAILED'), 'HANDLER_CRASHED'])
    repair()
  }
})

it.for([
  ['no answer', 4_000, true],
  ['no answer', 100, true],
  ['status 503', 4_000, false]
] as const)('"%s" during requests of %d ms pauses their user: %s', ([problem, timeoutMs, is]) => {
  const h = new Harness()
  const uids = uidsOfSet(h).slice(0, 2)
  const connIds = uids.map(uid => h.online(uid))
  for (const id of [1, 2]) {
    for (const connId of connIds) {
      h.endpoint(id)
      h.request(connId, { timeoutMs })
      h.pass(300)
    }
    h.endpoint(id, problem)
    h.pass(100)
  }
  expect(h.transfer.handlers.pauses.map(({ uid }) => uid)).toEqual(is ? [uids[0]] : [])
})

const canary = { version: '2', percent: 0, uids: ['ann'], prefixes: [] }

it('a canary serves all users while the stable version is down, but is not promoted', () => {
  const h = withStable({ grey: [canary] })
  expect(promotes(h, () => h.offer(2, { version: '2' }))).toBe(false)
  h.request(h.online())
  expect(asked(h, 'done')).toBe('client/2 any')
})

it('each outage of an endpoint counts as a restart', () => {
  const { h, repair } = withEndpoints()
  for (let i = 0; i < 3; i++) {
    h.endpoint(2, 'ECONNREFUSED')
    repair()
  }
  expect(h.service).toMatchObject({ restarts: 3, restarted: 'e2' })
})

it('rejected and unused versions do not count as instances of their service', () => {
  const h = withStable({ grey: [canary], rejectedVersions: [{ service: '', version: '3' }] })
  for (const id of [1, 2, 3, 4]) h.offer(id, { version: `${id}` })
  expect(h.service).toMatchObject({ desired: 2, healthy: 2 })
})

it.for([
  ['1', 5, ['i2']],
  ['3', 5, ['i2']],
  ['2', 5, ['i1', 'i2']],
  ['1', 130, ['i1', 'i2']]
] as const)(
  'after a surge of version %s for %d s, %j are missing',
  ([version, seconds, missing]) => {
    const h = withStable({ grey: [canary] })
    for (let i = -10; i < seconds; i++) {
      for (const id of [1, 2]) h.offer(id)
      if (i >= 0) h.offer(3, { version })
      h.pass(1_000)
    }
    for (const id of [1, 2]) h.transfer.onPeer(`client/${id}`, false)
    expect(h.service).toMatchObject({ missing, restarts: 0 })
  }
)
