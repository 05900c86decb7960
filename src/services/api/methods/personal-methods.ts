import { RingsetError } from '@ringset/base'
import { requireDirectorySearch } from '@ringset/control/config'
import { checkUid, parseSession } from '@ringset/protocol'
import type { PayloadOf } from '@ringset/protocol/packets'
import { personalRecords, savedMessagesMax } from '@ringset/protocol/records'
import { exchangeRetention, hasValues } from '@ringset/sdk/internal/client'
import { compareAndSet, conflict } from '../../foundation/records/compare-and-set.ts'
import { Guests } from '../../foundation/users/guests.ts'
import { findOpenGroups } from '../../team/open-groups.ts'
import { mapPaced, shownMessage } from '../answers/shown-message.ts'
import { userExample } from '../example.ts'
import { auditAs, type Call, inRange, type Methods, sessionAt } from '../method.ts'
import { place } from '../names.ts'
import { pageCursorOf, pageTokenOf } from '../page-token.ts'

async function savedBy(uid: string, { records }: Call) {
  const messages = []
  for await (const { value } of records.collection(personalRecords.saved).all(uid))
    messages.push(value)
  return messages.sort((a, b) => b.savedAtMs - a.savedAtMs)
}

/** A user's privacy settings, timers, pins, saved messages and view of groups. */
export const personalMethods: Partial<Methods> = {
  updatePrivacy: {
    callers: [],
    reveals: 'own',
    names: { uid: 'client', firstMessage: 'text', groupAdds: 'text', notify: 'text' },
    retry: 'stored',
    paging: 'whole',
    example: { request: ({ name }) => ({ uid: name, notify: 'mentions' }) },
    audit: auditAs(
      'Update the privacy settings',
      ({ firstMessage, groupAdds }) => !!(firstMessage || groupAdds)
    ),
    run({ uid, ...patch }, { asUser }) {
      let version = 0
      return compareAndSet(async () => {
        const request = { uid, version, ...patch } as PayloadOf<'PRIVACY'>
        const stored = await asUser(uid).request(uid, 'PRIVACY', request)
        const privacy = { ...stored, notify: stored.userLevel?.notify ?? 'all' }
        version = stored.version
        return hasValues(privacy, patch) ? privacy : conflict
      })
    }
  },
  updateRetention: {
    callers: [],
    reveals: 'conversation',
    names: { uid: 'client', ...place },
    retry: 'stored',
    paging: 'none',
    example: { request: ({ uid, group }) => ({ uid, group }) },
    audit: auditAs('Update the timer of a conversation', ({ policy }) => policy !== undefined),
    async run(request, { asUser }) {
      const session = sessionAt(request.uid, request)
      const { routingKey } = parseSession(session)
      const { inherited, ...policy } = await exchangeRetention(
        change => asUser(request.uid).request(routingKey, 'RETENTION', { session, ...change }),
        request.policy
      )
      return { policy, inherited }
    }
  },
  pinMessage: {
    callers: [],
    reveals: 'conversation',
    names: { uid: 'client', ...place },
    retry: 'stored',
    paging: 'none',
    example: {
      after: 'sendMessage',
      request: ({ uid, group, msgid }) => ({ uid, group, msgid, pinned: false })
    },
    audit: auditAs('Pin or unpin a message'),
    async run({ uid, msgid, pinned = true, ...at }, { asUser }) {
      await asUser(uid).setPinned({ session: sessionAt(uid, at), msgid }, pinned)
    }
  },
  listPins: {
    callers: [],
    reveals: 'conversation',
    names: { uid: 'client', ...place },
    retry: 'safe',
    paging: 'whole',
    example: { request: ({ uid, group }) => ({ uid, group }) },
    run: ({ uid, ...at }, { asUser }) =>
      asUser(uid).request(uid, 'PINS', { session: sessionAt(uid, at) })
  },
  saveMessage: {
    callers: ['page', 'guest'],
    reveals: 'own',
    names: { uid: 'client', ...place },
    retry: 'stored',
    paging: 'none',
    example: { request: ({ uid, group, old }) => ({ uid, group, msgid: old, isSaved: true }) },
    audit: auditAs('Change the saved messages'),
    async run({ uid, msgid, isSaved = true, ...at }, call) {
      const session = sessionAt(uid, at)
      parseSession(session)
      const saved = call.records.collection(personalRecords.saved)
      const key = `${session}/${msgid}`
      if (!isSaved) await saved.delete(uid, key)
      else if ((await saved.get(uid, key)) === undefined) {
        if ((await savedBy(uid, call)).length >= savedMessagesMax) {
          throw new RingsetError('BAD_REQUEST', `at most ${savedMessagesMax} messages can be saved`)
        }
        await saved.put(uid, key, { session, msgid, savedAtMs: Math.floor(call.clock.wallMs()) })
      }
    }
  },
  listSaved: {
    callers: ['page', 'guest'],
    reveals: 'own',
    names: { uid: 'client' },
    retry: 'safe',
    paging: 'whole',
    example: userExample,
    run: async ({ uid }, call) => ({ messages: await savedBy(uid, call) })
  },
  listMentions: {
    callers: [],
    reveals: 'own',
    names: { uid: 'client' },
    retry: 'safe',
    paging: { items: 'messages' },
    example: userExample,
    async run({ uid, after, pageToken }, call) {
      const skip = Number(pageCursorOf(call, pageToken, 'mentions') || after)
      const { results, next } = await call.asUser(uid).request(uid, 'MENTIONS', { skip })
      return {
        messages: await mapPaced(results, one => shownMessage(one.session, one.message)),
        next,
        nextPageToken: next ? pageTokenOf(call, `${next}`, 'mentions') : undefined
      }
    }
  },
  findGroups: {
    callers: ['page'],
    reveals: 'directory',
    names: { uid: 'client', after: 'text' },
    retry: 'safe',
    paging: { items: 'groups' },
    example: { request: ({ uid }) => ({ uid, text: 'team' }) },
    async run({ uid, text, after, pageToken }, call) {
      requireDirectorySearch(call.config)
      inRange('the length of text', text.length, 0, 256)
      inRange('the length of after', after?.length ?? 0, 0, 128)
      const cursor = pageCursorOf(call, pageToken, 'open groups') || after
      const page = await findOpenGroups(call, uid, text, cursor)
      return { ...page, nextPageToken: page.next && pageTokenOf(call, page.next, 'open groups') }
    }
  },
  findGroupsWithGuests: {
    callers: ['page', 'guest'],
    reveals: 'conversation',
    names: { uid: 'client', groups: 'name' },
    retry: 'safe',
    paging: 'whole',
    example: { request: ({ uid, group }) => ({ uid, groups: [group] }) },
    run({ uid, groups }, call) {
      for (const group of groups) checkUid(group)
      return new Guests(call).groupsWithGuests(groups, uid)
    }
  }
}
