import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough, Readable } from 'node:stream'
import { noMetrics } from '@ringset/base'
import { type NodeConfig, storedFilePath } from '@ringset/control/config'
import { files as schema } from '@ringset/control/testing'
import { parseSession } from '@ringset/protocol'
import { teamRecords } from '@ringset/protocol/records'
import type { RoutingTable } from '@ringset/routing-table'
import { createClient } from '@ringset/sdk/client'
import { Files as ClientFiles } from '@ringset/sdk/internal/client'
import { codeOf } from '@ringset/test/support/codes.ts'
import { EntryHarness } from '@ringset/test/support/entry-harness.ts'
import { filesIn, pixel } from '@ringset/test/support/file-cluster.ts'
import { UserWorld } from '@ringset/test/support/user-world.ts'
import { afterEach, expect, it, vi } from 'vitest'
import { Records, taskRetryMs } from '../foundation/records/records.ts'
import { fileService } from './file-routes.ts'
import { markerName } from './file-store.ts'
import { Files, type FilesOptions } from './files.ts'
import { paced } from './paced-stream.ts'
import { S3Store } from './s3-store.ts'

const hourMs = 3_600_000
const closers: (() => unknown)[] = []
afterEach(async () => {
  vi.useRealTimers()
  for (const close of closers.splice(0)) await close()
})

/** The file service, backed by two scripted sets and a directory store. */
class FileWorld extends UserWorld {
  readonly directory = mkdtempSync(join(tmpdir(), 'ringset-files-'))
  readonly users = this.pair('s1')
  readonly files: Files
  readonly faults: string[] = []
  readonly #records: Records
  identity: Partial<RoutingTable> = {}

  constructor(settings: object = {}, nodes: NodeConfig[] = []) {
    super()
    const call = (async (key: string, kind: 'HISTORY_READ', payload: never) => {
      const answer = this.ask(this.leaderOf(key), kind, payload, this.routedBy(key))
      if (answer.kind === 'ERROR') throw new Error(codeOf(answer))
      return answer.payload
    }) as FilesOptions['call']
    const wallMs = () => this.leader('s1').env.wallMs()
    this.#records = new Records({ call: call as never, wallMs })
    // An erasure also writes a task for the team service.
    this.#records.onDue(this.#records.collection(teamRecords.creationReview), async () => {})
    this.files = new Files({
      call,
      checkUpload: async () => {},
      records: this.#records,
      clock: { wallMs, nowMs: wallMs },
      metrics: { ...noMetrics, finished: (_, fault) => fault && this.faults.push(fault) },
      entryHost: 'm1',
      config: { files: schema.parse({ reserveBytes: 0, ...settings }), nodes },
      table: () => ({ ...this.view.table!, ...this.identity }),
      onTakenOver: () => {},
      filesFolder: join(this.directory, 'files'),
      tokenKeys: { value: [Buffer.alloc(32)], onChange() {} }
    })
    this.files.catalog.handleTasks()
    closers.push(() => rmSync(this.directory, { recursive: true }))
  }

  get stored(): string[] {
    return filesIn(this.directory)
  }

  /** Begins an upload of the first user. */
  async begin(content: Readable, sizeBytes: number, type = 'image/png') {
    const { ann, session } = this.users
    const id = await this.files.reserve(ann, { session, name: 'a', type, sizeBytes })
    const ref = { session, id }
    return { ref, done: this.files.receive(ann, ref, { content, sizeBytes, onProgress() {} }) }
  }

  async upload(bytes = pixel, type?: string) {
    const { ref, done } = await this.begin(Readable.from([bytes]), bytes.length, type)
    await done
    return ref
  }

  /** An upload whose first bytes are in the folder. */
  async halfUpload() {
    const content = new PassThrough()
    const before = this.stored.length
    const begun = await this.begin(content, 10_000)
    content.write(Buffer.alloc(5_000))
    await expect.poll(() => this.stored).toHaveLength(before + 1)
    return { ...begun, content }
  }

  sendFile(id: string) {
    const message = this.message(this.users.ann, this.users.session, '')
    return this.request('APPEND', { ...message, header: { ...message.header, files: [id] } })
  }

  async runDue(): Promise<void> {
    for (const setId of ['s1', 's2']) {
      const find = async (after: string) =>
        this.ask(this.leader(setId).endpoint, 'RECORDS_DUE', { after }, {}).payload as never
      await this.#records.runDue(find, () => {})
    }
  }

