import { type Attachment, attachments, type Content } from '@ringset/protocol/content'
import type { BasicClient } from '../api.ts'
import { sessionOf } from '../client-arguments.ts'
import type { CallOptions, ConversationId } from '../message-api.ts'

interface Copy {
  readonly from: ConversationId
  readonly files: readonly Attachment[]
  readonly to: ConversationId
}

/** The default copy timeout. The file store may need this long for a large file. */
const copyMs = 120_000

/** See `Files.copy`. It is separate, so that the core of the SDK does not need that class. */
export async function copyFiles(
  client: Pick<BasicClient, 'uid' | 'request'>,
  { from, files, to }: Copy,
  { signal, timeoutMs = copyMs }: CallOptions
): Promise<Attachment[]> {
  const body = {
    session: sessionOf(client.uid, from, 'copy.from'),
    to: sessionOf(client.uid, to, 'copy.to')
  }
  const copied = async <T extends { readonly id: string }>(file: T): Promise<T> => {
    const { id } = await client.request<T>('POST', `files/${file.id}/copies`, {
      body,
      signal,
      timeoutMs
    })
    return { ...file, id }
  }
  const copies: Attachment[] = []
  for (const file of attachments(files, 'copy.files')) {
    const { thumbnail } = file
    copies.push({
      ...(await copied(file)),
      ...(thumbnail && { thumbnail: await copied(thumbnail) })
    })
  }
  return copies
}

/** The content of a forward: without mentions and reply, and with copies of the files. */
export async function forwardedContent(
  client: Pick<BasicClient, 'uid' | 'request'>,
  { content, from, atMs }: { content: Content; from: string; atMs: number },
  route: Omit<Copy, 'files'>,
  options: CallOptions
): Promise<Content> {
  const { text, customType, fields, forwarded = { from, atMs: Math.floor(atMs) } } = content
  const files = await copyFiles(client, { ...route, files: content.files ?? [] }, options)
  return { text, customType, fields, forwarded, files }
}
