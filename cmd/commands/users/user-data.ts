import { once } from 'node:events'
import { mkdir } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { counted, RingsetError } from '@ringset/base'
import { type ExportPage, pause, waitUntil, writeExport } from '@ringset/base/async'
import { HttpConnections } from '@ringset/net'
import type { ApiCalls } from '@ringset/net/rpc'
import { type ClusterOptions, withApi, withCluster } from '@ringset/operations/cli'
import {
  clean,
  emit,
  exitCodes,
  note,
  print,
  printJson,
  withYes
} from '@ringset/operations/terminal'
import { checkUid, isFileId } from '@ringset/protocol'
import type { Command } from 'commander'
import { saveFile } from './files.ts'
import { earlierLeftovers, printLeftovers } from './leftovers.ts'
import { confirmSuspension } from './user-creations.ts'

export interface UidOptions extends ClusterOptions {
  readonly exact?: boolean
  readonly yes?: boolean
}

interface ExportOptions extends UidOptions {
  readonly saveFiles?: string
}

interface EraseOptions extends UidOptions {
  readonly wait: boolean
}

const pollMs = 250
const progressMs = 5_000

/**
 * Adds `user export` and `user erase`.
 * @json user export: always JSON: the export
 * @json user erase: `{uid, state, erasedAt, isPartial, leftovers: [{host, path, expiresAt}]}`
 */
export function addUserDataCommands(user: Command): void {
  const exporting = user.command('export <uid>').description('print the data of a user as JSON')
  exporting.option('--save-files <dir>', 'also save the attachments there')
  withCluster(exporting, 'ringset user export ann')
  exporting.action((uid: string, options: ExportOptions) =>
    withApi(options, api => printExport(api, uid, options))
  )
  const erasing = user
    .command('erase <uid>')
    .description("ban a user, and erase the user's messages and settings")
    .option('--no-wait', 'return as soon as the erasure has started')
  withCluster(withYes(erasing), 'ringset user erase ann --yes').action(erase)
}

async function printExport(
  api: ApiCalls,
  uid: string,
  { exact, saveFiles: files }: ExportOptions
): Promise<void> {
  const write = async (text: string): Promise<void> => {
    if (!emit(process.stdout, text)) await once(process.stdout, 'drain')
  }
  const read = async (pageToken?: string): Promise<ExportPage> => {
    const page = await api.exportUser({ uid, exact, pageToken })
    if (files !== undefined) await saveFiles(api, page.messages, files)
    return page
  }
  const { isPartial } = await writeExport(read, write)
  if (isPartial) noteSetDown('the export is missing its rooms; retry it when the set is back')
}

export function noteSetDown(effect: string): void {
  note(`a set is down: ${effect}`)
  process.exitCode = exitCodes.degraded
}

interface ExportedMessage {
  readonly kind: string
  readonly session: string
  readonly files?: { readonly id: string; readonly name: string; path?: string | null }[]
}

/**
 * Downloads the attachments and sets each file's `path`, which is null if the file no longer
 * exists. Works even if the user is banned.
 */
const connections = new HttpConnections()

async function saveFiles(
  api: ApiCalls,
  messages: readonly object[],
  folder: string
): Promise<void> {
  for (const { kind, session, files = [] } of messages as ExportedMessage[]) {
    for (const file of kind === 'message' ? files : []) {
      const body = isFileId(file.id) ? await fetchFile(api, session, file.id) : undefined
      file.path = null
      if (body === undefined) {
        note(`warning: the file ${clean(file.name)} no longer exists`)
        continue
      }
      const directory = join(folder, file.id)
      await mkdir(directory, { recursive: true, mode: 0o700 })
      file.path = (await saveFile(directory, file.name, body)).path
    }
  }
}

async function fetchFile(
  api: ApiCalls,
  session: string,
  id: string
): Promise<ReadableStream | undefined> {
  // Status 429 means that the download rate limit is exhausted for now.
  const look = async (): Promise<{ content?: ReadableStream } | false> => {
    const address = await api.getFileAddress({ session, id }).catch(error => {
      if (error?.code !== 'FILE_NOT_FOUND') throw error
    })
    if (!address) return {}
    const sent = connections.request(new URL(address.url), {}).end()
    const [answer] = (await once(sent, 'response').catch(() => [])) as [IncomingMessage?]
    sent.on('error', () => {})
    if (answer?.statusCode === 200) return { content: Readable.toWeb(answer) as ReadableStream }
    answer?.destroy()
    if (answer?.statusCode === 429) return false
    throw new RingsetError('UNREACHABLE', `the download of the file ${id} failed`)
  }
  return (await waitUntil(look, { intervalMs: progressMs }))?.content
}

async function erase(uid: string, options: EraseOptions): Promise<void> {
  checkUid(uid)
  const { state, finishedAtMs, isPartial } = await withApi(options, async api => {
    const question = `This bans ${uid}, and erases all messages of that user.`
    const plan = await confirmSuspension(api, uid, 'all', options, question)
    let erasure = await api.eraseUser({ uid, exact: options.exact, ...plan })
    if (!options.json) note(`${clean(uid)} is banned; the erasure continues if this command exits`)
    for (let polls = 1; options.wait && erasure.state === 'running'; polls++) {
      await pause(pollMs)
      erasure = await api.getErasure({ uid })
      if (options.json || erasure.state !== 'running' || polls % (progressMs / pollMs) > 0) continue
      note(`${counted(erasure.conversations, 'conversation')} done`)
    }
    return erasure
  })
  const erasedAt = state === 'finished' ? new Date(finishedAtMs!).toISOString() : null
  const leftovers = await earlierLeftovers(options, finishedAtMs ?? Date.now())
  if (options.json) printJson({ uid, state, erasedAt, isPartial, leftovers })
  else {
    print(`${clean(uid)} ${state === 'finished' ? 'is erased' : 'is being erased'}`)
    printLeftovers(leftovers)
  }
  if (isPartial) noteSetDown('the erasure continues there when it is back')
}