  /**
   * All records except the store's record, the record of the newest message with files, and the
   * revocation log.
   */
  get records(): string[] {
    const keys = ['s1', 's2'].flatMap(setId => this.rowsWith(setId, '/record/'))
    return keys.filter(key => !/file-(session|store)|\/revocation(-count)?\//.test(key))
  }
}

it('blames the store for a lost file, unless it was deleted or given up, or is not readable', async () => {
  const world = new FileWorld()
  const { ann, bob } = world.users
  const { files } = world
  const [lost, deleted] = [await world.upload(), await world.upload()]
  await files.address(ann, lost, false)
  rmSync(storedFilePath(files.folder!.directory, lost.id))
  await expect(files.address(bob, lost, false)).rejects.toMatchObject({ code: 'FILE_NOT_FOUND' })
  vi.spyOn(files.folder!, 'sizeOf').mockImplementationOnce(async () => {
    await files.discard(ann, deleted)
    return undefined
  })
  await files.address(ann, deleted, false)
  expect(world.faults).toEqual([])
  await files.address(ann, lost, false)
  expect(world.faults).toEqual(['file-store'])
  await files.catalog.markLost(lost)
  await files.address(ann, lost, false)
  expect(world.faults).toEqual(['file-store'])
})

it('a recall deletes a file after a slot move, a change of the leader and a failure of the store', async () => {
  const world = new FileWorld()
  const { ann, bob, session } = world.users
  const ref = await world.upload()
  world.sendFile(ref.id)
  world.move(parseSession(session).routingKey, 's2')
  await world.files.address(bob, ref, false)
  world.send(ann, session, '', 'recall', 1)
  await expect(world.files.address(undefined, ref, false)).rejects.toMatchObject({
    code: 'FILE_NOT_FOUND'
  })
  world.move(parseSession(session).routingKey, 's1')
  world.lead('s1', 2)
  vi.spyOn(world.files.folder!, 'remove').mockRejectedValueOnce(new Error('the disk has failed'))
  await world.runDue()
  expect(world.stored).toEqual([ref.id])
  world.pass(taskRetryMs + 1_000)
  await world.runDue()
  expect([world.stored, world.records]).toEqual([[], []])
})

it('unsent, unstarted and crashed uploads are deleted, and a sent one stays', async () => {
  const world = new FileWorld({ unsentMs: 1_000, uploadMs: hourMs })
  const { ann, session } = world.users
  const sent = await world.upload()
  const unsent = await world.upload()
  world.sendFile(sent.id)
  await world.files.reserve(ann, { session, name: 'a', type: 'a/b', sizeBytes: 1 })
  world.files.settings.uploadMs = 10_000
  const crashed = await world.halfUpload()
  world.pass(1_000)
  await world.runDue()
  expect(world.stored.sort()).toEqual([sent.id, crashed.ref.id].sort())
  expect([unsent, crashed.ref].map(({ id }) => world.sendFile(id))).toEqual(
    Array(2).fill('FILE_NOT_ATTACHABLE')
  )
  world.pass(130_000)
  await world.runDue()
  expect(world.stored).toEqual([sent.id])
  expect((await world.files.limits(ann)).usedBytes).toBe(16 * 1024)
  crashed.content.destroy()
  await expect(crashed.done).rejects.toThrow()
})

it('an upload that is discarded during its transfer leaves nothing', async () => {
  const world = new FileWorld()
  const { ref, done, content } = await world.halfUpload()
  await world.files.discard(world.users.ann, ref)
  content.end(Buffer.alloc(5_000))
  await expect(done).rejects.toMatchObject({ code: 'FILE_NOT_FOUND' })
  expect([world.stored, world.records]).toEqual([[], []])
})

it('a blocked user and one who has cleared the conversation get no address', async () => {
  const world = new FileWorld()
  const { ann, bob, session } = world.users
  world.change(bob, session, { blocked: true })
  const ref = await world.upload()
  world.sendFile(ref.id)
  await world.files.address(ann, ref, false)
  world.change(ann, session, { clearedTo: 1 })
  for (const uid of [ann, bob]) {
    await expect(world.files.address(uid, ref, false)).rejects.toMatchObject({
      code: 'FILE_NOT_FOUND'
    })
  }
})

it('an erasure in a trial ends, and its deletions wait for the takeover', async () => {
  const world = new FileWorld({ folder: '/shared' })
  const { ann } = world.users
  const { id } = await world.upload()
  world.identity = { lineage: { mode: 'trial', ancestors: [] } }
  const erase = { uid: ann, session: '', from: 0, inArchive: false }
  world.ask(world.leaderOf(ann), 'ERASE', erase, world.routedBy(ann), 'client/a')
  world.pass(3_000)
  await world.runDue()
  await world.runDue()
  expect([world.stored, world.records.filter(key => !key.includes(`s/file/${id}`))]).toEqual([
    [id],
    []
  ])
  world.identity = {}
  world.pass(taskRetryMs + 1_000)
  await world.runDue()
  expect([world.stored, world.records]).toEqual([[], []])
})

it('an address expires', async () => {
  const world = new FileWorld({ addressMs: 2_000 })
  const ref = await world.upload()
  const { url } = await world.files.address(world.users.ann, ref, false)
  const query = Object.fromEntries(new URL(url, 'http://a').searchParams) as never
  world.files.folder!.verify(ref.id, query)
  expect(() => world.files.folder!.verify('0'.repeat(32), query)).toThrow('is invalid')
  world.pass(2_000)
  expect(() => world.files.folder!.verify(ref.id, query)).toThrow('expired')
})

const entryOn = (host: string) => ({ host, roles: [{ role: 'entry' }] }) as NodeConfig

it.each([
  ['FILE_TYPE_REFUSED', { types: ['image/*'] }, [], 'text/html'],
  ['FILE_TYPE_REFUSED', { types: ['image/*'] }, [], 'image/png'],
  ['FILE_STORE_FAILED', { reserveBytes: 2 ** 50 }, [], 'text/html'],
  ['FILE_UPLOADS_OFF', { enabled: false }, [], 'text/html'],
  ['FILE_STORE_MISSING', {}, [entryOn('a'), entryOn('b')], 'text/html']
])('%s with %o leaves nothing', async (code, settings, nodes, type) => {
  const world = new FileWorld(settings, nodes)
  await expect(world.upload(Buffer.from('<html>'), type)).rejects.toMatchObject({ code })
  expect([world.stored, world.records]).toEqual([[], []])
})

it('a transfer ends when it is too slow for one window', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const source = new PassThrough()
  const content = paced(source, { onProgress() {} }).resume()
  const send = async (sizeBytes: number): Promise<void> => {
    await vi.advanceTimersByTimeAsync(14_000)
    source.write(Buffer.alloc(sizeBytes))
    await new Promise(setImmediate)
  }
  const half = 15 * 4_096
  for (const sizeBytes of [half, half, half, half, half - 1, half - 1]) await send(sizeBytes)
  expect(content.errored).toBeNull()
  await send(half - 1)
  expect(content.errored).toMatchObject({ code: 'TRANSFER_TOO_SLOW' })
})

