import { existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { fileText, parseJson } from '@ringset/base/input'
import { bytesUpTo } from '@ringset/control/machine'
import { z } from 'zod'
import { type ChaosReport, reportFormat } from './report.ts'

const maxFileBytes = 256 * 1024 * 1024

const ms = z.number().min(0)
const times = z.object({ count: z.int().min(0), p50Ms: ms, p99Ms: ms, maxMs: ms })
/** The fields that a comparison uses. */
const compared = z.object({
  scenario: z.string(),
  seed: z.int(),
  verdict: z.enum(['pass', 'fail', 'inconclusive', 'interrupted']),
  conditions: z.object({
    scenarioCrc32: z.int(),
    rate: z.number(),
    machine: z.string(),
    saturated: z.boolean()
  }),
  messages: z.object({ ack: times, delivery: times }),
  longestWait: z.object({ ms }).nullable(),
  recoveries: z.array(
    z.object({
      set: z.string(),
      detectedMs: ms.nullable(),
      electedMs: ms.nullable(),
      convergedMs: ms.nullable(),
      firstAckMs: ms.nullable(),
      firstDeliveryMs: ms.nullable(),
      fullRateMs: ms.nullable()
    })
  ),
  wrongOnline: z.array(z.object({ ms })),
  usersBack: z.array(z.object({ ms: z.array(ms) }))
})

/**
 * Reads one or more reports. Throws USAGE.
 * @param path the path to a `report.json`, or to a drill's or a suite's report folder.
 */
export function readReports(path: string): ChaosReport[] {
  if (!existsSync(path)) throw new RingsetError('USAGE', `${path}: no such file or folder`)
  if (!statSync(path).isDirectory()) return [readReport(path)]
  const folders = [path, ...readdirSync(path).map(name => join(path, name))]
  const files = folders.map(folder => join(folder, 'report.json')).filter(existsSync)
  if (files.length === 0) throw new RingsetError('USAGE', `${path}: no report.json`)
  return files.map(readReport)
}

function readReport(file: string): ChaosReport {
  const fail = (why: string): never => {
    throw new RingsetError('USAGE', `${file}: ${why}`, { file })
  }
  const bytes = bytesUpTo(file, maxFileBytes) ?? fail('too large for a report')
  const report = parseJson<ChaosReport | null>(fileText(bytes, file, 'USAGE'))
  if (report === undefined) fail('not valid JSON')
  if (report?.format !== reportFormat) fail('not a drill report of this version')
  const issue = compared.safeParse(report).error?.issues[0]
  if (issue !== undefined) fail(`${issue.path.join('.')} is missing or invalid`)
  return report as ChaosReport
}
