import { platformBytes } from '@ringset/base/encoding'
import { fields, integer, invalid, optional } from '@ringset/protocol/arguments'
import {
  disappearanceIn,
  expiryIn,
  type Message,
  messageKinds,
  type PayloadOf,
  plainHeader,
  retentionLimits
} from '@ringset/protocol/packets'
import type { Patch, Retention, RetentionPolicy } from '../message-api.ts'

type Ask = (
  change: Pick<PayloadOf<'RETENTION'>, 'version' | 'policy'>
) => Promise<PayloadOf<'RETENTION_OK'>>

const { minAgeMs, maxAgeMs } = retentionLimits
const policyFields = fields({
  maxAgeMs: optional(integer(0, maxAgeMs), 0),
  maxCount: optional(integer(0), 0)
})

/** Reads the policy of a conversation, and replaces it if one is given. */
export async function exchangeRetention(
  ask: Ask,
  given?: Patch<RetentionPolicy>
): Promise<Retention> {
  const policy = given && policyFields(given, 'setRetention.policy')
  if (policy && policy.maxAgeMs > 0 && policy.maxAgeMs < minAgeMs) {
    throw invalid('setRetention.policy.maxAgeMs', `0 or at least ${minAgeMs}`, policy.maxAgeMs)
  }
  const before = await ask({ version: 0, policy: undefined })
  const after = policy ? await ask({ version: before.version, policy }) : before
  return { ...after.policy, inherited: after.inherited }
}

/**
 * Returns a predicate for the content messages that a notice removed from the routers, or undefined
 * for other kinds of messages.
 */
export function removedBy(message: Message): ((msgid: number) => boolean) | undefined {
  const expiry = expiryIn(message)
  if (expiry !== undefined) return msgid => msgid < expiry.first
  const range = disappearanceIn(message)
  return range && (msgid => range.first <= msgid && msgid <= range.last)
}

/** When a message expires, by the wall clock. Infinite if it has no timer. */
export const endOfLifeMs = ({ atMs, header }: Message): number =>
  atMs + (header?.lifetimeMs ?? Number.POSITIVE_INFINITY)

/** Returns an empty placeholder that preserves a conversation's position in the list. */
export function withoutContent(message: Message): Message {
  const header = { ...plainHeader, kind: messageKinds.hidden }
  return { ...message, from: '', type: 0, header, body: platformBytes.allocate(0) }
}
