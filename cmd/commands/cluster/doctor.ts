import { counted } from '@ringset/core/base'
import { diagnose, type Finding, type Level } from '@ringset/operations/doctor'
import type { Command } from 'commander'
import { exitCodes } from '../../failure.ts'
import { withProgram } from '../../invocation.ts'
import { type ClusterOptions, withCluster, withSecrets } from '../../options.ts'
import { type Colour, paint, print, printJson, tableRows } from '../../output/terminal.ts'
import { wrapLines } from '../../output/wrap.ts'

interface DoctorCommandOptions extends ClusterOptions {
  readonly config?: string
  readonly secrets?: string
}

const colours: Readonly<Record<Level, Colour>> = { ok: 'green', warn: 'yellow', fail: 'red' }

export function configureDoctor(command: Command): void {
  command.option('-c, --config <file>', 'configuration file (default: the one in the data folder)')
  withCluster(
    withSecrets(command),
    'ringset doctor',
    'ringset doctor -c /etc/ringset/cluster.yaml --data /var/lib/ringset'
  )
  command.action((options: DoctorCommandOptions) => doctor(options))
}

async function doctor({
  json,
  data,
  config,
  connect,
  credential,
  secrets
}: DoctorCommandOptions): Promise<void> {
  const findings = await diagnose({
    dataDirectory: data,
    configFile: config,
    connect,
    credentialFile: credential,
    secretsDirectory: secrets
  })
  const failed = findings.some(({ level }) => level === 'fail')
  if (failed) process.exitCode = exitCodes.refused
  if (json) printJson({ ok: !failed, findings })
  else for (const line of findingLines(findings)) print(line)
}

/** A table, the remedies below their findings, and a summary. */
export function findingLines(findings: readonly Finding[]): string[] {
  const rows = findings.map(({ level, check, text }) => [paint(level, colours[level]), check, text])
  const [head = [], ...lines] = tableRows(['', 'check', 'finding'], rows)
  const shown = lines.flatMap((line, i) => {
    const { remedy } = findings[i]!
    if (remedy === '') return line
    return [...line, ...wrapLines(`      → ${withProgram(remedy)}`).map(line => paint(line, 'dim'))]
  })
  const count = (level: Level): number => findings.filter(finding => finding.level === level).length
  const total = `${count('ok')} ok, ${counted(count('warn'), 'warning')}, ${count('fail')} failed`
  return [...head, ...shown, '', total]
}
