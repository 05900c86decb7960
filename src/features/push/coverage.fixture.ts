import type { FeatureCoverage } from '@ringset/test/support/feature-coverage.ts'

export const coverage: FeatureCoverage = {
  storedKeys: ['s/push-address/', 'u/push-claim/', 's/push-keys/', 's/local-push-keys/'],
  unmarked: {
    'They describe the set or its processes. No operation of users or keys returns them.': [
      'push-keys',
      'local-push-keys'
    ],
    'They have only hashes and secrets with which a caller is verified.': ['push-address']
  },
  withoutGrant: {
    'They count only together with an account, a sign-in, a key or a setting, and end with that.': [
      'push-address',
      'push-claim'
    ],
    'They are content or bookkeeping, and admit nobody.': ['push-keys', 'local-push-keys']
  },

  async duringOutage({ atEntry, invited, nameOf }) {
    const token = await invited(nameOf('pia'))
    for (const route of ['quiet-hours', 'push/subscriptions'])
      await atEntry(route, undefined, token)
    for (const route of ['PUT quiet-hours', 'push/test']) await atEntry(route, {}, token)
  }
}
