import type { FeatureCoverage } from '@ringset/test/support/feature-coverage.ts'
import { atBothPorts } from '@ringset/test/support/isolation-calls.ts'

export const coverage: FeatureCoverage = {
  storedKeys: ['s/push-address/', 'u/push-claim/', 's/push-keys/', 's/local-push-keys/'],

  requestValues: {
    'SubscribePush.endpoint': ({ world, caller }) => [world.push.subscription(caller.uid).endpoint],
    'SubscribePush.keys': ({ world, caller }) => [world.push.subscription(caller.uid).keys],
    'SubscribePush.service': () => [undefined],
    'SubscribePush.token': () => [undefined]
  },

  async duringOutage({ api, atEntry, invited, nameOf }) {
    const uid = nameOf('pia')
    const both = atBothPorts({ api, atEntry }, uid, await invited(uid))
    for (const method of ['get-quiet-hours', 'set-quiet-hours', 'list-push-devices', 'test-push'])
      await both(method)
    await both('unsubscribe-push', { deviceId: 'a' })
    const keys = { p256dh: (await both('get-push-key')).key, auth: 'A'.repeat(22) }
    await both('subscribe-push', { deviceId: 'a', endpoint: `https://push.invalid/${uid}`, keys })
  }
}
