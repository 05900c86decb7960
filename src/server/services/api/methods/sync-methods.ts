import { RingsetError } from '@ringset/core/base/errors.ts'
import { checkUid } from '@ringset/core/protocol/session.ts'
import { hasLevel } from '@ringset/core/protocol/table/feature-level.ts'
import { createToken } from '@ringset/net/clients/token.ts'
import { isToken } from '../callers.ts'
import { inRange, type Methods, requireIsolation } from '../method.ts'

/** Gateways of a lower feature level accept only MQTT clients from other nodes. */
const syncLevel = 4
const waitSecondsDefault = 50
const waitSecondsMax = 300
const eventsMax = 100
/** Of the tokens with which the device of a key connects. */
const tokenMs = 3_600_000

export const syncMethods = {
  sync: {
    names: ({ uid }) => [uid],
    async run({ uid, device, since, waitSeconds = waitSecondsDefault, limit = eventsMax }, call) {
      const { origin, clock, tokenKeys } = call
      if (origin === undefined) throw new RingsetError('BAD_REQUEST', 'the call has no key')
      requireIsolation(call)
      checkUid(uid)
      if (!/^[\w.-]{1,48}$/.test(device)) {
        throw new RingsetError('BAD_REQUEST', 'device has 1 to 48 letters, digits, ., _ and -')
      }
      if (!hasLevel(call.table().table, syncLevel)) throw new RingsetError('FEATURE_DISABLED')
      const { secret, connection, verify } = origin
      const issue = () => createToken(tokenKeys.value[0]!, uid, clock.wallMs() + tokenMs)
      return await call.devices.serve({
        uid,
        device,
        since: since || undefined,
        waitMs: inRange('waitSeconds', waitSeconds, 0, waitSecondsMax) * 1_000,
        limit: inRange('limit', limit, 1, eventsMax),
        secret,
        connection,
        // The gateway ends the connection of a token that is not valid any more.
        ...(!isToken(secret) && { key: { issue, verify } })
      })
    }
  }
} satisfies Partial<Methods>
