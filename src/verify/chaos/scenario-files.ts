import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { accepted, checkYaml, readYaml } from '@ringset/control/config'
import { packagePath } from '@ringset/control/machine'
import { type Scenario, scenarioSchema } from './scenario.ts'
import { type ClusterKind, violations } from './scenario-rules.ts'

/** All built-in scenarios by name. */
export function shippedScenarios(): Scenario[] {
  const folder = packagePath('cluster-configs', 'chaos')
  const files = readdirSync(folder).filter(file => file.endsWith('.yaml'))
  return files.sort().map(file => loadScenario(join(folder, file)))
}

/** The most frequent failures in production, and then one drill of each other mechanism. */
const mostImportant = [
  'leader-kill',
  'zone-down',
  'minority-partition',
  'transfer-crash',
  'arbiter-down',
  'leader-pause',
  'rolling-restart',
  'slot-move-with-leader-kill',
  'disk-full',
  'wiped-replica',
  'set-down',
  'add-set-under-load'
]

/**
 * The scenarios of a default suite. The most important are first, because the suite may run out of
 * time.
 */
export function suiteScenarios(): Scenario[] {
  const all = shippedScenarios().filter(({ byNameOnly }) => !byNameOnly)
  const first = mostImportant.map(name => all.find(one => one.name === name)!)
  return [...new Set([...first, ...all])]
}

/**
 * Loads a scenario. Throws CONFIG_INVALID.
 * @param nameOrFile the name of a built-in scenario, or a file path.
 */
export function findScenario(nameOrFile: string, cluster?: ClusterKind): Scenario {
  if (/[/\\.]/.test(nameOrFile)) return loadScenario(nameOrFile, cluster)
  const known = shippedScenarios()
  const found = known.find(({ name }) => name === nameOrFile)
  if (found !== undefined) return found
  const names = known.map(({ name }) => name).join(', ')
  throw new RingsetError('USAGE', `unknown scenario ${nameOrFile}; built-in scenarios: ${names}`)
}

function loadScenario(file: string, cluster?: ClusterKind): Scenario {
  return parseScenario(readYaml(file), file, cluster)
}

/**
 * Parses a scenario. Throws CONFIG_INVALID with the line and rule of every problem.
 * @param file the file name to show in error messages.
 */
export function parseScenario(
  text: string,
  file: string,
  cluster: ClusterKind = 'temporary'
): Scenario {
  const checked = checkYaml(text, {
    schema: scenarioSchema,
    violations: written => violations(written, cluster)
  })
  return accepted(file, checked)
}
