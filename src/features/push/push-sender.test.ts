import { noMetrics, silentLog } from '@ringset/base'
import type { Notification, PushPayload } from '@ringset/protocol/features'
import { expect, it, onTestFinished, vi } from 'vitest'
import { PushSender, type SenderOptions } from './push-sender.ts'

it("delivers notifications while their senders' names are in a set that hangs", async () => {
  vi.useFakeTimers()
  const sent: string[] = []
  const send = async (_: unknown, { uid }: PushPayload) => {
    sent.push(uid)
    return { result: 'sent', isHostFault: false }
  }
  const notificationOf = (uid: string) => {
    const subscription = JSON.stringify({ service: 'fcm', address: uid })
    const message = { session: 'group/team', msgid: 1, atMs: 1, title: '', unread: 1 }
    return { ...message, uid, from: uid, deviceId: 'phone', subscription } as Notification
  }
  const sender = new PushSender({
    clients: { fcm: { payloadBytes: 4_000, send } } as unknown as SenderOptions['clients'],
    subscriptions: {} as SenderOptions['subscriptions'],
    reread: async ({ uid }) => notificationOf(uid),
    isProduction: () => true,
    nameOf: async uid => (uid === 'healthy' ? uid : new Promise(() => {})),
    clock: { nowMs: () => performance.now(), wallMs: Date.now },
    log: silentLog,
    metrics: noMetrics
  })
  onTestFinished(() => {
    sender.close()
    vi.useRealTimers()
  })
  for (let i = 0; i < 100; i++) sender.add(notificationOf(`dead-${i}`))
  sender.add(notificationOf('healthy'))
  await vi.advanceTimersByTimeAsync(1_500)
  expect(sent).toContain('healthy')
})
