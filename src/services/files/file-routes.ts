import { timingSafeEqual } from 'node:crypto'
import send from '@fastify/send'
import { networkOf, RingsetError } from '@ringset/base'
import { storedFilePath } from '@ringset/control/config'
import { Limiter, type LimiterEnv } from '@ringset/limits'
import { fileIdPattern, fileLimits, readSession } from '@ringset/protocol'
import { hardLimits } from '@ringset/protocol/packets'
import type { FastifyReply, FastifyRequest } from 'fastify'
import { z } from 'zod'
import type { ExamineField } from '../foundation/routes/examine-field.ts'
import type { EntryContext, EntryService } from '../foundation/routes/service.ts'
import type { FileRef } from './file-catalog.ts'
import type { Files } from './files.ts'
import type { FolderStore } from './folder-store.ts'
import type { OwnedStore } from './owned-store.ts'
import { paced } from './paced-stream.ts'

const session = z
  .string()
  .max(hardLimits.sessionBytes)
  .refine(id => readSession(id) !== undefined, { error: 'is not a valid conversation id' })
  .describe('The conversation, such as `p2p/ann/bob` or `group/team`.')
const withId = z.object({ id: z.string().regex(fileIdPattern) })
const ofFile = {
  path: '/files/:id',
  access: 'guest',
  params: withId,
  query: z.object({ session })
} as const

const fileName = z
  .string()
  .min(1)
  .refine(name => Buffer.byteLength(name) <= fileLimits.nameBytes, { error: 'is too long' })
  .describe(`At most ${fileLimits.nameBytes} bytes.`)
const newFile = z.object({
  session,
  name: fileName,
  type: z
    .string()
    .max(fileLimits.typeBytes)
    .regex(/^[ -~]+$/)
    .describe('A media type.'),
  sizeBytes: z.int().min(0)
})

const limits = z.object({
  enabled: z.boolean().describe('False if uploads are disabled.'),
  maxBytes: z.int(),
  types: z.array(z.string()).describe('Accepted types or families; empty for all.'),
  usedBytes: z.int(),
  quotaBytes: z.int().describe('0: no limit.')
})

const address = z.object({
  url: z
    .string()
    .describe('A signed URL. If it begins with a slash, it is relative to the entry point.'),
  expiresInMs: z.int()
})

/** How often the store's owner is checked, so that even an idle cluster notices a takeover. */
const ownerPollMs = 10_000

/** Whether the API key or bot key with this hash may still upload a file for this user. */
type MayUpload = (keyHash: string, uid: string) => Promise<boolean>

/** The file routes. The entry point also deletes files that are due for deletion. */
export function fileService(
  files: Files,
  examine?: ExamineField,
  mayUpload?: MayUpload
): EntryService {
  return context => {
    files.catalog.handleTasks()
    if (files.store?.isShared) watchOwner(context, files.store)
    addUploads(context, files, examine)
    addContents(context, files, mayUpload)
    addDownloads(context, files)
  }
}

function watchOwner({ routes }: EntryContext, store: OwnedStore): void {
  // Ignore failures here, because uploads, tasks and `ringset doctor` report them.
  const timer = setInterval(() => store.check().catch(() => {}), ownerPollMs).unref()
  routes.app.addHook('onClose', async () => clearInterval(timer))
}

function addUploads({ routes }: EntryContext, files: Files, examine?: ExamineField): void {
  const access = 'guest'
  routes.add(
    {
      method: 'GET',
      path: '/files/limits',
      access,
      summary: 'Which files the user may upload',
      answer: limits
    },
    ({ caller }) => files.limits(caller.uid)
  )
  routes.add(
    {
      method: 'POST',
      path: '/files',
      access,
      summary: 'Start an upload',
      body: newFile,
      answer: withId
    },
    async ({ caller, body }) => ({ id: await files.reserve(caller.uid, body, examine) })
  )
  routes.add(
    {
      ...ofFile,
      method: 'DELETE',
      statuses: { 204: 'The upload was deleted.' },
      summary: "Delete one of the user's uploads that is not attached to a message"
    },
    async ({ caller, params, query, reply }) => {
      await files.discard(caller.uid, { ...params, ...query })
      return reply.code(204).send()
    }
  )
  routes.add(
    {
      method: 'POST',
      path: '/files/:id/copies',
      access,
      params: withId,
      answer: withId,
      summary: 'Copy a file that the user can read into an upload for another conversation',
      body: z.object({ session, to: session })
    },
    async ({ caller, params, body }) => ({
      id: await files.copy(caller.uid, { ...params, session: body.session }, body.to)
    })
  )
}

