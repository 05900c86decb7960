import { RingsetError } from '@ringset/base'
import { hardLimits } from '@ringset/protocol/packets'
import { personalRecords, quietHours } from '@ringset/protocol/records'
import { type ApiExtension, inRange, onBehalf } from '@ringset/services/api'
import { parse } from '@ringset/services/routes'
import type { PushService } from './push.ts'
import { serviceOf } from './push-service.ts'

export const pushApi: ApiExtension<PushService> = {
  open: serviceOf,
  close: service => service.close(),
  methods: {
    getPushKey: onBehalf(async (_, __, service) => ({ key: await service.key() })),
    subscribePush: onBehalf(
      ({ uid, deviceId, ...target }, { caller, clock, keyStamp }, service) => {
        inRange('the size of deviceId', Buffer.byteLength(deviceId), 1, hardLimits.deviceIdBytes)
        // A subscription created with a key is treated like one created with a token issued now.
        const signInId = caller.signInId ?? Math.floor(clock.wallMs())
        return service.subscribe(
          { uid, signInId, keyStamp },
          deviceId,
          target,
          caller.key?.expiresAtMs || Infinity
        )
      },
      'Subscribe to push notifications',
      'all'
    ),
    unsubscribePush: onBehalf(async ({ uid, deviceId }, _, service) => {
      await service.unsubscribe(uid, one => one.deviceId === deviceId)
    }, 'End a push subscription'),
    listPushDevices: onBehalf(async ({ uid }, _, service) => ({
      devices: await service.devices(uid)
    })),
    testPush: onBehalf(
      async ({ uid }, _, service) => ({ devices: await service.test(uid) }),
      'Send a test notification'
    ),
    getQuietHours: onBehalf(async ({ uid }, { records }) => {
      const hours = (await records.collection(personalRecords.quietHours).get(uid))?.value
      return { hours: hours && { ...hours, days: hours.days ?? [] } }
    }),
    setQuietHours: onBehalf(async ({ uid, hours: given }, { records }) => {
      const stored = records.collection(personalRecords.quietHours)
      const hours = given && { ...given, timeZone: canonicalZone(given.timeZone) }
      await (hours
        ? stored.put(uid, '', parse(quietHours, hours, 'hours'))
        : stored.delete(uid, ''))
      return { hours }
    }, 'Set quiet hours')
  }
}

function canonicalZone(timeZone: string): string {
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone
  } catch {
    throw new RingsetError('BAD_REQUEST', 'timeZone must be a name such as Europe/Berlin')
  }
}
