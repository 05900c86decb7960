import { RingsetError } from '@ringset/base'
import { signToken } from '@ringset/net/server'
import { checkUid } from '@ringset/protocol'
import { handlerLimits } from '@ringset/protocol/features'
import { type Attempt, requestHandler } from '@ringset/sdk/internal/client'
import { httpPrefix } from '../../foundation/devices/stored-session.ts'
import { isToken } from '../callers.ts'
import { type Call, inRange, type Methods, participants, requireIsolation } from '../method.ts'
import { subscriptionOf } from '../sync/subscription.ts'

const waitSecondsDefault = 50
/** @limit Server API: seconds for which a call waits → `BAD_REQUEST` */
const waitSecondsMax = 300
const requestTimeoutMs = 10_000
/** @limit Server API: events per response → the remaining events follow in the next response */
const eventsMax = 100
/** The lifetime of the connect tokens issued for a key's device. */
const tokenMs = 3_600_000

/** Throws BAD_REQUEST. */
function checkDevice(device: string, field = 'device'): void {
  if (/^[\w.-]{1,48}$/.test(device)) return
  throw new RingsetError(
    'BAD_REQUEST',
    `${field} must consist of 1 to 48 letters, digits, ., _ and -`
  )
}

/**
 * Checks that the user may call handlers, because a gateway forwards an API server's request
 * unchecked. Rejects with BANNED, and with FORBIDDEN for a guest.
 */
async function requireHandlerAccess({ asBackend }: Call, uid: string): Promise<void> {
  const { users } = await asBackend().request(uid, 'LOOKUP', { uids: [uid] })
  const { bannedSinceMs, guest } = users[0]!
  if (bannedSinceMs > 0 || guest === 'expired') throw new RingsetError('BANNED')
  if (guest !== undefined) throw new RingsetError('FORBIDDEN', 'a guest cannot call handlers')
}

/** Methods that HTTP clients use instead of a persistent connection. */
export const syncMethods = {
  sync: {
    callers: participants,
    reveals: 'own',
    names: {
      uid: 'actor',
      since: 'text',
      include: 'text',
      deviceClass: 'text',
      poller: 'text',
      watch: 'text',
      shown: 'text',
      watchGroups: 'text'
    },
    retry: 'safe',
    paging: 'whole',
    example: { request: ({ name }) => ({ uid: name, device: 'laptop', waitSeconds: 0 }) },
    async run(request, call) {
      const { uid, device, since, waitSeconds = waitSecondsDefault, limit = eventsMax } = request
      const { origin, clock } = call
      if (origin === undefined) throw new RingsetError('BAD_REQUEST', 'the call has no key')
      requireIsolation(call)
      checkUid(uid)
      checkDevice(device)
      const { poller } = request
      if (poller !== undefined) checkDevice(poller, 'poller')
      const subscription = subscriptionOf(request)
      const { secret, connection, verify } = origin
      const issue = () => signToken(call, { uid, expiresAtMs: clock.wallMs() + tokenMs })
      return await call.devices.serve({
        uid,
        device,
        poller,
        subscription,
        since: since || undefined,
        waitMs: inRange('waitSeconds', waitSeconds, 0, waitSecondsMax) * 1_000,
        limit: inRange('limit', limit, 1, eventsMax),
        secret,
        connection,
        // The gateway closes a connection whose token is no longer valid.
        ...(!isToken(secret) && { key: { issue, verify } })
      })
    }
  },

  request: {
    callers: ['user', 'bot'],
    reveals: 'own',
    names: { uid: 'actor' },
    retry: 'routers',
    paging: 'none',
    example: {
      needs: 'a handler',
      request: ({ uid }) => ({ uid, device: 'laptop', name: 'whoami', timeoutMs: 100 })
    },
    audit: { of: 'people', title: ({ uid, name }) => `Request ${name} as ${uid}` },
    async run({ uid, device, name, data, timeoutMs = requestTimeoutMs }, call) {
      checkUid(uid)
      checkDevice(device)
      inRange('timeoutMs', timeoutMs, 1, handlerLimits.timeoutMs)
      // The dispatcher has checked the user's token against bans and the guest rules.
      const isChecked = call.caller.actsAs !== undefined && call.caller.bot === undefined
      if (!isChecked) await requireHandlerAccess(call, uid)
      const attempt: Attempt = request => call.askGateway(uid, httpPrefix + device, request)
      const options = { key: call.idempotency?.given, timeoutMs }
      return { result: await requestHandler(attempt, name, data, options) }
    }
  }
} satisfies Partial<Methods>
