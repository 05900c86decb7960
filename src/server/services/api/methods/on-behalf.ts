import { RingsetError } from '@ringset/core/base/errors.ts'
import { checkUid } from '@ringset/core/protocol/session.ts'
import { refuseRetired } from '../../foundation/users/retired-uids.ts'
import { type ConversationFields, type Method, namesAt, requireIsolation } from '../method.ts'

interface OwnRequest extends ConversationFields {
  readonly uid: string
  readonly groups?: readonly string[]
}

/**
 * A method that does what the user `uid` can do in a client, and that an entry point may serve. It
 * must have the `tokens` scope: a key gets the same unfiltered results as with the user's token.
 * @param action the start of the audit log title. Only methods with side effects need it.
 */
export function onBehalf<Request extends OwnRequest, Response, State>(
  run: Method<Request, Response, State>['run'],
  action?: string
): Method<Request, Response, State> {
  return {
    users: { principals: [], ownField: 'uid' },
    audit: { of: 'people', title: ({ uid }) => action && `${action} as ${uid}` },
    names({ uid, to, group, session, groups = [] }) {
      const hasPlace = (to ?? group ?? session) !== undefined
      return hasPlace ? namesAt(uid, { to, group, session }) : [uid, ...groups]
    },
    async run(request, call, state) {
      const { uid } = request
      // For a user, token authentication has already made these checks.
      if (call.caller.actsAs === undefined) {
        checkUid(uid)
        requireIsolation(call)
        await refuseRetired(call, uid)
        const { users } = await call.asBackend().request(uid, 'LOOKUP', { uids: [uid] })
        if (users[0]!.bannedSinceMs > 0) throw new RingsetError('BANNED')
      }
      return await run(request, call, state)
    }
  }
}
