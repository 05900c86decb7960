import { loadConfig } from '@ringset/control/config'
import { alertSeverity, checksOf } from '@ringset/control/health'
import { nodeFeatures } from '@ringset/features/node'
import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { metricHelp } from '../../src/node/monitor/metric-help.ts'
import { exposedName } from '../../src/node/observe/exposition.ts'
import { readText } from './files.ts'
import { delayText, withAlertRules, withChecks } from './health-pages.ts'

const shipped = (name: string) => readText(`cluster-configs/monitoring/${name}`)
const page = readText('docs/operate/monitoring.md')
const stem = (name: string) => name.replace(/_(total|bucket)$/, '')
const stable = Object.keys(metricHelp(nodeFeatures)).map(name => stem(exposedName(name, 'counter')))

describe('the files for monitoring', () => {
  it('use only stable metrics', () => {
    const text = shipped('alerts.yml') + shipped('dashboard.json') + page
    const used = [...text.matchAll(/\bringset_\w+/g)].map(([name]) => stem(name))
    expect(used).not.toEqual([])
    expect(used.filter(name => !stable.includes(name))).toEqual([])
  })

  it('are up to date with the health checks', () => {
    const reference = readText('docs/reference/health-checks.md')
    expect(reference).toBe(withChecks(reference))
    expect(shipped('alerts.yml')).toBe(withAlertRules(shipped('alerts.yml')))
  })

  it('have one rule for each check with an alert, and document the handwritten ones', () => {
    const [observed, generated] = parse(shipped('alerts.yml')).groups
    const rules = [...observed.rules, ...generated.rules]
    for (const check of checksOf(nodeFeatures)) {
      if (check.alertMinutes === undefined) continue
      expect(rules.filter(({ alert }) => alert === `Ringset${check.code}`)).toMatchObject([
        { for: delayText(check.alertMinutes), labels: { severity: alertSeverity(check) } }
      ])
    }
    const documented = [...page.matchAll(/^\| `(Ringset\w+)`/gm)].map(([, alert]) => ({ alert }))
    expect(observed.rules).toMatchObject(documented)
  })

  it('scrape all nodes of local.yaml', () => {
    const ports = loadConfig('cluster-configs/local.yaml').nodes.map(node => node.monitorPort)
    const targets = [...shipped('prometheus.yml').matchAll(/127\.0\.0\.1:(\d+)/g)]
    expect(targets.map(match => Number(match[1]))).toEqual(ports.sort())
  })
})
