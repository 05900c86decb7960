// Regenerates the parts of docs/ that are derived from code: `npm run docs`.
import { featurePages } from './feature-pages.ts'
import '../support/registered-features.ts'
import { readFileSync, writeFileSync } from 'node:fs'
import { configurationPage } from '@ringset/control/config'
import { errorPage } from '../../cmd/output/error-page.ts'
import { scalingChart, withScaling } from '../bench/scaling/scaling-chart.ts'
import { withComparison, withRanking } from '../compare/pages.ts'
import { protocolVectors } from '../support/protocol-vectors.ts'
import { chartSchema, chartSchemaPath } from './chart-schema.ts'
import { withJsonOutput } from './command-page.ts'
import { withAlertRules, withChecks } from './health-pages.ts'
import { limitsPage } from './limits-page.ts'
import { pythonErrorCodes, withKinds, withLayers } from './pages.ts'
import { withMethodPermissions } from './permission-page.ts'

for (const [name, update] of [
  ['reference/configuration.md', configurationPage],
  ['reference/errors.md', errorPage],
  ['reference/protocol.md', withKinds],
  ['reference/limits.md', limitsPage],
  ['reference/cli.md', withJsonOutput],
  ['operate/security.md', withMethodPermissions],
  ['reference/health-checks.md', withChecks],
  ['../cluster-configs/monitoring/alerts.yml', withAlertRules],
  ['architecture.md', withLayers],
  ['operate/performance.md', withComparison],
  ['operate/performance.md', withScaling],
  ['comparison.md', withRanking]
] as const) {
  const url = new URL(`../../docs/${name}`, import.meta.url)
  writeFileSync(url, update(readFileSync(url, 'utf8')))
}

writeFileSync(new URL('../../docs/scaling.svg', import.meta.url), scalingChart())
writeFileSync(new URL('../../docs/protocol-vectors.json', import.meta.url), protocolVectors())
writeFileSync(
  new URL('../../src/sdk/python/ringset/error_codes.py', import.meta.url),
  pythonErrorCodes()
)
writeFileSync(new URL(`../../${chartSchemaPath}`, import.meta.url), chartSchema())
for (const [path, text] of featurePages())
  writeFileSync(new URL(`../../${path}`, import.meta.url), text)
