import { createHash } from 'node:crypto'
import { type Conversation, ConversationSchema } from '@ringset/net/proto/api'
import type { Plain } from '@ringset/net/rpc'
import { isGroup, parseSession, peerOf } from '@ringset/protocol'
import { chosenLevel, isContent, type PayloadOf } from '@ringset/protocol/packets'
import { jsonOf } from '../wire.ts'
import { shownMessage } from './shown-message.ts'

/** An entry of the conversation list, as a router returns it. */
export type Listed = PayloadOf<'CONVERSATIONS_OK'>['conversations'][number]

/**
 * A hash of a JSON value. It has 40 bits, so that the sum of thousands of hashes is still a safe
 * integer.
 */
export const checksumOf = (json: unknown): number =>
  createHash('sha256').update(JSON.stringify(json)).digest().readUIntBE(0, 5)

/** A conversation of `uid` as the API returns it. */
export function shownConversation(uid: string, listed: Listed): Plain<Conversation> {
  const { state, message, group } = listed
  const { session, unread, readTo, peerReadTo, peerDeliveredTo, settings } = state
  const parts = parseSession(session)
  const notify = chosenLevel(settings)
  const shown = {
    session,
    unread,
    readTo,
    peerReadTo,
    peerDeliveredTo,
    peer: peerOf(parts, uid),
    group: isGroup(session) ? parts.routingKey : undefined,
    title: group?.title,
    data: group?.data as Plain<Conversation>['data'],
    latest: isContent(message) ? shownMessage(session, message) : undefined,
    latestMsgid: state.latest,
    atMs: Math.floor(message.atMs),
    unreadMentions: state.mentions ?? 0,
    settings: {
      pinned: settings?.pinned || undefined,
      archived: settings?.archived || undefined,
      markedUnread: settings?.markedUnread || undefined,
      notify: notify === 'default' ? undefined : notify,
      clearedTo: settings?.clearedTo || undefined,
      blocked: settings?.blocked || undefined,
      accepted: settings?.accepted || undefined
    },
    isRequest: state.isRequest ?? false,
    membership: group?.state,
    role: group?.role,
    memberCount: group?.memberCount,
    dissolved: group?.dissolved,
    threadsVersion: state.threadsVersion ?? 0
  }
  return { ...shown, checksum: checksumOf(jsonOf(ConversationSchema, shown)) }
}
