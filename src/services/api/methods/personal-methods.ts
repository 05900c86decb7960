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
import { type Call, inRange, type Methods, sessionAt } from '../method.ts'
import { onBehalf } from './on-behalf.ts'

async function savedBy(uid: string, { records }: Call) {
  const messages = []
  for await (const { value } of records.collection(personalRecords.saved).all(uid))
    messages.push(value)
  return messages.sort((a, b) => b.savedAtMs - a.savedAtMs)
}

/** A user's privacy settings, timers, pins, saved messages and view of groups. */
export const personalMethods: Partial<Methods> = {
  updatePrivacy: onBehalf(
    ({ uid, ...patch }, { asUser }) => {
      let version = 0
      return compareAndSet(async () => {
        const request = { uid, version, ...patch } as PayloadOf<'PRIVACY'>
        const stored = await asUser(uid).request(uid, 'PRIVACY', request)
        const privacy = { ...stored, notify: stored.userLevel?.notify ?? 'all' }
        version = stored.version
        return hasValues(privacy, patch) ? privacy : conflict
      })
    },
    'Update the privacy settings',
    ({ firstMessage, groupAdds }) => !!(firstMessage || groupAdds)
  ),
  updateRetention: onBehalf(
    async (request, { asUser }) => {
      const session = sessionAt(request.uid, request)
      const { routingKey } = parseSession(session)
      const { inherited, ...policy } = await exchangeRetention(
        change => asUser(request.uid).request(routingKey, 'RETENTION', { session, ...change }),
        request.policy
      )
      return { policy, inherited }
    },
    'Update the timer of a conversation',
    ({ policy }) => policy !== undefined
  ),
  pinMessage: onBehalf(async ({ uid, msgid, pinned = true, ...place }, { asUser }) => {
    await asUser(uid).setPinned({ session: sessionAt(uid, place), msgid }, pinned)
  }, 'Pin or unpin a message'),
  listPins: onBehalf(({ uid, ...place }, { asUser }) =>
    asUser(uid).request(uid, 'PINS', { session: sessionAt(uid, place) })
  ),
  saveMessage: onBehalf(async ({ uid, msgid, isSaved = true, ...place }, call) => {
    const session = sessionAt(uid, place)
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
  }, 'Change the saved messages'),
  listSaved: onBehalf(async ({ uid }, call) => ({ messages: await savedBy(uid, call) })),
  listMentions: onBehalf(async ({ uid, after }, { asUser }) => {
    const { results, next } = await asUser(uid).request(uid, 'MENTIONS', { skip: after })
    return {
      messages: await mapPaced(results, one => shownMessage(one.session, one.message)),
      next
    }
  }),
  findGroups: onBehalf(({ uid, text, after }, call) => {
    requireDirectorySearch(call.config)
    inRange('the length of text', text.length, 0, 256)
    inRange('the length of after', after?.length ?? 0, 0, 128)
    return findOpenGroups(call, uid, text, after)
  }),
  findGroupsWithGuests: onBehalf(({ uid, groups }, call) => {
    for (const group of groups) checkUid(group)
    return new Guests(call).groupsWithGuests(groups, uid)
  })
}
