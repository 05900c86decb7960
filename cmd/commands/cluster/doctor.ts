import { counted } from '@ringset/base'
import { checksOf, type Finding, type Level, printable } from '@ringset/control/health'
import { nodeFeatures } from '@ringset/features/node'
import { toolFeatures } from '@ringset/features/tools'
import { type ClusterOptions, targetWords, withCluster, withSecrets } from '@ringset/operations/cli'
import { diagnose } from '@ringset/operations/doctor'
import { defaultSsh, openShell } from '@ringset/operations/machines'
import {
  type Colour,
  exitCodes,
  paint,
  print,
  printJson,
  tableRows,
  withProgram,
  wrapLines
} from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { withSsh } from '../machines/site-options.ts'

interface DoctorCommandOptions extends ClusterOptions {
  readonly config?: string
  readonly secrets?: string
  readonly ssh?: string
  readonly verbose?: true
}

const colours: Readonly<Record<Level, Colour>> = { ok: 'green', warn: 'yellow', fail: 'red' }

/**
 * @command doctor: find problems and suggest remedies
 * @order 40
 * @json doctor: `{ok, findings: [{check, level, text, remedy}]}`; `level` is `ok`, `warn` or
 * `fail`
 */
export function configureDoctor(command: Command): void {
  command.option(
    '-c, --config <file>',
    'configuration file (default: the one in the data directory)'
  )
  command.option('--verbose', 'also print the checks that passed')
  withCluster(
    withSsh(withSecrets(command)),
    'ringset doctor',
    'ringset doctor -c /etc/ringset/cluster.yaml --data /var/lib/ringset'
  )
  command.action((options: DoctorCommandOptions) => doctor(options, targetWords(command)))
}

/** @param target see `targetWords`. */
async function doctor(
  {
    json,
    data,
    config,
    connect,
    credential,
    secrets,
    ssh = `${defaultSsh} -o BatchMode=yes`,
    verbose
  }: DoctorCommandOptions,
  target: string
): Promise<void> {
  const findings = await diagnose({
    features: toolFeatures,
    checks: checksOf(nodeFeatures),
    dataDirectory: data,
    configFile: config,
    connect,
    credentialFile: credential,
    secretsDirectory: secrets,
    runScript: openShell(ssh, () => {})
  })
  const failed = findings.some(({ level }) => level === 'fail')
  if (failed) process.exitCode = exitCodes.refused
  if (json) return printJson({ ok: !failed, findings: findings.map(printable) })
  for (const line of findingLines(findings, verbose)) print(line)
  if (target && findings.some(({ remedy }) => /\bringset [a-z]/.test(remedy))) {
    print(`Add${target} to these commands, so that they reach this cluster.`)
  }
}

/** The problems with their remedies, failures first, and one line that counts all findings. */
export function findingLines(all: readonly Finding[], isVerbose = false): string[] {
  const of = (wanted: Level) => all.filter(({ level }) => level === wanted)
  const total = `${of('ok').length} ok, ${counted(of('warn').length, 'warning')}, ${of('fail').length} failed`
  const summary = isVerbose ? total : `${total}; --verbose lists all checks`
  const findings = [...of('fail'), ...of('warn'), ...(isVerbose ? of('ok') : [])]
  if (findings.length === 0) return [summary]
  const rows = findings.map(({ level, check, text }) => [paint(level, colours[level]), check, text])
  const [, ...lines] = tableRows(['', '', ''], rows)
  const shown = lines.flatMap((line, i) => {
    const { remedy } = findings[i]!
    if (remedy === '') return line
    return [...line, ...wrapLines(`      → ${withProgram(remedy)}`).map(line => paint(line, 'dim'))]
  })
  return [...shown, '', summary]
}
