import type { FeatureCoverage } from '@ringset/test/support/feature-coverage.ts'
import { refused } from '@ringset/test/support/isolation-calls.ts'

export const coverage: FeatureCoverage = {
  storedKeys: ['s/sms-budget/'],

  requestValues: {
    'SendSms.to': () => ['+12025550100']
  },
  neverPermitted: /^SendSms$/,
  withoutNames: /^SendSms$/,

  async duringOutage({ api }) {
    await refused(api('send-sms', { to: '+4930123456', text: 'a' }), 'BAD_REQUEST')
  }
}
