import { noMetrics, silentLog } from '@ringset/base'
import { cluster, eventsSection, sinkTypes } from '@ringset/control/testing'
import { encodeBody } from '@ringset/protocol/content'
import type { Notification } from '@ringset/protocol/features'
import { createClient } from '@ringset/sdk/client'
import { Push, readPush } from '@ringset/sdk/internal/client'
import { payloadOf } from '@ringset/services/foundation'
import type { EntryContext } from '@ringset/services/routes'
import { EntryHarness } from '@ringset/test/support/entry-harness.ts'
import { allowLoopback, PushEndpoint } from '@ringset/test/support/push-endpoint.ts'
import { until } from '@ringset/test/support/until.ts'
import * as fc from 'fast-check'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { pushApi } from './methods.ts'
import { PushService } from './push.ts'
import { servePush } from './push-service.ts'
import { push as pushSchema } from './settings.ts'
import { subscriptionsPerUser } from './subscriptions.ts'

const notification: Notification = {
  uid: 'bob',
  deviceId: 'phone',
  session: 'p2p/ann/bob',
  msgid: 1,
  subscription: '',
  from: 'ann',
  atMs: 1,
  title: '',
  unread: 1,
  isMention: false,
  isWithdrawn: false,
  content: undefined
}

describe('the payload', () => {
  it('has a limit in bytes, and its text is cut between characters', async () => {
    const characters = fc.constantFrom('a', '"', '\u0001', '中', '👩‍👩‍👧', 'e\u0301', '🇩🇪')
    await fc.assert(
      fc.property(fc.array(characters, { maxLength: 80, size: 'max' }), parts => {
        const content = encodeBody(parts.join(''), 'body')
        const payload = payloadOf({ ...notification, content }, 300)
        expect(Buffer.byteLength(JSON.stringify(payload))).toBeLessThanOrEqual(300)
        const allowed = parts.map((_, count) => `${parts.slice(0, count).join('')}…`)
        expect([...allowed, parts.join('')]).toContain(payload.text)
      })
    )
  })

  it('has a structured body for the device to decode, if it fits', () => {
    const contentOf = (text: string) => {
      const content = encodeBody({ text, replyTo: 7 }, 'body')
      return readPush(payloadOf({ ...notification, content }, 300)).content
    }
    expect(contentOf('hello')).toEqual({ text: 'hello', replyTo: 7 })
    expect(contentOf('long'.repeat(40))).toBeUndefined()
  })
})

