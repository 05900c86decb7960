import { RingsetError } from '@ringset/base'
import { hardLimits } from '@ringset/protocol/packets'
import { personalRecords, quietHours } from '@ringset/protocol/records'
import { type ApiExtension, auditAs, inRange, userExample } from '@ringset/services/api'
import { parse } from '@ringset/services/routes'
import type { PushService } from './push.ts'
import { serviceOf } from './push-service.ts'

export const pushApi: ApiExtension<PushService> = {
  open: serviceOf,
  close: service => service.close(),
  methods: {
    getPushKey: {
      callers: ['page', 'guest'],
      reveals: 'own',
      names: { uid: 'client' },
      retry: 'safe',
      paging: 'none',
      example: userExample,
      run: async (_, __, service) => ({ key: await service.key() })
    },
    subscribePush: {
      callers: ['page', 'guest'],
      reveals: 'own',
      names: { uid: 'client', deviceId: 'text', endpoint: 'text', service: 'text', token: 'text' },
      retry: 'stored',
      paging: 'none',
      example: {
        needs: 'a push service',
        request: ({ uid, name }) => ({ uid, deviceId: name, service: 'fcm', token: name })
      },
      audit: auditAs('Subscribe to push notifications', 'all'),
      run({ uid, deviceId, ...target }, { caller, clock, keyStamp }, service) {
        inRange('the size of deviceId', Buffer.byteLength(deviceId), 1, hardLimits.deviceIdBytes)
        // A subscription created with a key is treated like one created with a token issued now.
        const signInId = caller.signInId ?? Math.floor(clock.wallMs())
        return service.subscribe(
          { uid, signInId, keyStamp },
          deviceId,
          target,
          caller.key?.expiresAtMs || Infinity
        )
      }
    },
    unsubscribePush: {
      callers: ['page', 'guest'],
      reveals: 'own',
      names: { uid: 'client', deviceId: 'text' },
      retry: 'revokes',
      paging: 'none',
      example: { request: ({ uid, name }) => ({ uid, deviceId: name }) },
      audit: auditAs('End a push subscription'),
      async run({ uid, deviceId }, _, service) {
        await service.unsubscribe(uid, one => one.deviceId === deviceId)
      }
    },
    listPushDevices: {
      callers: ['page', 'guest'],
      reveals: 'own',
      names: { uid: 'client' },
      retry: 'safe',
      paging: 'whole',
      example: userExample,
      run: async ({ uid }, _, service) => ({
        devices: await service.devices(uid)
      })
    },
    testPush: {
      callers: ['page', 'guest'],
      reveals: 'own',
      names: { uid: 'client' },
      retry: 'once',
      paging: 'whole',
      example: { request: ({ name }) => ({ uid: name }) },
      audit: auditAs('Send a test notification'),
      run: async ({ uid }, _, service) => ({ devices: await service.test(uid) })
    },
    getQuietHours: {
      callers: ['page', 'guest'],
      reveals: 'own',
      names: { uid: 'client' },
      retry: 'safe',
      paging: 'none',
      example: userExample,
      async run({ uid }, { records }) {
        const hours = (await records.collection(personalRecords.quietHours).get(uid))?.value
        return { hours: hours && { ...hours, days: hours.days ?? [] } }
      }
    },
    setQuietHours: {
      callers: ['page', 'guest'],
      reveals: 'own',
      names: { uid: 'client' },
      retry: 'stored',
      paging: 'none',
      example: {
        request: ({ name }) => ({
          uid: name,
          hours: { from: '22:00', to: '07:00', timeZone: 'UTC', days: [] }
        })
      },
      audit: auditAs('Set quiet hours'),
      async run({ uid, hours: given }, { records }) {
        const stored = records.collection(personalRecords.quietHours)
        const hours = given && { ...given, timeZone: canonicalZone(given.timeZone) }
        await (hours
          ? stored.put(uid, '', parse(quietHours, hours, 'hours'))
          : stored.delete(uid, ''))
        return { hours }
      }
    }
  }
}

function canonicalZone(timeZone: string): string {
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone
  } catch {
    throw new RingsetError('BAD_REQUEST', 'timeZone must be a name such as Europe/Berlin')
  }
}
