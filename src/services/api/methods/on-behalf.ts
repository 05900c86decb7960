import { RingsetError } from '@ringset/base'
import { checkUid } from '@ringset/protocol'
import { refuseRetired } from '../../foundation/users/retired-uids.ts'
import {
  type Audit,
  type ConversationFields,
  hasPlace,
  type Method,
  namesAt,
  requireIsolation
} from '../method.ts'

interface OwnRequest extends ConversationFields {
  readonly uid: string
  readonly groups?: readonly string[]
}

/**
 * A method that does what the user `uid` can do in a client, and that an entry point may serve. It
 * must have the `tokens` scope: its results are not filtered by the key's other scopes.
 * @param action the start of the audit log title. Only methods with side effects need it.
 * @param audited see `Audit.of`.
 */
export function onBehalf<Request extends OwnRequest, Response, State>(
  run: Method<Request, Response, State>['run'],
  action?: string,
  audited: Audit<Request>['of'] = 'people'
): Method<Request, Response, State> {
  return {
    users: { principals: [], ownField: 'uid' },
    audit: {
      of: audited,
      title: ({ uid, group }) => action && `${action} as ${uid}${group ? ` in ${group}` : ''}`
    },
    names: ({ uid, groups = [], ...place }) =>
      hasPlace(place) ? namesAt(uid, place) : [uid, ...groups],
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
