import type { FeatureCoverage } from '@ringset/test/support/feature-coverage.ts'

export const coverage: FeatureCoverage = {
  storedKeys: ['s/local-day/', 's/local-day-users/', 's/file-census/'],

  requestValues: {
    'GetStatistics.tenant': () => [undefined, 'acme'],
    'GetStatistics.set': () => [undefined, 's1']
  }
}
