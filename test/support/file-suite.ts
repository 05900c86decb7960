import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { type ClientRequest, type IncomingMessage, request } from 'node:http'
import { json } from 'node:stream/consumers'
import { p2pSession } from '@ringset/protocol'
import type { MessageItem } from '@ringset/sdk/internal/client'
import { expect, it } from 'vitest'
import { eventually } from './eventually.ts'
import { type FileCluster, type FileUser, pixel } from './file-cluster.ts'

const mib = 1024 * 1024
/** The value of `files` that the suite needs. */
export const suiteSettings = { maxBytes: 8 * mib, bytesPerUser: 10 * mib, reserveBytes: 0 }

const until = (what: string, look: () => Promise<boolean>) => eventually(what, 15_000, look)
const untilQuotaFree = ({ files }: FileUser) =>
  until('the quota is free', async () => (await files.limits()).usedBytes === 0)
const refusal = (code: string) => expect.objectContaining({ code })
export const picture = (): File => new File([pixel], 'dot.png', { type: 'image/png' })

/** An upload whose bytes the test writes itself. */
async function beginUpload(
  { test }: FileCluster,
  { uid, client }: FileUser,
  {
    session,
    sizeBytes,
    sentBytes = sizeBytes
  }: { session: string; sizeBytes: number; sentBytes?: number }
): Promise<{ id: string; put: ClientRequest; code: Promise<string> }> {
  const body = { session, name: 'raw', type: 'text/plain', sizeBytes }
  const { id } = await client.request<{ id: string }>('POST', 'files', { body })
  const headers = {
    authorization: `Bearer ${test.token(uid)}`,
    'content-type': 'application/octet-stream',
    'content-length': sentBytes
  }
  const put = request(`${client.entry}/v1/files/${id}?session=${session}`, {
    method: 'PUT',
    headers
  })
  const code = once(put, 'response').then(
    async ([answer]: IncomingMessage[]) =>
      answer!.statusCode === 204 ? 'stored' : ((await json(answer!)) as { code: string }).code,
    () => 'no answer'
  )
  return { id, put, code }
}

