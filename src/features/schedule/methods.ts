import { randomBytes } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { checkUid, namesOfSession } from '@ringset/protocol'
import {
  type Call,
  type Given,
  type Methods,
  newUserAfter,
  oneOf,
  ownsItem,
  place,
  sessionAt
} from '@ringset/services/api'
import { Schedule, type Visibility } from './schedule.ts'

/** The id of a new item. */
function newId({ caller }: Call, chosen: string | undefined): string {
  if (chosen !== undefined) {
    // Keys may not choose ids, because guessing ids would reveal items outside their tenant.
    if (caller.actsAs && /^[\w-]{1,64}$/.test(chosen)) return chosen
    throw new RingsetError(
      'BAD_REQUEST',
      'only a user can choose an id, which must be 1 to 64 characters from A-Za-z0-9_-'
    )
  }
  return randomBytes(12).toString('hex')
}

/** A key with a tenant gets only the items within that tenant. */
const visibleTo =
  (call: Call): Visibility =>
  item =>
    ownsItem(call, item)

const time = { localTime: 'text', timeZone: 'text' } as const
const later = ({ text }: Given) => ({ text, atMs: Date.now() + 86_400_000 })

export const scheduleMethods = {
  scheduleMessage: {
    callers: ['user', 'page', 'guest'],
    reveals: 'conversation',
    names: { from: 'actor', ...place, ...time },
    retry: 'once',
    paging: 'none',
    example: { request: given => ({ from: given.name, to: given.uid, ...later(given) }) },
    audit: {
      of: 'people',
      title: request => `Schedule a message in ${sessionAt(request.from, request)}`
    },
    async run(request, call) {
      const { from, text, content, atMs, localTime, timeZone } = request
      checkUid(from)
      const message = { session: sessionAt(from, request), body: oneOf<unknown>({ text, content }) }
      const draft = { ...message, atMs, localTime, timeZone, kind: 'message' } as const
      return await new Schedule(call, call.caller.signInId, call.keyStamp).add(
        from,
        newId(call, request.id),
        draft
      )
    }
  },
  createReminder: {
    callers: ['user', 'page', 'guest'],
    reveals: 'own',
    names: { uid: 'actor', about: ({ session }) => namesOfSession(session), ...time },
    retry: 'once',
    paging: 'none',
    example: { request: given => ({ uid: given.name, ...later(given) }) },
    audit: { of: 'people', title: ({ uid }) => `Set a reminder for ${uid}` },
    async run({ uid, id, text: body, about, atMs, localTime, timeZone }, call) {
      checkUid(uid)
      const draft = { body, atMs, localTime, timeZone, kind: 'reminder' } as const
      const ref = about && { session: about.session, msgid: about.msgid }
      return await new Schedule(call, undefined, call.keyStamp).add(uid, newId(call, id), {
        ...draft,
        about: ref
      })
    }
  },
  listScheduled: {
    callers: ['user', 'page', 'guest'],
    reveals: 'own',
    names: { uid: 'actor' },
    retry: 'safe',
    paging: 'whole',
    example: newUserAfter('createReminder'),
    async run({ uid }, call) {
      checkUid(uid)
      const items = await new Schedule(call).list(uid, visibleTo(call))
      return {
        items: items.map(({ content, ...item }) => ({
          ...item,
          content: { ...content, mentions: content.mentions ?? [], files: content.files ?? [] }
        }))
      }
    }
  },
  updateScheduled: {
    callers: ['user', 'page', 'guest'],
    reveals: 'own',
    names: { uid: 'actor', ...time },
    retry: 'stored',
    paging: 'none',
    example: {
      after: 'createReminder',
      request: ({ name, id, text }) => ({ uid: name, id, text })
    },
    audit: { of: 'people', title: ({ uid }) => `Change a scheduled item of ${uid}` },
    async run({ uid, id, text, content, atMs, localTime, timeZone }, call) {
      checkUid(uid)
      const body = (text ?? content) === undefined ? undefined : oneOf<unknown>({ text, content })
      await new Schedule(call, call.caller.signInId, call.keyStamp).change(
        uid,
        id,
        { body, atMs, localTime, timeZone },
        visibleTo(call)
      )
    }
  },
  cancelScheduled: {
    callers: ['user', 'page', 'guest'],
    reveals: 'own',
    names: { uid: 'actor' },
    retry: 'revokes',
    paging: 'none',
    example: { after: 'createReminder', request: ({ name, id }) => ({ uid: name, id }) },
    audit: { of: 'people', title: ({ uid }) => `Cancel a scheduled item of ${uid}` },
    async run({ uid, id }, call) {
      checkUid(uid)
      await new Schedule(call).cancel(uid, id, visibleTo(call))
    }
  }
} satisfies Partial<Methods>
