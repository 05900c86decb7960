import type { PushPayload } from '@ringset/protocol/features'
import { expect, it } from 'vitest'
import { fcmMessage } from './fcm-client.ts'
import { topicOf } from './web-push-client.ts'

const payload = {
  type: 'message',
  uid: 'bob',
  session: 'group/team',
  msgid: 7,
  atMs: 0,
  unread: 1,
  from: 'ann',
  text: 'hello'
} as PushPayload

it.each([
  ['https://fcm.googleapis.com/fcm/send/x', {}, false],
  ['https://jmt17.google.com/fcm/send/x', {}, false],
  ['https://updates.push.services.mozilla.com/x', { call: 'ringing' }, false],
  ['https://updates.push.services.mozilla.com/x', { call: 'over' }, false],
  ['https://updates.push.services.mozilla.com/x', {}, true],
  ['https://notgoogle.com/x', {}, true]
])('a Web Push to %s with %o has a topic: %s', (address, more, hasTopic) => {
  const topic = topicOf(address, 'secret', { ...payload, ...more } as PushPayload)
  expect(topic !== undefined).toBe(hasTopic)
})

it('an FCM message is a notification, unless the app has asked for data', () => {
  const alert = { title: 'ann · team', body: 'hello' }
  expect(fcmMessage({ address: 'a' }, payload, 0)).toMatchObject({ notification: alert })
  const message = fcmMessage({ address: 'a', dataOnly: true }, payload, 0)
  expect(JSON.stringify(message)).not.toMatch(/"(notification|collapse_?key)"/i)
  expect(message).toMatchObject({
    android: {
      priority: 'high',
      data: { ...alert, ringset: expect.stringContaining('"msgid":7') }
    },
    apns: { payload: { aps: { alert } } }
  })
})

it.each([false, true])('a long text fills an FCM message up to its limit: data %s', dataOnly => {
  const message = fcmMessage({ address: '', dataOnly }, { ...payload, text: 'ü'.repeat(5_000) }, 0)
  const sizeBytes = Buffer.byteLength(JSON.stringify({ ...message, token: undefined }))
  expect(sizeBytes).toBeGreaterThan(4_080)
  expect(sizeBytes).toBeLessThanOrEqual(4_096)
})