it('an upload outlives the timeout of other requests, and gets a code at its own', async () => {
  const world = new FileWorld({ uploadMs: 1_000 })
  const { ann, session } = world.users
  const harness = new EntryHarness()
  harness.limits = { ...harness.limits, requestMs: 300 }
  harness.services = [fileService(world.files)]
  const url = await harness.start({})
  closers.push(() => harness.close())
  const id = await world.files.reserve(ann, { session, name: 'a', type: 'a/b', sizeBytes: 10_000 })
  const headers = {
    ...harness.bearer(ann),
    'content-type': 'application/octet-stream',
    'content-length': 10_000
  }
  const status = await new Promise((resolve, reject) => {
    request(`${url}/v1/files/${id}?session=${session}`, { method: 'PUT', headers })
      .on('response', answer => resolve(answer.statusCode))
      .on('error', reject)
      .write(Buffer.alloc(5_000))
  })
  expect([status, world.stored, world.records]).toEqual([408, [], []])
})

it.each([{ downloadsPerMinute: 1 }, { downloadBytesPerMinute: 1_024 }])(
  'all signed addresses of a user share %o',
  async settings => {
    const world = new FileWorld(settings)
    const { ann, bob } = world.users
    const harness = new EntryHarness()
    harness.services = [fileService(world.files)]
    const entry = await harness.start({})
    closers.push(() => harness.close())
    const ref = await world.upload(Buffer.alloc(5_000))
    world.sendFile(ref.id)
    const status = async (uid: string, change = (url: string) => url) => {
      const answer = await fetch(entry + change((await world.files.address(uid, ref, true)).url))
      await answer.arrayBuffer()
      return answer.status
    }
    expect([await status(ann), await status(ann), await status(bob)]).toEqual([200, 429, 200])
    expect(await status(ann, url => url.replace(/&reader=\w+/, ''))).toBe(403)
  }
)

