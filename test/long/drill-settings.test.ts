import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ClusterConfigInput } from '@ringset/control/config'
import { wholeClusterConfig } from '@ringset/operations/launch'
import { type ChaosReport, isFailure } from '@ringset/verify/chaos'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { certificateFiles } from '../support/certificates.ts'
import { CommandLine } from '../support/command-line.ts'
import { drillProblems } from '../support/drill-deadlines.ts'
import { testSeed } from '../support/seed.ts'
import { TestCluster } from '../support/test-cluster.ts'

const scenario = `name: settings
seconds: 4
workload: { users: 12, messagesPerSecond: 20 }
faults:
  - { do: moveSlots, slots: 2, at: 0.5 }
  - { do: kill, target: node s1-b, at: 2, seconds: 1 }
expect: { slotsMoved: 1 }
`
const tls = certificateFiles('first')

/** Settings of correct clusters, and the checks that a drill cannot judge with them. */
const clusters: Record<string, [Partial<ClusterConfigInput>, unknown: string[]]> = {
  'the lowest limits': [
    {
      entry: { signIn: 'demo', requestsPerMinutePerAddress: 120 },
      limits: {
        bodyBytes: 256,
        sendBytesPerSecondPerUser: 16_384,
        readBytesPerSecondPerUser: 131_072,
        connectionsPerSecondPerAddress: 10,
        connectionsPerAddress: 148,
        connectionsPerTransfer: 148
      }
    },
    []
  ],
  'large messages at low rates, and frequent heartbeats': [
    {
      limits: {
        bodyBytes: 1_048_576,
        frameBytes: 4_194_304,
        sendBytesPerSecondPerUser: 16_384,
        readBytesPerSecondPerUser: 131_072
      },
      presence: { heartbeatMinMs: 500, heartbeatMaxMs: 1_000 }
    },
    []
  ],
  'large messages, TLS, long leases and few log lines': [
    {
      tls,
      limits: { bodyBytes: 1_048_576, frameBytes: 4_194_304 },
      presence: { transferLeaseMs: 120_000, heartbeatMinMs: 60_000 },
      log: { level: 'warn' }
    },
    ['moves']
  ]
}

describe('a drill on a running cluster', () => {
  let cluster: TestCluster
  let ringset: CommandLine
  afterEach(async () => {
    vi.unstubAllEnvs()
    ringset?.close()
    await cluster?.close()
  })

  async function drill(settings: Partial<ClusterConfigInput>, text = scenario) {
    vi.stubEnv('NODE_EXTRA_CA_CERTS', tls.certificate)
    cluster = await TestCluster.startWithOneArbiter(settings)
    ringset = new CommandLine(cluster.directory, cluster.directory, 180_000)
    const file = join(cluster.directory, 'drill.yaml')
    writeFileSync(file, text)
    const options = ['--attach', '--accept-outages', '--report=report', `--seed=${testSeed()}`]
    return ringset.run('chaos', 'run', file, ...options)
  }

  it.each(Object.entries(clusters))(
    'finds no wrong result with %s',
    async (_with, [settings, unknown]) => {
      await drill(settings)
      const file = join(cluster.directory, 'report/report.json')
      const report = JSON.parse(readFileSync(file, 'utf8')) as ChaosReport
      const { checks } = report
      const open = checks.filter(({ ok }) => ok !== true)
      expect(drillProblems(checks).filter(check => isFailure(check, report))).toEqual([])
      expect(open.map(({ name }) => name)).toEqual(expect.arrayContaining(unknown))
      expect(checks.find(({ name }) => name === 'service')?.detail).toContain('sign-in')
    }
  )

  it('does not begin if its users would exceed a limit', async () => {
    const { code, stderr } = await drill({ limits: { sendBytesPerSecondPerUser: 4_096 } })
    expect(code).toBe(1)
    expect(stderr).toContain('DRILL_UNABLE')
    expect(stderr).toContain('`limits.sendBytesPerSecondPerUser` must be at least 16384, not 4096')
  })

  it('does not begin if there is no gateway for its browsers', async () => {
    const { nodes } = await wholeClusterConfig(['s1', 's2'])
    for (const role of nodes.flatMap(({ roles }) => roles)) {
      if (role.role === 'transfer') delete role.wsPort
    }
    const browsers = scenario.replace('users: 12', 'users: 12, webSocket: true')
    const { code, stderr } = await drill({ nodes, entry: {} }, browsers)
    expect(code).toBe(1)
    expect(stderr).toContain('needs a gateway with a `wsPort`')
  })
})