function addContents(
  { routes, callers, extendDeadline }: EntryContext,
  files: Files,
  mayUpload?: MayUpload
): void {
  // The handler reads the stream itself.
  routes.app.addContentTypeParser('application/octet-stream', (_, __, done) => done(null))
  const receive = async (
    uid: string,
    ref: FileRef,
    request: FastifyRequest,
    reply: FastifyReply
  ) => {
    const { raw: content, headers } = request
    if (headers['content-length'] === undefined || request.body !== undefined) {
      const text = 'an upload needs a Content-Length, and the type application/octet-stream'
      throw new RingsetError('BAD_REQUEST', text)
    }
    const sizeBytes = Number(headers['content-length'])
    const upload = { content, sizeBytes, onProgress: () => extendDeadline(request) }
    // Drain the rest of the body, because browsers read an error response only after sending the
    // whole request.
    await files.receive(uid, ref, upload).finally(() => content.unpipe().resume())
    return reply.code(204).send()
  }
  const put = { ...ofFile, method: 'PUT', statuses: { 204: 'The content is stored.' } } as const
  routes.add(
    { ...put, summary: 'Send the content of an upload, as application/octet-stream' },
    ({ caller, params, query, request, reply }) =>
      receive(caller.uid, { ...params, ...query }, request, reply)
  )
  routes.add(
    {
      ...put,
      path: '/files/:id/content',
      access: 'custom',
      summary: 'Send the content of an upload started through the server API',
      query: z.object({
        session,
        uid: z.string().max(64),
        key: z.string().max(64).optional().describe('The hash of the key that started the upload.'),
        signature: z.string().regex(/^[0-9a-f]{64}$/)
      })
    },
    async ({ params: { id }, query, request, reply }) => {
      const { session, uid, key, signature } = query
      const isSigned = files
        .uploadSignatures(id, key)
        .some(other => timingSafeEqual(Buffer.from(other), Buffer.from(signature)))
      try {
        const isValid = isSigned && (!key || (await mayUpload?.(key, uid)))
        if (!isValid) throw new RingsetError('FILE_NOT_FOUND')
        callers.requireOpen(uid)
        return await receive(uid, { session, id }, request, reply)
      } catch (error) {
        callers.limitAddress(request)
        throw error
      }
    }
  )
}

/**
 * The limit on concurrent downloads. It is high, because a page may load many thumbnails at once.
 * @limit Files: concurrent downloads per user → `RATE_LIMITED`
 */
const downloadsPerReader = 128

function downloadLimits({ settings }: Files, env: LimiterEnv) {
  const seats = downloadsPerReader
  return {
    downloads: new Limiter('downloads', env, () => settings.downloadsPerMinute, { seats }),
    downloadBytes: new Limiter('downloadBytes', env, () => settings.downloadBytesPerMinute)
  }
}

function addDownloads(context: EntryContext, files: Files): void {
  const { routes, extendDeadline } = context
  routes.add(
    {
      ...ofFile,
      method: 'GET',
      summary: 'Get the URL of an attachment that the user can read',
      query: z.object({
        session,
        download: z.enum(['true', 'false']).optional(),
        name: fileName
          .optional()
          .describe('The name under which browsers save it. Default: the uploaded name.')
      }),
      answer: address
    },
    ({ caller, params, query: { session, download, name } }) =>
      files.address(caller.uid, { ...params, session }, download === 'true', name)
  )
  const { folder } = files
  if (folder === undefined) return
  const text = z.string()
  const { downloads, downloadBytes } = downloadLimits(files, context.callers.budgets.env)
  routes.add(
    {
      method: 'GET',
      path: '/files/:id/content',
      statuses: { 200: 'The bytes of the file.', 206: 'The requested range.' },
      access: 'custom',
      params: withId,
      summary: 'Download a file from a signed URL',
      query: z.object({
        type: text,
        disposition: text,
        expires: text,
        reader: text.optional(),
        signature: text
      })
    },
    async ({ params: { id }, query, request, reply }) => {
      let lifetimeMs: number
      try {
        lifetimeMs = folder.verify(id, query)
      } catch (error) {
        context.callers.limitAddress(request)
        throw error
      }
      const reader = query.reader ?? networkOf(request.ip ?? '')
      downloadBytes.of(reader).take()
      downloads.of(reader).enter()
      onEnd(request, reply, () => downloads.of(reader).leave())
      const stream = await openContent(folder, id, request, reply)
      reply.headers({
        'content-type': query.type,
        'content-disposition': query.disposition,
        'content-security-policy': "default-src 'none'; media-src 'self'; sandbox",
        'cache-control': `private, max-age=${Math.floor(lifetimeMs / 1_000)}`
      })
      const content = paced(stream, {
        // Charge only the bytes sent: a player may request a whole video but read only part.
        onBytes: sizeBytes => downloadBytes.of(reader).charge(sizeBytes),
        onProgress: () => extendDeadline(request)
      })
      content.once('close', () => stream.destroy())
      // Destroy the stream: Fastify leaks it if the connection closed before the response began.
      onEnd(request, reply, () => content.destroy())
      return reply.send(content)
    }
  )
}

/**
 * Calls `done` once, when the response or its connection closes. A pipelined response that is still
 * queued is not closed along with its connection.
 */
function onEnd({ raw: { socket } }: FastifyRequest, reply: FastifyReply, done: () => void): void {
  let isOpen = true
  const end = (): void => {
    socket.off('close', end)
    if (isOpen) done()
    isOpen = false
  }
  socket.once('close', end)
  reply.raw.once('close', end)
  if (socket.destroyed) end()
}

/** Sets the status and the headers for range and conditional requests. */
async function openContent(
  folder: FolderStore,
  id: string,
  request: FastifyRequest,
  reply: FastifyReply
) {
  const options = { root: folder.directory, index: false, contentType: false, cacheControl: false }
  const sent = await send(request.raw, storedFilePath('/', id), options)
  const { statusCode, headers, stream } = sent
  if (statusCode === 404) throw new RingsetError('FILE_NOT_FOUND')
  if (sent.type === 'error' && statusCode >= 500) {
    throw new RingsetError('FILE_STORE_FAILED', undefined, {}, sent.metadata.error)
  }
  reply.code(statusCode).headers(headers)
  return stream
}