/**
 * An S3 store that returns these statuses in turn, and then succeeds. A status of 0 resets the
 * connection.
 */
async function unreliableStore(statuses: number[]) {
  const requests: string[] = []
  const text = JSON.stringify({ family: [new UserWorld().view.table!.clusterId], term: 0 })
  const marker = { text, etag: 1, methods: [] as string[] }
  const server = createServer((request, response) => {
    if (request.url!.endsWith(markerName)) {
      marker.methods.push(request.method!)
      return void response.setHeader('etag', `"${marker.etag}"`).end(marker.text)
    }
    if (request.url!.includes('list-type'))
      return void response.end('<ListBucketResult><Name>files</Name></ListBucketResult>')
    const status = statuses.shift() ?? 200
    requests.push(`${request.headers['x-amz-copy-source'] ? 'COPY' : request.method} ${status}`)
    if (status === 0) request.socket.destroy()
    else if (status === 200) request.resume().on('end', () => response.end())
    else response.writeHead(status).end()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const directory = mkdtempSync(join(tmpdir(), 'ringset-s3-'))
  const credentialsFile = join(directory, 'key')
  writeFileSync(credentialsFile, 'id\nsecret\n')
  closers.push(() => {
    server.close().closeAllConnections()
    rmSync(directory, { recursive: true })
  })
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/files`
  return { s3: { url, credentialsFile }, requests, marker }
}

it('the bytes of the marker are read again only after it has changed', async () => {
  const { s3, marker } = await unreliableStore([])
  const store = new S3Store(schema.parse({ s3 }).s3)
  expect([await store.readMarker(), await store.readMarker()]).toEqual([marker.text, marker.text])
  Object.assign(marker, { text: 'another owner', etag: 2 })
  expect(await store.readMarker()).toBe('another owner')
  expect(marker.methods).toEqual(['GET', 'HEAD', 'HEAD', 'GET'])
})

it('requests are repeated after a temporary failure of S3, and not after a refusal', async () => {
  const { s3, requests } = await unreliableStore([500, 503, 200, 200, 0, 200, 403])
  const world = new FileWorld({ s3 })
  const { ann: uid, session } = world.users
  const harness = new EntryHarness()
  harness.services = [fileService(world.files)]
  const token = harness.bearer(uid).authorization.slice('Bearer '.length)
  const client = createClient({ uid, token, entry: await harness.start({}) })
  closers.push(() => client.close().then(() => harness.close()))
  const files = new ClientFiles(client)
  const data = new Blob([Buffer.alloc(500_000)])
  await files.copy(session, [await files.upload(session, data)], session)
  await expect(files.upload(session, data)).rejects.toMatchObject({ code: 'FILE_STORE_FAILED' })
  expect(requests.join(', ')).toBe(
    'PUT 500, DELETE 503, DELETE 200, PUT 200, COPY 0, COPY 200, PUT 403, DELETE 200'
  )
  expect((await files.limits()).usedBytes).toBe(2 * data.size)
})

it('a download is repeated while its server restarts, and not after a refusal', async () => {
  const statuses = [0, 503, 200, 404]
  const server = createServer((request, response) => {
    const status = statuses.shift()!
    if (status === 0) request.socket.destroy()
    else response.writeHead(status).end('notes')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  closers.push(() => server.close().closeAllConnections())
  const entry = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const sign = vi.fn(async () => ({ url: '/signed', expiresInMs: hourMs }))
  const files = new ClientFiles({ uid: 'ann', entry, request: sign as never })
  const download = () => files.download({ to: 'bob' }, { id: '0'.repeat(32) })
  expect(await (await download()).text()).toBe('notes')
  await expect(download()).rejects.toMatchObject({ code: 'FILE_NOT_FOUND' })
  // A new address may name another entry point.
  expect(sign).toHaveBeenCalledTimes(3)
})
