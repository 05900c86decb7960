import type { FeatureCoverage } from '@ringset/test/support/feature-coverage.ts'

export const coverage: FeatureCoverage = {
  storedKeys: ['s/local-day/', 's/local-day-users/', 's/file-census/'],
  unmarked: {
    'They have only sums over many users. A key with a tenant gets those of its tenant.': [
      'local-day',
      'local-day-users',
      'file-census'
    ]
  },
  withoutGrant: {
    'They are content or bookkeeping, and admit nobody.': [
      'local-day',
      'local-day-users',
      'file-census'
    ]
  },

  requestValues: {
    'GetStatistics.tenant': () => [undefined, 'acme'],
    'GetStatistics.set': () => [undefined, 's1']
  },
  withoutNames: /^GetStatistics$/,

  duringOutage: ({ api }) => api('get-statistics')
}
