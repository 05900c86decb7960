import { victim } from '@ringset/test/support/confidentiality/world.ts'
import type { FeatureCoverage } from '@ringset/test/support/feature-coverage.ts'
import { randomIds, refused } from '@ringset/test/support/isolation-calls.ts'
import { expect } from 'vitest'

export const coverage: FeatureCoverage = {
  storedKeys: [
    's/import-user/',
    's/import-conversation/',
    's/import-progress/',
    's/import-member/',
    's/import-index/',
    's/import-root/',
    's/import-unread/',
    's/import-write/'
  ],

  requestValues: {
    'ImportMessages.messages': ({ uid, text }) => [[{ position: 1, from: uid, atMs: 1, text }]],
    'ImportUsers.users': () => [[{ id: 'U1', name: 'vera', uid: victim }]]
  },
  neverPermitted: /^ImportMessages$/,
  withoutNames: /^Import/,
  needsEverySet: /^import/,

  /** An import is an operator task that may need every set. It must fail rather than hang. */
  async duringOutage({ api }) {
    const place = { source: 'slack', id: 'C1' }
    const messages = [{ position: 1, from: 'sam', atMs: 1_000, text: 'a' }]
    const users = Array.from({ length: 2 * randomIds }, (_, i) => ({ id: `U${i}` }))
    await refused(api('import-users', { source: 'slack', users, dryRun: true }), 'SET_UNAVAILABLE')
    for (const [method, request] of [
      ['import-conversation', { ...place, members: ['sam'], name: 'old' }],
      ['import-messages', { ...place, session: 'group/old', messages }]
    ] as const) {
      // The refusal becomes TIMEOUT if the healthy set has already stored a part of the call.
      await expect(api(method, request)).rejects.toSatisfy(
        ({ code, outcome }) => outcome === 'not-done' || code === 'TIMEOUT'
      )
    }
  }
}
