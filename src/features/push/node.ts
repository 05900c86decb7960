import { perNode, topic } from '@ringset/control/health'
import type { NodeFeature } from '@ringset/node/host'
import { pushEndpoint } from '@ringset/protocol'
import { errors } from './errors.ts'
import { senderRecords } from './records.ts'
import { settings } from './settings.ts'

/** Notifications by Web Push, APNs and FCM. */
export const push: NodeFeature = {
  name: 'push',
  settings,
  errors,
  records: senderRecords,
  metrics: {
    push_notifications_total: 'On a leader: push notifications that it has generated.',
    push_sent_total: 'Notifications that a push service has accepted.',
    push_failed_total: 'Requests that a push service has refused, or has not answered.',
    push_ended_total: 'Subscriptions that a push service reported as expired.',
    push_dropped_total: 'Notifications that were dropped: at a limit, or after the last attempt.',
    push_waiting: 'Notifications queued for their push service.'
  },
  checks: topic('push', {
    PushFailing: {
      severity: 'warning',
      alertMinutes: 10,
      remedy:
        'allow it to resolve hostnames and to open HTTPS connections; `push_failed` in the log gives the reason, and `ringset user push test UID` tries again',
      ...perNode(({ metrics }) => metrics.push_failing && 'cannot deliver push notifications')
    }
  }),
  offers: config => ({ push: config.push.enabled }),
  entry: async (context, node) => (await import('./push-service.ts')).pushService(context, node),
  api: async () => (await import('./methods.ts')).pushApi,
  notifications: config => ({
    ...config.push,
    services: (['apns', 'fcm'] as const).filter(service => config.push[service].keyFile),
    senders: config.nodes
      .filter(({ roles }) => roles.some(({ role }) => role === 'entry'))
      .map(({ id }) => pushEndpoint(id))
  })
}
