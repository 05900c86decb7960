import {
  accepted,
  type ConfigProblem,
  checkValue,
  checkYaml,
  problem,
  readYaml,
  type YamlRules
} from './checked-yaml.ts'
import { fileWarnings } from './rules/file-rules.ts'
import { violations } from './rules/rules.ts'
import { zoneWarnings } from './rules/zone-rules.ts'
import { type ClusterConfig, configSchema } from './schema/schema.ts'

export interface ConfigVerdict {
  /** Present when there is no problem. */
  readonly config: ClusterConfig | undefined
  /** Ordered by their place in the file. */
  readonly problems: readonly ConfigProblem[]
  /** Valid settings that are probably a mistake. Empty while there are problems. */
  readonly warnings: readonly ConfigProblem[]
  /** The content of the file, without defaults; undefined if the text is not valid YAML. */
  readonly raw?: unknown
}

const rules: YamlRules<ClusterConfig> = {
  schema: configSchema,
  violations: (_, config) => (config === undefined ? [] : violations(config))
}

/**
 * Reads a configuration file. Throws CONFIG_INVALID with file, line, field and rule of each
 * problem.
 */
export function loadConfig(path: string): ClusterConfig {
  return accepted(path, checkYaml(readYaml(path), rules))
}

/**
 * Checks a value that did not come from a file.
 * @param name used in messages instead of a file name.
 */
export function parseConfig(value: unknown, name = '(config)'): ClusterConfig {
  return accepted(name, checkValue(value, rules))
}

/** Checks the text of a configuration file without throwing. */
export function checkConfigText(text: string): ConfigVerdict {
  const { value: config, problems, locate, raw } = checkYaml(text, rules)
  const warnings = config === undefined ? [] : [...zoneWarnings(config), ...fileWarnings(config)]
  return {
    config,
    raw,
    problems,
    warnings: warnings.map(warning => problem(locate(warning.path), warning))
  }
}
