import { RingsetError } from '@ringset/base'
import { fileLimits, parseSession, peerOf } from '@ringset/protocol'
import {
  type Content,
  contentHeader,
  decodeBody,
  encodeBody,
  interruptedType,
  type MessageType,
  messageTypes
} from '@ringset/protocol/content'
import { groupLimits, hardLimits } from '@ringset/protocol/packets'
import type { HookedField, HookedMessage, HookVerdict } from '@ringset/protocol/server'

/** The request that a hook receives: see docs/build/hooks.md. */
export interface HookRequest {
  readonly kind: HookedMessage['kind']
  readonly field?: HookedField
  readonly from: string
  readonly deviceId?: string
  readonly session?: string
  readonly to?: string | undefined
  readonly group?: string
  readonly room?: string
  readonly target?: number
  readonly type: MessageType
  readonly text: string
  readonly content?: Content
  readonly data?: Uint8Array
}

/** The maximum length of a rejection reason. */
const reasonChars = 200

/**
 * Size limits for rewritten fields. A handle or type must not be rewritten to a different value.
 */
const fieldBytes: Readonly<Record<HookedField, number>> = {
  'group.title': groupLimits.titleBytes,
  'group.description': groupLimits.descriptionBytes,
  'profile.name': 1_024,
  'profile.status': 1_024,
  'profile.handle': 0,
  'file.name': fileLimits.nameBytes,
  'preview.title': 4_096,
  'preview.description': 4_096,
  'preview.url': 4_096,
  'forwarded.from': hardLimits.uidBytes,
  customType: 0,
  'bot.commands': 4_096
}

export function requestOf(message: HookedMessage): HookRequest {
  const { kind, field, uid, target, body } = message
  const { type, content } = decodeBody(message)
  const isOpaque = type === 'bytes' || type === 'other'
  return {
    kind,
    from: uid,
    ...placeOf(message),
    ...(target > 0 && { target }),
    type,
    ...(field && { field }),
    text: isOpaque ? '' : content.text,
    ...(type === 'structured' && { content }),
    // Copied, because the worker would otherwise receive the body's entire backing buffer.
    ...(isOpaque && { data: new Uint8Array(body) })
  }
}

function placeOf({ kind, place, uid, deviceId }: HookedMessage): Partial<HookRequest> {
  if (kind === 'room') return { room: place }
  const parts = parseSession(place)
  const other = parts.type === 'group' ? { group: parts.routingKey } : { to: peerOf(parts, uid) }
  return { deviceId, session: place, ...other }
}

/**
 * Converts a hook response to a verdict. Throws if it has no known action. A rewrite that cannot be
 * applied is treated as a rejection, because the hook did not approve the original.
 */
export function verdictOf(
  answer: unknown,
  message: HookedMessage,
  asked: HookRequest
): HookVerdict {
  if (answer instanceof RingsetError) return answer
  const { action, reason, text, content } = (answer ?? {}) as Readonly<Record<string, unknown>>
  if (action === 'allow') return 'allow'
  if (action === 'refuse') {
    const line = typeof reason === 'string' ? reason.replaceAll(/\p{Cc}+/gu, ' ').trim() : ''
    return new RingsetError('MESSAGE_REFUSED', line.slice(0, reasonChars).toWellFormed())
  }
  if (action !== 'rewrite') throw new Error('the action must be allow, rewrite or refuse')
  try {
    const { type, body } = encodeBody(content ?? { ...asked.content, text }, 'rewrite')
    if (body.equals(message.body)) return 'allow'
    const isText = type === messageTypes.text && body.length > 0
    const fits = !message.field || (isText && body.length <= fieldBytes[message.field])
    if (message.kind === 'reaction' || !fits) return new RingsetError('MESSAGE_REFUSED')
    const header =
      message.kind === 'room' ? undefined : contentHeader(message.place, { type, body })
    return { type, body, mentions: header?.mentions ?? [], files: header?.files }
  } catch (cause) {
    return new RingsetError('HOOK_FAILED', undefined, {}, cause)
  }
}

/** A string in structured content that readers see alongside the message text. */
export interface Label {
  readonly field: HookedField
  readonly text: string
}

/** Returns the content with each label mapped through `change`. */
function withChangedLabels(content: Content, change: (label: Label) => string): Content {
  const { files, preview, forwarded, customType } = content
  const changed = (field: HookedField, text: string): string => text && change({ field, text })
  const shown = preview && {
    url: changed('preview.url', preview.url),
    title: changed('preview.title', preview.title),
    description: changed('preview.description', preview.description)
  }
  // The server gives `interruptedType` to a stream that was interrupted.
  const isChosen = customType !== undefined && customType !== interruptedType
  return {
    ...content,
    files: files?.map(file => ({ ...file, name: changed('file.name', file.name) })),
    // Drop the preview if the hook rewrote its URL, because it would lead to a different page.
    preview: shown?.url === preview?.url ? shown : undefined,
    forwarded: forwarded && { ...forwarded, from: changed('forwarded.from', forwarded.from) },
    customType: isChosen ? changed('customType', customType) : customType
  }
}

export const labelKey = ({ field, text }: Label): string => `${field} ${text}`

/** The distinct labels in structured content. */
export function labelsOf(content: Content): Label[] {
  const labels = new Map<string, Label>()
  withChangedLabels(content, label => {
    labels.set(labelKey(label), label)
    return label.text
  })
  return [...labels.values()]
}

/**
 * Combines a message's verdict with the verdicts for the labels that it keeps.
 * @param byLabel the label verdicts, keyed by `labelKey`.
 */
export function withLabels(
  verdict: HookVerdict,
  message: HookedMessage,
  byLabel: ReadonlyMap<string, HookVerdict>
): HookVerdict {
  if (verdict instanceof RingsetError || [...byLabel.values()].every(each => each === 'allow'))
    return verdict
  const kept = verdict === 'allow' ? message : { ...message, ...verdict }
  let refusal: RingsetError | undefined
  const content = withChangedLabels(decodeBody(kept).content, label => {
    const ofLabel = byLabel.get(labelKey(label)) ?? 'allow'
    if (ofLabel instanceof RingsetError) refusal ??= ofLabel
    return ofLabel === 'allow' || ofLabel instanceof RingsetError ? label.text : `${ofLabel.body}`
  })
  return refusal ?? verdictOf({ action: 'rewrite', content }, message, requestOf(kept))
}
