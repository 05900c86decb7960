import { rmSync } from 'node:fs'
import { onTestFinished } from 'vitest'
import type { ReportCheck } from '../../src/verify/chaos/report/report-checks.ts'
import { readText } from '../tidy/files.ts'
import { Drill } from './drill.ts'

/**
 * Cluster deadlines do not affect the verdict: a JVM that the drill kills and starts again competes
 * with the nodes for the CPUs. The program's deadlines count towards the safety verdict.
 */
export async function usersCheck(scenario: string, command: readonly string[]) {
  const drill = new Drill(scenario, '--safety-only', '--client', command.join(' '))
  onTestFinished(() => rmSync(drill.folder, { recursive: true, force: true }))
  const exit = await drill.ended
  const { checks } = JSON.parse(drill.output) as { checks: ReportCheck[] }
  const failed = checks.filter(({ ok }) => ok !== true)
  return { exit, failed, ...checks.find(check => check.name === 'program-users') }
}

/** A program sees the same faults with one set as with two, which need three more processes. */
export const scenarios = {
  'leader-kill': `${readText('cluster-configs/chaos/leader-kill.yaml')}sets: 1\n`,
  'set-down': 'set-down'
}
