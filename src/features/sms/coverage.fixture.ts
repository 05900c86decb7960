import type { FeatureCoverage } from '@ringset/test/support/feature-coverage.ts'

export const coverage: FeatureCoverage = {
  storedKeys: ['s/sms-budget/'],

  requestValues: {
    'SendSms.to': () => ['+12025550100']
  },
  neverPermitted: /^SendSms$/
}
