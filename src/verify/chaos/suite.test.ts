import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { afterAll, describe, expect, it } from 'vitest'
import { percentiles } from './report/recovery.ts'
import type { ChaosReport } from './report/report.ts'
import { rowOf, type SeenTimes, type SuiteRun } from './report/suite-rows.ts'
import { parseScenario, suiteScenarios } from './scenario-files.ts'
import { runSuite } from './suite.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-suite-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

describe('several runs of a scenario', () => {
  const recovery = (firstAckMs: number | null) => {
    const led = { detectedMs: null, electedMs: null, convergedMs: null }
    return { ...led, firstAckMs, firstDeliveryMs: null, fullRateMs: null }
  }
  const ran = (seed: number, ackMs: number, ...firstAcksMs: (number | null)[]): SuiteRun => {
    const messages = { ack: percentiles([ackMs, 2 * ackMs]), delivery: percentiles([]) }
    const recoveries = firstAcksMs.map(recovery)
    const seen = { recoveries, wrongOnline: [], usersBack: [], messages } as unknown as SeenTimes
    const rest = { failures: [], faults: firstAcksMs.length, seconds: 10, seen }
    return { scenario: 'a', seed, verdict: 'pass', ...rest }
  }

  it('are one row with the times of all faults', () => {
    const row = rowOf([ran(1, 10, 100, null), ran(2, 30, 300), ran(3, 20, 200)])
    expect(row).toMatchObject({ scenario: 'a', seed: 1, verdict: 'pass', faults: 4, seconds: 30 })
    expect(row.measures.firstAck).toEqual({ count: 3, p50Ms: 200, p99Ms: 300, maxMs: 300 })
    expect(row.measures.ack).toEqual({ count: 6, p50Ms: 20, p99Ms: 60, maxMs: 60 })
    expect(row.measures.delivery).toEqual({ count: 0, p50Ms: 0, p99Ms: 0, maxMs: 0 })
    expect(row.runs.map(({ seed }) => seed)).toEqual([1, 2, 3])
  })

  it('pass only if all runs pass', () => {
    const bad = { ...ran(2, 10), verdict: 'fail' as const, failures: ['loss'] }
    const doubtful = {
      ...ran(3, 10),
      verdict: 'inconclusive' as const,
      failures: ['loss', 'order']
    }
    expect(rowOf([ran(1, 10), doubtful]).verdict).toBe('inconclusive')
    const row = rowOf([ran(1, 10), bad, doubtful, ran(4, 10)])
    expect([row.verdict, row.failures]).toEqual(['fail', ['loss', 'order']])
    const stopped = { ...ran(5, 10), verdict: 'failed' as const, seen: undefined }
    const one = rowOf([stopped, bad])
    expect([one.verdict, one.measures.ack.count]).toEqual(['failed', 2])
  })
})

describe('a suite', () => {
  const scenarios = ['a', 'b'].map(name =>
    parseScenario(
      `name: ${name}\nabout: it does something\nseconds: 40\nfaults: []`,
      `${name}.yaml`
    )
  )
  interface How {
    readonly budgetSeconds?: number
    readonly failing?: string
    readonly stopping?: string
  }
  const suite = async (how: How) => {
    const stop = new AbortController()
    const ran: string[] = []
    const reportDirectory = mkdtempSync(join(folder, 'suite-'))
    const report = await runSuite(
      {
        scenarios,
        runs: 2,
        seed: 7,
        budgetSeconds: how.budgetSeconds,
        reportDirectory,
        onScenario: () => {},
        onRun: ({ scenario, seed, verdict }) => ran.push(`${scenario} ${seed} ${verdict}`),
        onProgress: () => {},
        roll: async () => {},
        signal: stop.signal
      },
      async ({ scenario, seed, reportDirectory: own }) => {
        mkdirSync(own!, { recursive: true })
        for (const file of ['history.jsonl', 'report.json']) writeFileSync(join(own!, file), '')
        const name = `${scenario.name} ${seed}`
        if (name === how.stopping) {
          stop.abort()
          throw new RingsetError('CANCELLED', 'stopped')
        }
        if (name === how.failing) throw new RingsetError('TIMEOUT', 'too late')
        const none = percentiles([])
        const messages = { ack: none, delivery: none }
        const seen = { messages, recoveries: [], wrongOnline: [], usersBack: [] }
        return { verdict: 'pass', checks: [], injectedFaults: 0, ...seen } as unknown as ChaosReport
      }
    )
    const written = JSON.parse(readFileSync(join(reportDirectory, 'suite.json'), 'utf8'))
    const files = readdirSync(reportDirectory, { recursive: true }).map(String).sort()
    return { report, ran, written, files: files.filter(file => file.includes('.json')) }
  }

  it('runs all scenarios once before it repeats any, each time with the next seed', async () => {
    const { report, ran, written, files } = await suite({})
    expect(ran).toEqual(['a 7 pass', 'b 7 pass', 'a 8 pass', 'b 8 pass'])
    expect(report).toMatchObject({ verdict: 'pass', notRun: [], rows: [{}, {}] })
    expect(written).toEqual(report)
    expect(files).toEqual([
      ...['a-7', 'a-8', 'b-7', 'b-8'].map(run => `${run}/report.json`),
      'suite.json'
    ])
  })

  it('continues after a drill that could not run, and keeps its files', async () => {
    const { report, ran, files } = await suite({ failing: 'b 7' })
    expect(ran).toEqual(['a 7 pass', 'b 7 failed', 'a 8 pass', 'b 8 pass'])
    expect(report.verdict).toBe('fail')
    expect(report.rows[1]).toMatchObject({ verdict: 'failed', failures: ['TIMEOUT: too late'] })
    expect(files).toContain('b-7/history.jsonl')
    expect(files).not.toContain('a-7/history.jsonl')
  })

  it('reports completed runs if it is interrupted', async () => {
    const { report, ran, written } = await suite({ stopping: 'a 8' })
    expect(ran).toEqual(['a 7 pass', 'b 7 pass'])
    expect(report).toMatchObject({ verdict: 'inconclusive', stopped: true, notRun: ['a', 'b'] })
    expect(report.rows.map(({ verdict }) => verdict)).toEqual(['pass', 'pass'])
    expect(written).toEqual(report)
    await expect(suite({ stopping: 'a 7' })).rejects.toMatchObject({ code: 'CANCELLED' })
  })

  it('begins with the most important drills', () => {
    const names = suiteScenarios().map(({ name }) => name)
    expect(names.slice(0, 3)).toEqual(['leader-kill', 'zone-down', 'minority-partition'])
    expect(names).toContain('bit-rot')
    expect(names).not.toContain('observe')
  })

  it('passes if it leaves runs out to keep its time budget', async () => {
    const { report, ran } = await suite({ budgetSeconds: 1 })
    expect(ran).toEqual(['a 7 pass'])
    const expected = {
      verdict: 'pass',
      runs: 2,
      stopped: false,
      notRun: ['a', 'b'],
      rows: [{}]
    }
    expect(report).toMatchObject(expected)
  })
})
