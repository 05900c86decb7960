import { openAsBlob, rmSync, statSync } from 'node:fs'
import { mkdir, open, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { RingsetError } from '@ringset/base'
import {
  type ConversationOptions,
  msgidArgument,
  sessionOf,
  withClient,
  withCluster,
  withConversation
} from '@ringset/operations/cli'
import { atExit } from '@ringset/operations/launch'
import { bytesText, clean, print, printJson, withProgress } from '@ringset/operations/terminal'
import { fileLimits } from '@ringset/protocol'
import { type Attachment, type BasicClient, Files } from '@ringset/sdk/internal/client'
import { safeName, typeOfName } from '@ringset/services/files'
import type { Command } from 'commander'

interface DownloadOptions extends ConversationOptions {
  readonly output: string
}

/** Throws USAGE unless these files can be attached to a message. */
export function checkPaths(paths: readonly string[]): void {
  if (paths.length > fileLimits.filesPerMessage) {
    throw new RingsetError(
      'USAGE',
      `a message can have at most ${fileLimits.filesPerMessage} files`
    )
  }
  const wrong = paths.find(path => !statSync(path, { throwIfNoEntry: false })?.isFile())
  if (wrong !== undefined) throw new RingsetError('USAGE', `${wrong} is not a file`)
}

/**
 * Uploads the files and runs `send` with them. After a failure, the uploads are discarded to
 * release their quota.
 */
export async function withUploads<T>(
  client: BasicClient,
  session: string,
  paths: readonly string[],
  send: (files: readonly Attachment[]) => Promise<T>
): Promise<T> {
  const files = new Files(client)
  const uploaded: Attachment[] = []
  try {
    for (const path of paths) uploaded.push(await upload(files, session, path))
    return await send(uploaded)
  } catch (error) {
    // If the message was stored after all, the cluster refuses to discard its files.
    await Promise.allSettled(uploaded.map(file => files.discard(session, file)))
    throw error
  }
}

async function upload(files: Files, session: string, path: string): Promise<Attachment> {
  const data = await openAsBlob(path)
  const name = basename(path)
  return await withProgress('Ctrl-C cancels', (line, signal) =>
    files.upload(session, data, {
      name,
      type: typeOfName(name),
      signal,
      onProgress: ({ sentBytes }) => {
        if (sentBytes === data.size) return
        line.show(`${clean(name)}: ${bytesText(sentBytes)} of ${bytesText(data.size)}`)
      }
    })
  )
}

/**
 * @command chat download: save the attachments of a message
 * @order 40
 * @json chat download: `[{id, path, sizeBytes}]`
 */
export function configureDownload(command: Command): void {
  command
    .argument('<msgid>', 'the message', msgidArgument)
    .option('-o, --output <dir>', 'folder for the files', '.')
  withCluster(withConversation(command), 'ringset chat download 7 --as bob --with ann')
  command.action(async (msgid: number, options: DownloadOptions) => {
    const work = (client: BasicClient) =>
      download(client, sessionOf(options), msgid, options.output)
    const saved = await withClient(options, work, { usesEntry: true })
    if (options.json) return printJson(saved)
    for (const { path, sizeBytes } of saved) print(`saved ${clean(path)} (${bytesText(sizeBytes)})`)
  })
}

async function download(client: BasicClient, session: string, msgid: number, directory: string) {
  const [message] = (await client.history(session, { from: msgid, limit: 1 })).messages
  if (message?.msgid !== msgid) throw new RingsetError('MESSAGE_NOT_FOUND')
  const { files = [] } = message.content
  if (files.length === 0) throw new RingsetError('FILE_NOT_FOUND', `#${msgid} has no attachments`)
  await mkdir(directory, { recursive: true })
  const saved: { id: string; path: string; sizeBytes: number }[] = []
  for (const { id, name } of files) {
    const { body } = await new Files(client).download(session, { id })
    saved.push({ id, ...(await saveFile(directory, name, body!)) })
  }
  return saved
}

export async function saveFile(directory: string, name: string, body: ReadableStream) {
  const { path, handle } = await createFile(directory, name)
  const output = handle.createWriteStream()
  // Delete a partial download at exit, because it would look like a complete file.
  const cancelRemoval = atExit(() => rmSync(path))
  await pipeline(body, output)
    .finally(cancelRemoval)
    .catch(async cause => {
      await rm(path)
      throw new RingsetError('UNREACHABLE', `the download of ${path} failed`, {}, cause)
    })
  return { path, sizeBytes: output.bytesWritten }
}

/**
 * Creates a file for a download. The sender chose its name, so the name must not escape the
 * directory, hide the file or overwrite another.
 */
async function createFile(directory: string, name: string) {
  const plain = safeName(name).replace(/^[.-]/, '_')
  for (let copy = 1; ; copy++) {
    const path = join(directory, copy === 1 ? plain : `${copy}-${[...plain].slice(-60).join('')}`)
    try {
      return { path, handle: await open(path, 'wx') }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
    }
  }
}
