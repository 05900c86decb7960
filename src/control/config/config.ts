import { guestWarnings } from './allow-lists.ts'
import {
  accepted,
  type CheckedYaml,
  type ConfigProblem,
  checkValue,
  checkYaml,
  problem,
  readYaml,
  type YamlRules
} from './checked-yaml.ts'
import { configSchema } from './feature-settings.ts'
import { parsedCopyOf } from './parsed-copy.ts'
import { implausibleIn } from './plausible.ts'
import { fileWarnings } from './rules/file-rules.ts'
import { violations } from './rules/rules.ts'
import { zoneWarnings } from './rules/zone-rules.ts'
import type { ClusterConfig } from './schema/schema.ts'

export interface ConfigVerdict {
  /** The parsed configuration. Set only if there are no problems. */
  readonly config: ClusterConfig | undefined
  /** Sorted by position in the file. */
  readonly problems: readonly ConfigProblem[]
  /** Valid settings that are probably a mistake. Empty while there are problems. */
  readonly warnings: readonly ConfigProblem[]
  /** The content of the file, without defaults; undefined if the text is not valid YAML. */
  readonly raw?: unknown
}

const rules = (): YamlRules<ClusterConfig> => ({
  schema: configSchema(),
  violations: (_, config) => (config === undefined ? [] : violations(config))
})

/**
 * Reads a configuration file. Throws CONFIG_INVALID with file, line, field and rule of each
 * problem.
 */
export function loadConfig(path: string): ClusterConfig {
  return accepted(path, checkConfigFile(path, readYaml(path)))
}

/** Checks the text of a configuration file without throwing. It uses the parsed copy if it can. */
export function checkConfigFile(path: string, text: string): CheckedYaml<ClusterConfig> {
  const content = parsedCopyOf(path, text)
  const checked = content === undefined ? undefined : checkValue(content, rules())
  // If the copy is missing or invalid, parse the original text, so that errors have line numbers.
  return checked?.value === undefined ? checkYaml(text, rules()) : checked
}

/**
 * Checks a value that did not come from a file.
 * @param name the name that error messages show in place of a file name.
 */
export function parseConfig(value: unknown, name = '(config)'): ClusterConfig {
  return accepted(name, checkValue(value, rules()))
}

/** Checks the text of a configuration file without throwing. */
export function checkConfigText(text: string): ConfigVerdict {
  const { value: config, problems, locate, raw } = checkYaml(text, rules())
  const warnings =
    config === undefined
      ? []
      : [
          ...zoneWarnings(config),
          ...fileWarnings(config),
          ...guestWarnings(config),
          ...implausibleIn(config, raw)
        ]
  return {
    config,
    raw,
    problems,
    warnings: warnings.map(warning => problem(locate(warning.path), warning))
  }
}
