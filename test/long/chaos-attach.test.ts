import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { wholeClusterConfig } from '@ringset/operations/launch'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { ReportCheck } from '../../src/verify/chaos/report/report-checks.ts'
import { benchmark } from '../support/benchmark.ts'
import { CommandLine } from '../support/command-line.ts'
import { drillProblems } from '../support/drill-deadlines.ts'
import { eventually } from '../support/eventually.ts'
import { TestCluster } from '../support/test-cluster.ts'

const harsh = `name: harsh
seconds: 60
workload: { users: 6, messagesPerSecond: 20, backends: 1 }
faults:
  - { do: kill, target: leader of s1, at: 0.1, seconds: 50 }
  - { do: pause, target: follower of arbiter, at: 0.1, seconds: 50 }
  - { do: diskFull, target: follower of s1, at: 0.1, seconds: 50 }
`
const mild = `name: mild
seconds: 2
workload: { users: 6, messagesPerSecond: 20, backends: 1 }
faults:
  - { do: handOver, target: leader of s1, at: 0.1 }
  - { do: clockOffset, target: everything, at: 0.1, seconds: 1, offsetMs: -5000 }
`

const attached = ['--attach', '--accept-outages', '--seed=1']

describe('a drill on a running cluster', () => {
  let cluster: TestCluster
  let ringset: CommandLine
  const file = (name: string) => join(cluster.directory, 'drills', name)

  beforeAll(async () => {
    const { sets, nodes } = await wholeClusterConfig(['s1'])
    const settings = { cluster: { name: 'attached', faultControl: true }, sets, nodes }
    cluster = await TestCluster.start(settings)
    ringset = new CommandLine(cluster.directory, cluster.directory)
    mkdirSync(join(cluster.directory, 'drills'))
    writeFileSync(file('harsh.yaml'), harsh)
    writeFileSync(file('mild.yaml'), mild)
    writeFileSync(file('lost.yaml'), mild.replace('everything', 'node nobody'))
  })
  afterAll(async () => {
    ringset?.close()
    await cluster?.close()
  })

  /**
   * State that a drill must not change: the running processes and the files of the data directory.
   */
  const running = () =>
    cluster.cluster.config.nodes.filter(({ id }) => cluster.cluster.isRunning(id))
  const files = () => readdirSync(cluster.directory).sort()

  async function expectReady(): Promise<void> {
    const startMs = performance.now()
    await cluster.cluster.waitReady()
    benchmark('ms until the cluster is ready', performance.now() - startMs, 1_000)
  }

  it('changes nothing without consent or for unknown nodes, and prints its plan', async () => {
    const pids = cluster.pids()
    const { code, stderr } = await ringset.run('chaos', 'run', file('harsh.yaml'), '--attach')
    expect(code).toBe(2)
    expect(stderr).toContain('error USAGE')
    expect(stderr).toContain('kill leader of s1')
    expect(stderr).toContain('rerun the command with --accept-outages')
    const words = ['chaos', 'run', file('lost.yaml'), ...attached]
    const lost = await ringset.run(...words)
    expect([lost.code, lost.stderr]).toEqual([1, expect.stringContaining('error CONFIG_INVALID')])
    expect(cluster.pids()).toEqual(pids)
  })

  it('undoes all changes when it is interrupted', async () => {
    const before = files()
    const config = readFileSync(join(cluster.directory, 'config.yaml'), 'utf8')
    const words = ['chaos', 'run', file('harsh.yaml'), ...attached]
    const drill = ringset.start(...words)
    const hurt = () => Promise.resolve(running().length === 4 && drill.stderr.includes('paused '))
    await eventually('two are dead', 30_000, hurt)
    const second = await ringset.run(...words, '--json')
    expect(JSON.parse(second.stderr.split('\n').at(-2)!).error.code).toBe('ALREADY_RUNNING')
    drill.signal('SIGINT')
    const { code, stdout } = await drill.finished
    expect(code).toBe(3)
    expect(stdout).toContain('interrupted: The drill was interrupted after')
    expect(running()).toHaveLength(6)
    await expectReady()
    expect(files()).toEqual(before)
    expect(readFileSync(join(cluster.directory, 'config.yaml'), 'utf8')).toBe(config)
  })

  it('can be undone after it was killed', async () => {
    const words = ['chaos', 'run', file('harsh.yaml'), ...attached]
    const drill = ringset.start(...words)
    const hurt = () => Promise.resolve(running().length === 4 && drill.stderr.includes('paused '))
    await eventually('two are dead', 30_000, hurt)
    drill.signal('SIGKILL')
    await drill.finished
    const { stdout } = await ringset.run('doctor', '--json')
    const left = JSON.parse(stdout).findings.find(
      ({ check }: { check: string }) => check === 'drills'
    )
    expect(left).toMatchObject({ level: 'fail', remedy: 'ringset chaos undo' })
    const next = await ringset.run(...words)
    expect([next.code, next.stderr]).toEqual([1, expect.stringContaining('harsh left changes: ')])
    const { undone } = await ringset.json('chaos', 'undo')
    const kinds = (undone as { kind: string }[]).map(({ kind }) => kind)
    expect(kinds.filter(kind => kind === 'node')).toHaveLength(3)
    expect(kinds).toEqual(expect.arrayContaining(['user', 'group']))
    expect(running()).toHaveLength(6)
    await expectReady()
    expect(await ringset.json('chaos', 'undo')).toEqual({ scenario: null, undone: [] })
  })

  it('needs only an address and the credential for faults within nodes', async () => {
    const { controlPort } = cluster.cluster.config.nodes[0]!
    const report = await ringset.json<{ checks: ReportCheck[] }>(
      ...['chaos', 'run', file('mild.yaml'), ...attached],
      ...['--safety-only', '--connect', `127.0.0.1:${controlPort}`]
    )
    expect(report).toMatchObject({ scenario: 'mild', safety: 'pass', faults: 1 })
    expect(drillProblems(report.checks)).toEqual([])
    const logs = cluster.logs(['s1-a', 'a1'], 20_000)
    expect(logs.match(/"clockOffsetMs":-5000/g)).toHaveLength(2)
    expect(logs.match(/"links":0,"clockOffsetMs":0/g)!.length).toBeGreaterThanOrEqual(2)
  })
})
