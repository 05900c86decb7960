import { checkUid } from '@ringset/protocol'
import {
  conversationLimits,
  hardLimits,
  messageBytes,
  type PayloadOf,
  type UnreadTotals
} from '@ringset/protocol/packets'
import {
  inboxFilterOf,
  readListPage,
  settingsPatch,
  storeSettings,
  typingSignals
} from '@ringset/sdk/internal/client'
import { currentWork } from '../../foundation/budgets/call-work.ts'
import { type Listed, shownConversation } from '../answers/shown-conversation.ts'
import { mapPaced } from '../answers/shown-message.ts'
import {
  type Call,
  inRange,
  type Methods,
  ownsSession,
  participants,
  sessionAt
} from '../method.ts'
import { place } from '../names.ts'
import { pageCursorOf, pageTokenOf } from '../page-token.ts'

/** Stop fetching router pages once the previews or the work reach these sizes. */
const listLimits = {
  initial: 50,
  /** @limit Server API: conversations per list response → `BAD_REQUEST` */
  max: 1_000,
  /**
   * Total size of the previews in a conversation list response, excluding the last page from a
   * router. At the limit: the response includes `nextPageToken`.
   */
  previewBytes: 512 * 1024,
  workBytes: 4 * 1024 * 1024
} as const

async function readList(
  { actor }: Call,
  { uid, limit, after, inbox }: Omit<PayloadOf<'CONVERSATIONS'>, 'sessions'>
): Promise<{ listed: Listed[]; next: string; totals: UnreadTotals | undefined }> {
  // Deduplicate, because a conversation can appear in two pages while its user is moving to another
  // set.
  const found = new Map<string, Listed>()
  let next = after
  for (let bytes = 0; ;) {
    const size = Math.min(limit - found.size, conversationLimits.listedAtOnce)
    const request = { uid, limit: size, after: next, inbox }
    const page = await readListPage(() => actor.request(uid, 'CONVERSATIONS', request))
    for (const listed of page.conversations) {
      found.set(listed.state.session, listed)
      bytes += messageBytes(listed.message)
    }
    next = page.next
    const isFull =
      limit <= conversationLimits.listedAtOnce ||
      found.size >= limit ||
      bytes >= listLimits.previewBytes ||
      (currentWork()?.spentBytes ?? 0) >= listLimits.workBytes
    if (next === '' || isFull) return { listed: [...found.values()], next, totals: page.totals }
  }
}

/** Methods for a user's conversation list, and for conversation actions other than messaging. */
export const conversationMethods = {
  listConversations: {
    callers: participants,
    reveals: 'own',
    names: { uid: 'actor', prefix: 'text' },
    retry: 'safe',
    paging: { items: 'conversations' },
    example: { request: ({ uid }) => ({ uid, limit: 50 }) },
    async run({ uid, limit = listLimits.initial, pageToken, knownChecksum, ...filter }, call) {
      checkUid(uid)
      inRange('limit', limit, 1, listLimits.max)
      const after = pageCursorOf(call, pageToken)
      inRange('the size of prefix', Buffer.byteLength(filter.prefix ?? ''), 0, hardLimits.uidBytes)
      // The totals must leave out the conversations that `ownsSession` hides from a tenant's key.
      const inbox = inboxFilterOf(filter, call.caller.key?.tenant && call.directory.prefixOf(uid))
      const { listed, next, totals } = await readList(call, { uid, limit, after, inbox })
      const visible = listed.filter(({ state }) => ownsSession(call, state.session))
      const conversations = await mapPaced(visible, one => shownConversation(uid, one))
      const nextPageToken = next === '' ? undefined : pageTokenOf(call, next)
      const sum = conversations.reduce((sum, { checksum }) => sum + checksum, 0)
      if (sum !== knownChecksum) return { conversations, nextPageToken, totals }
      return { conversations: [], nextPageToken, totals, isUnchanged: true }
    }
  },
  updateConversation: {
    callers: participants,
    reveals: 'conversation',
    names: { uid: 'actor', ...place },
    retry: 'stored',
    paging: 'none',
    example: {
      request: ({ uid, group, old }) => ({ uid, group, settings: { pinned: old % 2 === 0 } })
    },
    audit: {
      of: ({ settings }) => settings?.blocked !== undefined,
      title: ({ uid, settings: { blocked } = {}, ...at }) =>
        blocked === undefined
          ? `Change conversation settings for ${uid}`
          : `${blocked ? 'Block' : 'Unblock'} ${sessionAt(uid, at)} for ${uid}`
    },
    async run(request, call) {
      const { uid, settings: { blocked, accepted, ...others } = {} } = request
      checkUid(uid)
      const session = sessionAt(uid, request)
      const patch = { ...settingsPatch(others, 'settings'), blocked, accepted }
      let version = 0
      await storeSettings(patch, async () => {
        const state = await call.asUser(uid).request(uid, 'SETTINGS', { session, version, patch })
        version = state.settings?.version ?? 0
        return state
      })
    }
  },
  sendTyping: {
    callers: participants,
    reveals: 'conversation',
    names: { uid: 'actor', ...place },
    retry: 'safe',
    paging: 'none',
    example: { request: ({ uid, group }) => ({ uid, group, typing: true }) },
    audit: { of: 'people', title: ({ uid }) => `Send a typing indicator as ${uid}` },
    async run(request, call) {
      const { uid, typing = true } = request
      checkUid(uid)
      const name = typing ? typingSignals.begin : typingSignals.end
      await call.asUser(uid).signal(sessionAt(uid, request), name)
    }
  }
} satisfies Partial<Methods>
