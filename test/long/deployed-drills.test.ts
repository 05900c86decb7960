import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ChaosReport } from '@ringset/verify/chaos'
import { expect, it, onTestFinished } from 'vitest'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { runOnMachines } from '../support/machines.ts'
import { readText } from '../tidy/files.ts'

const runSeconds = hangTimeoutMs(900_000) / 1_000

it(
  'drills run against three machines with systemd, TLS and nginx, and leave no faults or users',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ringset-deployed-drills-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    writeFileSync(join(folder, 'systemd'), '')
    const script = readText('test/support/machines/drills.sh')
    const { code, stdout, transcript } = await runOnMachines(folder, script, runSeconds)
    console.log(stdout.slice(stdout.indexOf('== Pull')))
    expect(code, transcript).toBe(0)

    const output = (name: string) => readFileSync(join(folder, name), 'utf8')
    const reportOf = (name: string): ChaosReport => JSON.parse(output(`${name}/report.json`))
    expect(output('before.txt')).toMatch(/^leader-kill +no: needs `cluster.faultControl`/m)
    for (const name of ['observe', 'minority-partition', 'set-down']) {
      expect(output('after.txt')).toMatch(new RegExp(`^${name} +yes`, 'm'))
      const { checks, notTested } = reportOf(name)
      // All machines and the drill share one host's CPUs.
      expect(
        checks.filter(({ ok, timeLimit }) => ok === false && !timeLimit),
        name
      ).toEqual([])
      const passed = checks.flatMap(check => (check.ok === true ? [check.name] : []))
      const needed = ['faults', 'loss', 'groups', 'features', 'cleanup']
      expect(passed, name).toEqual(expect.arrayContaining(needed))
      const features = notTested.filter(text => !text.startsWith('liveness during'))
      expect(features).toEqual([
        expect.stringMatching(/^read-state.* \(no data\)$/),
        expect.stringMatching(/^equal replicas/)
      ])
    }
    expect(reportOf('observe').faults.map(({ nodes }) => nodes)).toContainEqual(['m1'])
    const { impact } = reportOf('set-down')
    expect(impact[0]!.affected.maxMs).toBeGreaterThan(15_000)
    for (const { unaffected } of impact) expect(unaffected.errors).toEqual({})
    expect(output('undo.txt')).toContain('test users and groups')
  },
  (runSeconds + 20) * 1_000
)
