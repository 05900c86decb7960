import { isUtf8 } from 'node:buffer'
import { RingsetError } from '@ringset/base'
import { hasLoneSurrogate } from '@ringset/base/input'
import { textOfBody } from '@ringset/net/http'
import { slackEmoji } from '#slack-format/emoji.ts'
import { parseSlackJson } from '#slack-format/slack-json.ts'
import { asFields, cutToBytes, slackMessageText } from '#slack-format/slack-text.ts'

/**
 * These limits apply separately to `text`, `blocks` and `attachments`. Slack truncates text at the
 * same length.
 */
export const postLimits = { characters: 40_000, values: 5_000, depth: 32, mentions: 20 } as const
/** Upper bounds on the bytes that mentions add to a structured message. */
const structureBytes = 64
const mentionBytes = 66

export interface SlackPost {
  readonly text: string
  /** Handles or uids. */
  readonly mentions: readonly string[]
  readonly mentionsAll: boolean
}

/** Converts an incoming webhook request to Markdown. Rejects with BAD_REQUEST. */
export async function slackPostText(
  request: Buffer,
  limitBytes: number,
  contentType = ''
): Promise<SlackPost> {
  const { text, blocks, attachments, mrkdwn } = asFields(await payloadOf(request, contentType))
  const parts = { text: bounded(text), blocks: bounded(blocks), attachments: bounded(attachments) }
  const targets = new Set<string>()
  const converted = slackMessageText(
    {
      text: parts.text.value,
      blocks: parts.blocks.value,
      attachments: parts.attachments.value,
      mrkdwn
    },
    { emoji: await slackEmoji(), onMention: target => targets.add(target) }
  )
  if (converted === '')
    throw new RingsetError(
      'BAD_REQUEST',
      'the message has no `text`, `attachments` or `blocks` containing text'
    )
  const isCut = Object.values(parts).some(part => part.isCut)
  const users = [...targets].filter(target => target[0] === '@')
  const mentions = users.slice(0, postLimits.mentions).map(target => target.slice(1))
  const reservedBytes = targets.size && structureBytes + mentionBytes * mentions.length
  return {
    text: cutToBytes(isCut ? `${converted} […]` : converted, limitBytes - reservedBytes),
    mentions,
    mentionsAll: targets.size > users.length
  }
}

async function payloadOf(request: Buffer, contentType: string): Promise<unknown> {
  const field = (await multipartPayload(request, contentType)) ?? formPayload(request)
  const json = await textOfBody(field ?? request, contentType)
  let payload: unknown
  try {
    payload = unwrapped(parseSlackJson(json))
  } catch {
    throw new RingsetError('BAD_REQUEST', 'the body or the form field `payload` must be JSON')
  }
  if (!hasLoneSurrogate(payload)) return payload
  throw new RingsetError('BAD_REQUEST', 'a string contains an unpaired surrogate')
}

/** Unwraps the message from a `payload` field, for senders that encode their form as JSON. */
function unwrapped(body: unknown): unknown {
  const { payload, text, blocks, attachments } = asFields(body)
  if (!payload || text || blocks || attachments) return body
  return typeof payload === 'string' ? parseSlackJson(payload) : payload
}

/** The bytes of the `payload` field of a multipart form (RFC 7578), which may also be a file. */
async function multipartPayload(request: Buffer, contentType: string): Promise<Buffer | undefined> {
  if (!/^\s*multipart\/form-data/i.test(contentType)) return undefined
  const body = new Response(Uint8Array.from(request), { headers: { 'content-type': contentType } })
  const field = (await body.formData().catch(() => undefined))?.get('payload') ?? undefined
  if (typeof field !== 'string') return field && Buffer.from(await field.arrayBuffer())
  // Check for invalid UTF-8, which the parser would silently replace, changing the text.
  if (!field.includes('\ufffd') || isUtf8(request)) return Buffer.from(field)
  throw new RingsetError('BAD_REQUEST', 'the form field `payload` is not UTF-8')
}

/**
 * Extracts the raw bytes of a form's `payload` field. `URLSearchParams` would decode them as UTF-8.
 */
function formPayload(request: Buffer): Buffer | undefined {
  const bytes = request.toString('latin1')
  if (/^(?:\xef\xbb\xbf)?\s*\{/.test(bytes)) return undefined
  const field = /(?:^|&)payload=([^&]*)/.exec(bytes)?.[1]
  const decoded = field
    ?.replaceAll('+', ' ')
    .replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)))
  return decoded === undefined ? undefined : Buffer.from(decoded, 'latin1')
}

/** Truncates a JSON value to `postLimits`, which bounds the cost of converting it. */
function bounded(whole: unknown): { value: unknown; isCut: boolean } {
  let characters: number = postLimits.characters
  let values: number = postLimits.values
  let isCut = false
  const copy = (value: unknown, depth: number): unknown => {
    if (typeof value === 'string') {
      const kept = value.slice(0, characters).replace(/\p{Cs}$/u, '')
      characters -= Math.min(value.length, characters)
      isCut ||= kept.length < value.length
      return kept
    }
    if (typeof value !== 'object' || value === null) return value
    const entries: [string | number, unknown][] = []
    for (const [key, item] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
      // Always keep `type`, because it may come after the text that reached the limit.
      if (key === 'type' && typeof item === 'string') entries.push([key, item])
      else if (values-- > 0 && depth < postLimits.depth) entries.push([key, copy(item, depth + 1)])
      else {
        isCut = true
        if (Array.isArray(value)) break
      }
    }
    return Array.isArray(value) ? entries.map(([, item]) => item) : Object.fromEntries(entries)
  }
  const value = copy(whole, 0)
  return { value, isCut }
}
