import { nodeFeatures } from '@ringset/features/node-features.ts'
import { loadConfig } from '@ringset/server/config/config.ts'
import { describe, expect, it } from 'vitest'
import { metricHelp } from '../../src/server/node/monitor/metric-help.ts'
import { exposedName } from '../../src/server/node/observe/exposition.ts'
import { readText } from './files.ts'

const shipped = (name: string) => readText(`cluster-configs/monitoring/${name}`)
const page = readText('docs/operate/monitoring.md')
const stem = (name: string) => name.replace(/_(total|bucket)$/, '')
const stable = Object.keys(metricHelp(nodeFeatures)).map(name => stem(exposedName(name, 'counter')))

describe('the files for monitoring', () => {
  it('use only stable metrics', () => {
    const text = shipped('alerts.yml') + shipped('dashboard.json') + page
    const used = [...text.matchAll(/\bringset_\w+/g)].map(([name]) => stem(name))
    expect(used.length).toBeGreaterThan(50)
    expect(used.filter(name => !stable.includes(name))).toEqual([])
  })

  it('have the alerts of docs/operate/monitoring.md', () => {
    const alerts = [...shipped('alerts.yml').matchAll(/alert: (\w+)/g)].map(match => match[1])
    expect([...page.matchAll(/^\| `(Ringset\w+)`/gm)].map(match => match[1])).toEqual(alerts)
  })

  it('scrape all nodes of local.yaml', () => {
    const ports = loadConfig('cluster-configs/local.yaml').nodes.map(node => node.monitorPort)
    const targets = [...shipped('prometheus.yml').matchAll(/127\.0\.0\.1:(\d+)/g)]
    expect(targets.map(match => Number(match[1]))).toEqual(ports.sort())
  })
})