/** The tests that apply to every store. @param stored the ids of the files in the store. */
export function fileSuite(cluster: () => FileCluster, stored: () => Promise<string[]>): void {
  let tests = 0
  /** Three new users. The second one uses the other entry point. */
  const users = async () => {
    const { user, entries } = cluster()
    const n = ++tests
    const all = [user(`ann${n}`), user(`bob${n}`, entries[1]), user(`cid${n}`)] as const
    const [ann, bob, cid] = await Promise.all(all)
    return { ann, bob, cid, session: p2pSession(ann.uid, bob.uid), group: `team${n}` }
  }
  const sendPicture = async ({ client, files }: FileUser, session: string) => {
    const thumbnail = { data: picture(), width: 1, height: 1 }
    const file = await files.upload(session, picture(), { width: 1, height: 1, thumbnail })
    const { msgid } = await client.send(session, { text: '', files: [file] })
    return { file, msgid, ids: [file.id, file.thumbnail!.id] }
  }
  const left = async (ids: readonly string[]) => (await stored()).filter(id => ids.includes(id))
  const untilDeleted = (ids: readonly string[]) =>
    until('the files are deleted', async () => (await left(ids)).length === 0)
  const notFound = refusal('FILE_NOT_FOUND')
  /** Bypasses the SDK's cache. */
  const address = ({ client }: FileUser, session: string, id: string) =>
    client.request('GET', `files/${id}`, { query: { session } })

  it.concurrent('a member downloads a file and its ranges, and other users get no address', async () => {
    const { ann, bob, cid, session } = await users()
    const bytes = randomBytes(3 * mib)
    const progress: number[] = []
    const onProgress = ({ sentBytes }: { sentBytes: number }) => void progress.push(sentBytes)
    const file = await ann.files.upload(session, new Blob([bytes]), {
      name: 'Bär 1+1.bin',
      onProgress
    })
    expect(progress.at(-1)).toBe(bytes.length)
    await expect(address(bob, session, file.id)).rejects.toEqual(notFound)
    await ann.client.send(session, { text: 'here', files: [file] })
    expect((await bob.client.history(session)).messages[0]!.content.files).toEqual([file])

    const whole = await bob.files.download(session, file)
    expect(whole.headers.get('content-disposition')).toMatch(/^attachment.*B%C3%A4r%201%2B1.bin/)
    expect(Buffer.from(await whole.arrayBuffer()).equals(bytes)).toBe(true)
    const renamed = { ...file, name: 'plan.pdf' }
    const { url } = await bob.files.address(session, renamed)
    const part = await fetch(url, { headers: { range: 'bytes=10-19' } })
    expect(part.headers.get('content-disposition')).toMatch(/''plan\.pdf$/)
    expect([part.status, Buffer.from(await part.arrayBuffer())]).toEqual([
      206,
      bytes.subarray(10, 20)
    ])
    for (const forged of [url.replace('octet-stream', 'html'), url.split('?')[0]!]) {
      expect((await fetch(forged)).ok).toBe(false)
    }
    await expect(address(cid, session, file.id)).rejects.toEqual(notFound)
    await expect(address(cid, p2pSession(ann.uid, cid.uid), file.id)).rejects.toEqual(notFound)
  })

  it.concurrent('only content that cannot have a script is served inline, whatever its declared type', async () => {
    const { ann, session } = await users()
    const served = async (content: string | Buffer, type: string) => {
      const file = await ann.files.upload(session, new Blob([content], { type }))
      const { headers } = await ann.files.download(session, file)
      return `${headers.get('content-type')} ${headers.get('content-disposition')?.split(';')[0]}`
    }
    const saved = 'application/octet-stream attachment'
    expect(await served(pixel, 'text/html')).toBe('image/png inline')
    expect(await served('<script>alert(1)</script>', 'image/png')).toBe(saved)
    expect(await served('<svg xmlns="http://www.w3.org/2000/svg"/>', 'image/svg+xml')).toBe(saved)
    expect(await served('', 'text/plain')).toBe(saved)
  })

  it.concurrent('files and thumbnails of a group need the right to read their message', async () => {
    const { ann, bob, cid, group } = await users()
    const session = `group/${group}`
    await ann.client.group(group).create({ members: [bob.uid] })
    const early = await sendPicture(ann, session)
    await expect(cid.files.upload(session, picture())).rejects.toEqual(refusal('FORBIDDEN'))
    await ann.client.group(group).remove([bob.uid])
    await ann.client.group(group).add([cid.uid])
    const late = await sendPicture(ann, session)
    for (const [user, readable, hidden] of [
      [bob, early, late],
      [cid, late, early]
    ] as const) {
      for (const id of readable.ids) await address(user, session, id)
      for (const id of hidden.ids)
        await expect(address(user, session, id)).rejects.toEqual(notFound)
    }
    await ann.client.group(group).dissolve()
    // A task that is due later has run.
    const other = await sendPicture(ann, p2pSession(ann.client.uid, bob.client.uid))
    await ann.client.recall({ to: bob.client.uid }, other.msgid)
    await untilDeleted(other.ids)
    for (const id of [...early.ids, ...late.ids]) await address(ann, session, id)
    await ann.client.recall(session, late.msgid)
    await untilDeleted(late.ids)
  })

  it.concurrent('an upload cannot be replaced, used twice, or attached or deleted by another user', async () => {
    const { ann, bob, cid, session } = await users()
    const file = await ann.files.upload(session, picture())
    const content = { text: '', files: [file] }
    const unattachable = refusal('FILE_NOT_ATTACHABLE')
    const again = {
      query: { session },
      body: new Blob([pixel], { type: 'application/octet-stream' })
    }
    await expect(ann.client.request('PUT', `files/${file.id}`, again)).rejects.toEqual(
      refusal('FILE_ALREADY_USED')
    )
    await expect(bob.client.send(session, content)).rejects.toEqual(unattachable)
    await expect(ann.client.send({ to: cid.uid }, content)).rejects.toEqual(unattachable)
    await expect(bob.files.discard(session, file)).rejects.toEqual(notFound)
    await ann.client.send(session, content, { key: 'once' })
    expect(await ann.client.send(session, content, { key: 'once' })).toMatchObject({
      duplicate: true
    })
    await expect(ann.client.send(session, content)).rejects.toEqual(unattachable)
    await expect(ann.files.discard(session, file)).rejects.toEqual(refusal('FILE_ALREADY_USED'))
    expect(await left([file.id])).toEqual([file.id])
  })

  it.concurrent('a recall deletes the bytes and frees the quota, and a forwarded copy stays', async () => {
    const { ann, bob, cid, session } = await users()
    const { file, msgid, ids } = await sendPicture(ann, session)
    await expect(cid.files.copy(session, [file], { to: cid.uid })).rejects.toEqual(notFound)
    const { content, type, body, from, atMs } = (await bob.client.history(session)).messages[0]!
    const item = { kind: 'message', content, type, body, from, atMs } as MessageItem
    const sent = await bob.client.conversation(session).forward(item, { to: cid.uid })
    await expect(address(cid, session, file.id)).rejects.toEqual(notFound)

    await ann.client.recall(session, msgid)
    await expect(address(bob, session, file.id)).rejects.toEqual(notFound)
    await untilDeleted(ids)
    await untilQuotaFree(ann)
    const copy = (await cid.client.history(sent.session)).messages[0]!.content.files![0]!
    for (const part of [copy, copy.thumbnail!]) {
      const answer = await cid.files.download(sent.session, part)
      expect(Buffer.from(await answer.arrayBuffer())).toEqual(pixel)
    }
  })

  it.concurrent('the files of expired messages are deleted', async () => {
    const { ann, session } = await users()
    const past = await sendPicture(ann, session)
    await ann.client.setRetention(session, { maxCount: 1 })
    const first = await sendPicture(ann, session)
    const second = await sendPicture(ann, session)
    const third = await sendPicture(ann, session)
    await untilDeleted([...first.ids, ...second.ids])
    expect(await left([...past.ids, ...third.ids])).toHaveLength(4)
  })

  it.concurrent('an erasure deletes the sent and the unsent files of the user, and no others', async () => {
    const { ann, bob, session } = await users()
    const own = await sendPicture(ann, session)
    const other = await sendPicture(bob, session)
    const unsent = await ann.files.upload(session, picture())
    await ann.client.close()
    await cluster().test.logicClient().eraseUser(ann.uid)
    await untilDeleted([...own.ids, unsent.id])
    expect((await bob.files.download(session, other.file)).ok).toBe(true)
  })

  it.concurrent('limits are answered with a code, and refused or aborted uploads leave nothing', async () => {
    const { ann, session } = await users()
    const upload = (sizeBytes: number) =>
      ann.files.upload(session, new Blob([Buffer.alloc(sizeBytes)]))
    await expect(upload(9 * mib)).rejects.toEqual(refusal('FILE_TOO_LARGE'))
    const many = await Promise.all(Array.from({ length: 12 }, () => upload(100_000)))
    for (const file of many) await ann.files.discard(session, file)
    const results = await Promise.allSettled([upload(6 * mib), upload(6 * mib)])
    expect(results.find(({ status }) => status === 'rejected')).toMatchObject({
      reason: { code: 'FILE_QUOTA_EXCEEDED' }
    })
    await ann.files.discard(session, results.find(result => result.status === 'fulfilled')!.value)

    const larger = await beginUpload(cluster(), ann, { session, sizeBytes: 10, sentBytes: 4 * mib })
    larger.put.end(Buffer.alloc(4 * mib))
    expect(await larger.code).toBe('FILE_TOO_LARGE')
    const aborted = await beginUpload(cluster(), ann, { session, sizeBytes: 8 * mib })
    await new Promise(done => aborted.put.write(Buffer.alloc(7 * mib), done))
    aborted.put.destroy()
    const stop = new AbortController()
    const cancelled = ann.files.upload(session, new Blob([Buffer.alloc(mib)]), {
      signal: stop.signal,
      onProgress: () => stop.abort()
    })
    await expect(cancelled).rejects.toEqual(refusal('CANCELLED'))
    await untilQuotaFree(ann)
    expect(await left([larger.id, aborted.id])).toEqual([])
  })
}