describe('the push service', () => {
  let harness: EntryHarness
  let endpoint: PushEndpoint
  let service: PushService
  let context: EntryContext
  let entry: string
  let reread: Notification | undefined

  const isProduction = vi.fn(() => true)
  beforeEach(async () => {
    harness = new EntryHarness()
    endpoint = await PushEndpoint.start()
    const config = {
      push: pushSchema.parse({}),
      cluster: cluster.parse({ name: 'a' }),
      events: eventsSection(sinkTypes()).parse({}),
      ...allowLoopback
    }
    const clock = { nowMs: () => harness.nowMs, wallMs: () => harness.wallMs }
    const ports = {
      reread: async () => reread,
      nameOf: async () => 'Ann A.',
      validSignIns: async () => () => true,
      records: harness.store.records,
      log: silentLog,
      metrics: noMetrics
    }
    harness.services = [
      given => {
        context = given
        service = new PushService({ config, clock, isProduction, ...ports })
        servePush(given, service)
      }
    ]
    harness.callMethod = async ({ uid, signInId }, name, request) => {
      const call = { clock, caller: { actsAs: uid, signInId } }
      const { run } = pushApi.methods[name]!
      return { answer: (await run({ ...request, uid } as never, call as never, service)) ?? {} }
    }
    entry = await harness.start({})
  })
  afterEach(async () => {
    endpoint.close()
    await harness.close()
  })

  function pushOf(uid: string, deviceId = 'phone'): Push {
    const token = harness.bearer(uid).authorization.slice('Bearer '.length)
    const client = createClient({ uid, token, entry })
    return new Push({ deviceId, request: client.request.bind(client) })
  }
  const stored = () =>
    [...harness.store.stored.values()].filter(({ key }) => /push-(?!keys)/.test(key))
  const devicesOf = async (uid: string) =>
    (await pushOf(uid).devices()).map(device => device.deviceId)

  /** Submits a notification, as the leader would. */
  function notify(text: string): void {
    const subscription = stored()
      .find(({ key }) => key.endsWith('/phone'))!
      .value.toString()
    service.notify([{ ...notification, subscription, content: encodeBody(text, 'body') }])
  }

  it('sends at most 4,096 bytes, signed with a key that does not depend on the secret', async () => {
    const push = pushOf('bob')
    const key = await push.key()
    await push.subscribe(endpoint.subscription('phone'))
    harness.tokenKeys.unshift(Buffer.alloc(32, 9))
    harness.nowMs += 3_600_000
    notify('é'.repeat(2_048))
    await until('the notification', () => endpoint.received.length === 1)
    const [{ sizeBytes, payload, headers }] = endpoint.received as [(typeof endpoint.received)[0]]
    expect(endpoint.received[0]!.key).toBe(key)
    expect([4_095, 4_096]).toContain(sizeBytes)
    expect(payload).toMatchObject({ fromName: 'Ann A.', text: expect.stringMatching(/^é+…$/) })
    expect(headers).toMatchObject({ ttl: '86400', topic: expect.stringMatching(/^[\w-]{32}$/) })
  })

  it('shortens a text for a service that accepts less', async () => {
    await pushOf('bob').subscribe(endpoint.subscription('phone'))
    endpoint.answer = ({ sizeBytes }) => (sizeBytes > 3_070 ? 413 : 201)
    notify('字'.repeat(1_000))
    await until('the second request', () => endpoint.received.length === 2)
    const { sizeBytes, payload } = endpoint.received[1]!
    expect(sizeBytes).toBeLessThan(2_048)
    expect(payload).toMatchObject({ text: expect.stringMatching(/^字{300,}…$/) })
  })

  it('sends nothing while the cluster is not in production', async () => {
    const push = pushOf('bob')
    await push.subscribe(endpoint.subscription('phone'))
    isProduction.mockClear().mockReturnValueOnce(false).mockReturnValueOnce(false)
    await expect(push.test()).rejects.toMatchObject({ code: 'NOT_IN_PRODUCTION' })
    notify('in the trial')
    await until('the attempt', () => isProduction.mock.calls.length === 2)
    notify('in production')
    await until('the notification', () => endpoint.received.length > 0)
    expect(endpoint.payloadsOf('phone')).toMatchObject([{ text: 'in production' }])
  })

  it('reads a notification again that has waited', async () => {
    await pushOf('bob').subscribe(endpoint.subscription('phone'))
    const subscription = stored()
      .find(({ key }) => key.endsWith('/phone'))!
      .value.toString()
    reread = { ...notification, subscription, isWithdrawn: true }
    notify('secret')
    harness.nowMs += 5_000
    await until('the notification', () => endpoint.received.length === 1)
    expect(endpoint.payloadsOf('phone')).toMatchObject([{ type: 'withdrawn' }])
  })

  it('keeps a subscription whose notification is refused, and ends it at status 410', async () => {
    const push = pushOf('bob')
    await push.subscribe(endpoint.subscription('phone'))
    endpoint.answer = () => 413
    expect(await push.test()).toMatchObject([{ result: 'failed', detail: 'status 413' }])
    endpoint.answer = () => 410
    expect(await push.test()).toMatchObject([{ result: 'ended' }])
    expect(stored()).toEqual([])
  })

  it('ends the subscription of another user with the same address', async () => {
    const target = endpoint.subscription('shared')
    await pushOf('ann').subscribe(target)
    await pushOf('bob').subscribe(target)
    expect([await devicesOf('ann'), await devicesOf('bob')]).toEqual([[], ['phone']])
    const users = ['cid', 'dan', 'eve']
    await Promise.all(users.map(uid => pushOf(uid).subscribe(target)))
    expect((await Promise.all([...users, 'bob'].map(devicesOf))).flat()).toHaveLength(1)
  })

  it.each<[string, () => Promise<void>]>([
    [
      'the sign-out of its device',
      () => context.signIns.end({ uid: 'bob', signInId: harness.wallMs })
    ],
    ['an erasure', () => harness.store.erase('bob')],
    ['its removal', () => pushOf('bob').unsubscribe()],
    [
      'its expiry',
      () => {
        harness.wallMs += 31 * 86_400_000
        return harness.store.runDue()
      }
    ]
  ])('leaves no record after %s', async (_, end) => {
    await pushOf('bob').subscribe(endpoint.subscription('phone'))
    expect(stored()).toHaveLength(4)
    await end()
    expect(stored()).toEqual([])
  })

  it('replaces the oldest subscription at the limit', async () => {
    for (let i = 0; i <= subscriptionsPerUser; i++, harness.wallMs++) {
      await pushOf('bob', `d${i}`).subscribe(endpoint.subscription(`d${i}`))
    }
    expect(await devicesOf('bob')).not.toContain('d0')
    expect(stored()).toHaveLength(3 * subscriptionsPerUser + 1)
  })

  it('refuses private addresses, invalid keys, and APNs without a journal', async () => {
    const valid = endpoint.subscription('phone')
    const codeOf = (target: object) =>
      pushOf('bob')
        .subscribe(target)
        .catch(error => error.code)
    const p256dh = Buffer.alloc(65, 4).toString('base64url')
    expect(await codeOf({ ...valid, endpoint: 'https://169.254.169.254/' })).toBe(
      'ADDRESS_FORBIDDEN'
    )
    expect(await codeOf({ ...valid, keys: { ...valid.keys, p256dh } })).toBe('BAD_REQUEST')
    expect(await codeOf({ service: 'apns', token: 'a' })).toBe('PUSH_DISABLED')
  })
})
