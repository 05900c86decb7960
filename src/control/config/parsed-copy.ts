/*
 * The configuration in a data directory has a copy in JSON. Parsing the YAML costs a process about
 * 150 ms of CPU time, most of it for compiling the parser, and each node reads each change.
 */
import { readFileSync, statSync } from 'node:fs'
import { parse } from 'yaml'
import { replaceFile } from './whole-file.ts'

const copyPathOf = (configFile: string): string => `${configFile}.parsed`

/** Atomically replaces a configuration file and its parsed copy. The text must be valid YAML. */
export function replaceConfigFile(configFile: string, text: string): void {
  replaceFile(copyPathOf(configFile), JSON.stringify({ text, content: parse(text) }))
  replaceFile(configFile, text)
}

/** The cached, unvalidated parse result for this text. Undefined if there is none. */
export function parsedCopyOf(configFile: string, text: string): unknown {
  const path = copyPathOf(configFile)
  try {
    // Ignore a copy with a different owner: in a shared folder, another user could have written it.
    if (statSync(path).uid !== statSync(configFile).uid) return undefined
    const copy = JSON.parse(readFileSync(path, 'utf8'))
    return copy.text === text ? copy.content : undefined
  } catch {
    return undefined
  }
}
